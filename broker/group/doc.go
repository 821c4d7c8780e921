// Package group is the group coordinator's state machine. It does no I/O, reads no clock and
// generates no random numbers: the time and new IDs are passed in, and records and responses are
// returned as coord.Effects.
//
// # Group protocols
//
// Each protocol and its invariants are explained at the top of the file named here.
//
//   - Classic groups (join.go) rebalance with JoinGroup and SyncGroup, and one member computes the
//     assignment.
//   - In consumer groups (consumer.go, KIP-848), the coordinator computes the assignment, and each
//     member moves to its own part while the others keep consuming.
//   - In share groups (share.go, KIP-932), members share partitions, so nothing has to be revoked.
//   - Streams groups (streams.go, KIP-1071) work like consumer groups, but assign tasks instead of
//     partitions.
//
// The last three use only heartbeat requests, and are called heartbeat groups here. They share
// the member life cycle (heartbeat_group.go).
//
// # Migration
//
// An empty classic group can become a consumer group, and vice versa. A non-empty classic group is
// upgraded when the first member joins with the consumer protocol (migrate_upgrade.go). Its other
// members keep using the classic protocol (consumer_classic.go). The group is downgraded again when
// the last consumer protocol member leaves (migrate_downgrade.go).
//
// # Cost
//
// Summaries and indexes are updated as records are replayed, so that most work does not depend on
// the number of members, groups or topics:
//
//   - A member that joins, leaves or sends a heartbeat visits its own subscription and partitions,
//     and all topics of the group only if that set changes.
//   - A new target assignment visits the whole group, at most once per assignment interval.
//   - A topic that is created, deleted or resized visits no group. Its name is appended to a
//     bounded log, which each group reads at its next heartbeat.
//   - A new regular expression, a newly loaded group, or a group that is behind that log visits all
//     topic names once, without the shard's lock.
//   - The topics that a group's regular expressions match are authorized again after an ACL change,
//     and every ten minutes.
//   - Expiration visits the groups that are old enough, and those without offsets.
//
// # Stored state
//
// __consumer_offsets holds these records, in Kafka's schemas:
//
//   - One committed offset per group, topic and partition (record.go). An offset that is committed
//     in a transaction takes effect when the transaction commits (transactions.go).
//   - A classic group's generation, with its members, subscriptions and assignments (record.go).
//   - The epochs, members and assignments of heartbeat groups (*_record.go).
package group
