package parts

import (
	"slices"
	"strings"
	"time"

	"odradek/chaos"
	"odradek/sim/clock"
	"odradek/sim/guest"
	"odradek/sim/host"
)

// Core requires service from the healed nodes of a plan with chaos.Plan.Core.
func Core(c *Context) Part {
	if c.Plan.Core == 0 {
		return Part{}
	}
	k := &core{Context: c}
	end := clock.Time(c.Plan.Phases.FaultsEnd()).Add(-time.Millisecond) // before the outsiders return
	return Part{
		Prepare: func() error {
			c.Simulation.At(end.Add(-chaos.CoreServiceTime.D()), func() { k.startClient(end) })
			c.Simulation.At(end, func() { c.Checks.CheckCoreLeaders(end, k.outsiders()) })
			return nil
		},
		Stepped: func(o chaos.Outcome) {
			if o.Undo {
				k.faults.End(o.Index)
			} else {
				k.faults.Begin(chaos.Act{Index: o.Index, Fault: o.Fault, Nodes: o.Nodes})
			}
		},
	}
}

type core struct {
	*Context
	faults chaos.InForce
}

// outsiders returns the nodes that a fault keeps out of the core. A pause does so only if it has found a
// process, and that has not been replaced.
func (k *core) outsiders() (nodes []int) {
	for i, n := range k.Faults.Brokers {
		if slices.ContainsFunc(slices.Collect(k.faults.On(i+1)), func(f chaos.Fault) bool { return f.Kind != chaos.Pause || n.Paused() }) {
			nodes = append(nodes, i+1)
		}
	}
	return nodes
}

// startClient starts the client that tests the core. The outsiders refuse its connections, because a
// franz-go client that waits for one node delays its requests to the others.
func (k *core) startClient(deadline clock.Time) {
	outsiders := k.outsiders()
	task := k.Tasks.Client(guest.RoleCore, "core-client", chaos.Duration(deadline))
	task.Duties = k.Checks.CoreDuties(outsiders)
	client, err := k.Add("10.0.1.247", task, Handlers{Exited: func(exit host.Exit) {
		if exit.Own() {
			k.Report("core-outage", k.Plan.DescribeCore()+" Not served: "+strings.Join(exit.Stderr, "; "))
		}
	}})
	if err != nil {
		k.Fail(err)
		return
	}
	network := k.Simulation.Network()
	link := network.DefaultLink()
	link.Refuses = true
	for _, number := range outsiders {
		network.SetLink(client.Host(), k.Faults.Brokers[number-1].Host(), link)
	}
	k.Start(client, nil)
}
