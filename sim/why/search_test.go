package why

import (
	"errors"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"odradek/broker/base/testutil"
)

const end = 50 * time.Second

// marks are the starts of 20 faults, from 5.137 s on.
var marks = func() (all []time.Duration) {
	for i := range 20 {
		all = append(all, 5137*time.Millisecond+time.Duration(i)*1713*time.Millisecond)
	}
	return all
}()

// synthetic returns a search in which a branch fails with the given probability.
func synthetic(seed uint64, probability func(time.Duration) float64) Search {
	return Search{End: end, Marks: marks, Runs: RunsDefault, Run: func(at time.Duration, number int) (Outcome, error) {
		random := rand.New(rand.NewPCG(seed<<20+uint64(number), uint64(at)))
		if at >= end || random.Float64() < probability(at) {
			return Failed, nil
		}
		return Passed, nil
	}}
}

// step is a curve that rises from low to high through an event at the given time.
func step(event time.Duration, low, high float64) func(time.Duration) float64 {
	return func(at time.Duration) float64 {
		if at > event {
			return high
		}
		return low
	}
}

func (r Rise) contains(event time.Duration) bool { return r.Before.At <= event && event < r.After.At }

// trials is how many searches a statistical test runs.
const trials = 50

// tally runs searches with different seeds, and counts those that find all events, and those that
// report a rise without an event.
func tally(t *testing.T, runs int, probability func(time.Duration) float64, events ...time.Duration) (right, wrong int) {
	t.Helper()
	used, shapes := 0, map[Shape]int{}
	for seed := range uint64(trials) {
		search := synthetic(seed, probability)
		search.Runs = runs
		curve, err := search.Curve()
		testutil.Must(t, err)
		if curve.Runs > runs {
			t.Fatalf("seed %d: the search ran %d branches, want at most %d", seed, curve.Runs, runs)
		}
		missed := func(event time.Duration) bool {
			return !slices.ContainsFunc(curve.Rises, func(r Rise) bool { return r.contains(event) })
		}
		if !slices.ContainsFunc(events, missed) {
			right++
		}
		// Every curve rises to 1 at the end.
		if slices.ContainsFunc(curve.Rises, func(r Rise) bool { return r.After.At < end && !slices.ContainsFunc(events, r.contains) }) {
			wrong++
		}
		used += curve.Runs
		shapes[curve.Shape()]++
	}
	t.Logf("%d right, %d wrong, %d runs on average, shapes %v", right, wrong, used/trials, shapes)
	return right, wrong
}

func TestStepAtMarkIsIsolatedToOneMillisecond(t *testing.T) {
	t.Parallel()
	for _, mark := range marks {
		curve, err := synthetic(1, step(mark, 0, 1)).Curve()
		testutil.Must(t, err)
		if len(curve.Rises) != 1 || curve.Rises[0].Before.At != mark || curve.Rises[0].After.At != mark+Resolution || curve.Runs > 48 {
			t.Errorf("step at %v: got the rises %+v after %d runs, want that millisecond within 48 runs", mark, curve.Rises, curve.Runs)
		}
	}
}

func TestStepsAreFoundDespiteNoise(t *testing.T) {
	between := 20_333 * time.Millisecond
	twoSteps := func(at time.Duration) float64 { return step(marks[3], 0, 0.5)(at) + step(marks[14], 0, 0.5)(at) }
	for _, c := range []struct {
		name        string
		runs        int
		probability func(time.Duration) float64
		events      []time.Duration
		rightMin    int
	}{
		{"between marks", RunsDefault, step(between, 0, 1), []time.Duration{between}, trials},
		{"in the last moment", RunsDefault, step(end-1, 0, 1), []time.Duration{end - 1}, trials},
		{"noisy", RunsDefault, step(marks[7], 0.1, 0.9), marks[7:8], 40},
		{"to one half", 200, step(marks[7], 0, 0.5), marks[7:8], 35},
		{"from one half", 200, step(marks[7], 0.5, 1), marks[7:8], 35},
		{"two steps", 200, twoSteps, []time.Duration{marks[3], marks[14]}, 35},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			if right, wrong := tally(t, c.runs, c.probability, c.events...); right < c.rightMin || wrong > 2 {
				t.Errorf("of %d searches, %d found every step and %d a wrong one; want at least %d and at most 2", trials, right, wrong, c.rightMin)
			}
		})
	}
}

