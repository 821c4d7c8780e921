package sim

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/linearizability/history"
)

// The logs of ISR members are sampled during a run, except on nodes where a fault may have
// destroyed data.
func TestISRLogsAreSampledDuringRun(t *testing.T) {
	lost := fault(chaos.PowerLoss, 0.5, chaos.Node(1), chaos.Params{})
	lost.At = seconds(3.5)
	o := observe(t, smallPlan(lost, fault(chaos.Crash, 1, chaos.Node(3), chaos.Params{})))
	o.pass()
	late := history.SendOp{Outcome: history.OK, Ended: true, Asked: history.Partition{Topic: "t0"}, Offset: 1 << 40, Acks: history.AcksAll, Done: int64(seconds(5))}
	o.checks.Acknowledged(&history.Table{Sends: []history.SendOp{late}}, history.Promises{})
	// Nodes are sampled in order, and the first that lacks the record is named.
	fullISR := regexp.MustCompile(`in the ISR \[\d \d \d\]`) // in the order of the replicas, which is random
	if found := o.result.Violations; len(found) != 1 || !strings.Contains(found[0].Words, "the log of node-2 ends") || !fullISR.MatchString(found[0].Words) {
		t.Errorf("got %v, want one violation that names node-2 in an ISR of three", found)
	}
}

// The voters' logs of a real run are found, parsed and compared.
func TestQuorumLogsAreCompared(t *testing.T) {
	plan := smallPlan()
	plan.Seed++
	o, other := observe(t, smallPlan()), observe(t, plan)
	o.pass()
	other.pass()
	before := len(o.result.Violations)
	o.brokers[1].SwapDisk(other.brokers[1].Disk())
	if err := o.checks.Settled(o.simulation.Now()); err != nil {
		t.Fatal(err)
	}
	if found := o.result.Violations[before:]; !slices.ContainsFunc(found, func(v result.Violation) bool {
		return v.Kind == "metadata-forks" && strings.Contains(v.Words, "differs between node-2 and node-1") && v.At >= time.Second
	}) {
		t.Errorf("got %v, want metadata-forks between node-2 and node-1", found)
	}
}
