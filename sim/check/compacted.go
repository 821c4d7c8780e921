package check

import (
	"fmt"
	"strings"

	"odradek/linearizability/history"
	"odradek/sim/clock"
	"odradek/sim/disksim"
)

// uncompacted reports a compacted log that is dirtier than its topic allows, for longer than a compaction takes. How far it was compacted is judged by
// its keys: in what is compacted, no two segments have the same.
func (c *Cluster) uncompacted(now clock.Time, node string, d *disksim.Disk, dir string, p history.Partition) error {
	policy, ok := c.Plan.Cleans(p.Topic)
	if _, shrinks := c.Plan.Retains(p.Topic); !ok || shrinks { // what retention has just deleted was clean, and the rest is dirtier by that
		return nil
	}
	segments, err := readSegments(d, dir)
	if err != nil || len(segments) < 3 {
		return err // the last one is written to
	}
	patience := policy.Lag + policy.Backoff + c.TransactionMax() + compactionTime
	owner := map[string]string{} // the segments by their keys
	size, dirty, first := 0, 0, ""
	for i, s := range segments[:len(segments)-1] {
		_, closer, _, _ := cut(segments[i+1].content) // a segment can't be compacted before this batch has begun the next
		if newest := newestRecord(s.content); newest < 0 || now.Sub(0)-max(newest, newestRecord(closer)) < patience {
			break
		}
		in, err := readContents(s.content)
		if err != nil {
			return fmt.Errorf("%s/%s: %w", dir, s.name, err)
		}
		for _, key := range in.order {
			if before := owner[key]; before != "" && first == "" {
				first = fmt.Sprintf("%s has key %q, which %s has too", s.name, key, before)
			}
			owner[key] = s.name
		}
		size += len(s.content)
		if first != "" {
			dirty += len(s.content)
		}
	}
	if 1000*dirty > policy.Dirty*size {
		c.violate(now, "not-compacted", fmt.Sprintf("%s has not compacted %s: %s; %d of %d bytes are dirty, and min.cleanable.dirty.ratio is %d/1000",
			node, dir[strings.LastIndexByte(dir, '/')+1:], first, dirty, size, policy.Dirty))
	}
	return nil
}
