package coord

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/env/sometimes"
	"odradek/broker/record"
	"odradek/broker/replica"
)

// These bound the backoff between attempts to load a partition. A partition may not be ready yet,
// because a newly created log is opened in the background.
const (
	loadBackoffMin = 10 * time.Millisecond
	loadBackoffMax = time.Second
)

// recordsBytesMax limits the decompressed size of a batch.
const recordsBytesMax = 64 << 20

// load replays the log into a new machine and activates the shard. It retries until it succeeds or
// the shard is closed, because no other node can serve this partition.
func (s *shard[M]) load() {
	defer close(s.loadEnded)
	s.mu.Lock()
	offline := s.offline
	s.mu.Unlock()
	offline.wait(s.runtime.ctx.Done())
	for backoff := loadBackoffMin; ; backoff = min(2*backoff, loadBackoffMax) {
		if s.currentEpoch() < 0 || s.tryLoad() {
			return
		}
		select {
		case <-time.After(backoff):
		case <-s.runtime.ctx.Done():
			return
		}
	}
}

// currentEpoch returns the shard's leader epoch, or -1 if the shard is closed.
func (s *shard[M]) currentEpoch() int32 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.state == shardClosed {
		return -1
	}
	return s.epoch
}

// tryLoad makes one attempt to load the shard. It returns false if the caller should retry.
func (s *shard[M]) tryLoad() bool {
	started := time.Now()
	partition, err := s.runtime.cfg.Partition(s.topicID, s.index)
	if err != nil {
		return false
	}
	select {
	case s.runtime.loading <- struct{}{}:
	case <-s.runtime.ctx.Done():
		return true
	}
	machine, shadow := s.runtime.cfg.New(), s.newShadow()
	end, records, err := s.replayLog(partition, machine, shadow, nil)
	// Release the load slot, because the remaining steps may be slow but need no memory.
	<-s.runtime.loading
	if err != nil {
		s.runtime.cfg.Logger.Debug("loading a coordinator's partition failed", "topic", s.runtime.cfg.Topic, "partition", s.index, "error", err)
		return false
	}
	if records > 0 {
		sometimes.Reached(sometimes.CoordinatorReplayed)
	}
	if !s.awaitCommitted(partition, end) {
		return false
	}
	s.activate(partition, machine, shadow, end)
	s.runtime.cfg.Logger.Debug("coordinator's partition loaded", "topic", s.runtime.cfg.Topic, "partition", s.index,
		"records", records, "end", end, "took", time.Since(started))
	return true
}

// replayLog applies every record of the log to the machine. The log cannot grow in the meantime,
// because the shard is the only writer in this epoch. If stopsAt is set, the replay ends before the
// first batch for which it returns true.
func (s *shard[M]) replayLog(partition Partition, machine Machine, shadow *shadow, stopsAt func(record.Batch) bool) (end int64, records int, err error) {
	var buf []byte
	offset := int64(-1)
	for {
		epoch := s.currentEpoch()
		if epoch < 0 {
			return 0, 0, kerr.NotCoordinator
		}
		if offset < 0 {
			start, err := partition.ListOffset(epoch, replica.LogEnd, replica.TimestampEarliest)
			if err != nil {
				return 0, 0, err
			}
			offset = start.Offset
			shadow.startAt(start.Offset)
		}
		result := partition.Fetch(newFetchRequest(epoch, offset, replica.LogEnd, s.runtime.cfg.LoadBytes))
		switch {
		case result.Err != nil:
			return 0, 0, result.Err
		case result.Slice == nil:
			return offset, records, nil
		}
		buf = slices.Grow(buf[:0], result.Slice.Len())[:result.Slice.Len()]
		err = result.Slice.ReadInto(buf)
		result.Slice.Release()
		if err != nil {
			return 0, 0, err
		}
		for rest := buf; len(rest) > 0; {
			var batch record.Batch
			if batch, rest, err = record.Split(rest); err != nil {
				return 0, 0, fmt.Errorf("at offset %d: %w", offset, err)
			}
			if stopsAt != nil && stopsAt(batch) {
				return offset, records, nil
			}
			n, err := s.replayBatch(batch, machine)
			if err != nil {
				return 0, 0, fmt.Errorf("at offset %d: %w", offset, err)
			}
			records += n
			offset = batch.NextOffset()
		}
		shadow.replayLoaded(buf)
	}
}

func (s *shard[M]) replayBatch(batch record.Batch, machine Machine) (records int, err error) {
	if err := batch.Verify(); err != nil {
		return 0, err
	}
	if batch.IsControl() {
		return 0, replayEnd(batch, machine)
	}
	producer := record.NoProducerID
	if batch.IsTransactional() {
		producer = batch.ProducerID()
	}
	for r, err := range batch.Records(recordsBytesMax) {
		if err != nil {
			return 0, err
		}
		records++
		// Copy the record, because the machine retains it and the buffer is reused.
		if err := replayOne(machine, producer, Record{Key: cloned(r.Key), Value: cloned(r.Value)}); err != nil {
			s.runtime.cfg.Logger.Error("coordinator's record skipped", "topic", s.runtime.cfg.Topic, "partition", s.index,
				"offset", r.Offset, "error", err)
		}
	}
	return records, nil
}

func cloned(b []byte) []byte {
	if b == nil {
		return nil
	}
	return append(make([]byte, 0, len(b)), b...)
}

func newFetchRequest(epoch int32, offset int64, isolation replica.Isolation, bytes int) replica.FetchRequest {
	return replica.FetchRequest{
		Offset: offset, CurrentLeaderEpoch: epoch, LastFetchedEpoch: -1, LogStartOffset: -1,
		MaxBytes: bytes, AtLeastOne: true, Isolation: isolation, ReplicaID: -1, ReplicaEpoch: -1,
	}
}

// awaitCommitted waits until all records before end are committed. It returns false if leadership
// changed.
func (s *shard[M]) awaitCommitted(partition Partition, end int64) bool {
	waiter := replica.NewWaiter()
	for end > 0 {
		epoch := s.currentEpoch()
		if epoch < 0 {
			return false
		}
		watch := partition.Watch(waiter, replica.HighWatermark, end-1)
		result := partition.Fetch(newFetchRequest(epoch, end, replica.HighWatermark, 1))
		if result.Slice != nil {
			result.Slice.Release()
		}
		if result.Err == nil && result.HighWatermark < end {
			select {
			case <-waiter.C:
			case <-s.runtime.ctx.Done():
				result.Err = kerr.NotCoordinator
			}
		}
		watch.Unwatch()
		if result.Err != nil || result.HighWatermark >= end {
			return result.Err == nil
		}
	}
	return true
}

// activate installs a loaded machine and starts serving requests.
func (s *shard[M]) activate(partition Partition, machine M, shadow *shadow, end int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.state == shardClosed {
		return
	}
	s.partition, s.machine, s.appended, s.state = partition, machine, end, active
	s.checker, _ = any(machine).(Checker)
	s.shadow = shadow
	s.commits.advance(end)
	if end > 0 {
		sometimes.Reached(sometimes.CoordinatorReloaded)
	}
	now := time.Now()
	notifyElected(machine, s.epoch)
	for _, e := range machine.Loaded(now) {
		s.perform(e, now)
	}
	for _, decide := range s.deferred {
		if s.state == active {
			s.perform(decide(machine, now), now)
		}
	}
	s.deferred = nil
	s.finishOperation(now)
}
