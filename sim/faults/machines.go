package faults

import (
	"fmt"
	"time"

	"odradek/chaos"
	"odradek/sim/host"
)

// CutPower implements chaos.Machines.
func (t *Target) CutPower(act chaos.Act) error { return t.each(act, t.cutPower) }

// cutPower only kills a node that has another node's disk. The plan does not expect that other node
// to lose data, and neither its boot ID nor its mount would show the loss.
func (t *Target) cutPower(n *host.Node) {
	if t.disks.foreign[n] {
		n.Crash()
	} else {
		n.PowerLoss()
	}
}

// Remount implements chaos.Machines.
func (t *Target) Remount(act chaos.Act) error { return t.each(act, (*host.Node).Remount) }

// Pause implements chaos.Pauses.
func (t *Target) Pause(act chaos.Act) error {
	return t.each(act, func(n *host.Node) { n.Pause(act.Fault.For.D()) })
}

// Continue implements chaos.Pauses. The process resumes on its own when its pause ends.
func (t *Target) Continue(chaos.Act) error { return nil }

// trapKey identifies a pending crash (host.Trap) by the index of its fault and the number of its
// node.
type trapKey struct{ fault, node int }

// points maps the names in chaos.Points to host calls.
var points = map[string]host.CallSet{
	"create": host.Creates, "remove": host.Removes, "rename": host.Renames, "sync": host.Syncs, "sync-dir": host.SyncDirs,
	"truncate": host.Truncates, "write": host.Writes,
	chaos.AnyPoint: host.Creates | host.Removes | host.Renames | host.Syncs | host.SyncDirs | host.Truncates | host.Writes,
}

// Arm implements chaos.Machines.
func (t *Target) Arm(act chaos.Act) error {
	calls, n := host.AnyCall, act.Fault.Params.Call
	if act.Fault.Kind != chaos.CrashAtCall {
		calls, n = points[act.Fault.Params.Point], max(act.Fault.Params.Nth, 1)
	}
	for _, number := range act.Nodes {
		trap := &host.Trap{Calls: calls, N: n, PowerLoss: act.Fault.Kind == chaos.PowerAtPoint}
		t.traps[trapKey{act.Index, number}] = trap
		t.node(number).SetTrap(trap)
	}
	return nil
}

// Disarm implements chaos.Machines.
func (t *Target) Disarm(act chaos.Act) error {
	var idle []int
	for number := 1; number <= len(t.Brokers); number++ {
		key := trapKey{act.Index, number}
		trap := t.traps[key]
		if trap == nil {
			continue
		}
		if !trap.Sprung() {
			idle = append(idle, number)
		}
		t.node(number).ClearTrap(trap)
		delete(t.traps, key)
	}
	if err := t.Start(act); err != nil {
		return err
	}
	if idle != nil {
		return fmt.Errorf("%w: on nodes %v", chaos.ErrNeverFired, idle)
	}
	return nil
}

// memoryMin is the memory of an idle broker. It is the baseline for a node that is not running when
// its limit is set.
const memoryMin = 64 << 20

// SetMemory implements chaos.Machines. A limit is relative to the process's memory at the start of
// the first active fault.
func (t *Target) SetMemory(chaos.Act) error {
	for i, n := range t.Brokers {
		headroom := int64(-1)
		for f := range t.active.On(i + 1) {
			if f.Kind == chaos.MemoryLimit && (headroom < 0 || f.Params.Bytes < headroom) {
				headroom = f.Params.Bytes
			}
		}
		if headroom < 0 {
			delete(t.memory, n)
			n.LimitMemory(0)
			continue
		}
		if t.memory[n] == 0 {
			if t.memory[n] = n.Memory(); !n.Running() {
				t.memory[n] = memoryMin
			}
		}
		n.LimitMemory(t.memory[n] + uint64(headroom))
	}
	return nil
}

// StepClocks implements chaos.Machines.
func (t *Target) StepClocks(act chaos.Act) error { return t.step(act, act.Fault.Params.Step.D()) }

// StepClocksBack implements chaos.Machines.
func (t *Target) StepClocksBack(act chaos.Act) error { return t.step(act, -act.Fault.Params.Step.D()) }

func (t *Target) step(act chaos.Act, by time.Duration) error {
	return t.each(act, func(n *host.Node) { n.Clock().Step(by) })
}

// SetDrift implements chaos.Machines. Drifts add up.
func (t *Target) SetDrift(act chaos.Act) error {
	for _, number := range act.Nodes {
		drift := int64(0)
		for f := range t.active.On(number) {
			drift += f.Params.PPM
		}
		t.node(number).Clock().SetDrift(t.Simulation.Now(), drift)
	}
	return nil
}
