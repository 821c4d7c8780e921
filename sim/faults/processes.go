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
func (t *Target) Started(n *host.Node) {
	t.disks.failuresAtStart[n], t.disks.addedFullDir[n] = resourceFailures(n), t.addsFullDir(n)
}

// Ended is called whenever a broker process exits. byItself means that it was neither killed nor
// asked to stop.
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

// resourceFailures counts the disk errors and failed memory allocations that justify a node's exit.
// It excludes a full disk, which never does, and misdirected writes, which do only if the exit
// message names the damaged file.
func resourceFailures(n *host.Node) uint64 {
	disk := n.Disk()
	return disk.Struck() - disk.Full() - disk.Misdirected() + n.Starved()
}

// Excused reports whether a process had cause to exit: its disk failed or belongs to another node,
// or it ran out of memory.
func (t *Target) Excused(n *host.Node) bool {
	return t.disks.foreign[n] || resourceFailures(n) > t.disks.failuresAtStart[n] || t.emptyAndFull(n)
}

// superviseAfter is the delay before a process that exited because of a fault is restarted, as
// systemd would do.
const superviseAfter = time.Second

// Supervise restarts a node after superviseAfter, unless it is already running by then or a fault
// keeps it down.
func (t *Target) Supervise(n *host.Node) {
	if t.disks.foreign[n] {
		return // it would reject the disk again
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

// noFault is passed to heldDown as except, to exclude no fault.
const noFault = -1

// heldDown reports whether an active fault, other than the one with index except, has stopped the
// node and will restart it when it ends.
func (t *Target) heldDown(n *host.Node, except int) bool {
	for _, act := range t.active {
		if act.Index != except && act.Fault.Kind.KeepsDown() && act.Hits(t.number(n)) {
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
	if !t.active.Has(act.Index) {
		return
	}
	n.Crash() // This starts a node that was stopping for a restart.
	if !n.Running() && !t.heldDown(n, act.Index) {
		if err := n.Start(); err != nil {
			t.Fail(err)
			return
		}
	}
	t.Simulation.After(act.Fault.Params.Every.D(), func() { t.killAgain(act, n) })
}

// RunOlder implements chaos.Machines.
func (t *Target) RunOlder(act chaos.Act) error { return t.changeBuild(act.Index, act.Nodes, t.Older) }

// RunNewer implements chaos.Machines. Nodes that another fault holds down get the newer build as
// well.
func (t *Target) RunNewer(act chaos.Act) error { return t.changeBuild(act.Index, act.Hit, t.Newer) }

// runsOlder reports whether an active fault makes a node run the older build.
func (t *Target) runsOlder(number int) bool {
	for f := range t.active.On(number) {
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
		t.reconfigure() // The builds accept different settings.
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
