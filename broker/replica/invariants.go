package replica

import (
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/invariant"
	"odradek/broker/commitlog"
	"odradek/broker/metadata"
	"odradek/broker/protocol/logreport"
	"odradek/broker/replica/internal/lifecycle"
)

// Assertions
//
// A partition's invariants hold whenever p.mu is not held. Every critical section that changes the
// partition runs in Partition.update. That method checks the partition's fields against each
// other, and against their values after the previous critical section. Operations also check their
// own preconditions and postconditions, and pass the result to Partition.require.
//
// A violation is handled at the end of the critical section, so that the replica's role does not
// change in the middle of an operation. No result of that critical section is delivered as a
// success. The replica goes offline as if it had lost records (losses.go): another node becomes the
// leader, and the log is reopened.
//
// Four things change without p.mu, and the assertions allow for that: the time, the metadata image,
// the log's synced offset, and the last stable offset of a damaged log.

// audit is the state of a partition's assertions. All fields but damaged are guarded by p.mu.
type audit struct {
	// last is the partition's state after the previous critical section.
	last snapshot
	// violation is the first violation since the log was opened, or nil. contained is set once
	// contain has handled it. No more assertions run until the log is reopened.
	violation error
	contained bool
	// truncation is the truncation that the leader's fetch response permits in the current critical
	// section.
	truncation truncationPermit
	// confirmed is the leader's high watermark in the current critical section, if its response shows
	// that this log is a prefix of the leader's. Otherwise it is 0.
	confirmed int64
	// durableFrom is the log end offset at which flush.messages=1 took effect.
	durableFrom int64

	// The remaining fields serve the expensive assertions.

	// isr is the reference model of the current leader state, or nil.
	isr *isrModel
	// unscanned counts the critical sections since Partition.scan last ran its assertions.
	unscanned int
	// lastStable is the last stable offset at the last scan, or 0 if it may have decreased since.
	lastStable int64
	// recomputedEnd is the log end offset at which the log's derived state was last recomputed.
	recomputedEnd int64
	// damaged is set once the log has reported damage or suspected it.
	damaged atomic.Bool
}

// snapshot is a copy of the partition state that the assertions compare between critical sections.
// log and the fields after it are valid only if state is online. The exception is highWatermark,
// which startAudit sets to the value expected after opening.
type snapshot struct {
	state                 lifecycle.State
	leaderID, leaderEpoch int32

	log                       *commitlog.Log
	start, highWatermark, end int64
	lastEpoch                 int32
	durable                   bool
	registration              *metadata.Partition
	report                    *logreport.Report
	imageVersion              uint64

	lead           *leaderState
	pending        *isrChange
	partitionEpoch int32
}

func (p *Partition) takeSnapshot(s *snapshot) {
	s.state, s.leaderID, s.leaderEpoch = p.life.State(), p.leaderID, p.leaderEpoch
	if !p.life.Online() {
		return
	}
	s.log, s.highWatermark, s.registration, s.durable = p.log, p.highWatermark, p.registration, p.settings.durable()
	s.start, s.end, s.lastEpoch = p.log.Bounds()
	s.report, s.imageVersion = p.reporter.report.Load(), p.manager.image.Load().Version
	if s.lead = p.lead; s.lead != nil {
		s.pending, s.partitionEpoch = s.lead.isr.pending, s.lead.partitionEpoch
	}
}

// sameRole reports whether the state, the leader and the leader epoch are the same in both.
func (s *snapshot) sameRole(other *snapshot) bool {
	return s.state == other.state && s.leaderID == other.leaderID && s.leaderEpoch == other.leaderEpoch
}

// stableImage returns the metadata image if it has not changed since the previous critical section,
// and nil otherwise. If the result is not nil, the current critical section has based all its
// decisions on that image.
func (p *Partition) stableImage() *metadata.Image {
	if img := p.manager.image.Load(); p.audit.last.state == lifecycle.Online && img.Version == p.audit.last.imageVersion {
		return img
	}
	return nil
}

// require takes the result of an assertion, and reports whether it is nil. If it is not, the
// replica goes offline when the critical section ends. It is called within update.
func (p *replicaState) require(violation error) bool {
	if violation != nil && p.audit.violation == nil {
		p.audit.violation = violation
	}
	return violation == nil
}

// verify runs the assertions at the end of a critical section. It returns false if the section has
// violated an invariant. p.mu is held.
func (p *Partition) verify() bool {
	a := &p.audit
	if a.contained {
		return true
	}
	var now snapshot
	p.takeSnapshot(&now)
	if a.violation == nil {
		a.violation = p.verifySection(&a.last, &now)
	}
	if a.violation != nil {
		p.contain()
		return false
	}
	if now.durable && !a.last.durable {
		a.durableFrom = now.end
	}
	a.last, a.truncation, a.confirmed = now, truncationPermit{}, 0
	return true
}

