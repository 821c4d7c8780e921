package tier

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestReadAheadDelaysNoOtherDownload(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		for _, test := range []struct {
			name    string
			prepare func(*cache[int])
			starts  bool
		}{
			{"an idle cache", func(*cache[int]) {}, true},
			{"a small cache", func(c *cache[int]) { c.capacity = 5000 }, false},
			{"a download that waits for memory", func(c *cache[int]) { c.admission <- struct{}{} }, false},
			{"all readers busy", func(c *cache[int]) { c.queued = cap(f.node.readers) }, false},
		} {
			c := newCache[int](f.node, 1<<20)
			test.prepare(c)
			d := download[int]{size: 1000, load: func(context.Context) (int, int64, error) { return 0, 1000, nil }}
			if c.prefetch(d); c.contains(d.key) != test.starts {
				t.Errorf("with %s, read-ahead started = %t, want %t", test.name, !test.starts, test.starts)
			}
		}
	})
}

func TestQueuedDownloadIsHeldOnlyForRemainingReader(t *testing.T) {
	entry := func(position int64) download[int] {
		return download[int]{key: cacheKey{position: position}, size: 1000, load: func(context.Context) (int, int64, error) { return 0, 1000, nil }}
	}
	for _, test := range []struct {
		name   string
		reader func(*cache[int], *Pending)
		want   time.Duration
	}{
		{"has left", func(*cache[int], *Pending) {}, holdTime},
		{"has stopped watching", func(_ *cache[int], p *Pending) { p.AfterFunc(func() {})() }, holdTime},
		{"watches", func(_ *cache[int], p *Pending) { p.AfterFunc(func() {}) }, 2 * holdTime},
		{"waits", func(c *cache[int], p *Pending) { _ = p.Wait(c.node.ctx) }, 2 * holdTime},
		{"polls", func(c *cache[int], _ *Pending) {
			time.Sleep(holdTime / 2)
			_, _ = c.get(entry(1))
		}, holdTime + holdTime/2},
	} {
		withFixture(t, nil, func(t *testing.T, f *fixture) {
			c, start := newCache[int](f.node, 1500), time.Now()
			enqueue := func(position int64) *Pending {
				_, err := c.get(entry(position))
				synctest.Wait()
				pending, _ := errors.AsType[*Pending](err)
				return pending
			}
			enqueue(0)
			go test.reader(c, enqueue(1))
			if err := enqueue(2).Wait(t.Context()); err != nil || time.Since(start) != test.want {
				t.Errorf("behind a reader that %s, a download took %v with the error %v, want %v", test.name, time.Since(start), err, test.want)
			}
		})
	}
}
