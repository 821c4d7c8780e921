package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"odradek/broker/base/pause"
	"odradek/broker/commitlog"
	"odradek/broker/metadata"
	"odradek/broker/record"
	"odradek/broker/tier"
	"odradek/broker/tier/format"
)

// Restarting at the tier's end
//
// Tiered records are committed and never change, so a partition has only one history up to
// Tier.End: the tier wins. A replica whose log doesn't continue that history discards the log, and
// starts an empty one at Tier.End with the producer state from the tier. That is also how a new
// replica avoids copying records that are tiered.
//
// The producer state is downloaded in the background. Meanwhile a follower does not fetch, and an
// elected replica does not lead. A replica that has the tier's last record never needs the store,
// so an outage delays neither its replication nor its election.
//
// The tiered records that a restart discards are first read back from the store, and lost objects
// are put back. From the first segment that stays damaged, they are set aside (tier_aside.go). An
// elected replica that lacks segment files does the same for the records before the gap, and then
// continues after it. Records that differ from the tier's are set aside if they may have been committed.
//
// A follower decides when it gets a response from the leader. By then it has truncated the records
// that diverge from the leader's log, and it knows the leader's local start.

const (
	// restartBackoff is the delay after a failed attempt to restart a log.
	restartBackoff = 500 * time.Millisecond
	// tierCatchUpMax is how long a follower waits for its metadata to show that the records before
	// the leader's local start are tiered. If they were deleted before the topic was tiered, it never
	// will.
	tierCatchUpMax = 2 * time.Second
)

// errRestarting pauses replication until the log has restarted at the tier's end.
var errRestarting = errors.New("waiting to restart the log at the end of the tiered records")

// tierRestart is the state of the restarts during one role.
type tierRestart struct {
	// cancel stops the attempt in progress. It is nil if there is none.
	cancel context.CancelFunc
	// delaysLeadership is set if the replica was elected, and leads once it has restarted.
	delaysLeadership bool
	// failure is the error of the last attempt, or nil.
	failure error
	// intactEnd is the offset up to which earlier attempts have confirmed the log's records.
	intactEnd int64
	// staleSince is when the follower first found the leader's local start past Tier.Next, or zero.
	staleSince time.Time
}

func (r *tierRestart) reset() {
	if r.cancel != nil {
		r.cancel()
	}
	*r = tierRestart{}
}

// contradictsTier reports whether the log has another record than the tier's last at that offset.
// tr.mu is held.
func (tr *tiering) contradictsTier() bool {
	t := tr.tier
	start, end, _ := tr.log.Bounds()
	if t.Empty() || t.LastEpoch < 0 || start >= t.End || end < t.End {
		return false
	}
	if epoch := tr.log.EpochAt(t.End - 1); epoch < 0 || epoch == t.LastEpoch {
		return false
	}
	// The epoch history is not exact where the log has gaps, and a mistake would discard committed
	// records. So the batches decide, if they can be read.
	contradicts := !tr.settings.Log.Compacted && !tr.settings.Mirror
	_ = tr.log.EachBatch(t.End-1, func(batch record.Batch) bool {
		epoch := batch.PartitionLeaderEpoch()
		contradicts = epoch < t.LastEpoch || epoch > t.LastEpoch && batch.BaseOffset() < t.End
		return false
	})
	return contradicts
}

// sharedEnd returns the offset up to which the log's epochs are those of a tier that ends at tierEnd.
// tr.mu is held.
func (tr *tiering) sharedEnd(epochs format.Epochs, tierEnd int64) int64 {
	start, end, _ := tr.log.Bounds()
	for end = min(end, tierEnd); end > start; {
		epoch := tr.log.EpochAt(end - 1)
		if epoch == epochs.At(end-1) {
			return end
		}
		_, first := tr.log.EpochEndOffset(epoch - 1)
		if _, last := epochs.EndOffset(epoch); first < last && last < end && epochs.At(last-1) == epoch {
			return max(last, start)
		}
		end = min(first, end-1)
	}
	return start
}

