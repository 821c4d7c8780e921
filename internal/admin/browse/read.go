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
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/pause"
	"odradek/broker/protocol/fetchrpc"
	"odradek/broker/protocol/recordsize"
	"odradek/broker/record"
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
	// downloadWaitsMax is how many times in a row a fetch waits liveMaxWait for tiered records.
	downloadWaitsMax = 120
)

// errMoved means that the leader of a partition has changed.
var errMoved = errors.New("the partition's leader has changed")

// read calls visit with the batches of the ranges, from one goroutine and in order within each
// partition. It stops at the first error from visit, and returns it.
func (t *Topic) read(ctx context.Context, of Ranges, visit func(batch) error) error {
	return t.fetch(ctx, of, 0, visit)
}

// Scan calls visit with the records of the ranges, in order within each partition, until it returns
// an error. It is for commands, so the limits that protect a node's memory do not apply. visit must
// [Detach] a record to retain it.
func (t *Topic) Scan(ctx context.Context, of Ranges, visit func(*kgo.Record, Outcome) error) error {
	return t.read(ctx, of, func(b batch) error {
		b.unlimited = true
		return b.each(ctx, largeBatch, visit, func(offsets Range) error {
			return fmt.Errorf("%s-%d, offset %d: %w", t.name, b.partition, offsets.From, record.ErrTooLarge)
		})
	})
}

