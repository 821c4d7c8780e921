// Package regressions lists the bugs that simulations have found, each with the plan that exposed
// it. The tests of package sim and `make regressions` replay all plans, which must pass.
//
// To add a bug, write its plan to a file, so that later changes to the generator do not affect it:
//
//	bin/odradek sim --seed N --write-plan sim/regressions/plans/NAME.json
//
// Then add a row to the table below. `bin/odradek sim --plan FILE` runs one plan.
//
// Changes to the broker alter a plan's timing, so a plan that depends on a coincidence soon passes
// even with its bug. Prefer a small plan that forces the bug. If sim/mutants/testdata has a mutant
// with the plan's name, a test confirms that the plan still exposes it.
package regressions

import (
	"bytes"
	"embed"
	"fmt"

	"odradek/chaos"
)

//go:embed plans/*.json
var plans embed.FS

// A Bug is a bug that a simulation found.
type Bug struct {
	Name string // the name of its plan's file, without the extension
	// Seen is the symptom and Cause the root cause, in one sentence each.
	Seen, Cause string
	// Fixed is the subject of the commit that fixed it. With the commit before that, the plan shows
	// the bug.
	Fixed string
}

// Bugs lists the bugs in the order in which they were found.
var Bugs = []Bug{
	{
		Name:  "poller-entry-twice",
		Seen:  "a broker spins for seconds, or dies of a sync that fails with \"not pollable\"",
		Cause: "a connection's descriptor was registered with the runtime's poller as a file and as a connection; the poller removed the wrong one",
		Fixed: "guestenv: one poller entry a descriptor",
	},
	{
		Name:  "leadership-word-waits",
		Seen:  "a broker never stops on request and does not respond in the quorum; its replicas fall behind",
		Cause: "deadlock: raft waited for its leadership notification to be received, the receiver for the active controller to stop, and the controller for raft",
		Fixed: "controller: raft's word on leadership is taken at once",
	},
	{
		Name:  "heartbeat-beside-the-loop",
		Seen:  "no controller is ever elected again: a node stays a candidate and rejects every vote because of a dead leader",
		Cause: "raft's heartbeat fast path accepted a late heartbeat of the old leader while its successor's main loop waited for an fsync",
		Fixed: "controller: heartbeats take their turn in raft's loop",
	},
	{
		Name:  "probes-collide",
		Seen:  "a broker whose disk has recovered exits because of a failed data directory",
		Cause: "errors of two replicas started two concurrent disk probes; one renamed the other's file, which was mistaken for a disk failure",
		Fixed: "replica: one probe of a disk at a time",
	},
	{
		Name:  "pipeline-outlives-its-readers",
		Seen:  "a broker that is asked to stop never does",
		Cause: "raft blocked on a full append pipeline, whose response reader had exited with the leadership",
		Fixed: "controller: pipelines end with the leadership",
	},
	{
		Name:  "starts-amid-a-batch",
		Seen:  "a replica never rejoins the ISR, and restarts its log whenever records are deleted",
		Cause: "DeleteRecords ended inside a batch; a follower that restarted at the new log start offset rejected that batch, which starts earlier",
		Fixed: "commitlog: an empty log takes a batch that it starts amid",
	},
	{
		Name:  "rot-taken-for-a-torn-end",
		Seen:  "acknowledged records are gone, and others have their offsets",
		Cause: "a node that crashed without a reboot was assumed to have all its data; two bad reads then made it truncate its log",
		Fixed: "replica: what would be cut of an intact log is lost first",
	},
	{
		Name:  "deleted-comes-back-with-the-elr",
		Seen:  "a log starts before the offset that DeleteRecords confirmed",
		Cause: "the deletion waited only for live replicas; one that was down could be elected from the ELR with its old log start offset",
		Fixed: "replica: deletions wait for who may be elected",
	},
	{
		Name:  "wrong-read-written-back",
		Seen:  "two brokers report different states for one partition epoch, and a leader epoch has two leaders",
		Cause: "on opening, raft's log was rewritten with the data of a second, corrupt read; the node then truncated it, and voted without entries that it had acknowledged",
		Fixed: "raftstore: only what was verified is written again",
	},
	{
		Name:  "returned-directory-not-believed",
		Seen:  "no leader is elected after healing: one disk was wiped, and a node with all data is not trusted",
		Cause: "a process that found a directory missing permanently discarded the node's record of intact data, although it never registered",
		Fixed: "controller: what a node can vouch for outlives a process that lacks a directory",
	},
	{
		Name:  "calendar-ahead-holds-assignments",
		Seen:  "a share group's members get no assignment any more, although the coordinator responds",
		Cause: "the coordinator's clock was six hours ahead at its last assignment; once corrected, it waited for that time",
		Fixed: "group: an assignment is not held back by a time that is to come",
	},
	{
		Name:  "gap-in-a-share-window",
		Seen:  "a broker does nothing but read the same two batches, and the rest of the cluster loses it",
		Cause: "compaction had removed records that a share-partition still counted as available; the fetch found nothing and retried immediately",
		Fixed: "share: gaps in the window are done with, and what was never sent is taken back",
	},
	{
		Name:  "late-write-moves-the-start-back",
		Seen:  "a share group receives records again whose acknowledgement the broker had confirmed",
		Cause: "a write that a leader had abandoned was applied late, advanced the start offset and dropped the stored state; the leader's next write moved it back",
		Fixed: "share/state: the start of a share-partition only rises",
	},
	{
		Name:  "panic-hidden-by-a-lock",
		Seen:  "a broker whose last data directory fails dies of \"unlock of unlocked mutex\", which hides the disk error",
		Cause: "a worker held its lock only between jobs but released it with a defer, which also ran when a job panicked",
		Fixed: "replica: a panic in a job says what it was",
	},
	{
		Name:  "cut-off-leader-misses-a-sequence",
		Seen:  "records that an idempotent producer sent once are in the log twice",
		Cause: "a deposed leader that had not learned of it lacked its successor's records; the producer took that for data loss and started a new epoch",
		Fixed: "replica: a leader that was cut off misses no sequence",
	},
	{
		Name:  "calendar-back-leaves-a-transaction-open",
		Seen:  "readers of committed records wait for a transaction whose producer is gone, for hours",
		Cause: "a transaction's timeout used the wall clock, which was 18 hours ahead at its start and was then corrected",
		Fixed: "txn: a transaction ends in time when the calendar is set back",
	},
	{
		Name: "snapshot-over-a-longer-log",
		Seen: "a broker dies of \"log not found\" at every start; before that, no voter can follow it",
		Cause: "a voter that had snapshotted its whole log could not match its leader's previous entry; it was sent a snapshot, and raft kept claiming the " +
			"entries that this had replaced. The tenth snapshot of one index was sorted before the ninth, and removed",
		Fixed: "raftstore: the last entry of a snapshot stays, and the tenth is newer than the ninth",
	},
	{
		Name: "entries-deleted-and-none-stored",
		Seen: "a voter keeps logging \"failed to get log entry\", and its node never receives metadata again",
		Cause: "its disk failed between deleting uncommitted entries and writing the committed ones; raft kept requesting the entries that " +
			"it had deleted",
		Fixed: "raftstore: a log whose entries were deleted and not replaced ends",
	},
	{
		Name:  "moves-left-behind",
		Seen:  "future logs of moves between log directories are never deleted",
		Cause: "a process died before it had removed superseded moves; the next one resumed one move and forgot the others",
		Fixed: "replica: of a replica's unfinished moves one goes on, and the others are removed",
	},
	{
		Name:  "lost-answer-hides-partitions",
		Seen:  "partitions of a share group are never consumed, although they are assigned to a member",
		Cause: "the response with the member's assignment was lost; the retry's response said that nothing had changed",
		Fixed: "group: a share member whose answer was lost is told of its partitions again",
	},
	{
		Name:  "cleaner-asks-a-full-disk",
		Seen:  "a broker whose disk is full logs more than a thousand lines a second, and does little else: the simulation took six times as long as others",
		Cause: "a compaction that failed for lack of disk space was retried without a backoff",
		Fixed: "replica: compaction waits before it asks a full disk again",
	},
	{
		Name: "retries-forgotten-by-compaction",
		Seen: "a record that an idempotent producer sent once is in a compacted log twice",
		Cause: "compaction kept only a producer's last batch, as Kafka's does; a replica that was moved to another log directory, and knew only the compacted " +
			"log, rejected the retry of an earlier batch, and the producer started a new epoch",
		Fixed: "cleaner: what a producer may send again is known from a compacted log",
	},
	{
		Name:  "starting-over-on-a-full-disk",
		Seen:  "a follower goes offline and online hundreds of times a second, with a request to the controller each time",
		Cause: "it had to restart its log on a full disk; that failed the replica, whose log was reopened immediately, in a loop",
		Fixed: "replica: who is lost again and again is opened anew once in a while",
	},
	{
		Name:  "half-a-copy-takes-over",
		Seen:  "the logs of two replicas in sync differ: one lacks its first segments",
		Cause: "the copy of a cancelled move was deleted file by file; after a power loss, its remains replaced the replica",
		Fixed: "replica: remove the copy of a log as a whole",
	},
	{
		Name: "deleted-at-a-follower",
		Seen: "a consumer that reads from a follower asks a hundred times a second for records that were deleted, and reads nothing more",
		Cause: "the follower's out-of-range response lacked the log start offset; franz-go returns to the leader only if that is above its own offset, and otherwise " +
			"stays with the follower",
		Fixed: "replica: tell readers of a follower where the log begins",
	},
	{
		Name:  "recovered-segment-lacks-its-latest-time",
		Seen:  "a broker that was stopped leaves a time index without the segment's latest time, so that records at its end are not found by their time",
		Cause: "a segment that had not been sealed before a crash was sealed at the next start, without the entry that a log adds when it rolls",
		Fixed: "commitlog: index a segment's latest time also after a crash",
	},
	{
		Name:  "stops-on-a-full-disk",
		Seen:  "a broker that is stopped ends with an error: no space left on device",
		Cause: "there was no space for the checkpoints written on close; the next start uses the older ones, but the stop counted as failed",
		Fixed: "replica: close logs on a full disk without an error",
	},
	{
		Name:  "replica-without-leader-sends-back",
		Seen:  "a client that has just started commits an offset long before its last one",
		Cause: "while there was no leader, it fetched from a lagging replica, got an out-of-range error, and reset to the log start",
		Fixed: "replica: send no reader back while nobody leads",
	},
	{
		Name:  "two-wrong-reads-believed",
		Seen:  "records that were acknowledged with acks=all are gone, and others have their offsets",
		Cause: "recovery read suspect data twice, and truncated the log when both reads were corrupt, although in different ways",
		Fixed: "commitlog: cut only what the disk gives alike twice in a row",
	},
	{
		Name:  "short-torn-tail",
		Seen:  "a node that lost its power dies whenever it starts",
		Cause: "a log ended in a torn header right after its recovery point, and recovery compared bytes that it had not read",
		Fixed: "commitlog: open a log that ends in a few torn bytes",
	},
	{
		Name:  "lagging-voter-refuses",
		Seen:  "two of three voters run, and no controller is elected for as long as the third one is down",
		Cause: "one of the two was down when the other became a voter, and rejected it as a non-voter, although only that one had the latest metadata",
		Fixed: "controller: judge candidates by their logs alone",
	},
	{
		Name:  "clean-part-taken-for-damage",
		Seen:  "a node never compacts a log again",
		Cause: "it died before recording its compaction progress; the supposedly dirty range had nothing to compact, which was treated as an unreadable log",
		Fixed: "cleaner: go on behind a part that is clean already",
	},
	{
		Name:  "read-error-ends-compaction",
		Seen:  "a node whose disk has recovered never compacts its logs again",
		Cause: "one failed read of the cleaner marked the log as permanently corrupt",
		Fixed: "replica: compact a log again after a read has failed",
	},
	{
		Name: "log-vanishes-in-a-move",
		Seen: "acknowledged records are gone, and others have their offsets",
		Cause: "a log was deleted while its node was down, in the middle of a move to another directory; the partial copy was treated as complete, " +
			"and its replica was elected",
		Fixed: "replica: lose no log at the end of a move between directories",
	},
	{
		Name: "move-onto-a-taken-name",
		Seen: "a replica that was moved to another log directory stays offline, and is empty after the next start",
		Cause: "an empty directory had the partition's name there, as a loss of power can leave one; the log was deleted before its copy failed to get that name, " +
			"and the next start removed the copy",
		Fixed: "replica: lose no log at the end of a move between directories",
	},
	{
		Name:  "quiet-log-never-sealed",
		Seen:  "a log is not compacted, although its disk has space again",
		Cause: "the disk was full, without a reserve, when a segment was sealed; only the next segment or a deletion tried that again, and neither came",
		Fixed: "commitlog: seal what a full disk kept from it, also in a quiet log",
	},
	{
		Name:  "joining-node-waits-for-hung-leader",
		Seen:  "the successor of a hung controller does not register for ten seconds, and the old process keeps the ID when it wakes up",
		Cause: "a node that is not a member of the quorum is not notified of elections, and waited for the hung leader for a whole attempt",
		Fixed: "controller: give up sooner on a node that may not be the leader",
	},
	{
		Name:  "recovered-quorum-stale-isr",
		Seen:  "acknowledged records are lost after a quorum recovery, although a running replica has them",
		Cause: "the surviving node had missed a change of the ISR, and a replica that had left it was elected without a comparison of the logs",
		Fixed: "controller: don't trust the ISRs of metadata that went back in time",
	},
	{
		Name: "restored-controller-stale-isr",
		Seen: "acknowledged records are lost after the only controller is restored, although a running replica has them",
		Cause: "the restored ISR listed a replica that had since been cut off; when logs were compared, that replica was still the last known " +
			"leader, and its uncommitted records kept the newer log from superseding it",
		Fixed: "controller: prefer the newest log when the last leader is outdated",
	},
	{
		Name:  "mirror-of-own-mirror",
		Seen:  "a topic that was deleted after a switch comes back as a read-only mirror",
		Cause: "the mirror from the former source was still running, and copied that cluster's mirror of the topic back",
		Fixed: "mirror: never copy a mirror back to the cluster that it mirrors",
	},
	{
		Name:  "recreated-during-check",
		Seen:  "a switch reports that a correct copy differs from its source",
		Cause: "the topic was deleted and created again at the source while its records were compared",
		Fixed: "mirror: never copy a mirror back to the cluster that it mirrors",
	},
	{
		Name:  "paused-during-switch",
		Seen:  "a switch reports that a copy differs from its source, and does not name the cause",
		Cause: "the mirror was paused while it had everything, and fell behind before the source was fenced",
		Fixed: "mirror: never copy a mirror back to the cluster that it mirrors",
	},
	{
		Name:  "check-waits-for-long-poll",
		Seen:  "the check of a few small partitions keeps the source read-only for more than ten seconds",
		Cause: "every read waited for the copier's long poll on the same connection",
		Fixed: "mirror: never copy a mirror back to the cluster that it mirrors",
	},
	{
		Name:  "trimmed-during-switch",
		Seen:  "the check reports a lost record after a switch back",
		Cause: "the switch reported that only the target had deleted it, and the simulated operator accepted that gap, which the check does not allow",
		Fixed: "migrate: copy a topic again if only the target has trimmed it",
	},
	{
		Name:  "dead-read-replica",
		Seen:  "a consumer in another rack than the leader stops reading one partition",
		Cause: "its follower left the ISR and then died; the leader epoch did not change, so the client kept retrying that follower",
		Fixed: "workload: return from a dead read replica to the leader",
	},
	{
		Name:  "cleaner-threads-unbounded",
		Seen:  "a broker with a very large log.cleaner.threads runs out of memory",
		Cause: "every scan of the cleaner started one goroutine per configured thread, however few logs there were",
		Fixed: "broker: work with extreme values of five configuration keys",
	},
	{
		Name:  "standby-replicas-unbounded",
		Seen:  "a coordinator spins when a streams group has a very large streams.num.standby.replicas",
		Cause: "the assignor made one pass per configured standby, even after every member had a copy of each task",
		Fixed: "broker: work with extreme values of five configuration keys",
	},
	{
		Name:  "delivery-limit-wraps",
		Seen:  "a share group with a very large share.delivery.count.limit never delivers some records",
		Cause: "the limit was converted to 16 bits and became negative, so every delivery counted as the last",
		Fixed: "broker: work with extreme values of five configuration keys",
	},
	{
		Name:  "restart-on-damaged-disk",
		Seen:  "the harness reports a broker that refuses to start from a damaged metadata log",
		Cause: "a misdirected write excused only the process that made it, although the damage remains after a restart",
		Fixed: "sim: accept the exit of a broker whose disk was damaged earlier",
	},
	{
		Name:  "leadership-notified-twice",
		Seen:  "the quorum's leader responds to no request, and the cluster stops until that node restarts",
		Cause: "a node that lost and immediately regained the leadership processed the second notification twice, and waited for its new active controller to stop",
		Fixed: "controller: process each leadership notification once",
	},
	{
		Name:  "diverged-before-log-start",
		Seen:  "the harness reports that two replicas differ in a record that DeleteRecords has deleted",
		Cause: "replicas were compared from their first batches, although a follower is not truncated before the log start offset",
		Fixed: "sim: compare replicas only from the log start offset",
	},
	{
		Name:  "follower-fetches-in-a-busy-loop",
		Seen:  "with replica.fetch.response.max.bytes=0, idle followers fetch without pause, and the simulation barely advances",
		Cause: "the leader considered an empty response large enough for a size limit of 0, and never made the fetch wait",
		Fixed: "api: make a follower with a size limit of 0 wait for records",
	},
	{
		Name:  "small-cache-held-by-idle-chunks",
		Seen:  "with a small cache, consumers and lookups by time wait for seconds although the object store responds immediately",
		Cause: "chunks that no reader was waiting for were protected from eviction, so requested downloads had no memory",
		Fixed: "tier: hold chunks only briefly for readers that may return",
	},
	{
		Name:  "damaged-log-called-missing",
		Seen:  "a broker refuses to start because its metadata log is missing, although the file exists",
		Cause: "a misdirected write had overwritten the log's first entry, and the error did not name the damaged file",
		Fixed: "controller: name the file of a metadata log without valid entries",
	},
	{
		Name:  "returning-leader-resets-consumer",
		Seen:  "a consumer gets OFFSET_OUT_OF_RANGE for its committed offset from a former leader, and reads the partition again",
		Cause: "a fenced node trusted its leaderships again after one successful heartbeat, before it had received the current metadata",
		Fixed: "controller: trust a session only with current metadata",
	},
	{
		Name:  "acknowledgement-waits-for-memory",
		Seen:  "a share fetch gets no response for seconds on a node with a small queued.max.request.bytes",
		Cause: "each element of a request was charged 1 KiB, so the write of 40 acknowledgements exceeded the whole budget",
		Fixed: "wire: charge ordinary requests only their decoded size",
	},
	{
		Name:  "recopy-loses-evicted-records",
		Seen:  "a compacted, tiered topic loses records, and deleted keys return",
		Cause: "local retention deleted records while their second upload waited, and the empty result replaced the tiered segments",
		Fixed: "tier: never replace segments whose local records are gone",
	},
	{
		Name:  "tier-last-replica-removed",
		Seen:  "tiered records whose object was damaged are lost when their partition is reassigned",
		Cause: "the new replica started at the end of the tier, and the old one was deleted without a check of the store",
		Fixed: "replica: confirm the store before any replica discards tiered records",
	},
	{
		Name:  "gap-damaged-on-every-replica",
		Seen:  "the replicas of a compacted partition are never repaired, although each batch has an intact copy",
		Cause: "a gap of compaction was next to damage on every replica, and a batch without records made each copy larger than the damage",
		Fixed: "replica: ignore empty batches when a copy is compared with damage",
	},
	{
		Name:  "truncated-segment-blocks-sweeps",
		Seen:  "a tiered partition's garbage is never deleted, and its objects are no longer checked",
		Cause: "an uncommitted manifest listed a truncated segment, whose download was retried like one with a broken connection",
		Fixed: "tier: treat a truncated segment as damage when comparing manifests",
	},
	{
		Name:  "foreign-segment-blocks-election",
		Seen:  "a partition stays without a leader after one replica got another log's segment file",
		Cause: "that log never opened, so it was never reported, and the election waited for its report",
		Fixed: "replica: treat another log's segment as missing if there are replicas",
	},
	{
		Name:  "damaged-offset-marks-history",
		Seen:  "no object of a partition is deleted any more, as after a rollback that has not happened",
		Cause: "a replaced segment had a damaged offset, which no batch's CRC covers, so it seemed to have other records",
		Fixed: "tier: tell damaged offsets from the records of another history",
	},
	{
		Name:  "adoption-rejects-writes",
		Seen:  "a leader fails a write with NOT_LEADER_OR_FOLLOWER, although it stays the leader",
		Cause: "it rejected appends while it adopted a manifest, even if that ended before the log",
		Fixed: "tier: accept writes while adopting a manifest within the log",
	},
	{
		Name:  "empty-follower-out-of-range",
		Seen:  "a follower tells a consumer that a tiered offset is out of range",
		Cause: "it had lost its log, and redirected only the offsets before its local start",
		Fixed: "replica: redirect a tiered offset that a follower has not reached",
	},
	{
		Name:  "deletion-during-review",
		Seen:  "no object of a partition is deleted any more, as after a rollback that has not happened",
		Cause: "records were deleted while a sweep compared an uncommitted manifest, so the log seemed to have lost them",
		Fixed: "tier: review again if the log start offset has moved",
	},
	{
		Name:  "tier-enabled-again-before-sweep",
		Seen:  "no object of a partition is deleted any more, as after a rollback that has not happened",
		Cause: "tiering was disabled, retention deleted records, and it was enabled again before a sweep had deleted their objects",
		Fixed: "tier: delete the leftovers if tiering is enabled again at once",
	},
	{
		Name:  "unread-marker-is-a-gap",
		Seen:  "a partition whose transactions were deleted by retention before anyone read them is not linearizable",
		Cause: "the model tried to fill the offsets of transaction markers with sends whose outcome was unknown",
		Fixed: "linearizability: allow unread gaps for transaction markers",
	},
	{
		Name:  "purge-resets-sequence",
		Seen:  "two records of a re-created topic are acknowledged at offset 0",
		Cause: "an isolated node made the client purge a topic that it had written to, which reset its sequence numbers",
		Fixed: "workload: replace a producer that has written to a re-created topic",
	},
	{
		Name:  "swapped-disk-loses-power",
		Seen:  "partitions stay offline, because a replica has an empty partition.metadata",
		Cause: "a fault of one node destroyed unsynced data on another node's disk, which that node could not detect",
		Fixed: "sim: keep a power loss away from another node's disk",
	},
	{
		Name:  "intact-replica-removed",
		Seen:  "records are permanently unreadable after a partition was reduced to fewer replicas",
		Cause: "the controller removed replicas before a remaining one had looked for damage and repaired it",
		Fixed: "controller: verify a remaining replica before any is only removed",
	},
	{
		Name:  "repair-waits-for-its-backoff",
		Seen:  "a replica stays damaged for up to a minute after the node with the intact copy has returned",
		Cause: "only a timer started the next attempt, and its delay had doubled while the node was down",
		Fixed: "replica: retry a repair when the partition's replicas change",
	},
	{
		Name:  "leader-epoch-reused",
		Seen:  "in-sync replicas have different records at the same offsets after the controller was restored from a backup",
		Cause: "the restored quorum assigned a leader epoch again before a broker with newer metadata returned, and followers compared only epochs",
		Fixed: "replica: compare the records of epochs that may have been reused",
	},
	{
		Name:  "uncompared-log-forgotten",
		Seen:  "after a controller restore, a broker whose metadata was removed restarts and joins the ISR with other records",
		Cause: "only the process that started without metadata knew that its logs had to be compared",
		Fixed: "replica: compare the logs of a node that lost its metadata in all cases",
	},
	{
		Name:  "uncompared-log-elected",
		Seen:  "after a controller restore, a broker whose metadata was removed is elected, and its followers keep other records",
		Cause: "the broker could not report which leader epochs may have been used twice, so its followers compared only epochs",
		Fixed: "replica: compare the logs of a node that lost its metadata in all cases",
	},
	{
		Name:  "empty-disk-witness",
		Seen:  "a restored replica is elected while the only other member of the last ISR runs without its volume",
		Cause: "the report of an empty replacement disk ended the wait for that replica",
		Fixed: "controller: don't accept an empty disk as the witness of an election",
	},
	{
		Name:  "waits-for-stale-replica",
		Seen:  "one node is down for maintenance, the others lose power and return, and no partition gets a leader",
		Cause: "the metadata did not show which replicas had been in sync last, so the election waited for all",
		Fixed: "controller: wait only for a partition's last in-sync replicas",
	},
	{
		Name:  "conflicting-log-overruled",
		Seen:  "a restored replica leads with records that it had truncated, and the other replica loses those that had replaced them",
		Cause: "the other replica had crashed before its high watermark covered these records, so its log did not supersede the restored one",
		Fixed: "controller: don't choose automatically between conflicting logs",
	},
	{
		Name:  "restored-voter-witness",
		Seen:  "a voter that is restored from a snapshot and one that crashed earlier elect a leader without the records that the third has",
		Cause: "the restored voter looked like a crashed one, so the two confirmed each other as members of an outdated ISR",
		Fixed: "controller: keep a restored voter from electing an outdated leader",
	},
	{
		Name:  "restored-voter-votes",
		Seen:  "a replica that was cut off from the others leads without committed records, after a voter was restored from a backup",
		Cause: "the restored voter formed a majority with that replica's node, whose metadata still had it in the ISR",
		Fixed: "controller: keep a restored voter from electing an outdated leader",
	},
	{
		Name:  "copied-voter-votes",
		Seen:  "a replica that was cut off from the others leads without committed records, after a voter was restored on another machine",
		Cause: "that machine had no record of the log's end, so the voter formed a majority with that replica's node",
		Fixed: "controller: let a copied voter wait for the other voters",
	},
	{
		Name:  "damaged-magic-byte",
		Seen:  "a fetch fails with UNSUPPORTED_FOR_MESSAGE_FORMAT",
		Cause: "a read that found a damaged format version returned the error that a produce request gets for it",
		Fixed: "replica: report an unknown format in the log as corruption",
	},
	{
		Name:  "lost-history-elected",
		Seen:  "records that were committed after the controller was restored leave the topic when a broker with newer metadata returns",
		Cause: "that broker's log had a later leader epoch from the lost metadata, and so superseded the logs of the eligible replicas",
		Fixed: "controller: keep records that were committed after a restore",
	},
	{
		Name:  "follower-on-half-open-connection",
		Seen:  "a follower stays out of the ISR for up to 15 seconds after a long network partition has healed",
		Cause: "the leader had given up the connection, and the follower waited for its response until the next keepalive probe",
		Fixed: "replica: reconnect a follower that was removed from the ISR",
	},
	{
		Name:  "replaced-voter-stays",
		Seen:  "the quorum has a fourth, dead voter after a machine was replaced by one with another address",
		Cause: "with bootstrap servers, a voter without a registration counted as an initial voter that had yet to register",
		Fixed: "controller: let a replaced machine take its predecessor's place",
	},
	{
		Name:  "wrong-node-claims-directory",
		Seen:  "a node rejects its own disk after another node was started on it by mistake",
		Cause: "the other node wrote its ID into an empty log directory before it rejected the next directory",
		Fixed: "broker: check the owner of all directories before claiming one",
	},
	{
		Name:  "entries-resent-after-snapshot",
		Seen:  "a node's metadata goes back, and the quorum's leader sends it the same snapshot in a loop",
		Cause: "raft rejected resent entries that directly followed the node's snapshot, and deleted them when it received that snapshot again",
		Fixed: "controller: keep a follower's log when the leader resends requests",
	},
	{
		Name:  "missing-log-never-reported",
		Seen:  "a partition stays leaderless beyond unclean.recovery.timeout.ms, although all of its replicas run",
		Cause: "a replica whose log might be in a missing directory waited for a leader, and the election waited for that replica's log report",
		Fixed: "replica: report a missing log if an eligible replica runs",
	},
	{
		Name:  "successor-keeps-session-alive",
		Seen:  "a broker without a controller listener serves nothing after a power loss, until its old session expires",
		Cause: "the controller took the reverse connections of the new process as proof that the old one was running",
		Fixed: "controller: ignore reverse connections of a restarted node's process",
	},
	{
		Name:  "backup-waits-for-share-coordinator",
		Seen:  "a backup's request for group offsets takes five seconds per shard while a share coordinator is unavailable",
		Cause: "the broker retried the read of a share-partition within the request, although the backup retries failed shards",
		Fixed: "broker: do not wait for a share coordinator in a backup request",
	},
	{
		Name:  "recopy-lacks-epochs",
		Seen:  "a manifest's epoch history lacks the leader epoch of a tiered batch",
		Cause: "the history came from a compacted log, and an upload from a less compacted replica could only append to it",
		Fixed: "tier: complete the epoch history when segments are replaced",
	},
	{
		Name:  "restart-before-promotion",
		Seen:  "a voter whose disk was replaced stays an observer",
		Cause: "it restarted before its promotion, and only a node without metadata checked whether it is a bootstrap server",
		Fixed: "controller: promote a replaced voter that restarts while it joins",
	},
	{
		Name:  "abandoned-downloads-hold-cache",
		Seen:  "with a small cache, tiered reads wait for many seconds after other consumers have left",
		Cause: "each queued download was protected from eviction for the full hold time, although its reader had left long before",
		Fixed: "tier: don't hold queued downloads for readers that have left",
	},
	{
		Name:  "mirror-misses-election",
		Seen:  "a mirror copies nothing for ten seconds after its partitions have leaders again",
		Cause: "only an error prompted an early metadata refresh, and a leaderless partition gets no requests",
		Fixed: "mirror: refresh leaders every second while one is unknown",
	},
	{
		Name:  "empty-replicas-stay-offline",
		Seen:  "a partition stays offline after the container of its only replica was recreated without a volume",
		Cause: "no setting let the controller stop waiting for the old disks without also allowing unclean elections",
		Fixed: "decide: optionally continue when all replicas return empty",
	},
	{
		Name:  "waits-for-lost-disk",
		Seen:  "a partition stays leaderless after one in-sync replica got a new disk and the other crashed",
		Cause: "a crash counted as a possible restore, which only the old disk could have ruled out",
		Fixed: "controller: elect a crashed eligible replica without a lost volume",
	},
	{
		Name:  "waits-for-offline-replica",
		Seen:  "a partition stays leaderless after one in-sync replica's volume returned and the other crashed",
		Cause: "the election waited for the report of an outdated log, which is opened only once another node leads",
		Fixed: "controller: don't wait for a replica that is offline on a running node",
	},
	{
		Name:  "broker-vouches-for-lost-quorum",
		Seen:  "old voters that return soon after a quorum recovery form a second quorum",
		Cause: "a broker still named their last leader, which counted as a working majority",
		Fixed: "controller: don't take a non-voter's leader for a working majority",
	},
	{
		Name:  "copy-dials-original",
		Seen:  "nodes exit and adopt other metadata when copies of their disks start at other addresses",
		Cause: "the copies dialed the addresses in their metadata",
		Fixed: "controller: keep a copy of a cluster away from its original",
	},
	{
		Name:  "error-after-permitted-wait",
		Seen:  "error-lasts is reported at the moment when a partition gets a leader",
		Cause: "the check counted the wait of leader.recovery.timeout.ms for a node that stays down",
		Fixed: "sim: exempt only the recovery timeout from lasting errors",
	},
	{
		Name:  "empty-replica-confirms-nothing",
		Seen:  "after a crash of all nodes, a partition with one uncommitted record waits for a node that stays down",
		Cause: "an eligible replica with an empty log was assumed to have lost it",
		Fixed: "controller: let an empty replica confirm an uncommitted log",
	},
	{
		Name:  "markers-outlive-reload",
		Seen:  "with transaction version 1, aborted records can be read and committed ones can't",
		Cause: "a reloaded coordinator sent a transaction's markers while the earlier delivery continued; the slower one ended the next transaction",
		Fixed: "txn: keep late markers out of the producer's next transaction",
	},
	{
		Name:  "final-read-of-empty-topics",
		Seen:  "unseen is reported when retention has removed every record",
		Cause: "the final reader recorded no assignment if it had nothing to read",
		Fixed: "workload: record the final read of empty partitions",
	},
	{
		Name:  "eligible-for-deleted-topic",
		Seen:  "eligible-after-loss is reported for a topic that no longer exists",
		Cause: "the check used the last state of a deleted topic",
		Fixed: "sim: ignore the eligible replicas of deleted topics",
	},
	{
		Name:  "checkpoint-of-deleted-topic",
		Seen:  "after a crash, a complete replica reports lost records, and its partition stays without a leader",
		Cause: "the checkpoint file still had the high watermark of a deleted topic with the same name",
		Fixed: "replica: remove a deleted topic's checkpoint before its name is reused",
	},
	{
		Name:  "lagging-replica-loses-eligibility",
		Seen:  "a partition stays without a leader after the loss of one disk",
		Cause: "an election had removed a replica from the ELR because it lacked uncommitted records",
		Fixed: "controller: keep a replica eligible that lacks only uncommitted records",
	},
	{
		Name:  "unstored-voter-change",
		Seen:  "a node leads the quorum without a majority of its voters",
		Cause: "Raft adopted the removal of a voter although a full disk had kept it out of the log",
		Fixed: "raftnode: never use a membership change that was not stored",
	},
	{
		Name:  "transactional-id-exceeds-request-limit",
		Seen:  "the final exercise of the coordinators never ends",
		Cause: "it sent a tenant's transactional ID that is longer than socket.request.max.bytes",
		Fixed: "workload: skip transactional IDs that no request can carry",
	},
	{
		Name:  "backlog-exceeds-quota",
		Seen:  "sends of the heal phase get no response",
		Cause: "the check ignored that a quota still throttled the backlog of a long outage",
		Fixed: "workload: allow a backlog to a producer that has used up its quota",
	},
	{
		Name:  "follower-extends-unconfirmed-tail",
		Seen:  "a replica of a tiered topic goes offline after a restart",
		Cause: "with outdated metadata, it appended to a diverged tail that the leader had only in the tier",
		Fixed: "replica: compare an uncommitted tail with the tier before extending it",
	},
	{
		Name:  "share-fetch-holds-memory-of-nodes",
		Seen:  "a share group's acknowledgements time out while request memory is scarce",
		Cause: "on the inter-broker listener, a client's request held the memory for which the write of its state waited",
		Fixed: "broker: keep clients out of the nodes' request memory on every listener",
	},
	{
		Name:  "run-ends-during-segment-swap",
		Seen:  "a compacted replica seems to lack keys at the end of the run",
		Cause: "the check ignored the cleaner's swap file, although the replaced segments were already deleted",
		Fixed: "check: read a log whose segments are being replaced",
	},
	{
		Name:  "reader-ahead-abandons-download",
		Seen:  "a consumer waits four seconds for tiered records",
		Cause: "the check allowed for one abandoned download in a cache of one chunk, and a second reader left during the wait",
		Fixed: "answers: allow for a download that is abandoned during a reader's wait",
	},
	{
		Name:  "share-member-outruns-downloads",
		Seen:  "a share group does not catch up with tiered records",
		Cause: "the member did not wait for a download, took the empty response for the end, and then waited at another leader",
		Fixed: "workload: let a busy share member wait for a download",
	},
	{
		Name:  "recreated-topic-has-another-leader",
		Seen:  "a running leader seems to be replaced",
		Cause: "the check compared it with the leader of a deleted topic of the same name",
		Fixed: "check: tell the leaders of a recreated topic apart",
	},
}

// Plan reads the plan that shows the bug.
func (b Bug) Plan() (chaos.Plan, error) {
	text, err := plans.ReadFile(b.file())
	if err != nil {
		return chaos.Plan{}, fmt.Errorf("bug %s has no plan: %w", b.Name, err)
	}
	plan, err := chaos.ReadPlan(bytes.NewReader(text))
	if err != nil {
		return chaos.Plan{}, fmt.Errorf("bug %s: %w", b.Name, err)
	}
	return plan, nil
}

func (b Bug) file() string { return "plans/" + b.Name + ".json" }
