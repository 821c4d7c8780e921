package commitlog

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"slices"

	"odradek/broker/base/invariant"
	"odradek/broker/record"
)

// compareSegments compares the segments, their indexes and the epoch history with each other and
// with the catalogs that exist. The caller holds writer and mu.
func (au *audit) compareSegments() *discrepancy {
	if d := au.compareLayout(); d != nil {
		return d
	}
	for i, s := range au.segments {
		d := au.compareSummaries(i)
		if batches, ok := s.catalog.list(); ok && d == nil {
			if d = compareExtent(s, batches); d == nil && !au.distrusted {
				d = compareIndex(s, batches)
			}
		}
		if d != nil {
			return d
		}
	}
	if d := au.compareTail(); d != nil || au.distrusted {
		return d
	}
	return au.compareEpochs()
}

// compareLayout checks the order and the states of the segments, and the offsets that refer to them.
func (au *audit) compareLayout() *discrepancy {
	end, size := au.active().nextOffset, int64(0)
	for i, s := range au.segments[:len(au.segments)-1] {
		// Segments before the start offset may be left over from an interrupted deletion.
		if next := au.segments[i+1].base; !s.sealed || s.nextOffset > next || s.nextOffset < next && next > au.startOffset {
			return differs("commitlog/segments-contiguous", "segment %d (sealed %t) ends at %d, and the next starts at %d", s.base, s.sealed, s.nextOffset, next)
		}
		size += s.size
	}
	switch s, n := au.active(), len(au.producers.snapshots); {
	case s.sealed || s.unsettled || s.index == nil:
		return differs("commitlog/segments-contiguous", "active segment %d: sealed %t, unsettled %t, has index %t", s.base, s.sealed, s.unsettled, s.index != nil)
	case au.startOffset < au.segments[0].base || au.startOffset > end || au.syncer.synced.Load() > end:
		return differs("commitlog/offsets-in-log", "start offset %d and synced offset %d in segments from %d to %d", au.startOffset, au.syncer.synced.Load(), au.segments[0].base, end)
	case au.sealed.size != size:
		return differs("commitlog/summaries", "sealed segments have %d bytes, but the summary has %d", size, au.sealed.size)
	case !slices.IsSorted(au.producers.snapshots) || n > 0 && au.producers.snapshots[n-1] > end:
		return differs("commitlog/snapshots-in-log", "snapshots are at %v, and the log ends at %d", au.producers.snapshots, end)
	}
	return nil
}

// compareSummaries checks the summaries of the i-th segment against what they summarize.
func (au *audit) compareSummaries(i int) *discrepancy {
	s := au.segments[i]
	if aborted, known := s.knownAborted(); known {
		lowest := int64(math.MaxInt64)
		for _, a := range aborted {
			lowest = min(lowest, a.FirstOffset)
		}
		if s.aborted.count != len(aborted) || s.aborted.firsts.min() != lowest || !s.aborted.describes(aborted) {
			return differs("commitlog/summaries", "segment %d has aborted transactions %v, but their summary is %+v", s.base, aborted, s.aborted)
		}
	}
	if s == au.active() {
		return nil
	}
	latest := ^s.maxTimestamp
	if s.maxTimestampUnknown {
		latest = math.MinInt64
	}
	has := func(t *minTree, value int64) bool {
		return t.levels != nil && len(t.levels[0]) == len(au.segments)-1 && t.levels[0][i] == value && t.min() <= value
	}
	if !has(&au.sealed.latest, latest) || !has(&au.sealed.abortedFirst, s.aborted.firsts.min()) {
		return differs("commitlog/summaries", "the summary of the sealed segments does not describe segment %d", s.base)
	}
	return nil
}

// compareExtent checks a segment's size and end offset.
func compareExtent(s *segment, batches []batchInfo) *discrepancy {
	if s.size != sizeOf(batches) || !spansSegment(batches, s) || s.syncedSize > s.size {
		return differs("commitlog/segment-extent", "segment %d ends at offset %d with %d bytes (%d synced), which does not fit its %d batches of %d bytes",
			s.base, s.nextOffset, s.size, s.syncedSize, len(batches), sizeOf(batches))
	}
	return nil
}

