package replica

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"odradek/broker/base/aging"
	"odradek/broker/commitlog"
	"odradek/broker/commitlog/cleaner"
	"odradek/broker/env"
	"odradek/broker/protocol/problem"
	"odradek/broker/record"
)

// compactor compacts one replica's log.
type compactor struct {
	*replicaState
	tiering interface {
		updateStable()
		cleanableEnd() int64
		keepDeletesFrom() int64
	}
	// A log is not compacted during a move, because its copy would keep values whose tombstones it
	// may never get.
	mover interface{ isMoving() bool }

	firstDirty int64 // the first offset that has not been compacted
	// assumedClean is how far an earlier release may have compacted a log that has no purged offset.
	assumedClean int64
	running      bool // a worker has taken the log
	// retryAt is the earliest time for a round after a failed one. backoff is the last delay after
	// a read error, and 0 after a success.
	retryAt time.Time
	backoff time.Duration
	// rewriting is held while segments are rewritten or the log is replaced, and is acquired before
	// the partition's lock. cancel stops the rewrite; it is nil before the first.
	rewriting sync.Mutex
	cancel    func()
}

// dependsOnRecordsFrom reports whether compaction may have removed values before offset because of
// records at or after it. Only committed records in sealed segments supersede others. firstDirty alone
// does not cover a running round, a crash before its checkpoint, or a copy of a compacted log. c.mu is
// held.
func (c *compactor) dependsOnRecordsFrom(offset int64) bool {
	if offset <= c.log.StartOffset() {
		return false
	}
	segments := c.log.Segments()
	sealed := len(segments) > 0 && offset < segments[len(segments)-1].Base
	mayBeCommitted := offset < c.highWatermark || c.log.EpochAt(offset) < c.reusedEpochs()
	return offset < c.firstDirty || c.settings.Log.Compacted && sealed && mayBeCommitted
}

// repaired compacts a segment again, because its copy may come from a less compacted replica. It
// also forgets the last failure, which the damage may have caused. c.mu is held.
func (c *compactor) repaired(base int64) {
	c.truncated(base)
	c.retryAt, c.backoff = time.Time{}, 0
	c.recordOutcome(problem.CleanerFailed, nil)
}

// interrupt cancels the rewrite in progress. c.mu is held.
func (c *compactor) interrupt() {
	if c.cancel != nil {
		c.cancel()
	}
}

// suspend cancels the rewrite in progress, waits for it, and prevents others until resume is called.
func (c *compactor) suspend() (resume func()) {
	c.update(c.interrupt)
	c.rewriting.Lock()
	return c.rewriting.Unlock
}

// enable adds the log to the cleaner's scans if its topic is compacted. c.mu is held.
func (c *compactor) enable() {
	if c.settings.Log.Compacted {
		c.manager.cleaner.add(c)
	}
}

// plan plans a round of compaction. due reports whether it should run now.
func (c *compactor) plan(now time.Time) (plan cleaner.Plan, due bool) {
	c.tiering.updateStable()
	c.update(func() { plan, due = c.consider(now) })
	return plan, due
}

func (c *compactor) consider(now time.Time) (plan cleaner.Plan, due bool) {
	if !c.life.Online() || !c.settings.Log.Compacted {
		c.recordOutcome(problem.CleanerFailed, nil)
		c.manager.cleaner.remove(c)
		return plan, false
	}
	policy := c.settings.Retention.Compaction
	segments := c.log.Segments()
	policy.LagMsMin = max(policy.LagMsMin, c.commitsLagMs(segments, now))
	plan = cleaner.Consider(segments, c.firstDirty, c.log.StartOffset(), c.tiering.cleanableEnd(), policy, now.UnixMilli())
	plan.KeepDeletes, plan.KeepDeletesFrom = true, c.purgeableEnd(plan.FirstDirty, now)
	due = plan.Due(policy) && c.require(c.verifyCleanable(plan.End))
	if !due {
		c.recordOutcome(problem.CleanerFailed, nil) // retention may have deleted the cause
	}
	return plan, due && !c.running && !c.mover.isMoving() && !c.hasUnknownSegment() && !now.Before(c.retryAt)
}

