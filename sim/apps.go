package sim

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"path"
	"slices"
	"time"

	"odradek/chaos"
	"odradek/internal/harness/apps/external"
	"odradek/internal/harness/apps/findings"
	"odradek/internal/harness/apps/supervision"
	"odradek/sim/app"
	"odradek/sim/clock"
	"odradek/sim/host"
	"odradek/sim/result"
)

// apps tracks the instances of the plan's app, their assertions and their requests.
type apps struct {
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

	commands     map[*host.Node]*commandMachine // those of the dependencies and sinks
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

func (a *apps) has(n *host.Node) bool { return a.find(n) != nil }

// addApp adds the machines of the plan's app.
func (r *run) addApp() error {
	if r.plan.App == nil {
		return nil
	}
	var names []string
	for _, spec := range r.plan.App.AllInstances() {
		if err := r.addInstance(spec); err != nil {
			return err
		}
		names = append(names, spec.Name)
	}
	r.apps.traffic = &appTraffic{machines: names}
	return r.addInput()
}

// addInstance adds the machine of an instance.
func (r *run) addInstance(spec chaos.Instance) error {
	program := cmp.Or(r.options.Services[spec.Service.Name], r.options.App)
	if program == nil {
		return fmt.Errorf("the plan requires a program for %s: pass it with --app or --services", spec.Service.Name)
	}
	values := r.placeholders(spec.Name)
	spec.Service.Args = expandAll(values, spec.Service.Args)
	args := r.tasks.app(spec).Args()
	if spec.Service.Unmodified {
		args = append([]string{spec.Service.Name}, spec.Service.Args...)
	}
	env, workingDir := appEnv(values, spec.Service.Env), path.Join("/", values.Expand(r.options.External.WorkingDirs[spec.Service.Name]))
	if workingDir != "/" {
		env = append([]string{"PWD=" + workingDir}, env...) // Go's wasip1 port starts in the first PWD.
	}
	n, err := r.addAppMachine(spec.Name, len(r.apps.instances)+1, env, "")
	if err == nil && workingDir != "/" {
		err = cmp.Or(makeDirs(n.Disk(), workingDir), syncDir(n.Disk(), workingDir))
	}
	if err != nil {
		return err
	}
	n.SetProgram(program)
	n.SetArgs(args)
	in := &instance{Node: n, service: spec.Service, supervisor: supervision.Supervisor{Name: spec.Name, Strict: !spec.Service.Unmodified}}
	r.apps.instances, r.target.Instances = append(r.apps.instances, in), append(r.target.Instances, n)
	for _, file := range r.options.External.Files[spec.Service.Name] {
		// A real process finds the original next to the services file.
		if err := errors.Join(writeFile(n.Disk(), "/"+file.Name, file.Content), writeFile(n.Disk(), appDir+"/"+file.Name, values.Expand(file.Content))); err != nil {
			return fmt.Errorf("copy %s to %s: %w", file.Name, spec.Name, err)
		}
	}
	return nil
}

// addAppMachine adds a machine for a program of the user. Its {port} on loopback reaches the machine
// named portOwner, unless that is "".
func (r *run) addAppMachine(name string, number int, env []string, portOwner string) (n *host.Node, err error) {
	redirect := func(address string) string { return r.redirectApp(n, portOwner, address) }
	n, err = r.simulation.AddNode(host.NodeConfig{Name: name, IP: fmt.Sprintf("10.0.2.%d", number), Env: env, Redirect: redirect, Alias: r.resolve})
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
func (r *run) scheduleKills() {
	if r.plan.App == nil {
		return
	}
	for _, f := range r.plan.App.NetworkFaults {
		r.scheduleNetworkFault(f)
	}
	for _, k := range r.plan.App.Kills {
		r.scheduleKill(k)
	}
}

func (r *run) scheduleKill(k chaos.Kill) {
	in := r.apps.find(r.simulation.Node(k.Target()))
	r.simulation.At(clock.Time(k.At), func() {
		r.simulation.Note("kill", in.Name())
		in.stopped = true
		switch {
		case k.Graceful:
			r.terminate(in)
		case k.PowerLoss && !in.supervisor.Finished():
			in.PowerLoss()
		default:
			in.Crash()
		}
	})
	r.simulation.At(clock.Time(k.End()), func() {
		in.Crash()
		in.stopped = false
		r.startApp(in)
	})
}

// terminate sends SIGTERM to an instance that is running.
func (r *run) terminate(in *instance) {
	if in.Running() {
		r.log("fault", r.simulation.Now(), "SIGTERM to "+in.Name())
		in.Terminate()
	}
}

// launchApp starts the instances, and the clients that depend on them.
func (r *run) launchApp() {
	if r.plan.App.StartsWithBacklog() && !r.apps.inputDone && r.simulation.Now() < clock.Time(r.plan.Phases.End()).Add(r.inputGrace()) {
		r.apps.input.Say("1\n")
		r.simulation.After(appPollInterval, r.launchApp)
		return
	}
	r.apps.launched = true
	if len(r.apps.dependencies) > 0 && r.plan.App.Incident == nil && r.simulation.Now() >= clock.Time(r.plan.Phases.FaultsEnd()) {
		r.result.Report.Unknown = append(r.result.Report.Unknown, "the dependencies were not ready before the faults had ended; use a longer --for")
	}
	for _, in := range r.apps.instances {
		r.startApp(in)
	}
	for _, s := range r.apps.senders {
		s.from = r.simulation.Now().Add(listenTime)
	}
	r.startDirector()
}

// startApp starts an instance once the app is launched, unless it is stopped, has finished, or is
// already running.
func (r *run) startApp(in *instance) {
	if r.apps.launched && !in.stopped && !in.supervisor.Finished() && !in.Running() {
		in.output = supervision.Output{}
		r.start(in.Node, nil)
	}
}

// appEnded handles the exit of an instance.
func (r *run) appEnded(in *instance, exit host.Exit) {
	if errors.Is(exit.Err, host.ErrSpin) { // reported when the simulation returns the error
		in.spun = true
		return
	}
	action, text := in.supervisor.Decide(supervision.Exit{
		Description: exit.String(), Code: int(exit.Code), Crashed: exit.Reason == host.Faulted, Requested: in.stopped || exit.Reason != host.Exited,
		Healed: r.simulation.Now() >= clock.Time(r.apps.traffic.director.Phases().HealEnd()), Provoked: r.apps.traffic.director.ProvokesExit(r.traffic.now()),
	}, in.output)
	switch action {
	case supervision.Restart:
		r.apps.restarts++
		r.simulation.After(chaos.AppRestartDelay, func() { r.startApp(in) })
	case supervision.Fail:
		r.violate(supervision.Died, text)
	}
}

// finishApp continues the run past the plan's end for as long as the app's own timeouts and its
// backlog require, and then stops the instances. It extends the plan's last phase, because the checks
// of the cluster measure their time limits from its end.
func (r *run) finishApp() error {
	if r.plan.App == nil {
		return nil
	}
	planned := clock.Time(r.plan.Phases.End())
	if err := cmp.Or(r.awaitDirector(), r.awaitInput(), r.awaitRequests()); err != nil {
		return err
	}
	var nextPoll clock.Time
	recovering := r.simulation.Now().Add(reconnectTime(r.plan.App))
	err := r.runWhile(func(now clock.Time) bool {
		if r.apps.launched && now >= nextPoll {
			nextPoll = now.Add(external.SinkPoll)
			r.readSinks(func() {})
		}
		active := slices.ContainsFunc(r.apps.instances, func(in *instance) bool { return !in.supervisor.Finished() })
		return active && r.apps.launched && r.appContinues(now, recovering)
	})
	if err != nil {
		return err
	}
	r.traffic.observer.Log().Stopped = r.simulation.Now().Sub(0)
	if err := r.stopInstances(); err != nil {
		return err
	}
	if err := r.readSinksFinally(); err != nil {
		return err
	}
	deadline := r.simulation.Now().Add(appQuietTime)
	err = r.runWhile(func(now clock.Time) bool { return now < deadline })
	r.plan.Phases.Read += chaos.Duration(r.simulation.Now().Sub(planned))
	return err
}

// stopInstances stops all instances at the end of the run.
func (r *run) stopInstances() (err error) {
	supervision.Stop(func(limit time.Duration) (running []*supervision.Supervisor) {
		for _, in := range r.apps.instances {
			in.stopped = true
			r.terminate(in)
		}
		deadline := r.simulation.Now().Add(limit)
		err = r.runWhile(func(now clock.Time) bool {
			return now < deadline && slices.ContainsFunc(r.apps.instances, (*instance).Running)
		})
		if err != nil {
			return nil
		}
		for _, in := range r.apps.instances {
			if in.Running() {
				running = append(running, &in.supervisor)
			}
		}
		return running
	}, r.violate)
	if err != nil {
		return err
	}
	for _, in := range r.apps.instances {
		in.Crash() // A violation has recorded its goroutines by now.
	}
	return nil
}

// runWhile continues the simulation for as long as a condition holds.
func (r *run) runWhile(condition func(now clock.Time) bool) error {
	for r.failure == nil && condition(r.simulation.Now()) {
		if err := r.simulation.Run(r.simulation.Now().Add(appPollInterval)); err != nil {
			return err
		}
	}
	return r.failure
}

// appStdout handles a line of an instance's standard output.
func (r *run) appStdout(n *host.Node, at clock.Time, line []byte) {
	if assertion, ok := app.ParseLine(line); ok {
		r.apps.assertions.record(n.Name(), at, assertion)
	} else {
		r.log(n.Name(), at, string(line))
		if in := r.apps.find(n); in != nil {
			in.output.Add(string(line))
		}
		r.traffic.observer.Logged(at.Sub(0), n.Name(), line)
	}
}

// checkApp adds the app's assertions and activity to the result. A run in which the app neither
// asserted anything nor transferred a record cannot pass.
func (r *run) checkApp() {
	if r.plan.App == nil {
		return
	}
	unavailable := r.endsUnavailable()
	if !unavailable {
		r.checkInput()
		r.apps.assertions.checkPending()
	}
	r.result.Assertions = r.apps.assertions.all
	activity := &result.AppActivity{ErrorExits: r.apps.restarts, Total: r.apps.traffic.total, AfterFaults: r.apps.traffic.afterFaults}
	for _, in := range r.apps.instances {
		activity.Starts += in.Starts()
	}
	r.result.App, activity.Hits = activity, findings.CountHits(r.result.Traffic)
	if unavailable {
		r.result.SkipRecords(&r.plan)
		return
	}
	output, unconnected := findings.Unconnected(r.result.Traffic)
	if unconnected && (len(r.result.Assertions) == 0 || len(r.plan.App.Pipelines) > 0) {
		r.result.Report.Unknown = append(r.result.Report.Unknown, "no instance sent a request to the cluster, so the program "+
			"produced and fetched no records; it should connect to 127.0.0.1:9092; "+output)
		return
	}
	r.result.CheckRecords(&r.plan)
	// Assertions need no records, and a plan may have no faults on purpose, as after --shrink.
	if len(r.result.Assertions) == 0 && r.plan.Branch == nil && len(r.plan.Schedule)+result.AppFaults(&r.plan) > 0 {
		r.result.RequireHits()
	}
}

// appSpinHint explains the usual causes of a spinning app.
const appSpinHint = "\n    Simulated time advances only while a program waits. Look for a loop that polls or retries without sleeping.\n" +
	"    In a .wasm file, os/signal is such a loop, and goroutines are not preempted: pass the program's directory to --app instead."

// describeSpin returns the text of a spins violation.
func (r *run) describeSpin(err error) string {
	if slices.ContainsFunc(r.apps.instances, func(in *instance) bool { return in.spun }) {
		return err.Error() + appSpinHint
	}
	return err.Error()
}
