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
//     offset therefore agree up to that offset, apart from retention and compaction. Only a
//     rollback of the metadata breaks this rule, and followers then compare records (reused.go).
//   - Every replica that the controller might consider in sync has all committed records. While an
//     ISR change is in flight, the high watermark therefore waits for the members of both the old
//     and the new set. A follower joins only when it has reached both the high watermark and the
//     start of the leader's epoch, and has stored the leader's log start offset.
//   - The high watermark does not advance while the ISR is smaller than min.insync.replicas
//     (KIP-966), and never decreases while a node leads.
//   - A leader without a lease acknowledges no record that only it has (unconfirmed.go).
//   - A replica that may have lost records reports that to the controller before it truncates or
//     recreates its log, so that it can't be elected as an in-sync replica (losses.go).
//   - A follower never skips a tombstone for a value that it has (purge.go).
//   - A log is deleted only if the metadata shows that it was removed from this node, or if it has
//     no records. Other unexpected logs are renamed and kept (stray.go). A deleted topic's logs
//     stay for as long as it can be restored (kept.go).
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
//	repairer          damaged ranges               repair.go, damage.go, lastcopy.go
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
// # Idle partitions
//
// An idle partition has no goroutine and no timer, and a metadata change visits only the partitions
// that it affects. Fetch sessions skip it too (subscription.go). An idle follower fetches from each
// leader every 2 seconds, or every half second while a high watermark or throttled records are
// outstanding.
//
// # Reads from followers, and throttles
//
// With Kafka's RackAwareReplicaSelector (KIP-392), a leader redirects a consumer on another rack to
// an in-sync replica on the consumer's rack, which serves records up to its own high watermark. To
// keep that current, the leader also completes a follower's waiting fetch when only the high
// watermark has moved.
//
// Topics name the throttled replicas (KIP-73), and each node has one rate for sending and one for
// fetching them. A leader above its rate sends nothing to a follower outside the ISR. Bytes are
// counted after they were copied, so the limit holds on average.
//
// # Retention and compaction
//
// The leader decides retention, and moves the log start offset. Followers learn it with their next
// fetch, and store it while they keep fetching (followerstart.go). DeleteRecords completes when all
// live replicas have stored theirs.
//
// Each replica compacts on its own, except while it moves between directories. The cleaner scans
// the logs once, cleans all that are due, the dirtiest first, and scans again. Its checkpoint is
// written as often as that of the high watermarks. If a round can't read a log, it backs off for up to an
// hour. purge.go explains why deleted keys stay deleted. It can't detect tombstones that an earlier
// release removed, old segments that were copied over a newer directory, or a purged offset that was
// restored from a backup together with the segment digests, but without the segments.
//
// # Disk failures
//
//   - A failed fsync is never retried, because the kernel may have dropped the dirty pages. The
//     replica goes offline, and its log is reopened, truncated to what earlier fsyncs guarantee,
//     and fetched from the new leader. The last in-sync replica instead keeps what it can read,
//     rewrites it, and leads in a new epoch.
//   - If a fetch finds an unreadable block before the scrub does, the leader resigns and reopens
//     its log.
//   - After an unclean stop, damage behind the recovery point may be a torn write, so the log is
//     truncated there. The exception is a replica that no leader can replace: if only its process
//     crashed, it keeps the intact batches after damage below its checkpointed high watermark.
//   - Intact segments after a missing one are kept, or set aside if a power loss can explain the
//     hole and no other node leads. See missing.go.
//   - A log that can't be opened in three attempts is reported as lost, if another replica is in
//     sync or eligible. Once another node leads, it is set aside and fetched again. The only copy
//     stays in place and is retried, as is a log that lacks permissions, disk space or file
//     descriptors.
//   - A follower that can't store records leaves the ISR immediately, and keeps trying.
//   - A replaced log is kept for log.truncated.retention.ms, and while its replica is not in sync.
//     Repairs read it meanwhile (replaced.go). It is deleted earlier if its space is needed and the
//     leader's log was read without damage, unless the node saw the partition without a leader
//     before it replaced the log.
//   - With a damaged checkpoint of the start or purged offset, the replica is treated as lost. If
//     no other replica is eligible, the log starts with its first segment, and all its sealed
//     segments count as purged.
//   - With a wrong or missing partition.metadata, the replica is treated as lost too. Without
//     another replica, it stays offline until the file is corrected.
//
// # Data directories
//
// In a move between directories, the copy replaces the log when it has caught up. An entry with the
// partition's name in the target directory is first renamed to end in -stray, or removed if it is
// empty. If the log disappears during a move, the replica is treated as lost, and continues from
// the partial copy.
//
// A stray log is used again if the metadata has its topic again. Other files and folders are left
// alone, unless a partition needs their name.
//
// While a directory of the previous run is missing, replicas that may be in it stay offline unless
// another node leads them. If a partition has two logs and neither is known to be older, both are
// set aside and the replica is fetched again. Without another replica, startup fails, as in Kafka.
//
// After an unclean stop, num.recovery.threads.per.data.dir limits the verification of logs, while
// up to 32 logs per directory wait for their fsyncs together.
//
// # Scrub and repair
//
// Besides the scrub (scrub.go) and the first read after a start (package commitlog), these find
// damage:
//
//   - The leader verifies what it sends to a follower that is behind the high watermark.
//   - Every other fetch checks its batches, unless they were just written (package commitlog).
//   - The cleaner, moves and coordinators verify the batches that they read.
//
// A pass of the scrub starts with the node, and then at most every log.scrub.interval.ms. A restart
// resumes it from scrub-checkpoint. A batch counts as at least 512 bytes towards its rate.
// BenchmarkScrubCPU measures its cost.
//
// repair.go lists the steps of a repair. Reads of the damaged range fail with KAFKA_STORAGE_ERROR,
// or with CORRUPT_MESSAGE if the partition has one replica. Once the range is committed, each of
// its batches comes from the first replica that has it intact, so replicas that are damaged in
// different places repair each other. The request is a Fetch with a tagged field, and needs
// ClusterAction. A segment is repaired atomically: while one of its ranges has no intact copy, the
// others wait too. Records are dropped only if the operator lists them in log.repair.discard, and
// every other replica has responded that it has no copy.
//
// In a compacted log, a copy with the size of the damaged range is used as it is, so differences
// that cancel out in size go unnoticed. Any other copy could leave a value without its tombstone,
// or aborted records without their marker, because replicas compact independently. The replica
// therefore compares its log with the source's first (resurrection.go). Two replicas that each need
// a damaged part of the other's log for that wait for the operator.
//
// Damaged ranges and failing background work are reported in a tagged field of DescribeLogDirs
// (broker/protocol/problem).
//
// # Tiered replicas
//
// tiering.go explains the offsets of a tiered partition. A follower redirects consumers below its
// local start to the leader. A fetch waits for a download as it does for new records, and returns
// the other partitions' records meanwhile. If the store fails, the partition gets
// KAFKA_STORAGE_ERROR. Consumer lag counts each offset before the local start as one record.
//
// Uploaded records never change, so unlike in Kafka, an unclean election loses none of them. A
// replica discards its log and restarts at the tier's end, with the producer state from the store,
// in these cases:
//
//   - It is empty, and the topic has a local limit. Without a limit, or if the store fails, it
//     copies the leader's log if that has every record.
//   - It is a follower whose log ends before the leader's local start.
//   - It is elected, and its log ends before the tier's end. It leads only after the restart.
//   - Its log has another record at the tier's last offset. It first sets the diverging records
//     aside.
//
// A replica that has the tier's last record, and lacks no segment file, needs no store to follow or
// to lead. If the tier has records that are missing or damaged on every replica, the leader
// advances its local start past them, and serves them from the store.
//
// Compaction stops at the tier's end, or at the first transaction that is open there, so that the
// store always has each key's latest uploaded value. It removes tombstones and markers only from a
// replica that has the whole log, and only if the topic has no local limit.
//
// # Locks
//
// Locks are acquired in this order: Partition.mu, then the locks of the shared components
// (fetchers, alterSender, lagChecker, inbox), then Manager.mu. None is held during network I/O.
// During an fsync, only the partition's own lock is held, mainly while a follower truncates its log,
// which fetchers leave to background jobs (diskwait.go). Leaders and followers store a start offset
// before they acquire the lock (prepare.go), and a leader reads old records for its followers in the
// background (prefetch.go). Callbacks run without any of these locks.
package replica
