package check

import (
	"odradek/chaos/result"
	"odradek/linearizability/history"
)

// ReportedEpoch returns the partition epoch that a node has reported last.
func (v *View) ReportedEpoch(node string, p history.Partition) int32 {
	return v.last[nodeKey{p, node}].epoch
}

// LedSince reports whether a node is known to have led a partition in every partition epoch since
// from, without skipping a leader epoch.
func (v *View) LedSince(node string, p history.Partition, from int32) bool {
	for epoch := from; epoch <= max(from, v.partitions[p].line.PartitionEpoch); epoch++ {
		report, known := v.byEpoch[epochKey{p, epoch}]
		if !known || result.NodeName(int(report.line.Leader)) != node {
			return false
		}
	}
	return !v.rollingBack && v.skipped[nodeKey{p, node}] <= from
}
