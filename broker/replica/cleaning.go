package replica

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"odradek/broker/commitlog"
	"odradek/broker/commitlog/cleaner"
	"odradek/broker/config"
	"odradek/broker/env"
	"odradek/broker/record"
	"odradek/internal/problem"
)

// cleanerFile remembers, in Kafka's format, how far logs are clean.
const cleanerFile = "cleaner-offset-checkpoint"

// cleanPauseMin and cleanPauseMax bound the pause after a round that could not read its log. The pause doubles with each such round in a row.
const cleanPauseMin, cleanPauseMax = 100 * time.Millisecond, time.Hour

// cleaning compacts the logs of compacted topics, the dirtiest first. Every replica cleans its own log. While there is no such
// topic, no timer runs.
type cleaning struct {
	manager  *Manager
	throttle throttle

	mu  sync.Mutex
	cfg config.Cleaner
	// loaded holds what the file said of partitions that were not opened yet.
	loaded  map[partitionName]int64
	timer   *time.Timer // nil while none is armed
	workers int
	stopped bool

	writing sync.Mutex // of the file
}

// load reads a directory's file.
func (c *cleaning) load(d *logDir) error {
	loaded, err := readCheckpoint(c.manager.cfg.Disk, d.path+"/"+cleanerFile)
	if c.loaded == nil {
		c.loaded = make(map[partitionName]int64)
	}
	maps.Copy(c.loaded, loaded)
	return err
}

// take returns how far a log is clean, by the file, and forgets it: from now on the partition knows.
func (c *cleaning) take(name partitionName) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	offset := c.loaded[name]
	delete(c.loaded, name)
	return offset
}

// write writes a directory's file.
func (c *cleaning) write(d *logDir) error {
	c.writing.Lock()
	defer c.writing.Unlock()
	c.mu.Lock()
	offsets := maps.Clone(c.loaded) // whoever has not been opened yet may be of this directory
	c.mu.Unlock()
	for _, p := range c.manager.Partitions() {
		p.mu.Lock()
		if p.log != nil && p.home == d && p.firstDirty > 0 {
			offsets[partitionName{p.topic, p.index}] = p.firstDirty
		}
		p.mu.Unlock()
	}
	return env.WriteFileAtomic(c.manager.cfg.Disk, d.path+"/"+cleanerFile, formatCheckpoint(offsets))
}

// save is write for callers that can continue without the file.
func (c *cleaning) save(d *logDir) {
	if err := c.write(d); err != nil {
		c.manager.cfg.Logger.Warn("writing the cleaner checkpoint failed", "error", err)
	}
}

// arm has the logs looked at in a while, unless that is so already.
func (c *cleaning) arm() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.timer == nil && c.workers == 0 && !c.stopped && c.threads() > 0 {
		c.timer = time.AfterFunc(max(c.cfg.Backoff, time.Millisecond), c.begin) // 0 would keep it looking all the time
	}
}

// threads is how many logs may be cleaned at a time. c.mu is held.
func (c *cleaning) threads() int {
	if !c.cfg.Enabled {
		return 0
	}
	return int(c.cfg.Threads)
}

// disabledBy returns the setting that disables compaction, or "" if it is enabled.
func (c *cleaning) disabledBy() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case !c.cfg.Enabled:
		return "log.cleaner.enable=false"
	case c.cfg.Threads == 0:
		return "log.cleaner.threads=0"
	}
	return ""
}

func (c *cleaning) stop() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stopped = true
	if c.timer != nil {
		c.timer.Stop()
	}
}

// SetCompaction changes what compaction may use. Rounds in progress end with what they began with.
func (m *Manager) SetCompaction(cfg config.Cleaner) {
	c := &m.cleaning
	c.mu.Lock()
	c.cfg = cfg
	c.mu.Unlock()
	c.throttle.limit(cfg.BytesPerSecondMax)
	c.arm() // it may have been off; where nothing is to be compacted it looks once
}

// begin starts the workers.
func (c *cleaning) begin() {
	c.mu.Lock()
	c.timer = nil
	threads := c.threads() // none when it was turned off since the timer was set
	c.workers = threads
	c.mu.Unlock()
	for range threads {
		if !c.manager.spawn(c.work) {
			return
		}
	}
}

// work cleans logs while one is dirty enough.
func (c *cleaning) work() {
	again := false
	for c.manager.ctx.Err() == nil {
		p, plan, any := c.choose()
		again = again || any
		if p == nil {
			break
		}
		p.clean(plan)
	}
	c.mu.Lock()
	c.workers--
	last := c.workers == 0
	c.mu.Unlock()
	if last && again {
		c.arm()
	}
}

