// Package validate checks an entire history against Kafka's guarantees, in linear time apart from
// sorting. The checks follow Jepsen's for Kafka (Kingsbury, "Redpanda 21.10.1", 2022, and
// jepsen.kafka.workload): a log gives each record one offset and each offset one record, and keeps
// what was acknowledged.
//
// # Exceptions
//
// An exception is a reason why an apparent violation is legitimate. The report counts each use of
// an exception in its Allowed field. The exceptions are:
//
//   - lost-acks-one, lost-acks-all: the run's promises allow the loss of the record.
//   - forgotten: the promises allow the loss of acks=all records in the topic, or in the internal
//     topic that holds the state in question.
//   - deleted: DeleteRecords requested the record's removal, or its topic was deleted.
//   - retained: the topic has retention, the log is known to start after the record, and the record
//     was old enough (Promises.Vanishing).
//   - compacted: compaction may have removed the record. Either its transaction may have been
//     aborted, or the record was old enough and is a tombstone or has a successor. A successor is a
//     later record with the same key, which may be a tombstone that no reader saw.
//   - retry-without-idempotence: the producer was not idempotent, so a retry may append again.
//   - deposed: a share group's record was delivered by a leader that did not yet know that it had
//     been replaced, and was settled with the new leader.
//   - given-up: the record may have reached share.delivery.count.limit.
//   - missed-rebalance: a static member that has missed a rebalance may commit an older offset for a
//     partition that it has lost.
//   - stray-end: an earlier EndTxn request of the same process, with transaction version 1, got no
//     response. It may commit or abort the first part of one later transaction. This exception
//     applies to all violations of transactions.
//   - stray-offsets: likewise, a later transaction may commit the offsets of an unanswered
//     TxnOffsetCommit request. A copier then resumes exactly there, and repeats or skips records.
//   - ack-after-final: the record was acknowledged after the final reader had looked up the end
//     offset, and is not checked.
//
// The report's Lost field lists the acknowledged records that were lost with the promises' permission.
//
// Below, "cleanup" stands for deleted, retained and compacted, and "loss" for lost-acks-one,
// lost-acks-all and forgotten.
//
// Other late requests of transaction version 1 need no exception. A late Produce is a duplicate, or
// the client gave up on it and has a new epoch. AddPartitionsToTxn and AddOffsetsToTxn only start the
// next transaction early, so that it may time out. The broker discards a late marker, unless it is
// from a former coordinator and outlasts the producer's state.
//
// # Jepsen's names
//
// lost-write, unseen, inconsistent-offsets, duplicate and poll-skip have the same names here. The
// others map as follows, and a variant with the prefix "int-" maps like the name without it:
//
//   - nonmonotonic-send is reordered.
//   - nonmonotonic-poll is non-monotonic-poll. Kafka allows it after a seek, a rebalance or an abort.
//   - G1a, precommitted-read, and G1c of reads only are aborted-read. Kafka allows them for
//     transactions that are read with read_uncommitted.
//   - G0, int-send-skip, and G1c with write dependencies are not reported, because Kafka's
//     transactions interleave.
//
// # Violations of the log
//
//   - lost-write: a record was acknowledged or read, but the final read found no such record at its
//     offset, or the log ends before that offset. Exceptions: loss, cleanup.
//   - undeleted: a record or log start offset lies before an offset that DeleteRecords had already
//     deleted when the reader was assigned or the offset was requested.
//   - resurrected: the final read finds a key's value, but not a later tombstone that was
//     acknowledged or read.
//   - unseen: after all faults were undone, no final read reached the end of the partition. Only
//     checked if the promises require progress.
//   - duplicate: one value is at two offsets. Exceptions: retry-without-idempotence; retained,
//     because a new replica does not know producers whose records are deleted; forgotten, because a
//     retry appends again once the producer state is lost.
//   - inconsistent-offsets: reads or acknowledgements have two values at one offset. Exceptions:
//     loss.
//   - wrong-ack: a record is at another offset or in another partition than acknowledged.
//     Exception: retry-without-idempotence, if it is also where it was acknowledged.
//   - reordered: of two acknowledged records of an idempotent producer in one partition, the later
//     has the lower offset. Records with an unknown outcome are not checked, because they may
//     arrive after the client gave up. Exception: forgotten.
//   - phantom: a value was read that was never sent, was sent elsewhere, or was not yet sent.
//
// # Violations of consumers
//
// These apply to both isolation levels.
//
//   - non-monotonic-poll: a consumer's position went back without an assign. Exception: forgotten.
//   - poll-skip: a consumer skipped a record that another reader saw. Offsets without a record,
//     such as control batches, do not count. With read_committed, neither does a transactional
//     record, unless its commit was confirmed or such a consumer received it. Exceptions: cleanup,
//     forgotten.
//   - missed-truncation: a log was truncated, as the promises allow, and new records replaced some
//     that a consumer had read. The consumer then continued at its old position and missed them.
//     Only checked if the truncated record, its replacement and the next record read were each
//     acknowledged before the following one was sent.
//   - uncommitted-read: a consumer received a record at or past the high watermark of the same
//     response. Exception: stale-watermark, if the broker may be Apache Kafka (StaleWatermarks).
//   - wrong-time: after a lookup by timestamp, a consumer started at a record older than the
//     timestamp, or skipped a newer one. Exceptions: cleanup, and an older record for which the
//     consumer had to wait, because a deposed leader may have sent it to the end of its own log.
//
// # Violations of transactions
//
//   - aborted-read: a value was read whose send definitely failed, or a read_committed consumer
//     or share group read a record of an aborted or open transaction.
//   - torn-transaction: the final read_committed read finds only part of a transaction, or not all
//     of a committed one. Exceptions: lost-acks-one, lost-acks-all, cleanup.
//   - copied-twice: an exactly-once copier committed two copies of one record. Exception:
//     retry-without-idempotence, if the source has the record twice.
//   - copy-skipped: a record has no committed copy, but a later one of its partition has. Not
//     checked in topics that may lose or delete records.
//
// # Violations of groups
//
//   - two-owners: one generation of a group assigned a partition to two members.
//   - stale-commit: a commit was accepted although a member had learned of a later generation
//     before it started.
//   - commit-went-back: a commit has a lower offset than one that was accepted before it started,
//     and the committed offset was not deleted in between. Exception: forgotten, which here also
//     covers topics whose oldest records may be deleted, because a member may then start over.
//   - lost-commit: a fetched committed offset is older than a commit that was accepted before the
//     fetch, or was never committed. If committed offsets may be lost (forgotten), stale-commit,
//     commit-went-back and lost-commit are not checked.
//   - undelivered: no member received a record before the group's final committed offset, or before
//     a share group's start offset. Exceptions: as for lost-write.
//   - taken-again: a share group delivered a record after a member had successfully settled
//     (accepted or rejected) it. Exceptions: forgotten, deposed.
//   - settled-unheld: a member successfully settled a record that had since been delivered to
//     another member, or settled it with a replaced leader. Not checked if others may have settled
//     it, it may have been given up or compacted, or the member missed a response.
//   - passed-over: a record before a share group's start offset was delivered, but never settled.
//     Exceptions: as for undelivered, and given-up.
//   - lost-dead-letter: such a record was not accepted, and the group's dead-letter topic has no copy.
//     Exceptions: as for undelivered.
package validate
