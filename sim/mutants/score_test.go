package mutants

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"odradek/chaos/result"
	"odradek/linearizability/verdict"
	"odradek/sim/edits"
)

func violating(kinds ...string) *result.Result {
	r := &result.Result{Virtual: time.Minute, Verdict: verdict.Pass}
	for _, kind := range kinds {
		r.Verdict = verdict.Fail
		r.Violations = append(r.Violations, result.Violation{Kind: kind})
	}
	return r
}

func TestScoreCountsOnlyMatchingViolations(t *testing.T) {
	s := Score{Mutant: Mutant{Name: "m", Finds: []string{"lost-write"}}}
	s.record(1, violating(), nil)
	s.record(2, nil, errors.New("guest spins"))
	s.record(3, violating("broker-died"), nil)
	unknown := violating()
	unknown.Verdict = verdict.Unknown
	s.record(4, unknown, nil)
	if s.Found || s.Seeds != 4 || len(s.Broken) != 1 || len(s.Missed) != 1 || s.Virtual != 3*time.Minute {
		t.Fatalf("got %+v, want 4 seeds with one broken, one missed and no find", s)
	}
	if !strings.HasPrefix(s.String(), "ALIVE m ") {
		t.Error(s)
	}
	s.record(5, violating("two-leaders", "lost-write"), nil)
	if !s.Found || s.Seed != 5 || s.Seeds != 5 {
		t.Fatalf("got %+v, want a find at seed 5", s)
	}
	if text := s.String(); !strings.HasPrefix(text, "found m ") || !strings.Contains(text, "seed=5 two-leaders,lost-write") {
		t.Error(text)
	}
}

// A plan that also fails without the mutant does not find it, but the next one may.
func TestScoreDiscardsFailureWithoutMutant(t *testing.T) {
	s := Score{Mutant: Mutant{Name: "m"}}
	s.record(3, violating("lost-write"), nil)
	s.discard("lost-write; without the mutant lost-write")
	if s.Found || s.Kinds != nil || len(s.Missed) != 1 || s.Missed[0] != "seed 3: lost-write; without the mutant lost-write" {
		t.Errorf("got %+v, want the find of seed 3 moved to Missed", s)
	}
	s.record(4, violating("phantom"), nil)
	if !s.Found || s.Seed != 4 || s.Seeds != 2 {
		t.Errorf("got %+v, want a find at seed 4, the second one tried", s)
	}
}

func TestAnyViolationFindsAMutantWithoutKinds(t *testing.T) {
	var s Score
	s.record(1, violating("replicas-differ"), nil)
	if !s.Found {
		t.Errorf("got %+v, want a find", s)
	}
}

func TestLine(t *testing.T) {
	for want, scores := range map[string][]Score{
		"mutants=0 found=0 alive=0 median_seeds=0":   nil,
		"mutants=1 found=0 alive=1 median_seeds=0":   {{Seeds: 50}},
		"mutants=2 found=1 alive=1 median_seeds=7":   {{Seeds: 50}, {Found: true, Seeds: 7}},
		"mutants=2 found=2 alive=0 median_seeds=2.5": {{Found: true, Seeds: 4}, {Found: true, Seeds: 1}},
		"mutants=3 found=3 alive=0 median_seeds=4":   {{Found: true, Seeds: 9}, {Found: true, Seeds: 1}, {Found: true, Seeds: 4}},
	} {
		if got := Line(scores); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

func TestSelect(t *testing.T) {
	all := []Mutant{{Name: "a"}, {Name: "b"}, {Name: "c"}}
	some, err := Select(all, []string{"c", "a"})
	if err != nil || len(some) != 2 || some[0].Name != "a" || some[1].Name != "c" || len(all) != 3 {
		t.Errorf("got %v, error %v; want mutants a and c", some, err)
	}
	if some, err = Select(all, nil); err != nil || len(some) != 3 {
		t.Errorf("got %v, error %v; want all three mutants", some, err)
	}
	if _, err := Select(all, []string{"d"}); err == nil || !strings.Contains(err.Error(), "a, b, c") {
		t.Error(err)
	}
}

// This needs no build, because the overlay is rejected first.
func TestHuntStopsAtAMutantThatDoesNotFit(t *testing.T) {
	told := 0
	h := Hunt{
		Mutants: []Mutant{{Name: "m", Edits: []edits.Edit{{File: "broker/f.go", Old: "one", New: "two"}}}, {Name: "n"}},
		Root:    t.TempDir(), Dir: t.TempDir(), First: 1, Last: 2, Jobs: 2, Done: func(Score) { told++ },
	}
	if _, err := h.Run(context.Background()); !errors.Is(err, edits.ErrStale) || told != 0 {
		t.Errorf("%v, %d scores", err, told)
	}
}
