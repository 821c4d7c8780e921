package sim

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"time"

	"odradek/chaos"
	"odradek/chaos/oracle"
	"odradek/chaos/result"
	"odradek/linearizability"
	"odradek/linearizability/history"
	"odradek/linearizability/verdict"
	"odradek/sim/check"
	"odradek/sim/check/answers"
	"odradek/sim/clock"
	"odradek/sim/coverage"
	"odradek/sim/faults"
	"odradek/sim/guest"
	"odradek/sim/host"
	"odradek/sim/internal/parts"
	"odradek/sim/internal/parts/app"
	"odradek/sim/requests"
)

// External holds the parts of a services file that plans do not store: an embedded Config, a
// NewRegistry and a Serde.
type External = app.External

// A RegistryFactory returns the schema registry of a run, which must be deterministic and must not
// block.
type RegistryFactory = app.RegistryFactory

// Options specifies what to run and where to write the output. Every writer may be nil.
type Options struct {
	Plan    chaos.Plan
	Program *host.Program
	Older   *host.Program // an earlier build for upgrade faults; may be nil
	App     *host.Program // the program of the plan's app
	// Services holds the programs of the app's services by name. The others run App.
	Services map[string]*host.Program
	External External  // the other parts of a services file
	Trace    io.Writer // receives every host call
	// Requests receives all broker requests and responses, in the format of package requests.
	Requests io.Writer
	History  io.Writer // receives the clients' history
	Log      io.Writer // receives guest logs and faults, with timestamps
	// LogLevel is the lowest level of the brokers' messages in Log and Recording. Brokers always log
	// all of them, so that the level does not change the simulation.
	LogLevel slog.Level
	// Recording, if not nil, is filled with the timeline of the run.
	Recording *Recording
	// Traffic makes the run fill Result.Traffic for the built-in clients. It is always filled for a
	// plan with an app.
	Traffic bool
	// Coverage, if not nil, collects the code that the brokers reach. Program must then have
	// coverage counters, and Older must be nil.
	Coverage *coverage.Campaign
	// StopOn, if not empty, ends the run at the first violation of this kind. The result then has the
	// verdict fail, and lacks everything that is only checked at the end.
	StopOn string
}

// ErrHarness wraps errors of the harness, which leave a run without a result.
var ErrHarness = errors.New("the simulation could not be completed")

// run is a simulation in progress.
type run struct {
	options    Options
	plan       chaos.Plan
	simulation *host.Simulation
	brokers    []*host.Node
	clients    []*host.Node
	readers    []*host.Node // the clients that run until they have caught up
	servers    []*host.Node // other machines that start with the brokers
	handlers   map[*host.Node]parts.Handlers
	parts      []parts.Part
	setup      *host.Node
	view       *check.View
	target     *faults.Target
	runner     *chaos.Runner
	next       *clock.Event // the next step of the plan's faults
	elections  elections
	result     result.Result
	history    bytes.Buffer
	tasks      tasks
	progress   progress
	settling   settling
	checks     *check.Cluster
	processes  *check.Processes
	duplicates *check.Duplicates
	copies     *check.Copies
	requests   *requests.Log
	listeners  *check.Listeners // nil if clients and brokers share a listener
	versions   *check.Versions  // nil when all nodes run the same build
	offices    *check.Offices
	covered    *coverage.Run // nil without Options.Coverage
	calm       *check.Calm
	absent     *check.Absent
	uncopied   *check.Uncopied
	resting    *check.Maintenance
	answers    *answers.Answers
	dumped     []*host.Node // the machines whose stacks a violation includes
	failure    error
}

// newParts returns the parts of the simulation. Their order is that of their machines and checks.
func (r *run) newParts(c *parts.Context) []parts.Part {
	o := &r.options
	return []parts.Part{
		parts.Authentication(c, o.External.Login),
		parts.ACLs(c),
		parts.Store(c),
		parts.Core(c),
		parts.Migration(c),
		parts.Restore(c),
		app.New(c, app.Options{App: o.App, Services: o.Services, External: o.External, Traffic: o.Traffic}),
		parts.Conformance(c),
	}
}

