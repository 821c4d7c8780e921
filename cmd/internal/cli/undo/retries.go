package undo

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kadm"

	"odradek/broker/record"
)

// retrySearchOffsets is how far from the deletion a retry or its original is searched.
const retrySearchOffsets = 100_000

// retryFilter finds the records of a newer topic that the restored one has too. The deletion has cut off
// their acknowledgement, so their producer has sent them again. Sequence numbers identify such batches. For
// producers that have none, or have restarted them, see findResent.
type retryFilter struct {
	*appender
	// producers holds the target's producers, by partition and ID.
	producers kadm.DescribedProducersPartitions
	// originals holds the last batches before the deletion, for the partitions that have been searched.
	originals map[int32]map[batchID]bool
	// resent holds the records of the source that repeat a failed write.
	resent map[position]bool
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

func (a *appender) newRetryFilter(ctx context.Context, starts, ends map[int32]kadm.ListedOffset) (*retryFilter, error) {
	name := a.source.DisplacedFrom
	described, err := kadm.NewClient(a.client).DescribeProducers(ctx, kadm.TopicsSet{name: nil})
	described.EachPartition(func(p kadm.DescribedProducersPartition) { err = cmp.Or(err, p.Err) })
	if err != nil {
		return nil, err
	}
	resent, err := a.findResent(ctx, starts, ends)
	return &retryFilter{a, described[name].Partitions, map[int32]map[batchID]bool{}, resent}, err
}

// isRetry reads the target only for a batch whose sequence number its producer had reached there. A
// transaction's batch is never a duplicate, because the original may have been aborted.
func (f *retryFilter) isRetry(ctx context.Context, index int32, batch record.Batch) (bool, error) {
	p, known := f.producers[index].ActiveProducers[batch.ProducerID()]
	if !known || batch.IsTransactional() || batch.ProducerEpoch() != p.ProducerEpoch || batch.LastSequence() > p.LastSequence {
		return false, nil
	}
	if f.originals[index] == nil {
		found, err := f.readOriginals(ctx, index)
		if err != nil {
			return false, err
		}
		f.originals[index] = found
	}
	return f.originals[index][identify(batch)], nil
}

func (f *retryFilter) readOriginals(ctx context.Context, index int32) (map[batchID]bool, error) {
	name, found := f.source.DisplacedFrom, map[batchID]bool{}
	starts, _, err := f.bounds(ctx, name)
	if err != nil {
		return nil, err
	}
	ends, err := f.endsBeforeSource(ctx, nil)
	if err != nil {
		return nil, err
	}
	r := reader{client: f.client, topic: name, index: index, next: max(starts[index].Offset, ends[index]-retrySearchOffsets), end: ends[index], fetchBytes: chunkBytes, uncommitted: true}
	r.skips = func(_ context.Context, _ int32, batch record.Batch) (bool, error) {
		found[identify(batch)] = true
		return true, nil
	}
	return found, r.fill(ctx)
}
