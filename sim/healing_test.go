package sim

import (
	"errors"
	"maps"
	"strings"
	"testing"

	"odradek/chaos"
)

func TestUnopenableLogIsFetchedAgain(t *testing.T) {
	plan := smallPlan(fault(chaos.Crash, 1, chaos.Node(2), chaos.Params{}))
	plan.Phases.Faults = seconds(12)
	o := observe(t, plan)
	o.at(struck+0.5, func() {
		// Opening a log removes its temporary files, which fails for this one.
		disk, name := o.brokers[1].Disk(), "/data/t0-0/leader-epoch-checkpoint.tmp"
		if err := errors.Join(disk.Mkdir(name), disk.Mkdir(name+"/entry")); err != nil {
			t.Error(err)
		}
	})
	o.pass()
	if !strings.Contains(o.log.String(), "fetching it again from the leader") {
		t.Error("the node did not replace its log")
	}
}

// The comparison of the replicas at the end of the run finds any key that only node 2 still has.
func TestAbsentReplicaDoesNotReviveDeletedKeys(t *testing.T) {
	plan := smallPlan(fault(chaos.Crash, 7, chaos.Node(2), chaos.Params{}))
	plan.Phases.Faults = seconds(10)
	plan.Cluster.Config["log.cleaner.backoff.ms"] = "200"
	maps.Copy(plan.Cluster.Topics[0].Config, map[string]string{
		"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01", "delete.retention.ms": "0", "segment.ms": "500",
	})
	plan.Producers[0].Keys, plan.Producers[0].Tombstones = 150, 0.5
	o := observe(t, plan)
	o.pass()
	if !strings.Contains(o.log.String(), "the leader has removed tombstones") {
		t.Error("the node did not miss a tombstone")
	}
}
