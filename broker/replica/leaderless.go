package replica

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"odradek/broker/base/invariant"
	"odradek/broker/metadata"
	"odradek/broker/protocol/logreport"
)

// leaderless is the set of this node's replicas whose partitions may have no leader. The controller
// compares the replicas' logs to elect one.
type leaderless struct {
	mu         sync.Mutex
	partitions map[*logReporter]struct{}
	// changed is signalled when there is something new to report.
	changed chan struct{}
}

func newLeaderless() *leaderless {
	return &leaderless{partitions: map[*logReporter]struct{}{}, changed: make(chan struct{}, 1)}
}

// add marks a replica for the next report. p.mu is held.
func (l *leaderless) add(p *logReporter) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.partitions[p] = struct{}{}
	select {
	case l.changed <- struct{}{}:
	default:
	}
}

// remove stops reporting a replica. p.mu is held.
func (l *leaderless) remove(p *logReporter) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.partitions, p)
}

// LogReports describes the logs of the online replicas whose partitions have no leader. It does not
// wait for the disk.
func (m *Manager) LogReports() (reports []logreport.Report) {
	m.leaderless.mu.Lock()
	partitions := slices.Collect(maps.Keys(m.leaderless.partitions))
	m.leaderless.mu.Unlock()
	slices.SortFunc(partitions, func(a, b *logReporter) int { return a.compare(&b.identity) })
	for _, p := range partitions {
		if report := p.report.Load(); report != nil {
			reports = append(reports, *report)
		}
	}
	return reports
}

// LogReportsChanged returns a channel that is signalled when LogReports has something new. It
// supports only one receiver.
func (m *Manager) LogReportsChanged() <-chan struct{} { return m.leaderless.changed }

// logReporter describes a log to the controller while the partition has no leader.
type logReporter struct {
	*replicaState
	// report is nil unless the replica is online and leaderless. It is read without the lock.
	report atomic.Pointer[logreport.Report]
}

// refresh creates, updates or removes this replica's log report after a change of its state or
// registration. The controller uses the report to elect a leader. r.mu is held.
//
// The report is computed in advance because heartbeats, which carry it, must not wait for r.mu;
// that may be held during an fsync. The report remains accurate, because a replica without a leader
// neither appends nor truncates.
func (r *logReporter) refresh() {
	reg := r.registration
	if !r.life.Online() || reg.Leader != metadata.NoLeader {
		if r.report.Swap(nil) != nil {
			r.manager.leaderless.remove(r)
		}
		return
	}
	start, end, latest := r.log.Bounds()
	report := &logreport.Report{
		TopicID: r.topicID, Partition: r.index, LeaderEpoch: reg.LeaderEpoch, PartitionEpoch: reg.PartitionEpoch,
		StartOffset: start, HighWatermark: r.highWatermark, EndOffset: end, LatestEpoch: latest,
		Current: r.wasInSync, Restarted: r.expected, Partial: r.mayLackRecords(), UnknownHistory: r.unknownHistory, Substitute: r.substitute,
		Repairable: r.partialLog() && !r.hasUnknownSegment() && !r.log.MayLackTombstones(),
	}
	for next := end; next > start && next >= r.highWatermark && len(report.Epochs) < logreport.EpochsMax; {
		epoch := r.log.EpochAt(next - 1)
		if epoch < 0 {
			break
		}
		_, next = r.log.EpochEndOffset(epoch - 1)
		next = max(next, start)
		report.Epochs = append(report.Epochs, logreport.Epoch{Epoch: epoch, StartOffset: next})
	}
	if t := r.tier; !t.Empty() && t.LastEpoch >= 0 && start == t.End && r.highWatermark == start && len(report.Epochs) < logreport.EpochsMax {
		// The last committed record is only in the tier. Without its epoch, the log could not be
		// compared with those that start earlier.
		report.Epochs = append(report.Epochs, logreport.Epoch{Epoch: t.LastEpoch, StartOffset: start - 1})
	}
	r.report.Store(report)
	r.manager.leaderless.add(r)
}

// mayLackRecords reports whether the log may lack records before its end. r.mu is held.
func (r *logReporter) mayLackRecords() bool { return r.partialLog() || r.hasUnknownSegment() }

// verify compares the report on which the controller bases an election with the log.
func (r *logReporter) verify(before, now *snapshot) error {
	reg, report := r.registration, now.report
	if (report != nil) != (reg.Leader == metadata.NoLeader) {
		return invariant.Violated("replica/report-matches-log", "%s: leader %d, has a log report: %t", r, reg.Leader, report != nil)
	}
	if report == nil {
		return nil
	}
	ok := report.LeaderEpoch == reg.LeaderEpoch && report.PartitionEpoch == reg.PartitionEpoch && r.leaderlessEpoch == reg.LeaderEpoch &&
		report.StartOffset == now.start && report.HighWatermark == now.highWatermark && report.EndOffset == now.end &&
		report.LatestEpoch == now.lastEpoch && report.Current == r.wasInSync
	if report != before.report {
		ok = ok && report.Partial == r.mayLackRecords() && r.hasEpochs(report.Epochs, now) && r.manager.leaderless.has(r)
	}
	if !ok {
		return invariant.Violated("replica/report-matches-log", "%s: report %+v; log from %d to %d in epoch %d, high watermark %d, leaderless in epoch %d",
			r, *report, now.start, now.end, now.lastEpoch, now.highWatermark, r.leaderlessEpoch)
	}
	return nil
}

// hasEpochs reports whether epochs, from a log report, matches the log's epoch history from the
// log's end back to the last committed record.
func (r *logReporter) hasEpochs(epochs []logreport.Epoch, now *snapshot) bool {
	next := now.end
	for i, e := range epochs {
		if e.StartOffset == now.start-1 && now.start == r.tier.End {
			return e.Epoch == r.tier.LastEpoch && i == len(epochs)-1
		}
		// The history may start after the log does, if compaction has removed the first records.
		first := r.log.EpochAt(e.StartOffset)
		if e.StartOffset < now.start || e.StartOffset >= next || r.log.EpochAt(next-1) != e.Epoch || first >= 0 && first != e.Epoch ||
			e.StartOffset > now.start && r.log.EpochAt(e.StartOffset-1) == e.Epoch {
			return false
		}
		next = e.StartOffset
	}
	return len(epochs) == logreport.EpochsMax || next == now.start || next < now.highWatermark || r.log.EpochAt(next-1) < 0
}

func (l *leaderless) has(p *logReporter) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, ok := l.partitions[p]
	return ok
}
