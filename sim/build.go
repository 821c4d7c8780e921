package sim

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"odradek/chaos"
	"odradek/linearizability/history"
	"odradek/sim/check"
	"odradek/sim/check/answers"
	"odradek/sim/clock"
	"odradek/sim/disksim"
	"odradek/sim/faults"
	"odradek/sim/guest"
	"odradek/sim/host"
	"odradek/sim/netsim"
	"odradek/sim/requests"
)

// build creates the plan's machines, without starting them.
func (r *run) build() error {
	if err := r.options.Plan.Validate(); err != nil {
		return err
	}
	r.simulation = host.New(r.hostConfig())
	r.answers = answers.New(answers.Config{
		Ports: []uint16{brokerPort, internalPort}, Plan: &r.plan, View: r.view, Calm: r.calm, Report: r, Connected: r.simulation.Network().Connected,
		Stored: r.stored,
	})
	r.target = faults.New(faults.Config{
		Simulation: r.simulation, View: r.view, Dirs: r.plan.AllLogDirs(guest.DataDir), Newer: r.options.Program, Older: r.options.Older, Fail: r.fail,
		Task: r.brokerTask, Env: guestEnv, Duplicates: r.duplicates, Copies: r.copies,
	})
	r.simulation.Network().OnDial = func(from string, to netsim.End) { r.copies.Dialed(r.simulation.Now(), from, to) }
	r.tasks.layout = r.target.Layout()
	for number := 1; number <= r.plan.Cluster.Nodes; number++ {
		n, err := r.add(r.tasks.layout.Address(number), r.tasks.broker(number, 0))
		if err != nil {
			return err
		}
		if r.options.Older != nil && r.plan.Schedule.BeginsOlder(number) {
			n.SetProgram(r.options.Older)
		}
		if d := r.plan.Cluster.Disk; d != nil {
			params := n.Disk().Params()
			params.Cache = disksim.Cache{Bytes: d.CacheBytes, Latency: d.ReadLatency.D(), BytesPerSecond: d.ReadBytesPerSecond}
			n.Disk().SetParams(params)
		}
		r.brokers = append(r.brokers, n)
	}
	r.target.Brokers = r.brokers
	voting := r.plan.Cluster.InitialVoters()
	rollbackFrom, rollback := r.plan.MetadataRollback()
	if len(r.plan.VoterChanges) > 0 || rollback { // after a rollback, the logs of observers can diverge too
		voting = len(r.brokers)
	}
	r.checks = check.NewCluster(check.Cluster{
		Plan: &r.plan, Voters: voting, Brokers: r.brokers, View: r.view, Faults: r.target, Report: r, TransactionMax: r.answers.TransactionMax, LogStart: r.answers.LogStart,
		TransactionTimeouts: r.answers.TransactionTimeouts(),
	})
	r.target.Checks, r.answers.TieredRange, r.answers.PermittedOutage = r.checks, r.checks.TieredRange, r.checks.PermittedOutage
	r.answers.UnawareOfTier = r.checks.UnawareOfTier
	r.view.Plan = &r.plan
	r.view.Decided, r.view.Mixed = r.checks.Decided, r.options.Older != nil
	r.view.Damaged = func(node string, at clock.Time, problem string) {
		if file, _, _ := strings.Cut(problem, ":"); !r.target.HasOldIndex(node, file) {
			r.checks.Damaged(node, at, problem)
		}
	}
	if rollback {
		r.simulation.At(clock.Time(rollbackFrom), r.checks.BeginRollback)
		r.simulation.At(clock.Time(r.plan.Phases.FaultsEnd()).Add(check.RollbackTime), r.checks.EndRollback)
	}
	for _, own := range r.plan.Cluster.Own {
		if own.From > 0 {
			r.simulation.At(clock.Time(own.From), func() { r.brokers[own.Node-1].SetArgs(r.tasks.broker(own.Node, own.From).Args()) })
		}
	}
	if err := errors.Join(r.addClients(), r.addPeer()); err != nil {
		return err
	}
	r.traffic = newTrafficTap(r)
	if err := r.addExternal(); err != nil {
		return err
	}
	var err error
	r.runner, err = chaos.NewRunner(r.plan.Schedule, r.plan.Cluster.Nodes, r.target)
	return err
}

