package simulator

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"odradek/broker/base/quote"
	"odradek/chaos"
	"odradek/chaos/apps/findings"
	"odradek/chaos/apps/report"
	"odradek/chaos/proc"
	"odradek/chaos/result"
	"odradek/linearizability/verdict"
	"odradek/sim/incidents"
	"odradek/sim/page"
	"odradek/sim/services"
)

// chaosAppOptions are the flags of `odradek chaos` that run a user's programs.
type chaosAppOptions struct {
	appOptions
	enabled    bool     // --app
	command    []string // the arguments after --
	follow     followFlag
	reportFile string
	port       int
	seeds      string
}

// notDeterministic is printed before every run of a user's programs on real processes.
const notDeterministic = "real processes are not deterministic: a seed repeats its faults, but not necessarily its outcome"

func (a *chaosAppOptions) register(command *cobra.Command) {
	flags := command.Flags()
	flags.BoolVar(&a.enabled, "app", false, "run the command after -- instead of the built-in clients; "+
		"it finds the cluster in $KAFKA_BOOTSTRAP_SERVERS, or through {bootstrap} in its arguments (needs Linux)")
	a.registerSettings(flags)
	a.follow.register(flags)
	flags.StringVar(&a.reportFile, "report", "", "write an HTML page that shows the run of --app, --services or --control to this file")
	flags.IntVar(&a.port, "port", 0, "port of 127.0.0.1 that also reaches the cluster of --app or --services, such as 9092 for a program with a fixed address; 0: none")
	flags.StringVar(&a.seeds, "seeds", "", "run --app, --services or --control with each of these seeds: A..B, both included")
	for _, other := range []string{"seed", "nodes", "report", "history"} {
		command.MarkFlagsMutuallyExclusive("seeds", other)
	}
	for _, other := range []string{"target", "hosts", "history"} {
		command.MarkFlagsMutuallyExclusive("app", other)
		command.MarkFlagsMutuallyExclusive("services", other)
	}
}

// parse validates the flags and the command line, and sets a.file if they describe programs.
func (a *chaosAppOptions) parse(command *cobra.Command, args []string) error {
	flags := command.Flags()
	switch {
	case a.port < 0 || a.port > math.MaxUint16:
		return fmt.Errorf("--port must be between 1 and %d, got %d", math.MaxUint16, a.port)
	case a.enabled && (len(args) == 0 || command.ArgsLenAtDash() != 0):
		return errors.New("--app needs a command after --, as in: odradek chaos --app -- python3 service.py")
	case a.enabled:
		a.command, a.source, a.file = args, args[0], services.ForCommand(args, a.instances)
	case len(args) > 0:
		return fmt.Errorf("unexpected argument %q: a command needs --app", args[0])
	case a.servicesFile == "":
		for _, name := range []string{"instances", "app-arg", "follow", "port"} {
			if flags.Changed(name) {
				return fmt.Errorf("--%s needs --app or --services", name)
			}
		}
		for _, name := range []string{"report", "seeds"} {
			if flags.Changed(name) && !flags.Changed("control") {
				return fmt.Errorf("--%s needs --app or --services, or --control", name)
			}
		}
	}
	if err := a.appOptions.parse(flags); err != nil || a.file == nil {
		return err
	}
	return a.file.CheckSpelling(a.spec, command.ErrOrStderr())
}

