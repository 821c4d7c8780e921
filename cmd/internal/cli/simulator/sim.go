package simulator

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	humanize "github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"odradek/broker/base/quote"
	"odradek/chaos"
	"odradek/chaos/apps/external"
	"odradek/chaos/result"
	"odradek/chaos/scenarios"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/linearizability/verdict"
	"odradek/sim"
	"odradek/sim/campaign"
	"odradek/sim/coverage"
	"odradek/sim/host"
	"odradek/sim/shrink"
)

// simOptions are the flags of `odradek sim`.
type simOptions struct {
	seed                        uint64
	seeds                       string
	length                      time.Duration
	standard, migration, tiered bool
	scenario                    string
	scenarioPlan                scenarios.Scenario // looked up from scenario
	planFlag
	traceFile, guestFile string
	oldGuestFile         string
	oldGuest             *host.Program
	historyFile, logFile string
	logLevel             slog.Level
	requestsFile         string
	reportFile           string
	writePlan            string
	jobs                 int
	rerun                float64
	app                  appOptions
	at                   atOptions
	view                 viewFlag
	follow               followFlag
	shard, resultsFile   string
	junit                junitReport
	mergeFiles           []string
	mergesApp            bool   // the merged results are those of an app
	mergesChaos          bool   // the merged results are those of real processes
	otherBroker          bool   // the plan is for a broker whose keys are not known
	topic                string // of a distributed campaign
	topicServers         *[]string
	explore              int
	exploreDir           string
	shrink               bool
	shrinkRuns           int
	why                  whyOptions
	dropped              []string // the parts of a plan file or scenario that the run omits
	shrunkPlanFile       string   // set once the minimized plan is written
	coverageDir          string
	coverage             *coverage.Campaign // nil without --coverage
}

