package faults

import (
	"fmt"
	"maps"
	"slices"

	"odradek/chaos"
	"odradek/sim/host"
)

// A nodeCopy is a machine that runs on a copy of a node's disk.
type nodeCopy struct {
	machine *host.Node
	fault   int    // index in the schedule
	number  int    // the original node
	layout  Layout // shared by the copies of one fault
	foreign bool   // the original had another node's disk, so the copy must refuse to run
}

// StartCopies implements chaos.Copies.
func (t *Target) StartCopies(act chaos.Act) error {
	layout := newLayout()
	layout.copied, layout.logDirs = act.Nodes, maps.Clone(t.layout.logDirs)
	voters := t.Checks.Plan.Cluster.InitialVoters()
	copiedVoters, _ := slices.BinarySearch(act.Nodes, voters+1)
	layout.recovering[act.Nodes[0]] = 2*copiedVoters <= voters
	for _, number := range act.Nodes {
		layout.addresses[number] = t.newAddress()
	}
	for _, number := range act.Nodes {
		machine, err := t.copyMachine(number, fmt.Sprintf("copy-%d", act.Index), layout)
		if err != nil {
			return err
		}
		c := &nodeCopy{machine, act.Index, number, layout, t.Foreign(t.node(number))}
		t.copies = append(t.copies, c)
		t.Copies.Add(machine.Name())
		t.restartCopy(c, act.Fault.Params.Every)
	}
	return nil
}

// restartCopy kills and starts a copy now, and then at an interval until its fault ends.
func (t *Target) restartCopy(c *nodeCopy, every chaos.Duration) {
	if t.active.Has(c.fault) {
		c.machine.Crash()
		t.startCopy(c)
		t.Simulation.After(every.D(), func() { t.restartCopy(c, every) })
	}
}

func (t *Target) startCopy(c *nodeCopy) {
	c.machine.SetProgram(t.node(c.number).Program()) // The task is for that build.
	c.machine.SetArgs(t.Task(c.number, c.layout).Args())
	if err := c.machine.Start(); err != nil {
		t.Fail(err)
	}
}

// CopyEnded is called when the process of a copy has exited. If that was a quorum recovery that
// succeeded, it starts the broker.
func (t *Target) CopyEnded(n *host.Node, exit host.Exit) {
	for _, c := range t.copies {
		// A replacement node that has not joined yet has no quorum log, so its copy has nothing to recover.
		blank := c.layout.recovering[c.number] && slices.Contains(exit.Stderr, "no directory of log.dirs has a quorum log")
		if c.machine != n || c.foreign || blank {
			continue
		}
		t.Copies.Ended(n.Name(), t.Simulation.Now(), exit)
		if c.layout.recovering[c.number] && exit.Reason == host.Exited && exit.Code == 0 {
			delete(c.layout.recovering, c.number)
			t.startCopy(c)
		}
	}
}

// RemoveCopies implements chaos.Copies.
func (t *Target) RemoveCopies(act chaos.Act) error {
	for _, c := range t.copies {
		if c.fault == act.Index {
			c.machine.PowerLoss()
		}
	}
	return nil
}
