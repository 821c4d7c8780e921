package commitlog

import (
	"fmt"
	"io"
	"math"
)

// The indexes of settled segments are searched in their files. A lookup needs a logarithmic number
// of small reads and keeps nothing in memory, however many readers and segments there are.
//
// The index files have no checksums, and compaction or a truncation may replace them during a
// search. So an entry is used only if it matches the header of the batch that it points to.

const (
	// indexBlockSize is the size in bytes at which a search stops bisecting and reads the rest.
	indexBlockSize = lookupWindow
	// unindexedBytesMax is the distance in bytes up to which reading batch headers is cheaper than
	// searching an index file.
	unindexedBytesMax = 8 * lookupWindow
)

// searchIndexFile binary-searches an index file and returns the last entry for which before is
// true. before must be true for a prefix of the entries and false for the rest.
func searchIndexFile[E any](l *segmentList, name string, entrySize int64, decode func([]byte) E, before func(E) bool) (last E, found bool, err error) {
	f, err := l.disk.Open(l.path(name), 0)
	if err != nil {
		return last, false, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return last, false, err
	}
	window := lookupWindows.Get().(*[]byte)
	defer lookupWindows.Put(window)
	for low, high := int64(0), size/entrySize; low < high; {
		first, count := low, high-low
		if count*entrySize > indexBlockSize {
			first, count = low+count/2, 1
		}
		block := (*window)[:count*entrySize]
		if err := readFull(f, block, first*entrySize); err != nil {
			return last, false, err
		}
		entry := func(i int) E { return decode(block[int64(i)*entrySize:]) }
		i := floor(int(count), func(i int) bool { return before(entry(i)) })
		if i >= 0 {
			last, found, low = entry(i), true, first+int64(i)+1
		}
		if i < int(count)-1 {
			high = first + int64(i) + 1
		}
	}
	return last, found, nil
}

func readFull(f io.ReaderAt, p []byte, position int64) error {
	n, err := f.ReadAt(p, position)
	if n == len(p) {
		return nil
	}
	return fmt.Errorf("read %d of %d bytes at %d: %w", n, len(p), position, err)
}

// lastEntry returns the last entry of entries for which before is true.
func lastEntry[E any](entries []E, before func(E) bool) (last E, found bool) {
	if i := floor(len(entries), func(i int) bool { return before(entries[i]) }); i >= 0 {
		return entries[i], true
	}
	return last, false
}

// unchanged reports whether the view is still current: the log is open, and the segment has the
// same file and is at least as long as the view. The caller holds mu.
func (v *view) unchanged() bool {
	return v.segment.file == v.file && v.segment.size >= v.size && !v.log.closed
}

// indexedBatch uses the offset index to find where a scan can start. It returns the start of the
// last indexed batch that ends before offset end and whose file position does not exceed most. If
// there is none, it returns the start of the segment. If the index can't be read or does not match
// the batch, it returns the start of the segment and false.
func (v *view) indexedBatch(end, most int64) (at boundary, ok bool) {
	l, start, relative := v.log, boundary{v.base, 0}, end-v.base
	before := func(e indexEntry) bool { return int64(e.offset) < relative && int64(e.position) <= most }
	var e indexEntry
	var found bool
	l.mu.RLock()
	x := v.segment.index
	if x != nil {
		e, found = lastEntry(x.offsets, before)
	}
	l.mu.RUnlock()
	if x == nil {
		var err error
		e, found, err = searchIndexFile(l, segmentName(v.base, indexSuffix), indexEntrySize, decodeIndexEntry, before)
		if err != nil {
			return start, false
		}
	}
	if !found || e.position < 0 {
		return start, !found
	}
	scan := lookupScanner(v.file, int64(e.position), v.size)
	defer scan.release()
	batch, err := scan.header()
	if err != nil || batch.LastOffset() != v.base+int64(e.offset) {
		return start, false
	}
	return boundary{batch.BaseOffset(), scan.pos}, true
}

// timeIndexedBatch uses the time index to find where a search for timestamp ts can start. It takes
// the last entry with a timestamp of at most ts and an offset before end, and returns the start of
// that entry's batch. No earlier record has a greater timestamp than that batch. If there is no
// such entry, or it does not match its batch, the result is the start of the segment.
func (v *view) timeIndexedBatch(ts, end int64) boundary {
	l, start, relative := v.log, boundary{v.base, 0}, end-v.base
	before := func(e timeEntry) bool { return e.timestamp <= ts && int64(e.offset) < relative }
	var e timeEntry
	var found bool
	l.mu.RLock()
	x := v.segment.index
	if x != nil {
		e, found = lastEntry(x.times, before)
	}
	l.mu.RUnlock()
	if x == nil {
		// The error can be ignored: an entry found before it is still a valid starting point.
		e, found, _ = searchIndexFile(l, segmentName(v.base, timeIndexSuffix), timeIndexEntrySize, decodeTimeEntry, before)
	}
	l.mu.RLock()
	found = found && v.unchanged() // the index of a compacted segment ignores the records that were removed
	l.mu.RUnlock()
	if !found {
		return start
	}
	offset := v.base + int64(e.offset)
	at, _ := v.indexedBatch(offset+1, math.MaxInt64)
	scan := lookupScanner(v.file, at.position, v.size)
	defer scan.release()
	batch, err := scan.header()
	for ; err == nil && batch.LastOffset() < offset; batch, err = scan.header() {
		scan.skip(batch)
	}
	if err != nil || batch.LastOffset() != offset {
		return start
	}
	if latest, _ := batch.LatestTimestamp(); latest != e.timestamp {
		return start
	}
	return boundary{batch.BaseOffset(), scan.pos}
}
