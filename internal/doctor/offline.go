package doctor

import (
	"fmt"
	"slices"
	"strings"
)

// offlineState is a reason why a partition has no leader.
type offlineState int

const (
	allReplicasDown offlineState = iota
	someReplicasDown
	noCompleteReplica
)

func (c *Cluster) offlineState(p *Partition) offlineState {
	switch down := slices.DeleteFunc(slices.Clone(p.Replicas), c.isUp); len(down) {
	case len(p.Replicas):
		return allReplicasDown
	case 0:
		return noCompleteReplica
	}
	return someReplicasDown
}

// noLeader returns a finding for each state that leaderless partitions are in. Its commands lose
// records, so they name only the first of those partitions.
func noLeader(c *Cluster) (found []Finding) {
	for state := allReplicasDown; state <= noCompleteReplica; state++ {
		var topic string
		var first *Partition
		names, outOfSync := c.partitions(func(t *Topic, p *Partition) bool {
			matches := p.Leader < 0 && c.offlineState(p) == state
			if matches && first == nil {
				topic, first = t.Name, p
			}
			return matches
		})
		if first == nil {
			continue
		}
		// Without a leader, no replica can catch up, so running nodes are not the cause.
		reason, remedy := c.explainOutOfSync(slices.DeleteFunc(outOfSync, c.isUp))
		each := plural(len(names), "", ", for each partition")
		elect := fmt.Sprintf("odradek elect-leaders --election-type unclean --topic %s --partition %d", topic, first.Index)
		switch state {
		case allReplicasDown:
			remedy += ". If the replicas are permanently lost, delete the topic, or continue without their records" + each + ": " +
				c.reassignCommand(topic, first) + " && " + elect
		case someReplicasDown:
			reason += ", and may have records that the running replicas lack"
			remedy += ". To accept the loss of such records instead" + each + ": " + elect
		case noCompleteReplica:
			reason = "no running replica is known to have all records"
			remedy = "Repair offline replicas, and mount missing volumes. To continue with the newest available log instead" + each + ": " + elect
		}
		what := fmt.Sprintf("%d %s offline (%s): %s", len(names), plural(len(names), "partition is", "partitions are"), list(names), reason)
		found = append(found, Finding{Critical, what, remedy})
	}
	return found
}

// reassignCommand returns a shell command that moves a partition to running brokers.
func (c *Cluster) reassignCommand(topic string, p *Partition) string {
	var targets []string
	for _, n := range c.Nodes {
		usable := len(n.Dirs) == 0 || slices.ContainsFunc(n.Dirs, func(d Dir) bool { return !d.Failed && !d.Cordoned })
		if !n.Down && usable && len(targets) < len(p.Replicas)-len(p.Adding) {
			targets = append(targets, fmt.Sprint(n.ID))
		}
	}
	return fmt.Sprintf(`echo '{"version":1,"partitions":[{"topic":%q,"partition":%d,"replicas":[%s]}]}' > move.json`, topic, p.Index, strings.Join(targets, ",")) +
		" && odradek reassign --execute --additional --reassignment-json-file move.json"
}
