package proc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/chaos"
	"odradek/chaos/clients"
	"odradek/chaos/driver"
	"odradek/chaos/oracle"
	"odradek/chaos/outage"
	"odradek/chaos/result"
	"odradek/chaos/workload"
	"odradek/linearizability"
	"odradek/linearizability/history"
)

// Options configure a run.
type Options struct {
	Plan    chaos.Plan // Run rejects parts outside its [Offer], and kinds that are not in [Kinds]; see [Playable]
	Program string     // the broker's program, run as `PROGRAM serve …`
	Dir     string     // for the nodes' data and logs
	// Driver, if not nil, starts the nodes in place of Program. See [CheckForDriver].
	Driver *driver.Driver
	// Hosts gives each node its own network namespace. It requires Linux and root.
	Hosts bool
	// Target lists the bootstrap servers of a running cluster. If it is set, no broker is started,
	// the plan must come from [chaos.Plan.OnForeign], and what the run creates on the cluster is
	// deleted at the end.
	Target []string
	// Dial opens connections to the target; nil uses the system's network. ClientOptions are added
	// to every client of the target, for example for authentication.
	Dial          func(ctx context.Context, network, address string) (net.Conn, error)
	ClientOptions []kgo.Opt
	Prefix        string    // prefix of every name that the run creates on a target
	History       io.Writer // receives the clients' history, if not nil
	// Told is called with each step of the schedule, one call at a time. It may be nil.
	Told func(chaos.Outcome)
}

// Offer states what a run on real processes can do, with the built-in clients or with a user's programs.
func Offer(withApp bool) chaos.Offer {
	const nodes = chaos.CanConfigure | chaos.CanInject | chaos.CanTimeFaults | chaos.CanOperate | chaos.CanShare
	if withApp {
		return chaos.Offer{Runner: "a run of a user's program on real processes", Has: nodes | chaos.CanRunApp}
	}
	return chaos.Offer{Runner: "a run on real processes", Has: nodes | chaos.CanRunClients}
}

// Playable returns the plan with only those parts and faults that real processes support, and the
// number of faults removed. Triggered faults are removed too, because only simulated brokers report
// their states.
func Playable(plan chaos.Plan, onHosts bool) (playable chaos.Plan, leftOut int) {
	playable = Offer(plan.App != nil).Fit(plan)
	playable.Schedule = nil
	kinds := Kinds(onHosts)
	for _, f := range plan.Schedule {
		if slices.Contains(kinds, f.Kind) && f.After == (chaos.Trigger{}) {
			playable.Schedule = append(playable.Schedule, f)
		}
	}
	return playable, len(plan.Schedule) - len(playable.Schedule)
}

// Patience is the extra time that a run may take on a busy machine to create the topics, let groups
// catch up, and read everything. Anything unfinished after that is a violation. cleanUpMax is the
// additional time for deleting what a run created on an external cluster.
const (
	Patience   = time.Minute
	cleanUpMax = 20 * time.Second
)

// ErrHarness wraps errors of the harness, which leave a run without a result.
var ErrHarness = errors.New("the run has no outcome")

// run is the state of a run in progress.
type run struct {
	options Options
	plan    chaos.Plan
	cluster *cluster // nil for an external cluster
	app     *appRun  // nil unless the clients are a user's program
	watch   *watch
	limit   time.Time // deadline for the clients, whatever the cluster does
	started time.Time // when the topics existed: time 0 of the plan's phases
	seeds   []string
	text    buffer          // the history
	writer  *history.Writer // writes to text
	result  Result
	ledger  oracle.Ledger

	mu sync.Mutex // guards result.Violations
}

