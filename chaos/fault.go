package chaos

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// A Fault is one entry of a schedule.
type Fault struct {
	At     Duration `json:"at"`              // since the start of the run
	For    Duration `json:"for,omitzero"`    // time until it is undone; zero for instant and permanent faults
	Stays  bool     `json:"stays,omitempty"` // never undone (see downnodes.go)
	Kind   Kind     `json:"kind"`
	Target Selector `json:"target"`
	Params Params   `json:"params,omitzero"`
	// After is optional. If it is set, the fault waits from At until a broker reaches a rare state.
	After Trigger `json:"after,omitzero"`
}

// Lasts reports whether f has a duration or is permanent, as opposed to instant.
func (f Fault) Lasts() bool { return f.For > 0 || f.Stays }

// End returns the latest time at which the fault is undone.
func (f Fault) End() Duration { return f.At + f.After.Within + f.After.Delay + f.For }

// String describes the fault in one line, such as "7.5s isolate leader/t0/1 for 3s (clients=true)".
// A triggered fault has a suffix such as " after truncated".
func (f Fault) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s %s %s", f.At, f.Kind, f.Target)
	if f.For > 0 {
		fmt.Fprintf(&b, " for %s", f.For)
	}
	if f.Stays {
		b.WriteString(" permanently")
	}
	between := " ("
	for _, set := range f.Params.fields() {
		fmt.Fprintf(&b, "%s%s=%v", between, set.name, set.value)
		between = ", "
	}
	if between == ", " {
		b.WriteString(")")
	}
	if t := f.After; t.Probe != "" {
		fmt.Fprintf(&b, " after %s", t.Probe)
		if t.waits() {
			fmt.Fprintf(&b, " within %s, delay %s, times %d", t.Within, t.Delay, f.firingsMax())
		}
		if t.FixedEnd {
			fmt.Fprintf(&b, ", until %s", f.End())
		}
	}
	return b.String()
}

const (
	// stepMax is the largest step of a wall clock.
	stepMax = 366 * 24 * time.Hour
	// faultsMax is the maximum number of faults in a schedule.
	faultsMax = 10_000
)

// check validates the fault for the given cluster.
func (f Fault) check(cluster *Cluster) error {
	r := f.Kind.spec()
	if r == nil {
		return fmt.Errorf("kind must be one of %s, got %q", joinKinds(Kinds()), string(f.Kind))
	}
	if err := r.checkParams(f.Params, cluster); err != nil {
		return err
	}
	if err := f.checkTimes(); err != nil {
		return err
	}
	if err := f.After.check(f, r); err != nil {
		return err
	}
	if cluster.Nodes < r.minNodes {
		return fmt.Errorf("%s needs at least %d nodes; the cluster has %d", f.Kind, r.minNodes, cluster.Nodes)
	}
	c, err := f.Target.parse()
	if err != nil {
		return err
	}
	if f.Stays && (!f.Kind.has(mayStay) || len(c.nodes) != 1) {
		return fmt.Errorf("%s of %s cannot stay: only %s of one node, selected by number, can", f.Kind, f.Target, joinKinds(slices.DeleteFunc(Kinds(), func(k Kind) bool { return !k.has(mayStay) })))
	}
	if r.targets != nil && !r.targets.has(c) {
		return fmt.Errorf("%s: target must be %s", f.Kind, r.targets.description)
	}
	return c.check(f.Target, cluster)
}

func (f Fault) checkTimes() error {
	switch {
	case f.At < 0:
		return fmt.Errorf("at must be at least 0, got %s", f.At)
	case f.Stays && f.For != 0:
		return fmt.Errorf("for must not be set if the fault stays, got %s", f.For)
	case f.Stays:
		return nil
	case f.Kind.has(instant) && f.For != 0:
		return fmt.Errorf("for must not be set, because %s is instantaneous", f.Kind)
	case !f.Kind.has(instant) && f.For <= 0:
		return fmt.Errorf("for must be positive for %s, got %s", f.Kind, f.For)
	}
	return nil
}

// duringFormation reports whether f may strike during cluster formation, and ends early enough for
// the cluster to form and create its topics in the calm phase.
func (f Fault) duringFormation(phases Phases) bool {
	return f.Kind.has(whileForming) && !f.Stays && f.End() <= phases.Calm/2
}
