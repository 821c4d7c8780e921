package commitlog

import (
	"sync"
	"time"

	"odradek/internal/base/aging"
)

// checkpointLimits decide when a log gets a checkpoint. A log's tail is the part of its active segment
// after the last checkpoint. Sizes are in bytes.
type checkpointLimits struct {
	tailMin  int64 // a shorter tail is cheaper to read than to checkpoint, and is not counted
	tailMax  int64 // of one log; bounds what a truncation replays
	totalMax int64 // of all tails; bounds what a recovery reads
}

// checkpointPause is the time between two checkpoints. Each takes nine fsyncs or more, so this bounds
// their cost with any number of partitions. If writes outpace them, the tails exceed their limits.
const checkpointPause = 50 * time.Millisecond

// Checkpointer moves the recovery points of the logs on one disk into their active segments, which
// bounds the time for a recovery and the memory for indexes. It works in the background on one log at
// a time, and prefers the longest tail. It needs no shutdown: closed logs leave it.
type Checkpointer struct {
	limits checkpointLimits

	mu      sync.Mutex
	tails   map[*Log]int64
	total   int64 // the sum of tails
	running bool  // a call of run is scheduled or in progress
}

// NewCheckpointer returns a Checkpointer for Options.Checkpointer.
func NewCheckpointer() *Checkpointer {
	tailMax := int64(aging.UncheckpointedBytesMax.Value())
	limits := checkpointLimits{tailMin: tailMax / 64, tailMax: tailMax, totalMax: 4 * tailMax}
	return &Checkpointer{limits: limits, tails: map[*Log]int64{}}
}

// reportTail reports the size of the log's tail if it has changed enough. The caller holds writer.
func (l *Log) reportTail() {
	c, s := l.checkpointer, l.active()
	if c == nil {
		return
	}
	tail := (s.size - s.checkpointedSize) / c.limits.tailMin * c.limits.tailMin
	if l.closed {
		tail = 0
	}
	if tail != l.reportedTail {
		l.reportedTail = tail
		c.update(l, tail)
	}
}

func (c *Checkpointer) update(l *Log, tail int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.total += tail - c.tails[l]
	c.tails[l] = tail
	if tail == 0 {
		delete(c.tails, l)
	}
	if !c.running && c.isDue(tail) {
		c.running = true
		go c.run()
	}
}

// isDue reports whether a log with this tail, or one with a longer tail, needs a checkpoint. c.mu is held.
func (c *Checkpointer) isDue(tail int64) bool {
	return tail >= c.limits.tailMax || c.total > c.limits.totalMax
}

func (c *Checkpointer) run() {
	l := c.takeDue()
	if l == nil {
		return
	}
	aging.UncheckpointedBytesMax.Reached()
	if err := l.checkpointActive(); err != nil {
		l.logger.Warn("writing a checkpoint of the active segment failed", "dir", l.dir, "error", err)
	}
	time.AfterFunc(checkpointPause, c.run)
}

// takeDue removes and returns the next log that needs a checkpoint, or nil. If that checkpoint fails,
// the log returns only once it has grown.
func (c *Checkpointer) takeDue() (longest *Log) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var most int64
	for l, tail := range c.tails {
		if tail > most || tail == most && l.dir < longest.dir {
			longest, most = l, tail
		}
	}
	c.running = c.isDue(most)
	if !c.running {
		return nil
	}
	c.total -= most
	delete(c.tails, longest)
	return longest
}
