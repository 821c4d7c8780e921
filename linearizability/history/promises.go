package history

import "slices"

// Promises describes the guarantees that a history is checked against, mostly by listing the losses
// that the run's configuration and faults permit. The zero value permits no loss: no record
// acknowledged with acks=1 or acks=all may be missing. It does not require Progress.
//
// Records sent with acks=0 may always be lost, so there is no field for them.
type Promises struct {
	// MayLoseAcksAll lists the topics that may lose records acknowledged with acks=all, because the
	// run's faults exceed what their configuration tolerates.
	MayLoseAcksAll []string `json:"may_lose_acks_all,omitempty"`
	// MayLoseAcksOne lists the topics that may lose records that only the leader acknowledged.
	MayLoseAcksOne []string `json:"may_lose_acks_one,omitempty"`
	// MayDuplicate is set if brokers may expire the state of a producer that is still running.
	// [Collect] then treats no send as idempotent.
	MayDuplicate bool `json:"may_duplicate,omitempty"`
	// StaleWatermarks is set if a fetch response may have a high watermark from before its records
	// were read, as in Apache Kafka.
	StaleWatermarks bool `json:"stale_watermarks,omitempty"`
	// Renewed lists the topics that may also have records that were sent to another topic, because
	// clients knew both under one name.
	Renewed []string `json:"renewed,omitempty"`
	// Vanishing lists the topics whose records retention or compaction may remove.
	Vanishing []Vanishing `json:"vanishing,omitempty"`
	// HandedOver lists the groups that use incremental assignment (KIP-848). Their members do not
	// share a generation, so the generation in their events is the member's own epoch.
	HandedOver []string `json:"handed_over,omitempty"`
	// Static lists the groups with static membership (KIP-345). In these groups, the processes m.1,
	// m.2 and so on are restarts of the same member m.
	Static []string `json:"static,omitempty"`
	// Committed lists the share groups with read_committed isolation, which must not receive
	// records of open or aborted transactions.
	Committed []string `json:"committed,omitempty"`
	// DeadLetters lists the share groups with a dead-letter topic that must not lose records.
	DeadLetters []string `json:"dead_letters,omitempty"`
	// Progress requires a final read to reach the end of every partition that has acknowledged
	// records.
	Progress bool `json:"progress,omitempty"`
}

// Vanishing describes which records retention and compaction may remove from a topic. Its durations
// are the minimum times for which records are kept, in nanoseconds of history time. A duration of 0
// guarantees nothing.
type Vanishing struct {
	Topic string `json:"topic"`
	// Head is set if retention removes the oldest records (cleanup.policy includes delete, with a
	// limit). Retention removes no record younger than HeadAfter.
	Head      bool  `json:"head,omitempty"`
	HeadAfter int64 `json:"head_after,omitempty"`
	// Compacted is set if a record may be removed once a later one has the same key (cleanup.policy
	// includes compact). None younger than CompactedAfter is removed (min.compaction.lag.ms), and a
	// tombstone is kept for TombstonesFor (delete.retention.ms).
	Compacted      bool  `json:"compacted,omitempty"`
	CompactedAfter int64 `json:"compacted_after,omitempty"`
	TombstonesFor  int64 `json:"tombstones_for,omitempty"`
}

// Vanish returns the Vanishing entry of a topic, or the zero value if it keeps everything.
func (p Promises) Vanish(topic string) Vanishing {
	for _, v := range p.Vanishing {
		if v.Topic == topic {
			return v
		}
	}
	return Vanishing{}
}

// MayLose reports whether a record of the topic that was acknowledged with the given acks may be
// missing.
func (p Promises) MayLose(topic string, acks Acks) bool {
	switch acks {
	case AcksNone:
		return true
	case AcksOne:
		return slices.Contains(p.MayLoseAcksOne, topic) || slices.Contains(p.MayLoseAcksAll, topic)
	}
	return slices.Contains(p.MayLoseAcksAll, topic)
}

// MayForget reports whether a record of the topic may be lost even after a consumer has read it.
// Consumers only read below the high watermark, so such a record is as durable as one acknowledged
// with acks=all, whatever acks its producer used.
func (p Promises) MayForget(topic string) bool { return slices.Contains(p.MayLoseAcksAll, topic) }
