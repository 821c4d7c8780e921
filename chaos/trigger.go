package chaos

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"odradek/broker/base/aging"
)

// A Trigger makes a fault wait for a broker to reach a rare state, and then hit that node. The
// fault's target selects the nodes that can trigger it.
type Trigger struct {
	Probe  string   `json:"probe"`           // the name of one of Probes, or AnyProbe
	Within Duration `json:"within,omitzero"` // how long after the fault's At it can be triggered
	Delay  Duration `json:"delay,omitzero"`  // time from the trigger to the fault
	Times  int      `json:"times,omitempty"` // how often the fault may fire, one at a time; default 1
	// FixedEnd lengthens the fault by the unused part of Within, so that its end does not depend on the trigger.
	FixedEnd bool `json:"fixed_end,omitempty"`
}

// triggerTimesMax bounds Times.
const triggerTimesMax = 1000

// waits reports whether the fault is a triggered one.
func (t Trigger) waits() bool { return t.Within > 0 }

// check validates a fault's trigger.
func (t Trigger) check(f Fault, r *kindSpec) error {
	switch {
	case t == Trigger{}:
		return nil
	case !isProbe(t.Probe):
		names := []string{AnyProbe}
		for _, p := range Probes {
			names = append(names, p.Name)
		}
		return fmt.Errorf("after.probe must be one of %s, got %q", strings.Join(append(names, aging.Names()...), ", "), t.Probe)
	case t.Within <= 0 || t.Within.D() > runMax:
		return fmt.Errorf("after.within must be greater than 0 and at most %s, got %s", runMax, t.Within)
	case t.Delay < 0 || t.Delay.D() > time.Hour:
		return fmt.Errorf("after.delay must be between 0 and 1h, got %s", t.Delay)
	case t.Times < 0 || t.Times > triggerTimesMax:
		return fmt.Errorf("after.times must be between 0 and %d, got %d", triggerTimesMax, t.Times)
	case t.FixedEnd && !f.Lasts():
		return fmt.Errorf("after.fixed_end cannot be used with %s, which has no duration", f.Kind)
	case f.Stays || f.Kind.has(fromStart) || f.beginsOlder():
		return fmt.Errorf("after cannot be used with a %s that starts with the run or lasts to its end", f.Kind)
	case r.targets != nil && !r.targets.has(selection{nodes: []int{voters + 1}}):
		return fmt.Errorf("after cannot be used with %s, which does not target a single node", f.Kind)
	}
	return nil
}

// firingsMax returns how often the fault may fire.
func (f Fault) firingsMax() int { return max(f.After.Times, 1) }

// endBy shortens the fault so that it is over by end. The trigger's window is shortened first, then
// the fault's duration.
func (f *Fault) endBy(end Duration) {
	if over := f.End() - end; over > 0 && f.After.waits() {
		f.After.Within = max(f.After.Within-over, 0)
	}
	f.For = min(f.For, end-f.At)
}

// Waits reports whether the schedule has a triggered fault.
func (s Schedule) Waits() bool {
	return slices.ContainsFunc(s, func(f Fault) bool { return f.After.waits() })
}

// Watched returns the probes for which the schedule's triggered faults wait. Brokers must report
// these every time they reach them, whereas other probes are reported only once per process.
func (s Schedule) Watched() (names []string) {
	for _, f := range s {
		if f.After.waits() && f.After.Probe != AnyProbe && !slices.Contains(names, f.After.Probe) {
			names = append(names, f.After.Probe)
		}
	}
	return names
}
