package sim

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"odradek/chaos"
	"odradek/chaos/workload"
	"odradek/internal/harness/apps/external"
	"odradek/sim/clock"
	"odradek/sim/faults"
	"odradek/sim/guest"
	"odradek/sim/result"
)

// tasks derives from the plan a guest.Task for each simulated machine: the role and the
// configuration of the process that runs there.
type tasks struct {
	plan   *chaos.Plan
	layout faults.Layout
	login  *external.Login // of the plan's app; may be nil
}

// The brokers' ports. If clients have their own listener, it is on brokerPort, and the inter-broker
// listener is on internalPort.
const (
	brokerPort     = 9092
	controllerPort = workload.ControllerPort
	internalPort   = 9094
)

// broker returns the task of a broker that starts at the given time.
func (t tasks) broker(number int, at chaos.Duration) guest.Task {
	settings := t.plan.Cluster.SettingsAt(number, at)
	own := t.layout.Settings(number)
	for _, key := range slices.Sorted(maps.Keys(own)) {
		settings[key] = own[key]
	}
	var voters, addresses []string
	for other := 1; other <= t.plan.Cluster.InitialVoters(); other++ {
		if t.layout.Has(other) {
			address := fmt.Sprintf("%s:%d", t.host(other), controllerPort)
			addresses, voters = append(addresses, address), append(voters, fmt.Sprintf("%d@%s", other, address))
		}
	}
	settings["node.id"] = fmt.Sprint(number)
	settings["process.roles"] = "broker"
	if t.isController(number) {
		settings["process.roles"] = "broker,controller"
	}
	settings["log.dirs"] = strings.Join(t.layout.LogDirs(number, t.plan.Cluster.LogDirs(guest.DataDir)), ",")
	t.listen(settings, number)
	t.authenticate(settings)
	t.guard(settings, number)
	settings["controller.listener.names"] = "CONTROLLER"
	if number <= t.plan.Cluster.InitialVoters() || !t.isController(number) {
		settings["controller.quorum.voters"] = strings.Join(voters, ",")
	} else {
		settings["controller.quorum.bootstrap.servers"] = strings.Join(addresses, ",")
	}
	t.bootstrap(settings, number)
	role := guest.RoleBroker
	if t.layout.Recovering(number) {
		role = guest.RoleRecover
	}
	task := guest.Task{
		Role: role, Name: result.NodeName(number), Settings: settings,
		Seed: t.plan.Seed<<8 + uint64(number), Cluster: chaos.Cluster{Buggify: t.plan.Cluster.Buggify, Age: t.plan.Cluster.Age}, Decisions: len(t.plan.VoterChanges) > 0,
		Probes: t.plan.Schedule.Watched(), LogLevel: slog.LevelDebug, CheapAssertions: t.plan.BoundsDisk(),
	}
	t.useStore(&task)
	return task
}

// host returns the name or IP address that a node advertises.
func (t tasks) host(number int) string {
	if t.plan.Schedule.UsesNames() && !t.layout.IsCopy() {
		return result.NodeName(number)
	}
	return t.layout.Address(number)
}

// isController reports whether a node has the controller role.
func (t tasks) isController(number int) bool {
	return number <= t.plan.Cluster.InitialVoters() || len(t.plan.VoterChanges) > 0
}

// listen adds the listeners to a node's settings.
func (t tasks) listen(settings map[string]string, number int) {
	ip := t.host(number)
	controller := fmt.Sprintf(",CONTROLLER://%s:%d", ip, controllerPort)
	if !t.plan.Cluster.ClientListener {
		settings["listeners"] = fmt.Sprintf("PLAINTEXT://%s:%d", ip, brokerPort) + controller
		return
	}
	settings["listeners"] = fmt.Sprintf("CLIENTS://%s:%d,PLAINTEXT://%s:%d", ip, brokerPort, ip, internalPort)
	settings["listener.security.protocol.map"] = "CLIENTS:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT"
	if t.isController(number) {
		settings["listeners"] += controller
	}
}

// client returns the task of a client with the deadline until.
func (t tasks) client(role, name string, until chaos.Duration) guest.Task {
	task := guest.Task{Role: role, Name: name, StartNs: clock.Epoch, UntilNs: int64(until), Seed: t.plan.Seed, Cluster: t.plan.Cluster}
	if t.login != nil {
		task.Cluster.Mechanism = external.OwnMechanism
	}
	for number := 1; number <= t.plan.Cluster.Nodes; number++ {
		host := t.layout.Address(number)
		if t.plan.Schedule.ChangesAddresses() {
			host = result.NodeName(number) // resolves to the node's current address
		}
		task.Seeds = append(task.Seeds, fmt.Sprintf("%s:%d", host, brokerPort))
	}
	return task
}

// setup returns the task of the client that creates the topics.
func (t tasks) setup() guest.Task {
	task := t.client(guest.RoleSetup, "setup", t.plan.Phases.HealEnd())
	task.Cluster.Topics = t.plan.ClusterWithAppTopics().Topics
	return task
}

