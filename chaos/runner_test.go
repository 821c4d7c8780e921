package chaos

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// fakeTarget records which faults are active, and how often each node was stopped and started.
type fakeTarget struct {
	lacks  Kind
	leader int // 0: none
	active map[int]Act
	up     []bool // by node
	log    []string
}

func newFake(nodes int) *fakeTarget {
	f := &fakeTarget{active: map[int]Act{}, up: make([]bool, nodes+1)}
	for i := range f.up {
		f.up[i] = true
	}
	return f
}

func (f *fakeTarget) ReportsProbes()                 {}
func (f *fakeTarget) Supports(k Kind) bool           { return k != f.lacks }
func (f *fakeTarget) Leader(string, int) (int, bool) { return f.leader, f.leader > 0 }
func (f *fakeTarget) Controller() (int, bool)        { return 2, true }

func (f *fakeTarget) Apply(a Act) error {
	f.log = append(f.log, fmt.Sprintf("apply %d %v", a.Index, a.Nodes))
	if a.Fault.Lasts() {
		f.active[a.Index] = a
	}
	if a.Fault.Kind.TakesProcess() {
		for _, n := range a.Nodes {
			f.up[n] = false
		}
	}
	return nil
}

func (f *fakeTarget) Undo(a Act) error {
	f.log = append(f.log, fmt.Sprintf("undo %d %v", a.Index, a.Nodes))
	if _, ok := f.active[a.Index]; !ok {
		return errors.New("undone without being applied")
	}
	delete(f.active, a.Index)
	if a.Fault.Kind.TakesProcess() {
		for _, n := range a.Nodes {
			f.up[n] = true
		}
	}
	if a.Fault.Kind == CrashAtCall {
		return fmt.Errorf("%w: call %d", ErrNeverFired, a.Fault.Params.Call)
	}
	return nil
}

func runAll(t *testing.T, r *Runner) []Outcome {
	t.Helper()
	var out []Outcome
	for {
		at, ok := r.Next()
		if !ok {
			return out
		}
		o, err := r.Step()
		if err != nil {
			t.Fatal(err)
		}
		if o.At != at {
			t.Fatalf("Next said %s, Step was of %s", at, o.At)
		}
		out = append(out, o)
	}
}

func TestRunnerExecutesStepsInOrder(t *testing.T) {
	s := Schedule{
		{At: seconds(10), For: seconds(2), Kind: Isolate, Target: LeaderOf("t0", 0)},
		{At: seconds(5), For: seconds(5), Kind: Pause, Target: ActiveController},
		{At: seconds(6), Kind: Reset, Target: Everyone},
	}
	f := newFake(3)
	f.leader = 3
	r, err := NewRunner(s, 3, f)
	if err != nil {
		t.Fatal(err)
	}
	runAll(t, r)
	want := []string{"apply 1 [2]", "apply 2 [1 2 3]", "undo 1 [2]", "apply 0 [3]", "undo 0 [3]"}
	if !slices.Equal(f.log, want) {
		t.Errorf("got %q, want %q", f.log, want)
	}
}

func TestRunnerResolvesARoleOnlyOnce(t *testing.T) {
	s := Schedule{{At: 1, For: 2, Kind: Crash, Target: LeaderOf("t0", 0)}}
	f := newFake(3)
	f.leader = 3
	r, _ := NewRunner(s, 3, f)
	if _, err := r.Step(); err != nil {
		t.Fatal(err)
	}
	f.leader = 1
	if _, err := r.Step(); err != nil {
		t.Fatal(err)
	}
	if want := []string{"apply 0 [3]", "undo 0 [3]"}; !slices.Equal(f.log, want) {
		t.Errorf("got %q, want %q", f.log, want)
	}
}

func TestRunnerReportsStepsWithoutEffect(t *testing.T) {
	s := Schedule{
		{At: 1, For: 2, Kind: Crash, Target: LeaderOf("t0", 0)},
		{At: 2, For: 2, Kind: CrashAtCall, Target: Node(1), Params: Params{Call: 9}},
	}
	r, _ := NewRunner(s, 3, newFake(3))
	out := runAll(t, r)
	var notes []string
	for _, o := range out {
		notes = append(notes, o.Note)
	}
	want := []string{"no node had the role leader/t0/0", "", "was not applied", "the armed crash was not reached: call 9"}
	if !slices.Equal(notes, want) {
		t.Errorf("got %q, want %q", notes, want)
	}
}

func TestRunnerKeepsANodeDownWhileAnyFaultHoldsIt(t *testing.T) {
	s := Schedule{
		{At: 1, For: 9, Kind: Crash, Target: Everyone},
		{At: 2, For: 2, Kind: PowerLoss, Target: Node(2)},
	}
	f := newFake(3)
	r, _ := NewRunner(s, 3, f)
	runAll(t, r)
	want := []string{"apply 0 [1 2 3]", "apply 1 [2]", "undo 1 []", "undo 0 [1 2 3]"}
	if !slices.Equal(f.log, want) {
		t.Errorf("got %q, want %q", f.log, want)
	}
}

