// Package mirror copies topics from one cluster to another: records, configurations, the committed
// offsets (positions) of consumer groups, and ACLs.
//
// If the target is odradek, batches are copied unchanged and keep their offsets (package follow).
// Other targets assign their own offsets. For those, records are written in transactions together
// with their position in the source (package transact), and the offsets of groups are translated.
//
// A [Link] copies records continuously, and synchronizes everything else in periodic sync rounds.
// Its process can be killed at any time: the next Link resumes from the state of the target.
//
// A state topic (package store) holds what can't be derived from the target's logs: which ACLs and
// group positions the mirror wrote, and which records the source deleted before they were copied.
// [Link.Monitor] writes the lag of each topic to a second one, [HealthTopic].
//
// A [Switch] moves the topics' producers and consumers to the target. It blocks writes to the
// source (the fence), waits for the mirror to catch up, verifies the copy, and then promotes the
// target's topics to ordinary, writable topics.
//
// # Mirror topics
//
// On odradek, a topic with mirror.source accepts only Produce requests with a tagged field
// (broker/protocol/placed), and appends their batches at the source's offsets. Each request
// states the expected log end offset, so neither a retry nor an election can duplicate or skip a
// record. Replication, transactions and recovery work as for any topic, because their state is
// derived from the batches. The source's producer IDs are remapped, because the target assigns the
// same IDs to its own producers. The log start offset follows the source's once no group needs the
// records (groups_input.go), so retention does not apply, but compaction does.
//
// Other targets store the positions in the topic odradek-mirror-NAME. The mirror lowers its
// segment.bytes to 16 MiB if permitted, so that it is compacted early. Positions that release 0.2.0
// stored have no topic IDs. The last copied record is compared instead, so a re-created topic goes
// unnoticed if that record was deleted.
//
// # Group positions
//
// No position on the target is ahead of the output that the group may have written to any mirrored
// topic (groups_output.go, switch_services.go). The end offsets that a position waits for can precede
// the commit marker of its own transaction by a moment.
//
// # Rejected items
//
// An item that a cluster rejects is reported, and everything else is copied. While an ACL is
// rejected, no DENY is removed from its resource; while a DENY is rejected, no ALLOW is added
// either. A batch that an odradek target rejects is retried. One that does not fit in a request of
// 100 MiB stops its partition until the mirror is restarted. A topic whose mirror.source marks it
// as a copy of a topic that the target does not have is not copied, and is a failure unless a
// switch has moved it.
//
// A copied position is deleted only if the source's coordinator reports that it is deleted, and not
// after the topic was switched, promoted, or deleted at the source.
//
// # Protection
//
// Records are copied only while the source lets every user access the topic, or the target
// restricts it: by rejecting users without an ACL, or by having an ACL for it. So on a target with
// allow.everyone.if.no.acl.found, a topic's ACLs are copied one round before its records.
//
// # The fence on Kafka
//
// The fence is a size limit that only transaction markers pass ([sizeLimit]). The journal has the
// settings that it replaces, which mirrors copy in its place. If Kafka has an authorizer, an ACL
// also denies Write to User:*, because clients give up at once on that error. With allow.everyone.if.no.acl.found, a topic's
// first ACL would lock out its consumers, so a topic without ACLs also gets one that allows All.
// Kafka hides that setting. It is inferred only for Kafka's own authorizers, and only if the user
// has DescribeConfigs on the cluster and is not a super user. Neither ACL is copied. A switch that
// is repeated after the target's topic was deleted takes both over, and leaves them if it fails.
package mirror