func simCommand(newRegistry sim.RegistryFactory, serde external.Serde) *cobra.Command {
	var o simOptions
	o.app.external.NewRegistry, o.app.external.Serde = newRegistry, serde
	command := &cobra.Command{
		Use:   "sim",
		Short: "Run simulated clusters, with clients and faults generated from a seed, and check the result",
		Example: "  odradek sim --seed 7 --report /tmp/7.html --history /tmp/7.history --log /tmp/7.log\n" +
			"  odradek sim --seeds 1..200 --jobs 2\n" +
			"  odradek sim --seeds 1..60 --coverage /tmp/coverage\n" +
			"  odradek sim --scenario power-loss\n" +
			"  odradek sim --plan incident.json --seeds 1..10\n" +
			"  odradek sim --services services.yaml --checklist --junit /tmp/incidents.xml\n" +
			"  odradek sim --explore 200 --explore-dir /tmp/explored",
		Args: cobra.NoArgs,
	}
	flags := command.Flags()
	flags.Uint64Var(&o.seed, "seed", 1, "seed of the simulation")
	flags.StringVar(&o.seeds, "seeds", "", "run a campaign over these seeds: A..B, both included")
	flags.DurationVar(&o.length, "for", chaos.RunDefault, fmt.Sprintf("simulated time per run, %v at least; a plan with a core adds up to 40s", chaos.RunMin))
	flags.BoolVar(&o.standard, "standard", false, "run the standard workload, which measures the simulator's speed; only the faults depend on the seed")
	flags.BoolVar(&o.tiered, "tiered", false, "add an object store, tiered topics and store faults to every seed")
	flags.BoolVar(&o.migration, "migration", false, "add a second cluster and run a full migration for every seed: mirror, pause, switch, switch back; needs --for 60s or more")
	scenarioFlag(flags, &o.scenario)
	list := flags.Bool("list-scenarios", false, "list the names for --scenario, and run nothing")
	o.planFlag.register(flags)
	flags.StringVar(&o.writePlan, "write-plan", "", "write the plan to this file; with --shrink, the reduced plan")
	flags.BoolVar(&o.shrink, "shrink", false, "reduce a plan for as long as it fails in the same way, or still has a permitted loss, and name the fault that decides the outcome")
	flags.IntVar(&o.shrinkRuns, "shrink-runs", shrink.RunsMax, "maximum number of runs for --shrink")
	flags.StringVar(&o.traceFile, "trace", "", "write every system call of the simulated processes to this file")
	flags.StringVar(&o.requestsFile, "requests", "", "write every request and its response to this file, one JSON line each")
	flags.StringVar(&o.historyFile, "history", "", "write the clients' history to this file (for odradek check)")
	flags.StringVar(&o.logFile, "log", "", "write the logs of brokers and clients, and the faults, by simulated time, to this file")
	flags.TextVar(&o.logLevel, "log-level", slog.LevelInfo, "include the brokers' messages from this `level` in --log and --report: DEBUG, INFO, WARN or ERROR; the simulation stays the same")
	flags.StringVar(&o.reportFile, "report", "", "write an HTML page that shows the run, and contains its plan, to this file")
	flags.StringVar(&o.guestFile, "guest", "", "guest to run, the broker and clients as WebAssembly (default: the one that belongs to this program)")
	flags.StringVar(&o.oldGuestFile, "old-guest", "", "build of the guest from the previous release or later: nodes start with it, are upgraded one by one, and are temporarily downgraded")
	flags.IntVar(&o.jobs, "jobs", runtime.NumCPU(), "number of simulations to run in parallel, in a campaign, or with --checklist, --shrink or --why")
	flags.Lookup("jobs").DefValue = cmdutil.AllCores
	flags.Float64Var(&o.rerun, "rerun", 0.05, "fraction of a campaign's simulations that run twice, to check that the hash is the same")
	flags.StringVar(&o.shard, "shard", "", "run only a part of the seeds: I/N is every N-th seed from the I-th on, counted from 0, such as 2/16")
	flags.StringVar(&o.resultsFile, "results", "", "keep a campaign's results in this file and skip seeds that have one, so that an interrupted campaign continues")
	flags.StringSliceVar(&o.mergeFiles, "merge", nil, "combine the results files of several shards, FILE,…, and run nothing")
	flags.StringVar(&o.topic, "distribute", "", "distribute a campaign over all machines that name this topic on the same Kafka-compatible cluster; an interrupted campaign continues")
	o.topicServers = remote.BootstrapFlags(command)
	flags.IntVar(&o.explore, "explore", 0, "run this many simulations, from --seed on, with plans that exercise every broker feature; later plans reuse the faults of those that reach new states")
	flags.StringVar(&o.exploreDir, "explore-dir", "explored", "directory for the plans that failed or reached something new, and a list of what was new")
	flags.StringVar(&o.coverageDir, "coverage", "", "write the broker's code coverage, and the code that correlates with failures, to this directory: "+
		"index.html, and coverage.out for go tool cover; needs odradek's source")
	o.app.register(flags)
	o.follow.register(flags)
	o.why.register(command)
	command.MarkFlagsMutuallyExclusive("seed", "seeds", "merge")
	for _, other := range []string{"for", "merge", "results"} {
		command.MarkFlagsMutuallyExclusive("plan", other)
	}
	command.MarkFlagsMutuallyExclusive("follow", "merge")
	command.MarkFlagsMutuallyExclusive("standard", "plan")
	command.MarkFlagsMutuallyExclusive("standard", "app")
	for _, other := range []string{"standard", "migration", "explore"} {
		command.MarkFlagsMutuallyExclusive("services", other)
	}
	for _, other := range []string{"plan", "for", "standard", "old-guest", "explore", "merge", "results", "distribute"} {
		command.MarkFlagsMutuallyExclusive("scenario", other)
	}
	for _, other := range []string{"plan", "standard", "scenario", "app", "old-guest", "explore", "merge", "distribute"} {
		command.MarkFlagsMutuallyExclusive("migration", other)
		command.MarkFlagsMutuallyExclusive("tiered", other)
	}
	command.MarkFlagsMutuallyExclusive("tiered", "migration", "services")
	for _, other := range []string{"shard", "results", "merge", "explore", "plan"} {
		command.MarkFlagsMutuallyExclusive("distribute", other)
	}
	for _, single := range []string{"write-plan", "trace", "requests", "history", "log", "log-level", "report", "shrink", "follow"} {
		command.MarkFlagsMutuallyExclusive("seeds", single)
		command.MarkFlagsMutuallyExclusive("explore", single)
	}
	for _, other := range []string{"seeds", "plan", "merge", "shard", "results", "rerun", "app", "old-guest"} {
		command.MarkFlagsMutuallyExclusive("explore", other)
	}
	for _, other := range []string{"explore", "distribute", "merge", "results", "old-guest"} {
		command.MarkFlagsMutuallyExclusive("coverage", other)
	}
	o.at.register(command)
	o.view.register(command)
	command.RunE = func(command *cobra.Command, _ []string) (err error) {
		if *list {
			return listScenarios(command.OutOrStdout(), o.at.format)
		}
		if err := o.at.parse(flags); err != nil {
			return err
		}
		if o.scenario != "" {
			if o.scenarioPlan, err = scenarios.Find(o.scenario); err != nil {
				return err
			}
		}
		if o.length < chaos.RunMin {
			return fmt.Errorf("--for must be at least %v, got %v", chaos.RunMin, o.length)
		}
		if o.migration && o.length < chaos.RunDefault {
			return fmt.Errorf("--for must be at least %v with --migration, got %v", chaos.RunDefault, o.length)
		}
		if o.explore < 0 {
			return fmt.Errorf("--explore must be at least 1, got %d", o.explore)
		}
		if o.topic != "" && o.seeds == "" {
			return errors.New("--distribute needs --seeds, with the same range on every machine")
		}
		if o.resultsFile != "" && o.seeds == "" {
			return errors.New("--results needs --seeds, such as 7..7 for one seed")
		}
		if err := o.why.parse(command); err != nil {
			return err
		}
		if err := o.app.parse(flags); err != nil {
			return err
		}
		if o.view == summaryView && o.app.source != "" {
			return errAppSummary
		}
		if o.mergeFiles != nil {
			return o.merge(command)
		}
		if err := o.planFlag.read(flags); err != nil {
			return err
		}
		if o.planFile != "" || o.app.source != "" { // Fail early, because loading the guest is slow.
			if _, err := o.plan(); err != nil {
				if o.at.format == "json" {
					command.SetOut(command.ErrOrStderr())
				}
				return o.app.exitStatus(command.OutOrStdout(), &o.junit, o.seed, nil, err)
			}
		}
		if o.coverageDir != "" && o.guestFile == "" {
			if err := o.buildCoverageGuest(command); err != nil {
				return err
			}
		}
		// After an interrupt, an abandoned simulation may still be running these programs, so they
		// must not be freed.
		release := func(free func() error) {
			if command.Context().Err() == nil {
				_ = free() // The run is over, so the error is irrelevant.
			}
		}
		if err := o.app.load(command.Context(), command.ErrOrStderr()); err != nil {
			return err
		}
		defer release(o.app.close)
		program, err := sim.Load(command.Context(), o.guestFile, command.ErrOrStderr())
		if err != nil {
			return err
		}
		defer release(program.Close)
		if o.oldGuestFile != "" {
			if o.oldGuest, err = sim.Load(command.Context(), o.oldGuestFile, command.ErrOrStderr()); err != nil {
				return err
			}
			defer release(o.oldGuest.Close)
		}
		if o.coverageDir != "" {
			if err := o.startCoverage(program); err != nil {
				return err
			}
		}
		switch {
		case o.app.checklist:
			return o.runChecklist(command, program)
		case o.topic != "":
			return o.runDistributed(command, program)
		case o.seeds != "":
			return o.runCampaign(command, program)
		case o.explore > 0:
			return o.runExploration(command, program)
		}
		return o.runSingle(command, program)
	}
	o.app.registerIncidents(command)
	o.junit.register(command)
	for _, other := range []string{"explore", "at", "list-scenarios"} {
		command.MarkFlagsMutuallyExclusive("junit", other)
	}
	return command
}

