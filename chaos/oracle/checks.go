package oracle

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/chaos"
	"odradek/linearizability/history"
)

// A Check is a guarantee that simulations verify.
type Check struct {
	Name string // the kind of its violations
	// applies is nil for a check that calls [Ledger.Examined] instead.
	applies condition
	Failure string // describes a violation
}

// A Section is a group of related checks.
type Section struct {
	Title  string
	Checks []Check
}

// Sections returns the table of all checks, from which docs/checks.md is generated.
func Sections() []Section {
	return []Section{
		{"Client histories", historyChecks()},
		{"Metadata and replicas", replicaChecks()},
		{"Processes and permissions", processChecks()},
		{"Responses", responseChecks()},
		{"Time limits", limitChecks()},
		{"Pending work", pendingChecks()},
		{"Object store", storeChecks()},
		{"Restore from a backup", restoreChecks()},
		{"Mirror switch", switchChecks()},
		{"Your program", appChecks()},
	}
}

// Checks returns the checks of all sections.
func Checks() (checks []Check) {
	for _, s := range Sections() {
		checks = append(checks, s.Checks...)
	}
	return checks
}

func historyChecks() []Check {
	return []Check{
		{"lost-write", all(wrote, read),
			"A record was acknowledged or read, but the final read did not find it at its offset."},
		{"unseen", all(wrote, heals),
			"No final read reached the end of a partition."},
		{"duplicate", all(idempotent, read),
			"A record of an idempotent producer is at two offsets."},
		{"inconsistent-offsets", wrote,
			"Reads or acknowledgements have two records at one offset."},
		{"wrong-ack", all(wrote, read),
			"A record is at another offset than the acknowledged one."},
		{"reordered", idempotent,
			"Two records of an idempotent producer are not in the order in which they were sent."},
		{"phantom", read,
			"A record was read that was never sent to that partition."},
		{"undeleted", func(r *Run) bool { return len(r.History.Deletes) > 0 },
			"A record or log start offset precedes what DeleteRecords had deleted."},
		{"resurrected", acked(func(s history.SendOp) bool { return s.Tombstone }),
			"The final read finds a key's value, but not its later tombstone."},
		{"non-monotonic-poll", read,
			"A consumer's position went back without a seek."},
		{"poll-skip", read,
			"A consumer skipped a record."},
		{"missed-truncation", func(r *Run) bool { return read(r) && len(r.History.Header.Promises.MayLoseAcksAll) > 0 },
			"A consumer did not notice that records which it had read were replaced."},
		{"uncommitted-read", read,
			"A consumer received a record at or past the high watermark."},
		{"wrong-time", lookedUpTime,
			"A lookup by timestamp returned the wrong record."},
		{"aborted-read", read,
			"A consumer read a record whose send failed or, with read_committed, of an aborted or open transaction."},
		{"torn-transaction", transacted,
			"Only part of a transaction is visible."},
		{"copied-twice", copied,
			"An exactly-once copier committed two copies of a record."},
		{"copy-skipped", copied,
			"An exactly-once copier skipped a record."},
		{"two-owners", hasOwners,
			"One generation of a group assigned a partition to two members."},
		{"stale-commit", all(committed, hasOwners),
			"A commit of an outdated generation was accepted."},
		{"commit-went-back", committed,
			"A group committed a lower offset than before."},
		{"lost-commit", committed,
			"A fetched offset is older than an accepted commit, or was never committed."},
		{"undelivered", func(r *Run) bool { return hasOwners(r) || shared(r) },
			"A group has passed a record that none of its members received."},
		{"taken-again", shared,
			"A share group delivered a record that had been accepted or rejected."},
		{"settled-unheld", shared,
			"A member of a share group acknowledged a record that it no longer held."},
		{"passed-over", shared,
			"A share group has passed a record that was never acknowledged."},
		{"lost-dead-letter", func(r *Run) bool { return shared(r) && len(r.History.Header.Promises.DeadLetters) > 0 },
			"Such a record has no copy in the group's dead-letter topic."},
		{"not-linearizable", hasOneLog,
			"No order of appends and reads explains a partition's history. Topics that are compacted or may lose records are skipped."},
	}
}

