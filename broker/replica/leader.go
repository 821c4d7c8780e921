package replica

import (
	"slices"
	"time"

	"odradek/broker/metadata"
)

// eligibility reports whether a follower may join an ISR: it is registered with brokerEpoch, is not
// fenced, and is not shutting down (KIP-903).
type eligibility func(id int32, brokerEpoch int64) bool

// leaderState is the state machine of a partition's leader. It does no I/O, holds no lock and reads
// no clock.
type leaderState struct {
	self int32
	// epoch is the leader epoch in which this node leads.
	epoch int32
	// epochStart is the log end offset at the start of the epoch. A follower below it may lack
	// records that an earlier leader acknowledged.
	epochStart int64
	// openingMarkers counts the markers that endKeptTransactions wrote at epochStart.
	openingMarkers int64
	// partitionEpoch is the newest partition epoch, from the metadata or from an AlterPartition
	// response. Invariant: it never decreases.
	partitionEpoch int32
	replicas       []int32
	// followers has an entry for each replica other than self, in the order of replicas.
	followers []*progress
	isr       isrState
	// minISR is min.insync.replicas as configured.
	minISR int
	// copiedEnd is the last offset that was passed to confirmCopied.
	copiedEnd int64
}

// newLeaderState returns the state for a new leader epoch. before is this node's state in the
// previous epoch, or nil if it was not the leader.
func newLeaderState(self int32, reg *metadata.Partition, endOffset int64, minISR int, before *leaderState, now time.Time) *leaderState {
	l := &leaderState{self: self, epoch: reg.LeaderEpoch, epochStart: endOffset, minISR: minISR}
	if before != nil {
		l.followers = before.followers
	}
	l.adopt(reg)
	for _, f := range l.followers {
		inSync := slices.Contains(reg.ISR, f.id)
		// A follower that the controller removed from the ISR may have lost records, so its
		// progress is unknown until its next fetch.
		left := before != nil && !inSync && slices.Contains(before.isr.committed, f.id)
		f.startEpoch(now, endOffset, before == nil || left, inSync)
	}
	return l
}

// adopt applies newer metadata of the same leader epoch. It supersedes any change in flight: either
// reg is the result of that change, or the controller will reject it for its stale partition epoch.
func (l *leaderState) adopt(reg *metadata.Partition) {
	followers := make([]*progress, 0, len(reg.Replicas))
	for _, id := range reg.Replicas {
		if id == l.self {
			continue
		}
		f := l.follower(id)
		if f == nil {
			f = newProgress(id)
		}
		if slices.Contains(l.isr.committed, id) && !slices.Contains(reg.ISR, id) {
			// The follower lags or has a full disk, so the high watermark must not wait for it
			// until it has caught up.
			f.caughtUpAt = time.Time{}
		}
		followers = append(followers, f)
	}
	l.followers = followers
	l.replicas = reg.Replicas
	l.partitionEpoch = reg.PartitionEpoch
	l.commit(reg.ISR)
}

// follower returns the progress of a follower, or nil if id is not one.
func (l *leaderState) follower(id int32) *progress {
	for _, f := range l.followers {
		if f.id == id {
			return f
		}
	}
	return nil
}

// proposeExpand returns a change that adds f to the ISR, and marks it pending. It returns nil if f
// may not join yet: f must have reached both the high watermark and the start of the leader's
// epoch.
func (l *leaderState) proposeExpand(f *progress, highWatermark int64, eligible eligibility) *isrChange {
	if l.isr.pending != nil || slices.Contains(l.isr.committed, f.id) ||
		f.logEndOffset < highWatermark || f.logEndOffset < l.epochStart || !eligible(f.id, f.brokerEpoch) {
		return nil
	}
	return l.propose(append(slices.Clone(l.isr.committed), f.id), f.id)
}

// proposeShrink returns a change that removes the lagging followers from the ISR, and marks it
// pending. It returns nil if none lags or another change is pending.
func (l *leaderState) proposeShrink(endOffset int64, now time.Time, lagMax time.Duration) *isrChange {
	if l.isr.pending != nil {
		return nil
	}
	var lagging []int32
	for _, f := range l.followers {
		if slices.Contains(l.isr.committed, f.id) && !f.caughtUp(endOffset, now, lagMax) {
			lagging = append(lagging, f.id)
		}
	}
	if lagging == nil {
		return nil
	}
	return l.propose(without(l.isr.committed, lagging), -1)
}

func (l *leaderState) propose(isr []int32, added int32) *isrChange {
	change := &isrChange{isr: isr, added: added, leaderEpoch: l.epoch, partitionEpoch: l.partitionEpoch}
	for _, id := range isr {
		epoch := int64(-1)
		if f := l.follower(id); f != nil {
			epoch = f.brokerEpoch
		}
		change.brokerEpochs = append(change.brokerEpochs, epoch)
	}
	l.isr.pending = change
	return change
}

// lagging reports whether a member of the ISR is behind the leader, so that its lag must be
// checked.
func (l *leaderState) lagging(endOffset int64) bool {
	for _, f := range l.followers {
		if f.logEndOffset < endOffset && slices.Contains(l.isr.committed, f.id) {
			return true
		}
	}
	return false
}

// accepted applies the controller's successful response to change, unless newer metadata has
// superseded it.
func (l *leaderState) accepted(change *isrChange, isr []int32, partitionEpoch int32) {
	if l.isr.pending != change || partitionEpoch < l.partitionEpoch {
		return
	}
	l.commit(isr)
	l.partitionEpoch = partitionEpoch
}

// rejected discards change, which the controller has definitely not applied and never will.
func (l *leaderState) rejected(change *isrChange) {
	if l.isr.pending == change {
		l.isr.pending = nil
	}
}