// Run runs a plan on real processes, for as long as its phases last, and checks the result. Errors
// wrap ErrHarness, or are those of ctx.
func Run(ctx context.Context, options Options) (*Result, error) {
	r := &run{options: options, plan: options.Plan}
	r.result = Result{Seed: r.plan.Seed}
	offer := Offer(false)
	if len(options.Target) > 0 {
		offer = chaos.Foreign{ShareGroups: true}.Offer()
	}
	if err := cmp.Or(offer.Check(r.plan), r.plan.Validate()); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrHarness, err)
	}
	r.writer = history.NewLineWriter(&r.text)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	err := r.runPhases(ctx)
	if r.cluster != nil {
		r.cluster.releaseMounts()
		if options.Driver != nil { // Kafka's last voter cannot shut down cleanly
			err = errors.Join(err, r.cluster.children.killAll())
		}
		err = errors.Join(err, r.cluster.children.stopAll(), r.cluster.close())
	} else if r.watch != nil {
		r.watch.client.Close()
		r.cleanUp(context.WithoutCancel(ctx))
	}
	if err == nil {
		err = r.checkHistory()
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrHarness, err)
	}
	r.result.requireEffect()
	r.result.Wall = time.Since(r.started)
	return &r.result, nil
}

// runPhases runs the plan's phases on the cluster.
func (r *run) runPhases(ctx context.Context) error {
	runner, err := r.prepare()
	if err != nil {
		return err
	}
	r.started = time.Now()
	r.limit = r.started.Add(r.plan.Phases.End().D() + Patience)
	if r.cluster != nil {
		if err := r.cluster.start(); err != nil {
			return err
		}
		go r.watch.run(ctx)
	}
	if r.options.Driver != nil {
		if err := r.awaitDriven(ctx); err != nil {
			return err
		}
	}
	if err := r.runClients(ctx, r.limit, r.tasks().Setup()); err != nil {
		return r.reportTimeout(ctx, "the topics were not created", err)
	}
	r.started = time.Now()
	reading, stopReaders := context.WithCancel(ctx)
	defer stopReaders()
	others, readers := r.startClients(ctx, reading)
	err = errors.Join(r.runFaults(ctx, runner), r.wait(others, r.limit))
	if err == nil && r.plan.Promises().Progress {
		err = r.awaitReaders(ctx)
	}
	stopReaders()
	limit := time.Now().Add(r.plan.Phases.Read.D() + Patience)
	if err := errors.Join(err, r.wait(readers, limit)); err != nil {
		return err
	}
	final := []clients.Task{r.tasks().FinalReader(0)}
	if r.plan.Succession {
		final = slices.Insert(final, 0, r.tasks().Succession(0))
	}
	if err := r.runClients(ctx, limit, final...); err != nil {
		return r.reportTimeout(ctx, "the final read did not finish", err)
	}
	return r.awaitPartitions(ctx)
}

// prepare sets up the cluster, unless it is external, the metadata watch, and the fault runner.
func (r *run) prepare() (runner *chaos.Runner, err error) {
	r.seeds = r.options.Target
	var target chaos.Target = externalTarget{}
	if len(r.seeds) == 0 {
		r.cluster, err = newCluster(&r.options, r.app,
			func(_ *node, description string) { r.violate("broker-died", description) },
			func(description string) { r.violate("stop-hangs", description) })
		if err != nil {
			return nil, err
		}
		r.ledger.Examined("broker-died")
		if r.options.Driver == nil && slices.ContainsFunc(r.plan.Schedule, func(f chaos.Fault) bool { return f.Kind == chaos.Stop }) {
			r.ledger.Examined("stop-hangs")
		}
		r.seeds, target = r.cluster.bootstrap, r.cluster
		if r.cluster.usesNames {
			r.options.Dial, r.options.ClientOptions = dialNamedNode, append(slices.Clip(r.options.ClientOptions), kgo.Dialer(dialNamedNode))
		}
	}
	options := r.options.ClientOptions
	if r.app != nil {
		options = append(slices.Clip(options), kgo.Dialer(r.options.Dial))
	}
	if r.watch, err = newWatch(r.seeds, options); err != nil {
		return nil, err
	}
	if r.cluster != nil {
		r.cluster.watch = r.watch
	}
	return chaos.NewRunner(r.plan.Schedule, r.plan.Cluster.Nodes, target)
}

// externalTarget is the target of a run on an external cluster. It supports no faults.
type externalTarget struct{ chaos.Target }

// Supports implements chaos.Target.
func (externalTarget) Supports(chaos.Kind) bool { return false }

