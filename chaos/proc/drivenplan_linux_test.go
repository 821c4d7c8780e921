package proc

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"odradek/chaos"
	"odradek/chaos/driver"
)

func TestGeneratedPlansFitDriverWithoutFeatures(t *testing.T) {
	d, seen := &driver.Driver{}, map[chaos.Kind]bool{}
	for seed := range uint64(60) {
		plan := ForDriver(chaos.DrawUnfocused(seed, chaos.RunDefault), d)
		if err := plan.Validate(); err != nil {
			t.Errorf("seed %d is invalid: %v", seed, err)
		}
		if err := CheckForDriver(plan, d); err != nil || len(plan.Schedule) == 0 {
			t.Errorf("seed %d has %d faults (error %v), want some, and only supported ones", seed, len(plan.Schedule), err)
		}
		for _, f := range plan.Schedule {
			seen[f.Kind] = true
		}
	}
	if !seen[chaos.Crash] || !seen[chaos.Isolate] || !seen[chaos.LateRequests] || seen[chaos.SlowDisk] {
		t.Errorf("got the kinds %v, want crashes, partitions and late requests, but no slow disks", seen)
	}
	if CheckForDriver(chaos.Plan{Groups: []chaos.Group{{Protocol: chaos.StreamsProtocol}}}, d) == nil {
		t.Error("a streams group was accepted, want an error")
	}
	for _, step := range []chaos.ActivityStep{{Do: chaos.ActUndo}, {Do: chaos.ActDrain}, {Do: chaos.ActShare}, {Do: chaos.ActJoin, Protocol: chaos.ConsumerProtocol}} {
		if CheckForDriver(chaos.Plan{Activity: &chaos.Activity{Steps: []chaos.ActivityStep{step}}}, d) == nil {
			t.Errorf("the step %+v was accepted, want an error", step)
		}
	}
}

func TestPlansOfKafkaBugsAreValid(t *testing.T) {
	names, err := filepath.Glob("../../compat/kafka/bugs/*.json")
	if len(names) == 0 {
		t.Fatalf("found no plans (error %v)", err)
	}
	for _, name := range names {
		file, err := os.Open(name)
		if err != nil {
			t.Fatal(err)
		}
		plan, err := chaos.ReadPlan(file)
		file.Close()
		if err == nil {
			err = CheckForDriver(plan, &driver.Driver{})
		}
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestHealPhaseStartsAfterSlowRestarts(t *testing.T) {
	for startup, want := range map[time.Duration]chaos.Duration{1: 25, 30: 42} {
		plan := chaos.Plan{
			Phases:   chaos.Phases{Calm: 5, Faults: 20},
			Schedule: chaos.Schedule{{At: 10, For: 2, Kind: chaos.Crash}, {At: 20, For: 5, Kind: chaos.Pause}},
		}
		if allowForRestarts(&plan, startup); plan.Phases.FaultsEnd() != want {
			t.Errorf("with a start time of %v, the faults end at %v, want %v", startup, plan.Phases.FaultsEnd(), want)
		}
	}
}