func replicaChecks() []Check {
	return []Check{
		{"two-leaders", replicated,
			"A leader epoch has two leaders."},
		{"two-controllers", everyRun,
			"A term of the metadata quorum has two leaders, or one node leads it twice."},
		{"metadata-differs", replicated,
			"Two brokers report different states for one partition epoch, or different metadata for one version."},
		{"metadata-went-back", everyRun,
			"A process reports a lower partition epoch, leader epoch or partition count than before."},
		{"metadata-forks", replicated,
			"The metadata logs of two voters diverge within a term, or anywhere at the end of the run."},
		{"minority-decides", func(r *Run) bool { return len(r.Plan.VoterChanges) > 0 },
			"The active controller acted on metadata that a majority of voters did not have. This is checked in plans that change the voters."},
		{"leadership-taken", planned((*chaos.Plan).Gentle),
			"The leader of a partition or of the metadata quorum changed in a plan that has only mild faults: slow disks, and closed or refused connections."},
		{"logs-fork", replicated,
			"The logs of two nodes diverge within a leader epoch."},
		{"isr-lacks-acknowledged", all(replicated, acked(func(s history.SendOp) bool { return s.Acks == history.AcksAll })),
			"An ISR member lacks a record that was acknowledged with acks=all."},
		{"acknowledged-unsynced", all(syncs, wrote),
			"With flush.messages=1, or by default with one replica, a leader acknowledged a batch before it was durable on its disk."},
		{"eligible-after-loss", struck(chaos.PowerLoss, chaos.Remount),
			"A node that may have lost records rejoined, and is still an eligible leader replica."},
		{"counts-after-loss", all(heals, struck(chaos.LostLog)),
			"A replica whose log was deleted never left the ISR and the eligible leader replicas."},
		{"replica-dropped-early", reached("reassignment-under-way"),
			"A reassignment removed a replica before the new ones were in sync."},
		{"unregistered-with-replicas", func(r *Run) bool { return len(r.Plan.Removed()) > 0 },
			"A node was removed from the cluster while it still had replicas."},
		{"replica-twice", all(heals, severalDirs),
			"A node has the same replica in two log directories."},
		{"quorum-log-twice", all(heals, severalDirs),
			"A node has a quorum log in two log directories."},
		{"log-disorder", heals,
			"Offsets, leader epochs or producer epochs decrease within a log, or sequence numbers have a gap."},
		{"replicas-differ", all(heals, replicated),
			"Two in-sync replicas are not equal byte for byte. For a compacted log, the latest value of each key is compared."},
		{"mirror-differs", nil,
			"A mirror topic differs from its source, or does not catch up with it."},
		{"damage-copied", struck(chaos.Decay, chaos.DecayActive),
			"A replica has copied a batch that a decay fault corrupted on another node."},
		{"damage-served", struck(chaos.Decay, chaos.DecayActive),
			"A client has received a batch that a decay fault corrupted, and that was not just written."},
		{"foreign-deleted", all(heals, struck(chaos.ForeignFiles)),
			"A node deleted files in its log directories that it does not own."},
	}
}

func processChecks() []Check {
	return []Check{
		{"assertion", everyRun,
			"A broker has found that one of its own invariants is violated (package broker/base/invariant)."},
		{"bad-line", everyRun,
			"A broker's report is malformed, or names a node that does not exist."},
		{"broker-died", everyRun,
			"A broker exited without a cause. A failed disk or a lack of memory justifies an exit, but not a bug such as an index out of range."},
		{"spins", everyRun,
			"A guest is in an infinite loop. This ends the run."},
		{"log-flood", everyRun,
			"A broker logged more than a thousand lines in a second."},
		{"damaged-at-stop", reached("node-leaving"),
			"`odradek log verify` finds corruption in the files of a stopped broker, although no fault affected its disk or put that file there."},
		{"duplicate-registered", struck(chaos.Clone, chaos.ReplaceHung),
			"A clone of a running node, or a process that was replaced, registered with the node's ID."},
		{"duplicate-runs", struck(chaos.Clone, chaos.ReplaceHung),
			"Such a process did not stop itself, or could be started again afterwards."},
		{"copy-dials-original", struck(chaos.CopyCluster),
			"A copy of a node tried to connect to a machine that is not a copy."},
		{"wrong-disk", struck(chaos.SwapDisks),
			"A broker accepted another broker's disk."},
		{"wrong-listener", func(r *Run) bool { return r.Plan.Cluster.ClientListener },
			"A client used the inter-broker listener, or a broker the client listener."},
		{"unknown-request", mixedBuilds,
			"A broker was sent a request that its build does not support."},
		{"early-record", mixedBuilds,
			"Metadata of a new release was written before the upgrade was finalized."},
		{"forbidden-passed", changesACLs,
			"A broker allowed a request that the ACLs denied at the time, or honored a revoked permission for longer than the limit."},
		{"stranger-admitted", changesACLs,
			"A controller listener served a user who may not act as a node."},
		{"right-withheld", changesACLs,
			"A broker denied a request that the ACLs allowed at the time."},
	}
}

