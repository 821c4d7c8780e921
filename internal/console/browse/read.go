package browse

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/internal/base/pause"
	"odradek/internal/protocol/fetchrpc"
)

// These limits on fetch requests protect the memory of the node that serves the console.
const (
	// responseMax is the size limit of a fetch response. A single larger batch is still returned
	// whole.
	responseMax = 4 << 20
	// partitionMax is the size limit per partition.
	partitionMax = 1 << 20
	// partitionsMax is the maximum number of partitions in a fetch request.
	partitionsMax = 1000
)

const (
	// liveMaxWait is how long a leader delays its response if there are no new records.
	liveMaxWait = 500 * time.Millisecond
	// leaderMax is how long a partition may be leaderless before reading fails, and leaderPause is
	// the interval between metadata requests until then.
	leaderMax   = 10 * time.Second
	leaderPause = 250 * time.Millisecond
	// idleMax is the number of consecutive fetch responses that may contain data without advancing
	// any of the wanted ranges. After that, the remaining ranges count as read.
	idleMax = 3
)

// errMoved means that the leader of a partition has changed.
var errMoved = errors.New("the partition's leader has changed")

// read calls visit with the batches of the ranges, from one goroutine and in order within each
// partition. It stops at the first error from visit, and returns it.
func (t *Topic) read(ctx context.Context, of Ranges, visit func(batch) error) error {
	return t.fetch(ctx, of, 0, visit)
}

// follow calls visit with newly produced batches until ctx is done.
func (t *Topic) follow(ctx context.Context, visit func(batch) error) error {
	ends, err := t.readableRanges(ctx)
	if err != nil {
		return err
	}
	upcoming := Ranges{}
	for index := range t.leaders {
		upcoming[index] = Range{0, math.MaxInt64} // An empty partition is read from its first record.
	}
	for index, each := range ends {
		upcoming[index] = Range{each.To, math.MaxInt64}
	}
	return t.fetch(ctx, upcoming, liveMaxWait, visit)
}

// fetch reads from all leaders concurrently, and refreshes the metadata when a leader changes.
func (t *Topic) fetch(ctx context.Context, of Ranges, wait time.Duration, visit func(batch) error) error {
	left := &remaining{ranges: maps.Clone(of)}
	for lost := (time.Time{}); ; {
		before := left.count()
		err := t.fetchFromLeaders(ctx, left, wait, visit)
		if !errors.Is(err, errMoved) {
			return err
		}
		if lost.IsZero() || left.count() != before {
			lost = time.Now()
		}
		if time.Since(lost) > leaderMax {
			return err
		}
		pause.For(ctx, leaderPause)
		if err := t.locate(ctx, slices.Collect(maps.Keys(t.leaders))); err != nil {
			return err
		}
	}
}

func (t *Topic) fetchFromLeaders(ctx context.Context, left *remaining, wait time.Duration, visit func(batch) error) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	byLeader := map[int32][]int32{}
	for index := range left.ranges {
		leader := t.leaders[index]
		if leader < 0 {
			return fmt.Errorf("%s-%d: %w: %w", t.name, index, errMoved, kerr.LeaderNotAvailable)
		}
		byLeader[leader] = append(byLeader[leader], index)
	}
	batches := make(chan batch)
	var reading sync.WaitGroup
	for leader, partitions := range byLeader {
		slices.Sort(partitions)
		for part := range slices.Chunk(partitions, partitionsMax) {
			reading.Go(func() {
				f := fetcher{topic: t, leader: leader, partitions: slices.Clone(part), left: left, wait: wait, batches: batches}
				if err := f.run(ctx); err != nil {
					stop(err)
				}
			})
		}
	}
	go func() { reading.Wait(); close(batches) }()
	for b := range batches {
		if err := visit(b); err != nil {
			stop(err)
			for range batches { // Drain the channel until all fetchers have stopped.
			}
		}
	}
	return context.Cause(ctx)
}

// remaining holds the unread ranges, which several fetchers advance concurrently.
type remaining struct {
	mu     sync.Mutex
	ranges Ranges
}

func (r *remaining) of(index int32) Range {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.ranges[index]
}

// advance records that a partition was read up to next, and reports whether any of its range
// remains.
func (r *remaining) advance(index int32, next int64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	each := r.ranges[index]
	each.From = next
	r.ranges[index] = each
	if each.From >= each.To {
		delete(r.ranges, index)
	}
	return each.From < each.To
}