func (c *compactor) begin() (ok bool) {
	c.update(func() {
		if ok = c.life.Online() && !c.running; ok {
			c.running = true
		}
	})
	return ok
}

// clean runs one round of compaction. The log is not deleted meanwhile.
func (c *compactor) clean(plan cleaner.Plan) {
	shared := &c.manager.cleaner
	c.rewriting.Lock()
	defer c.rewriting.Unlock()
	ctx, cancel := context.WithCancel(c.manager.ctx)
	defer cancel()
	var log *commitlog.Log
	var policy cleaner.Policy
	c.update(func() {
		if c.running = c.life.Online() && !c.mover.isMoving(); c.running {
			log, policy, c.cancel = c.log, c.settings.Retention.Compaction, cancel
			policy.SegmentBytes = c.settings.Log.SegmentBytes
		}
	})
	if log == nil {
		return
	}
	shared.mu.Lock()
	// This round runs even if compaction has just been disabled.
	cfg, threads := shared.cfg, max(shared.threads(), 1)
	shared.mu.Unlock()
	var result cleaner.Result
	err := c.beforePurge(nothingPurged)
	if err == nil {
		result, err = cleaner.Clean(ctx, log, plan, policy, cleaner.Options{
			MapBytes: cfg.DedupeBytes / int64(threads), LoadFactor: cfg.LoadFactor,
			BufferBytes: int(cfg.BufferBytes) / threads, Throttle: shared.throttle.wait, NowMs: time.Now().UnixMilli(),
			BeforePurge: c.beforePurge,
		})
	}
	c.update(func() { c.finish(log, plan, result, err, cfg.Backoff) })
}

// finish records the outcome of a round. After a failure, the next round waits for at least
// backoff. c.mu is held.
func (c *compactor) finish(log *commitlog.Log, plan cleaner.Plan, result cleaner.Result, err error, backoff time.Duration) {
	logger := c.manager.cfg.Logger
	c.running = false
	switch {
	case err == nil && result.NextDirty <= plan.FirstDirty:
		err = fmt.Errorf("%w: compaction made no progress between offsets %d and %d", record.ErrInvalid, plan.FirstDirty, plan.End)
	case err == nil:
		// The log may have been truncated during the round.
		c.firstDirty, c.backoff = min(result.NextDirty, c.log.EndOffset()), 0
		c.dataDir.cleanerCheckpoint.markDirty()
		c.recordOutcome(problem.CleanerFailed, nil)
		logger.Info("log compacted", "partition", c.String(), "to", c.firstDirty, "keys", result.Keys, "recordsGone", result.RecordsGone,
			"bytesBefore", result.BytesBefore, "bytesAfter", result.BytesAfter, "mapExhausted", result.MapExhausted)
		return
	case errors.Is(err, context.Canceled), errors.Is(err, commitlog.ErrClosed), errors.Is(err, commitlog.ErrChanged),
		errors.Is(err, commitlog.ErrOffsetOutOfRange):
		return
	}
	logger.Error("compacting log failed", "partition", c.String(), "error", err)
	c.recordOutcome(problem.CleanerFailed, err)
	if _, fatal := toKafkaError(err); fatal {
		c.failIfCurrent(log, err)
		return
	}
	// A full disk is temporary, but an immediate retry won't help. A read error may be permanent,
	// so a damaged log is retried with exponential backoff.
	if !env.Passes(err) {
		c.backoff = aging.CleanBackoffMax.Cap(max(2*c.backoff, backoff, cleanBackoffMin))
		backoff = c.backoff
	}
	c.retryAt = time.Now().Add(backoff)
}