// contain takes the replica offline after a violation. p.mu is held.
func (p *Partition) contain() {
	a := &p.audit
	a.contained = true
	for _, each := range p.completions.ready {
		if each.result.Err == nil {
			each.result.Err = kerr.KafkaStorageError
		}
	}
	if !p.life.Online() {
		p.manager.cfg.Logger.Error("assertion failed in a replica that is not online", "partition", p.String(), "error", a.violation)
		return
	}
	if a.last.state == lifecycle.Online {
		// an unverified value would survive the recovery
		p.highWatermark = min(p.highWatermark, a.last.highWatermark)
	}
	p.fail(a.violation)
}

// startAudit enables the assertions for a log that has just been opened. p.mu is held.
func (p *Partition) startAudit(recovered bool) {
	a := &p.audit
	a.violation, a.contained, a.truncation = nil, false, truncationPermit{}
	start, end, _ := p.log.Bounds()
	stored := p.dataDir.checkpoint.peek(p.name())
	a.last = snapshot{highWatermark: min(end, max(start, stored, p.highWatermark))}
	if p.log.EpochsUnconfirmed() && !p.isEligible() {
		a.last.highWatermark = start
	}
	if recovered && p.minLeaderEpoch == 0 {
		p.require(invariant.Violated("replica/loss-is-reported", "%s: reopened after a loss without having resigned", p))
	}
}

// failOnViolation takes the replica offline if err is a violation of an invariant of log, and
// reports whether it is. p.mu is not held.
func (p *replicaState) failOnViolation(log *commitlog.Log, err error) bool {
	if err == nil || !invariant.IsViolation(err) {
		return false
	}
	p.update(func() { p.failIfCurrent(log, err) })
	return true
}

func (p *Partition) verifySection(before, now *snapshot) error {
	if err := p.verifyState(before, now); err != nil {
		return err
	}
	if !now.sameRole(before) && invariant.Expensive() {
		if err := p.verifyFetcher(); err != nil {
			return err
		}
	}
	if err := p.tiering.verify(before, now); err != nil {
		return err
	}
	if !p.life.Online() {
		return nil
	}
	if err := p.verifyOffsets(before, now); err != nil {
		return err
	}
	if err := p.verifyRole(before, now); err != nil {
		return err
	}
	if err := p.readers.verify(before, now); err != nil {
		return err
	}
	if err := p.reporter.verify(before, now); err != nil {
		return err
	}
	if err := p.mover.verify(before, now); err != nil {
		return err
	}
	if p.lead != nil {
		if err := p.verifyLeader(before, now); err != nil {
			return err
		}
	}
	if !invariant.Expensive() {
		return nil
	}
	p.recomputeLog(before, now)
	return p.scan(before, now)
}

// verifyState verifies what holds in every state.
func (p *Partition) verifyState(before, now *snapshot) error {
	waiting := p.pendingRequests()
	parked := p.readers.parked.len()
	switch {
	case p.wasInSync && !p.life.Online() && !p.life.Retired():
		return invariant.Violated("replica/lost-is-offline", "%s: counts as in sync in state %q", p, p.life.State())
	case waiting > 0 && (p.lead == nil || now.leaderEpoch > before.leaderEpoch+1):
		return invariant.Violated("replica/requests-need-a-leader", "%s: %d requests wait in state %q, with leader %d in epoch %d after %d",
			p, waiting, p.life.State(), p.leaderID, p.leaderEpoch, before.leaderEpoch)
	case p.life.AwaitsRetry() && p.opener.retry == nil:
		return invariant.Violated("replica/offline-is-retried", "%s: its log failed to open, and no further attempt is scheduled", p)
	case p.life.Online():
		return nil
	case p.lead != nil || parked > 0 || p.reporter.report.Load() != nil || p.mover.future != nil && p.life.State() != lifecycle.Closed:
		return invariant.Violated("replica/offline-is-idle", "%s in state %q: leads %t, %d parked subscriptions, log report %t, move %t",
			p, p.life.State(), p.lead != nil, parked, p.reporter.report.Load() != nil, p.mover.future != nil)
	case before.state == lifecycle.Online && p.life.Offline() && invariant.Expensive() && !p.manager.losses.events.isRunning() && !p.manager.isClosed():
		// The lossSender must still be running, because it needs p.mu to finish reporting the loss.
		return invariant.Violated("replica/loss-is-reported", "%s: offline, but no report is being sent", p)
	case before.state == lifecycle.Online && len(p.readers.watches) > 0:
		return invariant.Violated("replica/change-wakes-readers", "%s: %d watches remain in state %q", p, len(p.readers.watches), p.life.State())
	}
	return nil
}

