package group

import (
	"time"

	"odradek/broker/base/aging"
	"odradek/broker/coord"
)

// expireOffsets deletes the offsets that have been unused for the retention time, and the groups
// that have neither members nor offsets (KIP-211).
func (m *Machine) expireOffsets(now time.Time) []coord.Effects {
	aging.OffsetsCheck.Reached()
	var all []coord.Effects
	for _, id := range m.expiring.Due(now) {
		g := m.groups[id]
		m.expiring.Set(id, g.earliestExpiry(m.cfg.OffsetsRetention))
		var e coord.Effects
		remaining := 0
		g.eachOffset(func(topic string, index int32, o offset) {
			if m.pending.open[groupPartition{id, topic, index}] == 0 && g.expired(topic, o, m.cfg.OffsetsRetention, now) {
				e.Records = append(e.Records, offsetTombstone(id, topic, index))
			} else {
				remaining++
			}
		})
		if len(e.Records) > 0 {
			aging.OffsetsExpiry.Reached()
			m.report(g, "committed offsets expired", "offsets", len(e.Records), "remaining", remaining, "retention", m.cfg.OffsetsRetention)
		}
		if remaining == 0 && m.pending.groups[id] == 0 && g.empty() && len(g.pendingIDs) == 0 && g.share == nil && (g.persisted || g.isHeartbeatGroup() || len(e.Records) > 0) {
			e.Records = append(e.Records, g.tombstones()...)
		}
		m.checkExpired(g, e, now)
		if len(e.Records) > 0 {
			all = append(all, e)
		}
		m.dropIfUnused(g)
	}
	return all
}

// earliestExpiry returns the earliest time at which one of the group's offsets can expire,
// regardless of membership changes. It returns the zero time for a group without offsets, because
// such a group expires as soon as it is empty.
func (g *group) earliestExpiry(retention time.Duration) (first time.Time) {
	for _, partitions := range g.offsets {
		for _, o := range partitions {
			first = earlier(first, o.earliestExpiry(retention))
		}
	}
	return first
}

func (o offset) earliestExpiry(retention time.Duration) time.Time {
	if o.expiresMs >= 0 {
		return time.UnixMilli(o.expiresMs)
	}
	return time.UnixMilli(o.committedMs).Add(retention.Truncate(time.Millisecond))
}

// expired reports whether an offset has expired. In an active group, only offsets of topics that no
// member subscribes to can expire.
func (g *group) expired(topic string, o offset, retention time.Duration, now time.Time) bool {
	if o.expiresMs >= 0 {
		// The client set its own retention time. Even so, keep the offset while a member may need
		// it.
		return g.empty() && now.UnixMilli() >= o.expiresMs
	}
	since := o.committedMs
	switch {
	case g.consumer != nil:
		if g.consumer.subscribes(topic) {
			return false
		}
	case g.streams != nil:
		if g.streams.reads(topic) {
			return false
		}
	case g.protocolType == "":
	case g.state == Empty:
		if g.stateSinceMs >= 0 {
			since = max(since, g.stateSinceMs)
		}
	case g.state != Stable || g.subscribed == nil || g.subscribed[topic]:
		return false
	}
	return now.UnixMilli()-since >= retention.Milliseconds()
}
