package doctor

import (
	"fmt"
	"time"

	"odradek/internal/base/quote"
)

func abandonedGroups(c *Cluster) (found []Finding) {
	for _, g := range c.Groups {
		if g.Members == 0 && g.Lag > 0 && g.Grew > 0 {
			found = append(found, Finding{Warning, fmt.Sprintf("group %s has no members, and its lag of %d records is growing", quote.Shell(g.Name), g.Lag),
				fmt.Sprintf("Start its consumers, or delete the group: odradek group --delete --group %s", quote.Shell(g.Name))})
		}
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
