package share

import (
	"maps"
	"time"

	"odradek/broker/metadata"
	"odradek/broker/share/state"
)

// givenUpRetention is how long a group's losses in a topic are reported after the latest one. It
// covers an outage at night.
const givenUpRetention = 24 * time.Hour

// subscription identifies the share-partitions of one group in one topic.
type subscription struct {
	Group string
	Topic metadata.UUID
}

// GivenUp counts the records of a share-partition that have reached the delivery limit on this node.
type GivenUp struct {
	Range   // from the lowest to the highest offset
	Records int64
}

// losses holds a subscription's GivenUp by partition. They expire together, because their sum is a
// counter, which must not decrease.
type losses struct {
	partitions map[int32]GivenUp
	latest     time.Time
}

// countGivenUp records and logs that records have reached the delivery limit.
func (m *Manager) countGivenUp(key state.Key, ranges []Range) {
	if len(ranges) == 0 {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	id := subscription{key.Group, key.Topic}
	l, found := m.givenUp[id]
	if !found {
		m.expireGivenUp()
		l.partitions = map[int32]GivenUp{}
	}
	total, found := l.partitions[key.Partition]
	if !found {
		total.Range = ranges[0]
		m.cfg.Logger.Warn("a share group is giving up records that have reached the delivery limit",
			"group", key.Group, "topic", key.Topic, "partition", key.Partition, "offset", total.First)
	}
	for _, r := range ranges {
		total = GivenUp{Range{min(total.First, r.First), max(total.Last, r.Last)}, total.Records + r.Last - r.First + 1}
	}
	l.partitions[key.Partition], l.latest = total, time.Now()
	m.givenUp[id] = l
}

// expireGivenUp removes the counts that are too old to report. m.mu must be held.
func (m *Manager) expireGivenUp() {
	maps.DeleteFunc(m.givenUp, func(_ subscription, l losses) bool { return time.Since(l.latest) > givenUpRetention })
}

// GivenUp returns the records that have recently reached the delivery limit on this node.
func (m *Manager) GivenUp() map[state.Key]GivenUp {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.expireGivenUp()
	all := map[state.Key]GivenUp{}
	for id, l := range m.givenUp {
		for index, total := range l.partitions {
			all[state.Key{Group: id.Group, Topic: id.Topic, Partition: index}] = total
		}
	}
	return all
}
