package mutants

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/chaos"
	"odradek/sim/edits"
)

// buildHunt returns a hunt for the mutants, and its guests.
func buildHunt(t *testing.T, all []Mutant) (Hunt, *guests) {
	root, err := filepath.Abs(filepath.Join("..", ".."))
	testutil.Must(t, err)
	h := Hunt{Mutants: all, Root: root, Dir: t.TempDir(), First: 1, Last: 20, For: chaos.RunMin, Worker: []string{os.Args[0], serveArgument}}
	guests, err := h.build(t.Context(), h.indexes())
	testutil.Must(t, err)
	t.Cleanup(guests.close)
	return h, guests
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
	const start = "func Start(o Options) (*Broker, error) {\n"
	loops := Mutant{Name: "loops", Edits: []edits.Edit{{File: "broker/broker.go", Old: start, New: start + "\tfor {\n\t}\n"}}}
	h, guests := buildHunt(t, []Mutant{common[0], loops})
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
}
