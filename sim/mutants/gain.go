package mutants

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
)

// A Trial is one mutant hunted twice from the same seed: with successive generated plans, and with
// exploration.
type Trial struct {
	First           uint64
	Drawn, Explored Score
}

// Gain measures whether exploration finds mutants in fewer simulations than generated plans do.
// Each mutant is hunted from several first seeds, far enough apart that no two trials use the same
// plan. A trial that finds nothing counts as one simulation more than it ran. done is called with
// each trial, one call at a time. The trials are returned in the order of the mutants. Gain fails
// in the same cases as Run.
func (h *Hunt) Gain(ctx context.Context, starts int, done func(Trial)) ([]Trial, error) {
	trials := make([][]Trial, len(h.Mutants))
	var mu sync.Mutex
	err := h.each(ctx, h.indexes(), func(ctx context.Context, i int, v *variant) error {
		for start := range uint64(starts) {
			t := h.trial(ctx, v, h.Mutants[i], h.First+start*uint64(h.simulationCount()))
			if ctx.Err() != nil {
				return context.Cause(ctx) // an interrupted trial is meaningless
			}
			mu.Lock()
			trials[i] = append(trials[i], t)
			done(t)
			mu.Unlock()
		}
		return nil
	})
	return slices.Concat(trials...), err
}

// trial hunts a mutant from one starting point in both ways.
func (h *Hunt) trial(ctx context.Context, v *variant, m Mutant, first uint64) Trial {
	from := *h
	from.First, from.Last = first, first+uint64(h.simulationCount())-1
	t := Trial{First: first, Drawn: Score{Mutant: m}, Explored: Score{Mutant: m}}
	from.explore(ctx, v, &t.Explored)
	from.draw(ctx, v, &t.Drawn)
	return t
}

// indexes returns the indexes of all mutants.
func (h *Hunt) indexes() []int {
	all := make([]int, len(h.Mutants))
	for i := range all {
		all[i] = i
	}
	return all
}

func (h *Hunt) simulationCount() int { return int(h.Last-h.First) + 1 }

// cost returns how many simulations a hunt took, plus one if it found nothing.
func (s *Score) cost() int {
	if s.Found {
		return s.Seeds
	}
	return s.Seeds + 1
}

func (s *Score) costText() string {
	if s.Found {
		return fmt.Sprint(s.Seeds)
	}
	return fmt.Sprintf("more than %d", s.Seeds)
}

// String formats the trial as one line.
func (t Trial) String() string {
	return fmt.Sprintf("%-32s from seed %d: drawn %s, explored %s", t.Drawn.Mutant.Name, t.First, t.Drawn.costText(), t.Explored.costText())
}

// GainLine summarizes trials. times is the geometric mean of the ratio between the simulations
// needed with generated plans and with exploration. chance is the p-value: above 0.05, the
// difference is not significant.
func GainLine(trials []Trial) string {
	var drawn, explored []int
	var ratios []float64 // logarithms
	sooner, later := 0, 0
	for i := range trials {
		d, e := trials[i].Drawn.cost(), trials[i].Explored.cost()
		drawn, explored = append(drawn, d), append(explored, e)
		ratios = append(ratios, math.Log(float64(d)/float64(e)))
		switch {
		case e < d:
			sooner++
		case e > d:
			later++
		}
	}
	return fmt.Sprintf("trials=%d drawn_median=%g explored_median=%g explored_sooner=%d explored_later=%d times=%.1f chance=%.3f",
		len(trials), median(drawn), median(explored), sooner, later, math.Exp(sum(ratios)/float64(max(len(ratios), 1))), flipTest(ratios))
}

// flips is the number of random samples in flipTest. It is enough to distinguish 0.05 from 0.045.
const flips = 20_000

// flipTest is Fisher's paired randomization test: if both methods were equal, each difference could
// equally well have had the opposite sign. It returns the fraction of random sign assignments whose
// sum is at least as far from 0 as the observed one.
func flipTest(differences []float64) float64 {
	r, seen, extreme := rand.New(rand.NewPCG(1, 1)), math.Abs(sum(differences)), 0
	for range flips {
		drawn := 0.0
		for _, d := range differences {
			if r.Uint64()&1 == 0 {
				d = -d
			}
			drawn += d
		}
		if math.Abs(drawn) >= seen-1e-9 {
			extreme++
		}
	}
	return float64(extreme) / flips
}

func sum(all []float64) (total float64) {
	for _, each := range all {
		total += each
	}
	return total
}

// GainMarkdown writes a page with a row for each trial.
func (p Page) GainMarkdown(trials []Trial) string {
	var b strings.Builder
	p.head(&b, "Exploration compared with drawn plans")
	b.WriteString("Simulations needed to find a known bug: with plans drawn from successive seeds, and with an exploration (sim/explore) that starts at the same seed.\n\n" +
		"| mutant | from seed | drawn | explored |\n|---|---:|---:|---:|\n")
	for _, t := range trials {
		fmt.Fprintf(&b, "| %s | %d | %s | %s |\n", t.Drawn.Mutant.Name, t.First, t.Drawn.costText(), t.Explored.costText())
	}
	fmt.Fprintf(&b, "\n    %s\n\nDrawn plans needed `times` as many simulations as exploration, as a geometric mean. `chance` is the p-value of a randomization test: above 0.05, the difference is not significant.\n", GainLine(trials))
	return b.String()
}
