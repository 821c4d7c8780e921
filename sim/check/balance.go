package check

import (
	"fmt"
	"slices"

	"odradek/chaos/oracle"
)

// emptyNodes lists the nodes without replicas in a cluster that balances itself. Manual
// reassignments pin topics and nodes, so a node may legitimately stay empty after one.
func (c *Cluster) emptyNodes() (items []oracle.Item) {
	if !c.Plan.Balances() || len(c.Plan.Reassignments) > 0 {
		return nil
	}
	c.View.Ledger.Examined("node-left-empty")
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
			items = append(items, oracle.Item{Check: "node-left-empty", Subject: n.Name(), Wait: c.Plan.Cluster.SessionTimeout(), Detail: fmt.Sprintf(
				"%s has no replica and the other nodes have %d, although automatic balancing is on", n.Name(), all)})
		}
	}
	return items
}
