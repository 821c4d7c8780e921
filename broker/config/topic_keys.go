package config

import "strings"

// MaxLong is the largest LONG, the default of keys that are off unless set.
const MaxLong = "9223372036854775807"

// ReplicationGoal is the topic key that makes the active controller add replicas when nodes join.
const ReplicationGoal = "internal.replication.factor"

// MirrorSource is the topic key that makes a topic a mirror of another cluster's topic.
const MirrorSource = "mirror.source"

// MirrorPaused is the topic key that pauses copying to a mirror topic.
const MirrorPaused = "mirror.paused"

// The topic keys that enable schema validation.
const (
	KeySchemaValidation   = "confluent.key.schema.validation"
	ValueSchemaValidation = "confluent.value.schema.validation"
)

// mirrorSources allows CLUSTER/TOPIC. TOPIC is empty if the source has no topic IDs.
var mirrorSources = Rule{"CLUSTER/TOPIC", func(value any) string {
	if cluster, _, ok := strings.Cut(value.(string), "/"); !ok || cluster == "" {
		return "must be a cluster ID and a topic ID, as CLUSTER/TOPIC"
	}
	return ""
}}

func from(names ...string) []Fallback {
	fallbacks := make([]Fallback, len(names))
	for i, name := range names {
		fallbacks[i] = Fallback{name, 1}
	}
	return fallbacks
}

const (
	minuteMs int64 = 60_000
	hourMs   int64 = 3_600_000
)

