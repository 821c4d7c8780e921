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
	"odradek/internal/harness/oracle"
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
	"odradek/sim/requests"
	"odradek/sim/result"
)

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
	peers      []*host.Node // the brokers of a migration's second cluster
	setup      *host.Node
	view       *check.View
	target     *faults.Target
	runner     *chaos.Runner
	next       *clock.Event // the next step of the plan's faults
	elections  elections
	result     Result
	history    bytes.Buffer
	tasks      tasks
	progress   progress
	settling   settling
	apps       apps
	checks     *check.Cluster
	processes  *check.Processes
	duplicates *check.Duplicates
	copies     *check.Copies
	requests   *requests.Log
	traffic    *trafficTap // nil unless Result.Traffic is filled
	rights     *check.Rights
	migration  *check.Migration
	listeners  *check.Listeners // nil if clients and brokers share a listener
	versions   *check.Versions  // nil when all nodes run the same build
	offices    *check.Offices
	covered    *coverage.Run // nil without Options.Coverage
	calm       *check.Calm
	absent     *check.Absent
	answers    *answers.Answers
	dumped     []*host.Node // the machines whose stacks a violation includes
	failure    error

	conformance conformance
	store       objectStore
	restoration restoration
}

// Run runs a simulation and checks it. Errors wrap ErrHarness.
func Run(options Options) (*Result, error) {
	r, err := newRun(options)
	if err != nil {
		return nil, err
	}
	return r.execute()
}

// newRun builds the simulation without starting it.
func newRun(options Options) (*run, error) {
	options.Plan = options.Plan.WithoutDroppedKills()
	r := &run{options: options, plan: options.Plan}
	// The checks cover the app's topics. The built-in clients must not read them, because their
	// records are not in the history.
	r.plan.Cluster = r.plan.ClusterWithAppTopics()
	r.tasks, r.duplicates = tasks{plan: &r.options.Plan, login: options.External.Login}, check.NewDuplicates(r)
	r.view, r.processes, r.apps = check.NewView(r.plan.Cluster.Nodes, r), check.NewProcesses(r), apps{assertions: assertions{report: r}}
	r.rights, r.offices = check.NewRights(&r.plan), check.NewOffices(&r.plan, r)
	r.calm, r.absent = check.NewCalm(&r.plan), check.NewAbsent(&r.plan, r.view, r)
	r.migration, r.copies = check.NewMigration(r.plan.Migration, r), check.NewCopies(r)
	r.settling.tracker = oracle.Tracker{StallMax: oracle.StallMax, Tight: oracle.Tight(&r.plan)}
	r.result = Result{Seed: r.plan.Seed, Plan: options.Plan}
	if err := r.build(); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrHarness, err)
	}
	return r, nil
}

// execute runs the simulation and checks the result.
func (r *run) execute() (*Result, error) {
	began := time.Now() //wall: only for Result.Wall
	err := r.runPhases()
	r.result.Hash, r.result.Calls = r.simulation.Hash(), r.simulation.Calls()
	r.result.Virtual = time.Duration(r.simulation.Now())
	r.result.Traffic = r.decodeRecords(r.traffic.finish())
	switch {
	case errors.Is(err, host.ErrSpin): // a bug in the guest; the incomplete run cannot be checked
		r.violate("spins", r.describeSpin(err))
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
	r.simulation.At(clock.Time(phases.FaultsEnd()), r.heal)
	r.nextFault()
	r.scheduleKills()
	if err := r.startStore(); err != nil {
		return err
	}
	for _, n := range slices.Concat(r.brokers, r.peers, []*host.Node{r.setup}) {
		if err := n.Start(); err != nil {
			return err
		}
	}
	if err := r.startConformance(); err != nil {
		return err
	}
	if r.advanceTo(clock.Time(phases.HealEnd())); r.failure == nil {
		r.finishClients()
	}
	if r.advanceTo(clock.Time(phases.End())); r.failure != nil {
		return r.failure
	}
	if err := r.restore(); err != nil {
		return err
	}
	if err := r.finishApp(); err != nil {
		return err
	}
	if r.plan.Promises().Progress {
		r.awaitStorage()
	}
	return r.failure
}

// fail stops the run with a harness error.
func (r *run) fail(err error) {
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
			r.fail(err)
			return
		}
		outcome, err := r.runner.Step()
		r.recordStep(outcome)
		if err != nil {
			r.fail(err)
			return
		}
		r.nextFault()
	})
}

