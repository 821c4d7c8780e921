package replica

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"odradek/broker/base/aging"
	"odradek/broker/commitlog"
	"odradek/broker/record"
)

// repairBackoffMin is the first delay after a failed repair. It doubles with each
// consecutive failure.
const repairBackoffMin = 250 * time.Millisecond

// A replica repairs its own log, one segment at a time:
//
//  1. The log records damage that was found by the scrub, the cleaner, or the verification after a
//     suspicious fetch. From then on it rejects reads of that range and serves the rest.
//  2. The node reports the replica to the controller, which prefers other leaders (damage.go). The
//     replica stays in the ISR, because its other records are still valid.
//  3. A dry run fetches each damaged range of the segment from the other replicas (copier.go) or
//     from replaced logs (replaced.go), so that no segment is rewritten needlessly.
//  4. If every offset has an intact copy, or the operator allows discarding it, the segment is
//     rewritten with the copies and swapped in. Otherwise the attempt is repeated later.
//     Offsets that the object store has are copied from there, not discarded (tier_salvage.go).
//
// In a compacted topic, a copy that differs from what was lost must also pass a resurrectionCheck.
// If it fails, a follower fetches the whole log again, provided that the leader's is intact.
//
// Truncating at the damage and fetching the rest from the leader would be simpler, but it destroys
// intact records that may be the only copy of a range that is damaged elsewhere.

// repairer verifies and repairs one replica's log. The lock guards all fields except queued.
type repairer struct {
	*replicaState
	compactor *compactor
	readers   interface{ wakeAll() }
	tiering   interface{ scheduleTrim() }

	queued atomic.Bool // a call of repairRound is queued
	// outcomes holds the reason why each damaged range was not repaired in the last round.
	outcomes map[commitlog.Damage]repairOutcome
	backoff  time.Duration // after the last round, if that failed
	retry    *time.Timer   // nil before the first failure
	lastCopy lastCopyCheck
}

// repairOutcome is the reason why a damaged range was not repaired.
type repairOutcome struct {
	err  error
	lost []offsetRange // ranges for which every other replica has confirmed that it has no intact copy
	// emptyPeer is set if the log of one of them ends before these offsets.
	emptyPeer bool
}

// lostAll reports whether no replica has any of the offsets in [start, end).
func (o repairOutcome) lostAll(start, end int64) bool {
	return len(o.lost) == 1 && o.lost[0].start <= start && o.lost[0].end >= end
}

var (
	errUncommitted  = errors.New("the records are not known to be committed yet")
	errNoIntactCopy = errors.New("no replica has an intact copy")
)

// schedule queues a round of verification and repair. It acquires no partition lock.
func (rp *repairer) schedule() {
	if rp.queued.CompareAndSwap(false, true) {
		rp.manager.repairs.add(rp.repairRound)
	}
}

// sourcesChanged ends the backoff after a failed repair, because a replica with a copy may have
// returned. rp.mu is held.
func (rp *repairer) sourcesChanged() {
	if len(rp.outcomes) > 0 {
		rp.backoff = 0
		rp.schedule()
	}
}

// repairRound verifies the suspect ranges and tries once to repair each damaged segment.
func (rp *repairer) repairRound() {
	m := rp.manager
	rp.queued.Store(false)
	log, dataDir := rp.onlineLog(), rp.currentDataDir()
	if log == nil || m.ctx.Err() != nil {
		return
	}
	err := log.VerifySuspects(m.ctx)
	if rp.failOnViolation(log, err) || errors.Is(err, commitlog.ErrClosed) || m.ctx.Err() != nil {
		return
	}
	if err != nil {
		m.cfg.Logger.Warn("verifying a segment failed", "partition", rp.String(), "error", err)
	}
	outcomes := map[commitlog.Damage]repairOutcome{}
	if damage := log.Damage(); len(damage) > 0 {
		dataDir.scrubber.checkpoint.save()
		rp.repairLog(log, damage, outcomes)
		dataDir.scrubber.checkpoint.save()
	}
	rp.update(func() { rp.finishRound(log, outcomes, err == nil) })
}