// follow calls visit with newly produced batches until ctx is done. The first batch is empty, and
// marks the point from which no record is missed.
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
	if err := visit(batch{}); err != nil {
		return err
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

// fetcher reads partitions from one leader. Its requests are read_committed, because only their
// responses list aborted transactions. Partitions that an open transaction holds back are read by a
// read_uncommitted request in between.
type fetcher struct {
	topic      *Topic
	leader     int32
	partitions []int32 // those with unread offsets
	unstable   []int32 // those for the next read_uncommitted request
	left       *remaining
	wait       time.Duration // how long to wait for new records; 0 reads only existing ones
	batches    chan<- batch
	idle       int  // consecutive responses without progress
	tiered     bool // requests wait for downloads from the object store
}

func (f *fetcher) run(ctx context.Context) error {
	for len(f.partitions)+len(f.unstable) > 0 {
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
		if response.ThrottleMillis > 0 && isEmpty(response) {
			continue // A quota is exceeded. The client delays the next request.
		}
		if err := f.deliver(ctx, response); err != nil {
			return err
		}
	}
	return nil
}

func (f *fetcher) request() *kmsg.FetchRequest {
	partitions, isolation := f.partitions, readCommitted
	if len(f.unstable) > 0 {
		partitions, isolation = f.unstable, readUncommitted
	}
	var from []fetchrpc.From
	for _, index := range partitions {
		from = append(from, fetchrpc.From{Topic: f.topic.name, TopicID: f.topic.id, Partition: index, Offset: f.left.of(index).From, MaxBytes: partitionMax})
	}
	wait := f.wait
	if f.tiered {
		wait = liveMaxWait
	}
	req := fetchrpc.Request(wait, from...)
	req.MaxBytes, req.IsolationLevel = responseMax, isolation
	return req
}

// deliver sends the batches of a fetch response to f.batches. It moves the partitions that returned
// records to the end of the next request, so that the others are not starved if a response is too
// small for all of them.
func (f *fetcher) deliver(ctx context.Context, response *kmsg.FetchResponse) error {
	var served, unserved, unstable []int32
	if len(f.unstable) > 0 {
		unserved = f.partitions
	}
	f.idle++
	for i := range response.Topics {
		for j := range response.Topics[i].Partitions {
			p := &response.Topics[i].Partitions[j]
			b, next, err := f.decode(ctx, p)
			if err != nil {
				return err
			}
			if next > f.left.of(p.Partition).From {
				f.idle = 0
			}
			if b.offsets > 0 {
				select {
				case f.batches <- b:
				case <-ctx.Done():
					// The partition's range was not advanced, so the next read fetches this batch
					// again.
					return nil
				}
			}
			switch more := f.left.advance(p.Partition, next); {
			case more && len(f.unstable) == 0 && p.LastStableOffset <= next && next < p.HighWatermark:
				unstable = append(unstable, p.Partition)
			case more && b.offsets > 0:
				served = append(served, p.Partition)
			case more:
				unserved = append(unserved, p.Partition)
			}
		}
	}
	wasUnstable := len(f.unstable) > 0
	f.partitions, f.unstable = append(unserved, served...), unstable
	switch {
	case f.idle > 0 && f.wait > 0:
		select {
		case f.batches <- batch{}: // This lets Follow flush the rows that it has collected.
		case <-ctx.Done():
		}
	case f.idle > idleMax, f.idle > 0 && !wasUnstable && len(unstable) == 0 && isEmpty(response):
		return f.finishUnlessTiered(ctx)
	}
	return nil
}

// finishUnlessTiered handles a response without records. A leader always returns data for the first
// partition that has any on its disk. So either it is downloading them from the object store, or
// compaction has removed the last records of the remaining ranges.
func (f *fetcher) finishUnlessTiered(ctx context.Context) error {
	left := Ranges{}
	for _, index := range f.partitions {
		left[index] = f.left.of(index)
	}
	local, err := f.topic.offsetsAt(ctx, left, earliestLocal)
	if err != nil && !errors.Is(err, kerr.UnsupportedVersion) {
		return err
	}
	f.partitions = slices.DeleteFunc(f.partitions, func(index int32) bool { return left[index].From >= local[index].offset })
	if f.unstable, f.tiered = nil, true; len(f.partitions) > 0 && f.idle > downloadWaitsMax {
		return fmt.Errorf("%s-%d: the records do not arrive from the object store", f.topic.name, f.partitions[0])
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
func (f *fetcher) decode(ctx context.Context, p *kmsg.FetchResponseTopicPartition) (b batch, next int64, err error) {
	wanted := f.left.of(p.Partition)
	switch err := kerr.ErrorForCode(fetchrpc.ErrorCode(p)); {
	case errors.Is(err, kerr.OffsetOutOfRange):
		// Kafka does not report the log start offset with this error.
		starts, err := f.topic.offsetsAt(ctx, Ranges{p.Partition: wanted}, earliest)
		if start := starts[p.Partition].offset; wanted.From < start {
			return b, start, nil // Retention has deleted the records.
		}
		return b, wanted.To, err
	case err == nil && f.wait == 0 && len(p.RecordBatches) == 0 && p.HighWatermark <= wanted.From:
		// A new leader's high watermark can be behind that of the previous one.
		return b, 0, fmt.Errorf("%s-%d: %w: %w", f.topic.name, p.Partition, errMoved, kerr.OffsetNotAvailable)
	case kerr.IsRetriable(err):
		return b, 0, fmt.Errorf("%s-%d: %w: %w", f.topic.name, p.Partition, errMoved, err)
	case err != nil:
		return b, 0, fmt.Errorf("%s-%d: %w", f.topic.name, p.Partition, err)
	}
	b = batch{topic: f.topic.name, partition: p.Partition, wanted: wanted, bytes: len(p.RecordBatches)}
	b.outcomes = newOutcomes(p.AbortedTransactions, len(f.unstable) > 0)
	if next, err = b.split(p.RecordBatches); err != nil {
		return batch{}, 0, fmt.Errorf("%s-%d: %w", f.topic.name, p.Partition, err)
	}
	b.offsets = min(next, wanted.To) - wanted.From
	return b, next, nil
}

// FirstRecord returns the offset of the first record in a range, passing over markers, gaps and
// aborted records. It returns -1 if there is none.
func (t *Topic) FirstRecord(ctx context.Context, partition int32, within Range) (int64, error) {
	first, errFound := int64(-1), errors.New("found")
	err := t.read(ctx, Ranges{partition: within}.withoutEmpty(), func(b batch) error {
		return b.each(ctx, largeBatch, func(r *kgo.Record, outcome Outcome) error {
			if outcome == Aborted {
				return nil
			}
			first = r.Offset
			return errFound
		}, func(offsets Range) error { return tooLarge(partition, offsets) })
	})
	if first >= 0 {
		return first, nil
	}
	return -1, err
}

// StoredRecord is a record with the outcome of its transaction.
type StoredRecord struct {
	*kgo.Record
	Outcome Outcome
}

// FirstRecords returns the first records of a range: about 256 KiB of them, and at least one if
// there is any.
func (t *Topic) FirstRecords(ctx context.Context, partition int32, within Range) (records []StoredRecord, err error) {
	bytes, errFull := 0, errors.New("full")
	err = t.read(ctx, Ranges{partition: within}.withoutEmpty(), func(b batch) error {
		return b.each(ctx, largeBatch, func(r *kgo.Record, outcome Outcome) error {
			records, bytes = append(records, StoredRecord{Detach(r), outcome}), bytes+recordsize.Of(r)
			if bytes >= 256<<10 {
				return errFull
			}
			return nil
		}, func(offsets Range) error { return tooLarge(partition, offsets) })
	})
	if len(records) > 0 {
		return records, nil // Any failure concerns later records, and recurs when they are read.
	}
	return nil, err
}
