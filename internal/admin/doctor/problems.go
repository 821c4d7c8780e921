package doctor

import (
	"fmt"
	"slices"

	"odradek/broker/protocol/problem"
)

// problemText is how problems of one kind are presented.
type problemText struct {
	urgency Urgency
	// what describes the problem. The finding appends the affected replicas.
	what   string
	remedy string
}

var problemTexts = map[problem.Kind]problemText{
	problem.CleanerFailed: {Warning, "compaction fails, so logs grow without bound",
		"Remove the cause; the node retries by itself, at least once an hour"},
	problem.CleanerDisabled: {Warning, "compaction is disabled, so compacted logs grow without bound",
		"Set log.cleaner.enable=true and log.cleaner.threads to at least 1"},
	problem.ScrubFailed: {Warning, "the scrub can't read a segment",
		"Look for disk errors in the kernel's log; the next pass tries again"},
	problem.ScrubDisabled: {Advice, "the scrub is disabled, so damage in old segments is found only when they are read",
		"Set log.scrub.enable=true"},
	problem.SegmentDamaged: {Warning, "a segment is damaged and not repaired yet",
		"The node retries by itself; start the other replicas if they are down, and check the disk. " +
			"If their nodes are gone, decommission them, and give up their copies of these offsets. The same command accepts a copy that " +
			"\"could bring deleted records back\", or whose log is \"needed for comparison\": " + discardCommand},
	problem.RecordsLost: {Critical, "records are damaged and no replica has an intact copy, which blocks their readers and compaction",
		"Restore the segment file from a backup while the node is stopped, or discard the records: " + discardCommand},
	problem.RetentionFailed: {Warning, "retention can't delete old segments",
		"Remove the cause; the node retries every log.retention.check.interval.ms"},
	problem.MoveFailed: {Warning, "a move to another data directory failed",
		"Remove the cause and repeat the move, or dismiss the failure by moving the replica to the directory that it is in"},
	problem.RecordsSetAside: {Warning, "records that may have been acknowledged were truncated and set aside, and the leader may lack them",
		"Read them with odradek log dump, produce again what the topic lacks, and delete the directory. " +
			"For a tiered topic, first run odradek backup verify --records: the topic still has the tiered records that pass, and the directory may have the last copy of the others"},
	problem.LogSetAside: {Advice, "an incomplete, damaged or outdated log was set aside and is fetched again from the leader",
		"Keep the directory until the replica is in sync and the partition has no damage. After an unclean election or a restore, it may have records that the topic lacks: read them with odradek log dump. " +
			"Then delete it to free its space; for a tiered topic, only if odradek backup verify --records finds no problem"},
	problem.LogShortened: {Warning, "a replica has lost committed records, and no other replica has supplied them",
		"Start the other replicas if the partition has no leader. Otherwise produce the records again. If they were the last ones, their offsets are used again, " +
			"so reset the consumer groups that had read them. This is reported until the node restarts"},
	problem.StrayLog: {Advice, "logs with records are kept that are outdated, or that the cluster's metadata does not assign to the node",
		"After a restore of the controllers they may be the only copies; otherwise delete the directories, those of a tiered topic only if odradek backup verify --records finds no problem"},
	problem.SetAsideFailed: {Warning, "records that may have been acknowledged can't be set aside before they are truncated",
		"If the disk is full, free some space: the replica stays out of sync until then"},
	problem.ReplicationFailed: {Warning, "a follower can't store the records that it fetches, so it is out of sync",
		"Remove the cause, such as the directory's permissions; the node retries by itself"},
	problem.DirectoryReplaced: {Advice, "a data directory was empty when its node started, so its volume may not be mounted",
		"If the disk was replaced, replicas that have a leader are fetched again. Otherwise stop the node, move what it has written since to another data directory, " +
			"and mount the volume: the mount would hide those records"},
	problem.TieringFailed: {Warning, "tiering fails, so local logs grow and tiered records may be unreadable",
		"Check the object store and the node's credentials for it; the node retries every remote.log.manager.task.interval.ms. " + freeTieredSpace},
	problem.LeaderStartFailed: {Critical, "a partition rejects all requests, because its leader lacks tiered records and can't read the object store",
		"Check the object store and the node's credentials for it; the node retries by itself"},
	problem.StoreFailed: {Warning, "requests to the object store keep failing, so tiered records may be unreadable",
		"Check the object store, the node's credentials and permissions for it, and that no lifecycle rule has archived the object"},
	problem.TierDamaged: {Critical, "objects of tiered records are missing or damaged, so the records may be unreadable and local logs grow",
		"Start the replicas that are down, and run odradek backup now: replicas upload again what they keep, " +
			"or within log.retention.check.interval.ms what they have set aside, and the leader rebuilds a lost index or manifest. " +
			"If a follower keeps the records and that does not help, make it the leader. Otherwise put the objects back if you can. If you can't, first save what is left with " +
			"odradek restore --from URL --topic TOPIC --as NEW --allow-missing --execute. " +
			"Only then give the records up with odradek delete-records, at exactly the offset that the leader reports: a higher one deletes intact records"},
	problem.UploadLag: {Warning, "uploads to the object store are behind, so local logs grow and a restore would lack these records",
		"Check the object store's speed, remote.log.manager.copy.max.bytes.per.second and remote.log.manager.copier.thread.pool.size"},
	problem.BackupFailed: {Warning, "the last backup failed or is incomplete",
		"Remove the cause; the node retries by itself, or run odradek backup now"},
	problem.PurgeFailed: {Warning, "deleted topics or old backups can't be removed from the object store",
		"Check the node's permission to delete objects, and the bucket's retention rules; the node retries by itself"},
	problem.BucketVersioned: {Advice, "the bucket is versioned, so it keeps the records and backups that the cluster deletes",
		"Make sure that a lifecycle rule expires noncurrent versions and delete markers"},
	problem.ReplicaFailed: {Critical, "a replica is offline",
		"Do what the error says, or remove its cause; the node retries by itself, and fetches an unreadable log again if another replica leads, unless a permission is missing. " +
			"To give up a log that can't be read, stop the node, run mv TOPIC-PARTITION TOPIC-PARTITION.broken in that directory, and start the node"},
	problem.DeadLettersFailed: {Warning, "dead letters can't be written, so a share group stops share.partition.max.record.locks offsets after the first",
		"Remove the cause; the node retries by itself. To archive the records without dead letters: " +
			"odradek config --alter --entity-type groups --entity-name GROUP --delete-config errors.deadletterqueue.topic.name"},
	problem.RecordsGivenUp: {Warning, "a share group has given up records that reached its delivery limit",
		"Find out why its members released them. If the group has a dead-letter queue, send them back with odradek dead-letters; " +
			"otherwise read them with odradek consume, and produce them again. This is reported for a day after the last one, or until the node restarts"},
	problem.HistoryFailed: {Warning, "administrative changes are missing from the history, and can't be undone",
		"Check that the quorum has an active controller. The node's log has each of them as \"administrative change\""},
	problem.TokenKeysMissing: {Critical, "the node can't verify tokens, so it is not ready and closes the connections of OAUTHBEARER clients",
		"Make the identity provider reachable from the node, which retries every 5 seconds. Until then, restart no other node: it would lose its keys too"},
	problem.MetadataDamaged: {Warning, "the metadata log is damaged and not repaired yet, so other nodes may be unable to catch up",
		"The node retries by itself, and logs why a repair fails. Check the disk and its free space. Do not restart the node before the repair: it may not start"},
	problem.StoreMismatch: {Warning, "the node does not use the cluster's object store, so it can't upload or read tiered records",
		"Set the same remote.log.storage.url on all brokers, and restart those that you have changed"},
}

