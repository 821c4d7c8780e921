package replica

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/metadata"
	"odradek/broker/record"
	"odradek/internal/base/pause"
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
// p.mu is held.
func (p *Partition) contradictsTier() bool {
	t := p.tier
	start, end, _ := p.log.Bounds()
	if t.Empty() || t.LastEpoch < 0 || start >= t.End || end < t.End {
		return false
	}
	if epoch := p.log.EpochAt(t.End - 1); epoch < 0 || epoch == t.LastEpoch {
		return false
	}
	// The epoch history is not exact where the log has gaps, and a mistake would discard committed
	// records. So the batches decide, if they can be read.
	contradicts := !p.settings.Log.Compacted && !p.settings.Mirror
	_ = p.log.EachBatch(t.End-1, func(batch record.Batch) bool {
		epoch := batch.PartitionLeaderEpoch()
		contradicts = epoch < t.LastEpoch || epoch > t.LastEpoch && batch.BaseOffset() < t.End
		return false
	})
	return contradicts
}

// isBehindTier reports whether the log lacks the tier's last record, other than by local retention.
// p.mu is held.
func (p *Partition) isBehindTier() bool {
	return !p.tier.Empty() && p.log.EndOffset() < p.tier.End || p.contradictsTier()
}

// delayLeadership checks whether an elected replica must restart before it can lead. If so, it
// starts that, and leaves the replica without a role. p.mu is held.
func (p *Partition) delayLeadership(reg *metadata.Partition) (delayed bool) {
	interrupted := p.lead == nil && !p.tier.Empty() && p.log.EndOffset() == p.tier.End && p.log.LacksProducerState()
	delayed = interrupted || p.isBehindTier()
	if !delayed || !p.tiering.restart.delaysLeadership {
		p.stopTiering()
	}
	if !delayed {
		return false
	}
	p.tiering.restart.delaysLeadership = true
	p.lead, p.caughtUp = nil, false
	p.leaderID, p.leaderEpoch = metadata.NoLeader, reg.LeaderEpoch
	p.failPending(kerr.NotLeaderForPartition)
	p.wakeAll()
	p.startRestart()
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

// checkContinuesTier returns errRestarting if a follower must restart before it appends what the
// leader has sent. The leader has found no divergence, and its log starts at leaderStart. p.mu is
// held.
func (p *Partition) checkContinuesTier(leaderStart int64) error {
	if p.tier.Empty() {
		return nil
	}
	start, end, _ := p.log.Bounds()
	switch blank := end == 0 || p.log.LacksProducerState(); {
	case blank && end <= p.tier.End:
		return p.restartUnlessLeaderHasAll(end)
	case p.contradictsTier():
	case start < end && end < p.tier.End && end <= leaderStart && leaderStart > p.tier.Start:
		// The leader has no record that it could have compared with this log's last.
	default:
		return nil
	}
	p.startRestart()
	return errRestarting
}

// checkSkipsTier returns errRestarting if a follower whose log ends before the leader's local start
// must not simply continue there. p.mu is held.
func (p *Partition) checkSkipsTier(leaderStart int64) error {
	r := &p.tiering.restart
	if p.isTiered() && leaderStart > p.tier.Next() {
		if r.staleSince.IsZero() {
			r.staleSince = time.Now()
		}
		if time.Since(r.staleSince) < tierCatchUpMax || !p.manager.cfg.Controller.InSession() {
			return errRestarting
		}
	}
	r.staleSince = time.Time{}
	if p.tier.Empty() || leaderStart > p.tier.End {
		return nil
	}
	return p.restartUnlessLeaderHasAll(leaderStart)
}

// restartUnlessLeaderHasAll starts a restart and returns errRestarting, unless the follower should
// copy the leader's log from the given offset instead. That requires the copy to include all tiered
// records. p.mu is held.
func (p *Partition) restartUnlessLeaderHasAll(from int64) error {
	if from <= p.tier.Start && (p.keepsWholeLog() || p.tiering.restart.failure != nil) {
		return nil
	}
	p.startRestart()
	return errRestarting
}

// isRestarting reports whether an attempt to restart the log is in progress. p.mu is held.
func (p *Partition) isRestarting() bool { return p.tiering.restart.cancel != nil }

// startRestart starts one attempt to restart the log at the tier's end, unless one is in progress.
// Afterwards the replica resumes its role, which starts another attempt if necessary. p.mu is held.
func (p *Partition) startRestart() {
	if p.isRestarting() {
		return
	}
	ctx, cancel := context.WithCancel(p.manager.ctx)
	p.tiering.restart.cancel = cancel
	t, node := p.tier, p.manager.cfg.Tiers
	p.manager.spawn(func() {
		defer cancel()
		snapshot, err := []byte(nil), errNoStore
		if node != nil {
			snapshot, err = node.Producers(ctx, p.tierPartition(), t)
		}
		if err == nil {
			err = p.finishRestart(ctx, t, snapshot)
		}
		if err != nil && pause.For(ctx, restartBackoff) {
			p.failRestart(ctx, t, err)
		}
	})
}

// finishRestart restarts the log at the end of t, unless that has become unnecessary.
func (p *Partition) finishRestart(ctx context.Context, t metadata.Tier, snapshot []byte) error {
	p.mu.Lock()
	defer p.unlock()
	if ctx.Err() != nil {
		return nil // the role has changed
	}
	// A follower can start at an earlier end and fetch the rest. Insisting on the latest one could
	// make it chase the uploads forever.
	if !p.tier.Empty() && (t.End == p.tier.End || t.End < p.tier.End && p.log.EndOffset() <= t.End) {
		if err := p.restartLog(t.End, snapshot); err != nil {
			return err
		}
	}
	p.resumeAfterRestart(nil)
	return nil
}

// failRestart ends an attempt that failed with err.
func (p *Partition) failRestart(ctx context.Context, t metadata.Tier, err error) {
	p.mu.Lock()
	defer p.unlock()
	if ctx.Err() != nil {
		return
	}
	failure := p.tiering.restart.failure
	// The manifest of an outdated Tier may have been deleted.
	if t.Version == p.tier.Version && !errors.Is(err, errSettingAside) {
		if failure == nil {
			p.manager.cfg.Logger.Warn("starting the log at the end of the tiered records failed", "partition", p.String(), "offset", t.End, "error", err)
		}
		failure = fmt.Errorf("start the log at offset %d, where the tiered records end: %w", t.End, err)
	}
	if failure != nil && p.tiering.restart.delaysLeadership && len(p.registration.ISR) > 1 {
		p.YieldLeadership() // another replica may not need the store
	}
	p.resumeAfterRestart(failure)
}

// resumeAfterRestart continues the replica's role after an attempt. p.mu is held.
func (p *Partition) resumeAfterRestart(failure error) {
	r := &p.tiering.restart
	r.cancel, r.failure = nil, failure
	if r.delaysLeadership {
		p.assumeRole(p.registration)
		p.reconcileTier(p.tier)
	} else {
		p.manager.fetchers.assign(p, p.leaderID)
	}
}

// restartLog replaces the log by an empty one that starts at the given offset. p.mu is held.
func (p *Partition) restartLog(at int64, snapshot []byte) error {
	if p.contradictsTier() {
		// The log diverges from the tier in this epoch at the latest.
		_, from := p.log.EpochEndOffset(p.log.EpochAt(at-1) - 1)
		if err := p.setAsideBefore(from); err != nil {
			return err
		}
	}
	if err := p.verifyRestart(at); !p.require(err) {
		return err
	}
	p.manager.cfg.Logger.Info("starting the log at the end of the tiered records", "partition", p.String(), "offset", at, "logEndOffset", p.log.EndOffset())
	p.wakeAll()
	err := p.log.RestartWithProducers(at, snapshot)
	// The log may have been emptied even if that failed.
	start, end, _ := p.log.Bounds()
	p.truncateFuture(0)
	p.setHighWatermark(min(max(p.highWatermark, start), end))
	p.firstDirty, p.audit.last.highWatermark = 0, p.highWatermark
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