// eachPart calls the function that hook selects from each part, until one returns an error.
func (r *run) eachPart(hook func(parts.Part) func() error) error {
	for _, part := range r.parts {
		if call := hook(part); call != nil {
			if err := call(); err != nil {
				return err
			}
		}
	}
	return nil
}

// Run runs a simulation and checks it. Errors wrap ErrHarness.
func Run(options Options) (*result.Result, error) {
	r, err := newRun(options)
	if err != nil {
		return nil, err
	}
	return r.execute()
}

// newRun builds the simulation without starting it.
func newRun(options Options) (*run, error) {
	options.Plan = options.Plan.WithoutDroppedKills()
	r := &run{options: options, plan: options.Plan, handlers: map[*host.Node]parts.Handlers{}}
	// The checks cover the app's topics. The built-in clients must not read them, because their
	// records are not in the history.
	r.plan.Cluster = r.plan.ClusterWithAppTopics()
	r.tasks, r.duplicates = tasks{plan: &r.options.Plan, login: options.External.Login}, check.NewDuplicates(r)
	r.view, r.processes = check.NewView(r.plan.Cluster.Nodes, r), check.NewProcesses(r)
	r.offices, r.copies = check.NewOffices(&r.plan, r), check.NewCopies(r)
	r.calm, r.absent = check.NewCalm(&r.plan), check.NewAbsent(&r.plan, r.view, r)
	r.uncopied, r.resting = check.NewUncopied(r.view), check.NewMaintenance(&r.plan, r.view)
	r.settling.tracker = oracle.Tracker{StallMax: oracle.StallMax, Tight: oracle.Tight(&r.plan)}
	r.result = result.Result{Seed: r.plan.Seed, Plan: options.Plan}
	if err := r.build(); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrHarness, err)
	}
	return r, nil
}

// execute runs the simulation and checks the result.
func (r *run) execute() (*result.Result, error) {
	began := time.Now() //wall: only for Result.Wall
	err := r.runPhases()
	r.result.Hash, r.result.Calls = r.simulation.Hash(), r.simulation.Calls()
	r.result.Virtual = time.Duration(r.simulation.Now())
	for _, part := range r.parts {
		if part.Stopped != nil {
			err = part.Stopped(err)
		}
	}
	switch {
	case errors.Is(err, host.ErrSpin): // a bug in the guest; the incomplete run cannot be checked
		r.violate("spins", err.Error())
		r.result.Verdict, err = verdict.Fail, nil
	case errors.Is(err, errStopped):
		r.result.Verdict, err = verdict.Fail, nil
	case err == nil:
		err = r.checkResult()
	}
	if closeErr := r.simulation.Close(); err == nil {
		err = closeErr
	}
	if r.requests != nil {
		err = errors.Join(err, r.requests.Close())
	}
	if err != nil {
		return nil, fmt.Errorf("%w: seed %d: %w", ErrHarness, r.plan.Seed, err)
	}
	if r.covered != nil {
		r.options.Coverage.End(r.covered, &r.result)
	}
	r.result.Wall = time.Since(began) //wall
	return &r.result, nil
}

// runPhases runs the phases of the plan.
func (r *run) runPhases() error {
	phases := r.plan.Phases
	r.scheduleBranch()
	r.simulation.At(clock.Time(r.plan.CoreStart()), r.endBuggify)
	r.simulation.At(clock.Time(phases.FaultsEnd()), r.heal)
	r.nextFault()
	if err := r.eachPart(func(p parts.Part) func() error { return p.Prepare }); err != nil {
		return err
	}
	for _, n := range slices.Concat(r.brokers, r.servers, []*host.Node{r.setup}) {
		if err := n.Start(); err != nil {
			return err
		}
	}
	if err := r.eachPart(func(p parts.Part) func() error { return p.Start }); err != nil {
		return err
	}
	if r.advanceTo(clock.Time(phases.HealEnd())); r.failure == nil {
		r.finishClients()
	}
	if r.advanceTo(clock.Time(phases.End())); r.failure != nil {
		return r.failure
	}
	if err := r.eachPart(func(p parts.Part) func() error { return p.Finish }); err != nil {
		return err
	}
	if r.plan.Promises().Progress {
		r.awaitStorage()
	}
	return r.failure
}

