package mutants

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/linearizability/verdict"
)

// Score is the result of hunting a mutant.
type Score struct {
	Mutant  Mutant
	Found   bool
	Seed    uint64     // the seed that found it; in an exploration, the simulation's number
	Plan    chaos.Plan // the plan that found it
	Kinds   []string   // the kinds of violation in that simulation
	Seeds   int        // number of seeds tried
	Virtual time.Duration
	// Together is set if the mutant shared its program with others. Ran and Changed are valid only in
	// that case. Ran counts the simulations that executed one of the mutant's functions, and Changed
	// those whose hash it changed.
	Together     bool
	Ran, Changed int
	// Broken lists the seeds whose simulation could not be completed, each with the reason. They do
	// not count as finds.
	Broken []string
	// Missed lists the seeds with violations that do not count, because they are of another kind or
	// also occur without the mutant.
	Missed []string
}

// record adds the result of a simulation.
func (s *Score) record(seed uint64, result *result.Result, err error) {
	s.Seeds++
	if err != nil {
		s.Broken = append(s.Broken, fmt.Sprintf("seed %d: %v", seed, err))
		return
	}
	s.Virtual += result.Virtual
	if result.Verdict != verdict.Fail {
		return
	}
	kinds := result.Kinds()
	if !s.Mutant.foundBy(kinds) {
		s.Missed = append(s.Missed, fmt.Sprintf("seed %d: %s", seed, strings.Join(kinds, ",")))
		return
	}
	s.Found, s.Seed, s.Plan, s.Kinds = true, seed, result.Plan, kinds
}

// discard revokes a find, and lists its seed in Missed with the reason.
func (s *Score) discard(why string) {
	s.Missed = append(s.Missed, fmt.Sprintf("seed %d: %s", s.Seed, why))
	s.Found, s.Seed, s.Plan, s.Kinds = false, 0, chaos.Plan{}, nil
}

// compare records whether the mutant made a difference, that is, whether it changed the hash.
func (s *Score) compare(baseline, result *result.Result) {
	s.Ran++
	if result == nil || result.Hash != baseline.Hash {
		s.Changed++
	}
}

// Survival explains why the mutant was not found: no plan reaches it, or no check notices it. It
// returns "" if that is unknown.
func (s Score) Survival() string {
	switch {
	case s.Found || !s.Together:
		return ""
	case s.Ran == 0:
		return "never reached"
	case s.Changed == 0:
		return fmt.Sprintf("its code ran in %d simulations and made no difference", s.Ran)
	}
	return fmt.Sprintf("changed %d simulations, not noticed", s.Changed)
}

// foundBy reports whether violations of these kinds count as finding the mutant.
func (m Mutant) foundBy(kinds []string) bool {
	if m.Finds == nil {
		return len(kinds) > 0
	}
	return slices.ContainsFunc(kinds, func(kind string) bool { return slices.Contains(m.Finds, kind) })
}

// String names the seed and the violation that found the mutant, or how many seeds did not.
func (s Score) String() string {
	tried := fmt.Sprintf("seeds=%d virtual=%v", s.Seeds, s.Virtual.Round(time.Second))
	if len(s.Broken) > 0 {
		tried += fmt.Sprintf(" broken=%d", len(s.Broken))
	}
	if len(s.Missed) > 0 {
		tried += fmt.Sprintf(" missed=%d", len(s.Missed))
	}
	if !s.Found {
		return strings.TrimRight(fmt.Sprintf("ALIVE %-32s %s %s", s.Mutant.Name, tried, s.Survival()), " ")
	}
	return fmt.Sprintf("found %-32s %s seed=%d %s", s.Mutant.Name, tried, s.Seed, strings.Join(s.Kinds, ","))
}

// Alive counts the mutants that no seed found.
func Alive(scores []Score) int {
	alive := 0
	for _, s := range scores {
		if !s.Found {
			alive++
		}
	}
	return alive
}

// Line returns the last line that `odradek mutants` prints. median_seeds is the median number of
// seeds needed to find a mutant, or 0 if none was found.
func Line(scores []Score) string {
	alive := Alive(scores)
	return fmt.Sprintf("mutants=%d found=%d alive=%d median_seeds=%g", len(scores), len(scores)-alive, alive, medianSeeds(scores))
}

func medianSeeds(scores []Score) float64 {
	var took []int
	for _, s := range scores {
		if s.Found {
			took = append(took, s.Seeds)
		}
	}
	return median(took)
}

func median(numbers []int) float64 {
	n := len(numbers)
	if n == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(numbers))
	return float64(sorted[(n-1)/2]+sorted[n/2]) / 2
}

// Select returns the mutants with the given names, in the catalogue's order, or all of them for no
// names. For an unknown name, the error lists the known ones.
func Select(all []Mutant, names []string) ([]Mutant, error) {
	known := map[string]bool{}
	var list []string
	for _, m := range all {
		known[m.Name] = true
		list = append(list, m.Name)
	}
	for _, name := range names {
		if !known[name] {
			return nil, fmt.Errorf("unknown mutant %q: the mutants are %s", name, strings.Join(list, ", "))
		}
	}
	if len(names) == 0 {
		return all, nil
	}
	return slices.DeleteFunc(slices.Clone(all), func(m Mutant) bool { return !slices.Contains(names, m.Name) }), nil
}
