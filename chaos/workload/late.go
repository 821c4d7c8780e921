package workload

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"odradek/chaos"
	"odradek/linearizability/history"
)

const (
	// lateSettle is the grace period after the fault phase in which slow responses are not yet
	// violations.
	lateSettle = 3 * time.Second
	// lateAfter is how long a poll may keep waiting for a record that has been acknowledged.
	lateAfter = 2 * time.Second
	// starvedPause is the longest pause between polls at which a consumer is still required to make
	// progress.
	starvedPause = chaos.Duration(200 * time.Millisecond)
)

// Late returns one description for each partition in which a long poll of a [chaos.Waiter] kept
// waiting long after a record had been acknowledged. Only the time after the cluster has healed
// counts.
func Late(plan *chaos.Plan, table *history.Table) (found []string) {
	healthy := int64(plan.Phases.FaultsEnd().D() + lateSettle)
	reported := map[history.Partition]bool{}
	acked := ackedBy(table, func(p history.Partition) bool {
		return slices.ContainsFunc(plan.Side.Waiters, func(w chaos.Waiter) bool { return w.Topic == p.Topic })
	})
	for i := range table.Reads {
		step := &table.Reads[i]
		if step.Assign || reported[step.Partition] || !strings.HasPrefix(step.Process, waiterName) {
			continue
		}
		for _, s := range acked[step.Partition] {
			if waited := time.Duration(step.Done - max(step.Invoked, s.Done, healthy)); s.Offset >= step.Offset && waited > lateAfter {
				found = append(found, fmt.Sprintf("%s waited at offset %d of %s for %v after %q had been acknowledged at offset %d",
					step.Process, step.Offset, step.Partition, waited, table.Value(s.Value), s.Offset))
				reported[step.Partition] = true
				break
			}
		}
	}
	return found
}

// Starved returns one description for each partition in which a consumer read nothing during the
// entire heal phase, although acknowledged records were waiting for it. Only consumers that poll
// frequently are checked. A consumer has nothing to read if the records that it has missed were
// deleted, and the log has no later ones.
func Starved(plan *chaos.Plan, table *history.Table) (found []string) {
	from, promises := int64(plan.Phases.FaultsEnd()), plan.Promises()
	acked := ackedBy(table, func(p history.Partition) bool { return !promises.MayForget(p.Topic) })
	type reader struct {
		process   string
		partition history.Partition
	}
	reached, moved := map[reader]int64{}, map[reader]bool{}
	for i := range table.Reads {
		step := &table.Reads[i]
		key := reader{step.Process, step.Partition}
		if !step.Assign && step.After > step.Offset {
			reached[key] = max(reached[key], step.After)
			moved[key] = moved[key] || step.Done > from
		}
	}
	last := lastReadable(plan, table, acked)
	check := func(process, topic string, partitions int) {
		for index := range partitions {
			key := reader{process, history.Partition{Topic: topic, Index: int32(index)}}
			for _, s := range acked[key.partition] {
				if s.Done < from && s.Offset >= reached[key] && last[key.partition] >= s.Offset && !moved[key] {
					found = append(found, fmt.Sprintf("%s read %s up to offset %d and then nothing in the heal phase, though %q had been acknowledged at offset %d",
						process, key.partition, reached[key], table.Value(s.Value), s.Offset))
					break
				}
			}
		}
	}
	for _, topic := range plan.Cluster.Topics {
		for i, c := range plan.Consumers {
			if !c.Committed && c.Pause <= starvedPause && slices.Contains(c.Topics, topic.Name) {
				check(fmt.Sprintf("consumer-%d", i+1), topic.Name, topic.Partitions)
			}
		}
		for i, w := range plan.Side.Waiters {
			for index := range topic.Partitions {
				if w.Topic == topic.Name {
					check(fmt.Sprintf("%s%d.%d", waiterName, i+1, index+1), topic.Name, index+1)
				}
			}
		}
	}
	return found
}

// lastReadable returns, for each partition of acked, the offset of the last record that was
// acknowledged in time to be read in the heal phase. It is -1 if the log start offset has passed
// that record.
func lastReadable(plan *chaos.Plan, table *history.Table, acked map[history.Partition][]*history.SendOp) map[history.Partition]int64 {
	deadline := int64(max(plan.Phases.FaultsEnd().D(), plan.Phases.HealEnd().D()-lateAfter))
	last := map[history.Partition]int64{}
	for partition, sends := range acked {
		last[partition] = -1
		for _, s := range sends {
			if s.Done < deadline {
				last[partition] = max(last[partition], s.Offset)
			}
		}
	}
	for _, lookup := range table.Ends {
		if lookup.Start > last[lookup.Partition] {
			last[lookup.Partition] = -1
		}
	}
	return last
}

// ackedBy returns, by partition, the sends with acks=all that were acknowledged with an offset.
func ackedBy(table *history.Table, wanted func(history.Partition) bool) map[history.Partition][]*history.SendOp {
	acked := map[history.Partition][]*history.SendOp{}
	for i := range table.Sends {
		s := &table.Sends[i]
		if p, ok := s.Place(); ok && s.Acknowledged() && s.Acks == history.AcksAll && s.Offset >= 0 && wanted(p) {
			acked[p] = append(acked[p], s)
		}
	}
	return acked
}
