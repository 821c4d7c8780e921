package simulator

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"odradek/chaos"
	"odradek/chaos/apps/external"
	"odradek/chaos/proc"
	"odradek/chaos/result"
	"odradek/chaos/scenarios"
	"odradek/cmd/internal/cli/remote"
	"odradek/linearizability/verdict"
)

// chaosOptions are the flags of `odradek chaos`.
type chaosOptions struct {
	planFlag
	seed        uint64
	length      time.Duration
	nodes       int
	scenario    string
	historyFile string
	dir         string
	keptDir     string   // set if the run's directory was not removed
	dropped     []string // the parts that were dropped from the plan
	jobs        int
	results     *chaosResults
	hosts       bool
	control     string
	target      []string
	app         chaosAppOptions
}

func chaosCommand(serde external.Serde) *cobra.Command {
	o := chaosOptions{results: &chaosResults{}}
	o.app.external.Serde = serde
	command := &cobra.Command{
		Use:   "chaos",
		Short: "Run a seed's faults against real broker processes and check what the clients saw",
		Example: "  odradek chaos --nodes 3 --for 60s --seed 1\n" +
			"  odradek chaos --plan plan.json --history /tmp/chaos.history\n" +
			"  odradek chaos --seed 1 --hosts\n" +
			"  odradek chaos --scenario isolated-leader\n" +
			"  odradek chaos --control 'compat/kafka/driver 4.4.0' --seed 1\n" +
			"  odradek chaos --target 127.0.0.1:9092,127.0.0.1:9093 --for 60s\n" +
			"  odradek chaos --app --app-input orders --expect orders:payments:at-least-once -- python3 billing.py\n" +
			"  odradek chaos --services services.yaml --checklist --report /tmp/incidents.html\n" +
			"  odradek chaos --services services.yaml --seeds 1..5 --jobs 2 --junit /tmp/chaos.xml\n" +
			"  odradek chaos --services services.yaml --seed 7 --report /tmp/7.html",
		Args: cobra.ArbitraryArgs, // the command of --app
	}
	flags := command.Flags()
	flags.Uint64Var(&o.seed, "seed", 1, "seed from which the plan is generated")
	flags.DurationVar(&o.length, "for", chaos.RunDefault, fmt.Sprintf("duration of the run, %v at least", chaos.RunMin))
	flags.IntVar(&o.jobs, "jobs", 1, "number of --seeds or incidents to run in parallel, for which --checklist chooses 4 or more if it can; the programs must use {port} and {dir} instead of fixed ports and files")
	flags.IntVar(&o.nodes, "nodes", 0, "number of nodes; uses the first seed, from --seed on, whose plan has this many; 0: as in the seed's plan")
	o.planFlag.register(flags)
	scenarioFlag(flags, &o.scenario)
	flags.StringVar(&o.historyFile, "history", "", "write the clients' history to this file (for odradek check)")
	flags.StringVar(&o.dir, "dir", "", "directory for the data and logs of nodes and instances, which are kept (default: a temporary one, removed after a pass)")
	flags.BoolVar(&o.hosts, "hosts", false, "run each node in its own network namespace (needs Linux, root and iproute2)")
	flags.StringSliceVar(&o.target, "target", nil, fmt.Sprintf("test a running cluster, HOST:PORT,…, with the plan's clients but without its faults, which are up to you; "+
		"the run's topics and groups have unique names and are deleted at the end; the verdict comes %v after --for at the latest", proc.Patience))
	remote.ConfigFlag(command)
	o.app.register(command)
	o.registerControl(command)
	for _, ours := range []string{"nodes", "dir", "hosts"} {
		command.MarkFlagsMutuallyExclusive("target", ours)
	}
	for _, other := range []string{"plan", "for", "nodes", "target"} {
		command.MarkFlagsMutuallyExclusive("scenario", other)
	}
	command.MarkFlagsMutuallyExclusive("for", "plan")
	command.MarkFlagsMutuallyExclusive("nodes", "plan")
	command.RunE = func(command *cobra.Command, args []string) error {
		if err := o.results.reset(o.seed); err != nil {
			return err
		}
		if err := o.app.parse(command, args); err != nil {
			return err
		}
		if err := o.checkJobs(); err != nil {
			return err
		}
		if err := o.planFlag.read(flags); err != nil {
			return err
		}
		if o.app.file != nil {
			return o.runApp(command)
		}
		if flags.Changed("control") {
			return o.runDriven(command)
		}
		return o.run(command)
	}
	o.results.register(command)
	o.app.registerIncidents(command)
	return command
}

// offer states what the run can do. An external cluster may turn out to offer less.
func (o *chaosOptions) offer(plan chaos.Plan) chaos.Offer {
	if o.target != nil {
		return chaos.Foreign{ShareGroups: true}.Offer()
	}
	return proc.Offer(plan.App != nil)
}

// seedSearchMax bounds the search for a seed whose plan has the requested number of nodes.
const seedSearchMax = 10_000

