package doctor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"odradek/broker/protocol/problem"
)

// offlineState is a reason why a partition has no leader.
type offlineState int

const (
	allReplicasDown offlineState = iota
	someReplicasDown
	allReplicasOffline
	noCompleteReplica
)

// replicaID names a replica.
type replicaID struct {
	node      int32
	topic     string
	partition int32
}

// offlineReplicas returns the replicas that running nodes report as offline.
func (c *Cluster) offlineReplicas() map[replicaID]bool {
	offline := map[replicaID]bool{}
	for _, n := range c.Nodes {
		for _, d := range n.Dirs {
			for _, p := range d.Problems {
				if p.Kind == problem.ReplicaFailed {
					offline[replicaID{n.ID, p.Topic, p.Partition}] = true
				}
			}
		}
	}
	return offline
}

func (c *Cluster) offlineState(topic string, p *Partition, offline map[replicaID]bool) offlineState {
	down := slices.DeleteFunc(slices.Clone(p.Replicas), c.isUp)
	switch {
	case len(down) == len(p.Replicas):
		return allReplicasDown
	case !slices.ContainsFunc(p.Replicas, func(id int32) bool { return c.isUp(id) && !offline[replicaID{id, topic, p.Index}] }):
		return allReplicasOffline
	case len(down) == 0:
		return noCompleteReplica
	}
	return someReplicasDown
}

// noLeader returns a finding for each state that leaderless partitions are in. Its commands lose
// records, so they name only the first of those partitions.
func noLeader(c *Cluster) (found []Finding) {
	offline := c.offlineReplicas()
	for state := allReplicasDown; state <= noCompleteReplica; state++ {
		var topic string
		var first *Partition
		names, outOfSync := c.partitions(func(t *Topic, p *Partition) bool {
			matches := p.Leader < 0 && c.offlineState(t.Name, p, offline) == state
			if matches && first == nil {
				topic, first = t.Name, p
			}
			return matches
		})
		if first == nil {
			continue
		}
		// Without a leader, no replica can catch up, so running nodes are not the cause.
		down := slices.DeleteFunc(slices.Clone(outOfSync), c.isUp)
		reason, remedy := c.explainOutOfSync(down)
		each := english.PluralWord(len(names), "", ", for each partition")
		elect := fmt.Sprintf("odradek elect-leaders --election-type unclean --topic %s --partition %d", topic, first.Index)
		giveUp := ". If the replicas are permanently lost, delete the topic"
		if reassign := c.reassignCommand(topic, first); reassign != "" {
			giveUp += ", or continue without their records" + each + ": " + reassign + " && " + elect
		}
		switch state {
		case allReplicasDown:
			remedy += giveUp
		case allReplicasOffline:
			if fix := "Remove the cause that is reported for the offline replicas"; len(down) == 0 {
				reason, remedy = "no replica can open its log", fix+giveUp
			} else {
				reason, remedy = reason+", and no running replica can open its log", remedy+". "+fix+giveUp
			}
		case someReplicasDown:
			reason += ", and may have records that the running replicas lack"
			if len(down) > 1 {
				remedy += ". A partition needs only the replicas that were last in sync, so start with the node that stopped last"
			}
			running := slices.DeleteFunc(slices.Sorted(slices.Values(outOfSync)), func(id int32) bool { return !c.isUp(id) })
			remedy += ". Also check that the volumes of " + c.nodesWithDirs(running) + " are mounted"
			remedy += ". To accept the loss of such records instead" + each + ": " + elect
		case noCompleteReplica:
			reason = "no running replica is known to have all records"
			remedy = "Check " + c.nodesWithDirs(slices.Sorted(slices.Values(outOfSync))) + " for offline replicas, and for a start on an empty directory because a volume was not mounted. To continue with the newest available log instead" + each + ": " + elect
		}
		what := fmt.Sprintf("%d %s offline (%s): %s", len(names), english.PluralWord(len(names), "partition is", "partitions are"), list(names), reason)
		found = append(found, Finding{Critical, what, remedy})
	}
	return found
}

// nodesWithDirs formats nodes with their data directories, as in "node 1 (/a, /b), node 2 (/a)".
func (c *Cluster) nodesWithDirs(ids []int32) string {
	names := make([]string, len(ids))
	for i, id := range ids {
		var paths []string
		for _, d := range c.node(id).Dirs {
			paths = append(paths, d.Path)
		}
		if names[i] = fmt.Sprint("node ", id); len(paths) > 0 {
			names[i] += " (" + list(paths) + ")"
		}
	}
	return list(names)
}

// reassignCommand returns a shell command that moves a partition to other running brokers, or ""
// if there are none.
func (c *Cluster) reassignCommand(topic string, p *Partition) string {
	var targets []string
	for _, n := range c.Nodes {
		usable := len(n.Dirs) == 0 || slices.ContainsFunc(n.Dirs, func(d Dir) bool { return !d.Failed && !d.Cordoned })
		if !n.Down && usable && !slices.Contains(p.Replicas, n.ID) && len(targets) < len(p.Replicas)-len(p.Adding) {
			targets = append(targets, fmt.Sprint(n.ID))
		}
	}
	if len(targets) == 0 {
		return ""
	}
	return fmt.Sprintf(`echo '{"version":1,"partitions":[{"topic":%q,"partition":%d,"replicas":[%s]}]}' > move.json`, topic, p.Index, strings.Join(targets, ",")) +
		" && odradek reassign --execute --additional --reassignment-json-file move.json"
}
