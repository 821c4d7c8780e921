package commitlog

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"odradek/broker/base/aging"
	"odradek/broker/env/buggify"
	"odradek/broker/record"
)

// AppendInfo is the result of an append.
type AppendInfo struct {
	FirstOffset    int64
	LastOffset     int64 // inclusive
	LogAppendTime  int64 // milliseconds since 1970; -1 when message.timestamp.type is CreateTime
	LogStartOffset int64
	// Duplicate reports that an idempotent producer has sent these batches before. Nothing was
	// appended, and the offsets are those of the original append.
	Duplicate bool
}

// appendSet describes validated batches that are about to be written.
type appendSet struct {
	batches      []byte // concatenated, as they are written
	first, last  int64  // offsets, inclusive
	maxTimestamp int64
	appendTime   int64 // -1 if the records keep their own timestamps
	hasGap       bool  // offsets are skipped before one of the batches
}

// Append appends the batches that Admit or Combine returned at the end of the log, as its leader.
// It modifies them in place to set the base offsets, the leader epoch and, if the topic uses it, the
// log append time. It then writes them with one WriteAt. The caller may reuse the memory afterwards.
//
// The first batch of a transaction requires guard, the token that BeginVerification returned before
// the transaction was verified with its coordinator. Pass 0 for other batches.
//
// Either all batches are appended or none. Errors: those of package record, ErrMessageTooLarge,
// ErrRecordListTooLarge, ErrInvalidTimestamp, ErrOutOfOrderSequence, ErrInvalidProducerEpoch,
// ErrInvalidTxnState, ErrCoordinatorFenced, ErrStaleLeaderEpoch, ErrStorage, ErrClosed, and disk
// errors. After an error, the log is unchanged. For OriginMirror, the errors and their effects are
// those of AppendFollower.
func (l *Log) Append(a Admitted, leaderEpoch int32, guard Guard) (AppendInfo, error) {
	if a.from == OriginMirror {
		return l.appendMirrored(a, leaderEpoch)
	}
	if a.combined != nil {
		defer togetherBuffers.Put(a.combined)
	}
	l.writer.Lock()
	defer l.writer.Unlock()
	if err := l.usable(); err != nil {
		return AppendInfo{}, err
	}
	if leaderEpoch < l.epochs.last() {
		return AppendInfo{}, fmt.Errorf("%w: %d after %d", ErrStaleLeaderEpoch, leaderEpoch, l.epochs.last())
	}
	cfg, nowMs := l.config.Load(), time.Now().UnixMilli()
	l.producers.expireIfDue(nowMs, cfg)
	if a.err != nil {
		return AppendInfo{}, a.err
	}
	resumedAt := l.resumedAt()
	if known, ok, err := l.producers.checkBatches(a, guard, resumedAt); err != nil || ok {
		if ok {
			err = l.audit.checkDuplicate(a, known)
		}
		known.LogStartOffset = l.startOffset
		return known, err
	}
	if err := l.audit.checkAdmission(a, resumedAt); err != nil {
		return AppendInfo{}, err
	}
	set := l.assign(a.batches, leaderEpoch, a.cfg, nowMs)
	if err := l.write(set, cfg, nowMs); err != nil {
		return AppendInfo{}, err
	}
	return l.info(set), nil
}

// resumedAt returns the offset at which Options.ResumedEpoch starts, or 0. The caller holds writer.
func (l *Log) resumedAt() int64 {
	if l.producers.resumedEpoch <= 0 {
		return 0
	}
	_, end := l.epochs.endOffset(min(l.producers.resumedEpoch-1, l.epochs.last()), l.active().nextOffset)
	return max(end, 0)
}

// assign writes offsets and the leader epoch into validated batches.
func (l *segmentList) assign(batches []byte, leaderEpoch int32, cfg *Config, nowMs int64) appendSet {
	next := l.active().nextOffset
	set := appendSet{batches: batches, first: next, maxTimestamp: record.NoTimestamp, appendTime: -1}
	if cfg.MessageTimestampType == record.LogAppendTime {
		set.appendTime = nowMs
	}
	for batch := range eachBatch(batches) {
		batch.SetBaseOffset(next)
		batch.SetPartitionLeaderEpoch(leaderEpoch)
		if set.appendTime >= 0 {
			batch.SetLogAppendTime(set.appendTime)
		}
		set.maxTimestamp = max(set.maxTimestamp, batch.MaxTimestamp())
		next = batch.NextOffset()
	}
	set.last = next - 1
	aging.Offset31.Advanced(set.first, next)
	aging.Offset32.Advanced(set.first, next)
	return set
}

