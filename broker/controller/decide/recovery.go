package decide

import (
	"cmp"
	"math"
	"slices"
	"time"

	"odradek/broker/env/sometimes"
	"odradek/broker/metadata"
	"odradek/broker/protocol/logreport"
)

// Leader election for a partition without an ISR.
//
// The metadata records which replicas had every committed record when the ISR became empty: the
// members of the ELR or, if the ELR is empty, the last known leader. One of these replicas is the
// candidate. The metadata can't show whether they still have those records, because a disk may have
// been restored from a backup in the meantime. So the partition stays leaderless until its replicas
// have reported their logs. The controller then applies two rules:
//
//  1. If an ELR member's process has kept running since it was in the ISR, that member is elected
//     immediately.
//  2. Otherwise the candidate is elected, unless another replica's log supersedes the candidate's
//     (see logreport.Report.Supersedes). A log from before a rollback of the metadata does not
//     supersede that of an ELR member which was not ahead of the quorum: that member may have
//     committed other records since. Nor does a stale replica's log, if it would bring deleted
//     records back and has no evidence that the candidate lacks committed ones.
//
// The second rule waits for the reports of all registered replicas, up to a timeout that starts
// with the candidate's report. If there is no candidate, only an unclean election chooses a leader,
// or empty.leader.election.enable once every replica has returned with an empty disk.
//
// A candidate that did not stop cleanly may be incomplete. Unless another ELR member confirms it,
// it waits beyond the timeout for the last in-sync replicas (see waitLimit), but never for a stale
// replica (see stale.go). If there is evidence of a loss (see isComplete), it also waits for those
// whose nodes run with the log offline, or with an empty disk: the volume may just not be mounted.
// A candidate that is not in the ELR also waits if another log conflicts with it. An unclean
// election then chooses that log.
//
// An ELR member has no record that was acknowledged with acks=1 after it had left the ISR. So if it stopped
// cleanly, it waits for a last leader that had a lease (see awaitsTail), as it would without an ELR.
//
// Elections from the ISR, as in every failover of a running cluster, need no reports: a process
// that restarts leaves the ISR when it registers.

// ReplicaLog is a replica's report of its log.
type ReplicaLog struct {
	logreport.Report
	// Age is the time since the replica first reported its log in this leader epoch.
	Age time.Duration
}

// recovery holds the inputs of a leader election for a partition without an ISR. Such an election
// compares the replicas' logs.
type recovery struct {
	// logs holds the replicas' log reports for the current partition epoch, by node.
	logs map[int32]*ReplicaLog
	// registered lists the replicas whose nodes are registered. The election waits for their log
	// reports.
	registered []int32
	// stale lists the replicas that are not among the last in-sync replicas. The wait for them never
	// exceeds timeout.
	stale []int32
	// unverified lists the running replicas whose nodes did not stop cleanly.
	unverified []int32
	// ahead lists the replicas whose logs may have been written under metadata that was lost.
	ahead []int32
	// emptied lists the replicas whose volumes were replaced, and that have not caught up since.
	emptied []int32
	// absentTail is set if the last leader had a lease, and has not returned.
	absentTail bool
	// electsEmpty permits an election if all replicas are in emptied.
	electsEmpty bool
	// timeout and uncleanTimeout limit the wait for missing log reports (see waitLimit).
	timeout, uncleanTimeout time.Duration
}

// leaderEpochMax caps the leader epoch to which a node's report can make the controller skip ahead.
// It leaves enough epochs for later elections before int32 overflows.
const leaderEpochMax = math.MaxInt32 - 1<<24

// Recover elects a leader for a partition that has none, if the reports of its replicas allow it.
func (p *Plan) Recover(topicID metadata.UUID, index int32) {
	topic := p.Image().TopicByID(topicID)
	if partition := topic.Partition(index); partition != nil && partition.Leader == metadata.NoLeader {
		p.commit(topic, index, p.change(topic, partition))
	}
}

// recovery collects the reports for a partition. It returns nil if Settings.Logs is nil.
func (p *Plan) recovery(topicID metadata.UUID, index int32, partition *metadata.Partition) *recovery {
	if p.settings.Logs == nil {
		return nil
	}
	r := &recovery{logs: map[int32]*ReplicaLog{}, timeout: p.settings.RecoveryTimeout, uncleanTimeout: p.settings.UncleanRecoveryTimeout}
	r.electsEmpty = p.settings.EmptyLeaderElection
	r.stale = p.Image().StaleReplicas(topicID, index, partition.PartitionEpoch)
	if last := p.Image().Brokers[partition.LastKnownLeader]; last != nil {
		r.absentTail = last.Is(metadata.AcksAlone) && last.Fenced
	}
	for _, node := range partition.Replicas {
		if p.Image().Brokers[node] != nil {
			r.registered = append(r.registered, node)
		}
		if !p.Image().Active(node) {
			continue
		}
		if p.Image().Brokers[node].Is(metadata.UnverifiedLogs) {
			r.unverified = append(r.unverified, node)
		}
		if log := p.settings.Logs(node, topicID, index); log != nil && log.PartitionEpoch == partition.PartitionEpoch {
			r.logs[node] = log
			if mayBeOfLostHistory(p.Image(), node, log) {
				r.ahead = append(r.ahead, node)
			}
			if log.Substitute {
				r.emptied = append(r.emptied, node)
			}
		}
	}
	return r
}

