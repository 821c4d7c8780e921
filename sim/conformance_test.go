package sim

import (
	"fmt"
	"strings"
	"testing"

	"odradek/chaos"
	"odradek/linearizability/verdict"
)

func TestEveryPartOfTheScriptedRequestsPasses(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a simulation for each part")
	}
	for part := 1; part <= chaos.ConformanceParts; part++ {
		t.Run(fmt.Sprint(part), func(t *testing.T) {
			t.Parallel()
			var log strings.Builder
			result, err := Run(Options{Program: program(t), Log: &log, Plan: chaos.Plan{
				Version: chaos.PlanVersion, Seed: uint64(part), Conformance: part, Phases: chaos.Phases{Calm: seconds(40)},
				Cluster: chaos.Cluster{Nodes: 1, Topics: []chaos.Topic{{Name: "t0", Partitions: 1, ReplicationFactor: 1}}},
			}})
			if err != nil {
				t.Fatal(err)
			}
			if finished := strings.Contains(log.String(), " scripts exited"); result.Verdict != verdict.Pass || !finished {
				t.Errorf("got %s with the violations %v, want a pass; the scripts finished: %v", result.Line(), result.Violations, finished)
			}
		})
	}
}
