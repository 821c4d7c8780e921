package proc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"odradek/broker/base/pause"
	"odradek/chaos"
	"odradek/chaos/apps/aim"
	"odradek/chaos/apps/container"
	"odradek/chaos/apps/external"
	"odradek/chaos/apps/findings"
	"odradek/chaos/apps/supervision"
	"odradek/chaos/apps/traffic"
	"odradek/chaos/oracle"
	"odradek/chaos/result"
	"odradek/chaos/workload"
	"odradek/linearizability/history"
)

// AppOptions configure a run of a user's programs.
type AppOptions struct {
	Plan     chaos.Plan // must have an app; see [AppOptions.Playable]
	Programs Programs
	Broker   string // the broker's program, run as `BROKER serve …`
	Dir      string // an empty directory for the data and logs of nodes and instances
	// External holds the parts of a services file that plans do not store.
	External external.Config
	// Serde registers External.Schemas, and decodes records. It may be nil if there are no such schemas.
	Serde external.Serde
	// Port, unless it is 0, is a port of 127.0.0.1 that reaches the running brokers in turn.
	Port int
	// OnFault is called with each step of the cluster's schedule, and OnEvent with a description of
	// what happens to the instances. Both are required, and there is one call at a time.
	OnFault func(chaos.Outcome)
	OnEvent func(text string)
}

// Check returns an error if real processes cannot run the app as it is described.
func (o *AppOptions) Check() error {
	return o.Programs.check(o.Plan.App, o.External)
}

// unidentified is the name of the processes that connect to a broker, but belong neither to an
// instance nor to the run itself.
const unidentified = "(unidentified)"

// appRun is the state of a run whose clients are a user's programs.
type appRun struct {
	*run
	programs     Programs
	external     external.Config
	serde        external.Serde
	onEvent      func(string)
	watchdog     *watchdog
	engine       *container.Engine // nil without images
	tap          *tap
	pace         workload.Pace // of the inputs and requests
	instances    []*instance
	dependencies []*dependency
	serving      atomic.Bool // the cluster has created the topics
	hasRegistry  bool        // the nodes serve a schema registry
	relays       []*relay    // except those of the nodes' listeners
	security     *security
	launcher     []string // precedes the command of each instance; see clusterHosts
	// By name, backends holds where dependencies and endpoints listen, and addresses the values of
	// {address:NAME}. Both are complete before any command runs.
	backends, addresses map[string]string
	fixedAddresses      []string // see AppOptions.fixedAddresses

	// registry is held while a process or connection exists that owner cannot identify yet.
	registry sync.Mutex
	dialed   map[[2]int]string // the clients of dialAs's new connections, by local and remote port

	output  sync.Mutex // serializes the callbacks, and guards outcome
	outcome result.Result

	inputErr    error            // why the cluster did not accept all input records
	unavailable bool             // see endsUnavailable
	load        supervision.Load // measured only in an incident
}

// RunApp runs a user's programs against a real cluster, injects the plan's faults into both, and
// applies the checks of a simulation. The result has no hash. No process is left when it returns,
// or when this process dies. Errors wrap ErrHarness.
func RunApp(ctx context.Context, options AppOptions) (*result.Result, error) {
	plan := options.Plan
	if err := errors.Join(Offer(true).Check(plan), plan.Validate(), options.Check()); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrHarness, err)
	}
	dir, err := filepath.Abs(options.Dir)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrHarness, err)
	}
	a := &appRun{
		programs: options.Programs, external: options.External, onEvent: options.OnEvent, tap: newTap(&plan, options.External.Login != nil),
		hasRegistry: options.Programs.usesRegistry(plan.App, options.External), serde: options.Serde,
		backends: map[string]string{}, addresses: map[string]string{}, dialed: map[[2]int]string{},
		fixedAddresses: options.fixedAddresses(),
	}
	a.run = &run{plan: plan, app: a, options: Options{Plan: plan, Program: options.Broker, Dir: dir, Dial: a.dialAs("")}}
	if a.external.Login != nil {
		a.options.ClientOptions = workload.Login(external.OwnMechanism)
	}
	a.writer = history.NewLineWriter(&a.text)
	a.options.Told = func(step chaos.Outcome) {
		a.tap.with(func(o *traffic.Observer, now time.Duration) { o.AddStep(now, step, &plan) })
		a.output.Lock()
		defer a.output.Unlock()
		options.OnFault(step)
	}
	began := time.Now()
	if err = a.execute(ctx); err == nil {
		a.check()
	}
	if err := a.excuseOverload(err); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrHarness, err)
	}
	a.outcome.Wall = time.Since(began)
	return &a.outcome, nil
}