// runFaults executes the schedule's steps when they are due, and heals the cluster at the end of
// the fault phase.
func (r *run) runFaults(ctx context.Context, runner *chaos.Runner) error {
	end := r.plan.Phases.FaultsEnd()
	for {
		at, some := runner.Next()
		if !some || at >= end {
			break
		}
		if !r.sleepUntil(ctx, at) {
			return ctx.Err()
		}
		outcome, err := runner.Step()
		r.recordStep(outcome)
		if err != nil {
			return err
		}
	}
	if !r.sleepUntil(ctx, end) {
		return ctx.Err()
	}
	outcomes, err := runner.Heal(end)
	for _, o := range outcomes {
		r.recordStep(o)
	}
	if err != nil || r.cluster == nil {
		return err
	}
	left := r.plan.Left()
	for number := range r.plan.Cluster.Nodes {
		if slices.Contains(left, number+1) {
			continue
		}
		err = errors.Join(err, r.cluster.Nodes.Start(number+1))
	}
	return err
}

func (r *run) sleepUntil(ctx context.Context, at chaos.Duration) bool {
	timer := time.NewTimer(time.Until(r.started.Add(at.D())))
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}

func (r *run) recordStep(o chaos.Outcome) {
	if !o.Undo {
		r.result.Faults = append(r.result.Faults, o)
	}
	if r.options.Told != nil {
		r.options.Told(o)
	}
}

func (r *run) violate(kind, description string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.result.Violations = append(r.result.Violations, fmt.Sprintf("%s: %s", kind, description))
}

// violations returns those that the harness has found so far.
func (r *run) violations() (all []result.Violation) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, text := range r.result.Violations {
		kind, words, _ := strings.Cut(text, ": ")
		all = append(all, result.Violation{Kind: kind, Words: words})
	}
	return all
}

// mayBeKafka reports whether the brokers may be of another implementation.
func (r *run) mayBeKafka() bool { return r.cluster == nil || r.options.Driver != nil }

// checkHistory checks the history against the plan's guarantees.
func (r *run) checkHistory() error {
	promises := r.plan.Promises()
	promises.StaleWatermarks = r.mayBeKafka()
	header := history.Header{Run: fmt.Sprintf("chaos seed %d", r.plan.Seed), Promises: promises}
	_, table, err := oracle.CompleteHistory(header, r.text.bytes(), r.options.History)
	if err != nil {
		return err
	}
	if promises.Progress {
		r.ledger.Examined("no-progress")
		for _, description := range workload.Unwritten(&r.plan, table) {
			r.violate("no-progress", description)
		}
		plan := r.checkablePlan()
		for _, description := range workload.Undone(&plan, table) {
			r.violate("group-stuck", description)
		}
	}
	outages := outage.Measure(&r.plan, table)
	for _, o := range outages {
		r.ledger.Examined("needless-outage")
		switch {
		case o.Resumed:
		case o.Tail != nil:
			r.ledger.Excuse("needless-outage", oracle.UncopiedTail, o.Tail.String())
		default:
			r.violate("needless-outage", o.String())
		}
	}
	r.result.Report = linearizability.Check(table, promises)
	if len(outages) > 0 {
		r.result.Report.Notes = append(r.result.Report.Notes, "longest gaps: "+outage.Summary(outages))
	}
	if gap, ok := outage.ShortestWriteGap(outages); ok {
		r.result.Report.Notes = append(r.result.Report.Notes, fmt.Sprintf("least affected partition: writes=%.1fs", gap.Seconds()))
	}
	if latencies := outage.ResumedLatencies(&r.plan, table); len(latencies) > 0 {
		r.result.Report.Notes = append(r.result.Report.Notes, fmt.Sprintf("write latency after %v: median=%dms max=%dms",
			r.plan.ResumeWithin, latencies[len(latencies)/2].Milliseconds(), slices.Max(latencies).Milliseconds()))
	}
	r.result.Report.Unknown = append(r.result.Report.Unknown, oracle.Inconclusive(&r.plan, table, r.result.Report.Acknowledged)...)
	all := result.Result{Violations: r.violations(), Report: r.result.Report.Report}
	r.result.Verdict, r.result.Checks = r.ledger.Conclude(oracle.Run{Plan: &r.plan, History: table, RealProcesses: true}, &all.Report, all.Kinds())
	return nil
}
