// Package app is the part of a simulation that runs a user's programs, with their dependencies, inputs
// and sinks. It also records the traffic from which their findings are derived.
package app

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"path"
	"slices"
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/external"
	"odradek/chaos/apps/findings"
	"odradek/chaos/apps/supervision"
	"odradek/chaos/result"
	"odradek/linearizability/history"
	"odradek/sim/app"
	"odradek/sim/clock"
	"odradek/sim/guest"
	"odradek/sim/host"
	"odradek/sim/internal/parts"
)

// Options holds what plans do not store. The fields are those of sim.Options.
type Options struct {
	App      *host.Program
	Services map[string]*host.Program
	External External
	Traffic  bool
}

// New returns the part for the plan's app. Without an app, it only records the traffic of the built-in
// clients, if the options request that.
func New(c *parts.Context, options Options) parts.Part {
	if c.Plan.App == nil && !options.Traffic {
		return parts.Part{}
	}
	a := &apps{Context: c, options: options, assertions: assertions{report: c}}
	t := newTrafficTap(a)
	a.tap = t
	part := parts.Part{Sent: t.sent, Reported: t.recordReport, Stepped: t.recordStep, Exited: t.ended, Stopped: a.stopped, Check: a.check}
	if c.Plan.App != nil {
		part.Build, part.Prepare, part.TopicsCreated, part.Finish, part.ActiveFaults = a.addApp, a.scheduleKills, a.start, a.finishApp, a.activeFaults
	}
	return part
}

// apps tracks the instances of the plan's app, their assertions and their requests.
type apps struct {
	*parts.Context
	options Options
	tap     *trafficTap

	nextSettledCheck clock.Time // when appContinues next examines the traffic
	extendedDeadline clock.Time // when appNeedsTime next examines it

	instances  []*instance
	assertions assertions
	traffic    *appTraffic // nil without an app
	restarts   int         // after an instance exited with an error
	bootstraps int         // connections to a bootstrap address
	lookups    int         // names of services that were resolved
	input      *host.Node  // produces the input records; nil if there are none
	inputDone  bool        // all input records were acknowledged
	launched   bool        // the dependencies are ready, and the instances have been started

	commands     int // the machines of the dependencies and sinks
	dependencies []*dependency
	sinks        []*sinkReader
	senders      []*requestSender
	registry     *host.Node   // nil until a program looks for the schema registry
	schemas      http.Handler // the registry's API; nil until a program or an input needs it
	localPorts   []string     // the NAME of each {port:NAME}, from firstLocalPort on
}

// An instance is the machine that runs one copy of an app.
type instance struct {
	*host.Node
	service    chaos.Service
	lastLookup int  // the value of apps.lookups when the service's name last resolved to it
	stopped    bool // the simulation has stopped the process, or has sent it SIGTERM
	output     supervision.Output
	supervisor supervision.Supervisor
	spun       bool
}

const (
	// appQuietTime is how long the cluster runs without the app before its replicas are compared.
	appQuietTime = 5 * time.Second
	// appPollInterval is how often the end of the run checks on the instances.
	appPollInterval = 500 * time.Millisecond
)

// find returns the instance on a machine, or nil.
func (a *apps) find(n *host.Node) *instance {
	for _, in := range a.instances {
		if in.Node == n {
			return in
		}
	}
	return nil
}

// addApp adds the machines of the plan's app.
func (a *apps) addApp() error {
	for _, spec := range a.Plan.App.AllInstances() {
		if err := a.addInstance(spec); err != nil {
			return err
		}
	}
	if err := a.addInput(); err != nil {
		return err
	}
	return a.addExternal()
}

// task returns the task of an instance of the plan's app.
func (a *apps) task(in chaos.Instance) app.Task {
	client := a.Tasks.Client(guest.RoleApp, in.Name, 0)
	return app.Task{
		Number: in.Number, Instances: in.Service.Instances, Args: in.Service.Args,
		Seeds: client.Seeds, StartNs: client.StartNs, HealedNs: int64(a.Plan.Phases.FaultsEnd()),
	}
}

// start starts the dependencies, which then launch the instances, and the input client.
func (a *apps) start() {
	a.startDependencies(a.dependencies)
	if a.input != nil {
		a.Start(a.input, nil)
	}
}

