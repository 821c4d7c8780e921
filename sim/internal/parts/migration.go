package parts

import (
	"cmp"
	"fmt"
	"strings"

	"odradek/linearizability/history"
	"odradek/sim/check"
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

// MigratorName is the client that operates a migration.
const MigratorName = "migrator"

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

// Migration adds a second cluster, and the operator who switches the clients to it and back.
func Migration(c *Context) Part {
	if c.Plan.Migration == nil {
		return Part{}
	}
	migration := check.NewMigration(c.Plan.Migration, c)
	task := c.Tasks.Client(guest.RoleMigrator, MigratorName, c.Plan.Phases.HealEnd())
	task.Migration, task.HealedNs = c.Plan.Migration, int64(c.Plan.Phases.FaultsEnd())
	task.PeerSeeds = peerSeeds(c.Plan.Migration.Peer.Nodes)
	stdout := func(at clock.Time, line []byte) {
		if guest.IsChange(line) {
			c.View.Take(MigratorName, at, line)
		} else {
			c.FailOn(migration.Take(at, line))
		}
	}
	return Part{
		Clients: []Client{{task, Handlers{Stdout: stdout, Verbose: true}}},
		Build:   func() error { return addPeers(c) },
		Check: func(*history.Table) error {
			if c.Plan.Promises().Progress {
				migration.Judge(c.Simulation.Now(), cmp.Or(c.Progress.Late, "the operator is still waiting"))
			}
			return nil
		},
	}
}

// addPeers adds the machines of the second cluster, and schedules their crashes.
func addPeers(c *Context) error {
	var peers []*host.Node
	for number := 1; number <= c.Plan.Migration.Peer.Nodes; number++ {
		n, err := addPeer(c, number, peerTask(number, c.Plan.Migration.Peer.Nodes, c.Plan.Migration.Peer.Settings()))
		if err != nil {
			return err
		}
		peers = append(peers, n)
		c.StartWithBrokers(n)
	}
	for _, k := range c.Plan.Migration.Peer.Crashes {
		n := peers[k.Instance-1]
		c.Simulation.At(clock.Time(k.At), func() {
			c.Simulation.Note("kill", n.Name())
			n.Crash()
		})
		c.Simulation.At(clock.Time(k.End()), func() {
			if !n.Running() {
				c.Start(n, nil)
			}
		})
	}
	return nil
}

// addPeer adds the machine of a broker of a second cluster. Its metadata is not checked, but it must
// not exit without being killed.
func addPeer(c *Context, number int, task guest.Task) (*host.Node, error) {
	return c.Add(peerAddress(number), task, Handlers{Stdout: func(clock.Time, []byte) {}, Exited: func(exit host.Exit) {
		if exit.Own() {
			c.Report("broker-died", fmt.Sprintf("%s %s: %s", task.Name, exit, strings.Join(exit.Stderr, "\n    ")))
		}
	}})
}
