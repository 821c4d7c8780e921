package undo

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"odradek/broker/record"
)

// retrySearchOffsets is how far from the deletion a retry or its original is searched.
const retrySearchOffsets = 100_000

// retryFilter finds the records of a newer topic that an earlier one has too. The deletion has cut off
// their acknowledgement, so their producer has sent them again. Sequence numbers identify such batches. For
// producers that have none, or have restarted them, see findResent.
type retryFilter struct {
	*appender
	// earlier holds the target, and then the older sources.
	earlier []earlierProducers
	// resent holds the records of the source that repeat a failed write.
	resent map[position]bool
}

// earlierProducers holds the idempotent producers of an earlier topic.
type earlierProducers struct {
	earlierTopic
	// producers is keyed by partition and ID.
	producers kadm.DescribedProducersPartitions
	// originals holds the last batches before the deletion, for the partitions that have been searched.
	originals map[int32]map[batchID]bool
}

// batchID is what a batch shares with its retries. A producer may use a sequence number again in
// another topic, but hardly with the same timestamp.
type batchID struct {
	producer, timestamp int64
	epoch               int16
	first, last         int32
}

func identify(b record.Batch) batchID {
	return batchID{b.ProducerID(), b.BaseTimestamp(), b.ProducerEpoch(), b.BaseSequence(), b.LastSequence()}
}

func (a *appender) newRetryFilter(ctx context.Context) (*retryFilter, error) {
	target, err := a.describeEarlier(ctx, a.claim.TargetID, a.source.DisplacedFrom)
	if err != nil {
		return nil, err
	}
	restored, err := a.endsBeforeSource(ctx, nil)
	if err != nil {
		return nil, err
	}
	copy(target.ends, restored)
	f := &retryFilter{appender: a, earlier: []earlierProducers{target}}
	for _, t := range append(slices.Clone(a.older), a.source) {
		described := earlierProducers{earlierTopic: earlierTopic{id: t.ID, name: t.currentName()}}
		if t.LiveAs != "" {
			if described, err = a.describeEarlier(ctx, t.ID, t.LiveAs); err != nil {
				return nil, err
			}
		} else if !t.Appended {
			continue // It is restored before anything is appended, and the plan is then made again.
		}
		if t == a.source {
			f.resent, err = f.findResent(ctx, described.earlierTopic)
		} else {
			f.earlier = append(f.earlier, described)
		}
	}
	return f, err
}

func (a *appender) describeEarlier(ctx context.Context, id, name string) (earlierProducers, error) {
	t := earlierProducers{earlierTopic: earlierTopic{id: id, name: name}, originals: map[int32]map[batchID]bool{}}
	starts, ends, err := a.bounds(ctx, name)
	if err != nil {
		return t, err
	}
	for index := range int32(len(ends)) {
		t.starts, t.ends = append(t.starts, starts[index].Offset), append(t.ends, ends[index].Offset)
	}
	described, err := kadm.NewClient(a.client).DescribeProducers(ctx, kadm.TopicsSet{name: nil})
	described.EachPartition(func(p kadm.DescribedProducersPartition) { err = cmp.Or(err, p.Err) })
	t.producers = described[name].Partitions
	return t, err
}

// isRetry reads an earlier topic only for a batch whose sequence number its producer had reached there. A
// transaction's batch is never a duplicate, because the original may have been aborted.
func (f *retryFilter) isRetry(ctx context.Context, index int32, batch record.Batch) (bool, error) {
	for _, t := range f.earlier {
		p, known := t.producers[index].ActiveProducers[batch.ProducerID()]
		if !known || batch.IsTransactional() || batch.ProducerEpoch() != p.ProducerEpoch || batch.LastSequence() > p.LastSequence {
			continue
		}
		if t.originals[index] == nil {
			found, err := f.readOriginals(ctx, t.earlierTopic, index)
			if err != nil {
				return false, err
			}
			t.originals[index] = found
		}
		if t.originals[index][identify(batch)] {
			return true, nil
		}
	}
	return false, nil
}

func (f *retryFilter) readOriginals(ctx context.Context, t earlierTopic, index int32) (map[batchID]bool, error) {
	found := map[batchID]bool{}
	r := reader{client: f.client, topic: t.name, index: index, next: max(t.starts[index], t.ends[index]-retrySearchOffsets), end: t.ends[index], fetchBytes: chunkBytes, uncommitted: true}
	r.skips = func(_ context.Context, _ int32, batch record.Batch) (bool, error) {
		found[identify(batch)] = true
		return true, nil
	}
	return found, r.fill(ctx)
}