// repairLog repairs the segments that have damage, and adds the ranges that remain to outcomes.
func (rp *repairer) repairLog(log *commitlog.Log, damage []commitlog.Damage, outcomes map[commitlog.Damage]repairOutcome) {
	r := rp.newRepair(log)
	defer r.close()
	for _, replaced := range rp.replacedLogs() {
		r.copier.sources = append(r.copier.sources, replaced)
	}
	for len(damage) > 0 {
		n := 1
		for n < len(damage) && damage[n].Segment == damage[0].Segment {
			n++
		}
		var err error
		for _, d := range damage[:n] {
			if outcome := r.dryRun(d); outcome.err != nil {
				if outcomes[d] = outcome; errors.Is(outcome.err, errResurrects) && r.refetch(outcome.err) {
					return
				}
				err = fmt.Errorf("waiting for the repair of offsets %v in the same segment", offsetRange{d.StartOffset, d.EndOffset})
			}
		}
		if err == nil {
			err = r.rewrite(damage[0].Segment)
		}
		for _, d := range damage[:n] {
			if _, failed := outcomes[d]; err != nil && !failed {
				outcomes[d] = repairOutcome{err: err}
			}
		}
		damage = damage[n:]
	}
}

// finishRound stores and logs the outcomes of a round, and schedules the next unless the log was
// verified and no damage remains. rp.mu is held.
func (rp *repairer) finishRound(log *commitlog.Log, outcomes map[commitlog.Damage]repairOutcome, verified bool) {
	logger := rp.manager.cfg.Logger
	rp.skipLostHead(log, outcomes)
	if !rp.life.Online() {
		return
	}
	for _, d := range log.Damage() {
		now, before := outcomes[d], rp.outcomes[d]
		switch {
		case len(now.lost) > 0 && !slices.Equal(now.lost, before.lost):
			logger.Error("damaged records have no intact copy on any replica", "partition", rp.String(), "file", d.File(), "offsets", fmt.Sprint(now.lost))
		case len(now.lost) == 0 && now.err != nil && (before.err == nil || before.err.Error() != now.err.Error()):
			logger.Warn("repairing a segment failed", "partition", rp.String(), "file", d.File(), "offsets", offsetRange{d.StartOffset, d.EndOffset}.String(), "error", now.err)
		}
	}
	rp.outcomes = outcomes
	rp.tiering.scheduleTrim() // the tier may have the records that can't be repaired
	if rp.retry != nil {
		rp.retry.Stop()
	}
	if verified && len(outcomes) == 0 {
		rp.backoff = 0
		return
	}
	rp.backoff = aging.RepairBackoffMax.Cap(max(2*rp.backoff, repairBackoffMin))
	rp.retry = time.AfterFunc(rp.backoff, rp.schedule)
}

// repair holds the state of one attempt to repair a log; see repairRound.
type repair struct {
	repairer *repairer
	log      *commitlog.Log
	peers    []*peer
	copier   copier
	asksTier bool // the object store is one of the copier's sources
	// accepted maps damaged ranges to the checksum of a copy that has passed checkResurrection or
	// that the operator allows. An identical copy is not checked again.
	accepted map[commitlog.Damage]uint32

	// The partition's state at the start of the round.
	highWatermark, stableOffset, firstDirty int64
	leads, aloneInISR, compacted, caughtUp  bool
	leaderID                                int32
}

func (rp *repairer) newRepair(log *commitlog.Log) *repair {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	r := &repair{
		repairer: rp, log: log, accepted: map[commitlog.Damage]uint32{},
		highWatermark: rp.highWatermark, stableOffset: log.LastStableOffset(rp.highWatermark), firstDirty: rp.compactor.firstDirty,
		leads: rp.lead != nil, compacted: rp.settings.Log.Compacted, caughtUp: rp.caughtUp, leaderID: rp.leaderID,
	}
	r.copier = copier{log: log, gaps: r.compacted || rp.settings.Mirror}
	if reg := rp.registration; reg != nil {
		r.aloneInISR = len(reg.ISR) == 1
		// In-sync replicas come first: they are the most likely to be reachable and complete.
		for _, id := range slices.Concat(reg.ISR, reg.Replicas) {
			if id != rp.manager.cfg.NodeID {
				r.addPeer(id, "")
			}
		}
	}
	return r
}

// addPeer makes a log on another node a source, unless it is one already.
func (r *repair) addPeer(id int32, replacedLog string) {
	if !slices.ContainsFunc(r.peers, func(known *peer) bool { return known.id == id && known.replacedLog == replacedLog }) {
		source := &peer{partition: &r.repairer.identity, id: id, replacedLog: replacedLog, onReplacedLog: r.addPeer}
		r.peers, r.copier.sources = append(r.peers, source), append(r.copier.sources, source)
	}
}

func (r *repair) close() {
	for _, source := range r.peers {
		source.close()
	}
}

