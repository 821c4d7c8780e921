package sim

import (
	"strings"
	"time"

	"odradek/chaos"
	"odradek/linearizability/history"
	"odradek/sim/check"
	"odradek/sim/check/answers"
	"odradek/sim/clock"
	"odradek/sim/faults"
	"odradek/sim/guest"
	"odradek/sim/host"
	"odradek/sim/internal/parts"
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
		Ports: []uint16{parts.BrokerPort, parts.InternalPort}, Plan: &r.plan, View: r.view, Calm: r.calm, Report: r, Connected: r.simulation.Network().Connected,
		Stored: r.stored, StoredAlone: r.uncopied.Acknowledged,
	})
	r.target = faults.New(faults.Config{
		Simulation: r.simulation, View: r.view, Dirs: r.plan.AllLogDirs(guest.DataDir), Newer: r.options.Program, Older: r.options.Older, Fail: r.Fail,
		Task: r.brokerTask, Env: guestEnv, Duplicates: r.duplicates, Copies: r.copies,
	})
	r.simulation.Network().OnDial = func(from string, to netsim.End) { r.copies.Dialed(r.simulation.Now(), from, to) }
	r.tasks.layout = r.target.Layout()
	context := &parts.Context{
		Run: r, Plan: &r.plan, Tasks: r.tasks.clients(), Simulation: r.simulation, Faults: r.target, View: r.view, Calm: r.calm,
		Answers: r.answers, Progress: &r.progress.Progress, Result: &r.result,
	}
	r.parts = r.newParts(context)
	r.tasks.parts = r.parts
	for number := 1; number <= r.plan.Cluster.Nodes; number++ {
		n, err := r.addBroker(number)
		if err != nil {
			return err
		}
		r.brokers = append(r.brokers, n)
		if r.options.Older != nil && r.plan.Schedule.BeginsOlder(number) {
			n.SetProgram(r.options.Older)
			n.SetArgs(r.brokerTask(number, r.tasks.layout).Args())
		}
	}
	r.target.Brokers = r.brokers
	voting := r.plan.Cluster.InitialVoters()
	rollbackFrom, rollback := r.plan.MetadataRollback()
	if len(r.plan.VoterChanges) > 0 || rollback { // after a rollback, the logs of observers can diverge too
		voting = len(r.brokers)
	}
	r.checks = check.NewCluster(check.Cluster{
		Calm: r.calm,
		Plan: &r.plan, Voters: voting, Brokers: r.brokers, View: r.view, Faults: r.target, Report: r, TransactionMax: r.answers.TransactionMax, LogStart: r.answers.LogStart,
		TransactionTimeouts: r.answers.TransactionTimeouts(),
	})
	r.target.Checks, r.answers.TieredRange, r.answers.PermittedOutage = r.checks, r.checks.TieredRange, r.checks.PermittedOutage
	r.answers.UnawareOfTier, r.answers.ColdDamage, context.Checks = r.checks.UnawareOfTier, r.checks.ColdDamage, r.checks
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
			r.simulation.At(clock.Time(own.From), func() { r.brokers[own.Node-1].SetArgs(r.brokerTask(own.Node, r.tasks.layout).Args()) })
		}
	}
	if err := r.addClients(); err != nil {
		return err
	}
	if err := r.eachPart(func(p parts.Part) func() error { return p.Build }); err != nil {
		return err
	}
	var err error
	r.runner, err = chaos.NewRunner(r.plan.Schedule, r.plan.Cluster.Nodes, r.target)
	return err
}

// newerKeys lists the settings of simulated brokers that the guest of the previous release rejects.
var newerKeys = []string{"group.share.redelivery.backoff.ms"}

// brokerTask returns a broker's task for a start at the current time.
func (r *run) brokerTask(number int, layout faults.Layout) guest.Task {
	now := chaos.Duration(r.simulation.Now())
	task := tasks{&r.plan, layout, r.tasks.login, r.parts}.broker(number, now)
	if now >= r.plan.CoreStart() {
		task.Cluster.Buggify = nil
	}
	if r.options.Older != nil && r.brokers[number-1].Program() == r.options.Older {
		for _, key := range newerKeys {
			delete(task.Settings, key)
		}
	}
	return task
}

func (r *run) hostConfig() host.Config {
	config := host.DefaultConfig(r.plan.Seed, r.options.Program)
	config.Trace = r.options.Trace
	if r.plan.ResumeWithin > 0 {
		config.TCP.UserTimeout = 15 * time.Minute // as on Linux, so that a node must detect a dead connection itself
	}
	config.OnStart, config.OnStdout, config.OnStderr, config.OnExit = r.started, r.stdout, r.stderr, r.exited
	if r.options.Coverage != nil {
		r.covered = r.options.Coverage.Begin()
		config.OnFree = r.collectCoverage
	}
	if r.options.Requests != nil {
		r.requests = requests.New(r.options.Requests, parts.BrokerPort)
	}
	if r.plan.Cluster.ClientListener {
		r.listeners = check.NewListeners(parts.BrokerPort, parts.InternalPort, r)
	}
	if r.options.Older != nil {
		r.versions = check.NewVersions(parts.BrokerPort, r)
	}
	config.OnSend = r.sent
	return config
}

// stored is called when a broker acknowledges a batch with acks=all.
func (r *run) stored(at clock.Time, node string, p history.Partition, offset int64) {
	if err := r.checks.Stored(at, node, p, offset); err != nil {
		r.Fail(err)
	}
}

// sent is called with all data that any machine writes to a connection.
func (r *run) sent(at clock.Time, from, to netsim.End, data []byte) {
	if r.copies.Has(from.Host) || r.copies.Has(to.Host) {
		return // A copy has its own offsets and epochs.
	}
	r.answers.Sent(at, from, to, data)
	for _, part := range r.parts {
		if part.Sent != nil {
			part.Sent(at, from, to, data)
		}
	}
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
