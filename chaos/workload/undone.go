package workload

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"odradek/chaos"
	"odradek/linearizability/history"
)

// MemberMargin is how long group members keep running after the producers have stopped, so that
// they can catch up.
const MemberMargin = chaos.Duration(3e9)

// Undone returns one description for each partition in which a group has not caught up by the end
// of the run. A group must have processed all records that were acknowledged at least groupLag
// before the producers stopped. Its progress is the committed offset for a consumer group, and the
// start offset for a share group. Topics with retention or compaction are skipped.
func Undone(plan *chaos.Plan, table *history.Table) []string {
	var found []string
	for _, g := range plan.Groups {
		found = append(found, undone(plan, table, g.Name, g.Topics)...)
	}
	for _, g := range plan.Shares {
		found = append(found, undone(plan, table, g.Name, g.Topics)...)
	}
	return found
}

func undone(plan *chaos.Plan, table *history.Table, group string, topics []string) []string {
	var response *history.CommitOp
	for i := range table.Committed {
		if table.Committed[i].Group == group {
			response = &table.Committed[i]
		}
	}
	if response == nil {
		return nil // an incomplete final read is already a violation
	}
	promises, before := plan.Promises(), plan.Phases.HealEnd()-groupLag
	last := map[history.Partition]int64{}
	for i := range table.Sends {
		s := &table.Sends[i]
		p, _ := s.Place()
		if s.Acknowledged() && s.Offset >= 0 && s.Done < int64(before) && slices.Contains(topics, p.Topic) &&
			!promises.MayLose(p.Topic, s.Acks) && !plan.Trims(p.Topic) && !plan.Compacts(p.Topic) {
			last[p] = max(last[p], s.Offset)
		}
	}
	var found []string
	for _, p := range slices.SortedFunc(maps.Keys(last), func(a, b history.Partition) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Index, b.Index))
	}) {
		if done := response.Offset(p); done <= last[p] {
			found = append(found, fmt.Sprintf("group %s has processed up to offset %d of %s; offset %d was acknowledged before %v", group, done, p, last[p], before))
		}
	}
	return found
}

// groupLag exempts the last records from the check in Undone. A group must process only the records
// that were acknowledged at least this long before the producers stopped.
const groupLag = chaos.Duration(2e9)
