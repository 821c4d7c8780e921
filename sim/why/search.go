// Package why finds the moments at which a failure became likely.
//
// A branch replays a failing run up to a moment, and continues with other randomness. The share of
// branches that fail, as a function of that moment, is a curve that ends at 1. Where it rises,
// something happened that the failure depends on.
//
// Each sample of the curve costs a simulation, and the samples are noisy, so a plain bisection would
// be misled by a single unlucky branch. The search instead keeps a probability distribution for the
// position of a step, and samples at its median (probabilistic bisection; Horstein, 1963). It
// reports a rise only if the branches on its two sides differ significantly.
//
// This package runs no simulation itself. Package explain connects it to the simulator.
package why

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"odradek/broker/base/binomial"
)

// Limits on the number of branches in a search.
const (
	RunsDefault = 80
	RunsMin     = 20 // fewer cannot narrow down even a clean step
	RunsMax     = 100_000
)

// HighShare is the share from which a failure counts as determined.
const HighShare = 0.75

const (
	// roundRuns is how many branches start at a moment before the search chooses the next one. It is
	// constant, so that the result does not depend on the number of jobs.
	roundRuns = 4
	// confirmRunsMin and confirmRunsMax bound the branches on each side of a rise.
	confirmRunsMin = 8
	confirmRunsMax = 16
	// startRuns is how many branches must confirm that the share is high from the start.
	startRuns = 16
	// narrowRounds is how many rounds may narrow down one rise, unless there are many runs. Over a
	// slope, the search would otherwise never settle.
	narrowRounds = 14
	// significance is the largest p-value of a rise. It is strict because the search compares many
	// pairs of moments, and chooses them by their results.
	significance = 0.005
	// sideRiseMin is the difference between two shares from which the search looks between them.
	sideRiseMin = 0.25
	// momentShare is the longest fraction of the searched time that counts as one moment.
	momentShare = 0.04
)

// An Outcome is how a branch ended.
type Outcome int

// The outcomes of a branch.
const (
	Passed      Outcome = iota // without a violation
	Failed                     // with the violation that is being explained
	FailedOther                // only with other violations
	Incomplete                 // without a result, so it is not counted
)

// A Search specifies a failing run, and how to run its branches.
type Search struct {
	// End is a time from which all branches fail, because the violation has occurred.
	End time.Duration
	// Marks are the times at which a rise is most plausible: those at which faults start. The search
	// can isolate the millisecond of a mark, and is coarser elsewhere.
	Marks []time.Duration
	// Run runs a branch. The branches of a moment are numbered from 1. It is called from several
	// goroutines, and an error ends the search.
	Run  func(at time.Duration, number int) (Outcome, error)
	Runs int // the maximum number of branches
	Jobs int // how many branches run in parallel; it has no influence on the result
}

// errBudget ends a search that has used all its runs.
var errBudget = errors.New("no runs are left")

// CheckRuns validates the maximum number of branches.
func CheckRuns(runs int) error {
	if runs < RunsMin || runs > RunsMax {
		return fmt.Errorf("must be between %d and %d, got %d", RunsMin, RunsMax, runs)
	}
	return nil
}

// Curve samples the share of failing branches where that is most informative.
func (s Search) Curve() (*Curve, error) {
	if err := CheckRuns(s.Runs); err != nil {
		return nil, fmt.Errorf("the number of runs %w", err)
	}
	state := &searchState{Search: s, grid: newGrid(s.End, s.Marks)}
	state.points = make([]Point, len(state.grid.times))
	for i, at := range state.grid.times {
		state.points[i].At = at
	}
	err := state.search()
	if err != nil && !errors.Is(err, errBudget) {
		return nil, err
	}
	curve := &state.curve
	curve.End, curve.OutOfRuns = s.End, err != nil
	curve.Points = slices.DeleteFunc(state.points, func(p Point) bool { return p.Runs == 0 })
	slices.SortFunc(curve.Rises, func(a, b Rise) int { return cmp.Compare(a.Before.At, b.Before.At) })
	return curve, nil
}

// searchState is a search in progress.
type searchState struct {
	Search
	grid   grid
	points []Point // one for each time of the grid
	curve  Curve
}

func (s *searchState) search() error {
	start := &s.points[0]
	for start.started == 0 || start.started < startRuns && start.Share() >= HighShare {
		if err := s.sample(0); err != nil {
			return err
		}
	}
	if start.Share() >= HighShare {
		return nil
	}
	return s.findRises(0, len(s.points)-1)
}

// findRises finds the most pronounced rise between two points, and then any others on both sides.
func (s *searchState) findRises(first, last int) error {
	if first == last {
		return nil
	}
	before, after, found, err := s.findRise(first, last)
	if err != nil {
		return err
	}
	if found {
		s.curve.Rises = append(s.curve.Rises, Rise{Before: s.points[before], After: s.points[after]})
	} else {
		s.curve.rejected = true
	}
	if after < last && s.levelAt(last) >= s.levelAt(after)+sideRiseMin {
		if err := s.findRises(after, last); err != nil {
			return err
		}
	}
	if before > first && s.levelAt(before) >= s.levelAt(first)+sideRiseMin {
		return s.findRises(first, before)
	}
	return nil
}

// levelAt returns the share at a point. At the end, it is known without any branch.
func (s *searchState) levelAt(i int) float64 {
	if i == len(s.points)-1 {
		return 1
	}
	return s.points[i].Share()
}

// findRise narrows down one rise, and tests it. Each round of the test can also move the rise, if
// its branches contradict the earlier ones.
func (s *searchState) findRise(first, last int) (before, after int, found bool, err error) {
	for rounds := 0; ; {
		position := s.locate(first, last)
		before, after = position.before, position.after
		low, high := s.points[before], s.points[after]
		short := float64(high.At-low.At) <= momentShare*float64(s.End)
		// With few runs left, a tested interval is worth more than a narrower, untested one.
		lastRuns := s.Runs-s.curve.Runs <= 2*confirmRunsMin
		next := position.middle
		switch {
		case after-before > 1 && rounds < max(narrowRounds, s.Runs/2/roundRuns) && !(short && lastRuns):
			rounds++
		case after-before > 1 && !short:
			return before, after, false, nil
		case min(low.Runs, high.Runs) >= confirmRunsMin && binomial.FisherP(low.Failed, low.Runs, high.Failed, high.Runs) <= significance:
			return before, after, true, nil
		case min(low.started, high.started) >= max(confirmRunsMax, s.Runs/8):
			return before, after, false, nil
		case low.started <= high.started:
			next = before
		default:
			next = after
		}
		if err := s.sample(next); err != nil {
			return 0, 0, false, err
		}
	}
}

// sample runs a round of branches at a point.
func (s *searchState) sample(i int) error {
	point := &s.points[i]
	outcomes := make([]Outcome, min(roundRuns, s.Runs-s.curve.Runs))
	if len(outcomes) == 0 {
		return errBudget
	}
	var workers errgroup.Group
	workers.SetLimit(max(s.Jobs, 1))
	for k := range outcomes {
		workers.Go(func() (err error) {
			outcomes[k], err = s.Run(point.At, point.started+k+1)
			return err
		})
	}
	if err := workers.Wait(); err != nil {
		return err
	}
	for _, outcome := range outcomes {
		point.add(outcome)
		s.curve.count(outcome)
	}
	return nil
}