// verifyOffsets verifies the order of the offsets, and that they decrease only by a truncation.
func (p *Partition) verifyOffsets(before, now *snapshot) error {
	if now.highWatermark < now.start || now.highWatermark > now.end {
		return invariant.Violated("replica/high-watermark-in-log", "%s: high watermark %d, log from %d to %d", p, now.highWatermark, now.start, now.end)
	}
	if before.state != lifecycle.Online {
		if now.highWatermark != before.highWatermark {
			return invariant.Violated("replica/high-watermark-is-restored", "%s: opened with high watermark %d, want %d", p, now.highWatermark, before.highWatermark)
		}
		return nil
	}
	// An empty log may move back to the base offset of the first batch that it receives.
	wasEmpty := before.start == before.end
	switch {
	case now.end < before.end && !p.audit.truncation.used && (!wasEmpty || p.lead != nil):
		return invariant.Violated("replica/log-end-monotonic", "%s: log end %d after %d, without a truncation", p, now.end, before.end)
	case now.start < min(before.start, now.end) && !wasEmpty:
		return invariant.Violated("replica/log-start-monotonic", "%s: log start %d after %d, log end %d", p, now.start, before.start, now.end)
	case now.highWatermark < min(before.highWatermark, now.end):
		return invariant.Violated("replica/high-watermark-monotonic", "%s: high watermark %d after %d, log end %d", p, now.highWatermark, before.highWatermark, now.end)
	case before.lead == nil && now.lead == nil && now.highWatermark > max(before.highWatermark, now.start, p.audit.confirmed):
		return invariant.Violated("replica/follower-commits-confirmed", "%s: high watermark %d after %d, but the leader has confirmed the log only up to %d",
			p, now.highWatermark, before.highWatermark, p.audit.confirmed)
	case now.end < before.end && !wasEmpty && p.compactor.firstDirty > now.end:
		return invariant.Violated("replica/first-dirty-in-log", "%s: first dirty offset %d after a truncation to %d", p, p.compactor.firstDirty, now.end)
	}
	return nil
}

// verifyCleanable is the precondition for compacting the log up to offset end. A record that may still
// be truncated must not replace a committed one.
func (p *replicaState) verifyCleanable(end int64) error {
	if end > p.highWatermark {
		return invariant.Violated("replica/compacted-is-committed", "%s: compacting up to %d at high watermark %d", p, end, p.highWatermark)
	}
	return nil
}

// verifyRole compares the role with the metadata that assigns it.
func (p *Partition) verifyRole(before, now *snapshot) error {
	reg, self := p.registration, p.manager.cfg.NodeID
	if before.state == lifecycle.Online && (now.leaderEpoch < before.leaderEpoch || reg.PartitionEpoch < before.registration.PartitionEpoch) {
		return invariant.Violated("replica/epochs-monotonic", "%s: leader epoch %d after %d, partition epoch %d after %d",
			p, now.leaderEpoch, before.leaderEpoch, reg.PartitionEpoch, before.registration.PartitionEpoch)
	}
	var ok bool
	switch {
	case reg.LeaderEpoch < p.leaderEpoch:
		ok = true // the replica ignores such metadata
	case reg.Leader == self && (reg.LeaderEpoch < p.minLeaderEpoch || p.tiering.restart.delaysLeadership):
		ok = p.leaderID == metadata.NoLeader
	default:
		ok = p.leaderID == reg.Leader && p.leaderEpoch == reg.LeaderEpoch
	}
	if !ok || (p.lead != nil) != (p.leaderID == self) {
		return invariant.Violated("replica/role-matches-metadata", "%s: leads %t with leader %d in epoch %d; the metadata has leader %d in epoch %d, and it may lead from epoch %d",
			p, p.lead != nil, p.leaderID, p.leaderEpoch, reg.Leader, reg.LeaderEpoch, p.minLeaderEpoch)
	}
	if p.caughtUp && p.lead == nil && !now.sameRole(before) && p.leaderEpoch >= 0 {
		return invariant.Violated("replica/new-follower-not-caught-up", "%s: caught up with leader %d before its first fetch in epoch %d", p, p.leaderID, p.leaderEpoch)
	}
	return nil
}

// recomputeLog runs commitlog.Log.CheckInvariants after the log has moved to another directory. It
// also does so after a leader change, if the log's end has changed since the last run. A log that
// was just opened has already checked itself. The check reads the disk, so it runs in the
// background without p.mu.
func (p *Partition) recomputeLog(before, now *snapshot) {
	a := &p.audit
	if before.state != lifecycle.Online {
		a.recomputedEnd = now.end
		return
	}
	if now.log == before.log && (now.sameRole(before) || now.end == a.recomputedEnd) {
		return
	}
	a.recomputedEnd = now.end
	log := p.log
	p.manager.spawn(func() { p.failOnViolation(log, log.CheckInvariants()) })
}

// scanElements limits the cost of Partition.scan: on average, it examines this many waiting
// requests and readers per critical section.
const scanElements = 8

// scan runs the assertions whose cost depends on the number of requests and readers.
func (p *Partition) scan(before, now *snapshot) error {
	a := &p.audit
	if now.log != before.log || now.end < before.end {
		a.lastStable = 0
	}
	elements := p.pendingRequests() + len(p.readers.watches) + p.readers.parked.len()
	if a.unscanned++; a.unscanned*scanElements < elements {
		return nil
	}
	a.unscanned = 0
	if err := p.readers.scan(now); err != nil || p.lead == nil {
		return err
	}
	return p.scanLeader()
}
