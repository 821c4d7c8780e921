package check

import (
	"maps"
	"slices"
	"time"

	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/sim/clock"
)

// Calm tracks how long the cluster has been free of faults. Checks with a time limit count only
// that time.
type Calm struct {
	since        clock.Time
	activeFaults map[int]bool // by index in the schedule
	buggify      bool
	// storeDelays holds the delays of the active faults that only slow the object store down.
	storeDelays map[int]time.Duration
	clockFaults map[int]clockFault
	nodes       int
	session     time.Duration
	inForce     chaos.InForce
	touched     map[int]clock.Time // by node: when a fault last started or ended on it
}

// clockFault is a fault that makes a wall clock wrong.
type clockFault struct {
	errorMax time.Duration // ahead or behind
	ended    clock.Time    // zero while the clock is wrong
}

// NewCalm returns a Calm for a plan. The plan's initial calm phase does not count as fault-free
// time, because the cluster is still forming.
func NewCalm(plan *chaos.Plan) *Calm {
	return &Calm{
		since: clock.Time(plan.Phases.Calm), activeFaults: map[int]bool{}, buggify: plan.Cluster.Buggify != nil,
		storeDelays: map[int]time.Duration{}, clockFaults: map[int]clockFault{}, nodes: plan.Cluster.Nodes, touched: map[int]clock.Time{},
		session: plan.Cluster.SessionTimeout(),
	}
}

// Took records the start or end of a fault. A permanent fault counts only at its start.
func (c *Calm) Took(now clock.Time, o chaos.Outcome) {
	c.touch(now, o)
	if f := o.Fault; !o.Undo && f.Kind == chaos.StoreSlow && len(o.Nodes) > 0 && f.Params.Delay.Distribution == "constant" {
		c.storeDelays[o.Index], c.activeFaults[o.Index] = f.Params.Delay.Mean.D(), true
		return
	}
	if f := o.Fault; len(o.Nodes) > 0 && (f.Kind == chaos.ClockStep || f.Kind == chaos.ClockDrift) {
		fault := clockFault{errorMax: (f.Params.Step.D() + f.For.D()/1_000_000*time.Duration(f.Params.PPM)).Abs()}
		if o.Undo && f.Kind == chaos.ClockStep { // a drift leaves the clock wrong
			fault.ended = now
		}
		c.clockFaults[o.Index] = fault
	}
	delete(c.storeDelays, o.Index)
	c.since = max(c.since, now)
	if o.Undo && o.Fault.Kind.Doubtful() && len(o.Nodes) > 0 {
		// A node that has lost its last registration must wait for that session to expire, as on Kafka.
		c.Disturbed(now.Add(c.session - recoveryTime))
	}
	switch {
	case o.Undo:
		delete(c.activeFaults, o.Index)
	case len(o.Nodes) > 0 && o.Fault.Lasts() && !o.Fault.Stays:
		c.activeFaults[o.Index] = true
	}
}

// touch records which nodes a fault affects. A bridge cuts the links between the other nodes.
func (c *Calm) touch(now clock.Time, o chaos.Outcome) {
	act := chaos.Act{Index: o.Index, Fault: o.Fault, Nodes: slices.Clone(o.Nodes)}
	if o.Fault.Kind == chaos.Bridge {
		for _, link := range chaos.Links(o.Fault, o.Nodes, c.nodes) {
			act.Nodes = append(act.Nodes, link.From)
		}
	}
	if o.Undo {
		c.inForce.End(o.Index)
	} else {
		c.inForce.Begin(act)
	}
	for _, node := range act.Nodes {
		c.touched[node] = now
	}
}

// Spares reports whether no fault or buggify point has affected a node since the given time.
func (c *Calm) Spares(node int, since clock.Time) bool {
	return !c.buggify && c.touched[node].Add(recoveryTime) < since && !slices.ContainsFunc(c.inForce, func(a chaos.Act) bool { return a.Hits(node) })
}

// Suffers reports whether a fault of a kind is in force on a node.
func (c *Calm) Suffers(node string, kind chaos.Kind) bool {
	return slices.ContainsFunc(c.inForce, func(a chaos.Act) bool {
		return a.Fault.Kind == kind && slices.ContainsFunc(a.Nodes, func(number int) bool { return result.NodeName(number) == node })
	})
}

// ClockError returns the maximum error that clock faults can have caused in a duration that nodes
// measured with their wall clocks, between the given time and now.
func (c *Calm) ClockError(from clock.Time) (sum time.Duration) {
	for _, index := range slices.Sorted(maps.Keys(c.clockFaults)) {
		if f := c.clockFaults[index]; f.ended == 0 || f.ended >= from {
			sum += f.errorMax
		}
	}
	return sum
}

// Disturbed records a fault outside the schedule, which lasts until the given time.
func (c *Calm) Disturbed(until clock.Time) { c.since = max(c.since, until) }

// Healed is called when buggify is off and all nodes have been started.
func (c *Calm) Healed(now clock.Time) { c.since, c.buggify = max(c.since, now), false }

// recoveryTime is how long the effects of a fault may last after the fault has ended. It equals the
// longest retransmission delay for data that was sent over a broken link.
const recoveryTime = 5 * time.Second

// Since returns the time from which the cluster must respond without delay, which may be in the
// future. ok is false while a fault is active.
func (c *Calm) Since() (since clock.Time, ok bool) {
	return c.since.Add(recoveryTime), len(c.activeFaults) == 0 && !c.buggify
}

// SinceFaults is like Since, but tolerates buggify points.
func (c *Calm) SinceFaults() (since clock.Time, ok bool) {
	return c.since.Add(recoveryTime), len(c.activeFaults) == 0
}

// SinceStoreWorks is like Since, but tolerates buggify points, and faults that only add a constant
// delay to requests to the object store. It also returns the longest such delay.
func (c *Calm) SinceStoreWorks() (since clock.Time, delay time.Duration, ok bool) {
	for _, index := range slices.Sorted(maps.Keys(c.storeDelays)) {
		delay = max(delay, c.storeDelays[index])
	}
	return c.since.Add(recoveryTime), delay, len(c.activeFaults) == len(c.storeDelays)
}
