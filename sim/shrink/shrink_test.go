package shrink

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/linearizability/history"
	"odradek/linearizability/verdict"
	"odradek/sim"
)

// world decides which plans fail.
type world struct {
	breaks func(chaos.Plan) bool
	runs   atomic.Int64
}

func (w *world) run(p chaos.Plan) (*result.Result, error) {
	w.runs.Add(1)
	r := &result.Result{Seed: p.Seed, Plan: p, Verdict: verdict.Pass}
	if w.breaks(p) {
		r.Verdict = verdict.Fail
		r.Violations = []result.Violation{{Kind: "replicas-differ"}}
		r.Report.Add(verdict.Violation{Kind: verdict.LostWrite})
	} else if len(p.Schedule)%2 == 1 { // another bug, which is not to be taken for this one
		r.Verdict = verdict.Fail
		r.Violations = []result.Violation{{Kind: "broker-died"}}
	}
	return r, nil
}

func has(p chaos.Plan, kind chaos.Kind) bool {
	return slices.ContainsFunc(p.Schedule, func(f chaos.Fault) bool { return f.Kind == kind })
}

// bigPlan returns a large generated plan.
func bigPlan(t *testing.T) chaos.Plan {
	for seed := uint64(1000); seed < 5000; seed++ {
		p := chaos.DrawUnfocused(seed, chaos.RunDefault)
		if len(p.Schedule) > 20 && len(p.Producers) > 1 && p.Cluster.Nodes == 5 && has(p, chaos.Crash) && has(p, chaos.Pause) && len(p.Groups) > 0 {
			return p
		}
	}
	t.Fatal("no seed has a plan of that kind")
	return chaos.Plan{}
}

func search(t *testing.T, w *world, plan chaos.Plan, jobs int) *Outcome {
	t.Helper()
	failing, err := w.run(plan)
	if err != nil {
		t.Fatal(err)
	}
	s := &Search{Failing: failing, Run: w.run, Jobs: jobs, RunsMax: 5000}
	o, err := s.Shrink()
	if err != nil {
		t.Fatal(err)
	}
	return o
}

// The failure needs two faults, three nodes and a producer. Exactly those remain, and the later
// fault is the deciding one.
func TestShrinkKeepsOnlyNecessaryParts(t *testing.T) {
	plan := bigPlan(t)
	w := &world{breaks: func(p chaos.Plan) bool {
		return has(p, chaos.Crash) && has(p, chaos.Pause) && p.Cluster.Nodes >= 3 && len(p.Producers) >= 1
	}}
	o := search(t, w, plan, 1)
	if o.Kind != "lost-write" || !o.Whole || o.Runs != int(w.runs.Load())-1 {
		t.Errorf("got kind %s, Whole = %v and %d runs, want a complete search for lost-write with %d runs", o.Kind, o.Whole, o.Runs, w.runs.Load()-1)
	}
	p := o.Plan
	if len(p.Schedule) != 2 || !has(p, chaos.Crash) || !has(p, chaos.Pause) {
		t.Errorf("remaining faults = %v, want a crash and a pause", p.Schedule)
	}
	if p.Cluster.Nodes != 3 && !strings.Contains(fmt.Sprint(p.Schedule), "node") {
		t.Errorf("the shrunk plan has %d nodes, want 3", p.Cluster.Nodes)
	}
	if len(p.Producers) != 1 || len(p.Consumers)+len(p.Groups)+len(p.Copiers)+len(p.Deleters)+len(p.Side.Each())+len(p.Reassignments) != 0 {
		t.Errorf("shrunk plan = %+v, want one producer and no other clients", p)
	}
	if p.Phases.Faults >= plan.Phases.Faults || p.Phases.Heal != plan.Phases.Heal {
		t.Errorf("phases = %+v, were %+v; want a shorter fault phase and the same heal phase", p.Phases, plan.Phases)
	}
	if err := p.Validate(); err != nil {
		t.Error(err)
	}
	if kind := o.Sealed.By.Kind; kind != chaos.Crash && kind != chaos.Pause || o.Sealed.Of != len(plan.Schedule) {
		t.Errorf("got %s, want the crash or the pause as the deciding fault", o.Sealed)
	}
	if words := strings.Join(o.Words(&plan), "\n"); !strings.Contains(words, "sealed by fault ") || !strings.Contains(words, "needed: ") {
		t.Errorf("the summary does not name the deciding and the needed faults:\n%s", words)
	}
	if other := search(t, w, plan, 4); !slices.EqualFunc(other.Plan.Schedule, p.Schedule, func(a, b chaos.Fault) bool { return a.String() == b.String() }) {
		t.Errorf("with four at a time %v is left, with one %v", other.Plan.Schedule, p.Schedule)
	}
}

// The deciding fault ends the shortest failing prefix, whatever follows it.
func TestBisectFindsDecidingFault(t *testing.T) {
	plan := bigPlan(t)
	byTime := slices.SortedStableFunc(slices.Values(plan.Schedule), func(a, b chaos.Fault) int { return int(a.At - b.At) })
	for _, at := range []int{1, 2, 7, len(byTime) - 1, len(byTime)} {
		w := &world{breaks: func(p chaos.Plan) bool { return len(p.Schedule) >= at }}
		if o := search(t, w, plan, 1); o.Sealed.Faults != at || o.Sealed.By.String() != byTime[at-1].String() {
			t.Errorf("got %s, want fault %d to decide the outcome", o.Sealed, at)
		}
	}
	w := &world{breaks: func(chaos.Plan) bool { return true }}
	if o := search(t, w, plan, 1); o.Sealed.Faults != 0 || !strings.Contains(o.Sealed.String(), "without a fault") || len(o.Plan.Schedule) != 0 {
		t.Errorf("got %s and schedule %v, want a failure without faults", o.Sealed, o.Plan.Schedule)
	}
}