// topicKeys are all the topic-level keys of Kafka 4.3.
var topicKeys = table(func(t *Topic) []Key {
	return []Key{
		{Name: "cleanup.policy", Type: List, Default: "delete", Rule: anyOf("compact", "delete"), Importance: Medium, Dynamic: true,
			Fallbacks: from("log.cleanup.policy"),
			Doc:       "What happens to old segments: delete removes them by age and size, compact keeps the last record of each key. Both can be set."},
		{Name: "compression.gzip.level", Type: Int, Default: "-1", Rule: orMinusOne(between(1, 9)), Importance: Medium, Dynamic: true,
			Fallbacks: from("compression.gzip.level"),
			Doc:       "Compression level when compression.type is gzip."},
		{Name: "compression.lz4.level", Type: Int, Default: "9", Rule: between(1, 17), Importance: Medium, Dynamic: true,
			Fallbacks: from("compression.lz4.level"),
			Doc:       "Compression level when compression.type is lz4."},
		{Name: "compression.type", Field: &t.Compression, Type: String, Default: "producer", Rule: compressionTypes, Importance: Medium, Dynamic: true,
			Fallbacks: from("compression.type"),
			Doc:       "Codec in which batches are stored; producer keeps the producer's."},
		{Name: "compression.zstd.level", Type: Int, Default: "3", Rule: between(-131072, 22), Importance: Medium, Dynamic: true,
			Fallbacks: from("compression.zstd.level"),
			Doc:       "Compression level when compression.type is zstd."},
		{Name: KeySchemaValidation, Type: Boolean, Default: "false", Importance: Medium, Dynamic: true, WhenSet: true,
			Doc: "Rejects records whose key does not refer to a schema registered under the subject TOPIC-key. Requires schema.registry.enable on the nodes. Not one of Kafka's keys."},
		{Name: ValueSchemaValidation, Type: Boolean, Default: "false", Importance: Medium, Dynamic: true, WhenSet: true,
			Doc: "Rejects records whose value does not refer to a schema registered under the subject TOPIC-value. Requires schema.registry.enable on the nodes. Not one of Kafka's keys."},
		{Name: "delete.retention.ms", Field: &t.DeleteRetentionMs, Type: Long, Default: "86400000", Rule: atLeast(0), Importance: Medium, Dynamic: true,
			Fallbacks: from("log.cleaner.delete.retention.ms"),
			Doc:       "How long a tombstone is kept in a compacted topic."},
		{Name: DeletionProtection, Type: Boolean, Default: "false", Importance: Medium, Dynamic: true, WhenSet: true,
			Doc: "Rejects deleting the topic, DeleteRecords, and settings that keep fewer records, also for super users. Not one of Kafka's keys."},
		{Name: AcceptsDeadLetters, Field: &t.AcceptsDeadLetters, Type: Boolean, Default: "false", Importance: Medium, Dynamic: true, WhenSet: true,
			Doc: "Lets share groups use the topic as their dead-letter queue."},
		{Name: "file.delete.delay.ms", Field: &t.FileDeleteDelayMs, Type: Long, Default: "60000", Rule: atLeast(0), Importance: Medium, Dynamic: true,
			Fallbacks: from("log.segment.delete.delay.ms"),
			Doc:       "Time between the deletion of a segment and the removal of its files."},
		{Name: "flush.messages", Field: &t.FlushMessages, Type: Long, Default: MaxLong, Rule: atLeast(1), Importance: Medium, Dynamic: true,
			Fallbacks: from("log.flush.interval.messages"),
			Doc:       "Number of records after which an fsync is forced. 1 makes every acknowledged batch durable on each replica; concurrent batches share one fsync. A partition with one replica uses 1, unless this key, flush.ms or one of their broker defaults is set."},
		{Name: "flush.ms", Field: &t.FlushMs, Type: Long, Default: MaxLong, Rule: atLeast(0), Importance: Medium, Dynamic: true,
			Fallbacks: from("log.flush.interval.ms", "log.flush.scheduler.interval.ms"),
			Doc:       "Longest time that a record may stay without an fsync."},
		{Name: "follower.replication.throttled.replicas", Type: List, Rule: throttledReplicas, Importance: Medium, Dynamic: true,
			Doc: "Replicas whose fetching is throttled on the follower's side."},
		{Name: "index.interval.bytes", Field: &t.IndexIntervalBytes, Type: Int, Default: "4096", Rule: atLeast(0), Importance: Medium, Dynamic: true,
			Fallbacks: from("log.index.interval.bytes"),
			Doc:       "Bytes of log between two entries of the offset index."},
		{Name: "leader.replication.throttled.replicas", Type: List, Rule: throttledReplicas, Importance: Medium, Dynamic: true,
			Doc: "Replicas whose fetching is throttled on the leader's side."},
		{Name: ReplicationGoal, Type: Int, Null: true, Rule: atLeast(1), Importance: Low, Dynamic: true, Internal: true,
			Doc: "Target replication factor, reached when there are enough nodes. The key is removed then, or by a reassignment. Coordinator topics, _schemas and topics with the default replication factor are created with it if there are too few nodes."},
		{Name: MirrorSource, Field: &t.MirrorSource, Type: String, Null: true, Rule: mirrorSources, Importance: Medium, Dynamic: true, WhenSet: true,
			Doc: "Cluster ID and topic ID of the topic that this one mirrors, as CLUSTER/TOPIC. Producers are rejected, and `odradek mirror` writes the records at their original offsets. Deleting the key makes the topic an ordinary one again. Not one of Kafka's keys."},
		{Name: MirrorPaused, Type: Boolean, Default: "false", Importance: Low, Dynamic: true, WhenSet: true,
			Doc: "Pauses copying to this mirror topic by `odradek mirror`. Not one of Kafka's keys."},
		{Name: MovingReplicas, Type: List, Rule: throttledReplicas, Importance: Low, Dynamic: true, Internal: true,
			Doc: "Replicas that the active controller is moving to balance the cluster. Nodes throttle them, and a new active controller recognizes the moves by this key."},
		{Name: "local.retention.bytes", Field: &t.LocalRetentionBytes, Type: Long, Default: "-2", Rule: atLeast(-2), Importance: Medium, Dynamic: true,
			Fallbacks: from("log.local.retention.bytes"),
			Doc:       "Size of a tiered partition's local log above which its oldest uploaded segments are deleted from disk; -1 for no limit, -2 for retention.bytes."},
		{Name: "local.retention.ms", Field: &t.LocalRetentionMs, Type: Long, Default: "-2", Rule: atLeast(-2), Importance: Medium, Dynamic: true,
			Fallbacks: from("log.local.retention.ms"),
			Doc:       "Age at which a tiered partition's uploaded segments are deleted from disk; -1 for no limit, -2 for retention.ms."},
		{Name: "max.compaction.lag.ms", Field: &t.CompactionLagMsMax, Type: Long, Default: MaxLong, Rule: atLeast(1), Importance: Medium, Dynamic: true,
			Fallbacks: from("log.cleaner.max.compaction.lag.ms"),
			Doc:       "Age at which a record of a compacted topic has to be compacted."},
		{Name: "max.decompressed.message.bytes", Field: &t.RecordBytesMax, Type: Int, Default: "2147483639", Rule: between(1, 2147483639), Importance: Medium, Dynamic: true, WhenSet: true,
			Fallbacks: from("max.decompressed.message.bytes"),
			Doc:       "Largest record accepted in a compressed batch, in bytes after decompression. Unlike in Kafka, larger records that are already stored do not make compaction and lookups by time fail."},
		{Name: "max.message.bytes", Field: &t.MessageBytesMax, Type: Int, Default: "1048588", Rule: atLeast(0), Importance: Medium, Dynamic: true,
			Fallbacks: from("message.max.bytes"),
			Doc:       "Largest record batch accepted, in bytes after compression."},
		{Name: "message.timestamp.after.max.ms", Field: &t.TimestampAfterMaxMs, Type: Long, Default: "3600000", Rule: atLeast(0), Importance: Medium, Dynamic: true,
			Fallbacks: from("log.message.timestamp.after.max.ms"),
			Doc:       "How far a producer's timestamp may be ahead of the broker's clock."},
		{Name: "message.timestamp.before.max.ms", Field: &t.TimestampBeforeMaxMs, Type: Long, Default: MaxLong, Rule: atLeast(0), Importance: Medium, Dynamic: true,
			Fallbacks: from("log.message.timestamp.before.max.ms"),
			Doc:       "How far a producer's timestamp may be behind the broker's clock."},
		{Name: "message.timestamp.type", Type: String, Default: "CreateTime", Rule: timestampTypes, Importance: Medium, Dynamic: true,
			Fallbacks: from("log.message.timestamp.type"),
			Doc:       "Timestamps of records: the producer's (CreateTime) or the broker's (LogAppendTime)."},
		{Name: "min.cleanable.dirty.ratio", Field: &t.DirtyRatioMin, Type: Double, Default: "0.5", Rule: between(0, 1), Importance: Medium, Dynamic: true,
			Fallbacks: from("log.cleaner.min.cleanable.ratio"),
			Doc:       "Fraction of a compacted log that must be uncompacted before it is compacted again."},
		{Name: "min.compaction.lag.ms", Field: &t.CompactionLagMsMin, Type: Long, Default: "0", Rule: atLeast(0), Importance: Medium, Dynamic: true,
			Fallbacks: from("log.cleaner.min.compaction.lag.ms"),
			Doc:       "Age below which a record is not compacted."},
		{Name: "min.insync.replicas", Field: &t.MinInsyncReplicas, Type: Int, Default: "1", Rule: atLeast(1), Importance: Medium, Dynamic: true,
			Fallbacks: from("min.insync.replicas"),
			Doc:       "Replicas that must be in sync for writes with acks=all, and for the high watermark to advance."},
		{Name: "preallocate", Field: &t.Preallocate, Type: Boolean, Default: "false", Importance: Medium, Dynamic: true,
			Fallbacks: from("log.preallocate"),
			Doc:       "Allocates the whole file of a segment when it is created."},
		{Name: "remote.log.copy.disable", Field: &t.CopyDisabled, Type: Boolean, Default: "false", Importance: Medium, Dynamic: true,
			Doc: "Stops uploads to the object store. Records that are already there stay readable."},
		{Name: "remote.log.delete.on.disable", Field: &t.DeleteOnDisable, Type: Boolean, Default: "false", Importance: Medium, Dynamic: true,
			Doc: "Allows remote.storage.enable to be set to false, which deletes the topic's records from the object store."},
		{Name: RemoteStorage, Field: &t.Tiered, Type: Boolean, Default: "false", Importance: Medium, Dynamic: true,
			Doc: "Uploads the topic's records to the object store. Requires remote.log.storage.url on all brokers."},
		{Name: "retention.bytes", Field: &t.RetentionBytes, Type: Long, Default: "-1", Importance: Medium, Dynamic: true,
			Fallbacks: from("log.retention.bytes"),
			Doc:       "Size of a partition above which its oldest segments are deleted; -1 for no limit."},
		{Name: "retention.ms", Field: &t.RetentionMs, Type: Long, Default: "604800000", Rule: atLeast(-1), Importance: Medium, Dynamic: true,
			Fallbacks: []Fallback{{"log.retention.ms", 1}, {"log.retention.minutes", minuteMs}, {"log.retention.hours", hourMs}},
			Doc:       "Age above which segments are deleted; -1 for no limit."},
		{Name: "segment.bytes", Field: &t.SegmentBytes, Type: Int, Default: "1073741824", Rule: atLeast(1 << 20), Importance: Medium, Dynamic: true,
			Fallbacks: from("log.segment.bytes"),
			Doc:       "Size at which a segment is closed and the next one started."},
		{Name: "internal.segment.bytes", Field: &t.SegmentBytes, Type: Int, Null: true, Rule: atLeast(1), Importance: Low, Dynamic: true, WhenSet: true,
			Doc: "Replaces segment.bytes, without its lower limit, so that short simulations roll many segments."},
		{Name: "segment.index.bytes", Field: &t.IndexBytesMax, Type: Int, Default: "10485760", Rule: atLeast(4), Importance: Medium, Dynamic: true,
			Fallbacks: from("log.index.size.max.bytes"),
			Doc:       "Largest size of a segment's index. When it is full, the next segment starts."},
		{Name: "segment.jitter.ms", Field: &t.SegmentJitterMs, Type: Long, Default: "0", Rule: atLeast(0), Importance: Medium, Dynamic: true,
			Fallbacks: []Fallback{{"log.roll.jitter.ms", 1}, {"log.roll.jitter.hours", hourMs}},
			Doc:       "Largest random time that is subtracted from segment.ms, so that segments are not all closed at once."},
		{Name: "segment.ms", Field: &t.SegmentMs, Type: Long, Default: "604800000", Rule: atLeast(1), Importance: Medium, Dynamic: true,
			Fallbacks: []Fallback{{"log.roll.ms", 1}, {"log.roll.hours", hourMs}},
			Doc:       "Age at which a segment is closed even if it is not full."},
		{Name: "unclean.leader.election.enable", Field: &t.UncleanLeaderElection, Type: Boolean, Default: "false", Importance: Medium, Dynamic: true,
			Fallbacks: from("unclean.leader.election.enable"),
			Doc:       "Allows a replica that may lack acknowledged records to become the leader when no other can."},
	}
})

var (
	compressionTypes = oneOf("uncompressed", "zstd", "lz4", "snappy", "gzip", "producer")
	timestampTypes   = oneOf("CreateTime", "LogAppendTime")
)
