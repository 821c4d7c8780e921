package commitlog

import (
	"errors"
	"fmt"
)

// Errors that a log returns, in addition to those of package record and of the disk. Test for them
// with errors.Is.
var (
	// ErrOffsetOutOfRange means that the offset is outside the log.
	ErrOffsetOutOfRange = errors.New("offset out of range")
	// ErrMessageTooLarge means that a batch is larger than max.message.bytes.
	ErrMessageTooLarge = errors.New("record batch is larger than max.message.bytes")
	// ErrRecordListTooLarge means that the batches of one append are larger than segment.bytes.
	ErrRecordListTooLarge = errors.New("record batches are larger than segment.bytes")
	// ErrInvalidTimestamp means that a timestamp violates message.timestamp.before.max.ms or
	// message.timestamp.after.max.ms, or that the producer set the log append time, which only the
	// leader may do.
	ErrInvalidTimestamp = errors.New("invalid timestamp")
	// ErrOutOfOrderSequence means that an idempotent producer's batch does not follow its previous
	// one.
	ErrOutOfOrderSequence = errors.New("out of order sequence number")
	// ErrOvertakes means that the producer may have to retry an earlier batch first; see Options.Overtakes.
	ErrOvertakes = errors.New("the producer's previous batch may have failed, so it must retry in order")
	// ErrInvalidProducerEpoch means that the producer's epoch is older than one already seen.
	ErrInvalidProducerEpoch = errors.New("invalid producer epoch")
	// ErrInvalidTxnState means that a producer wrote outside its open transaction.
	ErrInvalidTxnState = errors.New("invalid transaction state")
	// ErrCoordinatorFenced means that a transaction marker has an older coordinator epoch than one
	// already seen.
	ErrCoordinatorFenced = errors.New("transaction coordinator fenced")
	// ErrStaleLeaderEpoch means that batches have an older leader epoch than the log's latest.
	ErrStaleLeaderEpoch = errors.New("stale leader epoch")
	// ErrNotContiguous means that replicated batches start before the log's end, or that their
	// offsets don't increase.
	ErrNotContiguous = errors.New("batches do not continue the log")
	// ErrChanged means that the segments to be replaced have changed, because the log was truncated
	// in the meantime.
	ErrChanged = errors.New("segments have changed")
	// ErrTruncating means that a scrub has stopped, so that a truncation need not copy its segment.
	ErrTruncating = errors.New("segment is being truncated")
	// ErrTorn means that recovery would have to truncate an incomplete, corrupt or non-contiguous
	// end of the log, or drop a damaged start or purged offset, and that Options.Whole forbids this.
	ErrTorn = errors.New("log is torn")
	// ErrStorage means that a disk error has left the content of the files unknown. Every later
	// append, truncation and sync returns it until the log is reopened. The error of a failed
	// assertion wraps it too (see invariant.IsViolation), and is also returned by reads.
	ErrStorage = errors.New("log failed")
	// ErrClosed means that the log was closed or deleted.
	ErrClosed = errors.New("log is closed")
)

// InvalidRecordsError lists the records that caused a batch to be rejected.
type InvalidRecordsError struct {
	Kind    error   // record.ErrInvalid or ErrInvalidTimestamp
	Indexes []int32 // zero-based positions in the batch; at most invalidRecordsMax
	Total   int
	Reason  string
}

// invalidRecordsMax limits how many records of a batch are listed. A small compressed batch can
// hold millions, and each takes space in the response.
const invalidRecordsMax = 1_000

// Add adds a record to the list.
func (e *InvalidRecordsError) Add(index int32) {
	e.Total++
	if len(e.Indexes) < invalidRecordsMax {
		e.Indexes = append(e.Indexes, index)
	}
}

func (e *InvalidRecordsError) Error() string {
	return fmt.Sprintf("%d records, the first at %d: %s", e.Total, e.Indexes[0], e.Reason)
}

// Unwrap returns Kind.
func (e *InvalidRecordsError) Unwrap() error { return e.Kind }
