package commitlog

import (
	"fmt"
	"math"

	"odradek/broker/record"
)

// ForeignProducers is added to the IDs of another cluster's producers, because this cluster assigns
// the same IDs to its own. Otherwise, after a mirror is promoted to an ordinary topic, a local
// producer's first records could be mistaken for duplicates. The value is far above the IDs that a
// cluster assigns, and leaves space for mirrors of mirrors.
const ForeignProducers = 1 << 40

// appendMirrored implements Append for OriginMirror.
func (l *Log) appendMirrored(a Admitted, leaderEpoch int32) (AppendInfo, error) {
	if a.err != nil {
		return AppendInfo{}, a.err
	}
	for batch := range eachBatch(a.batches) {
		batch.SetPartitionLeaderEpoch(leaderEpoch)
	}
	return l.AppendFollower(a.batches)
}

// localizeProducers gives another cluster's batches local producer IDs.
func localizeProducers(batches []byte) error {
	for rest := batches; len(rest) > 0; {
		batch, tail, err := record.Split(rest)
		if err == nil {
			err = batch.Verify() // before its CRC changes
		}
		if err != nil {
			return err
		}
		switch id := batch.ProducerID(); {
		case id == record.NoProducerID:
		case id < 0 || id > math.MaxInt64-ForeignProducers:
			return fmt.Errorf("%w: producer ID %d is out of range", record.ErrInvalid, id)
		default:
			batch.SetProducerID(id + ForeignProducers)
		}
		rest = tail
	}
	return nil
}

// InTransaction reports whether a producer has an open transaction in this log.
func (l *Log) InTransaction(producerID int64) bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.producers.lookup(producerID).txnFirstOffset >= 0
}
