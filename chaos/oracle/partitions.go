package oracle

import (
	"fmt"
	"slices"

	"odradek/chaos"
	"odradek/linearizability/history"
)

// PartitionState is the latest metadata of a partition.
type PartitionState struct {
	Leader        int32 // -1 for none
	Replicas, ISR []int32
	Reassigning   bool
	// Progress changes when the metadata changes, or a replica's log grows.
	Progress int64
}

// PendingPartitions lists the elections, the replication and the reassignments that are unfinished.
// A node that stays down must not lead or share an ISR.
func PendingPartitions(plan *chaos.Plan, states map[history.Partition]PartitionState) (items []Item) {
	internal, factors := plan.Cluster.Internal(), map[history.Partition]int{}
	for i, topic := range slices.Concat(internal, plan.AtEnd().Topics) {
		for index := range topic.Partitions {
			p := history.Partition{Topic: topic.Name, Index: int32(index)}
			if _, known := states[p]; !known && i >= len(internal) { // internal topics are created on first use
				items = append(items, Item{Check: "isr-not-full", Partition: p, Detail: p.String() + ": no broker ever reported it"})
			}
			if _, moved := plan.Target(topic.Name, index); !moved && !plan.Added(p) {
				factors[p] = topic.ReplicationFactor
			}
		}
	}
	for _, p := range sortedPartitions(states) {
		s := states[p]
		add := func(check, problem string) {
			items = append(items, Item{
				Check: check, Partition: p, Progress: s.Progress, Wait: max(plan.Phases.Read.D()-StallMax, plan.Cluster.SessionTimeout()),
				Detail: fmt.Sprintf("%s: %s (leader %d, ISR %v of %v)", p, problem, s.Leader, s.ISR, s.Replicas),
			})
		}
		if problem := s.problem(plan, p, factors[p]); problem != "" {
			add("isr-not-full", problem)
		}
		if s.Reassigning {
			add("reassignment-not-ended", "a reassignment is in progress")
		}
	}
	return items
}

// problem describes why a partition is not healthy, or returns "". factor is 0 if it is unknown.
func (s PartitionState) problem(plan *chaos.Plan, p history.Partition, factor int) string {
	left := plan.Left()
	isLeft := func(id int32) bool { return slices.Contains(left, int(id)) }
	target, _ := plan.Target(p.Topic, int(p.Index))
	switch {
	case s.Leader < 0:
		return "no leader"
	case isLeft(s.Leader):
		return "the leader stays down"
	case slices.ContainsFunc(s.ISR, isLeft):
		return "a node in the ISR stays down"
	case len(target.Replicas) > 0 && !sameNodes(s.Replicas, target.Replicas, !plan.Succession):
		return fmt.Sprintf("the replicas %v were requested at %v", target.Replicas, target.At)
	case len(s.Replicas) < factor:
		return fmt.Sprintf("the replication factor is %d", factor)
	case slices.ContainsFunc(s.Replicas, func(id int32) bool { return !isLeft(id) && !slices.Contains(s.ISR, id) }):
		return "a replica is not in sync"
	}
	return ""
}

// sameNodes compares two replica lists, whose first element is the preferred leader. The order is
// ignored unless ordered is set, because a succession changes it.
func sameNodes(have []int32, want []int, ordered bool) bool {
	if !ordered {
		have, want = slices.Sorted(slices.Values(have)), slices.Sorted(slices.Values(want))
	}
	return slices.EqualFunc(have, want, func(a int32, b int) bool { return int(a) == b })
}
