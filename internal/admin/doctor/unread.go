package doctor

import (
	"fmt"

	"odradek/broker/base/quote"
)

// Unread describes a group whose unread records retention has deleted, or soon will.
type Unread struct {
	Group string
	// Missed counts the deleted offsets in the partitions MissedIn.
	Missed           int64
	MissedIn, AtRisk []string
}

// unreadRecords reports a loss that the lag hides, because it does not count deleted records.
func unreadRecords(c *Cluster) (found []Finding) {
	for _, u := range c.Unread {
		name := quote.Shell(u.Group)
		if u.Missed > 0 {
			found = append(found, Finding{Warning, fmt.Sprintf("group %s has missed up to %d records of %s, which were deleted before it read them", name, u.Missed, list(u.MissedIn)),
				fmt.Sprintf("odradek changes shows who has shortened the retention or deleted records. Delete the group if it is unused, or continue with the oldest remaining records: "+
					"odradek group --reset-offsets --group %s --all-topics --shift-by 0 --execute", name)})
		}
		if len(u.AtRisk) > 0 {
			found = append(found, Finding{Warning, fmt.Sprintf("retention will soon delete records of %s that group %s has not read", list(u.AtRisk), name),
				"Start or add consumers, or raise the topic's retention.ms and retention.bytes until the group has caught up"})
		}
	}
	return found
}
