package mutants

import (
	"bytes"
	"errors"
	"flag"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/chaos"
	"odradek/linearizability/verdict"
	"odradek/sim/regressions"
)

var pairNames = flag.String("pairs", "", "verify the plans of these comma-separated mutants, or of all")

// A pair is a mutant and a plan that must expose it at finds of seeds consecutive seeds.
type pair struct {
	mutant       Mutant
	plan         chaos.Plan
	finds, seeds int
}

// regressionPairs returns the pairs of package regressions.
func regressionPairs(t *testing.T) (pairs []pair) {
	for _, bug := range regressions.Bugs {
		if text, ok := bug.Mutant(); ok {
			m, err := Parse(bug.Name, text)
			testutil.Must(t, err)
			plan, err := bug.Plan()
			testutil.Must(t, err)
			pairs = append(pairs, pair{mutant: m, plan: plan, finds: 3, seeds: 5})
		}
	}
	return pairs
}

// knownPairs returns the known mutants that have a plan in dir, because generated plans rarely expose
// them. One find proves that a check notices the bug.
func knownPairs(t *testing.T, dir string) (pairs []pair) {
	all, err := Known()
	testutil.Must(t, err)
	for _, m := range all {
		text, err := os.ReadFile(filepath.Join(dir, m.Name+".json"))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		testutil.Must(t, err)
		plan, err := chaos.ReadPlan(bytes.NewReader(text))
		testutil.Must(t, err)
		pairs = append(pairs, pair{mutant: m, plan: plan, finds: 1, seeds: 20})
	}
	return pairs
}

func mutantsOf(pairs []pair) (all []Mutant) {
	for _, p := range pairs {
		all = append(all, p.mutant)
	}
	return all
}

func TestPlansExposeTheirMutants(t *testing.T) {
	pairs := slices.Concat(regressionPairs(t), knownPairs(t, "testdata"), knownPairs(t, "../../chaos/corpus"))
	if *pairNames == "" {
		t.Skip("runs hundreds of simulations: make regression-pairs")
	}
	if *pairNames != "all" {
		names := strings.Split(*pairNames, ",")
		_, err := Select(mutantsOf(pairs), names)
		testutil.Must(t, err)
		pairs = slices.DeleteFunc(pairs, func(p pair) bool { return !slices.Contains(names, p.mutant.Name) })
	}
	_, guests := buildHunt(t, mutantsOf(pairs))
	for _, p := range pairs {
		t.Run(p.mutant.Name, func(t *testing.T) {
			t.Parallel()
			v, err := guests.of(t.Context(), p.mutant)
			testutil.Must(t, err)
			defer v.close()
			p.verify(t, v)
		})
	}
}

// verify runs the plan with the mutant until the result is certain. The first seed that fails must pass
// without the mutant, which only a shared program can disable.
func (p pair) verify(t *testing.T, v *variant) {
	for finds, misses := 0, 0; finds < p.finds; p.plan.Seed++ {
		with, err := v.run(t.Context(), simulationRequest{Mutant: v.number, Plan: &p.plan}, nil)
		testutil.Must(t, err)
		t.Logf("seed %d: %v %v", p.plan.Seed, with.Verdict, with.Kinds())
		if with.Verdict != verdict.Fail || !p.mutant.foundBy(with.Kinds()) {
			if misses++; misses > p.seeds-p.finds {
				t.Fatalf("the plan exposes its bug at %d of %d seeds, want %d of %d", finds, finds+misses, p.finds, p.seeds)
			}
			continue
		}
		if finds++; finds == 1 && v.control != nil {
			without, err := v.run(t.Context(), simulationRequest{Plan: &p.plan}, nil)
			if testutil.Must(t, err); without.Verdict != verdict.Pass {
				t.Fatalf("without the mutant, seed %d has the result %v %v, want a pass", p.plan.Seed, without.Verdict, without.Kinds())
			}
		}
	}
}
