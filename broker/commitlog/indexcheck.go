package commitlog

import (
	"errors"
	"slices"

	"odradek/broker/env"
	"odradek/broker/record"
)

// indexCheck verifies the indexes of a segment, which have no checksums, against the
// batches that the scrub reads.
//
// The offset and time indexes are checked entry by entry. They can't be compared with rebuilt ones,
// because index.interval.bytes may have changed since they were written.
//
// The aborted transactions are derived from the batches and the producer snapshot at the segment's
// base offset. If that snapshot is missing, or the result differs from the file (which is normal
// after compaction), reconcileAborted replays a longer part of the log.
type indexCheck struct {
	log      *Log
	segment  *pinnedSegment
	interval int64
	stored   index           // entries read from the files; offset and time entries are removed as they match a batch
	wrong    map[string]bool // suffixes of the index files that are unreadable or malformed
	lastTime timeEntry       // the last time entry that matched a batch
	rebuilt  segment

	open     txnTracker // nil until the first batch of a transaction
	complete bool       // open was initialized from a producer snapshot
	hasAbort bool       // there is an abort marker

	wrongAborted   bool // see inheritance.wrongAborted
	partlyVerified bool // see inheritance.partlyVerified
}

// newIndexCheck reads the index files of a segment. A file that can't be read counts as wrong.
func (l *Log) newIndexCheck(s *pinnedSegment) (*indexCheck, error) {
	cfg, count := l.config.Load(), s.next-s.base
	c := &indexCheck{log: l, segment: s, interval: cfg.IndexIntervalBytes, wrong: map[string]bool{}, lastTime: timeEntry{record.NoTimestamp, -1}}
	c.rebuilt.base = s.base
	c.rebuilt.reset()
	if s.unwritten != nil {
		return c, c.loadUnwritten(s.unwritten)
	}
	offsets, offsetsErr := env.ReadFile(l.disk, l.path(segmentName(s.base, indexSuffix)), indexBytesMax(cfg))
	times, timesErr := env.ReadFile(l.disk, l.path(segmentName(s.base, timeIndexSuffix)), 2*indexBytesMax(cfg))
	aborted, abortedErr := loadAborted(l.disk, l.dir, s.base, count, abortedBytesMax)
	for _, err := range []error{offsetsErr, timesErr, abortedErr} {
		if err != nil && env.Passes(err) {
			return nil, err
		}
	}
	byOffset, err := decodeIndex(offsets, nil, s.size, count)
	c.wrong[indexSuffix] = offsetsErr != nil || err != nil
	byTime, err := decodeIndex(nil, times, s.size, count)
	c.wrong[timeIndexSuffix] = timesErr != nil || err != nil
	c.wrong[txnIndexSuffix] = abortedErr != nil
	c.stored = index{offsets: byOffset.offsets, times: byTime.times, aborted: aborted}
	return c, nil
}

// loadUnwritten joins the entries of x with the earlier ones, which checkpoints have moved to the files.
func (c *indexCheck) loadUnwritten(x *index) error {
	offsets, offsetsErr := offsetFile.read(&c.log.directory, c.segment.base, 0, x.unloaded.offsets)
	times, timesErr := timeFile.read(&c.log.directory, c.segment.base, 0, x.unloaded.times)
	if err := errors.Join(offsetsErr, timesErr); env.Passes(err) {
		return err
	}
	c.wrong[indexSuffix], c.wrong[timeIndexSuffix] = offsetsErr != nil, timesErr != nil
	c.stored = index{offsets: append(offsets, x.offsets...), times: append(times, x.times...), aborted: x.aborted}
	return nil
}

// observe processes the segment's next batch.
func (c *indexCheck) observe(batch record.Batch) {
	s, x := &c.rebuilt, &c.stored
	if len(x.offsets) > 0 && x.offsets[0] == (indexEntry{int32(batch.LastOffset() - s.base), int32(s.size)}) {
		x.offsets = x.offsets[1:]
	}
	s.observe(batch, c.interval)
	if len(x.times) > 0 && x.times[0] == (timeEntry{s.maxTimestamp, int32(s.maxTimestampOffset - s.base)}) {
		c.lastTime, x.times = x.times[0], x.times[1:]
	}
	if c.open == nil && batch.IsTransactional() {
		c.log.damage.transactional.Store(true)
		c.open, c.complete = c.log.producers.openAt(s.base)
	}
	if marker, txn, wasOpen := c.open.observe(batch); marker != nil && marker.Type == record.ControlAbort {
		if c.hasAbort = true; wasOpen {
			s.noteAborted(AbortedTxn{batch.ProducerID(), txn.first, batch.LastOffset(), c.open.firstOpen(batch.NextOffset())})
		}
	}
}