// AppendFollower appends batches from another replica's log and keeps their offsets and leader
// epochs. The offsets must increase and start at or after the log's end; compaction may have left
// gaps. Batches that end 2^31 or more offsets past the log's end don't fit in one segment and are
// not appended; the caller continues from the new end offset.
//
// Errors: those of package record, ErrNotContiguous, ErrStaleLeaderEpoch, ErrStorage, ErrClosed,
// and disk errors. After an error, the log is unchanged. If the last batch is incomplete, the error
// is record.ErrTruncated and nothing is appended.
//
// If the leader has deleted part of the first batch (DeleteRecords), the start offset of an empty
// log may lie inside that batch. The log then stores the whole batch and keeps its start offset.
// After an error in this case, the log is still empty but may start at the batch's base offset.
func (l *Log) AppendFollower(batches []byte) (AppendInfo, error) {
	l.writer.Lock()
	defer l.writer.Unlock()
	if err := l.usable(); err != nil {
		return AppendInfo{}, err
	}
	cfg, nowMs := l.config.Load(), time.Now().UnixMilli()
	l.producers.expireIfDue(nowMs, cfg)
	start := l.startOffset
	if first, _, err := record.Split(batches); err == nil && l.startsInside(first) {
		if err := l.restart(first.BaseOffset()); err != nil {
			return AppendInfo{}, err
		}
	}
	set, err := l.validateReplicated(batches)
	if err != nil {
		return AppendInfo{}, err
	}
	if err := l.write(set, cfg, nowMs); err != nil {
		return AppendInfo{}, err
	}
	if err := l.advance(start); err != nil {
		return AppendInfo{}, err
	}
	return l.info(set), nil
}

// startsInside reports whether the log is empty and starts inside the batch. A segment can't hold
// offsets below its base, so the log must then restart at the batch's base offset.
func (l *segmentList) startsInside(batch record.Batch) bool {
	end := l.active().nextOffset
	return l.startOffset == end && batch.BaseOffset() < end && batch.LastOffset() >= end && batch.Verify() == nil
}

// validateReplicated checks that batches from the leader continue the log.
func (l *segmentList) validateReplicated(batches []byte) (appendSet, error) {
	end, epoch := l.active().nextOffset, l.epochs.last()
	next := end
	set := appendSet{batches: batches, first: -1, maxTimestamp: record.NoTimestamp, appendTime: -1}
	for rest := batches; len(rest) > 0; {
		batch, tail, err := record.Split(rest)
		if err == nil {
			err = batch.Verify()
		}
		if err != nil {
			return set, err
		}
		if set.first >= 0 && batch.LastOffset()-end > math.MaxInt32 {
			set.batches = batches[:len(batches)-len(rest)]
			break
		}
		if batch.BaseOffset() < next || batch.LastOffset()-end > math.MaxInt32 {
			return set, fmt.Errorf("%w: batch starts at offset %d, log ends at %d", ErrNotContiguous, batch.BaseOffset(), next)
		}
		if batch.PartitionLeaderEpoch() < epoch {
			return set, fmt.Errorf("%w: epoch %d follows %d at offset %d", ErrStaleLeaderEpoch, batch.PartitionLeaderEpoch(), epoch, next)
		}
		if batch.IsControl() {
			if _, err := markerOf(batch); err != nil {
				return set, err
			}
		}
		if set.first < 0 {
			set.first = batch.BaseOffset()
		}
		set.hasGap = set.hasGap || hasGap(batch, next)
		latest, _ := batch.LatestTimestamp()
		set.maxTimestamp = max(set.maxTimestamp, latest)
		next, epoch, rest = batch.NextOffset(), batch.PartitionLeaderEpoch(), tail
	}
	if set.first < 0 {
		return set, fmt.Errorf("%w: no batch", record.ErrInvalid)
	}
	set.last = next - 1
	return set, nil
}

