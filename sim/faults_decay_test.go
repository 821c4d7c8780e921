package sim

import (
	"strconv"
	"strings"
	"testing"

	"odradek/chaos"
)

func TestDecayedReplicasRepairEachOther(t *testing.T) {
	plan := smallPlan(chaos.Fault{At: seconds(6), Kind: chaos.Decay, Target: chaos.Everyone})
	plan.Cluster.Config["log.scrub.interval.ms"] = "1000"
	plan.Cluster.Topics[0].Config["internal.segment.bytes"] = "2048"
	o := observe(t, plan)
	o.pass()
	if repairs := strings.Count(o.log.String(), "segment repaired"); repairs < 3 {
		t.Errorf("%d segments were repaired, want at least 3", repairs)
	}
}

func TestControllerReplacesItsDamagedSnapshot(t *testing.T) {
	plan := smallPlan(
		chaos.Fault{At: seconds(3), For: seconds(5), Kind: chaos.Crash, Target: chaos.Node(4)},
		chaos.Fault{At: seconds(7.9), Kind: chaos.DecaySnapshot, Target: chaos.ActiveController},
	)
	plan.Cluster.Nodes, plan.Cluster.Config["internal.metadata.snapshot.entries"] = 4, "4"
	for i := range 12 { // Node 4 misses more entries than the log keeps.
		change := chaos.TopicChange{At: seconds(3.2 + 0.1*float64(i)), Topic: "t0", Config: map[string]string{"index.interval.bytes": strconv.Itoa(1000 + i)}}
		plan.Side.TopicChanges = append(plan.Side.TopicChanges, change)
	}
	o := observe(t, plan)
	o.pass()
	if !strings.Contains(o.log.String(), "replacing it with a snapshot") {
		t.Error("no node has found its snapshot damaged")
	}
}
