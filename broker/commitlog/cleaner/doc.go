// Package cleaner removes the records that a log no longer has to keep. Retention deletes the
// oldest segments by age and size. Compaction removes records for which a later record has the same
// key.
//
// Both first make a plan from descriptions of the segments, without I/O, and then execute it.
// Package replica decides when to call them, and stores how far a log has been cleaned.
//
// A violated assertion in a plan deletes nothing, but does not take the partition offline. The plan
// is computed from the list of segments alone, so the log is intact, and reopening it would change
// nothing.
//
// # Compaction
//
// A log has a clean part, from its start to the first dirty offset, and a dirty part after it. The
// dirty part ends before the first offset that must not be cleaned yet: the active segment, records
// younger than min.compaction.lag.ms, an open transaction, or the high watermark. One run of
// compaction is called a round. A round reads the dirty part into a map from key to last offset,
// and then rewrites both parts. A record is kept if the map has no later offset for its key.
// Segments that have become small are merged.
//
// The map stores a hash of the key (SHA-256 truncated to 128 bits) and an offset, so each key takes
// KeyBytes regardless of its length. If the dirty part has more keys than the map can hold, the
// round ends early and the next one continues there.
//
// The following batches are kept as empty batches even if all their records are removed:
//
//   - A producer's last batch, for its sequence number, as in Kafka.
//   - Unlike in Kafka, the few batches before it that the producer may still have in flight.
//     Otherwise a replica that has only the compacted log, such as one that was moved, would accept
//     their retries as new batches.
//   - The first batch of each leader epoch, so that replicas that copy the compacted log build the
//     same epoch history (KIP-279 relies on it).
//   - The last batch of each rewritten segment, so that there is no gap between segments.
//
// Fetches of consumers omit these batches (replica/emptybatches.go).
//
// Tombstones (records without a value) are kept for delete.retention.ms after the first round that
// leaves no older record of their key. That round sets the delete horizon in their batch (KIP-534),
// and a later round removes them. Records of aborted transactions are removed immediately. A
// transaction's marker gets its delete horizon when none of the transaction's records are left, and
// is removed after the horizon has passed.
package cleaner