// write appends the set with one WriteAt and makes it visible to readers. After an error the log is
// unchanged, or is marked as failed if the write can't be undone. The caller holds writer.
func (l *Log) write(set appendSet, cfg *Config, nowMs int64) error {
	if l.active().shouldRoll(len(set.batches), set.last, set.maxTimestamp, nowMs, cfg) || l.active().size > 0 && buggify.Fires(buggify.RollEarly) {
		if err := l.roll(); err != nil {
			return err
		}
	}
	s := l.active()
	if set.hasGap {
		if err := l.permitGaps(s); err != nil {
			return fmt.Errorf("append at %d: %w", set.first, err)
		}
	}
	if err := l.syncer.noteEpochOf(set.batches); err != nil {
		return l.failUnlessFull("record leader epoch", err)
	}
	if s.size == 0 {
		if err := l.forgetFirstBatches(); err != nil {
			return l.failUnlessFull("remove the notes of truncated segments", err)
		}
	}
	if _, err := s.file.WriteAt(set.batches, s.size); err != nil {
		// Part of the data may have been written, and recovery would treat complete batches in it
		// as appended. Overwriting them is not enough, because a power loss can bring the older
		// bytes back. So the truncation must be durable.
		cutErr := s.file.Truncate(s.size)
		if cutErr == nil {
			cutErr = l.syncer.syncFile(s)
		}
		if cutErr != nil {
			return l.fail("append", fmt.Errorf("%w; undoing the write also failed: %w", err, cutErr))
		}
		return fmt.Errorf("append at %d: %w", set.first, err)
	}
	before := boundary{s.nextOffset, s.size}
	if l.publish(s, set, cfg, nowMs); before.position == 0 {
		l.noteFirstBatch(set.batches)
	}
	l.reportTail()
	return l.audit.checkAppended(set, before, cfg)
}

func (l *Log) publish(s *segment, set appendSet, cfg *Config, nowMs int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s.appendedMs = nowMs
	if s.fresh.observe(s.size, time.Now()); s.size == 0 {
		s.notedCRC = record.Batch(set.batches).CRC()
	}
	if l.audit.stableFrom == noOffset {
		l.audit.stableFrom = set.first
	}
	for batch := range eachBatch(set.batches) {
		s.catalog.add(batch)
		l.addBatch(s, batch, cfg.IndexIntervalBytes)
		l.producers.endVerification(batch)
	}
}

// addBatch adds a batch that is already in the file, at the end of s, to the log's in-memory state.
// The caller holds mu, or is opening the log.
func (l *Log) addBatch(s *segment, batch record.Batch, indexInterval int64) {
	s.observe(batch, indexInterval)
	l.tail.push(s.nextOffset, s.size)
	if epoch := batch.PartitionLeaderEpoch(); epoch >= 0 && epoch != l.epochs.last() {
		l.epochs.assign(epoch, batch.BaseOffset())
	}
	l.epochs.markUsed()
	if aborted, ok := l.producers.applyBatch(batch); ok {
		s.noteAborted(aborted)
	}
}

func (l *segmentList) info(set appendSet) AppendInfo {
	return AppendInfo{FirstOffset: set.first, LastOffset: set.last, LogAppendTime: set.appendTime, LogStartOffset: l.startOffset}
}

// ExpireProducers removes the expired producers if a check is due. Appends do this themselves, so it
// is needed only for an idle log, and does not wait for a write in progress.
func (l *Log) ExpireProducers() {
	if !l.writer.TryLock() {
		return
	}
	defer l.writer.Unlock()
	if l.usable() == nil {
		l.producers.expireIfDue(time.Now().UnixMilli(), l.config.Load())
	}
}

func (ps *producerStore) expireIfDue(nowMs int64, cfg *Config) {
	if nowMs-ps.purgedMs < cmp.Or(cfg.ProducerIDCheckMs, producerPurgeMs) {
		return
	}
	ps.mu.Lock()
	defer ps.mu.Unlock()
	aging.ProducerCheck.Reached()
	ps.purgedMs = nowMs
	ps.audit.noteExpiration(nowMs, cfg.ProducerIDExpirationMs)
	ps.expire(nowMs, cfg.ProducerIDExpirationMs)
	ps.expireVerifications(nowMs, cfg.ProducerIDExpirationMs)
}

// eachBatch iterates over batches that have already been validated.
func eachBatch(batches []byte) func(yield func(record.Batch) bool) {
	return func(yield func(record.Batch) bool) {
		for rest := batches; len(rest) > 0; {
			batch, tail, err := record.Split(rest)
			if err != nil {
				panic("commitlog: validated batches can't be split: " + err.Error())
			}
			if !yield(batch) {
				return
			}
			rest = tail
		}
	}
}
