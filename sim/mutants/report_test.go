package mutants

import (
	"strings"
	"testing"
)

func TestShareHasAWilsonInterval(t *testing.T) {
	for s, want := range map[share]string{
		{81, 263}: "81 of 263, 31 % (26 to 37)",
		{0, 20}:   "0 of 20, 0 % (0 to 16)",
		{20, 20}:  "20 of 20, 100 % (84 to 100)",
		{0, 0}:    "none",
	} {
		if got := s.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestRealBugsAreReportedOnlyIfAllMissedMutantsHaveAClass(t *testing.T) {
	r := &Report{Size: 5, Outcomes: []Outcome{
		{ID: "a", Simulation: "lost-write", Seed: 7},
		{ID: "b", Test: "TestB"},
		{ID: "c", Change: "`x || y`", Reached: 3, Differed: 2, Changed: 1, Class: Class{Name: classReal, Reason: "loses data"}},
		{ID: "d", Class: Class{Name: classEquivalent, Reason: "unused"}},
	}}
	check := func(line string, parts ...string) {
		t.Helper()
		if got := r.Line(); got != line {
			t.Errorf("got the line %q, want %q", got, line)
		}
		page := Page{}.SampleMarkdown(r)
		for _, want := range parts {
			if !strings.Contains(page, want) {
				t.Errorf("%q is missing in\n%s", want, page)
			}
		}
	}
	check("mutants=5 measured=4 tests=1 simulations=1 either=2 unclassified=1",
		"Partial result: 4 of 5", "real bugs are unknown: 1 mutants", "| a |  | seed 7: lost-write | missed |  |",
		"| c | `x \\|\\| y` | missed (reached 3, differed 2, changed 1) | missed | real: loses data |")
	r.Outcomes[1].Class = Class{Name: classReal}
	check("mutants=5 measured=4 tests=1 simulations=1 either=2 unclassified=0 real=3 real_tests=1 real_simulations=1 real_either=2",
		"| **real bugs** | 1 of 3, 33 % (6 to 79) | 1 of 3, 33 % (6 to 79) | 2 of 3, 67 % (21 to 94) |", "model-labelled")
}

func TestPageSeparatesChecksFromUnfinishedRuns(t *testing.T) {
	page := Page{}.SampleMarkdown(&Report{Size: 4, Outcomes: []Outcome{
		{ID: "a", Simulation: "lost-write", Test: cutOff},
		{ID: "b", Simulation: cutOff, Test: cutOff},
		{ID: "c", Simulation: incomplete, Test: "TestC"},
		{ID: "d", Simulation: incomplete},
	}})
	for _, want := range []string{
		tableRow("a failed check or a panic", share{1, 4}.String(), share{1, 4}.String()),
		tableRow("a run that was cut off", share{2, 4}.String(), share{1, 4}.String()),
		tableRow("an incomplete run", share{0, 4}.String(), share{2, 4}.String()),
	} {
		if !strings.Contains(page, want) {
			t.Errorf("%q is missing in\n%s", want, page)
		}
	}
}
