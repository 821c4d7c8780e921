package coverage

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
)

// Suspect is a function, with its lines that correlate most strongly with a failure.
type Suspect struct {
	Function      *Function
	Line, EndLine int
	Score         float64 // from 0 to 1
	Failed        int     // failing simulations that reached it
	Passed        int     // passing simulations that reached it
}

// Suspects returns the functions that correlate with a kind of violation, the highest score first.
// An empty kind matches any failure.
//
// The score of a block is Ochiai's coefficient: f/√(F·(f+p)), where f of F failing and p passing
// simulations reached the block. It performed best among the formulas in Abreu, Zoeteweij and van
// Gemund, "On the Accuracy of Spectrum-based Fault Localization" (2007).
func (c *Campaign) Suspects(kind string) []Suspect {
	var failing, passing []Simulation
	for _, s := range c.Simulations() {
		switch {
		case s.Passed:
			passing = append(passing, s)
		case len(s.Kinds) > 0 && (kind == "" || slices.Contains(s.Kinds, kind)):
			failing = append(failing, s)
		}
	}
	failed, passed := c.Layout.times(failing), c.Layout.times(passing)
	var all []Suspect
	for i := range c.Layout.Functions {
		f := &c.Layout.Functions[i]
		most := Suspect{Function: f}
		for n, b := range f.Blocks {
			score := ochiai(failed[f.first+n], passed[f.first+n], len(failing))
			switch {
			case score > most.Score:
				most = Suspect{f, b.Line, b.EndLine, score, failed[f.first+n], passed[f.first+n]}
			case score == most.Score:
				most.Line, most.EndLine = min(most.Line, b.Line), max(most.EndLine, b.EndLine)
			}
		}
		if most.Score > 0 {
			all = append(all, most)
		}
	}
	slices.SortStableFunc(all, func(a, b Suspect) int { return cmp.Compare(b.Score, a.Score) })
	return all
}

// Failure is one or more kinds of violation that occurred in the same simulations, with their
// suspects.
type Failure struct {
	Kinds       []string
	Simulations int
	Suspects    []Suspect
}

// Failures returns all failures, the most frequent first.
func (c *Campaign) Failures() []Failure {
	had := map[string][]int{} // for each kind, the indexes of the simulations that had it
	for i, s := range c.Simulations() {
		for _, kind := range s.Kinds {
			had[kind] = append(had[kind], i)
		}
	}
	var all []Failure
	place := map[string]int{} // index in all, keyed by the set of simulations
	for _, kind := range slices.Sorted(maps.Keys(had)) {
		same := fmt.Sprint(had[kind])
		i, known := place[same]
		if !known {
			i = len(all)
			place[same] = i
			all = append(all, Failure{Simulations: len(had[kind]), Suspects: c.Suspects(kind)})
		}
		all[i].Kinds = append(all[i].Kinds, kind)
	}
	slices.SortStableFunc(all, func(a, b Failure) int { return cmp.Compare(b.Simulations, a.Simulations) })
	return all
}

// Rank returns a function's rank among the suspects, from 1, or 0 if it is not a suspect. Functions
// with the same score share the average of their ranks.
func Rank(suspects []Suspect, f *Function) float64 {
	i := slices.IndexFunc(suspects, func(s Suspect) bool { return s.Function == f })
	if i < 0 {
		return 0
	}
	before, same := 0, 0
	for _, s := range suspects {
		switch {
		case s.Score > suspects[i].Score:
			before++
		case s.Score == suspects[i].Score:
			same++
		}
	}
	return float64(before) + float64(same+1)/2
}

func ochiai(failed, passed, failing int) float64 {
	if failed == 0 {
		return 0
	}
	return float64(failed) / math.Sqrt(float64(failing)*float64(failed+passed))
}