// generatePlan generates the plan for a seed.
func (o *simOptions) generatePlan(seed uint64, total time.Duration) chaos.Plan {
	if o.scenario != "" {
		return o.scenarioPlan.Plan(seed)
	}
	if o.migration {
		return chaos.DrawMigration(seed, total)
	}
	if o.tiered {
		return chaos.DrawTiered(seed, total)
	}
	if o.standard {
		return chaos.Standard(seed, total)
	}
	if o.app.source != "" {
		return chaos.DrawForApp(seed, total)
	}
	if o.explore > 0 {
		return chaos.DrawUnfocused(seed, total)
	}
	return chaos.DrawFor(seed, total)
}

// planKind names and describes the kind of the plan that generatePlan returns for --seed. It returns ""
// if the flags choose the plan, or if it is that of a user's program.
func (o *simOptions) planKind() string {
	if o.planFile != "" || o.scenario != "" || o.migration || o.tiered || o.standard || o.app.source != "" {
		return ""
	}
	kind := chaos.PlanKindOf(o.seed, o.length)
	return kind.Name + ": " + kind.Description
}

// plan reads the plan from --plan, or generates it from --seed, and adds the app.
func (o *simOptions) plan() (chaos.Plan, error) {
	plan, err := o.basePlan()
	if err == nil {
		err = o.why.apply(&plan)
	}
	var machineKeys []string
	if err == nil && o.planFile != "" {
		machineKeys = removeMachineKeys(&plan.Cluster)
		if !o.otherBroker {
			err = checkSettings(&plan.Cluster)
		}
	}
	switch {
	case err != nil:
		return plan, err
	case o.app.source == "" && plan.App != nil:
		return plan, fmt.Errorf("%s is the plan of a user's program: pass the program with --app or --services", o.planFile)
	}
	withApp, err := o.app.apply(plan)
	if err == nil && o.planFile != "" && plan.App == nil && withApp.App != nil {
		withApp.Cluster = withApp.Cluster.WithSettingsOf(plan.Cluster)
		err = withApp.Validate()
	}
	if o.planFile != "" || o.scenario != "" {
		o.dropped = append(chaos.DroppedParts(plan, withApp), machineKeys...)
	}
	return withApp, err
}

