package validate

import (
	"fmt"
	"slices"

	"odradek/linearizability/history"
	"odradek/linearizability/verdict"
)

// checkDeadLetters checks a share group that has a dead-letter queue. Each acknowledged record before
// the start offsets in fetch must have been accepted, or be in the queue.
func (c *checker) checkDeadLetters(fetch *history.CommitOp) {
	group := fetch.Group
	letters, read := c.table.DeadLetters[group]
	if !read || !slices.Contains(c.promises.DeadLetters, group) {
		return
	}
	copied := map[shareRecord][]string{}
	for _, letter := range letters {
		key := shareRecord{group, history.Partition{Topic: letter.Topic, Index: letter.Partition}, letter.Offset}
		copied[key] = append(copied[key], letter.Values...)
	}
	accepted := c.settledRecords(func(at history.Position) bool { return !at.Rejected })
	for s, key := range c.passedRecords(fetch) {
		value := c.table.Value(s.Value)
		if accepted[key] || slices.Contains(copied[key], value) || c.excuseMissing(s, key.partition, fetch) {
			continue
		}
		c.violate(verdict.LostDeadLetter, c.log(key.partition), fmt.Sprintf("share group %s starts at offset %d, but %q at offset %d was not accepted and is in no dead letter",
			group, fetch.Offset(key.partition), value, s.Offset), append(s.Events(c.table), fetch.Events(key.partition)...)...)
		return
	}
}