// isBehindTier reports whether the log lacks the tier's last record, other than by local retention.
// tr.mu is held.
func (tr *tiering) isBehindTier() bool {
	return !tr.tier.Empty() && tr.log.EndOffset() < tr.tier.End || tr.contradictsTier()
}

// mustRestartToLead reports whether an elected replica must restart its log. tr.mu is held.
func (tr *tiering) mustRestartToLead() bool {
	interrupted := tr.lead == nil && !tr.tier.Empty() && tr.log.EndOffset() == tr.tier.End && tr.log.LacksProducerState()
	return interrupted || tr.isBehindTier()
}

// beforeGap returns the range of tiered records that acceptMissingTiered would delete, which may be
// empty. tr.mu is held.
func (tr *tiering) beforeGap() (from, to int64) {
	start, end := tr.log.MissingSegments()
	if start >= end || start >= tr.tier.End {
		return 0, 0
	}
	from = max(tr.tier.Start, tr.log.StartOffset())
	if segments := tr.log.Segments(); len(segments) > 0 {
		from = max(from, segments[0].Base)
	}
	return from, min(end, tr.tier.End)
}

// delayLeadership checks whether an elected replica must discard records before it can lead. If so,
// it starts that, and leaves the replica without a role. tr.mu is held.
func (tr *tiering) delayLeadership(reg *metadata.Partition) (delayed bool) {
	from, to := tr.beforeGap()
	delayed = from < to || tr.mustRestartToLead()
	if !delayed || !tr.restart.delaysLeadership {
		tr.stop()
	}
	if !delayed {
		return false
	}
	tr.restart.delaysLeadership = true
	tr.follow(metadata.NoLeader, reg.LeaderEpoch)
	tr.readers.wakeAll()
	tr.startRestart()
	return true
}

// acceptMissingTiered handles the missing segments of an elected replica if the tier has their
// records. It advances the local start past them, so that they are read from there. p.mu is held.
func (p *Partition) acceptMissingTiered() error {
	start, end := p.log.MissingSegments()
	if start >= end || start >= p.tier.Next() {
		return nil
	}
	if err := p.log.AdvanceStart(min(end, p.tier.Next())); err != nil || end > p.tier.Next() {
		return err
	}
	return p.acceptMissing()
}

// skipMissing deletes the records of beforeGap, given their inspection. p.mu is held.
func (p *Partition) skipMissing(found tier.Inspection) error {
	if _, to := p.tiering.beforeGap(); found.Lost {
		if err := p.backup.setAside(found.IntactEnd, to); err != nil {
			return err
		}
	}
	if err := cmp.Or(p.skipToTier(), p.acceptMissingTiered()); err != nil {
		return p.storageError(err)
	}
	return nil
}

// checkContinuesTier returns errRestarting if a follower must restart before it appends what the
// leader has sent. The leader has found no divergence, and its log starts at leaderStart. tr.mu is
// held.
func (tr *tiering) checkContinuesTier(leaderStart int64) error {
	start, end, _ := tr.log.Bounds()
	// Only the tier can confirm an uncommitted tail that ends at the leader's local start.
	if tr.highWatermark < end && end <= leaderStart && tr.awaitsMetadata(leaderStart) {
		return errRestarting
	}
	if tr.tier.Empty() {
		return nil
	}
	switch blank := end == 0 || tr.log.LacksProducerState(); {
	case blank && end <= tr.tier.End:
		return tr.restartUnlessLeaderHasAll(end)
	case tr.contradictsTier():
	case start < end && end < tr.tier.End && end <= leaderStart && leaderStart > tr.tier.Start:
		// The leader has no record that it could have compared with this log's last.
	default:
		return nil
	}
	tr.startRestart()
	return errRestarting
}

