package workload

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/pause"
	"odradek/chaos"
	"odradek/linearizability/history"
)

// recheckReadReplica makes a consumer that reads from a follower return to the leader regularly. By
// default, franz-go retries a dead follower for 30 minutes unless the leader epoch changes. The
// epoch does not change if the follower had left the ISR before it died.
var recheckReadReplica = kgo.RecheckPreferredReplicaInterval(5 * time.Second)

// Consume reads every partition of the plan's topics from the beginning until ctx is done.
func Consume(ctx context.Context, p *Process, plan chaos.Consumer, cluster chaos.Cluster) error {
	reader := newReader(p.withProfile(plan.Profile), cluster, plan.Topics, kgo.FetchMaxWait(plan.MaxWait.D()), kgo.Rack(chaos.RackName(plan.Rack)), recheckReadReplica,
		kgo.FetchMaxBytes(int32(plan.MaxBytes)), kgo.FetchMaxPartitionBytes(int32(plan.MaxBytes)))
	reader.pause = plan.Pause.D()
	if plan.KeepsMetadata {
		reader.options = append(reader.options, kgo.MetadataMaxAge(5*time.Minute))
	}
	if plan.Committed {
		reader.op, reader.options = history.View, append(reader.options, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	random, back := chaos.Stream(uint64(plan.MaxBytes), p.Name), false
	for ctx.Err() == nil {
		if err := reader.run(ctx, false, func() bool { back = random.Float64() < plan.Rewind && !p.overdue(ctx); return back }); err != nil {
			return err
		}
		if back {
			reader.rewind(random)
		}
	}
	return nil
}

// topicPartition identifies a partition.
type topicPartition struct {
	topic     string
	partition int32
}

func (p topicPartition) compare(other topicPartition) int {
	return cmp.Or(cmp.Compare(p.topic, other.topic), cmp.Compare(p.partition, other.partition))
}

// reader is a consumer that tracks its positions, so that it can resume after an error makes the
// client drop a partition.
type reader struct {
	process   *Process
	op        history.Op // of its polls
	options   []kgo.Opt
	order     []topicPartition // the order in which positions are recorded
	positions map[topicPartition]int64
	since     map[topicPartition]time.Time // overrides the position with a lookup by timestamp
	times     map[topicPartition]time.Time // timestamp of the last record
	epochs    map[topicPartition]int32     // leader epoch of the last record, for detecting truncation
	pause     time.Duration                // after each poll
}

func newReader(p *Process, cluster chaos.Cluster, topics []string, options ...kgo.Opt) *reader {
	r := &reader{
		process: p, op: history.Poll, options: options, positions: map[topicPartition]int64{},
		since: map[topicPartition]time.Time{}, times: map[topicPartition]time.Time{}, epochs: map[topicPartition]int32{},
	}
	for _, topic := range cluster.Topics {
		for _, name := range topics {
			if name != topic.Name {
				continue
			}
			for partition := range int32(topic.Partitions) {
				at := topicPartition{name, partition}
				r.order = append(r.order, at)
				r.positions[at] = history.PositionEarliest
			}
		}
	}
	return r
}

// run creates a client, assigns it the partitions at their current positions, and polls. It returns
// when done returns true, when ctx is done, or when an error makes the client stop fetching a
// partition. In the last case, the caller should call run again.
func (r *reader) run(ctx context.Context, final bool, done func() bool) error {
	assigned := map[string]map[int32]kgo.Offset{}
	event := history.Event{Op: history.Assign, Final: final}
	for _, at := range r.order {
		position := r.positions[at]
		offset := kgo.NewOffset().At(position)
		if epoch, known := r.epochs[at]; known {
			offset = offset.WithEpoch(epoch)
		}
		if position == history.PositionEarliest {
			offset = r.beginning(at.topic, final)
		}
		requested := history.Position{Topic: at.topic, Partition: at.partition, Offset: position}
		if since, ok := r.since[at]; ok {
			offset = kgo.NewOffset().AfterMilli(since.UnixMilli())
			requested.Offset, requested.Since = history.PositionLatest, r.process.History.Now()-int64(time.Since(since))
		}
		if assigned[at.topic] == nil {
			assigned[at.topic] = map[int32]kgo.Offset{}
		}
		assigned[at.topic][at.partition] = offset
		event.Positions = append(event.Positions, requested)
	}
	options := append([]kgo.Opt{
		kgo.ConsumePartitions(assigned), kgo.ConsumeResetOffset(kgo.NoResetOffset()),
		kgo.KeepControlRecords(), // needed to reach the end of a log that ends with a marker
	}, r.options...)
	client, err := r.process.client(options...)
	if err != nil {
		return err
	}
	defer client.Close()
	id := r.process.invoke(event)
	r.process.end(id, history.Assign, history.OK, history.Event{})
	for ctx.Err() == nil && !done() {
		if lost := r.poll(ctx, client); lost {
			pause.For(ctx, retryBackoffMax)
			return nil
		}
		if r.pause > 0 && !r.process.overdue(ctx) {
			pause.For(ctx, r.pause)
		}
	}
	return nil
}

// beginning returns the start offset for a reader without a position. The final reader looks up the
// first record after 1970, which tests the lookup by timestamp.
func (r *reader) beginning(topic string, final bool) kgo.Offset {
	if final && !slices.Contains(r.process.Timeless, topic) {
		return kgo.NewOffset().AfterMilli(1)
	}
	return kgo.NewOffset().AtStart()
}

// poll polls once and records the result in the history. It reports whether an error made the
// client stop fetching a partition.
func (r *reader) poll(ctx context.Context, client *kgo.Client) (lost bool) {
	id := r.process.invoke(history.Event{Op: r.op})
	limited, cancel := context.WithTimeout(ctx, pollTimeout)
	fetches := client.PollRecords(limited, pollRecordsMax)
	cancel()
	runs := []history.Run{}
	fetches.EachPartition(func(fetched kgo.FetchTopicPartition) {
		runs = appendRuns(runs, fetched)
		if n := len(fetched.Records); n > 0 {
			at, last := topicPartition{fetched.Topic, fetched.Partition}, fetched.Records[n-1]
			r.positions[at], r.epochs[at], r.times[at] = last.Offset+1, last.LeaderEpoch, last.Timestamp
			delete(r.since, at)
		}
	})
	r.process.end(id, r.op, history.OK, history.Event{Runs: runs})
	fetches.EachError(func(topic string, partition int32, err error) {
		if isContextError(limited, err) {
			return
		}
		lost = true
		at := topicPartition{topic, partition}
		if cut, ok := errors.AsType[*kgo.ErrDataLoss](err); ok {
			r.positions[at], r.epochs[at] = cut.ResetTo, cut.ResetToEpoch
		} else if errors.Is(err, kerr.OffsetOutOfRange) {
			r.positions[at] = history.PositionEarliest
		}
	})
	return lost
}

// appendRuns appends a partition's fetched records as runs of consecutive offsets. Control records
// only advance the position.
func appendRuns(runs []history.Run, fetched kgo.FetchTopicPartition) []history.Run {
	begun := len(runs)
	for _, record := range fetched.Records {
		if n := len(runs); n == begun || runs[n-1].After() != record.Offset || runs[n-1].Next > 0 && !record.Attrs.IsControl() {
			runs = append(runs, history.Run{Topic: fetched.Topic, Partition: fetched.Partition, Offset: record.Offset,
				HighWatermark: max(fetched.HighWatermark, 0), LogStart: max(fetched.LogStartOffset, 0), Values: []string{}})
		}
		last := &runs[len(runs)-1]
		if record.Attrs.IsControl() {
			last.Next = record.Offset + 1
			continue
		}
		last.Values = append(last.Values, identity(record))
	}
	return runs
}
