package replica

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"odradek/broker/base/aging"
	"odradek/broker/commitlog"
	"odradek/broker/config"
	"odradek/broker/protocol/problem"
)

const (
	// scrubStartDelay delays the first scrub, so that it does not compete with a node that is
	// catching up after its start.
	scrubStartDelay = 5 * time.Second
	// scrubStepBytes is the number of bytes that are verified between two waits for the rate limit.
	// Each segment is charged at least this much, which bounds the cost of opening many small
	// files.
	scrubStepBytes = 64 << 10
	// scrubBatchBytes is the minimum size that a batch is charged against the rate limit. The CPU
	// time for tiny batches depends on their number rather than their size.
	scrubBatchBytes = 512
	// scrubSaveInterval is the longest time between two checkpoints of a pass in progress.
	scrubSaveInterval = 10 * time.Second
	// scrubAttempts is how many times an unreadable segment is tried in one pass, scrubRetryPause
	// apart.
	scrubAttempts, scrubRetryPause = 3, time.Second
)

// scrubSettings is the configuration that the scrubbers of all directories and the repairs share.
type scrubSettings struct {
	throttle throttle

	mu      sync.Mutex
	cfg     config.Scrub
	changed chan struct{} // closed when cfg changes
}

// get returns the configuration, and a channel that is closed when it changes.
func (s *scrubSettings) get() (config.Scrub, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.cfg, s.changed
}

// set replaces the configuration and returns the previous one.
func (s *scrubSettings) set(cfg config.Scrub) (previous config.Scrub) {
	s.throttle.setLimit(float64(cfg.BytesPerSecondMax))
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.changed != nil {
		close(s.changed)
	}
	previous, s.cfg, s.changed = s.cfg, cfg, make(chan struct{})
	return previous
}

// SetScrub changes the configuration of scrub and repair. It takes effect immediately.
func (m *Manager) SetScrub(cfg config.Scrub) {
	if previous := m.scrub.set(cfg); !slices.Equal(previous.Discard, cfg.Discard) {
		for _, p := range m.damagedPartitions() {
			p.repairer.schedule()
		}
	}
}

// scrubCounters count the work of scrub and repair.
type scrubCounters struct{ bytes, passes, repaired, discarded, indexes atomic.Int64 }

// ScrubTotals is the work of scrub and repair since the node started.
type ScrubTotals struct {
	Bytes            int64 // verified by the scrub
	Passes           int64 // completed, over one data directory each
	RepairedSegments int64
	DiscardedOffsets int64 // by log.repair.discard
	RebuiltIndexes   int64 // index files rebuilt by the scrub
}

// ScrubTotals returns the work of scrub and repair since the node started.
func (m *Manager) ScrubTotals() ScrubTotals {
	c := &m.scrubbed
	return ScrubTotals{c.bytes.Load(), c.passes.Load(), c.repaired.Load(), c.discarded.Load(), c.indexes.Load()}
}

// scrubber verifies the segments of one data directory. Each pass visits the directory's
// partitions in name order. The position within the pass is checkpointed, so that all data is
// covered even if the node restarts before a pass can finish.
type scrubber struct {
	dataDir    *logDir
	checkpoint scrubCheckpoint
}

// run scrubs until the manager closes.
func (s *scrubber) run() {
	m := s.dataDir.manager
	select {
	case <-m.ready:
	case <-m.ctx.Done():
		return
	}
	s.checkpoint.restore()
	defer s.checkpoint.save()
	ready := time.Now()
	if !s.await(func(cfg config.Scrub) time.Time { return ready.Add(min(scrubStartDelay, cfg.Interval)) }) {
		return
	}
	for s.dataDir.failed() == nil {
		started := time.Now()
		if !s.pass() || !s.await(func(cfg config.Scrub) time.Time { return started.Add(cfg.Interval) }) {
			return
		}
		aging.Scrub.Reached()
	}
}

