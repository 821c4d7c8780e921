// Package replica implements Kafka's replication. Each partition on this node is a leader or a follower over its log, and
// followers copy records from leaders.
//
// The metadata image has what the cluster has agreed on about a partition: replicas, ISR, leader and epochs. It arrives through
// Manager.Apply. Everything else happens between the nodes:
//
//   - A follower fetches from its leader (fetcher.go). The fetch offset tells the leader how far the follower's log goes. The
//     epoch of its last record lets the leader detect that the logs have diverged. The follower then truncates by epoch, never by
//     high watermark (KIP-101, KIP-279, KIP-595).
//   - A leader advances the high watermark to the offset that every member of the ISR has reached (watermark.go). It adds
//     followers to the ISR when they have caught up and removes those that lag (isr.go), by an AlterPartition request to the
//     controller (alter.go).
//   - A produce request with acks=-1 completes when the high watermark passes its records (append.go, pending.go).
//   - Every replica verifies its sealed segments (scrub.go) and repairs damaged ranges from any other replica (repair.go).
//
// The state machines (progress.go, isr.go, watermark.go, leader.go) decide and do no I/O. [Partition] guards them with one mutex
// and applies their decisions to the log. [Manager] owns the partitions of the node, opens and deletes their logs, and runs the
// shared parts: one fetcher per leader node, one sender of AlterPartition, and one checkpoint of high watermarks.
//
// # Locks
//
// Locks are taken in this order: Partition.mu, then those of the parts that partitions share (fetchers, alterSender, lagChecker,
// inbox), then Manager.mu. None is held during network I/O. During an fsync, only the partition's own lock is held, and only
// while its log is truncated or its start moves. Callbacks run without any lock.
package replica
