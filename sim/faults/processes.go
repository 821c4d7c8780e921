package faults

import (
	"time"

	"odradek/chaos"
	"odradek/sim/host"
)

// Kill implements chaos.Processes.
func (t *Target) Kill(act chaos.Act) error { return t.each(act, (*host.Node).Crash) }

// Stop implements chaos.Processes.
func (t *Target) Stop(act chaos.Act) error { return t.each(act, t.stop) }

// Start implements chaos.Processes. A node that is still stopping is started once it has stopped.
func (t *Target) Start(act chaos.Act) error { return t.start(act.Nodes...) }

func (t *Target) stop(n *host.Node) {
	if n.Running() {
		t.stopping[n] = true
		n.CloseStdin()
	}
}

func (t *Target) start(numbers ...int) error {
	for _, number := range numbers {
		n := t.node(number)
		if t.stopping[n] {
			t.restart[n] = true
			continue
		}
		if n.Running() {
			continue
		}
		if err := n.Start(); err != nil {
			return err
		}
	}
	return nil
}

// Stopping implements check.Faults.
func (t *Target) Stopping(n *host.Node) bool { return t.stopping[n] }

// Started is called for every broker process that is about to run.
func (t *Target) Started(n *host.Node) { t.disks.struck[n] = harmed(n) }

// Ended is called for every broker process that ended. byItself says that it was neither killed nor asked to stop.
func (t *Target) Ended(n *host.Node, byItself bool) error {
	restart := t.restart[n]
	delete(t.stopping, n)
	delete(t.restart, n)
	if restart {
		return n.Start()
	}
	if byItself && t.Excused(n) {
		t.Supervise(n)
	}
	return nil
}

// harmed is how often a node's disk failed it, or its memory did not suffice. A full disk excuses nothing.
func harmed(n *host.Node) uint64 { return n.Disk().Struck() - n.Disk().Full() + n.Starved() }

// Excused says that a process had a reason to end by itself: its disk failed or was not its own, or it got no more memory.
func (t *Target) Excused(n *host.Node) bool {
	return t.disks.foreign[n] || harmed(n) > t.disks.struck[n] || emptyAndFull(n)
}

// superviseAfter is how long after a process that ended because of a fault the next is started, as systemd would.
const superviseAfter = time.Second

// Supervise starts a node again after a moment, unless a fault holds it down then or something has started it before.
func (t *Target) Supervise(n *host.Node) {
	if t.disks.foreign[n] {
		return // it would be refused again
	}
	t.Simulation.After(superviseAfter, func() { t.startUnlessHeld(n) })
}

// startUnlessHeld starts a node unless it is running or a fault holds it down.
func (t *Target) startUnlessHeld(n *host.Node) {
	if n.Running() || t.heldDown(n, noFault) {
		return
	}
	if err := n.Start(); err != nil {
		t.Fail(err)
	}
}

// noFault is the index of no fault.
const noFault = -1

// heldDown says that a fault in force, other than the one of an index, has ended the node's process and will start it when it ends.
func (t *Target) heldDown(n *host.Node, but int) bool {
	for _, act := range t.inForce {
		if act.Index != but && act.Fault.Kind.KeepsDown() && act.Hits(t.number(n)) {
			return true
		}
	}
	return false
}

// KillRepeatedly implements chaos.Machines.
func (t *Target) KillRepeatedly(act chaos.Act) error {
	return t.each(act, func(n *host.Node) { t.killAgain(act, n) })
}

func (t *Target) killAgain(act chaos.Act, n *host.Node) {
	if !t.inForce.Has(act.Index) {
		return
	}
	n.Crash()
	if !t.heldDown(n, act.Index) {
		if err := n.Start(); err != nil {
			t.Fail(err)
			return
		}
	}
	t.Simulation.After(act.Fault.Params.Every.D(), func() { t.killAgain(act, n) })
}

// RunOlder implements chaos.Machines.
func (t *Target) RunOlder(act chaos.Act) error { return t.changeBuild(act.Index, act.Nodes, t.Older) }

// RunNewer implements chaos.Machines. Nodes that another fault holds down get the newer build as well.
func (t *Target) RunNewer(act chaos.Act) error { return t.changeBuild(act.Index, act.Hit, t.Newer) }

// runsOlder says whether a fault in force has a node run the older build.
func (t *Target) runsOlder(number int) bool {
	for f := range t.inForce.On(number) {
		if f.Kind == chaos.OldVersion {
			return true
		}
	}
	return false
}

// changeBuild stops nodes cleanly and starts them again with another build.
func (t *Target) changeBuild(fault int, numbers []int, p *host.Program) error {
	for _, number := range numbers {
		n := t.node(number)
		if p == t.Newer && t.runsOlder(number) || n.Program() == p && n.Running() && !t.stopping[n] {
			continue
		}
		n.SetProgram(p)
		t.stop(n)
		if t.stopping[n] {
			t.restart[n] = true
			continue
		}
		if t.heldDown(n, fault) {
			continue
		}
		if err := n.Start(); err != nil {
			return err
		}
	}
	return nil
}