// await waits until the scrub is enabled and the time that due returns has been reached. It returns
// false if the manager closes first.
func (s *scrubber) await(due func(config.Scrub) time.Time) bool {
	m := s.dataDir.manager
	for m.ctx.Err() == nil {
		cfg, changed := m.scrub.get()
		var timeout <-chan time.Time
		if wait := time.Until(due(cfg)); cfg.Enabled && wait <= 0 {
			return true
		} else if cfg.Enabled {
			timeout = time.After(wait)
		}
		select {
		case <-timeout:
		case <-changed:
		case <-m.ctx.Done():
		}
	}
	return false
}

// pause waits for the given time, and for as long as the scrub is disabled.
func (s *scrubber) pause(d time.Duration) bool {
	until := time.Now().Add(d)
	return s.await(func(config.Scrub) time.Time { return until })
}

// pass scrubs the partitions, starting at the checkpointed position. It returns false if the
// manager closes first.
func (s *scrubber) pass() bool {
	m, resume := s.dataDir.manager, s.checkpoint.position()
	for _, p := range m.sortedPartitions() {
		from := int64(0)
		switch order := cmp.Or(strings.Compare(p.topic, resume.topic), cmp.Compare(p.index, resume.index)); {
		case order < 0 || p.currentDataDir() != s.dataDir:
			continue
		case order == 0:
			from = resume.offset
		}
		if s.scrubPartition(p, from); m.ctx.Err() != nil {
			return false
		}
	}
	s.checkpoint.advance(logPosition{})
	s.checkpoint.save()
	m.scrubbed.passes.Add(1)
	return true
}

// scrubPartition scrubs a replica from an offset to its current log end. A segment that can't be
// read is skipped and reported.
func (s *scrubber) scrubPartition(p *Partition, from int64) {
	m, log := s.dataDir.manager, p.Log()
	if log == nil {
		return
	}
	var failure error
	for end, attempt := log.EndOffset(), 1; from < end; {
		next, err := s.scrubSegment(p, log, from)
		if p.failOnViolation(log, err) || errors.Is(err, commitlog.ErrClosed) || m.ctx.Err() != nil {
			return
		}
		if errors.Is(err, commitlog.ErrTruncating) {
			s.pause(scrubRetryPause)
			continue
		}
		if err != nil && !errors.Is(err, errScrubDisabled) && attempt == scrubAttempts {
			m.cfg.Logger.Error("scrubbing a segment failed", "partition", p.String(), "error", err)
			failure, err = err, nil
		}
		switch {
		case errors.Is(err, errScrubDisabled):
			s.pause(0)
		case err != nil:
			attempt++
			s.pause(scrubRetryPause)
		case next == from:
			from = end // the rest was truncated or deleted
		default:
			from, attempt = next, 1
		}
	}
	p.update(func() { p.recordOutcome(problem.ScrubFailed, failure) })
}

// errScrubDisabled interrupts the scrub of a segment, so that its file is not held open meanwhile.
var errScrubDisabled = errors.New("the scrub is disabled")

// scrubSegment is commitlog.Log.Scrub at the configured rate.
func (s *scrubber) scrubSegment(p *Partition, log *commitlog.Log, from int64) (next int64, err error) {
	m := s.dataDir.manager
	verified, cost := 0, 0 // in bytes, since the last step
	step := func(reached int64) error {
		m.scrubbed.bytes.Add(int64(verified))
		charge := max(cost, scrubStepBytes)
		verified, cost = 0, 0
		s.checkpoint.advance(logPosition{p.name(), reached})
		if cfg, _ := m.scrub.get(); !cfg.Enabled {
			return errScrubDisabled
		}
		return cmp.Or(m.scrub.throttle.wait(m.ctx, charge), m.ctx.Err())
	}
	next, rebuilt, err := log.Scrub(from, func(reached int64, bytes int) error {
		if verified, cost = verified+bytes, cost+max(bytes, scrubBatchBytes); cost < scrubStepBytes {
			return nil
		}
		return step(reached)
	})
	m.scrubbed.indexes.Add(int64(rebuilt))
	if err == nil && next > from {
		err = step(next)
	}
	return next, err
}
