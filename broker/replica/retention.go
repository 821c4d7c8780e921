package replica

import (
	"errors"
	"fmt"
	"log/slog"
	"time"

	"odradek/broker/base/aging"
	"odradek/broker/commitlog"
	"odradek/broker/commitlog/cleaner"
	"odradek/broker/protocol/problem"
)

// TopicRetention holds a topic's retention and compaction settings, which the log does not apply
// itself.
type TopicRetention struct {
	// Delete is set if cleanup.policy includes delete. Old segments are then deleted according to
	// Limits, and clients may delete records.
	Delete bool
	Limits cleaner.Retention
	// Compaction is the policy for a compacted topic. commitlog.Config.Compacted determines whether
	// it applies.
	Compaction cleaner.Policy
}

// scheduleRetention schedules the next retention check.
func (m *Manager) scheduleRetention(after time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.closed {
		m.retention = time.AfterFunc(after, func() { m.spawn(m.runRetention) })
	}
}

// runRetention runs the periodic retention check and schedules the next.
func (m *Manager) runRetention() {
	aging.RetentionCheck.Reached()
	m.applyRetentionWhere(func(*Partition) bool { return true })
	for _, d := range m.dirs {
		d.putBackAside()
		d.expireTruncated(time.Now(), false)
		d.findDeletedLogs()
	}
	m.scheduleRetention(m.cfg.RetentionCheck)
}

// applyRetentionWhere applies retention to the matching partitions, one at a time.
func (m *Manager) applyRetentionWhere(match func(*Partition) bool) {
	m.retentionMu.Lock()
	defer m.retentionMu.Unlock()
	for _, p := range m.sortedPartitions() {
		if m.ctx.Err() != nil {
			return
		}
		if match(p) {
			p.runRetention()
		}
	}
}

// runRetention is like applyRetention, but only logs an error.
func (p *Partition) runRetention() {
	if err := p.applyRetention(time.Now()); err != nil {
		p.manager.cfg.Logger.Error("applying retention failed", "partition", p.String(), "error", err)
	}
}

func byName(a, b *Partition) int { return a.compare(&b.identity) }

// applyRetention advances the log start offset as retention requires, if this node is the leader.
// Followers adopt the leader's start offset instead. It then deletes the segments before the start.
// For a tiered partition, it applies only local retention.
func (p *Partition) applyRetention(now time.Time) error {
	var log *commitlog.Log
	var err error
	var plan startPlan
	p.update(func() {
		if p.life.Online() {
			plan = p.planStart(p.retainedStart(now))
		}
	})
	plan.prepare(func() {
		p.update(func() {
			if !p.life.Online() {
				return
			}
			if plan.log != nil {
				err = p.trimTo(min(plan.offset, p.retainedStart(now)))
			}
			p.tiering.putBackLeftover()
			// Call this for its side effect: it makes the log forget transactions that are fully
			// replicated. On a follower, no fetch triggers that.
			p.lastStableOffset()
			log = p.log
		})
	})
	if log == nil || err != nil {
		return err
	}
	dropped, err := log.DropHead()
	return p.updateErr(func() error {
		if dropped > 0 { // deleting a damaged segment may have advanced the last stable offset
			p.readers.wakeAll()
		}
		if !errors.Is(err, commitlog.ErrClosed) {
			p.recordOutcome(problem.RetentionFailed, err)
		}
		if err != nil {
			return p.storageError(err)
		}
		return nil
	})
}

// retainedStart returns the offset before which retention deletes the local records. p.mu is held.
func (p *Partition) retainedStart(now time.Time) int64 {
	switch {
	case p.lead == nil:
		return p.confirmedFollowerStart()
	case p.isTiered():
		return p.retainedLocalStart(now)
	case p.settings.Retention.Delete:
		return p.settings.Retention.Limits.NewStart(p.log.Segments(), p.log.StartOffset(), p.highWatermark, now.UnixMilli())
	}
	return 0
}

// trimTo advances the log start offset on behalf of retention. p.mu is held.
func (p *Partition) trimTo(start int64) error {
	before, kind := p.log.StartOffset(), "log"
	switch {
	case start <= before:
		return nil
	case p.lead == nil:
		return p.trimFollower(start)
	case p.isTiered():
		kind = "local"
		p.manager.cfg.Logger.Debug("deleting local records", "partition", p.String(), "from", before, "to", start)
	default:
		limiter := &p.manager.retentionLogs[int(p.topicID[0])%len(p.manager.retentionLogs)]
		limiter.Log(p.manager.cfg.Logger, slog.LevelInfo, "deleting records by retention", "partition", p.String(), "from", before, "to", start)
	}
	err := p.advanceStart(start)
	if err != nil {
		p.recordOutcome(problem.RetentionFailed, fmt.Errorf("advance the %s start offset to %d: %w", kind, start, err))
	}
	return err
}

// advanceStart durably advances the leader's log start offset, and wakes the followers' waiting
// fetches. p.mu is held.
func (p *Partition) advanceStart(offset int64) error {
	if err := p.verifyNewStart(offset); !p.require(err) {
		return err
	}
	if err := p.log.AdvanceStart(offset); err != nil {
		return p.storageError(err)
	}
	p.readers.wakeAll()
	p.releaseDeletions()
	return nil
}