func TestRunnerRejectsUnsupportedKinds(t *testing.T) {
	f := newFake(3)
	f.lacks = Pause
	_, err := NewRunner(Schedule{{At: 1, For: 1, Kind: Pause, Target: Node(1)}}, 3, f)
	if !errors.Is(err, ErrUnsupported) || !strings.Contains(err.Error(), "pause") {
		t.Errorf("got error %v, want ErrUnsupported for pause", err)
	}
}

func TestRunnerReportsTheTargetsErrors(t *testing.T) {
	f := newFake(3)
	f.leader = 7
	r, _ := NewRunner(Schedule{{At: 1, For: 1, Kind: Pause, Target: LeaderOf("t0", 0)}}, 3, f)
	if _, err := r.Step(); err == nil || !strings.Contains(err.Error(), "node 7 of 3") {
		t.Errorf("got error %v, want one about node 7", err)
	}
}

func TestHealUndoesAllButPermanentFaults(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p := Draw(rapid.Uint64Max(2000).Draw(t, "seed"))
		f := newFake(p.Cluster.Nodes)
		f.leader = rapid.IntRange(0, p.Cluster.Nodes).Draw(t, "leader")
		if p.Cluster.Nodes < 2 {
			return
		}
		r, err := NewRunner(p.Schedule, p.Cluster.Nodes, f)
		if err != nil {
			t.Fatal(err)
		}
		for range rapid.IntRange(0, 2*len(p.Schedule)).Draw(t, "steps") {
			if _, ok := r.Next(); !ok {
				break
			}
			if _, err := r.Step(); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := r.Heal(p.Phases.FaultsEnd()); err != nil {
			t.Fatal(err)
		}
		for _, act := range f.active {
			if !act.Fault.Stays {
				t.Fatalf("still active after healing: %v", act)
			}
		}
		for n, up := range f.up {
			if !up && !slices.Contains(p.Left(), n) {
				t.Fatalf("node %d is still down after the schedule", n)
			}
		}
		if _, ok := r.Next(); ok {
			t.Fatal("steps are left after healing")
		}
	})
}

func TestWithoutRemovesFaultsByIndex(t *testing.T) {
	s := Schedule{{At: 1}, {At: 2}, {At: 3}}
	if got := s.Without(1); !reflect.DeepEqual(got, Schedule{{At: 1}, {At: 3}}) {
		t.Errorf("got %v, want the first and third fault", got)
	}
}

// stoppable is a target that can only stop and start processes.
type stoppable struct{ calls []string }

func (s *stoppable) Kill(Act) error  { s.calls = append(s.calls, "kill"); return nil }
func (s *stoppable) Stop(Act) error  { s.calls = append(s.calls, "stop"); return nil }
func (s *stoppable) Start(Act) error { s.calls = append(s.calls, "start"); return nil }

// The interfaces that a target implements determine the faults that it supports. An unsupported or
// unknown kind is an error, never a no-op.
func TestTargetsSupportOnlyTheKindsTheyImplement(t *testing.T) {
	var s stoppable
	for _, kind := range append(Kinds(), "nonsense", "") {
		act := Act{Fault: Fault{Kind: kind}}
		begun, ended := Apply(&s, act), Undo(&s, act)
		if can := kind == Crash || kind == Stop || kind == LateStart; can != Supports(&s, kind) || can != (begun == nil) || can != (ended == nil) {
			t.Errorf("%s: Apply returned %v and Undo %v, want supported=%v", kind, begun, ended, can)
		} else if !can && !errors.Is(begun, ErrUnsupported) {
			t.Errorf("%s: got error %v, want ErrUnsupported", kind, begun)
		}
	}
	if want := []string{"kill", "start", "stop", "start", "kill", "start"}; !slices.Equal(s.calls, want) {
		t.Errorf("got calls %v, want %v", s.calls, want)
	}
}

func TestFirstLeaderIsTheSameNodeInEveryFault(t *testing.T) {
	const first = Selector("first-leader/t0/0")
	s := Schedule{
		{At: 1, Kind: Reset, Target: first}, {At: 2, Kind: Reset, Target: Node(1)},
		{At: 3, Kind: Reset, Target: first}, {At: 4, Kind: Reset, Target: LeaderOf("t0", 0)}, {At: 5, Kind: Reset, Target: first},
	}
	f := newFake(3)
	r, _ := NewRunner(s, 3, f)
	for _, f.leader = range []int{0, 3, 2, 2, 0} { // The partition has no leader at the first fault.
		if _, err := r.Step(); err != nil {
			t.Fatal(err)
		}
	}
	if want := []string{"apply 1 [1]", "apply 2 [3]", "apply 3 [2]", "apply 4 [3]"}; !slices.Equal(f.log, want) {
		t.Errorf("got %q, want %q", f.log, want)
	}
}
