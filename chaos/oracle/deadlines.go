package oracle

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"odradek/chaos"
	"odradek/linearizability/history"
)

// Overdue lists the work that a complete history shows to have missed its deadline.
func Overdue(plan *chaos.Plan, table *history.Table) []Item {
	return slices.Concat(UnwrittenTopics(plan, table), LatePolls(plan, table), pausedProducers(plan, table))
}

// expectedSendsMin is the number of sends that a topic must be expected to receive, at the plan's
// rates, for UnwrittenTopics to check it.
const expectedSendsMin = 3

// UnwrittenTopics lists the topics that have acknowledged no record since the middle of the heal
// phase. In a tight plan, the record must also have been sent since then, and every send must
// have finished.
func UnwrittenTopics(plan *chaos.Plan, table *history.Table) (items []Item) {
	from, to, tight := plan.Phases.FaultsEnd()+plan.Phases.Heal/2, plan.Phases.HealEnd(), Tight(plan)
	for _, topic := range plan.Cluster.Topics {
		expected := 0.0
		for _, p := range plan.Producers {
			if p.Acks != "0" && p.Records == 0 && slices.Contains(p.Topics, topic.Name) {
				expected += p.RecordsPerSecond / float64(len(p.Topics)) * (to - from).D().Seconds()
			}
		}
		sent, acknowledged, open := 0, 0, 0
		for i := range table.Sends {
			s := &table.Sends[i]
			if s.Asked.Topic != topic.Name || s.Acks == history.AcksNone || s.Invoked >= int64(to) || s.Invoked < int64(from) && (tight || s.Done < int64(from)) {
				continue
			}
			if sent++; s.Acknowledged() {
				acknowledged++
			} else if !s.Ended {
				open++
			}
		}
		if expected >= expectedSendsMin && (acknowledged == 0 || tight && open > 0) {
			items = append(items, Item{Check: "no-progress", Subject: "topic " + topic.Name, Detail: fmt.Sprintf(
				"topic %s: from %v to %v, with every fault undone, %d records were sent, %d were acknowledged, and %d got no response", topic.Name, from, to, sent, acknowledged, open)})
		}
	}
	return items
}

const (
	// reconnectTime is the period after the faults in which a long poll may still be late.
	reconnectTime = 3 * time.Second
	// notifyMax is how long a long poll may keep waiting for a record that has been acknowledged.
	notifyMax = 2 * time.Second
)

// LatePolls lists the partitions in which a long poll of a [chaos.Waiter] kept waiting after a record
// had been acknowledged.
func LatePolls(plan *chaos.Plan, table *history.Table) (items []Item) {
	acked := map[history.Partition][]*history.SendOp{}
	for i := range table.Sends {
		if s := &table.Sends[i]; s.Acknowledged() && s.Acks == history.AcksAll {
			p, _ := s.Place()
			acked[p] = append(acked[p], s)
		}
	}
	healthy := int64(plan.Phases.FaultsEnd().D() + reconnectTime)
	for i := range table.Reads {
		step := &table.Reads[i]
		if step.Assign || !strings.HasPrefix(step.Process, waiterPrefix) {
			continue
		}
		for _, s := range acked[step.Partition] {
			if waited := time.Duration(step.Done - max(step.Invoked, s.Done, healthy)); s.Offset >= step.Offset && waited > notifyMax {
				items = append(items, Item{Check: "told-late", Partition: step.Partition, Subject: step.Process, Detail: fmt.Sprintf(
					"%s waited at offset %d of %s for %v after %q had been acknowledged at offset %d", step.Process, step.Offset, step.Partition, waited, table.Value(s.Value), s.Offset)})
				delete(acked, step.Partition) // Report each partition once.
				break
			}
		}
	}
	return items
}

// pauseMax is how long planned maintenance may delay a write.
const pauseMax = 2 * time.Second

// limitsPauses reports whether pauseMax applies to a plan.
func limitsPauses(plan *chaos.Plan) bool { return Tight(plan) && plan.OnlyMaintains() }

// pausedProducers lists the producers whose writes planned maintenance has delayed.
func pausedProducers(plan *chaos.Plan, table *history.Table) (items []Item) {
	if !limitsPauses(plan) {
		return nil
	}
	for number, producer := range plan.Producers {
		name, limit := fmt.Sprint("producer-", number+1), pauseMax+producer.Linger.D()+3*producer.Backoff.D()
		if i := slices.IndexFunc(table.Sends, func(s history.SendOp) bool {
			return s.Process == name && s.Invoked >= int64(plan.Phases.Calm) && time.Duration(s.Done-s.Invoked) > limit
		}); i >= 0 {
			s := &table.Sends[i]
			items = append(items, Item{Check: "maintenance-pause", Subject: name, Detail: fmt.Sprintf(
				"%s sent %q at %v and waited for %v, although the plan has only planned maintenance", name, table.Value(s.Value), time.Duration(s.Invoked), time.Duration(s.Done-s.Invoked))})
		}
	}
	return items
}