// recordStep records the start or end of a fault, and passes it to the checks.
func (r *run) recordStep(o chaos.Outcome) {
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
	r.traffic.recordStep(o)
	r.log("fault", r.simulation.Now(), text)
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

// heal ends the fault phase. It undoes every fault and starts every broker, except those that stay
// down (chaos.Plan.Left).
func (r *run) heal() {
	if err := r.checks.Look(r.simulation.Now()); err != nil {
		r.fail(err)
	}
	outcomes, err := r.runner.Heal(r.plan.Phases.FaultsEnd())
	for _, o := range outcomes {
		r.recordStep(o)
	}
	if err != nil {
		r.fail(err)
	}
	left := r.plan.Left()
	for i, n := range r.brokers {
		if task := r.tasks.broker(i+1, r.plan.Phases.FaultsEnd()); task.Cluster.Buggify != nil {
			task.Cluster.Buggify = nil
			n.SetArgs(task.Args())
			n.Say(guest.FaultsOver)
		}
		if slices.Contains(left, i+1) {
			continue
		}
		if err := r.target.Start(chaos.Act{Nodes: []int{i + 1}}); err != nil {
			r.fail(err)
		}
	}
	r.calm.Healed(r.simulation.Now())
}

// exited is called whenever a process exits.
func (r *run) exited(n *host.Node, exit host.Exit) {
	r.log("exit", r.simulation.Now(), n.Name()+" "+exit.String())
	r.options.Recording.ended(n, r.simulation.Now(), exit)
	r.traffic.ended(n, exit)
	switch {
	case r.target.IsBroker(n):
		r.brokerEnded(n, exit)
	case r.duplicates.Has(n):
		r.target.DuplicateEnded(n, exit)
	case r.copies.Has(n.Name()):
		r.target.CopyEnded(n, exit)
	case r.conformance.has(n):
		r.conformanceEnded(n, exit)
	case n.Name() == restorerName:
		r.restorerEnded(exit)
	case r.isPeer(n):
		r.peerEnded(n, exit)
	case r.apps.has(n):
		r.appEnded(r.apps.find(n), exit)
	case r.apps.commands[n] != nil:
		r.commandEnded(r.apps.commands[n], exit)
	default:
		r.clientEnded(n, exit)
	}
}

func (r *run) brokerEnded(n *host.Node, exit host.Exit) {
	r.view.Exited(n.Name())
	if r.target.Recovered(n, exit) {
		return
	}
	if exit.Reason == host.Exited && exit.Code == 0 {
		r.view.Stopped(n.Name())
	}
	byItself := exit.Own() || exit.Reason == host.Exited && !r.target.Stopping(n)
	justified := r.checks.Superseded(exit) || r.processes.NamesDamagedFile(n, exit)
	r.processes.Ended(n, r.simulation.Now(), exit, byItself, justified || r.target.Excused(n))
	if err := r.target.Ended(n, byItself); err != nil {
		r.fail(err)
	}
	if justified {
		r.target.Supervise(n)
	}
}

// Violate implements check.Reporter.
func (r *run) Violate(v Violation) {
	v.Words += r.stuckStacks(v)
	r.result.Violations = append(r.result.Violations, v)
	r.detected(v)
}

// violate reports a violation at the current time.
func (r *run) violate(kind, words string) {
	r.Violate(Violation{Kind: kind, At: time.Duration(r.simulation.Now()), Words: words})
}

// checkResult checks the history and the final state of the brokers.
func (r *run) checkResult() error {
	r.answers.Ended(r.simulation.Now())
	r.traffic.readFinal()
	promises := r.plan.Promises()
	var text bytes.Buffer
	header, err := history.AppendHeader(nil, history.Header{Run: fmt.Sprintf("seed %d", r.plan.Seed), Promises: promises})
	if err != nil {
		return err
	}
	text.Write(header)
	text.Write(r.history.Bytes())
	if r.options.Recording != nil {
		r.options.Recording.History = bytes.Clone(text.Bytes())
	}
	if r.options.History != nil {
		if _, err := r.options.History.Write(text.Bytes()); err != nil {
			return fmt.Errorf("write the history: %w", err)
		}
	}
	table, err := history.Collect(&text)
	if err != nil {
		return err
	}
	if r.options.Recording != nil {
		r.options.Recording.Table = table
	}
	seen := linearizability.Check(table, promises)
	r.result.Report, r.result.Operations, r.result.Acked = seen.Report, seen.Operations, seen.Acknowledged
	r.checks.Acknowledged(table, promises)
	r.checks.StartMoves(table)
	r.result.Reached = result.ReachedOf(r.view.Reached)
	r.result.Changed = r.view.Changed
	r.result.Served = result.ServedBy(r.plan.Phases, table)
	if err := r.checkRestore(table); err != nil {
		return err
	}
	r.checkApp()
	r.checkConformance()
	r.rights.Judge(r)
	r.view.CheckAvailable(r.simulation.Now())
	r.view.CheckLasting(table, r.result.Faults)
	r.view.CheckWritable(r.simulation.Now(), table)
	r.view.CheckWriteLatency(r.simulation.Now(), table)
	if promises.Progress {
		r.reportOverdue(oracle.Overdue(&r.plan, table))
		final := oracle.FinalReading(&r.plan, table)
		final.Outages, final.Ledger = r.settling.outages, &r.view.Ledger
		for _, item := range final.UnfinishedGroups() { // A succession must not set a group back.
			r.violate(item.Check, item.Detail)
		}
		if err := r.checks.Settled(r.simulation.Now()); err != nil {
			return err
		}
		r.migration.Judge(r.simulation.Now(), cmp.Or(r.progress.late, "the operator is still waiting"))
		r.target.JudgeFiles(r)
		r.duplicates.Judge(r.simulation.Now())
	}
	r.result.Report.Unknown = append(r.result.Report.Unknown, r.inconclusive(table)...)
	r.result.Verdict = r.result.Report.Verdict()
	if len(r.result.Violations) > 0 {
		r.result.Verdict = verdict.Fail
	}
	facts := oracle.Run{
		Plan: &r.plan, History: table, Faults: r.result.Faults, Responses: r.answers.Responded,
		Exceptions: r.result.Report.Exceptions, Reached: r.result.Reached, Mixed: r.view.Mixed,
	}
	for _, a := range r.result.Assertions {
		facts.Assertions = append(facts.Assertions, a.Kind)
	}
	r.result.Checks = r.view.Ledger.Report(&facts, r.result.Kinds())
	return nil
}

// log writes a line of the run's log.
func (r *run) log(who string, at clock.Time, text string) {
	r.options.Recording.log(who, at, text)
	if r.options.Log != nil {
		fmt.Fprintf(r.options.Log, "%12.6f %-12s %s\n", at.Sub(0).Seconds(), who, text)
	}
}

// stdout handles a line of a guest's standard output: a history event from a client, or a report
// about the cluster from a broker.
func (r *run) stdout(n *host.Node, at clock.Time, line []byte) {
	if r.target.IsBroker(n) {
		if r.target.Foreign(n) {
			if !guest.IsChange(line) {
				r.violate("wrong-disk", n.Name()+" runs on another node's disk: "+string(line))
			}
			return
		}
		if told, ok := r.view.Take(n.Name(), at, line); ok {
			r.offices.Take(n.Name(), at, told)
			r.duplicates.Take(at, told)
			r.options.Recording.recordReport(n, at, told)
			r.traffic.recordReport(at, told)
			r.followProbe(n, at, told)
			r.elections.observe(told)
			r.tierReported(n, at, told)
		}
		return
	}
	if r.duplicates.Has(n) {
		if guest.IsServing(line) {
			r.duplicates.Served(n, at)
		}
		return
	}
	if r.copies.Has(n.Name()) {
		if guest.IsChange(line) {
			r.view.Take(n.Name(), at, line)
		}
		return
	}
	if n == r.store.machine {
		r.storeStdout(at, line)
		return
	}
	if r.apps.has(n) {
		r.appStdout(n, at, line)
		return
	}
	if m := r.apps.commands[n]; m != nil {
		r.commandStdout(m, at, line)
		return
	}
	if r.conformance.has(n) {
		r.conformanceStdout(n, at, line)
		return
	}
	if r.isPeer(n) {
		return // its metadata is not checked
	}
	if n.Name() == migratorName {
		if guest.IsChange(line) {
			r.view.Take(n.Name(), at, line)
		} else if err := r.migration.Take(at, line); err != nil {
			r.fail(err)
		}
		return
	}
	if n.Name() == backupName || n.Name() == restorerName {
		r.restoreStdout(n, at, line)
		return
	}
	if n.Name() == guardName {
		if err := r.rights.Take(line); err != nil {
			r.fail(err)
		}
		return
	}
	lines := &r.history
	if n.Name() == observerName {
		lines = &r.settling.offsets
	}
	lines.Write(line)
	lines.WriteByte('\n')
}

func (r *run) stderr(n *host.Node, at clock.Time, line []byte) {
	if r.covered != nil && bytes.HasPrefix(line, []byte(coverage.Warning)) {
		return
	}
	level, known := logLevelOf(line)
	if !known || level >= r.options.LogLevel || r.apps.has(n) {
		r.log(n.Name(), at, string(line))
	}
	if in := r.apps.find(n); in != nil {
		in.output.Add(string(line))
		r.traffic.observer.Logged(at.Sub(0), n.Name(), line)
	}
	if m := r.apps.commands[n]; m != nil {
		m.output.Add(string(line))
	}
	if r.target.IsBroker(n) && level > slog.LevelDebug {
		r.processes.Logged(n, at, line)
	}
}

// logLevelOf returns the level of a broker's log message, or INFO and false for any other line.
func logLevelOf(line []byte) (level slog.Level, known bool) {
	field, _, _ := bytes.Cut(line, []byte(" "))
	name, ok := bytes.CutPrefix(field, []byte("level="))
	known = ok && level.UnmarshalText(name) == nil
	return level, known
}

// inconclusive returns the reasons why a run without violations proves nothing.
func (r *run) inconclusive(table *history.Table) []string {
	var found []string
	asks := func(p chaos.Producer) bool { return p.Acks != "0" }
	if r.result.Acked == 0 && slices.ContainsFunc(r.plan.Producers, asks) {
		found = append(found, "nothing was acknowledged")
	}
	read := slices.ContainsFunc(table.Reads, func(s history.ReadStep) bool { return len(s.Values) > 0 })
	if !read && len(r.plan.Producers) > 0 {
		found = append(found, "nothing was read")
	}
	if !r.plan.Promises().Progress && !r.progress.topicsCreated {
		found = append(found, r.progress.setupFailure())
	}
	return found
}