// choose takes the dirtiest log that is due; any says that there are compacted logs at all.
func (c *cleaning) choose() (chosen *Partition, best cleaner.Plan, any bool) {
	partitions := c.manager.Partitions()
	slices.SortFunc(partitions, byName)
	now := time.Now()
	for _, p := range partitions {
		plan, due, compacted := p.considerCleaning(now)
		any = any || compacted
		if due && (chosen == nil || plan.DirtyRatio() > best.DirtyRatio()) {
			chosen, best = p, plan
		}
	}
	if chosen == nil || !chosen.beginCleaning() {
		return nil, best, any
	}
	return chosen, best, any
}

// armCleaning has a compacted log looked at. p.mu is held.
func (p *Partition) armCleaning() {
	if p.settings.Log.Compacted {
		p.manager.cleaning.arm()
	}
}

// considerCleaning plans a round. due says that the log wants it.
func (p *Partition) considerCleaning(now time.Time) (plan cleaner.Plan, due, compacted bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.state != online || !p.settings.Log.Compacted {
		p.recordOutcome(problem.CleanerFailed, nil)
		return plan, false, false
	}
	policy := p.settings.Retention.Compaction
	plan = cleaner.Consider(p.log.Segments(), p.firstDirty, p.log.StartOffset(), p.lastStableOffset(), policy, now.UnixMilli())
	due = plan.Due(policy)
	if !due {
		p.recordOutcome(problem.CleanerFailed, nil) // retention may have deleted the cause
	}
	return plan, due && !p.cleaning && !now.Before(p.cleanAgain), true
}

func (p *Partition) beginCleaning() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.state != online || p.cleaning {
		return false
	}
	p.cleaning = true
	return true
}

// clean runs one round on the log. finish waits for it.
func (p *Partition) clean(plan cleaner.Plan) {
	c := &p.manager.cleaning
	p.cleanTurn.Lock()
	defer p.cleanTurn.Unlock()
	ctx, cancel := context.WithCancel(p.manager.ctx)
	defer cancel()
	p.mu.Lock()
	log, policy, gone := p.log, p.settings.Retention.Compaction, p.state != online
	policy.SegmentBytes = p.settings.Log.SegmentBytes
	p.stopCleaning = cancel
	p.cleaning = !gone
	p.mu.Unlock()
	if gone {
		return
	}
	c.mu.Lock()
	cfg, threads := c.cfg, max(c.threads(), 1) // this round goes on though cleaning was turned off
	c.mu.Unlock()
	result, err := cleaner.Clean(ctx, log, plan, policy, cleaner.Options{
		MapBytes: cfg.DedupeBytes / int64(threads), LoadFactor: cfg.LoadFactor,
		BufferBytes: int(cfg.BufferBytes) / threads, Throttle: c.throttle.wait, NowMs: time.Now().UnixMilli(),
	})
	p.cleaned(log, plan, result, err, cfg.Backoff)
	if err == nil && result.NextDirty > plan.FirstDirty {
		c.save(p.home)
	}
}

// cleaned follows up on a round. When it failed, the next is to wait for backoff.
func (p *Partition) cleaned(log *commitlog.Log, plan cleaner.Plan, result cleaner.Result, err error, backoff time.Duration) {
	logger := p.manager.cfg.Logger
	p.mu.Lock()
	defer p.unlock()
	p.cleaning = false
	switch {
	case err == nil && result.NextDirty <= plan.FirstDirty:
		err = fmt.Errorf("%w: nothing in %d to %d could be cleaned", record.ErrInvalid, plan.FirstDirty, plan.End)
	case err == nil:
		// A truncation may have made less clean meanwhile.
		p.firstDirty, p.cleanPause = min(result.NextDirty, p.log.EndOffset()), 0
		p.recordOutcome(problem.CleanerFailed, nil)
		logger.Info("log compacted", "partition", p.String(), "to", p.firstDirty, "keys", result.Keys, "recordsGone", result.RecordsGone,
			"bytesBefore", result.BytesBefore, "bytesAfter", result.BytesAfter, "mapExhausted", result.MapExhausted)
		return
	case errors.Is(err, context.Canceled), errors.Is(err, commitlog.ErrClosed), errors.Is(err, commitlog.ErrChanged),
		errors.Is(err, commitlog.ErrOffsetOutOfRange):
		return
	}
	logger.Error("compacting log failed", "partition", p.String(), "error", err)
	p.recordOutcome(problem.CleanerFailed, err)
	if _, fatal := answerFor(err); fatal {
		p.failedLog(log, err)
		return
	}
	// A full disk passes, though not by being asked again at once. A read that fails may pass or not: a damaged log is tried less and less often.
	if !env.Passes(err) {
		p.cleanPause = min(max(2*p.cleanPause, backoff, cleanPauseMin), cleanPauseMax)
		backoff = p.cleanPause
	}
	p.cleanAgain = time.Now().Add(backoff)
}
