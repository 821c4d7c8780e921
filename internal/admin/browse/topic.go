// Package browse reads a topic's records for display: pages in timestamp order from any position,
// searches of the whole topic, and live records. It uses the user's own Kafka client, so it reads
// only what that user may read.
//
// Partitions are ordered by offset, but pages are ordered by timestamp. A page is therefore located
// before it is read: [Topic.nextPage] sends ListOffsets requests for a few timestamps until it
// finds one that delimits about the wanted number of records. Only those records are fetched,
// whatever the topic's size and partition count.
package browse

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Topic reads a topic, or some of its partitions. It is not safe for concurrent use.
type Topic struct {
	// Stable makes partitions end at their last stable offsets, as for read_committed consumers.
	Stable bool

	client  *kgo.Client
	name    string
	id      [16]byte
	leaders map[int32]int32 // by partition; -1 for none
}

// Range is the half-open offset range [From, To) of a partition.
type Range struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
}

// Ranges holds non-empty ranges by partition.
type Ranges map[int32]Range

// Count returns the number of offsets. Compacted topics have fewer records than that.
func (r Ranges) Count() (n int64) {
	for _, each := range r {
		n += each.To - each.From
	}
	return n
}

// The special timestamps of ListOffsets.
const (
	latest        = -1
	earliest      = -2
	maxTimestamp  = -3
	earliestLocal = -4
)

// The isolation levels of Fetch and ListOffsets.
const (
	readUncommitted int8 = iota
	readCommitted
)

// Open looks up a topic. If partitions is empty, all partitions are read.
func Open(ctx context.Context, client *kgo.Client, name string, partitions []int32) (*Topic, error) {
	t := &Topic{client: client, name: name}
	if err := t.locate(ctx, partitions); err != nil {
		return nil, err
	}
	for _, index := range partitions {
		if _, known := t.leaders[index]; !known {
			return nil, fmt.Errorf("%w: topic %s has no partition %d", kerr.UnknownTopicOrPartition, name, index)
		}
	}
	return t, nil
}

// locate refreshes the leaders of the partitions.
func (t *Topic) locate(ctx context.Context, partitions []int32) error {
	found, err := kadm.NewClient(t.client).Metadata(ctx, t.name)
	if err != nil {
		return err
	}
	detail := found.Topics[t.name]
	if detail.Err != nil {
		return fmt.Errorf("topic %s: %w", t.name, detail.Err)
	}
	t.id, t.leaders = detail.ID, map[int32]int32{}
	for index, p := range detail.Partitions {
		if len(partitions) == 0 || slices.Contains(partitions, index) {
			t.leaders[index] = p.Leader
		}
	}
	return nil
}

// readableRanges returns the offset ranges that consumers can read.
func (t *Topic) readableRanges(ctx context.Context) (Ranges, error) {
	all, err := t.Bounds(ctx)
	return all.withoutEmpty(), err
}

// OffsetsAt returns the first offset at or after a time in each of the ranges, or the range's end
// if there is none.
func (t *Topic) OffsetsAt(ctx context.Context, of Ranges, timeMs int64) (map[int32]int64, error) {
	found, err := t.offsetsAt(ctx, of, max(timeMs, 0))
	at := of.bounds(true)
	for index, each := range found {
		if each.offset >= 0 {
			at[index] = min(max(each.offset, of[index].From), of[index].To)
		}
	}
	return at, err
}

// Bounds returns the start and end offsets of all partitions, including empty ones.
func (t *Topic) Bounds(ctx context.Context) (Ranges, error) {
	all := Ranges{}
	for index := range t.leaders {
		all[index] = Range{}
	}
	starts, err := t.offsetsAt(ctx, all, earliest)
	if err != nil {
		return nil, err
	}
	ends, err := t.offsetsAt(ctx, all, latest)
	if err != nil {
		return nil, err
	}
	for index := range all {
		all[index] = Range{starts[index].offset, ends[index].offset}
	}
	return all, nil
}

func (r Ranges) withoutEmpty() Ranges {
	maps.DeleteFunc(r, func(_ int32, each Range) bool { return each.From >= each.To })
	return r
}

// timedOffset is an offset with the timestamp of its record. The offset is -1 if there is no
// record.
type timedOffset struct{ offset, timeMs int64 }

// offsetsAt sends ListOffsets for the partitions in of, and returns each partition's first offset
// at or after timeMs. timeMs may also be latest, earliest or maxTimestamp.
func (t *Topic) offsetsAt(ctx context.Context, of Ranges, timeMs int64) (map[int32]timedOffset, error) {
	req, topic := kmsg.NewPtrListOffsetsRequest(), kmsg.NewListOffsetsRequestTopic()
	req.ReplicaID, topic.Topic = -1, t.name
	if t.Stable && timeMs == latest {
		req.IsolationLevel = readCommitted
	}
	for index := range of {
		partition := kmsg.NewListOffsetsRequestTopicPartition()
		partition.Partition, partition.Timestamp, partition.CurrentLeaderEpoch = index, timeMs, -1
		topic.Partitions = append(topic.Partitions, partition)
	}
	offsets := make(map[int32]timedOffset, len(of))
	if len(of) == 0 {
		return offsets, nil
	}
	req.Topics = append(req.Topics, topic)
	resp, err := req.RequestWith(ctx, t.client)
	if err != nil {
		return nil, err
	}
	for _, listed := range resp.Topics {
		for _, p := range listed.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return nil, fmt.Errorf("%s-%d: %w", t.name, p.Partition, err)
			}
			offsets[p.Partition] = timedOffset{p.Offset, p.Timestamp}
		}
	}
	for index := range of {
		if _, listed := offsets[index]; !listed {
			return nil, fmt.Errorf("%s-%d: %w", t.name, index, kerr.LeaderNotAvailable)
		}
	}
	return offsets, nil
}
