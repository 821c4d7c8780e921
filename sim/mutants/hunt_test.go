package mutants

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"odradek/chaos"
	"odradek/internal/base/testutil"
	"odradek/sim/edits"
	"odradek/sim/regressions"
)

// regressionMutants returns the mutants in testdata, each of which restores the bug of the
// regression plan with the same name.
func regressionMutants(t *testing.T) (all []Mutant) {
	files, err := filepath.Glob("testdata/*.mutant")
	testutil.Must(t, err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		testutil.Must(t, err)
		m, err := Parse(strings.TrimSuffix(filepath.Base(file), ".mutant"), string(text))
		testutil.Must(t, err)
		all = append(all, m)
	}
	return all
}

// forcingPlan returns the plan that exposes a mutant: its regression plan or, for a known mutant that
// generated plans rarely expose, the one in testdata.
func forcingPlan(t *testing.T, name string) chaos.Plan {
	plan, err := regressions.Bug{Name: name}.Plan()
	if errors.Is(err, fs.ErrNotExist) {
		var text []byte
		text, err = os.ReadFile(filepath.Join("testdata", name+".json"))
		testutil.Must(t, err)
		plan, err = chaos.ReadPlan(bytes.NewReader(text))
	}
	testutil.Must(t, err)
	return plan
}

// This covers the whole path from a text file to a violation. All subtests share one guest.
func TestHunt(t *testing.T) {
	if testing.Short() {
		t.Skip("builds a guest and runs simulations")
	}
	all, err := Known()
	testutil.Must(t, err)
	common, err := Select(all, []string{"reads-above-high-watermark"})
	testutil.Must(t, err)
	forced := regressionMutants(t)
	for _, m := range all {
		if _, err := os.Stat(filepath.Join("testdata", m.Name+".json")); err == nil {
			forced = append(forced, m)
		}
	}
	const start = "func Start(o Options) (*Broker, error) {\n"
	loops := Mutant{Name: "loops", Edits: []edits.Edit{{File: "broker/broker.go", Old: start, New: start + "\tfor {\n\t}\n"}}}
	root, err := filepath.Abs(filepath.Join("..", ".."))
	testutil.Must(t, err)
	h := Hunt{
		Mutants: append([]Mutant{common[0], loops}, forced...), Root: root, Dir: t.TempDir(),
		First: 1, Last: 20, For: chaos.RunMin, Worker: []string{os.Args[0], serveArgument},
	}
	guests, err := h.build(t.Context(), h.indexes())
	testutil.Must(t, err)
	defer guests.close()
	hunt := func(t *testing.T, m Mutant, search func(context.Context, *variant, *Score)) Score {
		v, err := guests.of(t.Context(), m)
		testutil.Must(t, err)
		score := Score{Mutant: m}
		search(t.Context(), v, &score)
		t.Log(score)
		return score
	}

	t.Run("generated and explored plans find a mutant", func(t *testing.T) {
		if !hunt(t, common[0], h.draw).Found || !hunt(t, common[0], h.explore).Found {
			t.Error("the mutant survived, want a find")
		}
	})
	t.Run("an endless loop is cut off", func(t *testing.T) {
		once := h
		once.Last = 1
		if score := hunt(t, loops, once.draw); len(score.Broken) != 1 || !strings.Contains(score.Broken[0], cutOff) {
			t.Errorf("got the incomplete simulations %q, want one that was cut off", score.Broken)
		}
	})
	for _, m := range forced {
		t.Run("its plan exposes "+m.Name, func(t *testing.T) {
			plan := forcingPlan(t, m.Name)
			score := hunt(t, m, func(ctx context.Context, v *variant, score *Score) {
				// Any change of the broker changes the timing of a seed, so the plan gets several.
				for ; score.Seeds < 20 && !score.Found; plan.Seed++ {
					o, err := v.run(ctx, simulationRequest{Mutant: v.number, Plan: &plan}, nil)
					testutil.Must(t, err)
					score.record(plan.Seed, o.Result, nil)
				}
			})
			if !score.Found {
				t.Error("the plan passes with its bug, want a failure")
			}
		})
	}
}