// runApp runs the user's programs on real processes.
func (o *chaosOptions) runApp(command *cobra.Command) (err error) {
	last, err := o.selectSeeds()
	if err != nil {
		return err
	}
	options := proc.AppOptions{Port: o.app.port, Serde: o.app.external.Serde}
	if options.Plan, err = o.appPlan(); isOutcome(err) {
		return o.runSingle(command.OutOrStdout(), &options.Plan, func(io.Writer) (*result.Result, error) { return nil, err })
	} else if err != nil {
		return err
	}
	if options.Broker, err = os.Executable(); err != nil {
		return err
	}
	scratch, err := os.MkdirTemp("", "odradek-app-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(scratch)
	if options.Programs, options.External, err = o.app.file.Native(command.Context(), scratch); err != nil {
		return err
	}
	if err := options.Check(); err != nil {
		return err
	}
	if entries, _ := os.ReadDir(o.dir); len(entries) > 0 {
		return fmt.Errorf("--dir %s is not empty: the records of an earlier run would distort the checks", o.dir)
	}
	if o.app.checklist {
		return o.runChecklist(command, options)
	}
	return o.runSeeds(command, &options.Plan, last, func(one *chaosOptions, out io.Writer) (*result.Result, error) {
		return one.runAppOnce(command.Context(), out, options)
	})
}

func (o *chaosOptions) appPlan() (chaos.Plan, error) {
	plan, err := o.plan()
	if err != nil || plan.App != nil { // a plan from a file already has the programs
		return plan, err
	}
	return o.app.apply(plan)
}

// runAppOnce runs one plan, and prints its result.
func (o *chaosOptions) runAppOnce(ctx context.Context, out io.Writer, options proc.AppOptions) (_ *result.Result, err error) {
	if options.Plan, err = o.appPlan(); err != nil {
		return nil, err
	}
	var reportFile *os.File
	if o.app.reportFile != "" {
		if reportFile, err = os.Create(o.app.reportFile); err != nil {
			return nil, err
		}
		defer func() { err = errors.Join(err, reportFile.Close()) }()
	}
	if options.Dir, err = o.makeDir(); err != nil {
		return nil, err
	}

	playable, notes := options.Playable()
	dropped := slices.Concat(o.dropped, chaos.DroppedParts(options.Plan, playable))
	options.Plan = playable
	notes = append(notes, notDeterministic)
	describePlan(out, &options.Plan)
	printDropped(out, dropped)
	fmt.Fprintln(out, strings.Join(notes, "\n"))
	options.OnFault, options.OnEvent = faultPrinter(out), func(text string) { fmt.Fprintln(out, text) }
	r, err := proc.RunApp(ctx, options)
	if ctx.Err() != nil {
		err = errInterrupted
	}
	if err != nil {
		return nil, fmt.Errorf("%w (logs and data: %s)", err, options.Dir)
	}
	o.printAppResult(out, r)
	if reportFile != nil {
		if err := o.writeAppPage(reportFile, r, notes); err != nil {
			return nil, err
		}
	}
	if o.app.checklist && incidents.IsInapplicable(r) {
		return r, o.releaseDir(out, options.Dir, verdict.Pass)
	}
	err = o.releaseDir(out, options.Dir, r.Verdict)
	fmt.Fprintf(out, "seed=%d verdict=%s wall=%.1fs faults=%d violations=%d hits=%d%s\n",
		r.Seed, r.Verdict, r.Wall.Seconds(), len(r.Traffic.Faults), r.Count(), r.App.Hits, verdict.LostField(len(r.Lost())))
	return r, err
}

func (o *chaosOptions) printAppResult(out io.Writer, r *result.Result) {
	fmt.Fprintln(out, r.App)
	for _, line := range findings.SummarizeCalls(r.Traffic) {
		fmt.Fprintln(out, line)
	}
	if r.App.Total != (result.AppTraffic{}) && len(r.Traffic.Incomplete) == 0 {
		fmt.Fprintln(out, result.ProcessChecks(r.Plan.App.Pipelines))
	}
	r.Explain(out)
	o.app.printIncident(out, r)
	o.app.follow.print(out, r.Traffic)
	if r.Verdict != verdict.Pass {
		fmt.Fprintf(out, "play the same faults again: %s\n", o.repeatCommand(r.Seed))
	}
}

func (o *chaosOptions) writeAppPage(to io.Writer, r *result.Result, notes []string) error {
	run := page.OfProcesses(r, o.repeatCommand(r.Seed))
	run.Notes = slices.Concat(notes, run.Notes)
	if follow := o.app.follow; follow.set {
		run.Story = report.Story(follow.String(), findings.Follow(r.Traffic, follow.selector))
	}
	return o.writePage(to, run, r.Plan)
}

// repeatCommand returns the command line that runs the same programs under the same faults.
func (o *chaosOptions) repeatCommand(seed uint64) string {
	selection := simOptions{planFlag: o.planFlag, scenario: o.scenario, length: o.length}
	words := programPath() + " chaos " + selection.selectionFlags(seed)
	if o.hosts {
		words += " --hosts"
	}
	if o.control != "" {
		words += " --control " + quote.Shell(o.control)
	}
	if o.target != nil {
		words += " --target " + quote.Shell(strings.Join(o.target, ","))
	}
	if o.app.port != 0 {
		words += fmt.Sprintf(" --port %d", o.app.port)
	}
	if !o.app.enabled {
		return words + o.app.flags()
	}
	words += " --app" + strings.TrimPrefix(o.app.flags(), o.app.sourceFlag()) + " --"
	for _, word := range o.app.command {
		words += " " + quote.Shell(word)
	}
	return words
}

// faultPrinter returns a function that prints each fault of the cluster when it starts.
func faultPrinter(out io.Writer) func(chaos.Outcome) {
	return func(outcome chaos.Outcome) {
		if !outcome.Undo {
			printFault(out, outcome)
		}
	}
}