// compareIndex checks a segment's timestamps and, until the segment is settled, each entry of its
// indexes. It does not check the spacing of the entries, which depends on past configurations.
func compareIndex(s *segment, batches []batchInfo) *discrepancy {
	var x index
	if s.index != nil && (!s.sealed || s.unsettled) {
		x = *s.index
	}
	first, greatest, greatestAt, unknown := record.NoTimestamp, record.NoTimestamp, int64(-1), false
	for i := range batches {
		b := &batches[i]
		relative := int32(b.last() - s.base)
		if i == 0 {
			first = b.latestMs
		} else if len(x.offsets) > 0 && x.offsets[0] == (indexEntry{relative, int32(b.position)}) {
			x.offsets = x.offsets[1:]
		}
		unknown = unknown || !b.latestKnown
		if b.records > 0 && b.latestMs > greatest {
			greatest, greatestAt = b.latestMs, b.last()
			if len(x.times) > 0 && x.times[0] == (timeEntry{greatest, relative}) {
				x.times = x.times[1:]
			}
		}
	}
	switch {
	case s.firstTimestamp != first || s.maxTimestamp != greatest || s.maxTimestampOffset != greatestAt || s.maxTimestampUnknown != unknown:
		return differsAt(s.base, "commitlog/segment-timestamps", "segment %d has first timestamp %d and greatest %d at offset %d (unknown %t), want %d and %d at %d (%t)",
			s.base, s.firstTimestamp, s.maxTimestamp, s.maxTimestampOffset, s.maxTimestampUnknown, first, greatest, greatestAt, unknown)
	case len(x.offsets) > 0:
		return differsAt(s.base, "commitlog/offset-index", "entry %+v of segment %d matches no batch", x.offsets[0], s.base)
	case len(x.times) > 0:
		return differsAt(s.base, "commitlog/time-index", "entry %+v of segment %d matches no batch", x.times[0], s.base)
	}
	return nil
}

// compareTail checks that the tail has the newest boundaries of the active segment.
func (au *audit) compareTail() *discrepancy {
	s := au.active()
	batches, ok := s.catalog.list()
	for age := 0; ok && age < max(min(au.tail.count, tailSize), 1); age++ {
		want := boundary{s.base, 0}
		if i := len(batches) - 1 - age; i >= 0 {
			want = boundary{batches[i].next, batches[i].end}
		}
		if au.tail.count == 0 || au.tail.ring[(au.tail.count-1-age)%tailSize] != want {
			return differs("commitlog/tail", "the tail of segment %d lacks boundary %v, %d batches before the end", s.base, want, age)
		}
	}
	return nil
}

// compareEpochs checks that the epoch history is ordered, and has the epoch of each readable batch.
// It may also have epochs without records.
func (au *audit) compareEpochs() *discrepancy {
	const name = "commitlog/epoch-history"
	entries, end := au.epochs.entries, au.active().nextOffset
	previous := epochEntry{-1, au.startOffset - 1}
	for _, e := range entries {
		if e.epoch <= previous.epoch || e.start <= previous.start || e.start > end {
			return differs(name, "epochs %v in a log from %d to %d", entries, au.startOffset, end)
		}
		previous = e
	}
	current := epochEntry{-1, -1}
	for b := range au.eachCataloged {
		for len(entries) > 0 && entries[0].start < b.next {
			current, entries = entries[0], entries[1:]
		}
		if b.next > au.startOffset && b.leaderEpoch >= 0 && (current.epoch != b.leaderEpoch || current.start > max(b.base, au.startOffset)) {
			return differsAt(b.base, name, "batch at offset %d has epoch %d, but the history is %v", b.base, b.leaderEpoch, au.epochs.entries)
		}
	}
	return nil
}

// loadedWrongly reports whether d concerns a segment whose aborted transactions in memory differ
// from its transaction index file. In that case, corruption of the file can't explain d. The caller
// holds writer.
func (au *audit) loadedWrongly(d *discrepancy) bool {
	if d.name != abortedInvariant {
		return false
	}
	s := au.segments[au.segmentAt(d.loadedAt)]
	stored, err := loadAborted(au.disk, au.dir, s.base, s.nextOffset-s.base, abortedBytesMax)
	au.mu.RLock()
	defer au.mu.RUnlock()
	return err == nil && s.index == nil && !s.aborted.describes(stored)
}