// execute starts the cluster, runs the app on it, and stops everything.
func (a *appRun) execute(ctx context.Context) (err error) {
	if a.watchdog, err = startWatchdog(); err != nil {
		return err
	}
	defer a.watchdog.close()
	// A dependency that exits ends the run, because the program cannot be blamed for what follows.
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	if a.security, err = newSecurity(a); err != nil {
		return err
	}
	if a.launcher, err = clusterHosts(a.external.HostAddresses(a.plan.App), a.options.Dir); err != nil {
		return err
	}
	runner, err := a.prepare()
	defer func() { err = errors.Join(err, a.cluster.close()) }()
	if err != nil {
		return err
	}
	defer func() {
		err = cmp.Or(context.Cause(ctx), err)
		a.stopDependencies()
		for _, r := range a.relays {
			r.refuse()
		}
		err = errors.Join(err, a.cluster.children.killAll(), a.engine.Close())
	}()
	go a.watch.run(ctx)
	go a.tap.followLeaders(ctx, a.watch)
	if err := errors.Join(a.addMachines(), a.addSinks(ctx)); err != nil {
		return err
	}
	if err := a.addRelays(); err != nil {
		return err
	}
	if err := a.copyFiles(); err != nil {
		return err
	}
	if err := a.addContainers(ctx); err != nil {
		return err
	}
	if err := a.cluster.start(); err != nil {
		return err
	}
	if a.plan.App.Incident != nil {
		defer a.measureLoad(ctx, cancel)()
	}
	if err := a.runClients(ctx, time.Now().Add(Patience), a.tasks().Setup()); err != nil {
		if a.plan.App.Incident != nil && errors.Is(err, context.DeadlineExceeded) && !slices.ContainsFunc(a.cluster.children.all, func(n *node) bool { return n.pid() == 0 }) {
			return fmt.Errorf("%w: the cluster did not start within %v", supervision.ErrOverloaded, Patience)
		}
		return fmt.Errorf("the topics were not created: %w", err)
	}
	a.serving.Store(true)
	if err := a.tap.awaitTopics(ctx, a.watch, a.plan.App.Topics); err != nil {
		return err
	}
	if err := a.cluster.awaitRegistry(ctx); err != nil {
		return err
	}
	if len(a.external.Schemas) > 0 {
		if err := a.serde.Register(ctx, a.callRegistry, a.external.Schemas); err != nil {
			return err
		}
	}
	for _, d := range a.dependencies {
		if err := d.start(ctx, cancel); err != nil {
			return err
		}
	}
	a.readSinks(ctx)
	if a.plan.App.StartsWithBacklog() {
		if err := a.produceInputs(ctx, func(context.Context, float64) float64 { return 1 }); err != nil {
			return err
		}
	}
	if err := a.runInstances(ctx, runner); err != nil {
		return err
	}
	a.readSinks(ctx)
	if a.unavailable = a.endsUnavailable(); !a.unavailable {
		if err := runUntil(ctx, time.Now().Add(Patience), a.readContents); err != nil {
			a.tap.with(func(o *traffic.Observer, _ time.Duration) {
				o.MarkIncomplete("the topics could not be listed: " + err.Error())
			})
		}
		a.decodeRecords(ctx, Patience) // the nodes are gone when the checks run
	}
	a.tap.with(func(o *traffic.Observer, now time.Duration) {
		o.FinishFaults(now, a.plan.App)
		a.outcome.Virtual = now
	})
	return nil
}

// clientNames returns the names of the machines, other than nodes, that relays tell apart.
func (a *appRun) clientNames() []string {
	return slices.Concat(a.tap.instances, a.external.Listeners(), []string{traffic.InputClient, unidentified})
}