// addInstance adds the machine of an instance.
func (a *apps) addInstance(spec chaos.Instance) error {
	program := cmp.Or(a.options.Services[spec.Service.Name], a.options.App)
	if program == nil {
		return fmt.Errorf("the plan requires a program for %s: pass it with --app or --services", spec.Service.Name)
	}
	values := a.placeholders(spec.Name)
	spec.Service.Args = expandAll(values, spec.Service.Args)
	args := a.task(spec).CommandLine()
	if spec.Service.Unmodified {
		args = append([]string{spec.Service.Name}, spec.Service.Args...)
	}
	env, workingDir := appEnv(values, spec.Service.Env), path.Join("/", values.Expand(a.options.External.WorkingDirs[spec.Service.Name]))
	if workingDir != "/" {
		env = append([]string{"PWD=" + workingDir}, env...) // Go's wasip1 port starts in the first PWD.
	}
	n, err := a.addAppMachine(spec.Name, len(a.instances)+1, env, "")
	if err == nil && workingDir != "/" {
		err = cmp.Or(makeDirs(n.Disk(), workingDir), syncDir(n.Disk(), workingDir))
	}
	if err != nil {
		return err
	}
	n.SetProgram(program)
	n.SetArgs(args)
	in := &instance{Node: n, service: spec.Service, supervisor: supervision.Supervisor{Name: spec.Name, Strict: !spec.Service.Unmodified}}
	in.supervisor.Always = slices.Contains(a.options.External.RestartAlways, spec.Service.Name)
	a.Handle(n, parts.Handlers{
		Started: func() { a.tap.observer.Started(a.tap.now(), spec.Service.Name, spec.Name) },
		Stdout:  func(at clock.Time, line []byte) { a.appStdout(in, at, line) },
		Stderr:  func(at clock.Time, line []byte) { a.appOutput(in, at, line) },
		Exited:  func(exit host.Exit) { a.appEnded(in, exit) },
	})
	a.instances, a.Faults.Instances = append(a.instances, in), append(a.Faults.Instances, n)
	for _, file := range a.options.External.Files[spec.Service.Name] {
		// A real process finds the original next to the services file.
		if err := errors.Join(writeFile(n.Disk(), "/"+file.Name, file.Content), writeFile(n.Disk(), appDir+"/"+file.Name, values.Expand(file.Content))); err != nil {
			return fmt.Errorf("copy %s to %s: %w", file.Name, spec.Name, err)
		}
	}
	return nil
}

// addAppMachine adds a machine for a program of the user. Its {port} on loopback reaches the machine
// named portOwner, unless that is "".
func (a *apps) addAppMachine(name string, number int, env []string, portOwner string) (n *host.Node, err error) {
	redirect := func(address string) string { return a.redirectApp(n, portOwner, address) }
	n, err = a.Simulation.AddNode(host.NodeConfig{Name: name, IP: fmt.Sprintf("10.0.2.%d", number), Env: env, Redirect: redirect, Alias: a.resolve})
	if err != nil {
		return nil, err
	}
	return n, formatAppDisk(n.Disk())
}

// appEnv returns the environment of a user's program. Its own variables override the defaults.
func appEnv(placeholders external.Placeholders, own map[string]string) []string {
	return placeholders.Environment(map[string]string{"GOGC": "200", "HOME": "/home"}, own, placeholders.Expand)
}

// scheduleKills schedules the plan's kills and restarts of app instances, and their network faults.
func (a *apps) scheduleKills() error {
	for _, f := range a.Plan.App.NetworkFaults {
		a.scheduleNetworkFault(f)
	}
	for _, k := range a.Plan.App.Kills {
		a.scheduleKill(k)
	}
	return nil
}

func (a *apps) scheduleKill(k chaos.Kill) {
	in := a.find(a.Simulation.Node(k.Target()))
	a.Simulation.At(clock.Time(k.At), func() {
		a.Simulation.Note("kill", in.Name())
		in.stopped = true
		switch {
		case k.Graceful:
			a.terminate(in)
		case k.PowerLoss && !in.supervisor.Finished():
			in.PowerLoss()
		default:
			in.Crash()
		}
	})
	a.Simulation.At(clock.Time(k.End()), func() {
		in.Crash()
		in.stopped = false
		a.startApp(in)
	})
}

