package check

import (
	"slices"

	"odradek/linearizability/history"
	"odradek/sim/clock"
	"odradek/sim/result"
)

// A vanishedLog is a replica's log that was deleted while its node was down.
type vanishedLog struct {
	node int32
	then account // the newest of the partition at the time
}

// Vanished takes the news that a node, which is down, has lost the log that had a directory's name.
func (v *View) Vanished(node int, name string) {
	for _, p := range v.order {
		if p.String() == name {
			v.vanished = append(v.vanished, vanishedLog{int32(node), v.partitions[p]})
		}
	}
}

// checkVanished reports replicas that could have been elected at any time since their logs vanished: they never left both the ISR and the eligible
// leader replicas. Whether records are lost then depends on who is elected before the replica has fetched them again, which few runs show.
func (v *View) checkVanished(now clock.Time) {
	for _, log := range v.vanished {
		if line := log.then.line; v.alwaysCounted(log) {
			v.violate("counts-after-loss", now, "%s lost its log of %s-%d in partition epoch %d, and has been in the ISR or an eligible leader replica ever since",
				result.NodeName(int(log.node)), line.Topic, line.Partition, line.PartitionEpoch)
		}
	}
}

// alwaysCounted is false also if nobody has reported one of the partition epochs, or another topic has the name by now.
func (v *View) alwaysCounted(log vanishedLog) bool {
	p := history.Partition{Topic: log.then.line.Topic, Index: log.then.line.Partition}
	newest := v.partitions[p].line
	if newest.TopicID != log.then.line.TopicID {
		return false
	}
	for epoch := log.then.line.PartitionEpoch; epoch <= newest.PartitionEpoch; epoch++ {
		if line := v.told[epochKey{p, epoch}].line; !slices.Contains(line.ISR, log.node) && !slices.Contains(line.ELR, log.node) {
			return false
		}
	}
	return true
}