// Failure implements parts.Run.
func (r *run) Failure() error { return r.failure }

// Fail implements parts.Run.
func (r *run) Fail(err error) {
	if r.failure == nil {
		r.failure = err
	}
	r.simulation.Stop()
}

// nextFault schedules the next step of the plan's faults.
func (r *run) nextFault() {
	at, ok := r.runner.Next()
	if !ok {
		return
	}
	r.next = r.simulation.At(clock.Time(at), func() {
		if _, left := r.runner.Next(); !left {
			return // the heal phase has already undone it
		}
		if err := r.checks.Look(r.simulation.Now()); err != nil {
			r.Fail(err)
			return
		}
		outcome, err := r.runner.Step()
		r.recordStep(outcome)
		if err != nil {
			r.Fail(err)
			return
		}
		r.nextFault()
	})
}

// recordStep records the start or end of a fault, and passes it to the checks.
func (r *run) recordStep(o chaos.Outcome) {
	r.resting.Took(r.simulation.Now(), o)
	r.calm.Took(r.simulation.Now(), o)
	r.absent.Took(r.simulation.Now(), o)
	r.checks.Took(r.simulation.Now(), o)
	verb := "begins"
	if o.Undo {
		verb = "ends"
		r.noteEnd(o)
	} else {
		r.result.Faults = append(r.result.Faults, o)
		if o.Fault.Kind.Doubtful() {
			r.checks.Doubt(o.Nodes)
		}
		if o.Fault.Kind.LosesUnsynced() {
			// A node that currently runs on another node's disk loses none of its own data, so it
			// is left out.
			r.view.Lost(slices.DeleteFunc(slices.Clone(o.Nodes), func(number int) bool { return r.target.Foreign(r.brokers[number-1]) }))
		}
		controller, _ := r.view.Controller()
		r.offices.Began(o.Fault, o.Nodes, controller)
	}
	text := fmt.Sprintf("%s %s on nodes %v", o.Fault.Kind, verb, o.Nodes)
	if probe := o.Fault.After.Probe; probe != "" && !o.Undo {
		text += ", after it reached " + probe
	}
	if o.Note != "" {
		text += ": " + o.Note
	}
	r.simulation.Note("fault", text)
	r.options.Recording.recordStep(o)
	for _, part := range r.parts {
		if part.Stepped != nil {
			part.Stepped(o)
		}
	}
	r.Log("fault", r.simulation.Now(), text)
}

// noteEnd copies the note of the step that ended a fault to that fault's entry in the result. The
// note may say, for example, that a crash point was never reached.
func (r *run) noteEnd(o chaos.Outcome) {
	for i := len(r.result.Faults) - 1; i >= 0; i-- { // a triggered fault can occur more than once
		if began := &r.result.Faults[i]; began.Index == o.Index {
			began.Note = cmp.Or(began.Note, o.Note)
			return
		}
	}
}

// endBuggify turns the buggify points off, in the running processes and in later ones.
func (r *run) endBuggify() {
	for i, n := range r.brokers {
		if r.plan.Cluster.Buggify != nil {
			n.SetArgs(r.brokerTask(i+1, r.tasks.layout).Args())
			n.Say(guest.FaultsOver)
		}
	}
}

// heal ends the fault phase. It undoes every fault and starts every broker, except those that stay
// down (chaos.Plan.Left).
func (r *run) heal() {
	if err := r.checks.Look(r.simulation.Now()); err != nil {
		r.Fail(err)
	}
	outcomes, err := r.runner.Heal(r.plan.Phases.FaultsEnd())
	for _, o := range outcomes {
		r.recordStep(o)
	}
	if err != nil {
		r.Fail(err)
	}
	left := r.plan.Left()
	for i := range r.brokers {
		if slices.Contains(left, i+1) {
			continue
		}
		if err := r.target.Start(chaos.Act{Nodes: []int{i + 1}}); err != nil {
			r.Fail(err)
		}
	}
	r.calm.Healed(r.simulation.Now())
}