// terminate sends SIGTERM to an instance that is running.
func (a *apps) terminate(in *instance) {
	if in.Running() {
		a.Log("fault", a.Simulation.Now(), "SIGTERM to "+in.Name())
		in.Terminate()
	}
}

// launchApp starts the instances, and the clients that depend on them.
func (a *apps) launchApp() {
	if a.Plan.App.StartsWithBacklog() && !a.inputDone && a.Simulation.Now() < clock.Time(a.Plan.Phases.End()).Add(a.inputGrace()) {
		a.input.Say("1\n")
		a.Simulation.After(appPollInterval, a.launchApp)
		return
	}
	a.launched = true
	if len(a.dependencies) > 0 && a.Plan.App.Incident == nil && a.Simulation.Now() >= clock.Time(a.Plan.Phases.FaultsEnd()) {
		a.Result.Report.Unknown = append(a.Result.Report.Unknown, "the dependencies were not ready before the faults had ended; use a longer --for")
	}
	for _, in := range a.instances {
		a.startApp(in)
	}
	for _, s := range a.senders {
		s.from = a.Simulation.Now().Add(listenTime)
	}
	a.startDirector()
}

// startApp starts an instance once the app is launched, unless it is stopped, has finished, or is
// already running.
func (a *apps) startApp(in *instance) {
	if a.launched && !in.stopped && !in.supervisor.Finished() && !in.Running() {
		in.output = supervision.Output{}
		a.Start(in.Node, nil)
	}
}

// appEnded handles the exit of an instance.
func (a *apps) appEnded(in *instance, exit host.Exit) {
	if errors.Is(exit.Err, host.ErrSpin) { // reported when the simulation returns the error
		in.spun = true
		return
	}
	action, text := in.supervisor.Decide(supervision.Exit{
		Description: exit.String(), Code: int(exit.Code), Crashed: exit.Reason == host.Faulted, Requested: in.stopped || exit.Reason != host.Exited,
		Healed: a.Simulation.Now() >= clock.Time(a.traffic.director.Phases().HealEnd()), Provoked: a.traffic.director.ProvokesExit(a.tap.now()),
	}, in.output)
	switch action {
	case supervision.Finish:
		a.tap.observer.Finished(in.supervisor.Name, in.output.LastError())
	case supervision.Restart:
		if exit.Code != 0 {
			a.restarts++
		}
		a.Simulation.After(chaos.AppRestartDelay, func() { a.startApp(in) })
	case supervision.Fail:
		a.Report(supervision.Died, text)
	}
}

// finishApp continues the run past the plan's end for as long as the app's own timeouts and its
// backlog require, and then stops the instances. It extends the plan's last phase, because the checks
// of the cluster measure their time limits from its end.
func (a *apps) finishApp() error {
	planned := clock.Time(a.Plan.Phases.End())
	if err := cmp.Or(a.awaitDirector(), a.awaitInput(), a.awaitRequests()); err != nil {
		return err
	}
	var nextPoll clock.Time
	recovering := a.Simulation.Now().Add(reconnectTime(a.Plan.App))
	err := a.runWhile(func(now clock.Time) bool {
		if a.launched && now >= nextPoll {
			nextPoll = now.Add(external.SinkPoll)
			a.readSinks(func() {})
		}
		active := slices.ContainsFunc(a.instances, func(in *instance) bool { return !in.supervisor.Finished() })
		return active && a.launched && a.appContinues(now, recovering)
	})
	if err != nil {
		return err
	}
	a.tap.observer.Log().Stopped = a.Simulation.Now().Sub(0)
	if err := a.stopInstances(); err != nil {
		return err
	}
	if err := a.readSinksFinally(); err != nil {
		return err
	}
	deadline := a.Simulation.Now().Add(appQuietTime)
	err = a.runWhile(func(now clock.Time) bool { return now < deadline })
	a.Plan.Phases.Read += chaos.Duration(a.Simulation.Now().Sub(planned))
	return err
}

