package check

import (
	"slices"

	"odradek/sim/clock"
	"odradek/sim/result"
)

// eligible checks KIP-966's rule for nodes that may have lost what they had not synced: such a node is no eligible leader replica any more when it is
// back in the cluster.
type eligible struct {
	lost map[string]int // nodes, with how many of their processes had begun before
	// whole are nodes whose last process has stopped as it was asked to: all is on their disks.
	whole map[string]bool
}

// Stopped takes the end of a node's process that it was asked for.
func (v *View) Stopped(node string) { v.whole[node] = true }

// Lost takes nodes that have just lost what they had not synced, and are down.
func (v *View) Lost(nodes []int) {
	for _, number := range nodes {
		if name := result.NodeName(number); !v.whole[name] {
			v.lost[name] = v.processes[name]
		}
	}
}

// checkEligible takes the news that a node is registered, and knows that.
func (v *View) checkEligible(node string, at clock.Time) {
	before, is := v.lost[node]
	if !is || v.processes[node] == before {
		return
	}
	delete(v.lost, node)
	if v.rollingBack {
		return
	}
	for _, p := range v.order {
		line := v.partitions[p].line
		if slices.ContainsFunc(line.ELR, func(id int32) bool { return result.NodeName(int(id)) == node }) {
			v.violate("eligible-after-loss", at, "%s may have lost records of %s, and is back as an eligible leader replica (partition epoch %d, ISR %v, ELR %v)",
				node, p, line.PartitionEpoch, line.ISR, line.ELR)
		}
	}
}
