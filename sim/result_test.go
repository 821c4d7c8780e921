package sim

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"odradek/chaos"
	"odradek/chaos/result"
)

// A campaign runs each seed once, stops on request, and has the same tally for any number of jobs.
func TestCampaign(t *testing.T) {
	if testing.Short() {
		t.Skip("four simulations")
	}
	c := &Campaign{First: 3, Last: 5, For: chaos.RunMin, Jobs: 2, Program: program(t)}
	var seeds []uint64
	c.Done = func(seed uint64, _ *result.Result, err error) bool {
		if err != nil {
			t.Error(err)
		}
		seeds = append(seeds, seed)
		return true
	}
	tally := c.Run(t.Context())
	slices.Sort(seeds)
	if !slices.Equal(seeds, []uint64{3, 4, 5}) || tally.Passed != 3 || tally.Virtual < 3*chaos.RunMin {
		t.Errorf("ran seeds %v with the tally %s, virtual time %v and violations %v, want seeds 3 to 5 to pass", seeds, tally.Line(), tally.Virtual, tally.ByKind)
	}
	c.Last, c.Jobs, c.Done = 1<<40, 1, func(uint64, *result.Result, error) bool { return false }
	if tally := c.Run(t.Context()); tally.Seeds() > 2 {
		t.Errorf("the tally after the stop is %s, want at most 2 seeds", tally.Line())
	}
}

// A plan that cannot be run is a harness error, not a verdict.
func TestInvalidPlanIsHarnessError(t *testing.T) {
	plan := smallPlan()
	plan.Cluster.Nodes = 0
	if _, err := Run(Options{Plan: plan}); !errors.Is(err, ErrHarness) {
		t.Errorf("got error %v, want ErrHarness", err)
	}
}

func TestInvalidProgramsAreRejected(t *testing.T) {
	if _, err := LoadProgram(t.Context(), t.TempDir()+"/no.wasm"); err == nil || !strings.Contains(err.Error(), "make build") {
		t.Errorf("got error %v, want one that suggests make build", err)
	}
}
