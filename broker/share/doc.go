// Package share implements the partition leader's side of share groups (KIP-932). It manages
// share-partitions. Any member of a group can acquire records from a share-partition, and
// acknowledges each record individually. A record that is not acknowledged in time is delivered
// again.
//
// A share-partition exists on the leader of its partition (partition.go), from the group's first
// fetch until that node loses leadership. Its [Window] tracks the records in flight and does no I/O
// (window.go).
//
// Records that have used half of their deliveries are redelivered in ever smaller sets, and finally
// one per partition and fetch, so that a record that always fails is archived alone. The
// redeliveries of a record that keeps failing are delayed (backoff.go). A new leader loads the
// stored state, which has no delays, and fences its predecessor with its leader epoch.
//
// # Invariants
//
//   - A record is acquired by at most one member at a time.
//   - The share coordinator (package state) stores acknowledgements, through a [Persister], before
//     the member gets a response.
//   - In a group with a dead-letter queue, a failed record is first stored as archiving, and is
//     archived only after its dead letter is committed (deadletters.go).
//   - Acquisitions are not stored. If a write fails, the share-partition is discarded and reloaded
//     from the stored state, so records may be delivered again but are never lost.
//   - The same happens, after a delay, if one of the assertions in invariants*.go fails.
package share
