package api

import (
	"log/slog"
	"sync"
	"time"

	"odradek/broker/loggers"
	"odradek/broker/metadata"
	"odradek/broker/metrics"
	"odradek/broker/protocol/backlog"
	"odradek/broker/protocol/changes"
	"odradek/broker/replica"
)

// A running consumer whose next records are deleted resets its position and commits, after which its
// offsets show no loss. The only evidence is its fetch from a deleted offset. A fetch names no group,
// so the leader also notifies the coordinators through the history.

const (
	// skipsRememberedMax limits the memory for recognizing a repeated fetch.
	skipsRememberedMax = 4096
	// skipNoticesMax limits the entries that a node adds to the history in a minute.
	skipNoticesMax = 100
)

type skip struct {
	topic     metadata.UUID
	partition int32
	offset    int64
	client    changes.Actor
}

// skips counts the records that consumers have requested after their deletion.
type skips struct {
	warnings loggers.Limiter

	mu      sync.Mutex
	seen    map[skip]bool
	records map[metadata.UUID]int64
	minute  time.Time
	notices int // since minute
}

// add reports whether a skip is new, and whether the coordinators may be notified of it.
func (s *skips) add(img *metadata.Image, key skip, records int64) (isNew, notify bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.seen[key] {
		return false, false
	}
	if s.seen == nil || len(s.seen) == skipsRememberedMax {
		existing := map[metadata.UUID]int64{}
		for id, count := range s.records {
			if img.TopicByID(id) != nil {
				existing[id] = count
			}
		}
		s.seen, s.records = map[skip]bool{}, existing
	}
	if time.Since(s.minute) > time.Minute {
		s.minute, s.notices = time.Now(), 0
	}
	s.seen[key] = true
	s.records[key.topic] += records
	s.notices++
	return true, s.notices <= skipNoticesMax
}

// noteSkip examines a partition whose fetch offset is out of range.
func (r *fetchRun) noteSkip(entry *fetchEntry, partition Partition) {
	h, img, software := r.h, r.h.Controller.Image(), r.call.peer.SoftwareName
	topic, err := findTopic(img, r.call.Version >= 13, entry.topicID, entry.topic)
	if err != nil || r.isNode() || software == changes.ConsoleSoftware || software == changes.MirrorSoftware {
		return
	}
	start, err := partition.ListOffset(-1, replica.HighWatermark, replica.TimestampEarliest)
	missed := backlog.Partition{Start: start.Offset}.Missed(entry.offset)
	if err != nil || missed == 0 {
		return
	}
	c := changes.Change{Actor: r.call.actor(), Action: changes.SkipRecords, Kind: changes.Topic, Name: topic.Name, Items: []changes.Item{
		{Key: changes.PartitionKey(topic.Name, entry.partition), Old: changes.Text(entry.offset), New: changes.Text(start.Offset)},
	}}.Bounded()
	isNew, notify := h.skips.add(img, skip{topic.ID, entry.partition, entry.offset, c.Actor}, missed)
	if isNew {
		h.skips.warnings.Log(h.Logger, slog.LevelWarn, "records were deleted before a consumer read them", "topic", topic.Name, "partition", entry.partition,
			"offset", entry.offset, "missed", missed, "principal", c.Principal, "address", c.Address, "clientID", c.ClientID)
	}
	if notify && img.Level() >= metadata.Level46 {
		h.recorder.Queue(c)
	}
}

// MeasureSkips adds metrics.ConsumerMissed.
func (h *Handler) MeasureSkips(m *metrics.Measures) {
	img := h.Controller.Image()
	h.skips.mu.Lock()
	defer h.skips.mu.Unlock()
	for id, records := range h.skips.records {
		if topic := img.TopicByID(id); topic != nil {
			m.Add(metrics.ConsumerMissed, float64(records), topic.Name)
		}
	}
}
