package workload

import (
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"odradek/broker/base/pause"
	"odradek/chaos"
	"odradek/linearizability/history"
)

// FinalRead reads every partition from start to end, and the committed offsets and start offsets of
// all groups. It fails if ctx is done first, which means that the cluster has not recovered.
func FinalRead(ctx context.Context, p *Process, cluster chaos.Cluster, groups, shares []string) error {
	if err := AskDone(ctx, p, groups, shares); err != nil {
		return err
	}
	var topics []string
	for _, topic := range cluster.Topics {
		topics = append(topics, topic.Name)
	}
	reader := newReader(p, cluster, topics)
	bounds, err := reader.findBounds(ctx)
	if err != nil {
		return err
	}
	var starts, positions map[topicPartition]int64
	polled := time.Now()
	done := func() bool {
		if time.Since(polled) >= pollTimeout && maps.Equal(positions, reader.positions) {
			starts = p.logStarts(ctx, topics)
		}
		positions, polled = maps.Clone(reader.positions), time.Now()
		for _, at := range reader.order {
			if max(reader.positions[at], bounds[at].start, starts[at]) < bounds[at].end {
				return false
			}
		}
		return true
	}
	// The assignment marks the read as final in the history, so empty partitions need one too.
	for ctx.Err() == nil {
		if err := reader.run(ctx, true, done); err != nil {
			return err
		}
		if done() {
			break
		}
		// The client dropped a partition, perhaps because its log start offset has advanced.
		if bounds, err = reader.findBounds(ctx); err != nil {
			return err
		}
	}
	if !done() {
		return fmt.Errorf("the final read did not reach the end of every partition: %w", ctx.Err())
	}
	// Log start offsets may have advanced between listing them and the read.
	_, err = reader.findBounds(ctx)
	return err
}

// logStarts returns the log start offsets that can be listed now. A final reader needs them because
// retention may empty a partition that it has yet to read, which no poll would show.
func (p *Process) logStarts(ctx context.Context, topics []string) map[topicPartition]int64 {
	client, err := p.client()
	if err != nil {
		return nil
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	listed, _ := newAdmin(client).ListStartOffsets(ctx, topics...) // the reader keeps waiting for the others
	starts := map[topicPartition]int64{}
	listed.Each(func(start kadm.ListedOffset) {
		if start.Err == nil {
			starts[topicPartition{start.Topic, start.Partition}] = start.Offset
		}
	})
	return starts
}

// AskDone records each group's committed offsets and each share group's start offsets.
func AskDone(ctx context.Context, p *Process, groups, shares []string) error {
	for _, group := range groups {
		if _, err := p.fetchCommitted(ctx, group); err != nil {
			return err
		}
	}
	for _, group := range shares {
		if err := p.recordStartOffsets(ctx, group); err != nil {
			return fmt.Errorf("start offsets of share group %s: %w", group, err)
		}
	}
	return nil
}

// fetchCommitted fetches a group's committed offsets, retrying until ctx is done.
func (p *Process) fetchCommitted(ctx context.Context, group string) ([]history.Position, error) {
	client, err := p.client()
	if err != nil {
		return nil, err
	}
	defer client.Close()
	admin := newAdmin(client)
	for {
		id := p.invoke(history.Event{Op: history.Committed, Group: group})
		responses, err := admin.FetchOffsets(ctx, group)
		if err == nil {
			err = responses.Error()
		}
		if err == nil {
			event := history.Event{Positions: []history.Position{}}
			for _, at := range responses.Sorted() {
				if at.At >= 0 {
					event.Positions = append(event.Positions, history.Position{Topic: at.Topic, Partition: at.Partition, Offset: at.At})
				}
			}
			p.end(id, history.Committed, history.OK, event)
			return event.Positions, nil
		}
		p.end(id, history.Committed, history.Info, history.Event{Error: err.Error()})
		if !pause.For(ctx, retryBackoffMax) {
			return nil, fmt.Errorf("committed offsets of %s: %w", group, err)
		}
	}
}

// bound holds a partition's start and end offsets.
type bound struct{ start, end int64 }

// staleEndTimeout is how long findBounds retries if a node returns an end offset below that of an
// acknowledged record. An isolated node may still report an earlier topic with the same name.
const staleEndTimeout = 3 * time.Second

// findBounds lists the offsets of every partition, retrying until ctx is done.
func (r *reader) findBounds(ctx context.Context) (map[topicPartition]bound, error) {
	client, err := r.process.client()
	if err != nil {
		return nil, err
	}
	defer client.Close()
	admin := newAdmin(client)
	bounds := map[topicPartition]bound{}
	staleUntil := time.Now().Add(staleEndTimeout)
	for _, at := range r.order {
		for {
			id := r.process.invoke(history.Event{Op: history.Offsets, Topic: at.topic, Partition: at.partition})
			start, end, err := offsets(ctx, admin, at)
			if known := r.process.ends[at.partition]; err == nil && end < known && time.Now().Before(staleUntil) {
				err = fmt.Errorf("a node reports the end offset %d, but records up to %d were acknowledged", end, known)
			}
			if err == nil {
				r.process.end(id, history.Offsets, history.OK, history.Event{Start: start, End: end})
				bounds[at] = bound{start, end}
				break
			}
			r.process.end(id, history.Offsets, history.Info, history.Event{Error: err.Error()})
			if !pause.For(ctx, retryBackoffMax) {
				return nil, fmt.Errorf("offsets of %s-%d: %w", at.topic, at.partition, err)
			}
		}
	}
	return bounds, nil
}

func offsets(ctx context.Context, admin *kadm.Client, at topicPartition) (start, end int64, err error) {
	first, err := admin.ListStartOffsets(ctx, at.topic)
	if err != nil {
		return 0, 0, err
	}
	last, err := admin.ListEndOffsets(ctx, at.topic)
	if err != nil {
		return 0, 0, err
	}
	low, lowOK := first.Lookup(at.topic, at.partition)
	high, highOK := last.Lookup(at.topic, at.partition)
	switch {
	case !lowOK || !highOK:
		return 0, 0, fmt.Errorf("no response for %s-%d", at.topic, at.partition)
	case low.Err != nil:
		return 0, 0, low.Err
	case high.Err != nil:
		return 0, 0, high.Err
	}
	return low.Offset, high.Offset, nil
}
