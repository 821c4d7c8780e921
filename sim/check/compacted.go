package check

import (
	"fmt"
	"strings"

	"odradek/linearizability/history"
	"odradek/sim/clock"
	"odradek/sim/disksim"
)

// checkCompacted reports a compacted log that has exceeded its topic's dirty ratio for longer than
// a compaction takes. It infers the dirty part from the keys: that part starts at the first segment
// that repeats a key of an earlier segment.
func (c *Cluster) checkCompacted(now clock.Time, node string, d *disksim.Disk, dir string, p history.Partition) error {
	policy, ok := c.Plan.Cleans(p.Topic)
	// Retention deletes clean segments, which raises the dirty ratio of the rest.
	if _, shrinks := c.Plan.Retains(p.Topic); !ok || shrinks || c.Plan.TrimsLocally(p.Topic) {
		return nil
	}
	segments, err := readSegments(d, dir)
	if err != nil || len(segments) < 3 {
		return err // the last segment is still active
	}
	gracePeriod := policy.Lag + policy.Backoff + c.TransactionMax() + compactionTime
	owner := map[string]string{} // for each key, the segment that has it
	size, dirty, first := 0, 0, ""
	for i, s := range segments[:len(segments)-1] {
		// A segment becomes eligible for compaction only when it is rolled, which is when the first
		// batch of the next segment is written.
		_, closer, _, _ := splitBatch(segments[i+1].content)
		if newest := newestRecord(s.content); newest < 0 || now.Sub(0)-max(newest, newestRecord(closer)) < gracePeriod {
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
