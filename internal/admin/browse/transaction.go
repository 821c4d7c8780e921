package browse

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/record"
)

// Outcome is the state of the transaction in which a record was written.
type Outcome string

const (
	// Committed also applies to records that were written without a transaction.
	Committed Outcome = ""
	// Aborted records are skipped by read_committed consumers.
	Aborted Outcome = "aborted"
	// Pending records are beyond the last stable offset, where brokers report no outcomes.
	Pending Outcome = "pending"
)

type abortedTxn = kmsg.FetchResponseTopicPartitionAbortedTransaction

// outcomes classifies the batches of one partition in a fetch response.
type outcomes struct {
	unstable bool           // the fetch started at or beyond the last stable offset
	upcoming []abortedTxn   // ordered by first offset
	aborting map[int64]bool // the producers whose current transaction is aborted
}

func newOutcomes(aborted []abortedTxn, unstable bool) outcomes {
	slices.SortFunc(aborted, func(a, b abortedTxn) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	return outcomes{unstable: unstable, upcoming: aborted, aborting: map[int64]bool{}}
}

// next returns the outcome of a batch. It must be called for all batches in order, including
// markers.
func (o *outcomes) next(b record.Batch) Outcome {
	for ; len(o.upcoming) > 0 && o.upcoming[0].FirstOffset <= b.LastOffset(); o.upcoming = o.upcoming[1:] {
		o.aborting[o.upcoming[0].ProducerID] = true
	}
	switch {
	case b.IsControl():
		delete(o.aborting, b.ProducerID())
	case !b.IsTransactional():
	case o.unstable:
		return Pending
	case o.aborting[b.ProducerID()]:
		return Aborted
	}
	return Committed
}