// awaitsMetadata reports whether a follower must wait for its metadata to show that the records before
// the leader's local start are tiered. tr.mu is held.
func (tr *tiering) awaitsMetadata(leaderStart int64) bool {
	r := &tr.restart
	if tr.isTiered() && leaderStart > tr.tier.Next() {
		if r.staleSince.IsZero() {
			r.staleSince = time.Now()
		}
		if time.Since(r.staleSince) < tierCatchUpMax || !tr.manager.cfg.Controller.InSession() {
			return true
		}
	}
	r.staleSince = time.Time{}
	return false
}

// checkSkipsTier returns an error if a follower whose log ends before the leader's local start must
// not simply continue there. tr.mu is held.
func (tr *tiering) checkSkipsTier(leaderStart int64) error {
	if tr.awaitsMetadata(leaderStart) {
		return errRestarting
	}
	switch start, end, _ := tr.log.Bounds(); {
	case tr.tier.Empty() || leaderStart > tr.tier.End && start >= tr.tier.End:
		return nil
	case leaderStart > tr.tier.End:
		// The manifest of an outdated Tier is deleted, so nothing can be confirmed.
		return tr.backup.setAside(tr.tier.Start, end)
	}
	return tr.restartUnlessLeaderHasAll(leaderStart)
}

// restartUnlessLeaderHasAll starts a restart and returns errRestarting, unless the follower should
// copy the leader's log from the given offset instead. That requires the copy to include all tiered
// records. tr.mu is held.
func (tr *tiering) restartUnlessLeaderHasAll(from int64) error {
	if from <= tr.tier.Start && (tr.keepsWholeLog() || tr.restart.failure != nil) {
		return nil
	}
	tr.startRestart()
	return errRestarting
}

// isRestarting reports whether an attempt to restart the log is in progress. tr.mu is held.
func (tr *tiering) isRestarting() bool { return tr.restart.cancel != nil }

// startRestart starts one attempt to restart the log at the tier's end, unless one is in progress.
// Afterwards the replica resumes its role, which starts another attempt if necessary. tr.mu is held.
func (tr *tiering) startRestart() {
	if tr.isRestarting() {
		return
	}
	ctx, cancel := context.WithCancel(tr.manager.ctx)
	tr.restart.cancel = cancel
	t, node, local := tr.tier, tr.manager.cfg.Tiers, tr.localCopy()
	from, to, _ := tr.log.Bounds()
	skipsGap := tr.restart.delaysLeadership && !tr.mustRestartToLead()
	if skipsGap {
		from, to = tr.beforeGap()
	}
	from = max(from, tr.restart.intactEnd)
	// If the manifest stays lost, a replica without an alternative leads without the producer state.
	isLastResort := tr.restart.delaysLeadership && len(tr.registration.ISR) == 1 && format.IsDamage(tr.restart.failure)
	tr.manager.spawn(func() {
		defer cancel()
		found, err := tier.Inspection{}, errNoStore
		if node != nil {
			found, err = node.Inspect(ctx, tr.tierPartition(), t, from, to, local)
		}
		if (skipsGap || isLastResort) && format.IsDamage(err) { // only a leader can replace a lost manifest
			found.Lost, found.Producers, err = true, commitlog.EmptySnapshot(t.End), nil
		}
		tr.update(func() {
			if ctx.Err() != nil {
				return // the role has changed
			}
			if tr.restart.intactEnd = found.IntactEnd; err == nil {
				err = tr.finishRestart(t, found, skipsGap)
			}
		})
		if err != nil && pause.For(ctx, restartBackoff) {
			tr.update(func() { tr.failRestart(ctx, t, err) })
		}
	})
}