const discardCommand = "odradek config --alter --entity-type brokers --entity-default --add-config log.repair.discard=TOPIC-PARTITION:FIRST-LAST"

// unknownProblem returns generic text for a kind of problem that this release does not know, as
// reported by a node of a later release.
func unknownProblem(kind problem.Kind) problemText {
	return problemText{Warning, fmt.Sprintf("the node reports %q", kind), "Run odradek doctor from the node's release for advice"}
}

// reportedProblems returns one finding for each kind of problem that a data directory has.
func reportedProblems(c *Cluster) (found []Finding) {
	c.eachDir(func(node int32, d *Dir) {
		var kinds []problem.Kind
		cases := map[problem.Kind][]string{}
		for _, p := range d.Problems {
			if !slices.Contains(kinds, p.Kind) {
				kinds = append(kinds, p.Kind)
			}
			cases[p.Kind] = append(cases[p.Kind], describeProblem(p))
		}
		for _, kind := range kinds {
			text, known := problemTexts[kind]
			if !known {
				text = unknownProblem(kind)
			}
			found = append(found, Finding{text.urgency, fmt.Sprintf("node %d, %s: %s: %s", node, d.Path, text.what, list(cases[kind])), text.remedy})
		}
	})
	return found
}

// hasDamagedMetadata reports whether some node can't read its metadata log.
func (c *Cluster) hasDamagedMetadata() (damaged bool) {
	c.eachDir(func(_ int32, d *Dir) {
		damaged = damaged || slices.ContainsFunc(d.Problems, func(p problem.Problem) bool { return p.Kind == problem.MetadataDamaged })
	})
	return damaged
}

// describeProblem formats a problem's partition, offsets and detail, omitting those that are not
// set.
func describeProblem(p problem.Problem) string {
	if p.Topic == "" {
		return p.Detail
	}
	text := fmt.Sprintf("%s-%d", p.Topic, p.Partition)
	if p.EndOffset > p.StartOffset {
		text += fmt.Sprintf(" offsets %d to %d", p.StartOffset, p.EndOffset-1)
	}
	if p.Detail != "" {
		text += " (" + p.Detail + ")"
	}
	return text
}

// freeTieredSpace is the remedy for a disk that fills while the object store is unavailable.
const freeTieredSpace = "If the disk fills meanwhile, retention.ms may free nothing: lower retention.bytes or run odradek delete-records, which also delete the earlier tiered records"