// recover elects a leader for a partition without an ISR, by comparing the replicas' log reports
// (see the rules at the top of this file). It also removes a replica from the ELR if the new
// leader's log shows that it lacks committed records.
func (c *partitionChange) recover(r *recovery, lastKnown int32) (leader int32, unclean bool) {
	live := slices.DeleteFunc(slices.Clone(c.replicas), func(node int32) bool { return !c.acceptable(node) })
	reported := slices.DeleteFunc(slices.Clone(live), func(node int32) bool { return r.logs[node] == nil })
	eligible := slices.DeleteFunc(slices.Clone(reported), func(node int32) bool { return !slices.Contains(c.elr, node) })
	if i := slices.IndexFunc(eligible, func(node int32) bool { return r.logs[node].Current }); i >= 0 {
		return eligible[i], false
	}
	r.sortNewestFirst(reported)
	r.sortNewestFirst(eligible)

	isCandidate := true
	switch verified := without(eligible, r.unverified); {
	case len(verified) > 0:
		leader = verified[0]
	case len(eligible) > 0:
		leader = eligible[0]
	case len(c.elr) == 0 && slices.Contains(reported, lastKnown) && !slices.Contains(r.emptied, lastKnown):
		leader, unclean = lastKnown, true
	case c.election == electUnclean && len(reported) > 0:
		leader, unclean, isCandidate = reported[0], true, false
	case r.electsEmpty && len(reported) > 0 && !lacks(r.emptied, c.replicas):
		return r.best(r.successors(reported[0], reported), reported), true
	default:
		return metadata.NoLeader, false
	}
	awaited, timeout := r.registered, c.waitLimit(r, leader, eligible)
	if c.election == electUnclean && (unclean || c.requested) {
		awaited, timeout = live, r.timeout // unclean election doesn't wait for offline replicas
	}
	age := r.logs[leader].Age
	if age >= r.timeout {
		awaited = without(awaited, r.stale)
		if r.isComplete(leader, eligible) {
			awaited = without(awaited, live) // a replica that is offline on a running node may never report
		}
	}
	if lacks(reported, awaited) && age < timeout ||
		c.awaitsVolume(r, leader, eligible, reported) && age < min(timeout, r.uncleanTimeout) ||
		c.awaitsTail(r, leader) && age < r.uncleanTimeout {
		return metadata.NoLeader, false
	}
	if unclean && leader == lastKnown {
		sometimes.Reached(sometimes.LastLeaderElection)
		if ledInLostHistory(r.logs[reported[0]], r.logs[leader], c.old.LeaderEpoch) {
			leader = reported[0]
		}
	}
	if len(eligible) > 0 && !slices.Contains(r.ahead, leader) {
		reported = without(reported, r.ahead)
	}
	compared := slices.Concat(eligible, reported)
	better := r.successors(leader, compared)
	if rival := r.conflicting(better, reported); rival != metadata.NoLeader && isCandidate && len(eligible) == 0 && c.mayBeIncomplete(r, leader, eligible) {
		if c.election == electUnclean {
			better, unclean = r.successors(rival, compared), true
		} else if r.logs[leader].Age < r.uncleanTimeout {
			return metadata.NoLeader, false
		}
	}
	leader = r.best(better, compared)
	c.elr = slices.DeleteFunc(c.elr, func(node int32) bool {
		return r.logs[node] != nil && r.logs[leader].Disqualifies(&r.logs[node].Report)
	})
	return leader, unclean
}

func (r *recovery) supersedes(node, other int32) bool {
	log, others := &r.logs[node].Report, &r.logs[other].Report
	return log.Supersedes(others) && !(slices.Contains(r.stale, node) && log.OnlyUndeletes(others))
}

// successors returns candidate, and those of nodes whose logs supersede its log. That may be through
// other logs, because Supersedes is not transitive: a log with an outdated high watermark proves less.
func (r *recovery) successors(candidate int32, nodes []int32) []int32 {
	found := []int32{candidate}
	for i := 0; i < len(found); i++ {
		for _, node := range nodes {
			if !slices.Contains(found, node) && r.supersedes(node, found[i]) {
				found = append(found, node)
			}
		}
	}
	return found
}

// best returns the first node in order that is among successors, and whose log none of them supersedes.
func (r *recovery) best(successors, order []int32) int32 {
	for _, node := range order {
		if slices.Contains(successors, node) && !slices.ContainsFunc(successors, func(other int32) bool { return r.supersedes(other, node) }) {
			return node
		}
	}
	return successors[len(successors)-1] // the logs supersede each other in a cycle
}

