package doctor

import (
	"fmt"
	"time"

	"odradek/broker/base/quote"
)

// abandonedMax limits the findings of abandonedGroups. An application can leave thousands behind.
const abandonedMax = 20

func abandonedGroups(c *Cluster) (found []Finding) {
	for _, g := range c.Groups {
		if g.Members == 0 && g.Lag > 0 && g.Grew > 0 {
			found = append(found, Finding{Warning, fmt.Sprintf("group %s has no members, and its lag of %d records is growing", quote.Shell(g.Name), g.Lag),
				fmt.Sprintf("Start its consumers, or delete the group: odradek group --delete --group %s", quote.Shell(g.Name))})
		}
	}
	if more := len(found) - abandonedMax; more > 1 {
		found = append(found[:abandonedMax], Finding{Warning, fmt.Sprintf("%d more groups have no members and a growing lag", more), "List them: odradek group --list"})
	}
	return found
}

func skippedGroups(c *Cluster) []Finding {
	if c.SkippedGroups == 0 {
		return nil
	}
	return []Finding{{Advice, fmt.Sprintf("the offsets of %d groups were skipped, because there are too many; groups with members were checked first", c.SkippedGroups),
		"Delete unused groups, or check one: odradek group --describe --group GROUP"}}
}

// blockedGroups reports groups that wait for a producer. It is only advice, because a transaction may
// be meant to take minutes, and hangingTransactions reports those that never end.
func blockedGroups(c *Cluster) (found []Finding) {
	for _, g := range c.Groups {
		if len(g.Blocked) == 0 {
			continue
		}
		p, remedy := g.Blocked[0], "Check whether it is hanging: odradek transactions find-hanging --topic "+g.Blocked[0].Topic
		if p.TransactionalID != "" {
			remedy = "Check the producer, wait for its transaction timeout, or abort it: odradek transactions force-terminate --transactional-id " + quote.Shell(p.TransactionalID)
		}
		found = append(found, Finding{Advice, fmt.Sprintf("group %s waits in %s-%d for an open transaction of producer %d, whose first record is %v old",
			quote.Shell(g.Name), p.Topic, p.Index, p.ProducerID, p.Age.Round(time.Second)), remedy})
	}
	return found
}

// stuckMembers reports members that send heartbeats but have committed nothing while they were
// watched. It is only advice, because a healthy consumer may commit less often, or not at all.
func stuckMembers(c *Cluster) (found []Finding) {
	for _, g := range c.Groups {
		if len(g.Stuck) == 0 {
			continue
		}
		var partitions []string
		for _, p := range g.Stuck {
			partitions = append(partitions, fmt.Sprintf("%s-%d", p.Topic, p.Index))
		}
		name, oldest := quote.Shell(g.Name), g.Stuck[0]
		remedy := "This is normal if it commits less often, so check whether its offset moves later: odradek group --describe --group " + name
		if oldest.Offset >= 0 {
			remedy += fmt.Sprintf(". Only if its log shows that it fails on that record, stop the group and run: odradek group --reset-offsets --group %s --topic %s:%d --skip-record --execute",
				name, oldest.Topic, oldest.Index)
		}
		symptom := fmt.Sprintf("its member %s at %s did not commit", quote.Shell(oldest.ClientID), oldest.Host)
		if g.Share {
			symptom = "its members finished no record there"
		}
		found = append(found, Finding{Advice, fmt.Sprintf("group %s may be stuck in %s: %s in the %v that it was watched, although the next record of %s is %v old",
			name, list(partitions), symptom, g.Watched.Round(time.Second), partitions[0], oldest.Age.Round(time.Second)), remedy})
	}
	return found
}

// groupsAhead reports groups whose committed offset is beyond the end of the log, which happens
// when a log loses records. Such a group shows no lag, so the problem is otherwise hidden.
func groupsAhead(c *Cluster) (found []Finding) {
	for _, g := range c.Groups {
		if len(g.Ahead) > 0 {
			found = append(found, Finding{Warning,
				fmt.Sprintf("group %s has committed offsets beyond the end of %s, and will skip new records if the log reaches them first", quote.Shell(g.Name), list(g.Ahead)),
				fmt.Sprintf("Reset its offsets: odradek group --reset-offsets --group %s", quote.Shell(g.Name))})
		}
	}
	return found
}

func hangingTransactions(c *Cluster) (found []Finding) {
	for _, t := range c.Transactions {
		found = append(found, Finding{Critical, fmt.Sprintf("a transaction of producer %d has been hanging in %s-%d since %s and blocks consumers with isolation.level=read_committed",
			t.ProducerID, t.Topic, t.Partition, t.Last.Format(time.DateTime)),
			fmt.Sprintf("Abort it: odradek transactions abort --topic %s --partition %d --start-offset %d", t.Topic, t.Partition, t.Start)})
	}
	return found
}