func (r *remaining) count() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.ranges.Count()
}

// fetcher reads partitions from one leader.
type fetcher struct {
	topic      *Topic
	leader     int32
	partitions []int32 // those with unread offsets
	left       *remaining
	wait       time.Duration // how long to wait for new records; 0 reads only existing ones
	batches    chan<- batch
	idle       int // consecutive responses without progress
}

func (f *fetcher) run(ctx context.Context) error {
	for len(f.partitions) > 0 {
		resp, err := f.topic.client.Broker(int(f.leader)).RetriableRequest(ctx, f.request())
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return fmt.Errorf("node %d: %w: %w", f.leader, errMoved, err)
		}
		response := resp.(*kmsg.FetchResponse)
		if err := kerr.ErrorForCode(response.ErrorCode); err != nil {
			return err
		}
		if err := f.deliver(ctx, response); err != nil {
			return err
		}
	}
	return nil
}

func (f *fetcher) request() *kmsg.FetchRequest {
	var from []fetchrpc.From
	for _, index := range f.partitions {
		from = append(from, fetchrpc.From{Topic: f.topic.name, TopicID: f.topic.id, Partition: index, Offset: f.left.of(index).From, MaxBytes: partitionMax})
	}
	req := fetchrpc.Request(f.wait, from...)
	req.MaxBytes = responseMax
	return req
}

// deliver sends the batches of a fetch response to f.batches. It moves the partitions that returned
// records to the end of the next request, so that the others are not starved if a response is too
// small for all of them.
func (f *fetcher) deliver(ctx context.Context, response *kmsg.FetchResponse) error {
	var served, unserved []int32
	f.idle++
	for i := range response.Topics {
		for j := range response.Topics[i].Partitions {
			p := &response.Topics[i].Partitions[j]
			b, next, err := f.decode(p)
			if err != nil {
				return err
			}
			if b.offsets > 0 {
				f.idle = 0
				select {
				case f.batches <- b:
				case <-ctx.Done():
					// The partition's range was not advanced, so the next read fetches this batch
					// again.
					return nil
				}
			}
			switch more := f.left.advance(p.Partition, next); {
			case more && b.offsets > 0:
				served = append(served, p.Partition)
			case more:
				unserved = append(unserved, p.Partition)
			}
		}
	}
	f.partitions = append(unserved, served...)
	switch {
	case f.idle > 0 && f.wait > 0:
		select {
		case f.batches <- batch{}: // This lets Follow flush the rows that it has collected.
		case <-ctx.Done():
		}
	case f.idle > idleMax, f.idle > 0 && isEmpty(response):
		// A leader always returns data for the first partition that has any. Since none was
		// returned, compaction has removed the last records of the remaining ranges.
		f.partitions = nil
	}
	return nil
}

func isEmpty(response *kmsg.FetchResponse) bool {
	for _, topic := range response.Topics {
		for _, p := range topic.Partitions {
			if len(p.RecordBatches) > 0 {
				return false
			}
		}
	}
	return true
}

// decode returns the batches of a partition, and the offset of the next fetch.
func (f *fetcher) decode(p *kmsg.FetchResponseTopicPartition) (b batch, next int64, err error) {
	wanted := f.left.of(p.Partition)
	switch err := kerr.ErrorForCode(fetchrpc.ErrorCode(p)); {
	case errors.Is(err, kerr.OffsetOutOfRange) && wanted.From < p.LogStartOffset:
		// Retention has deleted the records.
		return b, p.LogStartOffset, nil
	case errors.Is(err, kerr.OffsetOutOfRange):
		return b, wanted.To, nil
	case kerr.IsRetriable(err):
		return b, 0, fmt.Errorf("%s-%d: %w: %w", f.topic.name, p.Partition, errMoved, err)
	case err != nil:
		return b, 0, fmt.Errorf("%s-%d: %w", f.topic.name, p.Partition, err)
	}
	b = batch{topic: f.topic.name, partition: p.Partition, wanted: wanted, bytes: len(p.RecordBatches)}
	if next, err = b.split(p.RecordBatches); err != nil {
		return batch{}, 0, fmt.Errorf("%s-%d: %w", f.topic.name, p.Partition, err)
	}
	b.offsets = min(next, wanted.To) - wanted.From
	return b, next, nil
}
