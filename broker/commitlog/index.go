package commitlog

import (
	"encoding/binary"
	"fmt"
	"math"
	"sort"

	"odradek/broker/env"
	"odradek/broker/record"
)

const (
	indexEntrySize     = 8
	timeIndexEntrySize = 12
)

// indexEntry gives the position of the batch whose last offset is base + offset.
type indexEntry struct{ offset, position int32 }

// timeEntry means that the batch whose last offset is base + offset has a record with this
// timestamp, and that no earlier record has a greater one.
type timeEntry struct {
	timestamp int64
	offset    int32
}

// index is a segment's sparse index. While the segment is written, the entries since its last
// checkpoint are in memory. They take 20 bytes per index.interval.bytes, and each aborted transaction
// takes 32. Earlier entries and the index of a sealed segment are searched in the files.
//
// Invariant: offsets and times are strictly increasing in every field.
type index struct {
	offsets []indexEntry
	times   []timeEntry
	// unloaded counts the entries before those, which are only in the files. Invariant: the last entry
	// of each index is in memory.
	unloaded entryCounts
	// aborted lists the aborted transactions whose markers are in the segment, by increasing last
	// offset.
	aborted []AbortedTxn
	// bytesSinceEntry counts the log bytes since the last entry.
	bytesSinceEntry int64
}

// observe is called for each batch, with its file position, and adds index entries once more than
// interval bytes have passed since the last ones. maxTimestamp and maxOffset are the segment's
// greatest timestamp and its offset, including this batch.
func (x *index) observe(base int64, batch record.Batch, position, interval, maxTimestamp, maxOffset int64) {
	if x.bytesSinceEntry > interval {
		x.offsets = append(x.offsets, indexEntry{int32(batch.LastOffset() - base), int32(position)})
		x.observeTime(base, maxTimestamp, maxOffset)
		x.bytesSinceEntry = 0
	}
	x.bytesSinceEntry += int64(batch.Size())
}

func (x *index) observeTime(base, maxTimestamp, maxOffset int64) {
	last := timeEntry{record.NoTimestamp, -1}
	if n := len(x.times); n > 0 {
		last = x.times[n-1]
	}
	if maxTimestamp > last.timestamp {
		x.times = append(x.times, timeEntry{maxTimestamp, int32(maxOffset - base)})
	}
}

// floor returns the index of the last of n entries for which ok is true, or -1. ok must be true for
// a prefix of the entries.
func floor(n int, ok func(i int) bool) int {
	return sort.Search(n, func(i int) bool { return !ok(i) }) - 1
}

// floorOffset returns an indexed position at or before the batch that contains the relative offset.
func (x *index) floorOffset(relative int64) int64 {
	return x.floorBoundary(math.MaxInt64, relative+1)
}

// floorBoundary returns the start of the last indexed batch that starts at or before position and
// ends before the relative offset.
func (x *index) floorBoundary(position, relative int64) int64 {
	e, _ := lastEntry(x.offsets, func(e indexEntry) bool { return int64(e.position) <= position && int64(e.offset) < relative })
	return int64(e.position)
}

// inMemory reports whether floorBoundary has the best entry for these arguments.
func (x *index) inMemory(position, relative int64) bool {
	return x != nil && (x.unloaded.offsets == 0 || int64(x.offsets[0].position) <= position && int64(x.offsets[0].offset) < relative)
}

func (x *index) encodeOffsets() []byte {
	out := make([]byte, 0, len(x.offsets)*indexEntrySize)
	for _, e := range x.offsets {
		out = binary.BigEndian.AppendUint32(out, uint32(e.offset))
		out = binary.BigEndian.AppendUint32(out, uint32(e.position))
	}
	return out
}

func (x *index) encodeTimes() []byte {
	out := make([]byte, 0, len(x.times)*timeIndexEntrySize)
	for _, e := range x.times {
		out = binary.BigEndian.AppendUint64(out, uint64(e.timestamp))
		out = binary.BigEndian.AppendUint32(out, uint32(e.offset))
	}
	return out
}

// errIndexDamaged means that an index file does not match its segment and must be rebuilt.
var errIndexDamaged = fmt.Errorf("%w: index", record.ErrCorrupt)

