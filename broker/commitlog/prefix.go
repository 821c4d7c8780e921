package commitlog

import (
	"slices"

	"odradek/broker/record"
)

// prefix returns the state of s with only the batches before offset, without its aborted transactions.
// The caller holds writer and syncLock.
func (l *segmentList) prefix(s *segment, offset int64) (*segment, error) {
	kept, interval := l.indexedPrefix(s, offset), l.config.Load().IndexIntervalBytes
	if kept == nil {
		kept = &segment{base: s.base, file: s.file}
		kept.reset()
	}
	return kept, s.eachBetween(kept.end(), s.end(), offset, func(batch record.Batch) { kept.observe(batch, interval) }, kept.skipTo)
}

// indexedPrefix derives the state of s after its last indexed batch before offset from the indexes.
// That is possible because the time index has the greatest timestamp as of each offset entry. It returns
// nil if s is small or damaged, or if the batches don't confirm the entries.
func (l *segmentList) indexedPrefix(s *segment, offset int64) *segment {
	l.mu.RLock()
	x, usable := s.currentIndex(), s.isLarge() && len(s.damage) == 0 && !s.maxTimestampUnknown
	if s.durable() {
		x = indexOnDisk // entries in memory are trusted, and those that loadIndex has read are unverified
	}
	l.mu.RUnlock()
	if !usable {
		return nil
	}
	e, offsets, err := offsetFile.search(&l.directory, s.base, x.unloaded.offsets, x.offsets, func(e indexEntry) bool { return int64(e.offset) < offset-s.base }, nil)
	if err != nil || e.position <= indexlessBytesMax { // a shorter segment loses its index files
		return nil
	}
	scan := lookupScanner(s.file, int64(e.position), s.size)
	defer scan.release()
	batch, err := scan.verified()
	if err != nil || batch.LastOffset() != s.base+int64(e.offset) {
		return nil
	}
	kept := &segment{base: s.base, file: s.file}
	kept.reset()
	kept.size, kept.nextOffset, kept.firstTimestamp = scan.pos+int64(len(batch)), batch.NextOffset(), s.firstTimestamp
	kept.index.bytesSinceEntry = int64(len(batch))
	kept.index.offsets, kept.index.unloaded.offsets = firstEntries(x.offsets, x.unloaded.offsets, offsets, e)
	if s.maxTimestamp == record.NoTimestamp {
		return kept
	}
	t, times, ok := l.greatestTimeUpTo(s, &x, e.offset)
	if !ok {
		return nil
	}
	kept.maxTimestamp, kept.maxTimestampOffset = t.timestamp, s.base+int64(t.offset)
	kept.index.times, kept.index.unloaded.times = firstEntries(x.times, x.unloaded.times, times, t)
	return kept
}

// greatestTimeUpTo returns the last time entry of x up to a relative offset, and its number from 1.
// Retention will rely on it, so ok is false unless the batches confirm both it and the next entry.
func (l *segmentList) greatestTimeUpTo(s *segment, x *index, relative int32) (t timeEntry, count int64, ok bool) {
	v := view{log: l, segment: s, file: s.file, base: s.base, size: s.size}
	t, count, err := timeFile.search(&l.directory, s.base, x.unloaded.times, x.times, func(t timeEntry) bool { return t.offset <= relative }, nil)
	if err != nil || count == 0 {
		return t, count, false
	}
	if _, ok = v.batchOfTime(t); !ok || t.timestamp == s.maxTimestamp || count >= x.unloaded.times {
		return t, count, ok
	}
	next, err := timeFile.lastOf(&l.directory, s.base, count+1)
	if err != nil || next[0].offset <= relative {
		return t, count, false
	}
	_, ok = v.batchOfTime(next[0])
	return t, count, ok
}

// firstEntries shortens an index to count entries, which end with last. It returns those that stay in
// memory, and the number of the others.
func firstEntries[E any](inMemory []E, unloaded, count int64, last E) ([]E, int64) {
	if count > unloaded {
		return slices.Clone(inMemory[:count-unloaded]), unloaded
	}
	return []E{last}, count - 1
}
