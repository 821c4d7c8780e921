package chaos

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// A triggered fault hits the node that reached its state, within its window, one instance at a
// time, and at most the given number of times.
func TestRunnerFiresTriggeredFaults(t *testing.T) {
	type state struct {
		at    float64
		node  int
		probe string
		again bool
	}
	waits := func(target Selector, after Trigger) Fault {
		return Fault{At: seconds(5), For: seconds(2), Kind: Crash, Target: target, After: after}
	}
	for _, c := range []struct {
		name   string
		fault  Fault
		states []state
		want   []string // steps
	}{
		{"within its time", waits(Everyone, Trigger{Probe: "truncated", Within: seconds(5)}),
			[]state{{4.9, 1, "truncated", false}, {6, 2, "truncated", true}, {10.1, 3, "truncated", false}}, []string{"6s crash [2]", "8s end [2]"}},
		{"its own state", waits(Everyone, Trigger{Probe: "truncated", Within: seconds(5)}),
			[]state{{6, 1, "isr-of-one", false}, {7, 3, "truncated", false}}, []string{"7s crash [3]", "9s end [3]"}},
		{"on its own node", waits(Node(3), Trigger{Probe: "truncated", Within: seconds(5), Delay: seconds(0.5)}),
			[]state{{6, 1, "truncated", false}, {7, 3, "truncated", false}}, []string{"7.5s crash [3]", "9.5s end [3]"}},
		{"with a fixed end", waits(Everyone, Trigger{Probe: "truncated", Within: seconds(5), Delay: seconds(0.5), FixedEnd: true}),
			[]state{{6, 1, "truncated", false}}, []string{"6.5s crash [1]", "12.5s end [1]"}},
		{"with a role", waits(ActiveController, Trigger{Probe: "truncated", Within: seconds(5)}), // the fake's controller is node 2
			[]state{{6, 1, "truncated", false}, {7, 2, "truncated", false}}, []string{"7s crash [2]", "9s end [2]"}},
		{"one at a time, and twice", waits(Everyone, Trigger{Probe: "truncated", Within: seconds(9), Times: 2}),
			[]state{{6, 1, "truncated", false}, {7, 2, "truncated", false}, {9, 3, "truncated", false}, {12, 1, "truncated", false}},
			[]string{"6s crash [1]", "8s end [1]", "9s crash [3]", "11s end [3]"}},
		{"any, when a process first reaches it", waits(Everyone, Trigger{Probe: AnyProbe, Within: seconds(5)}),
			[]state{{6, 1, "truncated", true}, {7, 2, "isr-of-one", false}}, []string{"7s crash [2]", "9s end [2]"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r, err := NewRunner(Schedule{c.fault}, 3, newFake(3))
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			stepUntil := func(end Duration) {
				for at, some := r.Next(); some && at <= end; at, some = r.Next() {
					o, err := r.Step()
					if err != nil || o.At != at {
						t.Fatalf("got error %v and a step at %s, want a step at %s", err, o.At, at)
					}
					verb := string(o.Fault.Kind)
					if o.Undo {
						verb = "end"
					}
					got = append(got, fmt.Sprintf("%s %s %v", o.At, verb, o.Nodes))
				}
			}
			for _, s := range c.states {
				at := seconds(s.at)
				stepUntil(at)
				r.Reached(at, s.node, s.probe, s.again)
			}
			stepUntil(seconds(30))
			if !slices.Equal(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
			if _, err := r.Heal(seconds(30)); err != nil || r.Reached(seconds(6), 1, c.fault.After.Probe, false) {
				t.Errorf("a fault was triggered after healing, or Heal failed: %v", err)
			}
		})
	}
}

// The fault that a report shows names the node and the probe.
func TestTriggeredFaultNamesItsNodeAndProbe(t *testing.T) {
	r, err := NewRunner(Schedule{{At: seconds(5), For: seconds(2), Kind: Pause, Target: Everyone, After: Trigger{Probe: AnyProbe, Within: seconds(5)}}}, 3, newFake(3))
	if err != nil {
		t.Fatal(err)
	}
	r.Reached(seconds(6), 2, "truncated", false)
	o, err := r.Step()
	if got, want := o.Fault.String(), "6s pause node/2 for 2s after truncated"; got != want || err != nil {
		t.Errorf("got %q, want %q (error %v)", got, want, err)
	}
}

// If the nodes do not report their states, a triggered fault would silently never fire.
func TestRunnerRejectsTriggersWithoutAProbeReporter(t *testing.T) {
	s := Schedule{{At: 1, For: 1, Kind: Crash, Target: Everyone, After: Trigger{Probe: AnyProbe, Within: 1}}}
	_, err := NewRunner(s, 3, struct{ Target }{newFake(3)})
	if !errors.Is(err, ErrUnsupported) || !strings.Contains(err.Error(), "triggered by a broker state") {
		t.Errorf("got error %v, want ErrUnsupported for triggered faults", err)
	}
}

// About a third of the seeds have triggered faults, of every intended kind, and none weakens a
// guarantee.
func TestSeedsIncludeTriggeredFaults(t *testing.T) {
	const seeds = 400
	plans, kinds, probes := 0, map[Kind]int{}, map[string]int{}
	for seed := range uint64(seeds) {
		p := planOf(seed)
		if !p.Schedule.Waits() {
			continue
		}
		plans++
		without := p
		without.Schedule = slices.DeleteFunc(slices.Clone(p.Schedule), func(f Fault) bool { return f.After.waits() })
		if !reflect.DeepEqual(p.Promises(), without.Promises()) {
			t.Errorf("seed %d promises %+v, and %+v without faults that follow states", seed, p.Promises(), without.Promises())
		}
		for _, f := range p.Schedule {
			if f.After.waits() {
				kinds[f.Kind]++
				probes[f.After.Probe]++
			}
		}
	}
	if plans < seeds/5 || plans > seeds*2/5 {
		t.Errorf("%d of %d plans have triggered faults, want one to two fifths", plans, seeds)
	}
	for _, each := range triggeredKinds {
		if kinds[each.value] < 10 {
			t.Errorf("%s is triggered in %d faults, want at least 10", each.value, kinds[each.value])
		}
	}
	for seed := range uint64(30) { // only tiered plans reach some states
		for _, f := range DrawTiered(seed, RunDefault).Schedule {
			if f.After.waits() {
				probes[f.After.Probe]++
			}
		}
	}
	for _, p := range append([]Probe{{Name: AnyProbe}}, Probes...) {
		if probes[p.Name] == 0 {
			t.Errorf("no fault waits for %s", p.Name)
		}
	}
}

// A mutation may put a fault near the end of the fault phase, which it must not outlast.
func TestTriggerWindowEndsWithTheFaultPhase(t *testing.T) {
	for _, c := range []struct {
		at, within, length   float64
		wantWithin, wantLast float64
	}{
		{10, 5, 2, 5, 2}, {10, 20, 2, 8, 2}, {19, 5, 4, 0, 1},
	} {
		f := Fault{At: seconds(c.at), For: seconds(c.length), After: Trigger{Probe: AnyProbe, Within: seconds(c.within)}}
		f.endBy(seconds(20))
		if f.After.Within != seconds(c.wantWithin) || f.For != seconds(c.wantLast) {
			t.Errorf("case %+v: got %s, want within %vs and a duration of %vs", c, f, c.wantWithin, c.wantLast)
		}
	}
}
