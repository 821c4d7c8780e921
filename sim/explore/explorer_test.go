package explore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"testing"
	"time"

	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/linearizability/verdict"
	"odradek/sim"
	"odradek/sim/guest"
)

// world replaces sim.Run: a simulation reaches one probe for each kind of fault in its schedule,
// and fails if it has two particular kinds.
func world(o sim.Options) (*result.Result, error) {
	kinds := map[chaos.Kind]bool{}
	for _, f := range o.Plan.Schedule {
		if !kinds[f.Kind] {
			kinds[f.Kind] = true
			o.Recording.Probes = append(o.Recording.Probes, sim.Account{At: time.Second, Line: guest.Line{Point: string(f.Kind)}})
		}
	}
	if o.Plan.Seed == 5 {
		return nil, errors.New("no outcome")
	}
	r := &result.Result{Seed: o.Plan.Seed, Plan: o.Plan, Verdict: verdict.Pass}
	if kinds[chaos.OldDisk] && kinds[chaos.Ring] {
		r.Verdict = verdict.Fail
	}
	return r, nil
}

// explored runs an exploration of world, and returns one line per simulation.
func explored(t *testing.T, first uint64, jobs int) (lines []string, explorer *Explorer, universes []Universe) {
	x := Exploration{First: first, Draw: chaos.Draw, Universes: 60, Jobs: jobs, Run: world, Done: func(o Outcome) bool {
		var plan bytes.Buffer
		if err := chaos.WritePlan(&plan, o.Universe.Plan); err != nil {
			t.Error(err)
		}
		universes = append(universes, o.Universe)
		lines = append(lines, fmt.Sprint(o.Universe.Number, o.Universe.Origin(), plan.String(), o.News, o.Err))
		return true
	}}
	return lines, x.Explore(context.Background()), universes
}

// An exploration depends only on the first seed, not on the number of jobs or the order in which
// they finish.
func TestExplorationIsDeterministic(t *testing.T) {
	one, explorer, universes := explored(t, 1, 1)
	for _, jobs := range []int{1, 3, 8} {
		if again, _, _ := explored(t, 1, jobs); !slices.Equal(one, again) {
			t.Errorf("%d jobs explore other plans than one job does", jobs)
		}
	}
	if other, _, _ := explored(t, 2, 1); slices.Equal(one, other) {
		t.Error("another first seed explores the same")
	}
	drawn := 0
	for i, u := range universes {
		seed := uint64(i + 1)
		if u.Number != i+1 || u.Plan.Seed != seed {
			t.Errorf("simulation %d with seed %d is at position %d, want all three equal", u.Number, u.Plan.Seed, i+1)
		}
		if u.Parent > 0 {
			continue
		}
		drawn++
		if !reflect.DeepEqual(u.Plan, chaos.Gather(chaos.Draw(seed))) {
			t.Errorf("simulation %d does not have the plan of seed %d", u.Number, seed)
		}
	}
	if drawn < Generation || drawn > 45 || explorer.States() == 0 || explorer.Corpus() == 0 {
		t.Errorf("%d of 60 plans were generated, with %d states and %d plans in the corpus; want both generated and mutated plans", drawn, explorer.States(), explorer.Corpus())
	}
}

// Nothing runs after Done returns false, or after ctx is done.
func TestExplorationEnds(t *testing.T) {
	runs := 0
	x := Exploration{First: 1, Draw: chaos.Draw, Universes: 60, Jobs: 1}
	x.Run = func(o sim.Options) (*result.Result, error) { runs++; return world(o) }
	x.Done = func(o Outcome) bool { return o.Universe.Number < 11 }
	x.Explore(context.Background())
	if runs != 11 {
		t.Errorf("%d simulations ran, want 11", runs)
	}
	ctx, cancel := context.WithCancel(context.Background())
	runs = 0
	x.Done = func(o Outcome) bool { cancel(); return true }
	if x.Explore(ctx); runs != 1 {
		t.Errorf("%d simulations ran, want 1", runs)
	}
}

// Outcomes are delivered in order, regardless of which finishes first.
func TestOutcomesAreInOrder(t *testing.T) {
	var mu sync.Mutex
	ended := map[uint64]bool{}
	cond := sync.NewCond(&mu)
	var order []int
	x := Exploration{First: 1, Draw: chaos.Draw, Universes: 4, Jobs: 2, Done: func(o Outcome) bool { order = append(order, o.Universe.Number); return true }}
	x.Run = func(o sim.Options) (*result.Result, error) {
		mu.Lock()
		defer mu.Unlock()
		for o.Plan.Seed == 1 && !ended[2] { // the second ends before the first
			cond.Wait()
		}
		ended[o.Plan.Seed] = true
		cond.Broadcast()
		return world(o)
	}
	x.Explore(context.Background())
	if !slices.Equal(order, []int{1, 2, 3, 4}) {
		t.Errorf("got outcomes in order %v, want 1 to 4", order)
	}
}

// A passing plan with a new feature is kept, and plans with rare features are chosen most often.
func TestCorpus(t *testing.T) {
	e := New(1, chaos.Draw)
	take := func(number int, failed bool, summary ...string) []string {
		return e.Take(&Universe{Number: number, Plan: chaos.Draw(uint64(number))}, summary, failed)
	}
	if news := take(1, false, "a", "b"); !slices.Equal(news, []string{"a", "b"}) {
		t.Errorf("got new features %v, want a and b", news)
	}
	if news := take(2, false, "a", "b"); news != nil || e.Corpus() != 1 {
		t.Errorf("got new features %v, want none and an unchanged corpus", news)
	}
	if news := take(3, true, "a", "c"); !slices.Equal(news, []string{"c"}) || e.Corpus() != 1 || e.States() != 3 {
		t.Errorf("a failing simulation gave the new states %v and %d plans in the corpus, want [c] and 1", news, e.Corpus())
	}
	take(4, false, "a", "d")
	picked := map[int]int{}
	for range 1000 {
		picked[e.corpus.pick(e.r).number]++
	}
	if common, rare := picked[1], picked[4]; rare < 2*common || common == 0 {
		t.Errorf("pick counts = %v, want plan 4 at least twice as often as plan 1", picked)
	}
	for range 9 {
		e.corpus.members[1].children++
	}
	if e.corpus.energy(e.corpus.members[1]) >= e.corpus.energy(e.corpus.members[0]) {
		t.Error("who had ten children is still ahead")
	}
}

func TestOrigin(t *testing.T) {
	drawn, mutated := Universe{Number: 3, Plan: chaos.Plan{Seed: 9}}, Universe{Number: 4, Plan: chaos.Plan{Seed: 10}, Parent: 3}
	if words := drawn.Origin() + "; " + mutated.Origin(); words != "drawn from seed 9; drawn from seed 10, with faults of 3" {
		t.Errorf("origins = %q, want seed 9, and seed 10 with the faults of 3", words)
	}
}
