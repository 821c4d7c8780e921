package coord

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/commitlog"
	"odradek/broker/record"
	"odradek/broker/replica"
)

// Producer identifies the producer whose transaction contains a machine's records.
type Producer struct {
	ID    int64
	Epoch int16
	// Guard is the verification guard for the transaction's first records in this partition. See
	// commitlog.Guard.
	Guard commitlog.Guard
}

// Transactional is a Machine whose records can be part of a producer's transaction, such as a
// group's offset commits. Such records take effect, or are discarded, when the transaction ends.
type Transactional interface {
	// ReplayPending is like Replay, for a record in a producer's transaction.
	ReplayPending(producerID int64, r Record) error
	// ReplayEnd applies the marker that ends a producer's transaction in this partition.
	ReplayEnd(producerID int64, committed bool)
}

// Electable is a Machine that needs to know its leader epoch. Elected is called before Loaded, and
// again whenever the same node continues as leader in the next epoch.
type Electable interface{ Elected(leaderEpoch int32) }

// Marker ends a producer's transaction in a partition.
type Marker struct {
	ProducerID       int64
	ProducerEpoch    int16
	Committed        bool
	CoordinatorEpoch int32
	// Bumped reports whether ProducerEpoch is one higher than the transaction's epoch. See
	// commitlog.OriginBumping.
	Bumped bool
}

// Origin returns the origin with which the marker is appended.
func (m Marker) Origin() commitlog.Origin {
	if m.Bumped {
		return commitlog.OriginBumping
	}
	return commitlog.OriginCoordinator
}

// Batch encodes the marker as a control batch.
func (m Marker) Batch(now time.Time) (record.Batch, error) {
	kind := record.ControlAbort
	if m.Committed {
		kind = record.ControlCommit
	}
	return record.MarkerBatch(record.Marker{Type: kind, CoordinatorEpoch: m.CoordinatorEpoch}, m.ProducerID, m.ProducerEpoch, now.UnixMilli())
}

// EndTransaction appends a transaction marker to a partition of the internal topic, and applies it
// to the shard's machine. caller gets a nil response once the marker is committed. If the log
// rejects the marker with a transaction error, such as INVALID_PRODUCER_EPOCH, caller gets that
// error. Other failures are mapped to coordinator errors.
func (r *Runtime[M]) EndTransaction(index int32, marker Marker, caller Caller) {
	r.mu.RLock()
	s := r.shards[index]
	r.mu.RUnlock()
	if s == nil {
		caller.Refuse(kerr.NotCoordinator)
		return
	}
	s.do(caller, func(m M, now time.Time) Effects {
		return Effects{marker: &marker, Replies: []Reply{{To: caller}}}
	})
}

// BeginVerification obtains a verification guard for a producer's transactional records in the
// partition that owns key. needed is false if the records need no verification. The error is a
// coordinator error of type *kerr.Error.
func (r *Runtime[M]) BeginVerification(key string, producerID int64, epoch int16) (index int32, guard commitlog.Guard, needed bool, err error) {
	r.awaitStart()
	r.mu.RLock()
	var s *shard[M]
	if r.partitionCount > 0 {
		index = PartitionFor(key, r.partitionCount)
		s = r.shards[index]
	}
	r.mu.RUnlock()
	if s == nil {
		return 0, 0, false, kerr.NotCoordinator
	}
	s.mu.Lock()
	partition, state := s.partition, s.state
	s.mu.Unlock()
	switch state {
	case loading:
		return 0, 0, false, kerr.CoordinatorLoadInProgress
	case violated, shardClosed:
		return 0, 0, false, kerr.NotCoordinator
	}
	guard, needed, err = partition.BeginVerification(producerID, epoch)
	if err != nil {
		return 0, 0, false, kerr.NotCoordinator
	}
	return index, guard, needed, nil
}

// appendMarker appends a marker and applies it to the machine. s.mu must be held.
func (s *shard[M]) appendMarker(marker Marker, now time.Time) *kerr.Error {
	batch, err := marker.Batch(now)
	if err != nil {
		return kerr.UnknownServerError
	}
	a := &pendingAppend[M]{shard: s, end: s.appended + 1}
	s.partition.Append([]replica.AppendRequest{{Batches: batch, Origin: marker.Origin(), Acks: -1, LeaderEpoch: &s.epoch, Done: a.done}})
	if err := a.markReturned(); err != nil {
		return coordinatorError(err)
	}
	s.appended = a.end
	s.shadow.replayAppended(batch)
	if m, ok := any(s.machine).(Transactional); ok {
		m.ReplayEnd(marker.ProducerID, marker.Committed)
	}
	return nil
}

// replayEnd applies a marker from the log to the machine.
func replayEnd(batch record.Batch, machine any) error {
	m, ok := machine.(Transactional)
	if !ok {
		return nil
	}
	for r, err := range batch.Records(recordsBytesMax) {
		if err != nil {
			return err
		}
		marker, ok, err := record.ParseMarker(r)
		if err != nil || !ok {
			return err
		}
		m.ReplayEnd(batch.ProducerID(), marker.Type == record.ControlCommit)
	}
	return nil
}

// replayOne applies one record to a machine. producer is the ID of the producer whose transaction
// contains the record, or record.NoProducerID.
func replayOne(machine Machine, producer int64, r Record) error {
	if m, ok := machine.(Transactional); ok && producer != record.NoProducerID {
		return m.ReplayPending(producer, r)
	}
	return machine.Replay(r)
}

func notifyElected(machine any, epoch int32) {
	if m, ok := machine.(Electable); ok {
		m.Elected(epoch)
	}
}
