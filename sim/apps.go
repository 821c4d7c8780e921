package sim

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"odradek/chaos"
	"odradek/internal/apps/findings"
	"odradek/sim/app"
	"odradek/sim/clock"
	"odradek/sim/disksim"
	"odradek/sim/host"
	"odradek/sim/result"
)

// apps tracks the instances of the plan's app, their assertions and their requests.
type apps struct {
	nextSettledCheck clock.Time // when appSettled next examines the traffic
	extendedDeadline clock.Time // when appNeedsTime next examines it

	instances  []*instance
	assertions assertions
	traffic    *appTraffic // nil without an app
	restarts   int         // after an instance exited with an error
	bootstraps int         // connections to a bootstrap address
	lookups    int         // names of services that were resolved
	input      *host.Node  // produces the input records; nil if there are none
	inputDone  bool        // all input records were acknowledged
}

// An instance is the machine that runs one copy of an app.
type instance struct {
	*host.Node
	service    chaos.Service
	lastLookup int      // the value of apps.lookups when the service's name last resolved to it
	stopped    bool     // the simulation has stopped the process, or has sent it SIGTERM
	finished   bool     // it is not restarted any more
	output     []string // the start of the process's panic, or else its last lines
	panicked   bool
	spun       bool
	lateErrors int // exits with an error after the heal phase
}

const (
	// appOutputLinesMax limits how many lines of a failed instance's output are quoted.
	appOutputLinesMax = 10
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
	r.apps.traffic = newAppTraffic(&r.plan, names)
	return r.addInput()
}

// addInstance adds the machine of an instance.
func (r *run) addInstance(spec chaos.Instance) error {
	program := cmp.Or(r.options.Services[spec.Service.Name], r.options.App)
	if program == nil {
		return fmt.Errorf("the plan requires a program for %s: pass it with --app or --services", spec.Service.Name)
	}
	spec.Service = appPlaceholders(spec.Name).Apply(spec.Service)
	args := r.tasks.app(spec).Args()
	if spec.Service.Unmodified {
		args = append([]string{spec.Service.Name}, spec.Service.Args...)
	}
	n, err := r.simulation.AddNode(host.NodeConfig{
		Name: spec.Name, IP: fmt.Sprintf("10.0.2.%d", len(r.apps.instances)+1), Args: args, Env: appEnv(spec.Name, spec.Service.Env),
		Program: program, Redirect: r.redirectApp, Alias: r.apps.resolve,
	})
	if err != nil {
		return err
	}
	r.apps.instances, r.target.Instances = append(r.apps.instances, &instance{Node: n, service: spec.Service}), append(r.target.Instances, n)
	return formatAppDisk(n.Disk())
}

// appPlaceholders returns the values of an instance's placeholders. Each instance has its own
// machine, so all can use the same port.
func appPlaceholders(instance string) chaos.Placeholders {
	const port = "8080"
	return chaos.Placeholders{
		Bootstrap: bootstrapAddresses[0], Instance: instance, Dir: "/data", Port: port,
		Address: func(name string) string { return name + ":" + port },
	}
}

// formatAppDisk creates the directories that programs expect, and makes them durable.
func formatAppDisk(disk *disksim.Disk) error {
	// Hardly any program syncs the parents of its data directory, and on Linux it need not. SQLite
	// syncs no directory at all when it is built for wasip1.
	params := disk.Params()
	params.SyncPath = true
	disk.SetParams(params)
	if err := errors.Join(disk.Mkdir("/tmp"), disk.Mkdir("/home"), disk.Mkdir("/data")); err != nil {
		return err
	}
	root, err := disk.Open("/", disksim.OpenFlags{Directory: true})
	if err != nil {
		return err
	}
	defer root.Close()
	return root.BeginSync(0).Complete()
}

