package config

import (
	"math"
	"slices"
	"strings"
)

// Topic holds the topic settings that have an effect.
type Topic struct {
	SegmentBytes           int32 // maximum segment size
	SegmentMs              int64 // maximum span of a segment's record timestamps
	SegmentJitterMs        int64 // maximum random time subtracted from SegmentMs
	Preallocate            bool  // allocate the active segment's file at its full size
	IndexBytesMax          int32 // maximum offset index size; a full index rolls the segment
	IndexIntervalBytes     int32 // log bytes per index entry
	MessageBytesMax        int32 // maximum size of a stored batch
	RecordBytesMax         int32 // maximum length of a record in a compressed batch
	FlushMessages          int64 // math.MaxInt64 means never
	FlushMs                int64 // math.MaxInt64 means never
	SyncSingleReplica      bool  // no flush setting is explicit
	TimestampBeforeMaxMs   int64
	TimestampAfterMaxMs    int64
	ProducerIDExpirationMs int64
	ProducerIDCheckMs      int64 // between checks for expired producers
	FileDeleteDelayMs      int64 // for the files of segments that retention deletes
	VerifyTransactions     bool
	Compression            string // a codec, "uncompressed" or "producer"
	CompressionLevel       int32  // 0 for the codec's default, and for codecs without levels
	LogAppendTime          bool   // records carry the time of the append, not the producer's
	ValidateRecords        bool   // validate the records instead of trusting batch headers
	MinInsyncReplicas      int32
	UncleanLeaderElection  bool
	Delete                 bool  // cleanup.policy includes delete
	Compact                bool  // cleanup.policy includes compact
	RetentionMs            int64 // negative: no limit
	RetentionBytes         int64 // negative: no limit
	DeleteRetentionMs      int64
	CompactionLagMsMin     int64
	CompactionLagMsMax     int64
	DirtyRatioMin          float64
	// The throttled replicas, as comma-separated partition:node pairs, or * for all.
	LeaderThrottled, FollowerThrottled string
	MirrorSource                       string // the topic that this one mirrors, or empty
	// Moving lists the replicas that are being copied to balance the cluster, as partition:node
	// pairs.
	Moving string

	AcceptsDeadLetters bool // share groups may use the topic as their dead-letter queue

	Tiered          bool // remote.storage.enable
	CopyDisabled    bool // tiered records stay readable, but no more are uploaded
	DeleteOnDisable bool // tiering may be disabled, which deletes the tiered records
	// The limits on the local log of a tiered partition: -1 for none, or FollowRetention.
	LocalRetentionMs, LocalRetentionBytes int64
}

// NeverMs is the value that disables FlushMs or FlushMessages.
const NeverMs = math.MaxInt64

// NoFlush is a broker setting that disables the default syncs of single replicas. Every other flush
// setting overrides it.
const NoFlush = "log.flush.scheduler.interval.ms=9223372036854775807"

// Topic resolves a topic's configuration, given its settings.
func (l Layers) Topic(topic map[string]string) Topic {
	r := reader{func(name string) any { return l.topicValue(topicIndex[name], topic) }}
	var t Topic
	fill(&t, topicKeys, func(k *Key) any { return l.topicValue(k, topic) })
	fill(&t, topicDefaultKeys, l.brokerValue)
	t.SyncSingleReplica = !l.isSet(topicIndex["flush.messages"], topic) && !l.isSet(topicIndex["flush.ms"], topic)
	t.CompressionLevel = r.compressionLevel()
	t.LogAppendTime = r.string("message.timestamp.type") == "LogAppendTime"
	t.Delete = slices.Contains(r.list("cleanup.policy"), "delete")
	t.Compact = slices.Contains(r.list("cleanup.policy"), "compact")
	t.LeaderThrottled = strings.Join(r.list("leader.replication.throttled.replicas"), ",")
	t.FollowerThrottled = strings.Join(r.list("follower.replication.throttled.replicas"), ",")
	t.Moving = strings.Join(r.list(MovingReplicas), ",")
	return t
}

// compressionLevel returns the level for the codec in compression.type.
func (r reader) compressionLevel() int32 {
	switch codec := r.string("compression.type"); codec {
	case "gzip", "lz4", "zstd":
		if level := r.int32("compression." + codec + ".level"); codec != "gzip" || level > 0 { // gzip's -1 is its default
			return level
		}
	}
	return 0
}

// ConnectionLimits returns the current limits on connections: in total, per IP address, and the
// per-address overrides.
func (l Layers) ConnectionLimits() (total, perIP int, overrides map[string]int) {
	b := reader{func(name string) any { return l.brokerValue(brokerIndex[name]) }}
	overrides, _ = parsePerIP(b.string("max.connections.per.ip.overrides"))
	return int(b.int32("max.connections")), int(b.int32("max.connections.per.ip")), overrides
}

// ConnectionRate returns the current limit on new connections per second.
func (l Layers) ConnectionRate() int {
	return int(reader{func(name string) any { return l.brokerValue(brokerIndex[name]) }}.int32("max.connection.creation.rate"))
}

// reader converts resolved values to their Go types. It panics on an undefined key or a wrong type,
// which are programming errors.
type reader struct{ value func(name string) any }

func (r reader) bool(name string) bool   { return r.value(name).(bool) }
func (r reader) int64(name string) int64 { return r.value(name).(int64) }
func (r reader) int32(name string) int32 { return int32(r.value(name).(int64)) }

func (r reader) list(name string) []string {
	list, _ := r.value(name).([]string)
	return list
}

// string returns "" for null.
func (r reader) string(name string) string {
	text, _ := r.value(name).(string)
	return text
}
