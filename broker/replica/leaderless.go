package replica

import (
	"maps"
	"slices"
	"sync"

	"odradek/broker/metadata"
	"odradek/internal/protocol/logreport"
)

// leaderless is the set of this node's replicas whose partitions may have no leader. The controller
// compares the replicas' logs to elect one.
type leaderless struct {
	mu         sync.Mutex
	partitions map[*Partition]struct{}
	// changed is signalled when there is something new to report.
	changed chan struct{}
}

func newLeaderless() *leaderless {
	return &leaderless{partitions: map[*Partition]struct{}{}, changed: make(chan struct{}, 1)}
}

// add marks a replica for the next report. p.mu is held.
func (l *leaderless) add(p *Partition) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.partitions[p] = struct{}{}
	select {
	case l.changed <- struct{}{}:
	default:
	}
}

// remove stops reporting a replica. p.mu is held.
func (l *leaderless) remove(p *Partition) {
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
	slices.SortFunc(partitions, byName)
	for _, p := range partitions {
		if report := p.logReport.Load(); report != nil {
			reports = append(reports, *report)
		}
	}
	return reports
}

// LogReportsChanged returns a channel that is signalled when LogReports has something new. It
// supports only one receiver.
func (m *Manager) LogReportsChanged() <-chan struct{} { return m.leaderless.changed }

// updateReport creates, updates or removes this replica's log report after a change of its state or
// registration. The controller uses the report to elect a leader. p.mu is held.
//
// The report is computed in advance because heartbeats, which carry it, must not wait for p.mu;
// that may be held during an fsync. The report remains accurate, because a replica without a leader
// neither appends nor truncates.
func (p *Partition) updateReport() {
	reg := p.registration
	if p.state != online || reg.Leader != metadata.NoLeader {
		if p.logReport.Swap(nil) != nil {
			p.manager.leaderless.remove(p)
		}
		return
	}
	start, end, latest := p.log.Bounds()
	report := &logreport.Report{
		TopicID: p.topicID, Partition: p.index, LeaderEpoch: reg.LeaderEpoch, PartitionEpoch: reg.PartitionEpoch,
		StartOffset: start, HighWatermark: p.highWatermark, EndOffset: end, LatestEpoch: latest,
		Current: p.wasInSync, Partial: p.partialLog(),
	}
	for next := end; next > start && next >= p.highWatermark && len(report.Epochs) < logreport.EpochsMax; {
		epoch := p.log.EpochAt(next - 1)
		if epoch < 0 {
			break
		}
		_, next = p.log.EpochEndOffset(epoch - 1)
		next = max(next, start)
		report.Epochs = append(report.Epochs, logreport.Epoch{Epoch: epoch, StartOffset: next})
	}
	if t := p.tier; !t.Empty() && t.LastEpoch >= 0 && start == t.End && p.highWatermark == start && len(report.Epochs) < logreport.EpochsMax {
		// The last committed record is only in the tier. Without its epoch, the log could not be
		// compared with those that start earlier.
		report.Epochs = append(report.Epochs, logreport.Epoch{Epoch: t.LastEpoch, StartOffset: start - 1})
	}
	p.logReport.Store(report)
	p.manager.leaderless.add(p)
}
