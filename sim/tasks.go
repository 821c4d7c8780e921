package sim

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"odradek/chaos"
	"odradek/chaos/apps/external"
	"odradek/chaos/clients"
	"odradek/chaos/result"
	"odradek/chaos/workload"
	"odradek/sim/clock"
	"odradek/sim/faults"
	"odradek/sim/guest"
	"odradek/sim/internal/parts"
)

// tasks derives from the plan a guest.Task for each simulated machine: the role and the
// configuration of the process that runs there.
type tasks struct {
	plan   *chaos.Plan
	layout faults.Layout
	login  *external.Login // of the plan's app; may be nil
	parts  []parts.Part
}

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
			address := fmt.Sprintf("%s:%d", t.host(other), workload.ControllerPort)
			addresses, voters = append(addresses, address), append(voters, fmt.Sprintf("%d@%s", other, address))
		}
	}
	settings["node.id"] = fmt.Sprint(number)
	switch {
	case !t.isBroker(number):
		settings["process.roles"] = "controller"
	case t.isController(number):
		settings["process.roles"] = "broker,controller"
	default:
		settings["process.roles"] = "broker"
	}
	settings["log.dirs"] = strings.Join(t.layout.LogDirs(number, t.plan.Cluster.LogDirs(guest.DataDir)), ",")
	t.listen(settings, number)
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
	for _, part := range t.parts {
		if part.Configure != nil {
			part.Configure(&task, number, t.layout)
		}
	}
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

func (t tasks) isBroker(number int) bool { return slices.Contains(t.plan.Cluster.Brokers(), number) }

// listen adds the listeners to a node's settings.
func (t tasks) listen(settings map[string]string, number int) {
	ip := t.host(number)
	controller := fmt.Sprintf(",CONTROLLER://%s:%d", ip, workload.ControllerPort)
	if !t.isBroker(number) {
		settings["listeners"] = controller[1:]
		return
	}
	if !t.plan.Cluster.ClientListener {
		settings["listeners"] = fmt.Sprintf("PLAINTEXT://%s:%d", ip, parts.BrokerPort) + controller
		return
	}
	settings["listeners"] = fmt.Sprintf("CLIENTS://%s:%d,PLAINTEXT://%s:%d", ip, parts.BrokerPort, ip, parts.InternalPort)
	settings["listener.security.protocol.map"] = "CLIENTS:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT"
	if t.isController(number) {
		settings["listeners"] += controller
	}
}

// clients returns the list of the plan's clients.
func (t tasks) clients() clients.List {
	return clients.List{Plan: t.plan, Prepare: func(task *guest.Task) {
		task.StartNs = clock.Epoch
		if t.login != nil {
			task.Cluster.Mechanism = external.OwnMechanism
		}
		for _, number := range t.plan.Cluster.Brokers() {
			host := t.layout.Address(number)
			if t.plan.Schedule.ChangesAddresses() {
				host = result.NodeName(number) // resolves to the node's current address
			}
			task.Seeds = append(task.Seeds, fmt.Sprintf("%s:%d", host, parts.BrokerPort))
		}
	}}
}
