package broker

import (
	"time"

	"odradek/broker/coord"
	"odradek/broker/group"
	"odradek/broker/metadata"
)

// missingOffsetsRetry is the delay while a restored partition has no leader. It is far below the time
// in which a group's members rejoin.
const missingOffsetsRetry = 100 * time.Millisecond

// resolveMissingOffsets gives the group coordinator the log start offsets that it needs after a topic
// was replaced.
func (b *Broker) resolveMissingOffsets() {
	var retry <-chan time.Time
	for {
		select {
		case <-b.groups.offsetsMissing:
		case <-retry:
		case <-b.closing:
			return
		}
		missing := map[metadata.UUID][]int32{}
		b.groups.View(func(m *group.Machine) {
			m.EachMissingOffset(func(topic metadata.UUID, index int32) { missing[topic] = append(missing[topic], index) })
		})
		if len(missing) == 0 {
			continue
		}
		logStart := b.metrics.lag.LogStarts(missing)
		b.groups.Background(func(m *group.Machine, now time.Time) coord.Effects { return m.CommitMissingOffsets(logStart, now) })
		retry = time.After(missingOffsetsRetry)
	}
}
