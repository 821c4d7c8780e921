package replica

import (
	"cmp"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/invariant"
	"odradek/broker/commitlog"
	"odradek/broker/record"
)

// kafkaErrors maps errors of the lower layers to Kafka's error codes. The first match wins.
var kafkaErrors = []struct {
	is   error
	code *kerr.Error
}{
	{record.ErrUnsupportedMagic, kerr.UnsupportedForMessageFormat},
	{record.ErrUnsupportedCodec, kerr.UnsupportedCompressionType},
	{record.ErrTruncated, kerr.CorruptMessage},
	{record.ErrCorrupt, kerr.CorruptMessage},
	{record.ErrTooLarge, kerr.MessageTooLarge},
	{record.ErrInvalid, kerr.InvalidRecord},
	{commitlog.ErrMessageTooLarge, kerr.MessageTooLarge},
	{commitlog.ErrRecordListTooLarge, kerr.RecordListTooLarge},
	{commitlog.ErrInvalidTimestamp, kerr.InvalidTimestamp},
	{commitlog.ErrOutOfOrderSequence, kerr.OutOfOrderSequenceNumber},
	{commitlog.ErrOvertakes, kerr.NotEnoughReplicas}, // All clients retry this error.
	{commitlog.ErrInvalidProducerEpoch, kerr.InvalidProducerEpoch},
	{commitlog.ErrInvalidTxnState, kerr.InvalidTxnState},
	{commitlog.ErrCoordinatorFenced, kerr.TransactionCoordinatorFenced},
	{commitlog.ErrOffsetOutOfRange, kerr.OffsetOutOfRange},
	{commitlog.ErrNotContiguous, kerr.OffsetOutOfRange},
	{commitlog.ErrStaleLeaderEpoch, kerr.FencedLeaderEpoch},
	{commitlog.ErrClosed, kerr.NotLeaderForPartition},
}

// toReadError is toKafkaError for a read. The log accepts only formats that it knows, so another one is
// damage.
func toReadError(err error) *kerr.Error {
	kafkaErr, _ := toKafkaError(err)
	if kafkaErr == kerr.UnsupportedForMessageFormat || kafkaErr == kerr.UnsupportedCompressionType {
		return kerr.CorruptMessage
	}
	return kafkaErr
}

// toKafkaError translates an error from the log. fatal reports that the contents of the disk are
// now unknown, or that the log has violated an invariant, so the replica can no longer guarantee its
// records. Other disk errors, such as a full disk, fail only one operation and may be temporary.
func toKafkaError(err error) (kafkaErr *kerr.Error, fatal bool) {
	if errors.Is(err, commitlog.ErrStorage) || invariant.IsViolation(err) {
		return kerr.KafkaStorageError, true
	}
	for _, known := range kafkaErrors {
		if errors.Is(err, known.is) {
			return known.code, false
		}
	}
	return kerr.KafkaStorageError, false
}

// wrappedCode returns the Kafka error that err wraps, or KAFKA_STORAGE_ERROR.
func wrappedCode(err error) *kerr.Error {
	code, _ := errors.AsType[*kerr.Error](err)
	return cmp.Or(code, kerr.KafkaStorageError)
}

// checkEpoch compares the leader epoch in a request, which is -1 if absent, with this node's
// (KIP-320).
func checkEpoch(requested, known int32) *kerr.Error {
	switch {
	case requested < 0 || requested == known:
		return nil
	case requested < known:
		return kerr.FencedLeaderEpoch
	default:
		return kerr.UnknownLeaderEpoch
	}
}