// addMachines prepares the directories, addresses and commands of the instances and dependencies, but
// starts nothing.
func (a *appRun) addMachines() error {
	for _, spec := range a.plan.App.AllInstances() {
		in := &instance{Instance: spec, run: a, supervisor: supervision.Supervisor{Name: spec.Name}}
		in.supervisor.Always = slices.Contains(a.external.RestartAlways, spec.Service.Name)
		in.aimedKills = make(chan chaos.Kill, len(a.plan.App.AimedFaults))
		if err := a.prepareMachine(&in.machine, spec.Name, spec.Service.Name); err != nil {
			return err
		}
		a.instances = append(a.instances, in)
		if a.external.Containers[spec.Service.Name] != nil {
			continue
		}
		program, temporary := a.programs[spec.Service.Name], in.values.Dir+".tmp"
		program.Command = slices.Concat(a.launcher, program.Command)
		in.command = func() *exec.Cmd { return program.command(withTempDir(spec.Service, temporary), in.values) }
		if err := os.Mkdir(temporary, 0o755); err != nil {
			return err
		}
	}
	for _, spec := range a.external.Dependencies {
		d := &dependency{Dependency: spec, run: a}
		if err := a.prepareMachine(&d.machine, spec.Name, spec.Name); err != nil {
			return err
		}
		a.dependencies, a.backends[spec.Name] = append(a.dependencies, d), d.address
	}
	return nil
}

// copyFiles gives each instance the configuration files of its service, with the placeholders replaced.
func (a *appRun) copyFiles() error {
	for _, in := range a.instances {
		values, mode := in.values, os.FileMode(0o600)
		if a.external.Containers[in.Service.Name] != nil {
			mode = 0o644 // The image may have any user.
		}
		for _, file := range a.external.Files[in.Service.Name] {
			name := filepath.Join(values.Dir, filepath.FromSlash(file.Name))
			if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(expand(values, file.Content)), mode)); err != nil {
				return err
			}
		}
	}
	return nil
}

// owner is cluster.owner for a run with an app, whose own requests count as chaos.Clients.
func (a *appRun) owner(c *cluster, nodes []socketOwner, local, remote int) int {
	open, inode := time.Now(), inodeOf(local, remote)
	if inode != "" {
		if machine, found := c.sockets.guess(inode, append(a.socketOwners(c, (*tree).knownMembers), nodes...)); found {
			return machine
		}
	}
	a.registry.Lock()
	client, dialed := a.dialed[[2]int{local, remote}]
	delete(a.dialed, [2]int{local, remote})
	a.registry.Unlock()
	switch {
	case client != "":
		return c.links.number(client)
	case dialed || inode == "": // without an inode, its owner has already closed it
		return chaos.Clients
	}
	for _, members := range []func(*tree) []int{(*tree).knownMembers, (*tree).members} {
		if machine, found := c.sockets.scan(inode, open, slices.Concat(nodes, a.socketOwners(c, members))); found {
			return machine
		}
		if inodeOf(local, remote) == "" { // it has been closed in the meantime
			return chaos.Clients
		}
	}
	return c.links.number(unidentified)
}

// socketOwners returns the processes of the instances.
func (a *appRun) socketOwners(c *cluster, members func(*tree) []int) (owners []socketOwner) {
	if !a.serving.Load() { // a.instances may be incomplete, and none has started
		return nil
	}
	for _, in := range a.instances {
		if process := in.process.Load(); process != nil {
			for _, pid := range members(process) {
				owners = append(owners, socketOwner{pid, c.links.number(in.Name)})
			}
		}
	}
	return owners
}

// dialAs returns the function with which this process connects on behalf of a client, or for
// the run itself if that is "". Its descriptors are too many to scan: two for each relayed connection.
func (a *appRun) dialAs(client string) func(ctx context.Context, network, address string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		a.registry.Lock()
		defer a.registry.Unlock()
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		if err == nil {
			a.dialed[[2]int{conn.LocalAddr().(*net.TCPAddr).Port, conn.RemoteAddr().(*net.TCPAddr).Port}] = client
		}
		return conn, err
	}
}