// Violate implements check.Reporter.
func (r *run) Violate(v result.Violation) {
	v.Words += r.stuckStacks(v)
	r.result.Violations = append(r.result.Violations, v)
	r.detected(v)
}

// violate reports a violation at the current time.
func (r *run) violate(kind, words string) {
	r.Violate(result.Violation{Kind: kind, At: time.Duration(r.simulation.Now()), Words: words})
}

// checkResult checks the history and the final state of the brokers.
func (r *run) checkResult() error {
	r.answers.Ended(r.simulation.Now())
	promises := r.plan.Promises()
	header := history.Header{Run: fmt.Sprintf("seed %d", r.plan.Seed), Promises: promises}
	text, table, err := oracle.CompleteHistory(header, r.history.Bytes(), r.options.History)
	if err != nil {
		return err
	}
	if r.options.Recording != nil {
		r.options.Recording.History, r.options.Recording.Table = text, table
	}
	seen := linearizability.Check(table, promises)
	r.result.Report, r.result.Operations, r.result.Acked = seen.Report, seen.Operations, seen.Acknowledged
	r.checks.Acknowledged(table, promises)
	r.checks.StartMoves(table)
	r.result.Reached = result.ReachedOf(r.view.Reached)
	r.result.Changed = r.view.Changed
	r.result.Served = result.ServedBy(r.plan.Phases, table)
	for _, part := range r.parts {
		if part.Check != nil {
			if err := part.Check(table); err != nil {
				return err
			}
		}
	}
	r.view.CheckAvailable(r.simulation.Now())
	r.view.CheckLasting(table, r.result.Faults)
	r.view.CheckAcksOne(table)
	r.uncopied.Check(r.result.Report.Lost, r.result.Faults)
	r.view.CheckWritable(r.simulation.Now(), table)
	r.view.CheckWriteLatency(r.simulation.Now(), table)
	if promises.Progress {
		r.reportOverdue(oracle.Overdue(&r.plan, table))
		final := oracle.FinalReading(&r.plan, table)
		final.Outages, final.Ledger = r.progress.Outages, &r.view.Ledger
		for _, item := range final.UnfinishedGroups() { // A succession must not set a group back.
			r.violate(item.Check, item.Detail)
		}
		if err := r.checks.Settled(r.simulation.Now()); err != nil {
			return err
		}
		r.target.JudgeFiles(r)
		r.duplicates.Judge(r.simulation.Now())
	}
	r.result.Report.Unknown = append(r.result.Report.Unknown, r.inconclusive(table)...)
	facts := oracle.Run{Plan: &r.plan, History: table, Faults: r.result.Faults, Responses: r.answers.Responded, Reached: r.result.Reached, Mixed: r.view.Mixed}
	for _, a := range r.result.Assertions {
		facts.Assertions = append(facts.Assertions, a.Kind)
	}
	r.result.Verdict, r.result.Checks = r.view.Ledger.Conclude(facts, &r.result.Report, r.result.Kinds())
	return nil
}

// Log implements parts.Run.
func (r *run) Log(who string, at clock.Time, text string) {
	r.options.Recording.log(who, at, text)
	if r.options.Log != nil {
		fmt.Fprintf(r.options.Log, "%12.6f %-12s %s\n", at.Sub(0).Seconds(), who, text)
	}
}

// inconclusive returns the reasons why a run without violations proves nothing.
func (r *run) inconclusive(table *history.Table) []string {
	found := oracle.Inconclusive(&r.plan, table, r.result.Acked)
	if !r.plan.Promises().Progress && !r.progress.TopicsCreated {
		found = append(found, r.progress.setupFailure())
	}
	return found
}