// resolve translates the name of a service to that of one of its running instances, each in turn.
// It returns any other name unchanged. As in Compose, a service without a running instance therefore
// does not resolve.
func (a *apps) resolve(name string) string {
	var next *instance
	for _, in := range a.instances {
		if in.service.Name == name && in.Running() && (next == nil || in.lastLookup < next.lastLookup) {
			next = in
		}
	}
	if next == nil {
		return name
	}
	a.lookups++
	next.lastLookup = a.lookups
	return next.Name()
}

// redirectApp translates an address that an instance dials. Programs that use package sim/app dial
// names without looking them up.
func (r *run) redirectApp(address string) string {
	if name, port, ok := strings.Cut(address, ":"); ok {
		address = r.apps.resolve(name) + ":" + port
	}
	return r.redirectBootstrap(address)
}

// appEnv returns an instance's environment. The user's variables override the defaults.
func appEnv(name string, own map[string]string) []string {
	values := map[string]string{"GOGC": "200", "HOME": "/home", "HOSTNAME": name}
	for _, key := range chaos.BootstrapVariables {
		values[key] = bootstrapAddresses[0]
	}
	for _, key := range slices.Sorted(maps.Keys(own)) {
		values[key] = own[key]
	}
	var env []string
	for _, key := range slices.Sorted(maps.Keys(values)) {
		env = append(env, key+"="+values[key])
	}
	return env
}

// bootstrapAddresses reach the cluster from every instance.
var bootstrapAddresses = []string{"127.0.0.1:9092", "localhost:9092", "[::1]:9092"}

// redirectBootstrap acts as a load balancer for the bootstrap addresses: it selects the running
// brokers in turn. With a fixed broker, a node that stays down would lock out a correct program.
func (r *run) redirectBootstrap(address string) string {
	if !slices.Contains(bootstrapAddresses, address) {
		return address
	}
	for range r.brokers {
		r.apps.bootstraps++
		if n := r.brokers[r.apps.bootstraps%len(r.brokers)]; n.Running() {
			return fmt.Sprintf("%s:%d", n.IP(), brokerPort)
		}
	}
	return address // nothing listens there, so the connection is refused
}