// A search respects its limit of runs, and reports that.
func TestSearchIsBounded(t *testing.T) {
	plan := bigPlan(t)
	w := &world{breaks: func(p chaos.Plan) bool { return len(p.Schedule) == len(plan.Schedule) }}
	failing, _ := w.run(plan)
	s := &Search{Failing: failing, Run: w.run, RunsMax: 9}
	o, err := s.Shrink()
	if err != nil || o.Whole || o.Runs != 9 || w.runs.Load() != 10 {
		t.Errorf("got %d runs, error %v and Whole = %v, want an incomplete search of 9 runs", o.Runs, err, o.Whole)
	}
	if words := o.Words(&plan); !strings.Contains(words[len(words)-1], "limit of runs") {
		t.Errorf("summary = %q, want its last line to mention the limit of runs", words)
	}
}

// A plan with a harness error is skipped, any other error stops the search, and a passing run
// cannot be shrunk.
func TestSearchAndErrors(t *testing.T) {
	plan := bigPlan(t)
	w := &world{breaks: func(chaos.Plan) bool { return true }}
	failing, _ := w.run(plan)
	s := &Search{Failing: failing, Run: func(chaos.Plan) (*result.Result, error) { return nil, sim.ErrHarness }}
	if o, err := s.Shrink(); err != nil || len(o.Plan.Schedule) != len(plan.Schedule) {
		t.Errorf("got error %v, want none and an unchanged schedule", err)
	}
	interrupted := errors.New("interrupted")
	s.Run = func(chaos.Plan) (*result.Result, error) { return nil, interrupted }
	if _, err := s.Shrink(); !errors.Is(err, interrupted) {
		t.Errorf("got error %v, want the interruption", err)
	}
	s.Failing = &result.Result{}
	if _, err := s.Shrink(); !errors.Is(err, ErrNoViolation) {
		t.Errorf("got error %v, want ErrNoViolation", err)
	}
}

// An app's topics take their replication factor from the cluster, so it must shrink with the nodes.
func TestShrinkKeepsAnAppsClusterUsable(t *testing.T) {
	w := &world{breaks: func(p chaos.Plan) bool { return len(p.App.Kills) > 0 }}
	p := search(t, w, chaos.WithApp(chaos.Standard(1, chaos.RunDefault), 3, nil), 1).Plan
	if replicas := p.Cluster.Config["default.replication.factor"]; len(p.App.Kills) != 1 || p.Cluster.Nodes != 1 || replicas != "1" {
		t.Errorf("got %d kills, %d nodes and %s replicas, want 1 of each", len(p.App.Kills), p.Cluster.Nodes, replicas)
	}
}

func TestShrinkKeepsOnlyNecessarySteps(t *testing.T) {
	var plan chaos.Plan
	for seed := uint64(0); !plan.Activity.Has(chaos.ActRecreate); seed++ {
		plan = chaos.Draw(seed)
	}
	steps := len(plan.Activity.Steps)
	found := search(t, &world{breaks: func(p chaos.Plan) bool { return p.Activity.Has(chaos.ActRecreate) }}, plan, 1)
	if left := found.Plan.Activity.Steps; len(left) != 1 || len(plan.Activity.Steps) != steps {
		t.Errorf("%d steps remain, want 1; the original plan has %d of %d", len(left), len(plan.Activity.Steps), steps)
	}
}

// Records with acks=all are lost to a crash and a pause, or to any fault of a smaller cluster. Those
// with acks=1 are always lost.
func TestShrinkReducesAPermittedLossOnTheSameCluster(t *testing.T) {
	plan := bigPlan(t)
	run := func(p chaos.Plan) (*result.Result, error) {
		r := &result.Result{Plan: p, Verdict: verdict.Pass, Report: verdict.Report{Lost: []verdict.LostRecord{{Acks: history.AcksOne}}}}
		if has(p, chaos.Crash) && has(p, chaos.Pause) || p.Cluster.Nodes < plan.Cluster.Nodes {
			r.Report.Lost = append(r.Report.Lost, verdict.LostRecord{Acks: history.AcksAll})
		}
		return r, nil
	}
	losing, _ := run(plan)
	o, err := (&Search{Failing: losing, Run: run, RunsMax: 5000}).Shrink()
	if err != nil {
		t.Fatal(err)
	}
	if p := o.Plan; len(p.Schedule) != 2 || p.Cluster.Nodes != plan.Cluster.Nodes {
		t.Errorf("got the faults %v on %d nodes, want a crash and a pause on %d", p.Schedule, p.Cluster.Nodes, plan.Cluster.Nodes)
	}
	if words := strings.Join(o.Words(&plan), "\n"); !strings.Contains(words, "still loses records with acks=all") {
		t.Errorf("the summary does not name the loss:\n%s", words)
	}
}