// clients returns the tasks of the clients that start once the topics exist.
func (t tasks) clients() (all []guest.Task) {
	add := func(role string, number int, with func(*guest.Task)) {
		task := t.client(role, fmt.Sprintf("%s-%d", role, number), t.plan.Phases.HealEnd())
		with(&task)
		all = append(all, task)
	}
	for i := range t.plan.Producers {
		add(guest.RoleProducer, i+1, func(task *guest.Task) { task.Producer = &t.plan.Producers[i] })
	}
	for i := range t.plan.Consumers {
		add(guest.RoleConsumer, i+1, func(task *guest.Task) {
			task.Consumer, task.Timeless = &t.plan.Consumers[i], t.plan.Timeless()
		})
	}
	for i := range t.plan.Copiers {
		add(guest.RoleCopier, i+1, func(task *guest.Task) { task.Copier = &t.plan.Copiers[i] })
	}
	for i := range t.plan.Deleters {
		add(guest.RoleDeleter, i+1, func(task *guest.Task) { task.Deleter = &t.plan.Deleters[i] })
	}
	for _, one := range t.plan.Side.Each() {
		task := t.client(guest.RoleSide, one.Name, t.plan.Phases.HealEnd())
		task.Side = one.Plan
		all = append(all, task)
	}
	if len(t.plan.Reassignments)+len(t.plan.ReplicaMoves) > 0 {
		task := t.client(guest.RoleOperator, "operator", t.plan.Phases.HealEnd())
		task.Moves, task.ReplicaMoves = t.plan.Wishes(), t.plan.ReplicaMoves
		all = append(all, task)
	}
	if len(t.plan.Operations) > 0 {
		task := t.client(guest.RoleNodes, "nodes-operator", t.plan.Phases.HealEnd())
		task.Operations = t.plan.Operations
		all = append(all, task)
	}
	if slices.ContainsFunc(t.plan.Schedule, func(f chaos.Fault) bool { return f.Kind == chaos.HandOver }) {
		all = append(all, t.client(guest.RoleHandOver, faults.HandOverClient, t.plan.Phases.HealEnd()))
	}
	if len(t.plan.Rights) > 0 {
		all = append(all, t.aclClient())
	}
	if t.plan.Tenant != nil {
		all = append(all, t.tenant())
	}
	if t.plan.Migration != nil {
		all = append(all, t.migrator())
	}
	if t.plan.Restore != nil {
		all = append(all, t.backup())
	}
	if len(t.plan.VoterChanges) > 0 {
		task := t.client(guest.RoleElector, "elector", t.plan.Phases.HealEnd())
		task.Voters = t.plan.VoterWishes()
		all = append(all, task)
	}
	return slices.Concat(all, t.copiersToMirrors(), t.members())
}

// copiersToMirrors returns the tasks of the mirror clients. Like group members, they keep running
// after the producers have stopped.
func (t tasks) copiersToMirrors() (all []guest.Task) {
	for i := range t.plan.Mirrors {
		for number := 1; number <= t.plan.Mirrors[i].Copiers; number++ {
			task := t.client(guest.RoleMirror, fmt.Sprintf("mirror-%d-%d", i+1, number), t.plan.Phases.HealEnd()+workload.MemberMargin)
			task.Mirror, task.Number = &t.plan.Mirrors[i], number
			all = append(all, task)
		}
	}
	return all
}

// members returns the tasks of the group members. They keep running for a while after the producers
// have stopped, so that they can read to the end.
func (t tasks) members() (all []guest.Task) {
	add := func(role, group string, members int, with func(*guest.Task)) {
		for number := 1; number <= members; number++ {
			task := t.client(role, fmt.Sprintf("%s-member-%d", group, number), t.plan.Phases.HealEnd()+workload.MemberMargin)
			task.Number = number
			with(&task)
			all = append(all, task)
		}
	}
	for i := range t.plan.Groups {
		group := &t.plan.Groups[i]
		add(guest.RoleMember, group.Name, group.Members, func(task *guest.Task) {
			member := group.Member(task.Number)
			task.Group = &member
		})
	}
	for i := range t.plan.Shares {
		group := &t.plan.Shares[i]
		add(guest.RoleSharer, group.Name, group.Members, func(task *guest.Task) { task.Share = group })
	}
	return all
}

// The clients that start after all others have finished.
const (
	observerName    = "observer"
	successionName  = "succession"
	finalReaderName = "final-reader"
)

// observer returns the task of the client that reports how far the groups have come.
func (t tasks) observer() guest.Task {
	task := t.client(guest.RoleObserver, observerName, t.plan.Phases.HealEnd())
	task.Cluster, task.Groups, task.Shares, task.GraceNs = t.plan.AtEnd(), t.plan.GroupNames(), t.plan.ShareNames(), int64(clientGrace)
	return task
}

// succession returns the task of the client that makes each replica lead in turn.
func (t tasks) succession(until chaos.Duration) guest.Task {
	task := t.client(guest.RoleSuccession, successionName, until)
	task.Cluster, task.Groups, task.Shares = t.plan.Successors(), t.plan.GroupNames(), t.plan.ShareNames()
	return task
}

// finalMargin is how long before the end of the run the final reader gives up, so that it can still
// report why.
const finalMargin = chaos.Duration(500e6)

// finalReader returns the task of the client that reads everything after all writes have stopped.
func (t tasks) finalReader(until chaos.Duration) guest.Task {
	task := t.client(guest.RoleFinalRead, finalReaderName, until)
	task.Cluster, task.Committed, task.DeadLetters = t.plan.AtEnd(), t.plan.Transacts(), t.plan.DeadLetterGroups()
	task.Groups, task.Shares, task.Timeless = t.plan.GroupNames(), t.plan.ShareNames(), t.plan.Timeless()
	return task
}

// app returns the task of an instance of the plan's app. Its deadline only applies to programs that
// were built with an earlier release of package app; the others run until SIGTERM.
func (t tasks) app(in chaos.Instance) guest.Task {
	task := t.client(guest.RoleApp, in.Name, t.plan.Phases.End()-finalMargin)
	task.Number, task.Instances, task.AppArgs, task.HealedNs = in.Number, in.Service.Instances, in.Service.Args, int64(t.plan.Phases.FaultsEnd())
	task.Cluster = chaos.Cluster{}
	return task
}