// scheduleKills schedules the plan's kills and restarts of app instances, and their network faults.
func (r *run) scheduleKills() {
	if r.plan.App == nil {
		return
	}
	r.scheduleNetworkFaults()
	for _, k := range r.plan.App.Kills {
		in := r.apps.find(r.simulation.Node(k.Target()))
		r.simulation.At(clock.Time(k.At), func() {
			r.simulation.Note("kill", in.Name())
			in.stopped = true
			switch {
			case k.Graceful:
				r.terminate(in)
			case k.PowerLoss && !in.finished:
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
}

// terminate sends SIGTERM to an instance that is running.
func (r *run) terminate(in *instance) {
	if in.Running() {
		r.log("fault", r.simulation.Now(), "SIGTERM to "+in.Name())
		in.Terminate()
	}
}

// startApp starts an instance if the topics exist, unless it is stopped, has finished, or is
// already running.
func (r *run) startApp(in *instance) {
	if r.progress.topicsCreated && !in.stopped && !in.finished && !in.Running() {
		in.output, in.panicked = nil, false
		r.start(in.Node, nil)
	}
}

// recordStderr keeps the lines that best explain a failure of the instance.
func (in *instance) recordStderr(line string) {
	switch {
	case strings.HasPrefix(line, "panic: ") || strings.HasPrefix(line, "fatal error: "):
		in.output, in.panicked = []string{line}, true
	case !in.panicked:
		in.recordLine(line)
	case len(in.output) < appOutputLinesMax && line != "":
		in.output = append(in.output, line)
	}
}

// recordLine keeps the last lines of the standard output and standard error.
func (in *instance) recordLine(line string) {
	in.output = append(in.output, line)
	in.output = in.output[max(0, len(in.output)-appOutputLinesMax):]
}

// appEnded handles the exit of an instance. A panic is always a violation. Many services exit with
// an error when the cluster is unavailable and rely on a supervisor, so an unmodified program is
// restarted unless it keeps failing after the cluster has healed.
func (r *run) appEnded(in *instance, exit host.Exit) {
	const panicCode = 2 // the exit code of Go's runtime
	words := fmt.Sprintf("%s %s", in.Name(), exit)
	switch {
	case errors.Is(exit.Err, host.ErrSpin): // reported when the simulation returns the error
		in.spun = true
		return
	case exit.Reason == host.Faulted || in.panicked && exit.Code == panicCode:
	case in.stopped || exit.Reason != host.Exited:
		return
	case exit.Code == 0:
		in.finished = true
		return
	case in.service.Unmodified:
		if r.simulation.Now() >= clock.Time(r.plan.Phases.HealEnd()) {
			in.lateErrors++
		}
		if in.lateErrors < chaos.AppLateErrorsMax {
			r.apps.restarts++
			r.simulation.After(chaos.AppRestartDelay, func() { r.startApp(in) })
			return
		}
		words += fmt.Sprintf(", %d times after the cluster had healed", in.lateErrors)
	}
	in.finished = true
	r.violate("app-died", strings.Join(append([]string{words}, in.output...), "\n    "))
}

// finishApp continues the run past the plan's end for as long as the app's own timeouts and its
// backlog require, and then stops the instances. It extends the plan's last phase, because the checks
// of the cluster measure their time limits from its end.
func (r *run) finishApp() error {
	if r.plan.App == nil {
		return nil
	}
	planned := clock.Time(r.plan.Phases.End())
	if err := r.awaitInput(); err != nil {
		return err
	}
	recovering := r.simulation.Now().Add(reconnectTime(r.plan.App))
	err := r.runWhile(func(now clock.Time) bool {
		active := slices.ContainsFunc(r.apps.instances, func(in *instance) bool { return !in.finished })
		return active && r.progress.topicsCreated && !r.appSettled(now) && r.appNeedsTime(now, recovering)
	})
	if err != nil {
		return err
	}
	r.traffic.observer.Log().Stopped = r.simulation.Now().Sub(0)
	for _, in := range r.apps.instances {
		in.stopped = true
		r.terminate(in)
	}
	deadline := r.simulation.Now().Add(chaos.AppStopTime)
	err = r.runWhile(func(now clock.Time) bool {
		return now < deadline && slices.ContainsFunc(r.apps.instances, func(in *instance) bool { return in.Running() })
	})
	if err != nil {
		return err
	}
	for _, in := range r.apps.instances {
		if in.Running() && in.service.Unmodified {
			r.violate("app-stop-hangs", fmt.Sprintf("%s was still running %v after SIGTERM, although the cluster was healthy", in.Name(), chaos.AppStopTime))
		}
		in.Crash()
	}
	deadline = r.simulation.Now().Add(appQuietTime)
	err = r.runWhile(func(now clock.Time) bool { return now < deadline })
	r.plan.Phases.Read += chaos.Duration(r.simulation.Now().Sub(planned))
	return err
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
		if in := r.apps.find(n); in != nil && !in.panicked {
			in.recordLine(string(line))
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
	r.checkInput()
	r.apps.assertions.checkPending()
	r.result.Assertions = r.apps.assertions.all
	activity := &result.AppActivity{ErrorExits: r.apps.restarts, Total: r.apps.traffic.total, AfterFaults: r.apps.traffic.afterFaults}
	for _, in := range r.apps.instances {
		activity.Starts += in.Starts()
	}
	r.result.App = activity
	output, unconnected := findings.Unconnected(r.result.Traffic)
	if unconnected && (len(r.result.Assertions) == 0 || len(r.plan.App.Pipelines) > 0) {
		r.result.Report.Unknown = append(r.result.Report.Unknown, "no instance sent a request to the cluster, so the program "+
			"produced and fetched no records; it should connect to 127.0.0.1:9092; "+output)
		return
	}
	r.result.CheckRecords(&r.plan)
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