// brokerTask returns a broker's task for a start at the current time.
func (r *run) brokerTask(number int, layout faults.Layout) guest.Task {
	now := chaos.Duration(r.simulation.Now())
	task := tasks{&r.plan, layout, r.tasks.login}.broker(number, now)
	if now >= r.plan.Phases.FaultsEnd() {
		task.Cluster.Buggify = nil
	}
	return task
}

func (r *run) hostConfig() host.Config {
	config := host.DefaultConfig(r.plan.Seed, r.options.Program)
	config.Trace = r.options.Trace
	if r.plan.ResumeWithin > 0 {
		config.TCP.UserTimeout = 15 * time.Minute // as on Linux, so that a node must detect a dead connection itself
	}
	config.OnStdout, config.OnStderr, config.OnExit = r.stdout, r.stderr, r.exited
	config.OnStart = func(n *host.Node) {
		r.options.Recording.started(n, r.simulation.Now())
		r.traffic.started(n)
		r.target.Started(n)
		r.answers.Started(n.Name())
		if r.versions != nil {
			r.versions.Started(n.Name())
		}
	}
	if r.options.Coverage != nil {
		r.covered = r.options.Coverage.Begin()
		config.OnFree = r.collectCoverage
	}
	if r.options.Requests != nil {
		r.requests = requests.New(r.options.Requests, brokerPort)
	}
	if r.plan.Cluster.ClientListener {
		r.listeners = check.NewListeners(brokerPort, internalPort, r)
	}
	if r.options.Older != nil {
		r.versions = check.NewVersions(brokerPort, r)
	}
	config.OnSend = r.sent
	return config
}

// stored is called when a broker acknowledges a batch with acks=all.
func (r *run) stored(at clock.Time, node string, p history.Partition, offset int64) {
	if err := r.checks.Stored(at, node, p, offset); err != nil {
		r.fail(err)
	}
}

// sent is called with all data that any machine writes to a connection.
func (r *run) sent(at clock.Time, from, to netsim.End, data []byte) {
	if r.copies.Has(from.Host) || r.copies.Has(to.Host) {
		return // A copy has its own offsets and epochs.
	}
	r.answers.Sent(at, from, to, data)
	r.traffic.sent(at, from, to, data)
	if r.plan.DiskBounds.ReadBytes > 0 {
		if n := r.simulation.Node(from.Host); r.target.IsBroker(n) {
			r.view.CheckReads(at, n.Name(), n.Disk().Misses(), len(data))
		}
	}
	if r.requests != nil {
		r.requests.Sent(int64(at), from, to, data)
	}
	if r.listeners != nil {
		r.listeners.Sent(at, from, to)
	}
	if r.versions != nil {
		r.versions.Sent(at, from, to, data)
	}
}

// guestEnv holds the environment variables of every simulated process except apps.
var guestEnv = []string{"GOGC=200"}

func (r *run) add(ip string, task guest.Task) (*host.Node, error) {
	return r.simulation.AddNode(host.NodeConfig{Name: task.Name, IP: ip, Args: task.Args(), Env: guestEnv})
}

// addClients adds the machines of the clients, and those of the plan's app.
func (r *run) addClients() (err error) {
	if r.setup, err = r.add("10.0.1.250", r.tasks.setup()); err != nil {
		return err
	}
	settles := r.plan.Promises().Progress
	for i, task := range r.tasks.clients() {
		if settles && (reads(task) || finishesWork(task)) {
			task.GraceNs = int64(clientGrace)
		}
		n, err := r.add(fmt.Sprintf("10.0.1.%d", i+1), task)
		if err != nil {
			return err
		}
		r.clients = append(r.clients, n)
		if reads(task) {
			r.readers = append(r.readers, n)
		}
		if len(task.Side.Monitors) > 0 {
			r.elections.monitors = append(r.elections.monitors, n)
		}
	}
	return r.addApp()
}

// addLate adds the machine of a client that starts after the others have finished. Permanent faults
// also apply to its links.
func (r *run) addLate(ip string, task guest.Task) (*host.Node, error) {
	n, err := r.add(ip, task)
	if err == nil && len(r.plan.Left()) > 0 {
		err = r.target.SetLinks(chaos.Act{})
	}
	return n, err
}