// finish returns the suffixes of the indexes that are wrong. It returns none unless all batches
// were intact, because the index files of a damaged segment are rebuilt by its repair. If finish
// has to read more batches, it calls read with the size of each.
func (c *indexCheck) finish(read func(bytes int) error) (suffixes []string, err error) {
	s := &c.rebuilt
	if s.size != c.segment.size || s.nextOffset != c.segment.next {
		return nil, c.checkAbortedAroundDamage(read)
	}
	s.completeTimeIndex()
	if c.hasAbort && (!c.complete || !slices.Equal(s.index.aborted, c.stored.aborted)) {
		aborted, err := c.reconcileAborted(read, Damage.err)
		if errors.Is(err, ErrDamaged) {
			return nil, c.checkAbortedAroundDamage(read) // an earlier segment has to be repaired first
		}
		if err != nil {
			return nil, err
		}
		s.setAborted(aborted)
	}
	for i, mismatch := range [len(indexSuffixes)]bool{
		len(c.stored.offsets) > 0,
		len(c.stored.times) > 0 || c.segment.settled && c.lastTime.timestamp != s.maxTimestamp,
		!slices.Equal(s.index.aborted, c.stored.aborted),
	} {
		if mismatch || c.wrong[indexSuffixes[i]] {
			suffixes = append(suffixes, indexSuffixes[i])
		}
	}
	return suffixes, nil
}

// checkAbortedAroundDamage sets wrongAborted if an intact abort marker lacks a matching entry.
func (c *indexCheck) checkAbortedAroundDamage(read func(bytes int) error) error {
	c.partlyVerified = true
	if !c.hasAbort {
		return nil
	}
	derived, err := c.reconcileAborted(read, func(Damage) error { return nil })
	stored := c.stored.aborted // in the same order
	for _, a := range derived {
		i := slices.Index(stored, a)
		if c.wrongAborted = i < 0; c.wrongAborted {
			break
		}
		stored = stored[i+1:]
	}
	return err
}

// reconcileAborted derives the segment's aborted transactions by replaying the batches that are in
// the log now. If batches have been removed, a stored entry may start earlier than the remaining
// batches of its transaction. Such an entry is kept if it makes consumers skip the same records.
func (c *indexCheck) reconcileAborted(read func(bytes int) error, damaged func(Damage) error) ([]AbortedTxn, error) {
	s, from := c.segment, c.log.producers.replayStart(c.segment.base)
	stored := map[int64]AbortedTxn{}
	for _, a := range c.stored.aborted {
		stored[a.LastOffset], from = a, max(min(from, a.FirstOffset, a.LastStableOffset), 0)
	}
	var aborted []AbortedTxn
	open, lastMarker, next, removed := txnTracker{}, map[int64]int64{}, from, false
	err := c.log.replay(from, s.next, func(batch record.Batch) error {
		removed, next = removed || batch.BaseOffset() > next || batch.NumRecords() == 0, batch.NextOffset()
		marker, txn, wasOpen := open.observe(batch)
		if marker == nil {
			return read(len(batch))
		}
		id, offset := batch.ProducerID(), batch.LastOffset()
		if marker.Type == record.ControlAbort && offset >= s.base {
			derived := AbortedTxn{id, txn.first, offset, open.firstOpen(next)}
			a, known := stored[offset]
			previous, hasPrevious := lastMarker[id]
			switch {
			case removed && known && a.ProducerID == id && a.LastStableOffset <= derived.LastStableOffset &&
				(!wasOpen || a.FirstOffset <= txn.first) && (!hasPrevious || a.FirstOffset > previous):
				aborted = append(aborted, a)
			case wasOpen:
				aborted = append(aborted, derived)
			}
		}
		lastMarker[id] = offset
		return read(len(batch))
	}, damaged)
	return aborted, err
}

// replaceIndex replaces a segment's index files that have the given suffixes, each atomically, and
// returns their number. It does nothing if the segment has changed since it was pinned.
func (sy *syncer) replaceIndex(pinned *pinnedSegment, rebuilt *segment, suffixes []string) (int, error) {
	sy.lock()
	defer sy.unlock()
	s, x := pinned.segment, rebuilt.index
	sy.mu.RLock()
	err := sy.usable()
	current := sy.segments[sy.segmentAt(s.base)] == s && s.file == pinned.file && s.size == pinned.size && s.durable()
	sy.mu.RUnlock()
	if err != nil || !current {
		return 0, err
	}
	for i, suffix := range suffixes {
		name := segmentName(s.base, suffix)
		switch suffix {
		case indexSuffix:
			err = env.WriteFileAtomic(sy.disk, sy.path(name), x.encodeOffsets())
		case timeIndexSuffix:
			err = env.WriteFileAtomic(sy.disk, sy.path(name), x.encodeTimes())
		default:
			err = sy.writeAborted(name, x.aborted)
		}
		if err != nil {
			return i, sy.failUnlessFull("rebuild "+name, err)
		}
		sy.logger.Warn("index file did not match its segment and was rebuilt", "dir", sy.dir, "file", name)
	}
	sy.mu.Lock()
	defer sy.mu.Unlock()
	s.maxTimestamp, s.maxTimestampOffset = rebuilt.maxTimestamp, rebuilt.maxTimestampOffset
	sy.keepLoaded(s, x)
	sy.hints.clear()
	sy.indexRebuilds.Add(1)
	return len(suffixes), nil
}
