package doctor

import (
	"fmt"
	"slices"

	"github.com/dustin/go-humanize/english"
)

// partitions returns the names of the partitions for which bad is true, and the nodes that hold
// their out-of-sync replicas.
func (c *Cluster) partitions(bad func(*Topic, *Partition) bool) (names []string, outOfSync []int32) {
	for i := range c.Topics {
		t := &c.Topics[i]
		for j := range t.Partitions {
			p := &t.Partitions[j]
			if !bad(t, p) {
				continue
			}
			names = append(names, fmt.Sprintf("%s-%d", t.Name, p.Index))
			for _, id := range p.Replicas {
				if !slices.Contains(p.ISR, id) && !slices.Contains(outOfSync, id) {
					outOfSync = append(outOfSync, id)
				}
			}
		}
	}
	slices.Sort(outOfSync)
	return names, outOfSync
}

// stalledPartitions reports partitions whose leader or in-sync replica is unreachable while there
// is no active controller. These partitions stay blocked, because only a controller can elect
// another leader or shrink the ISR.
func stalledPartitions(c *Cluster) (found []Finding) {
	if !c.NoController {
		return nil
	}
	const remedy = "Restore the metadata quorum"
	isUnreachable := func(id int32) bool { return c.node(id).Unreachable }
	if names, _ := c.partitions(func(_ *Topic, p *Partition) bool { return isUnreachable(p.Leader) }); len(names) > 0 {
		found = append(found, Finding{Critical, fmt.Sprintf("%d %s an unreachable leader (%s)", len(names), english.PluralWord(len(names), "partition has", "partitions have"), list(names)), remedy})
	}
	names, _ := c.partitions(func(_ *Topic, p *Partition) bool {
		return !isUnreachable(p.Leader) && slices.ContainsFunc(p.ISR, isUnreachable)
	})
	if len(names) > 0 {
		found = append(found, Finding{Critical, fmt.Sprintf("%d %s can't acknowledge records with acks=all or acks=1, because an in-sync replica is unreachable (%s)",
			len(names), english.PluralWord(len(names), "partition", "partitions"), list(names)), remedy})
	}
	return found
}

func belowMinInsync(c *Cluster) []Finding {
	rejects := func(t *Topic, p *Partition) bool {
		return p.Leader >= 0 && len(p.ISR) < min(t.MinInsync, len(p.Replicas))
	}
	names, outOfSync := c.partitions(rejects)
	if len(names) == 0 {
		return nil
	}
	reason, remedy := c.explainOutOfSync(outOfSync)
	growing, _ := c.partitions(func(t *Topic, p *Partition) bool {
		return rejects(t, p) && len(p.Adding) > 0 && len(p.Replicas)-len(p.Adding) < t.MinInsync
	})
	if len(growing) > 0 {
		remedy += ". The replicas that a reassignment adds to " + list(growing) + " count toward the minimum: lower the topic's min.insync.replicas until it completes"
	}
	return []Finding{{Critical, fmt.Sprintf("%d %s records with acks=all, because the ISR is smaller than min.insync.replicas (%s): %s",
		len(names), english.PluralWord(len(names), "partition rejects", "partitions reject"), list(names), reason), remedy}}
}

func underReplicated(c *Cluster) []Finding {
	names, outOfSync := c.partitions(func(t *Topic, p *Partition) bool {
		return p.Leader >= 0 && len(p.ISR) < len(p.Replicas)-len(p.Adding) && len(p.ISR) >= t.MinInsync
	})
	if len(names) == 0 {
		return nil
	}
	reason, remedy := c.explainOutOfSync(outOfSync)
	return []Finding{{Warning, fmt.Sprintf("%d %s under-replicated (%s): %s", len(names), english.PluralWord(len(names), "partition is", "partitions are"), list(names), reason), remedy}}
}

// stuckMoves reports reassignments that can't make progress because a target node is down.
func stuckMoves(c *Cluster) []Finding {
	var names []string
	var waiting []int32
	for _, t := range c.Topics {
		for _, p := range t.Partitions {
			for _, id := range p.Adding {
				if c.isUp(id) {
					continue
				}
				names = append(names, fmt.Sprintf("%s-%d", t.Name, p.Index))
				if !slices.Contains(waiting, id) {
					waiting = append(waiting, id)
				}
			}
		}
	}
	if len(names) == 0 {
		return nil
	}
	names = slices.Compact(names)
	slices.Sort(waiting)
	reason, remedy := c.explainOutOfSync(waiting)
	return []Finding{{Warning, fmt.Sprintf("%s (%s): %s", english.PluralWord(len(names), "a reassignment is waiting to move a partition", "reassignments are waiting to move partitions"),
		list(names), reason),
		remedy + ", or cancel the moves: odradek reassign --cancel --reassignment-json-file FILE"}}
}

// topics returns the names of the topics for which bad is true.
func (c *Cluster) topics(bad func(*Topic) bool) (names []string) {
	for i := range c.Topics {
		if bad(&c.Topics[i]) {
			names = append(names, c.Topics[i].Name)
		}
	}
	return names
}

// replicas returns the smallest replication factor among the topic's partitions.
func (t *Topic) replicas() int {
	least := 0
	for i, p := range t.Partitions {
		if n := len(p.Replicas); i == 0 || n < least {
			least = n
		}
	}
	return least
}

func fewReplicas(c *Cluster) []Finding {
	names := c.topics(func(t *Topic) bool { return t.replicas() == 1 })
	if len(names) == 0 || len(c.Nodes) < 2 {
		return nil
	}
	return []Finding{{Warning, fmt.Sprintf("%d %s a single replica, and %s lost if that disk fails (%s)", len(names), english.PluralWord(len(names), "topic has", "topics have"), english.PluralWord(len(names), "is", "are"), list(names)),
		"Add replicas: odradek reassign --execute --reassignment-json-file FILE"}}
}

func minInsyncOfOne(c *Cluster) []Finding {
	names := c.topics(func(t *Topic) bool { return t.MinInsync == 1 && t.replicas() >= 3 })
	if len(names) == 0 {
		return nil
	}
	return []Finding{{Warning, fmt.Sprintf("%d %s min.insync.replicas=1 and several replicas: a record with acks=all may be on one disk only (%s)", len(names), english.PluralWord(len(names), "topic has", "topics have"), list(names)),
		"odradek config --alter --entity-type topics --entity-name " + names[0] + " --add-config min.insync.replicas=2"}}
}

func uncleanElections(c *Cluster) []Finding {
	names := c.topics(func(t *Topic) bool { return t.Unclean })
	if len(names) == 0 {
		return nil
	}
	return []Finding{{Warning, fmt.Sprintf("%d %s electing leaders that lack acknowledged records (unclean.leader.election.enable: %s)", len(names), english.PluralWord(len(names), "topic allows", "topics allow"), list(names)),
		"Unless losing these records is acceptable: odradek config --alter --entity-type topics --entity-name " + names[0] + " --add-config unclean.leader.election.enable=false"}}
}
