package coord

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/record"
)

// batchBytesMax is the size at which encode starts a new batch. It is far below the smallest
// max.message.bytes in use. It is still large enough for all records of one operation, except for
// mass deletions.
const batchBytesMax = 256 << 10

// cutBatch returns the records of the first batch, and the others.
func cutBatch(records []Record) (batch, rest []Record) {
	size := 0
	for i, r := range records {
		if size += len(r.Key) + len(r.Value); i > 0 && size > batchBytesMax {
			return records[:i], records[i:]
		}
	}
	return records, nil
}

// isDeletion reports whether e only deletes state. An append must fit into a segment, but a deletion
// can cover any amount of state, so it is appended one batch at a time.
func (e *Effects) isDeletion() bool {
	return !e.Applied && e.Producer == nil && !slices.ContainsFunc(e.Records, func(r Record) bool { return r.Value != nil })
}

// encode encodes records as batches.
func (s *shard[M]) encode(producer *Producer, records []Record, now time.Time) (batches []byte, err error) {
	b := record.NewBuilder()
	b.Codec = s.runtime.cfg.Codec
	if producer != nil {
		// A coordinator does not assign sequence numbers to records that it writes for a producer.
		b.Transactional, b.ProducerID, b.ProducerEpoch, b.BaseSequence = true, producer.ID, producer.Epoch, 0
	}
	for len(records) > 0 {
		var next []Record
		next, records = cutBatch(records)
		for _, r := range next {
			b.Append(record.Record{Timestamp: now.UnixMilli(), Key: r.Key, Value: r.Value})
		}
		batch, err := b.Build()
		if err != nil {
			return nil, err
		}
		batches = append(batches, batch...)
	}
	return batches, nil
}

// coordinatorError maps an append error to the error that a coordinator returns to its callers. The
// mapping is the same as Kafka's.
func coordinatorError(err error) *kerr.Error {
	switch err {
	case kerr.NotLeaderForPartition, kerr.KafkaStorageError, kerr.FencedLeaderEpoch:
		return kerr.NotCoordinator
	case kerr.NotEnoughReplicas, kerr.NotEnoughReplicasAfterAppend, kerr.RequestTimedOut, kerr.UnknownTopicOrPartition:
		return kerr.CoordinatorNotAvailable
	case kerr.InvalidProducerEpoch, kerr.InvalidTxnState, kerr.TransactionCoordinatorFenced:
		return err.(*kerr.Error)
	case kerr.MessageTooLarge, kerr.RecordListTooLarge, kerr.InvalidFetchSize:
		return kerr.InvalidCommitOffsetSize
	}
	return kerr.UnknownServerError
}