// checkIndexFiles reads back the index files that were just written for a segment, if the expensive
// assertions are on. The check can't wait for the next Open, when a wrongly written file would look
// like disk corruption. The caller holds syncLock.
func (au *audit) checkIndexFiles(s *segment) error {
	writtenEarlier := au.syncer.recovery.clean && au.syncer.recovery.base == s.base && au.syncer.recovery.position == s.size
	if !invariant.Expensive() || writtenEarlier {
		return nil
	}
	au.mu.Lock()
	x, intact := s.index, s.catalog != nil && !au.distrusted
	if x != nil && s.catalog != nil {
		s.catalog.aborted = slices.Clone(x.aborted)
	}
	au.mu.Unlock()
	if x == nil {
		return nil
	}
	stored, err := au.readBackIndex(s, x)
	if intact && (errors.Is(err, errIndexDamaged) || errors.Is(err, fs.ErrNotExist)) {
		// Open would silently rebuild such files, so report them here. First rule out a transient
		// read error or a removed directory.
		_, again := au.readBackIndex(s, x)
		if _, statErr := au.disk.Stat(s.file.name); statErr == nil && again != nil && again.Error() == err.Error() {
			return au.violated("commitlog/index-files", "the index files of segment %d are unusable: %v", s.base, err)
		}
	}
	if err != nil {
		return nil
	}
	hasGreatest := s.maxTimestamp == record.NoTimestamp || len(x.times) > 0 && x.times[len(x.times)-1].timestamp == s.maxTimestamp
	if !slices.Equal(stored.offsets, x.offsets) || !slices.Equal(stored.times, x.times) || !slices.Equal(stored.aborted, x.aborted) || !hasGreatest {
		return au.violated("commitlog/index-files", "segment %d with greatest timestamp %d has index %v, but its files have %v", s.base, s.maxTimestamp, *x, stored)
	}
	return nil
}

// readBackIndex loads a segment's index files. If the segment is stored without offset and time
// index files, those entries are taken from x.
func (au *audit) readBackIndex(s *segment, x *index) (index, error) {
	if !s.omitsIndexFiles(s.size) && x.unloaded != (entryCounts{}) {
		// The earlier entries were not written now, and may have been damaged since.
		offsets, offsetsErr := offsetFile.read(&au.directory, s.base, x.unloaded.offsets, x.counts().offsets)
		times, timesErr := timeFile.read(&au.directory, s.base, x.unloaded.times, x.counts().times)
		aborted, err := loadAborted(au.disk, au.dir, s.base, s.nextOffset-s.base, abortedBytesMax)
		return index{offsets: offsets, times: times, aborted: aborted}, errors.Join(offsetsErr, timesErr, err)
	}
	if !s.omitsIndexFiles(s.size) {
		return loadIndex(au.disk, au.dir, s.base, s.size, s.nextOffset-s.base, math.MaxInt32)
	}
	for _, suffix := range []string{indexSuffix, timeIndexSuffix} {
		if _, err := au.disk.Stat(au.path(segmentName(s.base, suffix))); err == nil {
			return index{}, fmt.Errorf("%w: an outdated %s file remains", errIndexDamaged, suffix)
		}
	}
	aborted, err := loadAborted(au.disk, au.dir, s.base, s.nextOffset-s.base, abortedBytesMax)
	return index{offsets: x.offsets, times: x.times, aborted: aborted}, err
}

// checkEpochFile checks that the epoch checkpoint covers the offsets before end, if the expensive
// assertions are on. The caller holds syncLock.
func (au *audit) checkEpochFile(end int64) error {
	if !invariant.Expensive() {
		return nil
	}
	content, ok, _ := au.readCheckpoint(epochFile)
	entries, err := decodeEpochs(content)
	if !ok || err != nil {
		return nil
	}
	stored := epochCache{entries: entries}
	au.mu.RLock()
	defer au.mu.RUnlock()
	for _, e := range au.epochs.entries {
		if e.start < end && stored.at(e.start) != e.epoch && !au.distrusted {
			return au.violated("commitlog/epoch-file", "epochs are %v, but the file has %v at recovery point %d", au.epochs.entries, entries, end)
		}
	}
	return nil
}