// runInstances supervises the instances while it plays the plan, and then stops them.
func (a *appRun) runInstances(ctx context.Context, runner *chaos.Runner) error {
	all, ctx := errgroup.WithContext(ctx)
	finish, stop := context.WithCancel(ctx)
	defer stop()
	for _, in := range a.instances {
		all.Go(func() error { return in.supervise(ctx, finish) })
	}
	all.Go(func() error {
		if !a.awaitFirstConnection(ctx) {
			stop()
			return nil
		}
		a.started = a.tap.origin
		phases, ctx := errgroup.WithContext(ctx)
		phases.Go(func() error { return a.runFaults(ctx, runner) })
		phases.Go(func() error { return a.direct(ctx) })
		if !a.plan.App.StartsWithBacklog() {
			phases.Go(func() error { return a.produceInputs(ctx, a.pace.Await) })
		}
		for _, requests := range a.external.Requests {
			phases.Go(func() error { return a.sendRequests(ctx, requests) })
		}
		for _, f := range a.plan.App.NetworkFaults {
			phases.Go(func() error {
				a.playNetworkFault(ctx, f)
				return nil
			})
		}
		for _, in := range a.instances {
			phases.Go(func() error { return a.playContainerFaults(ctx, &in.machine, nil) })
		}
		for _, d := range a.dependencies {
			phases.Go(func() error { return a.playContainerFaults(ctx, &d.machine, d) })
		}
		if err := phases.Wait(); err != nil {
			return err
		}
		all.Go(func() error {
			a.pollSinks(finish)
			return nil
		})
		if a.plan.App.Incident != nil {
			a.awaitDeadline(finish)
		} else {
			a.awaitRecovery(finish)
		}
		a.tap.with(func(o *traffic.Observer, now time.Duration) { o.Log().Stopped = now })
		stop()
		return nil
	})
	return all.Wait()
}

// awaitFirstConnection waits for the run's clock to start. It returns false if no instance connects
// in time, or if all of them have finished or keep failing without having connected.
func (a *appRun) awaitFirstConnection(ctx context.Context) bool {
	hopeful := func(in *instance) bool {
		return !in.supervisor.Finished() && in.failures.Load() < chaos.AppLateErrorsMax
	}
	for limit := time.Now().Add(Patience); ctx.Err() == nil && time.Now().Before(limit) && slices.ContainsFunc(a.instances, hopeful); {
		select {
		case <-a.tap.started:
			return true
		case <-time.After(watchEvery):
		}
		if a.servesRequests() { // it may connect only when it has something to produce
			a.tap.with(func(*traffic.Observer, time.Duration) { a.tap.start() })
			return true
		}
	}
	if a.tap.running() { // a short program may have connected and finished since the last check
		return true
	}
	for _, in := range a.instances {
		if failures := in.failures.Load(); failures >= chaos.AppLateErrorsMax {
			a.violate(supervision.Died, fmt.Sprintf("%s exited with an error %d times, and no instance connected to the cluster", in.Name, failures))
		}
	}
	return false
}

func (a *appRun) playNetworkFault(ctx context.Context, f chaos.NetworkFault) {
	if !a.sleepUntil(ctx, f.At) {
		return
	}
	a.notify("fault " + f.String())
	a.cluster.links.beginAppFault(f)
	a.sleepUntil(ctx, f.End())
	a.cluster.links.endAppFault(f)
}

// produceInputs produces the input records as await releases them; see [workload.Pace.Await].
func (a *appRun) produceInputs(ctx context.Context, await func(context.Context, float64) float64) error {
	app, phases := a.plan.App, a.plan.Phases
	if len(app.Inputs) == 0 {
		return nil
	}
	client := a.process(traffic.InputClient)
	client.Dial = a.dialAs(traffic.InputClient)
	limited, cancel := context.WithTimeout(ctx, phases.End().D()+aim.Extension(app)+Patience)
	defer cancel()
	err := workload.ProducePacedInputs(limited, client, app.Inputs, app.Topics, await)
	if err != nil && ctx.Err() == nil && limited.Err() != nil {
		a.inputErr = fmt.Errorf("the cluster did not accept all input records: %w", err)
		return nil
	}
	return err
}

// recoveryPoll is how often the end of the run checks whether the app has settled.
const recoveryPoll = time.Second

// awaitRecovery waits for the app to finish its work after the faults: until its pipelines are
// complete, until it is idle with everything committed, or for as long as its own timeouts require.
func (a *appRun) awaitRecovery(ctx context.Context) {
	phases := a.tap.phases()
	planned := max(phases.End().D(), a.tap.now()+phases.Read.D()) // the input may have been late
	active := func(in *instance) bool { return !in.supervisor.Finished() }
	for announced := false; ctx.Err() == nil && slices.ContainsFunc(a.instances, active); pause.For(ctx, recoveryPoll) {
		a.decodeRecords(ctx, registryTimeout)
		var left time.Duration
		var idle bool
		var cause string
		a.tap.with(func(o *traffic.Observer, now time.Duration) {
			if now < phases.HealEnd().D() || !findings.Settled(o.Log(), a.plan.App.Pipelines, now) {
				left, cause = planned+o.RecoveryTime()-now, o.RecoveryCause()
				idle = now >= planned && findings.Idle(o.Log(), phases.FaultsEnd().D(), now)
			}
		})
		if left <= 0 {
			return
		}
		if idle {
			a.notifyAt(fmt.Sprintf("the run is shortened by %v: every group has committed all records and the program has been idle for %v, "+
				"so the clients' timeouts are not awaited, and a later output is not seen", left.Round(time.Second), findings.IdleTime))
			return
		}
		if !announced && a.tap.now() >= planned {
			a.notifyAt(fmt.Sprintf("waiting up to %v for the clients' timeouts, mainly %s", left.Round(time.Second), cause))
			announced = true
		}
	}
}