func responseChecks() []Check {
	return []Check{
		{"offset-went-back", responded(kmsg.Fetch, kmsg.ListOffsets),
			"A broker returned a lower high watermark, last stable offset or log start offset than before in the same leader epoch, or listed a latest offset below one that was returned in the same or an earlier epoch (KIP-207)."},
		{"offsets-disagree", responded(kmsg.Fetch),
			"A response has a log start or last stable offset above its high watermark."},
		{"committed-went-back", all(responded(kmsg.OffsetFetch), responded(kmsg.OffsetCommit, kmsg.TxnOffsetCommit), keepsOffsets),
			"A coordinator returned an offset other than the group's last commit."},
		{"generation-went-back", all(responded(kmsg.SyncGroup), keepsOffsets),
			"A member joined a generation older than one that had been stored."},
		{"producer-id-twice", responded(kmsg.InitProducerID),
			"Two producers were given the same producer ID."},
		{"producer-epoch-twice", responded(kmsg.EndTxn),
			"A transactional producer's epoch is not higher than its predecessors'."},
		{"fenced-by-nobody", responded(kmsg.EndTxn),
			"The latest producer of a transactional ID was fenced, although no other producer had requested the ID and its transaction had not timed out."},
		{"taken-over", func(r *Run) bool { return r.Plan.Tenant != nil && transacted(r) },
			"In a plan with a second tenant, a transactional ID got another producer ID."},
		{"over-budget", func(r *Run) bool { return r.Plan.Tenant != nil && r.Plan.Tenant.Leaks },
			"A broker granted the leaking tenant more than 1.5 times client.state.max.bytes."},
		{"expired-in-use", idles,
			"A committed offset, transactional ID or producer's state expired before its retention had passed, or an offset expired while a member subscribed to its topic."},
		{"never-expires", idles,
			"Such state still exists two seconds after it should have expired, although no fault is active."},
		{"empty-batch-served", someTopic((*chaos.Plan).Compacts),
			"A consumer received a batch without records before the end of the log."},
		{"unstable-told", all(responded(kmsg.TxnOffsetCommit), responded(kmsg.OffsetFetch)),
			"A request for stable offsets returned one that an open transaction was about to replace (KIP-447)."},
		{"left-and-listed", all(responded(kmsg.LeaveGroup), responded(kmsg.DescribeGroups), keepsOffsets),
			"A coordinator listed a member after confirming that it had left the group."},
		{"kept-too-long", reached("partitions-revoked"),
			"A member kept an assignment past its revocation deadline (KIP-848, KIP-1071)."},
		{"agreed-not-recorded", responded(kmsg.AlterPartitionAssignments),
			"A controller accepted a reassignment that is not in its metadata."},
		{"throttled-late", reached("client-throttled"),
			"A client was notified of throttling only after the throttle time (KIP-219)."},
		{"needless-error", responded(kmsg.Produce),
			"A node failed a write with NOT_LEADER_OR_FOLLOWER although it stayed the leader."},
		{"unaffected-fails", nil,
			"While a fault was active elsewhere, a leader failed a write for lack of replicas or storage, although no fault affected its in-sync replicas or the controller."},
		{"valid-rejected", onlyValid,
			"A broker rejected a valid request as malformed, unsupported or beyond a limit that the plan does not set, or with an error code that the Java client does not expect from that API (chaos.Plan.ValidRequests)."},
		{"response-malformed", onlyValid,
			"A response does not cover exactly the partitions of its request, or contradicts itself, for example with overlapping acquired ranges."},
		{"wrong-response", func(r *Run) bool { return r.Plan.Conformance > 0 },
			"A scripted request did not get the response that was recorded from Kafka, a limit or timeout did not apply exactly, or a restart changed stored state. These requests go to a separate single-node cluster (chaos.Plan.Conformance)."},
	}
}