// conflicting returns the first of nodes whose log has diverged from those of successors, either in a leader
// epoch that none of them has seen or with committed records. It returns metadata.NoLeader if there is none.
//
// Either side may have committed records then. The candidate may be a backup with records that it had later
// truncated. Or the other's epoch may be damaged, or belong to records that were never committed (see
// logreport.Report.Supersedes).
func (r *recovery) conflicting(successors, nodes []int32) int32 {
	seen, hasRecords := int32(-1), false
	for _, node := range successors {
		log := r.logs[node]
		seen, hasRecords = max(seen, log.LatestEpoch, log.LastEpoch()), hasRecords || log.LastEpoch() >= 0
	}
	for _, node := range nodes {
		log := r.logs[node]
		replaced := !slices.ContainsFunc(successors, func(other int32) bool { return !log.MayHaveReplaced(&r.logs[other].Report) })
		if hasRecords && !log.Partial && (log.LastEpoch() > seen || replaced) {
			return node
		}
	}
	return metadata.NoLeader
}

// mayBeIncomplete reports whether a candidate may have lost records since it was in sync.
func (c *partitionChange) mayBeIncomplete(r *recovery, candidate int32, eligible []int32) bool {
	lostData := len(eligible) == 0 && !c.noELR
	return lostData || slices.Contains(r.unverified, candidate)
}

// isComplete reports whether neither the metadata nor a candidate's log shows that it has lost records.
// A crash loses none, so such a candidate never waits for a disk that may have failed permanently.
func (r *recovery) isComplete(candidate int32, eligible []int32) bool {
	return slices.Contains(eligible, candidate) && !r.logs[candidate].Partial
}

// awaitsVolume reports whether the replaced volume of another replica may have records that the candidate lacks.
func (c *partitionChange) awaitsVolume(r *recovery, candidate int32, eligible, reported []int32) bool {
	if r.isComplete(candidate, eligible) {
		return false
	}
	others := without(without(reported, r.stale), []int32{candidate})
	return c.election != electUnclean && c.mayBeIncomplete(r, candidate, eligible) && overlaps(others, r.emptied) && !overlaps(others, eligible)
}

// awaitsTail reports whether electing the candidate may lose records with acks=1, although no node is known to
// have failed. A leader that stops without a quorum can't report that, and so looks like one that has crashed.
func (c *partitionChange) awaitsTail(r *recovery, candidate int32) bool {
	return r.absentTail && c.election != electUnclean && r.logs[candidate].Restarted && !slices.Contains(r.unverified, candidate)
}

// waitLimit returns how long a candidate waits for missing log reports. eligible lists the ELR
// members that have sent theirs.
func (c *partitionChange) waitLimit(r *recovery, candidate int32, eligible []int32) time.Duration {
	// A log that lacks committed records has been restored or deleted, and confirms nothing.
	needed := r.logs[candidate].HighWatermark
	confirmed := slices.ContainsFunc(eligible, func(node int32) bool { return node != candidate && r.logs[node].EndOffset >= needed })
	wasOnlyReplica := len(c.elr) <= 1 && slices.Equal(without(c.old.Replicas, c.old.Adding), []int32{candidate})
	switch {
	case !c.mayBeIncomplete(r, candidate, eligible), confirmed, wasOnlyReplica, c.election == electUnclean:
		return r.timeout
	case len(c.elr) > 1, c.minISR > 1:
		// Another replica has acknowledged the same records, even if it has left the ELR since.
		return math.MaxInt64
	}
	// One replica was enough to commit. An absent replica that is not known to be stale may have
	// records that the reported ones lack.
	return r.uncleanTimeout
}

// ledInLostHistory reports whether another replica led the partition after the last known leader,
// in an election that the metadata has since lost. It recognizes lost metadata by the gap that
// DistrustISRs leaves in the leader epochs. It then checks whether the newest log has records from
// a later epoch than the last known leader has seen.
//
// If so, the last known leader's log may end with uncommitted records. The usual comparison of logs
// can't show that, because the newest log's high watermark is outdated after a restart.
func ledInLostHistory(newest, lastKnown *ReplicaLog, leaderEpoch int32) bool {
	skipped := leaderEpoch-lastKnown.LatestEpoch > lostElectionsMax/2
	return skipped && newest.LastEpoch() > lastKnown.LatestEpoch && !newest.Partial
}

// sortNewestFirst sorts nodes by the leader epoch of their last record and then by their log end
// offset, both in descending order. Every node must have a log report.
func (r *recovery) sortNewestFirst(nodes []int32) {
	slices.SortStableFunc(nodes, func(a, b int32) int {
		x, y := r.logs[a], r.logs[b]
		return cmp.Or(cmp.Compare(y.LastEpoch(), x.LastEpoch()), cmp.Compare(y.EndOffset, x.EndOffset))
	})
}

// nextEpoch returns a leader epoch that is greater than every epoch in the replicas' log reports.
// The result exceeds the partition's next epoch in the metadata only if the metadata is older than
// the logs, as after a restore from a backup.
func (r *recovery) nextEpoch() (epoch int32) {
	for _, log := range r.logs {
		epoch = max(epoch, min(log.LatestEpoch, leaderEpochMax)+1)
	}
	return epoch
}
