// Package txn is the transaction coordinator's state machine. For each transactional ID, it tracks
// the current producer and the state of its transaction. It does no I/O and reads no clock. Package
// coord runs it on the partitions of __transaction_state, using Kafka's record format.
//
// # Protocol
//
// A transaction is a two-phase commit in which the coordinator's log records the outcome.
//
//  1. InitProducerId assigns a producer ID and epoch to a transactional ID. Bumping the epoch
//     fences earlier producers, and their open transaction is aborted (init.go).
//  2. Each partition is added to the transaction before the producer writes to it. Partition
//     leaders verify or request this through package enlist (add.go).
//  3. EndTxn, a timeout or fencing writes a PrepareCommit or PrepareAbort record. The outcome is
//     final once that record is committed (end.go).
//  4. The [Sender] writes a commit or abort marker to every partition of the transaction. It
//     retries across leader changes for as long as necessary.
//  5. When all markers are written, the coordinator writes CompleteCommit or CompleteAbort, and the
//     next transaction can start.
//
// The state transitions are:
//
//	Empty ──add──▶ Ongoing ──end──▶ PrepareCommit ──markers──▶ CompleteCommit ──add──▶ Ongoing …
//	                  └──end, fence, timeout──▶ PrepareAbort ──markers──▶ CompleteAbort ──add──▶ …
//
// # Invariants
//
//   - No marker is sent before the Prepare record is committed, and the outcome never changes
//     afterwards. All partitions therefore get the same outcome.
//   - A new coordinator resumes every transaction that it finds in a Prepare state. Markers may
//     therefore be written twice. They carry the coordinator epoch, so that partitions can fence an
//     old coordinator. A reload keeps that epoch, so it cancels the earlier deliveries instead.
//   - A transactional ID has at most one transaction in progress, and only the current producer ID
//     and epoch can add partitions to it or decide its outcome.
//   - Producers are never given the highest epoch. It is reserved for fencing, and a producer that
//     would reach it gets a new producer ID.
//
// # Transaction versions
//
// With transaction version 1, a producer keeps its epoch across transactions. With version 2
// (KIP-890, EndTxn v5 and later), the epoch is bumped at the end of each transaction and the
// markers carry the new epoch. A delayed record of one transaction therefore cannot become part of
// the next.
//
// # Differences from Kafka
//
// Kafka has additional states for records that are about to be written (pendingState,
// PrepareEpochFence). They are unnecessary here, because a record is appended as soon as the
// machine produces it, and responses to later requests wait until it is committed.
package txn