// basePlan returns the plan before --app is applied.
func (o *simOptions) basePlan() (chaos.Plan, error) {
	if o.planFile != "" {
		return o.filePlan(o.seed)
	}
	plan := o.generatePlan(o.seed, o.length)
	if o.oldGuest != nil {
		plan = chaos.WithVersions(plan)
	}
	return plan, nil
}

func (o *simOptions) runSingle(command *cobra.Command, program *host.Program) (err error) {
	plan, err := o.plan()
	if err != nil {
		return err
	}
	options := sim.Options{Plan: plan, Program: program, Older: o.oldGuest, Services: o.app.programs, External: o.app.external, Coverage: o.coverage}
	options.Traffic, options.LogLevel = o.follow.set, o.logLevel
	var report io.Writer
	var files []*os.File
	defer func() {
		for _, file := range files {
			if closeErr := file.Close(); err == nil {
				err = closeErr
			}
		}
	}()
	for _, output := range []struct {
		name string
		to   *io.Writer
	}{{o.traceFile, &options.Trace}, {o.requestsFile, &options.Requests}, {o.historyFile, &options.History}, {o.logFile, &options.Log}, {o.reportFile, &report}} {
		if output.name == "" {
			continue
		}
		file, err := os.Create(output.name)
		if err != nil {
			return err
		}
		files = append(files, file)
		*output.to = file
	}
	if o.writePlan != "" && !o.shrink {
		file, err := os.Create(o.writePlan)
		if err != nil {
			return err
		}
		files = append(files, file)
		if err := chaos.WritePlan(file, plan); err != nil {
			return err
		}
	}
	if o.at.enabled {
		return o.at.printState(command, options)
	}
	record := io.Discard
	if o.at.format == "json" {
		record = command.OutOrStdout()
		command.SetOut(command.ErrOrStderr())
	}
	summarizes := o.summarizes(command.OutOrStdout())
	if report != nil || o.why.enabled || summarizes {
		options.Recording = &sim.Recording{}
	}
	if o.scenario != "" {
		fmt.Fprintf(command.OutOrStdout(), "scenario %s: %s\n", o.scenario, o.scenarioPlan.Title)
	}
	if !summarizes {
		describePlan(command.OutOrStdout(), &plan)
		if kind := o.planKind(); kind != "" {
			fmt.Fprintln(command.OutOrStdout(), "kind of plan", kind)
		}
	}
	printDropped(command.OutOrStdout(), o.dropped)
	result, err := runInterruptibly(command.Context(), options)
	o.addToJUnit(plan.Seed, result, err)
	if err != nil {
		return err
	}
	if _, err := record.Write(campaign.AppendResult(nil, campaign.RecordOf(plan.Seed, result, nil))); err != nil {
		return err
	}
	if err := o.explainFailure(command, options, result); err != nil {
		return err
	}
	shrunk, err := o.shrinkPlan(command, options, result)
	if err != nil {
		return err
	}
	if err := o.writeCoverage(command.OutOrStdout()); err != nil {
		return err
	}
	if report != nil {
		if err := o.writePage(report, result, options.Recording, shrunk); err != nil {
			return err
		}
	}
	if summarizes {
		o.printSummary(command.OutOrStdout(), result, options.Recording)
	} else {
		o.printLines(command.OutOrStdout(), result)
	}
	return o.conclude(command.OutOrStdout(), result, shrunk)
}