// awaitDeadline is awaitRecovery for an incident.
func (a *appRun) awaitDeadline(ctx context.Context) {
	active := func(in *instance) bool { return !in.supervisor.Finished() }
	announceAt := a.tap.now() + findings.IdleTime + findings.QuietTime
	for announced := false; ctx.Err() == nil; pause.For(ctx, recoveryPoll) {
		a.decodeRecords(ctx, registryTimeout)
		var left time.Duration
		a.tap.with(func(o *traffic.Observer, now time.Duration) {
			left = findings.IncidentWait(o.Log(), a.plan.App.Pipelines, o.RecoveryTime(), now)
		})
		if left == 0 || !slices.ContainsFunc(a.instances, active) {
			return
		}
		if !announced && a.tap.now() >= announceAt {
			a.notifyAt(fmt.Sprintf("waiting up to %v for the program to complete its work (checklist.deadline)", left.Round(time.Second)))
			announced = true
		}
	}
}

func (a *appRun) notify(text string) {
	a.output.Lock()
	defer a.output.Unlock()
	a.onEvent(text)
}

// notifyAt reports an event with the current time.
func (a *appRun) notifyAt(text string) {
	a.notify(fmt.Sprintf("at %v: %s", a.tap.now().Round(time.Millisecond), text))
}

func (a *appRun) violate(kind, text string) {
	a.output.Lock()
	defer a.output.Unlock()
	a.outcome.Violations = append(a.outcome.Violations, result.Violation{Kind: kind, At: a.tap.now().Round(time.Millisecond), Words: text})
}

// check completes the result. All processes must have exited.
func (a *appRun) check() {
	r, log := &a.outcome, a.tap.close()
	r.Seed, r.Plan, r.Faults, r.Traffic, r.App = a.plan.Seed, a.plan, a.result.Faults, log, &a.tap.activity
	r.Violations = append(r.Violations, a.violations()...)                                                             // those of the brokers
	isOutsider := func(client string, sent time.Duration) bool { return client == unidentified && sent > beforeStart } // a setup may prepare topics
	if slices.ContainsFunc(log.Produces, func(p traffic.Produce) bool { return isOutsider(p.Client, p.Sent) }) ||
		slices.ContainsFunc(log.Commits, func(c traffic.Commit) bool { return isOutsider(c.Client, c.Sent) }) {
		r.Report.Unknown = append(r.Report.Unknown, "a process that does not descend from any instance produced records or committed offsets; "+
			"kills do not reach a daemon, a dependency, or a container that is not declared with the key image")
	}
	switch {
	case a.inputErr == nil || a.unavailable:
	case a.plan.Promises().Progress:
		r.Violations = append(r.Violations, result.Violation{Kind: "no-progress", At: r.Virtual.Round(time.Millisecond), Words: a.inputErr.Error()})
	default:
		r.Report.Unknown = append(r.Report.Unknown, a.inputErr.Error())
	}
	switch {
	case a.unavailable:
		r.SkipRecords(&a.plan)
	case a.tap.connected:
		r.CheckRecords(&a.plan)
	default:
		r.Report.Unknown = append(r.Report.Unknown, "no instance connected to the cluster; its addresses are in $"+chaos.BootstrapVariables[0]+" and in {bootstrap}, and --port gives it a fixed one")
	}
	r.App.Hits = findings.CountHits(log)
	r.AddExchanges(a.tap.director.Hits())
	r.RequireHits()
	facts := oracle.Run{Plan: &a.plan, History: &history.Table{}, RealProcesses: true, Responses: map[kmsg.Key]bool{
		kmsg.Produce: len(log.Produces) > 0, kmsg.OffsetCommit: len(log.Commits) > 0, kmsg.OffsetFetch: len(log.Assignments) > 0,
	}}
	r.Verdict, r.Checks = a.ledger.Conclude(facts, &r.Report, r.Kinds())
}
