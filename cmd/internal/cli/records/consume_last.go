package records

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"maps"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/browse"
)

// The last records of a partition can't be computed from its end offset, because markers, aborted
// transactions and compaction leave gaps. They are found by reading backward in growing chunks.
const (
	chunkGrowth = 4
	chunkMax    = 1 << 20 // offsets per partition
)

// backward yields chunks of the ranges, starting at their ends with size offsets each. A partition
// is left out once done reports true for it.
func backward(ranges browse.Ranges, size int64, done func(partition int32) bool) iter.Seq[browse.Ranges] {
	return func(yield func(browse.Ranges) bool) {
		for left := maps.Clone(ranges); ; size *= chunkGrowth {
			size = min(size, chunkMax)
			chunk := browse.Ranges{}
			for index, each := range left {
				if each.From < each.To && !done(index) {
					from := max(each.From, each.To-size)
					chunk[index], left[index] = browse.Range{From: from, To: each.To}, browse.Range{From: each.From, To: from}
				}
			}
			if len(chunk) == 0 || !yield(chunk) {
				return
			}
		}
	}
}

// scan visits the records that a consumer with the topic's isolation level receives.
func scan(ctx context.Context, topic *browse.Topic, ranges browse.Ranges, visit func(*kgo.Record) error) error {
	return topic.Scan(ctx, ranges, func(r *kgo.Record, outcome browse.Outcome) error {
		if topic.Stable && outcome == browse.Aborted {
			return nil
		}
		return visit(r)
	})
}

// tailOffsets returns the offset at which the last n records of each range start.
func tailOffsets(ctx context.Context, topic *browse.Topic, ranges browse.Ranges, n int64) (map[int32]int64, error) {
	starts, missing := map[int32]int64{}, map[int32]int64{}
	for index, each := range ranges {
		if starts[index] = each.From; each.To-each.From > n {
			missing[index] = n
		}
	}
	for chunk := range backward(ranges, n, func(index int32) bool { return missing[index] <= 0 }) {
		found := map[int32][]int64{}
		err := scan(ctx, topic, chunk, func(r *kgo.Record) error {
			found[r.Partition] = append(found[r.Partition], r.Offset)
			return nil
		})
		if err != nil {
			return nil, err
		}
		for index, offsets := range found {
			if missing[index] -= int64(len(offsets)); missing[index] <= 0 {
				starts[index] = offsets[-missing[index]]
			}
		}
	}
	return starts, nil
}

// candidate is a record that may be among the newest.
type candidate struct {
	*kgo.Record
	// timeMs is the record's timestamp, lowered to that of any later candidate of its partition.
	// Sorting by it preserves the order of each partition.
	timeMs int64
}

func (a candidate) compare(b candidate) int {
	return cmp.Or(cmp.Compare(a.timeMs, b.timeMs), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Offset, b.Offset))
}

// printLast implements --last.
func (c *consumer) printLast(ctx context.Context) (err error) {
	retriable := func(err error) bool { return errors.Is(err, errHeldBack) || remote.IsTransient(err) }
	if err := c.retrier.While(ctx, retriable, func() error { return c.checkStable(ctx) }); err != nil {
		return err
	}
	var newest []candidate
	for _, topic := range c.plan {
		if newest, err = c.addNewest(ctx, topic, newest); err != nil {
			return err
		}
	}
	for _, each := range newest {
		if c.isFull() {
			break
		}
		if err := c.print(each.Record); err != nil {
			return err
		}
	}
	return c.out.Flush()
}

// addNewest merges a topic's last matching records into newest, which is sorted and has at most
// --last elements.
func (c *consumer) addNewest(ctx context.Context, topic topicPlan, newest []candidate) ([]candidate, error) {
	n := c.span.last
	// By partition, these are the time of the earliest candidate, and the latest timestamp in the
	// last chunk. Older chunks are assumed to have no later one.
	floorMs, chunkMs := map[int32]int64{}, map[int32]int64{}
	for index := range topic.ranges {
		floorMs[index] = math.MaxInt64
	}
	done := func(index int32) bool {
		latest, known := chunkMs[index]
		return len(newest) == n && (floorMs[index] <= newest[0].timeMs || known && latest < newest[0].timeMs)
	}
	for chunk := range backward(topic.ranges, int64(max(n/max(len(topic.ranges), 1), 1)), done) {
		found := map[int32][]*kgo.Record{}
		for index := range chunk {
			delete(chunkMs, index)
		}
		err := scan(ctx, topic.Topic, chunk, func(r *kgo.Record) error {
			c.status.advance(1)
			chunkMs[r.Partition] = max(chunkMs[r.Partition], r.Timestamp.UnixMilli())
			matches, err := c.filter.matches(r)
			if matches {
				found[r.Partition] = lastOf(append(found[r.Partition], browse.Detach(r)), n)
			}
			return err
		})
		if err != nil {
			return nil, err
		}
		for index, records := range found {
			for _, r := range slices.Backward(records) {
				floorMs[index] = min(floorMs[index], r.Timestamp.UnixMilli())
				newest = append(newest, candidate{r, floorMs[index]})
			}
		}
		slices.SortFunc(newest, candidate.compare)
		newest = lastOf(newest, n)
	}
	return newest, nil
}

func lastOf[T any](all []T, n int) []T { return all[max(len(all)-n, 0):] }