// runInterruptibly calls sim.Run, but returns early when ctx is done. The simulation is then
// abandoned, because the program is about to exit.
func runInterruptibly(ctx context.Context, options sim.Options) (*result.Result, error) {
	return interruptibly(ctx, func() (*result.Result, error) { return sim.Run(options) })
}

// interruptibly calls run, and abandons it when ctx is done.
func interruptibly[T any](ctx context.Context, run func() (*T, error)) (*T, error) {
	type outcome struct {
		result *T
		err    error
	}
	done := make(chan outcome, 1)
	go func() {
		result, err := run()
		done <- outcome{result, err}
	}()
	select {
	case o := <-done:
		return o.result, o.err
	case <-ctx.Done():
		return nil, errInterrupted
	}
}

// printLines prints a simulation's result and, unless it passed, how to replay it.
func (o *simOptions) printLines(out io.Writer, result *result.Result) {
	for _, fault := range result.Faults {
		printFault(out, fault)
	}
	if result.Plan.App != nil {
		printAppActivity(out, result)
	} else {
		printActivity(out, result)
	}
	for _, a := range result.Assertions {
		fmt.Fprintln(out, a)
	}
	result.Explain(out)
	o.app.printIncident(out, result)
	o.follow.print(out, result.Traffic)
	if result.Verdict != verdict.Pass {
		fmt.Fprintf(out, "replay with: %s\n", o.replayCommand(result))
	}
	if record := firstBadRecord(result.Report); record != "" && !o.follow.set {
		fmt.Fprintf(out, "to see what happened to the first bad record, add: --follow %s\n", record)
	}
	if slices.Contains(result.Kinds(), string(verdict.NotLinearizable)) {
		fmt.Fprintln(out, "then view the non-linearizable operations: "+programPath()+" check --porcupine porcupine.html run.history")
	}
}

