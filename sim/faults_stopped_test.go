package sim

import (
	"strings"
	"testing"

	"odradek/chaos"
)

func TestDirectoryCopiedTwiceStaysOnline(t *testing.T) {
	plan := smallPlan(
		chaos.Fault{At: seconds(3.5), Kind: chaos.Backup, Target: chaos.Everyone},
		chaos.Fault{At: seconds(6.5), For: seconds(1.4), Kind: chaos.CopyTwice, Target: chaos.Node(2)})
	topic := plan.Cluster.Topics[0].Config
	topic["cleanup.policy"], topic["min.cleanable.dirty.ratio"], topic["segment.ms"] = "compact", "0.01", "500"
	plan.Cluster.Config["log.cleaner.backoff.ms"] = "300"
	o := observe(t, plan)
	if o.pass(); !strings.Contains(o.log.String(), "deleting an obsolete segment") {
		t.Error("the node found no obsolete segment")
	}
}

func TestDecayedActiveSegmentsAreRepaired(t *testing.T) {
	plan := smallPlan(chaos.Fault{At: seconds(6), For: seconds(1.5), Kind: chaos.DecayActive, Target: chaos.Node(2)})
	plan.Cluster.Config["log.scrub.interval.ms"] = "1000"
	plan.Cluster.Topics[0].Config["internal.segment.bytes"] = "1048576"
	o := observe(t, plan)
	o.pass()
	if repairs := strings.Count(o.log.String(), "segment repaired"); repairs != 2 {
		t.Errorf("%d segments were repaired, want 2", repairs)
	}
	if !strings.Contains(o.log.String(), "does not start with the records that were written to it") {
		t.Error("the node did not notice the segment of another log")
	}
}

func TestOffsetShiftedIntoAGapIsRepaired(t *testing.T) {
	plan := smallPlan(chaos.Fault{At: seconds(6), For: seconds(1.5), Kind: chaos.DecayActive, Target: chaos.Node(2)})
	topic := plan.Cluster.Topics[0].Config
	topic["cleanup.policy"], topic["min.cleanable.dirty.ratio"], topic["segment.ms"] = "compact", "0.01", "500"
	plan.Cluster.Config["log.cleaner.backoff.ms"], plan.Cluster.Config["log.scrub.interval.ms"] = "300", "1000"
	o := observe(t, plan)
	if o.pass(); !strings.Contains(o.log.String(), "segment repaired") {
		t.Error("no segment was repaired")
	}
}
