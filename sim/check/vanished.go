package check

import (
	"slices"

	"odradek/chaos/result"
	"odradek/linearizability/history"
	"odradek/sim/clock"
)

// A vanishedLog is a replica's log that was deleted while its node was down.
type vanishedLog struct {
	node int32
	then nodeReport // the partition's latest report at that time
}

// Vanished records that a node, which is down, has lost the log directory with the given name.
func (v *View) Vanished(node int, name string) {
	for _, p := range v.order {
		if p.String() == name {
			v.vanished = append(v.vanished, vanishedLog{int32(node), v.partitions[p]})
		}
	}
}

// checkVanished reports replicas whose log was deleted but that never left the ISR and the eligible
// leader replicas. Such a replica loses records only if it is elected before it has fetched them
// again. Few runs would show that loss, so this check looks for its precondition.
func (v *View) checkVanished(now clock.Time) {
	for _, log := range v.vanished {
		if line := log.then.line; v.alwaysElectable(log) {
			v.violate("counts-after-loss", now, "%s lost its log of %s-%d in partition epoch %d, and has been in the ISR or an eligible leader replica ever since",
				result.NodeName(int(log.node)), line.Topic, line.Partition, line.PartitionEpoch)
		}
	}
}

// alwaysElectable reports whether the replica has been in the ISR or the eligible leader replicas
// in every partition epoch since its log was deleted. It returns false if an epoch was never
// reported, or if the topic has been re-created.
func (v *View) alwaysElectable(log vanishedLog) bool {
	p := history.Partition{Topic: log.then.line.Topic, Index: log.then.line.Partition}
	newest := v.partitions[p].line
	if newest.TopicID != log.then.line.TopicID {
		return false
	}
	for epoch := log.then.line.PartitionEpoch; epoch <= newest.PartitionEpoch; epoch++ {
		if line := v.byEpoch[epochKey{p, epoch}].line; !slices.Contains(line.ISR, log.node) && !slices.Contains(line.ELR, log.node) {
			return false
		}
	}
	return true
}
