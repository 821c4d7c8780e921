package main

import (
	"strings"
	"testing"
)

func TestSubjectsAreKnownMutants(t *testing.T) {
	if found, err := subjectMutants(); err != nil || len(found) != len(subjects) {
		t.Errorf("got %d mutants and the error %v, want %d", len(found), err, len(subjects))
	}
}

func TestPageShowsMissingResultsAndLabels(t *testing.T) {
	page := (&table{Rows: []row{{Mutant: subjects[0].mutant}, {Mutant: subjects[1].mutant, Seed: 3, Hash: "another run", Runs: 40}}}).markdown()
	for _, want := range []string{"| not found by seeds 1 to 60 |", "| not measured: ", "| not labelled | 40 |", "Of 1 failures, --why named the true cause of 0,"} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %q:\n%s", want, page)
		}
	}
}