func limitChecks() []Check {
	return []Check{
		{"unanswered", nil,
			"A request had no response within its timeout plus one second, although its connection was open and no fault was active."},
		{"error-lasts", nil,
			"A partition, group or transactional ID returned only retriable errors, such as COORDINATOR_LOAD_IN_PROGRESS, for three seconds without a fault. For a rebalance, its timeout is added, and SyncGroup starts over when a leader that sent no assignment is replaced. This is not checked with a user's program."},
		{"absent-in-isr", nil,
			"A node that is down still shares an ISR with other nodes five seconds after its session expired, although no fault affects the others."},
		{"maintenance-leads", nil,
			"A node in maintenance leads a partition that another in-sync replica could lead, after three seconds and a heartbeat without a fault, or four heartbeats with acks=1."},
		{"full-leader", all(replicated, struck(chaos.FullDisk)),
			"A leader with a full disk kept its leadership, although another in-sync replica had disk space."},
		{"needless-outage", planned((*chaos.Plan).ElectsWithoutDownNode),
			"While one node stays down, a partition has no leader although its last in-sync replicas run, or does not accept a canary's writes although its settings allow them. Or service does not resume during a lasting fault."},
		{"core-outage", planned(func(p *chaos.Plan) bool { return p.Core > 0 }),
			"While only a core of the nodes is healed, it does not elect leaders, or does not serve a new client's writes, reads and change of metadata."},
		{"needless-loss", nil,
			"A record with acks=1 is lost although its leader did not crash, had no fault of its disk, and kept its session. In a plan with resume_within and one fault, a record that was acknowledged after the session had expired must not be lost either."},
		{"reads-unbounded", func(r *Run) bool { return r.Plan.DiskBounds.ReadBytes > 0 },
			"A start, a truncation or a fetch read more from outside the page cache than the plan's `disk_bounds` allow."},
		{"writes-held-up", nil,
			"While only another topic's files were slow, or the disk had only the node's own work, a write took longer than the plan's `disk_bounds` allow."},
		{"told-late", func(r *Run) bool { return heals(r) && len(r.Plan.Side.Waiters) > 0 },
			"A long poll kept waiting for two seconds after a matching record was acknowledged."},
		{"maintenance-pause", all(heals, wrote, planned(limitsPauses)),
			"A rolling restart or an operator's command for nodes delayed a write by more than two seconds."},
	}
}

func pendingChecks() []Check {
	return []Check{
		{"no-progress", heals,
			"The topics were not created, a client does not finish, or a topic has acknowledged nothing since the middle of the heal phase."},
		{"isr-not-full", heals,
			"A partition has no leader, a replica is missing from its ISR, or its ISR contains a node that stays down."},
		{"reassignment-not-ended", all(heals, reached("reassignment-under-way")),
			"A reassignment does not finish."},
		{"metadata-behind", all(heals, replicated),
			"A broker lacks metadata that another one has reported."},
		{"voters-differ", heals,
			"The quorum's voters are not the requested ones, or a node is listed twice."},
		{"stop-hangs", all(heals, struck(chaos.Stop, chaos.OldVersion)),
			"A broker did not stop on request."},
		{"node-left-empty", nil,
			"A cluster with automatic balancing has a node without replicas."},
		{"reader-stuck", nil,
			"A consumer does not reach a partition's last record, or got no tiered records for seconds although the store responded."},
		{"group-stuck", nil,
			"A group does not commit, or a share group does not pass, a partition's last record."},
		{"not-committed", all(heals, wrote, planned(HasDefaultCheckpoints)),
			"A leader's high watermark stays below its log end, although all replicas are in sync."},
		{"transaction-not-ended", all(heals, responded(kmsg.EndTxn)),
			"A transaction stays open after its timeout."},
		{"move-not-ended", func(r *Run) bool { return heals(r) && len(r.Plan.ReplicaMoves) > 0 },
			"A move between log directories has not finished."},
		{"damage-not-repaired", all(heals, struck(chaos.Decay, chaos.DecayActive)),
			"A replica that a decay fault corrupted has not been repaired."},
		{"not-compacted", nil,
			"A compacted log stays above min.cleanable.dirty.ratio."},
		{"empty-batches-kept", nil,
			"Compaction keeps empty batches that no producer's state needs."},
		{"not-deleted", heals,
			"A node keeps a log that was reassigned to others, or a node or the tier keeps a segment that retention or DeleteRecords covers."},
		{"not-uploaded", all(heals, someTopic((*chaos.Plan).Uploads)),
			"Committed records do not reach the object store."},
		{"not-uploaded-again", all(heals, struck(chaos.StoreLose, chaos.StoreReplace)),
			"The committed manifest needs an object that a fault lost."},
		{"object-orphaned", all(heals, tiered),
			"An unused object outlasts a sweep."},
	}
}