func (o *chaosOptions) plan() (chaos.Plan, error) {
	if o.planFile != "" {
		file := simOptions{planFlag: o.planFlag, seed: o.seed, app: o.app.appOptions, otherBroker: o.control != "" || o.target != nil}
		plan, err := file.plan()
		if o.dropped = file.dropped; err == nil {
			err = o.offer(plan).Check(plan)
		}
		return plan, err
	}
	if o.scenario != "" {
		named, err := scenarios.Find(o.scenario)
		if err != nil {
			return chaos.Plan{}, err
		}
		plan := named.Plan(o.seed)
		return plan, checkPlayable(plan, o.hosts)
	}
	if o.length < chaos.RunMin {
		return chaos.Plan{}, fmt.Errorf("--for must be at least %v, got %v", chaos.RunMin, o.length)
	}
	generate := chaos.DrawUnfocused
	if o.app.file != nil {
		generate = chaos.DrawForApp
	}
	for seed := o.seed; seed < o.seed+seedSearchMax; seed++ {
		if plan := generate(seed, o.length); o.nodes == 0 || plan.Cluster.Nodes == o.nodes {
			return plan, nil
		}
	}
	return chaos.Plan{}, fmt.Errorf("--nodes must be between 1 and 5: no seed generates a cluster of %d nodes", o.nodes)
}

func (o *chaosOptions) run(command *cobra.Command) (err error) {
	planned, err := o.plan()
	if err != nil {
		return err
	}
	plan, skipped := proc.Playable(planned, o.hosts)
	if plan.ResumeWithin > 0 && skipped > 0 {
		return fmt.Errorf("a plan with resume_within needs all its faults, but this run can only inject %v, without triggers", proc.Kinds(o.hosts))
	}
	options := proc.Options{Dir: o.dir, Hosts: o.hosts}
	if o.target != nil {
		cluster, err := remote.FromFlags(command, o.target)
		if err != nil {
			return err
		}
		options.Target, options.Dial, options.ClientOptions = cluster.Servers, cluster.Dial, cluster.Options()
		foreign, err := proc.Survey(command.Context(), options.Target, options.ClientOptions...)
		if err != nil {
			return cluster.Explain(err)
		}
		if err := foreign.Offer().Check(planned); err != nil && o.planFile != "" {
			return err
		}
		skipped, plan, options.Prefix = 0, plan.OnForeign(foreign), foreign.Prefix
	}
	options.Plan, o.dropped = plan, append(o.dropped, chaos.DroppedParts(planned, plan)...)
	if options.Program, err = os.Executable(); err != nil {
		return err
	}
	if options.History, err = o.openHistory(); err != nil {
		return err
	}
	if closer, ok := options.History.(io.Closer); ok {
		defer func() { err = errors.Join(err, closer.Close()) }()
	}
	if o.target == nil { // An external cluster needs no directory.
		if options.Dir, err = o.makeDir(); err != nil {
			return err
		}
	}
	return o.runSingle(command.OutOrStdout(), &plan, func(out io.Writer) (*result.Result, error) {
		options.Told = faultPrinter(out)
		return o.runClients(command.Context(), out, options, skipped, func(r *proc.Result) error {
			r.Explain(out)
			return nil
		})
	})
}

// runClients runs a plan with the built-in clients, and prints its result.
func (o *chaosOptions) runClients(ctx context.Context, out io.Writer, options proc.Options, skipped int, explain func(*proc.Result) error) (*result.Result, error) {
	describePlan(out, &options.Plan)
	printDropped(out, o.dropped)
	if skipped > 0 {
		fmt.Fprintf(out, "%d faults of the plan are skipped: they can't be applied to real processes here\n", skipped)
	}
	result, err := proc.Run(ctx, options)
	if ctx.Err() != nil && (err != nil || result.Verdict == verdict.Pass) {
		err = errInterrupted
	}
	if err != nil && options.Dir != "" {
		err = fmt.Errorf("%w (logs and data: %s)", err, options.Dir)
	}
	if err != nil {
		return nil, err
	}
	result.Checks.Print(out)
	converted := resultOfClients(result)
	converted.ExplainLosses(out, false)
	err = errors.Join(explain(result), o.releaseDir(out, options.Dir, result.Verdict))
	fmt.Fprintln(out, result.Line())
	return converted, err
}

// makeDir creates the directory of --dir, or a temporary one.
func (o *chaosOptions) makeDir() (string, error) {
	if o.dir == "" {
		return os.MkdirTemp("", "odradek-chaos-")
	}
	return o.dir, os.MkdirAll(o.dir, 0o755)
}

// releaseDir removes a temporary directory after a pass, and otherwise names the directory.
func (o *chaosOptions) releaseDir(out io.Writer, dir string, v verdict.Verdict) error {
	switch {
	case dir == "":
	case v != verdict.Pass || o.dir != "":
		o.keptDir = dir
		fmt.Fprintf(out, "logs and data: %s\n", dir)
	default:
		return os.RemoveAll(dir)
	}
	return nil
}

// openHistory creates the file of --history. It returns nil without the flag.
func (o *chaosOptions) openHistory() (io.Writer, error) {
	if o.historyFile == "" {
		return nil, nil
	}
	return os.Create(o.historyFile)
}
