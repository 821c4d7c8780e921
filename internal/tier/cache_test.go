package tier

import (
	"context"
	"testing"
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