func storeChecks() []Check {
	return []Check{
		{"object-overwritten", tiered,
			"A key was written twice, other than a segment with the same content."},
		{"object-missing", tiered,
			"An object that a committed manifest needs was deleted, or never existed."},
		{"tier-disorder", tiered,
			"A committed manifest has a gap, an overlap or a corrupt batch, or contradicts the metadata."},
		{"tier-differs", tiered,
			"A commit changed tiered records."},
		{"tier-went-back", tiered,
			"A commit lowered the start or end of the tier."},
		{"tier-revives-key", someTopic(func(p *chaos.Plan, topic string) bool { return p.Tiers(topic) && p.Compacts(topic) }),
			"A commit removed a tombstone, but kept an older segment with its key's value."},
		{"deleted-early", tiered,
			"The log start offset passed what retention and DeleteRecords allow."},
		{"tiered-out-of-range", tiered,
			"A consumer got OFFSET_OUT_OF_RANGE for a tiered offset."},
		{"tier-gap", all(heals, tiered),
			"At the end, a replica's log starts after the end of the tier."},
		{"last-copy-deleted", all(heals, struck(chaos.StoreLose, chaos.StoreDamage, chaos.StoreReplace)),
			"At the end, no replica has the records of a segment that a fault destroyed."},
	}
}

func restoreChecks() []Check {
	return []Check{
		{"backup-incomplete", restores,
			"The backup did not cover a record that was acknowledged before it."},
		{"restore-failed", restores,
			"The new cluster could not be restored, written to or read."},
		{"restore-loses-records", restores,
			"A covered or tiered record is missing."},
		{"restore-differs", restores,
			"A record has another offset than before."},
		{"restore-omits-stored", restores,
			"A record is missing although the store, which has lost other objects, still has its segment."},
		{"restore-tears-transaction", all(restores, transacted),
			"A transaction is partly visible in a partition, or an aborted one is visible."},
		{"restore-moves-group", all(restores, committed),
			"A group's offset is older than the backup, or beyond the restored records."},
		{"restore-skips-input", func(r *Run) bool { return restores(r) && len(r.Plan.Copiers) > 0 },
			"A group that copies between topics resumes after a record whose copy is not restored."},
	}
}

func switchChecks() []Check {
	return []Check{
		{"switch-loses-topic", migrates,
			"The switch succeeded, but the target lacks a topic or partition, or rejects its clients."},
		{"switch-loses-records", migrates,
			"The switch succeeded, but consumers get different records from the target and the source."},
		{"switch-loses-setting", migrates,
			"The switch succeeded, but a setting that can delete or reject records differs."},
		{"switch-loses-position", migrates,
			"The switch succeeded, but a group would skip records at the target, or repeat any that it had committed before the first attempt."},
		{"gap-unreported", migrates,
			"The switch succeeded without --accept-gaps, although records were deleted before they were copied."},
		{"both-writable", migrates,
			"A fenced source accepts records after a successful switch, or a failed switch promoted the target."},
		{"source-locked", migrates,
			"The source rejects producers after a failed or undone switch, or rejects consumers at any time."},
		{"switch-rejects-copy", migrates,
			"The switch claimed that the records of a correct copy differ."},
		{"switch-stuck", all(migrates, heals),
			"The switch did not succeed after the faults, although the operator followed its advice."},
	}
}

func appChecks() []Check {
	return []Check{
		{"always", asserted("always"),
			"An Always assertion was false."},
		{"eventually", asserted("eventually"),
			"An Eventually assertion did not become true after the faults."},
		{"app-died", hasApp,
			"An instance panicked or exited with an error. A program that does not use package app is restarted after an error, and fails only if it keeps exiting after the heal phase."},
		{"app-stop-hangs", hasApp,
			"Such a program did not exit within 30 seconds of SIGTERM at the end of the run."},
		{"acknowledged-lost", all(hasApp, responded(kmsg.Produce)),
			"A record that it produced with acks=1 or acks=0 is not in the log."},
		{"commit-skipped", all(hasApp, responded(kmsg.OffsetCommit, kmsg.TxnOffsetCommit)),
			"One of its groups committed past a record that no member fetched."},
		{"consumer-stuck", all(hasApp, responded(kmsg.OffsetFetch)),
			"One of its groups has stopped fetching or committing a partition with more records."},
		{"consumer-dead", all(hasApp, responded(kmsg.OffsetFetch)),
			"An instance that consumed before the faults still runs, but has not rejoined its group."},
		{"instance-dead", hasApp,
			"After an incident, an instance accepted no HTTP request, or wrote only dead letters, until the deadline."},
		{"pipeline-missing", pipeline(chaos.AtLeastOnce, chaos.ExactlyOnce),
			"An input of a pipeline has no output."},
		{"pipeline-duplicate", pipeline(chaos.ExactlyOnce),
			"An input of an exactly-once pipeline has several outputs."},
		{"pipeline-reordered", pipeline(chaos.InOrder),
			"The outputs of an in-order pipeline are not in the order of its inputs."},
	}
}