// decodeIndex parses the offset and time indexes, and validates them for a segment of size bytes
// and count offsets.
func decodeIndex(offsets, times []byte, size, count int64) (index, error) {
	var x index
	if len(offsets)%indexEntrySize != 0 || len(times)%timeIndexEntrySize != 0 {
		return x, fmt.Errorf("%w: file sizes %d and %d are not both multiples of the entry size", errIndexDamaged, len(offsets), len(times))
	}
	x.offsets = make([]indexEntry, 0, len(offsets)/indexEntrySize)
	last := indexEntry{-1, 0} // the first batch, at 0, never has an entry
	for ; len(offsets) > 0; offsets = offsets[indexEntrySize:] {
		e := decodeIndexEntry(offsets)
		if e.offset <= last.offset || e.position <= last.position || int64(e.position) >= size || int64(e.offset) >= count {
			return x, fmt.Errorf("%w: offset entry %d is out of order or out of range", errIndexDamaged, len(x.offsets))
		}
		x.offsets, last = append(x.offsets, e), e
	}
	x.times = make([]timeEntry, 0, len(times)/timeIndexEntrySize)
	lastTime := timeEntry{record.NoTimestamp, -1}
	for ; len(times) > 0; times = times[timeIndexEntrySize:] {
		e := decodeTimeEntry(times)
		if e.timestamp <= lastTime.timestamp || e.offset <= lastTime.offset || int64(e.offset) >= count {
			return x, fmt.Errorf("%w: time entry %d is out of order or out of range", errIndexDamaged, len(x.times))
		}
		x.times, lastTime = append(x.times, e), e
	}
	return x, nil
}

func decodeIndexEntry(b []byte) indexEntry {
	return indexEntry{int32(binary.BigEndian.Uint32(b)), int32(binary.BigEndian.Uint32(b[4:]))}
}

func decodeTimeEntry(b []byte) timeEntry {
	return timeEntry{int64(binary.BigEndian.Uint64(b)), int32(binary.BigEndian.Uint32(b[8:]))}
}

// loadIndex reads a segment's index files.
func loadIndex(disk env.Disk, dir string, base, size, count, bytesMax int64) (index, error) {
	offsets, err := env.ReadFile(disk, dir+"/"+segmentName(base, indexSuffix), bytesMax)
	if err != nil {
		return index{}, err
	}
	times, err := env.ReadFile(disk, dir+"/"+segmentName(base, timeIndexSuffix), bytesMax*2)
	if err != nil {
		return index{}, err
	}
	x, err := decodeIndex(offsets, times, size, count)
	if err != nil {
		return index{}, err
	}
	x.aborted, err = loadAborted(disk, dir, base, count, abortedBytesMax)
	return x, err
}

// loadSealed initializes a sealed segment of size bytes that ends at offset next. It reads only the
// transaction index and the last time index entry. Other entries are validated when they are used;
// see indexsearch.go.
func (d *directory) loadSealed(s *segment, size, next int64) error {
	info, err := d.disk.Stat(d.path(segmentName(s.base, indexSuffix)))
	if err != nil {
		return err
	}
	if info.Size%indexEntrySize != 0 {
		return fmt.Errorf("%w: offset index size %d is not a multiple of the entry size", errIndexDamaged, info.Size)
	}
	last, err := d.lastTime(s.base)
	if err != nil {
		return err
	}
	aborted, err := loadAborted(d.disk, d.dir, s.base, next-s.base, abortedBytesMax)
	if err != nil {
		return err
	}
	if int64(last.offset) >= next-s.base || last.offset < 0 {
		return fmt.Errorf("%w: last time entry has invalid relative offset %d", errIndexDamaged, last.offset)
	}
	return s.useIndex(index{times: []timeEntry{last}, aborted: aborted}, size, next)
}

// lastTime reads the last entry of a segment's time index.
func (d *directory) lastTime(base int64) (timeEntry, error) {
	var last [timeIndexEntrySize]byte
	size, err := d.readEnd(segmentName(base, timeIndexSuffix), last[:])
	if err == nil && (size == 0 || size%timeIndexEntrySize != 0) {
		err = fmt.Errorf("%w: time index has invalid size %d", errIndexDamaged, size)
	}
	return decodeTimeEntry(last[:]), err
}

// abortedBytesMax limits the size of a transaction index, in bytes. No segment can have that many
// markers.
const abortedBytesMax = 1 << 30