func TestGradualCurveHasNoRise(t *testing.T) {
	t.Parallel()
	slope := func(at time.Duration) float64 { return float64(at) / float64(end) }
	for _, runs := range []int{RunsDefault, 200} {
		if _, wrong := tally(t, runs, slope); wrong > 2 {
			t.Errorf("%d of %d searches with %d runs reported a rise, want at most 2", wrong, trials, runs)
		}
	}
	search := synthetic(1, slope)
	search.Runs = 200
	curve, err := search.Curve()
	testutil.Must(t, err)
	if from, to := curve.Slope(); curve.Shape() != Gradual || to-from < end/4 {
		t.Errorf("got the shape %d from %v to %v, want a gradual rise over a large part of %v", curve.Shape(), from, to, end)
	}
}

func TestFlatCurveHasNoRiseBeforeTheViolation(t *testing.T) {
	t.Parallel()
	if _, wrong := tally(t, RunsDefault, step(0, 0.4, 0.4)); wrong > 2 {
		t.Errorf("%d of %d searches reported a rise before the end, want at most 2", wrong, trials)
	}
	curve, err := synthetic(1, step(0, 1, 1)).Curve()
	testutil.Must(t, err)
	if curve.Shape() != FromStart || curve.Runs != startRuns {
		t.Errorf("all branches fail: got the shape %d after %d runs, want FromStart after %d", curve.Shape(), curve.Runs, startRuns)
	}
}

func TestTooFewRunsLeaveCurveUnresolved(t *testing.T) {
	t.Parallel()
	event := 20_333 * time.Millisecond
	search := synthetic(1, step(event, 0, 1))
	search.Runs = RunsMin + 1
	curve, err := search.Curve()
	testutil.Must(t, err)
	if from, to := curve.Slope(); curve.Shape() != Unresolved || curve.Runs != search.Runs || from > event || to <= event {
		t.Errorf("got the shape %d from %v to %v after %d runs, want Unresolved around %v after %d", curve.Shape(), from, to, curve.Runs, event, search.Runs)
	}
}

func TestResultDoesNotDependOnJobs(t *testing.T) {
	t.Parallel()
	search := synthetic(3, step(marks[7], 0.2, 0.8))
	want, err := search.Curve()
	testutil.Must(t, err)
	for _, search.Jobs = range []int{2, 3, 16} {
		got, err := search.Curve()
		testutil.Must(t, err)
		if !reflect.DeepEqual(got, want) {
			t.Errorf("with %d jobs: got %+v, want %+v", search.Jobs, got, want)
		}
	}
}

func TestIncompleteBranchesAreNotCounted(t *testing.T) {
	t.Parallel()
	search := synthetic(1, step(marks[7], 0, 1))
	run := search.Run
	search.Run = func(at time.Duration, number int) (Outcome, error) {
		if number == 1 {
			return Incomplete, nil
		}
		return run(at, number)
	}
	curve, err := search.Curve()
	testutil.Must(t, err)
	if len(curve.Rises) != 1 || curve.Rises[0].After.Share() != 1 || curve.Rises[0].After.Failing != 2 || curve.Incomplete != len(curve.Points) {
		t.Errorf("got %+v, want one rise to a share of 1, shown by branch 2, and one incomplete branch per point", curve)
	}
	search.Run = func(time.Duration, int) (Outcome, error) { return Incomplete, nil }
	if curve, err = search.Curve(); err != nil || curve.Shape() != Unresolved {
		t.Errorf("without any complete branch: got %+v and the error %v, want an unresolved curve", curve, err)
	}
}

func TestErrorOfBranchEndsSearch(t *testing.T) {
	want := errors.New("interrupted")
	search := Search{End: end, Runs: RunsDefault, Run: func(time.Duration, int) (Outcome, error) { return Passed, want }}
	if _, err := search.Curve(); !errors.Is(err, want) {
		t.Errorf("got the error %v, want %v", err, want)
	}
}

func TestSegmentsMergeSimilarPointsButNotAcrossRise(t *testing.T) {
	curve := Curve{Points: []Point{{At: 0, Runs: 4}, {At: 1, Runs: 8}, {At: 2, Runs: 8, Failed: 1}, {At: 3, Runs: 8, Failed: 8}, {At: 4, Runs: 4, Failed: 4}}}
	curve.Rises = []Rise{{curve.Points[2], curve.Points[3]}}
	after := Segment{Point{At: 3, Runs: 12, Failed: 12}, 4}
	for limit, want := range map[int][]Segment{
		5: {{Point{At: 0, Runs: 12}, 1}, {Point{At: 2, Runs: 8, Failed: 1}, 2}, after},
		1: {{Point{At: 0, Runs: 20, Failed: 1}, 2}, after},
	} {
		if got := curve.Segments(limit); !reflect.DeepEqual(got, want) {
			t.Errorf("Segments(%d) = %+v, want %+v", limit, got, want)
		}
	}
}