// finishRestart restarts the log at the end of t, or skips its missing segments, unless that has
// become unnecessary. tr.mu is held.
func (tr *tiering) finishRestart(t metadata.Tier, found tier.Inspection, skipsGap bool) (err error) {
	switch {
	case tr.tier.Empty() || (found.Lost || skipsGap) && t.Version != tr.tier.Version:
		// The segment may have been replaced. The next attempt continues with it.
	case skipsGap:
		err = tr.host.skipMissing(found)
	case tr.log.EndOffset() > t.End && !tr.contradictsTier():
		// Local retention has deleted the records that differed.
	case t.End == tr.tier.End || t.End < tr.tier.End && tr.log.EndOffset() <= t.End:
		// A follower can start at an earlier end and fetch the rest. Insisting on the latest one could
		// make it chase the uploads forever.
		if err = tr.host.restartLog(t.End, found); err == nil {
			tr.restart.intactEnd = 0
		}
	}
	if err == nil {
		tr.resumeAfterRestart(nil)
	}
	return err
}

// failRestart ends an attempt that failed with err. tr.mu is held.
func (tr *tiering) failRestart(ctx context.Context, t metadata.Tier, err error) {
	if ctx.Err() != nil {
		return
	}
	failure := tr.restart.failure
	// The manifest of an outdated Tier may have been deleted.
	if t.Version == tr.tier.Version && !errors.Is(err, errSettingAside) {
		if failure == nil {
			tr.manager.cfg.Logger.Warn("starting the log at the end of the tiered records failed", "partition", tr.String(), "offset", t.End, "error", err)
		}
		failure = fmt.Errorf("start the log at offset %d, where the tiered records end: %w", t.End, err)
	}
	if failure != nil && tr.restart.delaysLeadership && len(tr.registration.ISR) > 1 {
		tr.host.YieldLeadership() // another replica may not need the store
	}
	tr.resumeAfterRestart(failure)
}

// resumeAfterRestart continues the replica's role after an attempt. tr.mu is held.
func (tr *tiering) resumeAfterRestart(failure error) {
	r := &tr.restart
	r.cancel, r.failure = nil, failure
	tr.host.resumeRole(r.delaysLeadership)
}

// resumeRole continues to become the leader, or to fetch. p.mu is held.
func (p *Partition) resumeRole(elected bool) {
	if elected {
		p.assumeRole(p.registration)
		p.reconcileTier(p.tier)
	} else {
		p.manager.fetchers.assign(p, p.leaderID)
	}
}

// restartLog replaces the log by an empty one that starts at the given offset. p.mu is held.
func (p *Partition) restartLog(at int64, found tier.Inspection) error {
	from := p.log.EndOffset()
	if p.tiering.contradictsTier() {
		// The log diverges from the tier in this epoch at the latest.
		_, diverged := p.log.EpochEndOffset(p.log.EpochAt(at-1) - 1)
		from = max(diverged, 0)
	}
	if last := min(p.log.EndOffset(), at) - 1; last >= p.log.StartOffset() && p.backup.mayBeOnlyCopy(last) {
		// The leader could not compare the records before its local start.
		from = min(from, p.tiering.sharedEnd(found.Epochs, at))
	}
	var asideErr error
	if found.Lost { // this log may have the last copy of those records
		asideErr = p.backup.setAside(min(from, found.IntactEnd), p.log.EndOffset())
	} else {
		asideErr = p.backup.setAsideBefore(from)
	}
	if asideErr != nil {
		return asideErr
	}
	if err := p.tiering.verifyRestart(at); !p.require(err) {
		return err
	}
	p.manager.cfg.Logger.Info("starting the log at the end of the tiered records", "partition", p.String(), "offset", at, "logEndOffset", p.log.EndOffset())
	p.readers.wakeAll()
	err := p.log.RestartWithProducers(at, found.Producers)
	// The log may have been emptied even if that failed.
	start, end, _ := p.log.Bounds()
	p.mover.truncated(0)
	p.setHighWatermark(min(max(p.highWatermark, start), end))
	p.compactor.truncated(0)
	p.audit.last.highWatermark = p.highWatermark
	if !p.tiering.restart.delaysLeadership {
		p.manager.fetchers.assign(p, p.leaderID) // its position has changed
	}
	if err != nil {
		return p.storageError(err)
	}
	if p.partialLog() {
		return p.acceptMissing()
	}
	return nil
}