// conclude prints the results of --why and --shrink and the last line, and returns the exit status.
func (o *simOptions) conclude(out io.Writer, result *result.Result, shrunk *shrink.Outcome) error {
	o.printWhy(out, result)
	switch {
	case shrunk != nil:
		for _, words := range shrunk.Words(&result.Plan) {
			fmt.Fprintln(out, words)
		}
		fmt.Fprintf(out, "%s: %s\n", shrunk.Title(), o.planCommand(o.shrunkPlanFile))
	case o.shrink:
		fmt.Fprintln(out, o.notShrunkReason(result.Verdict))
	}
	fmt.Fprintln(out, result.Line())
	return o.app.exitStatus(out, &o.junit, result.Seed, result, nil)
}

// printActivity prints what the brokers and the built-in clients did.
func printActivity(out io.Writer, result *result.Result) {
	fmt.Fprintf(out, "%s host calls, %d sends acknowledged\n", humanize.Comma(int64(result.Calls)), result.Acked)
	if len(result.Reached) > 0 {
		fmt.Fprintf(out, "rare states reached: %s\n", strings.Join(result.Reached, ", "))
	}
	for _, s := range result.Served {
		fmt.Fprintln(out, s)
	}
	if result.Checks != nil {
		result.Checks.Print(out)
	}
}

// printFault prints a fault and the nodes that it affected.
func printFault(out io.Writer, fault chaos.Outcome) {
	fmt.Fprintf(out, "fault %s", fault.Fault)
	if len(fault.Nodes) > 0 {
		fmt.Fprintf(out, ", struck %v", fault.Nodes)
	}
	if fault.Note != "" {
		fmt.Fprintf(out, " (%s)", fault.Note)
	}
	fmt.Fprintln(out)
}

func (o *simOptions) replayCommand(result *result.Result) string {
	return o.runCommand(result) + " --report run.html --history run.history --log run.log"
}

// runCommand returns the command line that repeats a simulation, without any output files.
func (o *simOptions) runCommand(result *result.Result) string {
	return fmt.Sprintf("%s sim %s%s%s%s", programPath(), o.selectionFlags(result.Seed), o.guestFlag(), o.app.flags(), o.why.branchFlag())
}

// guestFlag returns the --guest and --old-guest flags for a replay command, or "" for the defaults.
func (o *simOptions) guestFlag() (flags string) {
	if o.guestFile != "" {
		flags += " --guest " + quote.Shell(o.guestFile)
	}
	if o.oldGuestFile != "" {
		flags += " --old-guest " + quote.Shell(o.oldGuestFile)
	}
	return flags
}

// selectionFlags returns the flags that select the same simulation again.
func (o *simOptions) selectionFlags(seed uint64) string {
	flags := fmt.Sprintf("--seed %d", seed)
	switch {
	case o.planFile != "" && o.reseeds:
		return "--plan " + quote.Shell(o.planFile) + " " + flags
	case o.planFile != "":
		return "--plan " + quote.Shell(o.planFile)
	case o.scenario != "":
		return "--scenario " + o.scenario + " " + flags
	}
	if o.length != chaos.RunDefault {
		flags += fmt.Sprintf(" --for %v", o.length)
	}
	if o.migration {
		flags += " --migration"
	}
	if o.tiered {
		flags += " --tiered"
	}
	if o.standard {
		flags += " --standard"
	}
	return flags
}

// verdictError converts a verdict to the error that carries its exit code.
func verdictError(v verdict.Verdict) error {
	switch v {
	case verdict.Pass:
		return nil
	case verdict.Unknown:
		return cmdutil.ExitError{Code: 3}
	}
	return cmdutil.ExitError{Code: 1}
}
