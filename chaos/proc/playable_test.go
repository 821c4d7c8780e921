package proc

import (
	"errors"
	"strings"
	"testing"

	"odradek/chaos"
)

// Real brokers report no states, so they cannot trigger faults.
func TestPlayableRemovesTriggeredFaults(t *testing.T) {
	crash := chaos.Fault{At: 1, For: 1, Kind: chaos.Crash, Target: chaos.Everyone}
	follows := crash
	follows.After = chaos.Trigger{Probe: chaos.AnyProbe, Within: 1}
	playable, leftOut := Playable(chaos.Plan{Schedule: chaos.Schedule{follows, crash}}, false)
	if leftOut != 1 || len(playable.Schedule) != 1 || playable.Schedule.Waits() {
		t.Errorf("removed %d faults and kept %v, want only the triggered fault removed", leftOut, playable.Schedule)
	}
}

func TestGeneratedPlansFitRealProcesses(t *testing.T) {
	for seed := range uint64(300) {
		plan, _ := Playable(chaos.DrawUnfocused(seed, chaos.RunDefault), false)
		app, _ := Playable(chaos.WithApp(chaos.DrawForApp(seed, chaos.RunDefault), 1, nil), false)
		if err := errors.Join(Offer(false).Check(plan), plan.Validate(), Offer(true).Check(app), app.Validate()); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func TestRunRejectsPartsThatItCannotRun(t *testing.T) {
	plan := chaos.Standard(1, chaos.RunMin)
	plan.Schedule, plan.Mirrors = nil, []chaos.Mirror{{From: "t0", To: "copy", Copiers: 1, PartBytes: 4096}}
	if _, err := Run(t.Context(), Options{Plan: plan, Dir: t.TempDir()}); err == nil || !strings.Contains(err.Error(), "mirrors") {
		t.Errorf("Run returned %v, want an error that names the mirrors", err)
	}
}
