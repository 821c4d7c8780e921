package bench

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"odradek/bench/internal/pagecache"
)

// catchUp measures how long consumers that start late take to catch up with the producers.
type catchUp struct {
	mu          sync.Mutex
	startedAt   time.Time // when the consumers started; zero before that
	backlog     int64     // records written before the consumers started
	previousDue int64     // records available to read at the previous sample
	caughtUpAt  time.Time // when the consumers caught up; zero before that
}

// consumeConcurrently consumes while the producers write. It closes ready when the producers may
// start, which is normally once the consumers are connected. If the workload specifies a backlog, it
// closes ready immediately, and starts the consumers BacklogSeconds after the producers.
func (r *run) consumeConcurrently(ctx context.Context, ready chan<- struct{}, written <-chan struct{}) error {
	if r.BacklogSeconds == 0 {
		return r.consume(ctx, func() error { close(ready); return nil }, written)
	}
	close(ready)
	select {
	case <-r.producing:
	case <-ctx.Done():
	}
	if !sleepUntil(ctx, time.Now().Add(duration(r.BacklogSeconds))) {
		return context.Cause(ctx)
	}
	if err := r.evictBacklog(); err != nil {
		return err
	}
	return r.consume(ctx, func() error {
		backlog, _ := r.produced.counts()
		r.catchUp.start(backlog, backlog*int64(r.readers()), time.Now())
		return nil
	}, written)
}

// evictBacklog implements Workload.ColdBacklog.
func (r *run) evictBacklog() error {
	if !r.ColdBacklog {
		return nil
	}
	if err := evictTopics(r.DataDirs, r.topics); err != nil {
		return fmt.Errorf("evict the backlog: %w", err)
	}
	close(r.evicted)
	return nil
}

// evictTopics removes the topics' segments below dirs from the page cache, and no other files.
func evictTopics(dirs, topics []string) error {
	for _, dir := range dirs {
		found := false
		// The separator makes WalkDir follow dir if it is a symbolic link.
		err := filepath.WalkDir(dir+string(filepath.Separator), func(path string, _ fs.DirEntry, err error) error {
			inTopic := func(topic string) bool { return strings.Contains(path, topic) }
			if err == nil && filepath.Ext(path) == ".log" && slices.ContainsFunc(topics, inTopic) {
				found, err = true, pagecache.Evict(path)
			}
			if errors.Is(err, fs.ErrNotExist) { // The broker deletes files meanwhile.
				return nil
			}
			return err
		})
		if err != nil {
			return err
		}
		if !found {
			return fmt.Errorf("%s has no segment of the workload's topics", dir)
		}
	}
	return nil
}

func (c *catchUp) start(backlog, due int64, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.startedAt, c.backlog, c.previousDue = now, backlog, due
}

// sample checks whether the consumers have caught up, and is called periodically. due is the number
// of records available to read, and read the number read so far. The consumers have caught up when
// they have read everything that was available at the previous sample.
func (c *catchUp) sample(due, read int64, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.startedAt.IsZero() || !c.caughtUpAt.IsZero() {
		return
	}
	if read >= c.previousDue {
		c.caughtUpAt = now
	}
	c.previousDue = due
}

// result returns the initial backlog in records, and the time that the consumers took to catch up.
// If no sample saw them catch up, the time is measured until ended, when they had read everything.
func (c *catchUp) result(ended time.Time) (backlog int64, seconds float64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.startedAt.IsZero() {
		return 0, 0
	}
	if c.caughtUpAt.IsZero() {
		c.caughtUpAt = ended
	}
	return c.backlog, c.caughtUpAt.Sub(c.startedAt).Seconds()
}