// stopInstances stops all instances at the end of the run.
func (a *apps) stopInstances() (err error) {
	supervision.Stop(func(limit time.Duration) (running []*supervision.Supervisor) {
		for _, in := range a.instances {
			in.stopped = true
			a.terminate(in)
		}
		deadline := a.Simulation.Now().Add(limit)
		err = a.runWhile(func(now clock.Time) bool {
			return now < deadline && slices.ContainsFunc(a.instances, (*instance).Running)
		})
		if err != nil {
			return nil
		}
		for _, in := range a.instances {
			if in.Running() {
				running = append(running, &in.supervisor)
			}
		}
		return running
	}, a.Report)
	if err != nil {
		return err
	}
	for _, in := range a.instances {
		in.Crash() // A violation has recorded its goroutines by now.
	}
	return nil
}

// runWhile continues the simulation for as long as a condition holds.
func (a *apps) runWhile(condition func(now clock.Time) bool) error {
	for a.Failure() == nil && condition(a.Simulation.Now()) {
		if err := a.Simulation.Run(a.Simulation.Now().Add(appPollInterval)); err != nil {
			return err
		}
	}
	return a.Failure()
}

// appStdout handles a line of an instance's standard output.
func (a *apps) appStdout(in *instance, at clock.Time, line []byte) {
	if assertion, ok := app.ParseLine(line); ok {
		a.assertions.record(in.Name(), at, assertion)
	} else {
		a.appOutput(in, at, line)
	}
}

// appOutput handles any line of an instance other than an assertion.
func (a *apps) appOutput(in *instance, at clock.Time, line []byte) {
	a.Log(in.Name(), at, string(line))
	in.output.Add(string(line))
	a.tap.observer.Logged(at.Sub(0), in.Name(), line)
}

// check completes the traffic log, and checks the app if the plan has one.
func (a *apps) check(*history.Table) error {
	a.tap.readFinal()
	if a.Plan.App != nil {
		a.checkApp()
	}
	return nil
}

// checkApp adds the app's assertions and activity to the result. A run in which the app neither
// asserted anything nor transferred a record cannot pass.
func (a *apps) checkApp() {
	unavailable := a.endsUnavailable()
	if !unavailable {
		a.checkInput()
		a.assertions.checkPending()
	}
	a.Result.Assertions = a.assertions.all
	activity := &result.AppActivity{ErrorExits: a.restarts, Total: a.traffic.total, AfterFaults: a.traffic.afterFaults}
	for _, in := range a.instances {
		activity.Starts += in.Starts()
	}
	a.Result.App, activity.Hits = activity, findings.CountHits(a.Result.Traffic)
	if unavailable {
		a.Result.SkipRecords(a.Plan)
		return
	}
	output, unconnected := findings.Unconnected(a.Result.Traffic)
	if unconnected && (len(a.Result.Assertions) == 0 || len(a.Plan.App.Pipelines) > 0) {
		a.Result.Report.Unknown = append(a.Result.Report.Unknown, "no instance sent a request to the cluster, so the program "+
			"produced and fetched no records; it should connect to 127.0.0.1:9092; "+output)
		return
	}
	a.Result.CheckRecords(a.Plan)
	a.Result.AddExchanges(a.traffic.director.Hits())
	// Assertions need no records, and a plan may have no faults on purpose, as after --shrink.
	if len(a.Result.Assertions) == 0 && a.Plan.Branch == nil && len(a.Plan.Schedule)+result.AppFaults(a.Plan) > 0 {
		a.Result.RequireHits()
	}
}

// appSpinHint explains the usual causes of a spinning app.
const appSpinHint = "\n    Simulated time advances only while a program waits. Look for a loop that polls or retries without sleeping.\n" +
	"    In a .wasm file, os/signal is such a loop, and goroutines are not preempted: pass the program's directory to --app instead."

// stopped adds the traffic log to the result, and a hint to the error of a spinning instance.
func (a *apps) stopped(err error) error {
	a.Result.Traffic = a.decodeRecords(a.tap.finish())
	if errors.Is(err, host.ErrSpin) && slices.ContainsFunc(a.instances, func(in *instance) bool { return in.spun }) {
		return fmt.Errorf("%w%s", err, appSpinHint)
	}
	return err
}
