package check

import (
	"fmt"
	"slices"

	"odradek/sim/clock"
	"odradek/sim/result"
)

// empty reports nodes without any replica in a cluster that balances itself, and has had the time to.
// Manual reassignments pin topics and nodes, so a node may rightly stay empty after one.
func (c *Cluster) empty(now clock.Time) {
	if !c.Plan.Balances() || len(c.Plan.Reassignments) > 0 {
		return
	}
	held, all := make([]int, len(c.Brokers)+1), 0
	for _, p := range c.View.order {
		for _, id := range c.View.partitions[p].line.Replicas {
			held[id]++
			all++
		}
	}
	removed := c.Plan.Removed()
	for i, n := range c.Brokers {
		if held[i+1] == 0 && !slices.Contains(removed, i+1) && all >= len(c.Brokers) {
			c.Report.Violate(result.Violation{Kind: "node-left-empty", At: now.Sub(0), Words: fmt.Sprintf(
				"%s has no replica, the others have %d, and replicas are to be moved until all nodes have as many", n.Name(), all)})
		}
	}
}
