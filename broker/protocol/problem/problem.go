// Package problem describes what a node reports to operators about its own storage: background
// work that fails or is disabled, and records that need attention.
//
// Problems travel in a tagged field of each directory in the DescribeLogDirs response. Clients
// that don't know the field ignore it, and nodes that don't know it report no problems. To add a
// kind, declare it and list it in [Kinds], report it in package replica (problems.go), and give it
// a row in package doctor (problems.go). It then appears in the metric odradek_storage_problems.
package problem

import (
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Kind classifies problems. Its value is sent to clients and used as a metric label, so it must
// not change. A client must expect kinds that it doesn't know.
type Kind string

// The kinds of problems.
const (
	// CleanerFailed means that the last compaction of a replica failed.
	CleanerFailed Kind = "cleaner_failed"
	// CleanerDisabled means that a directory has compacted replicas and the node has no cleaner.
	CleanerDisabled Kind = "cleaner_disabled"
	// RetentionFailed means that the last attempt to delete a replica's old segments failed.
	RetentionFailed Kind = "retention_failed"
	// MoveFailed means that the last move of a replica to another directory failed.
	MoveFailed Kind = "move_failed"
	// RecordsSetAside means that a replica truncated records that may have been committed, and
	// keeps a copy.
	RecordsSetAside Kind = "records_set_aside"
	// LogSetAside means that an incomplete, damaged or outdated log was replaced by a copy of the
	// leader's.
	LogSetAside Kind = "log_set_aside"
	// LogShortened means that a replica has lost its first or its last committed records, and has
	// not got them back from another replica.
	LogShortened Kind = "log_shortened"
	// StrayLog means that a log with records is kept although the metadata does not assign it to
	// the node.
	StrayLog Kind = "stray_log"
	// SetAsideFailed means that a follower failed to save a copy of records that it has to
	// truncate.
	SetAsideFailed Kind = "set_aside_failed"
	// ReplicationFailed means that a follower's disk rejected the last records that it fetched.
	ReplicationFailed Kind = "replication_failed"
	// DirectoryReplaced means that a data directory was empty when the node started, although the
	// node has used its path before.
	DirectoryReplaced Kind = "directory_replaced"
	// ScrubFailed means that the last scrub of a replica could not read one of its segments.
	ScrubFailed Kind = "scrub_failed"
	// ScrubDisabled means that the segments of a directory are not verified in the background.
	ScrubDisabled Kind = "scrub_disabled"
	// SegmentDamaged means that a range of a replica is damaged and not repaired yet.
	SegmentDamaged Kind = "segment_damaged"
	// RecordsLost means that a range of a replica is damaged and no replica has an intact copy.
	RecordsLost Kind = "no_intact_copy"
	// TieringFailed means that a leader's last attempt to upload, apply retention or delete objects
	// failed.
	TieringFailed Kind = "tiering_failed"
	// LeaderStartFailed means that an elected replica lacks tiered records, and can't lead until it has
	// read the producer state from the object store.
	LeaderStartFailed Kind = "leader_start_failed"
	// StoreFailed means that some of a node's requests to the object store keep failing.
	StoreFailed Kind = "store_failed"
	// TierDamaged means that an object with a range of tiered records is missing or corrupt, and has
	// not been uploaded again.
	TierDamaged Kind = "tier_damaged"
	// UploadLag means that records have been due for upload for a long time.
	UploadLag Kind = "upload_lag"
	// BackupFailed means that the last periodic backup failed or is incomplete.
	BackupFailed Kind = "backup_failed"
	// PurgeFailed means that the objects of a deleted topic, or old backups, could not be deleted.
	PurgeFailed Kind = "purge_failed"
	// BucketVersioned means that the object store keeps the objects that are deleted.
	BucketVersioned Kind = "bucket_versioned"
	// StoreMismatch means that a broker has another object store than the cluster, or none.
	StoreMismatch Kind = "store_mismatch"
	// ReplicaFailed means that a replica is offline although its data directory works.
	ReplicaFailed Kind = "replica_failed"
	// DeadLettersFailed means that the last attempt to write a share group's dead letters failed.
	DeadLettersFailed Kind = "dead_letters_failed"
	// RecordsGivenUp means that records have recently reached a share group's delivery limit.
	RecordsGivenUp Kind = "records_given_up"
	// HistoryFailed means that administrative changes are in a node's log, but not in the history.
	HistoryFailed Kind = "history_failed"
	// TokenKeysMissing means that a listener has never loaded the keys of its identity provider.
	TokenKeysMissing Kind = "token_keys_missing"
	// MetadataDamaged means that part of a node's metadata log is unreadable and not repaired yet.
	MetadataDamaged Kind = "metadata_damaged"
)

// Kinds lists the kinds that this release reports.
var Kinds = []Kind{
	CleanerFailed,
	CleanerDisabled,
	RetentionFailed,
	MoveFailed,
	RecordsSetAside,
	LogSetAside,
	LogShortened,
	StrayLog,
	SetAsideFailed,
	ReplicationFailed,
	DirectoryReplaced,
	ScrubFailed,
	ScrubDisabled,
	SegmentDamaged,
	RecordsLost,
	TieringFailed,
	LeaderStartFailed,
	StoreFailed,
	TierDamaged,
	UploadLag,
	BackupFailed,
	PurgeFailed,
	BucketVersioned,
	StoreMismatch,
	ReplicaFailed,
	DeadLettersFailed,
	RecordsGivenUp,
	HistoryFailed,
	TokenKeysMissing,
	MetadataDamaged,
}

// Problem is a problem of one replica, or of a whole data directory if Topic is empty. Problems
// with the object store are listed under the node's first directory.
type Problem struct {
	Kind      Kind
	Topic     string
	Partition int32
	// StartOffset and EndOffset delimit the affected records; EndOffset is exclusive. They are
	// equal if the problem does not concern particular records.
	StartOffset, EndOffset int64
	// Detail is the cause, or other information for the operator, in one line.
	Detail string
}

// tag identifies the tagged field that holds a directory's problems. Its content is a sequence of
// entries, in Kafka's encoding:
//
//	entry: COMPACT_BYTES that hold
//	    kind COMPACT_STRING, topic COMPACT_STRING, partition INT32,
//	    start offset INT64, end offset INT64, detail COMPACT_STRING
//
// Readers ignore further bytes in an entry, so that later releases can add fields.
const tag = 0x707262

// Attach adds problems to a directory of a response. Versions before 2 can't carry them.
func Attach(dir *kmsg.DescribeLogDirsResponseDir, problems []Problem) {
	if len(problems) == 0 {
		return
	}
	var content, entry []byte
	for _, p := range problems {
		entry = kbin.AppendCompactString(entry[:0], string(p.Kind))
		entry = kbin.AppendCompactString(entry, p.Topic)
		entry = kbin.AppendInt32(entry, p.Partition)
		entry = kbin.AppendInt64(entry, p.StartOffset)
		entry = kbin.AppendInt64(entry, p.EndOffset)
		entry = kbin.AppendCompactString(entry, p.Detail)
		content = kbin.AppendCompactBytes(content, entry)
	}
	dir.UnknownTags.Set(tag, content)
}

// Attached returns the problems that Attach added. If the field is malformed, it returns those
// before the malformed entry and an error.
func Attached(dir *kmsg.DescribeLogDirsResponseDir) ([]Problem, error) {
	var field kbin.Reader
	dir.UnknownTags.Each(func(key uint32, content []byte) {
		if key == tag {
			field.Src = content
		}
	})
	var problems []Problem
	for len(field.Src) > 0 {
		entry := kbin.Reader{Src: field.CompactBytes()}
		p := Problem{
			Kind: Kind(entry.CompactString()), Topic: entry.CompactString(), Partition: entry.Int32(),
			StartOffset: entry.Int64(), EndOffset: entry.Int64(), Detail: entry.CompactString(),
		}
		if err := entry.Complete(); err != nil {
			return problems, err
		}
		problems = append(problems, p)
	}
	return problems, nil
}
