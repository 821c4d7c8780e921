// Package shrink reduces a failing plan for as long as it fails with the same kind of violation,
// and finds the fault that decides the outcome. A plan that only has a permitted loss is reduced in
// the same way, for as long as it loses records (see [Goal]).
//
// First, it bisects the time-ordered schedule for the shortest prefix that still fails. The later
// faults are irrelevant. Up to the last fault of that prefix, the run is identical to the original
// one, so the outcome is decided there, possibly long before the violation appears.
//
// Then it removes what the prefix does not need: faults, reassignments, clients, topics, nodes and
// partitions, buggify points, time after the last fault, and parts of each fault's duration. Every
// step is tested with a run, and is kept only if that fails with the same kind of violation. The
// result is minimal in that no single further step succeeds.
package shrink

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"

	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/sim"
)

// RunsMax is the default limit of runs in a search.
const RunsMax = 200

// Search specifies which plan to reduce, and how.
type Search struct {
	// Failing is the result of the run to reduce. It must have a [Goal].
	Failing *result.Result
	// Run runs a plan. It is called from several goroutines in parallel.
	Run func(chaos.Plan) (*result.Result, error)
	// Jobs is how many plans run in parallel. It has no influence on the result.
	Jobs int
	// RunsMax limits the number of runs; 0 is the package's RunsMax.
	RunsMax int
	// Done is called after each run with the smallest plan so far. It may be nil.
	Done func(runs int, left chaos.Plan)
}

// Outcome is the result of a search.
type Outcome struct {
	Goal // what was preserved
	// Plan is the smallest plan that was found, and Result is its result.
	Plan   chaos.Plan
	Result *result.Result
	Sealed Sealed
	Runs   int
	// Whole is set if the plan is minimal. Otherwise the search reached its limit of runs.
	Whole bool
}

// Sealed describes the shortest prefix of the schedule with which the plan still fails. The last
// fault of that prefix decides the outcome.
type Sealed struct {
	// Faults is the number of faults in the prefix, or 0 if the plan fails without any. Of is the
	// number in the entire schedule.
	Faults, Of int
	// By is the prefix's last fault.
	By chaos.Fault
}

// String names the deciding fault.
func (s Sealed) String() string {
	if s.Faults == 0 {
		return fmt.Sprintf("sealed without a fault: with none of the %d it is the same", s.Of)
	}
	return fmt.Sprintf("sealed by fault %d of %d: %s", s.Faults, s.Of, s.By)
}

// Shrink reduces the plan.
func (s *Search) Shrink() (*Outcome, error) {
	goal, ok := GoalOf(s.Failing)
	if !ok {
		return nil, ErrNoViolation
	}
	w := &searchState{Search: s, left: cmp.Or(s.RunsMax, RunsMax)}
	w.Outcome = Outcome{Goal: goal, Plan: s.Failing.Plan, Result: s.Failing}
	if err := w.bisect(); err != nil {
		return nil, err
	}
	for taken := true; taken && w.left > 0; {
		taken = false
		for _, reduction := range reductions {
			yes, err := w.try(reduction)
			if err != nil {
				return nil, err
			}
			taken = taken || yes
		}
		w.Whole = !taken
	}
	w.Whole = w.Whole && w.left > 0
	return &w.Outcome, nil
}

// searchState is a search in progress.
type searchState struct {
	*Search
	Outcome
	left int // remaining runs
}

// bisect finds the shortest failing prefix of the schedule. Invariant: a run with the first
// `enough` faults has failed, and one with the first `short` faults has not.
func (w *searchState) bisect() error {
	plan := w.Plan
	byTime := slices.Clone(plan.Schedule)
	slices.SortStableFunc(byTime, func(a, b chaos.Fault) int { return cmp.Compare(a.At, b.At) })
	prefix := func(n int) chaos.Plan {
		p := plan
		p.Schedule = slices.Clone(byTime[:n])
		return p
	}
	short, enough := -1, len(byTime)
	for first := true; enough-short > 1 && w.left > 0; first = false {
		middle := (short + enough) / 2
		if first {
			// Try the plan without any fault first. That usually passes, and the bisection needs a
			// passing lower bound.
			middle = 0
		}
		found, err := w.first([]chaos.Plan{prefix(middle)})
		if err != nil {
			return err
		}
		if found == 0 {
			enough = middle
		} else {
			short = middle
		}
	}
	w.Sealed = Sealed{Faults: enough, Of: len(byTime)}
	if enough > 0 {
		w.Sealed.By = byTime[enough-1]
	}
	return nil
}

// try applies one reduction for as long as it succeeds.
func (w *searchState) try(reduction reduction) (taken bool, err error) {
	for from := 0; w.left > 0; {
		var plans []chaos.Plan
		for _, p := range reduction(w.Plan) {
			if p.Validate() == nil && w.permits(&w.Plan, &p) {
				plans = append(plans, p)
			}
		}
		if from >= len(plans) {
			return taken, nil
		}
		found, err := w.first(plans[from:])
		if err != nil || found < 0 {
			return taken, err
		}
		// The earlier candidates did not reproduce the failure and probably still won't, so skip
		// them until the next pass over all reductions.
		taken, from = true, from+found
	}
	return taken, nil
}

// first runs the candidate plans until one reaches the goal. It makes that plan the current one and
// returns its index, or returns -1 if none does. Several plans run in parallel, but the earliest one
// in the list wins.
func (w *searchState) first(plans []chaos.Plan) (int, error) {
	for done := 0; done < len(plans) && w.left > 0; {
		batch := plans[done:min(len(plans), done+max(w.Jobs, 1), done+w.left)]
		results := make([]*result.Result, len(batch))
		errs := make([]error, len(batch))
		var all sync.WaitGroup
		for i, p := range batch {
			all.Go(func() { results[i], errs[i] = w.Run(p) })
		}
		all.Wait()
		for i, r := range results {
			w.left--
			w.Runs++
			fails := errs[i] == nil && w.reachedBy(r)
			if fails {
				w.Plan, w.Result = batch[i], r
			}
			if w.Done != nil {
				w.Done(w.Runs, w.Plan)
			}
			if fails {
				return done + i, nil
			}
			if errs[i] != nil && !errors.Is(errs[i], sim.ErrHarness) { // a harness error only rules out this plan
				return -1, errs[i]
			}
		}
		done += len(batch)
	}
	return -1, nil
}
