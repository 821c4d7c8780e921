package sim

import (
	"fmt"
	"slices"
	"strings"

	"odradek/sim/clock"
	"odradek/sim/guest"
	"odradek/sim/host"
)

// The second cluster of a migration or a restore uses different ports, so the checks of the plan's cluster
// ignore it.
const (
	peerPort           = 9192
	peerControllerPort = 9193
)

// migratorName is the client that operates a migration.
const migratorName = "migrator"

func peerAddress(number int) string { return fmt.Sprintf("10.0.3.%d", number) }

func peerSeeds(nodes int) (seeds []string) {
	for number := 1; number <= nodes; number++ {
		seeds = append(seeds, fmt.Sprintf("%s:%d", peerAddress(number), peerPort))
	}
	return seeds
}

// peerTask returns the task of a broker of a second cluster. It adds to settings.
func peerTask(number, nodes int, settings map[string]string) guest.Task {
	var voters []string
	for other := 1; other <= nodes; other++ {
		voters = append(voters, fmt.Sprintf("%d@%s:%d", other, peerAddress(other), peerControllerPort))
	}
	settings["node.id"], settings["process.roles"], settings["log.dirs"] = fmt.Sprint(number), "broker,controller", guest.DataDir
	settings["listeners"] = fmt.Sprintf("PLAINTEXT://%[1]s:%[2]d,CONTROLLER://%[1]s:%[3]d", peerAddress(number), peerPort, peerControllerPort)
	settings["controller.listener.names"], settings["controller.quorum.voters"] = "CONTROLLER", strings.Join(voters, ",")
	return guest.Task{Role: guest.RoleBroker, Name: fmt.Sprintf("peer-%d", number), Settings: settings}
}

// migrator returns the task of the migration's operator.
func (t tasks) migrator() guest.Task {
	task := t.client(guest.RoleMigrator, migratorName, t.plan.Phases.HealEnd())
	task.Migration, task.HealedNs = t.plan.Migration, int64(t.plan.Phases.FaultsEnd())
	task.PeerSeeds = peerSeeds(t.plan.Migration.Peer.Nodes)
	return task
}

// addPeer adds the machines of the second cluster, and schedules their crashes.
func (r *run) addPeer() error {
	if r.plan.Migration == nil {
		return nil
	}
	for number := 1; number <= r.plan.Migration.Peer.Nodes; number++ {
		n, err := r.add(peerAddress(number), peerTask(number, r.plan.Migration.Peer.Nodes, r.plan.Migration.Peer.Settings()))
		if err != nil {
			return err
		}
		r.peers = append(r.peers, n)
	}
	for _, k := range r.plan.Migration.Peer.Crashes {
		n := r.peers[k.Instance-1]
		r.simulation.At(clock.Time(k.At), func() {
			r.simulation.Note("kill", n.Name())
			n.Crash()
		})
		r.simulation.At(clock.Time(k.End()), func() {
			if !n.Running() {
				r.start(n, nil)
			}
		})
	}
	return nil
}

func (r *run) isPeer(n *host.Node) bool { return slices.Contains(r.peers, n) }

// peerEnded reports a broker of the second cluster that exited without being killed.
func (r *run) peerEnded(n *host.Node, exit host.Exit) {
	if exit.Own() {
		r.violate("broker-died", fmt.Sprintf("%s %s: %s", n.Name(), exit, strings.Join(exit.Stderr, "\n    ")))
	}
}
