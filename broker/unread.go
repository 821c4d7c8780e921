package broker

import (
	"log/slog"
	"strconv"
	"time"

	"odradek/broker/base/aging"
	"odradek/broker/coord"
	"odradek/broker/group"
	"odradek/broker/internal/history"
	"odradek/broker/lag"
	"odradek/broker/loggers"
	"odradek/broker/metadata"
	"odradek/broker/protocol/backlog"
	"odradek/broker/protocol/changes"
)

const missedMessage = "records were deleted before a group read them"

// retentionUsed returns a function for the age of a group's next record as a share of retention.ms.
// It returns 0 if that is unknown or unlimited.
func (b *Broker) retentionUsed() func(lag.Lag) float64 {
	img, limits := b.controller.Image(), map[string]int64{}
	return func(l lag.Lag) float64 {
		if l.Behind <= 0 || l.Offset < 0 {
			return 0
		}
		if _, known := limits[l.Topic]; !known {
			limits[l.Topic] = -1
			if t := b.layers(img).Topic(img.TopicConfig(l.Topic)); t.Delete {
				limits[l.Topic] = t.RetentionMs
			}
		}
		if limits[l.Topic] < 0 {
			return 0
		}
		return float64(l.Behind.Milliseconds()) / float64(max(limits[l.Topic], 1))
	}
}

// warnOfUnread logs the groups that lose unread records, once for each committed offset. Unlike the
// metrics, the log still shows the loss after the group has moved on.
func (b *Broker) warnOfUnread() {
	var limiter loggers.Limiter
	var warned map[lag.Committed]string
	for {
		select {
		case <-time.After(aging.UnreadCheckInterval.Value()):
			aging.UnreadCheckInterval.Reached()
		case <-b.closing:
			return
		}
		used, current := b.retentionUsed(), map[lag.Committed]string{}
		for _, l := range b.metrics.lag.Lags() {
			if l.Missed > 0 {
				current[l.Committed] = missedMessage
			} else if used(l) > backlog.RiskRatio {
				current[l.Committed] = "retention will soon delete records that a group has not read"
			}
			if message := current[l.Committed]; message != "" && message != warned[l.Committed] {
				limiter.Log(b.loggers.Logger("groups"), slog.LevelWarn, message, "group", l.Group, "topic", l.Topic, "partition", l.Partition, "offset", l.Offset, "missed", l.Missed)
			}
		}
		warned = current
	}
}

// warnOfSkips returns a metadata subscriber that logs the groups whose offsets a leader has just
// found to be deleted. A running group would commit again before warnOfUnread sees that.
func (b *Broker) warnOfSkips() func(*metadata.Image, *metadata.Delta) {
	var limiter loggers.Limiter
	warn := func(item changes.Item) {
		topic, index := item.Partition()
		fetched, _ := strconv.ParseInt(changes.Shown(item.Old), 10, 64)
		start, _ := strconv.ParseInt(changes.Shown(item.New), 10, 64)
		b.groups.Background(func(m *group.Machine, _ time.Time) coord.Effects {
			m.EachCommittedIn(topic, index, func(id string, offset int64) {
				if 0 <= offset && offset <= fetched {
					limiter.Log(b.loggers.Logger("groups"), slog.LevelWarn, missedMessage, "group", id, "topic", topic, "partition", index, "offset", offset, "missed", start-offset)
				}
			})
			return coord.Effects{}
		})
	}
	return func(img *metadata.Image, delta *metadata.Delta) {
		for _, c := range history.Skips(img, delta) {
			if len(c.Items) > 0 && time.Since(time.UnixMilli(c.TimeMs)) < time.Minute {
				warn(c.Items[0])
			}
		}
	}
}
