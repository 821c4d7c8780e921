// Package replica implements Kafka's replication protocol. Each replica on this node is the leader
// or a follower of its partition, and followers copy the leader's log.
//
// # Protocol
//
// The controller decides a partition's replicas, in-sync replica set (ISR), leader and epochs. Its
// decisions arrive as metadata images through [Manager.Apply]. Everything else happens between the
// replicas:
//
//  1. The leader appends a producer's batches and stamps them with its leader epoch (append.go).
//  2. Each follower fetches from its log end offset (fetcher.go), which acknowledges all earlier
//     records to the leader (fetch.go, progress.go).
//  3. The leader advances the high watermark to the lowest log end offset in the ISR
//     (watermark.go). Records below it are committed: consumers can read them, and produce requests
//     with acks=-1 complete (pending.go).
//  4. The leader proposes to add followers that have caught up to the ISR, and to remove those that
//     lag (leader.go). A change takes effect when the controller commits it (alter.go).
//  5. After a change of leader, a follower's log may have diverged. Each fetch carries the epoch of
//     the follower's last record, from which the leader detects this. The follower then truncates
//     by epoch, never to its own high watermark, which may be stale (follower.go; KIP-101, KIP-279,
//     KIP-595).
//
// # Invariants
//
//   - A leader writes each offset at most once per epoch. Two logs that have the same epoch at an
//     offset therefore agree up to that offset, apart from retention and compaction.
//   - Every replica that the controller might consider in sync has all committed records. While an
//     ISR change is in flight, the high watermark therefore waits for the members of both the old
//     and the new set. A follower joins only when it has reached both the high watermark and the
//     start of the leader's epoch.
//   - The high watermark does not advance while the ISR is smaller than min.insync.replicas
//     (KIP-966), and never decreases while a node leads.
//   - A replica that may have lost records reports that to the controller before it truncates or
//     recreates its log, so that it can't be elected as an in-sync replica (losses.go).
//   - A follower never skips a tombstone for a value that it has (purge.go).
//   - A log is deleted only if the metadata shows that it was removed from this node, or if it has
//     no records. Other unexpected logs are renamed and kept (stray.go).
//
// Assertions verify a partition at the end of each update (invariants.go). A violation
// takes the replica offline, like a loss of records.
//
// # Structure
//
// Two state machines make the decisions, and do no I/O. Package lifecycle decides whether the log
// may be used. The replication core (replication.go, leader.go, isr.go, progress.go, watermark.go)
// owns the role, the epochs, the ISR, the high watermark and the pending writes. [Partition] applies
// their decisions to the log. Every other concern is a component with its own state and assertions:
//
//	location          the log's directory          location.go, owner.go
//	opener            opening, recovery, deletion  open.go
//	readers           waiting fetches              watch.go, subscription.go
//	syncer            fsyncs                       sync.go
//	compactor         compaction                   compactor.go, purge.go
//	repairer          damaged ranges               repair.go, damage.go
//	mover             moves between directories    move.go, swap.go
//	tiering           the object store             tiering.go, tier_*.go
//	truncationBackup  copies of truncated records  truncated.go
//	logReporter       log reports for elections    leaderless.go
//	replicaQuotas     replication throttles        quotas.go
//
// A component sees the shared replicaState and the dependencies that it declares, but not the
// Partition. Every change goes through replicaState.update, which locks, applies and verifies.
//
// [Manager] owns the node's partitions and runs what they share: one fetcher per leader, one sender
// of AlterPartition requests, the cleaner's threads, retention, and for each data directory a scrub
// and a high watermark checkpoint.
//
// # Locks
//
// Locks are acquired in this order: Partition.mu, then the locks of the shared components
// (fetchers, alterSender, lagChecker, inbox), then Manager.mu. None is held during network I/O.
// During an fsync, only the partition's own lock is held, and only while its log is truncated or
// its start offset moves. Callbacks run without any lock.
package replica
