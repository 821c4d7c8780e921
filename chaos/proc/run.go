package proc

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/chaos"
	"odradek/chaos/workload"
	"odradek/internal/harness/driver"
	"odradek/internal/harness/outage"
	"odradek/linearizability"
	"odradek/linearizability/history"
	"odradek/linearizability/verdict"
)

// Options configure a run.
type Options struct {
	Plan    chaos.Plan // Run rejects kinds that are not in [Kinds]; see [Playable]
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

// Playable returns the plan with only those faults that real processes support, and the number of
// faults removed. Triggered faults are removed too, because only simulated brokers report their
// states.
func Playable(plan chaos.Plan, onHosts bool) (playable chaos.Plan, leftOut int) {
	playable = plan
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

	mu sync.Mutex // guards result.Violations
}

// Run runs a plan on real processes, for as long as its phases last, and checks the result. Errors
// wrap ErrHarness, or are those of ctx.
func Run(ctx context.Context, options Options) (*Result, error) {
	r := &run{options: options, plan: options.Plan}
	r.result = Result{Seed: r.plan.Seed}
	if err := checkPlan(&r.plan); err != nil {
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
	if err := runUntil(ctx, r.limit, func(ctx context.Context) error {
		return workload.Setup(ctx, r.process("setup"), r.plan.Cluster)
	}); err != nil {
		return r.reportTimeout(ctx, "the topics were not created", err)
	}
	r.started = time.Now()
	reading, stopReaders := context.WithCancel(ctx)
	defer stopReaders()
	clients, readers := r.startClients(ctx), r.startReaders(reading)
	err = errors.Join(r.runFaults(ctx, runner), r.wait(clients, r.limit))
	if err == nil && r.plan.Promises().Progress {
		err = r.awaitReaders(ctx)
	}
	stopReaders()
	limit := time.Now().Add(r.plan.Phases.Read.D() + Patience)
	if err := errors.Join(err, r.wait(readers, limit)); err != nil {
		return err
	}
	if err := runUntil(ctx, limit, r.readAll); err != nil {
		return r.reportTimeout(ctx, "the final read did not finish", err)
	}
	return r.awaitPartitions(ctx)
}

// readAll reads everything once more, after the clients have stopped. On the run's own cluster, it
// first replaces all leaders if the plan has a succession.
func (r *run) readAll(ctx context.Context) error {
	reader, cluster := r.process("final-reader"), r.plan.AtEnd()
	if r.plan.Succession && r.cluster != nil {
		if err := workload.Succeed(ctx, r.process("succession"), r.plan.Successors(), r.plan.GroupNames(), r.plan.ShareNames()); err != nil {
			return err
		}
	}
	err := workload.FinalRead(ctx, reader, cluster, r.plan.GroupNames(), r.plan.ShareNames())
	if err == nil && r.plan.Transacts() {
		err = workload.FinalView(ctx, reader, cluster)
	}
	if err == nil {
		err = workload.ReadDeadLetters(ctx, reader, r.plan.DeadLetterGroups())
	}
	return err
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

// mayBeKafka reports whether the brokers may be of another implementation.
func (r *run) mayBeKafka() bool { return r.cluster == nil || r.options.Driver != nil }

// checkHistory checks the history against the plan's guarantees.
func (r *run) checkHistory() error {
	promises := r.plan.Promises()
	promises.StaleWatermarks = r.mayBeKafka()
	header, err := history.AppendHeader(nil, history.Header{Run: fmt.Sprintf("chaos seed %d", r.plan.Seed), Promises: promises})
	if err != nil {
		return err
	}
	text := append(header, r.text.bytes()...)
	if r.options.History != nil {
		if _, err := r.options.History.Write(text); err != nil {
			return fmt.Errorf("write the history: %w", err)
		}
	}
	table, err := history.Collect(bytes.NewReader(text))
	if err != nil {
		return err
	}
	if promises.Progress {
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
		if !o.Resumed {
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
	if r.result.Report.Acknowledged == 0 && len(r.plan.Producers) > 0 {
		r.result.Report.Unknown = append(r.result.Report.Unknown, "nothing was acknowledged")
	}
	r.result.Verdict = r.result.Report.Report.Verdict()
	if len(r.result.Violations) > 0 {
		r.result.Verdict = verdict.Fail
	}
	return nil
}

// checkPlan returns an error if a plan is invalid, or if only a simulation can run it.
func checkPlan(plan *chaos.Plan) error {
	if plan.Branch != nil {
		return fmt.Errorf("the plan is the branch %s, which only a simulation can run", plan.Branch)
	}
	return plan.Validate()
}