// dryRun checks whether a damaged range can be repaired, without changing anything.
func (r *repair) dryRun(d commitlog.Damage) repairOutcome {
	if r.log.HasLocalCopy(d) {
		return repairOutcome{}
	}
	lost, err := r.copy(r.repairer.manager.ctx, d, func(record.Batch) error { return nil })
	if errors.Is(err, errTierNotAsked) {
		return r.dryRun(d)
	}
	if errors.Is(err, errNoIntactCopy) {
		return repairOutcome{err, lost, slices.ContainsFunc(r.peers, func(p *peer) bool { return p.empty })}
	}
	return repairOutcome{err: err}
}

// copy fetches a damaged range and returns the offsets of which no replica has an intact copy. It
// fails with errNoIntactCopy unless the operator allows discarding all of them. Before any are
// discarded, it adds the object store to the sources, and fails once with errTierNotAsked.
func (r *repair) copy(ctx context.Context, d commitlog.Damage, add func(record.Batch) error) (lost []offsetRange, err error) {
	cfg, _ := r.repairer.manager.scrub.get()
	mayDiscard := func(start, end int64) bool { return cfg.MayDiscard(r.repairer.String(), start, end-1) }
	// Don't repair uncommitted records, because they will soon be committed or truncated. The
	// exception is a leader that no other replica can replace. Its followers can't fetch past the
	// damage, so without a copy the operator has to decide whether to discard the records.
	if d.EndOffset > r.highWatermark && !(r.leads && (r.aloneInISR || mayDiscard(d.StartOffset, d.EndOffset))) {
		return nil, errUncommitted
	}
	lost, copied, err := r.copier.copy(ctx, d, add)
	if err != nil {
		return nil, err
	}
	for _, each := range lost {
		if !mayDiscard(each.start, each.end) {
			return lost, errNoIntactCopy
		}
	}
	if len(lost) > 0 && r.addTier(lost[0].start) {
		return nil, errTierNotAsked
	}
	if sum, checked := r.accepted[d]; r.compacted && !copied.size.Matches(d) && !(checked && sum == copied.sum) {
		if err := r.checkResurrection(ctx, d, copied); err != nil && !mayDiscard(d.StartOffset, d.EndOffset) {
			return nil, err
		}
		r.accepted[d] = copied.sum
	}
	return lost, nil
}

// refetch replaces the whole log: the current one is renamed and kept, and the records are fetched
// from the leader again. It does so only if this replica is a caught-up follower and the leader's
// whole log is intact, and reports whether it did.
func (r *repair) refetch(cause error) (started bool) {
	p := r.repairer
	i := slices.IndexFunc(r.peers, func(source *peer) bool { return source.id == r.leaderID })
	if i < 0 || !r.caughtUp {
		return false
	}
	leader := sourceCursor{source: r.peers[i], log: r.log, offset: r.log.StartOffset(), end: r.highWatermark}
	if !leader.isIntact(p.manager.ctx) {
		return false
	}
	p.update(func() {
		if started = p.life.Online() && p.log == r.log && p.leaderID == r.leaderID; started {
			p.fetchAgain(fmt.Errorf("damage can't be repaired from %w", cause))
		}
	})
	return started
}

// rewrite replaces a segment with a repaired one. It suspends compaction, because a log allows only
// one replacement at a time, and it is cancelled whenever the cleaner would be.
func (r *repair) rewrite(base int64) error {
	p, m := r.repairer, r.repairer.manager
	defer p.compactor.suspend()()
	ctx, cancel := context.WithCancel(m.ctx)
	defer cancel()
	err := p.updateErr(func() error {
		p.compactor.cancel = cancel
		if !p.life.Online() || p.log != r.log {
			return commitlog.ErrClosed
		}
		return p.dataDir.checkSpace()
	})
	if err != nil {
		return err
	}
	var discarded []offsetRange
	err = r.log.Repair(ctx, base, func(d commitlog.Damage, add func(record.Batch) error) error {
		lost, err := r.copy(ctx, d, add)
		// The log requests each range twice.
		discarded = slices.DeleteFunc(discarded, func(r offsetRange) bool { return d.StartOffset <= r.start && r.start < d.EndOffset })
		discarded = append(discarded, lost...)
		return err
	})
	return p.updateErr(func() error {
		if err != nil {
			if _, fatal := toKafkaError(err); fatal {
				p.failIfCurrent(r.log, err)
			}
			return err
		}
		p.readers.wakeAll() // the repair may have ended a transaction, and so advanced the last stable offset
		for _, each := range discarded {
			m.scrubbed.discarded.Add(each.end - each.start)
			m.cfg.Logger.Warn("damaged records discarded, as log.repair.discard allows", "partition", p.String(), "offsets", each.String())
		}
		m.scrubbed.repaired.Add(1)
		m.cfg.Logger.Info("segment repaired", "partition", p.String(), "segment", base)
		p.compactor.repaired(base)
		return nil
	})
}
