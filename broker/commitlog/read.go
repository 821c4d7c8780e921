package commitlog

import (
	"cmp"
	"fmt"
	"io"
	"math"

	"odradek/broker/env/buggify"
	"odradek/broker/env/sometimes"
	"odradek/broker/record"
)

// ReadLimits limits the size of a read.
type ReadLimits struct {
	MaxBytes int
	// EndOffset is exclusive: the high watermark, the last stable offset or the log's end.
	EndOffset int64
	// AtLeastOne returns the first batch even if it is larger than MaxBytes, as Kafka does, so that
	// a consumer can make progress.
	AtLeastOne bool
	// SkipCheck omits the check for damage (readcheck.go). It is for callers that have just called
	// Verify, or that verify the batches themselves.
	SkipCheck bool
}

// Read returns a slice of batches, starting with the batch that contains offset from. The slice has
// as many complete batches of one segment as the limits allow, and ends before any damaged range.
// It is empty if no batch qualifies.
//
// Errors: ErrOffsetOutOfRange if from is not between the log's StartOffset and EndOffset,
// ErrDamaged if from is in a damaged range, ErrClosed, and disk errors.
func (l *Log) Read(from int64, limits ReadLimits) (Slice, error) {
	view, err := l.intactView(from, limits.EndOffset, limits.MaxBytes)
	if err != nil || view.file == nil {
		return Slice{next: from}, err
	}
	slice, err := view.read(from, limits)
	doubted := false
	if err == nil && !limits.SkipCheck {
		doubted, err = l.checkSlice(&view, from, slice)
	}
	if doubted {
		if view.file.release(); err != nil {
			return Slice{next: from}, err
		}
		limits.SkipCheck = true
		return l.Read(from, limits)
	}
	if err == nil {
		err = l.audit.checkRead(&view, from, limits, slice)
	}
	if err != nil || slice.length == 0 {
		view.file.release()
		return Slice{next: from}, l.damage.suspectIf(&view, err)
	}
	if slice.open, err = view.file.borrow(); err != nil {
		view.file.release()
		return Slice{next: from}, err
	}
	slice.log, slice.sparse = l, view.sparse
	view.file.addSlice(slice.end())
	l.hints.remember(view.generation, view.base, slice.next, slice.position+int64(slice.length))
	return slice, nil
}

// view is a reader's consistent snapshot of a segment. Its file is pinned, so its fields stay
// valid.
type view struct {
	file       *sharedFile // nil when there is nothing to read
	base       int64
	size       int64
	nextOffset int64
	bound      int64 // exclusive upper limit of the read
	generation int64
	// start is the file position at which to begin scanning for the first requested batch. If
	// startExact is set, that batch starts exactly there and no scan is needed.
	start       int64
	startExact  bool
	log         *segmentList
	segment     *segment
	damage      []Damage
	unverified  []extent
	doubtsIndex bool        // the index entries near start are inherited
	batches     []batchInfo // of the segment's catalog, if it has one

	digest          digest // not known unless the segment needs one
	digestUnchecked bool   // and it has no parts, so that the entire segment must be compared first
	notedCRC        uint32
	fresh           freshness
	sparse          bool // compaction may have removed records

	maxTimestamp, maxTimestampOffset int64
	maxTimestampUnknown              bool
}

// view pins the segment that holds offset from, for a read up to bound.
func (l *Log) view(from, bound int64) (view, error) {
	for {
		l.mu.RLock()
		v, s, err := l.viewLocked(from, bound)
		inMemory := s != nil && s.index != nil
		l.mu.RUnlock()
		if err != nil || s == nil {
			return v, err
		}
		at, ok := v.indexedBatch(from+1, math.MaxInt64)
		if ok || inMemory {
			v.start = at.position
			return v, nil
		}
		err = l.loadIndex(s, v.file)
		v.file.release()
		if err != nil {
			return view{}, err
		}
	}
}

// viewLocked is the part of view that needs no I/O. It returns a non-nil segment if the caller must
// still look up view.start with indexedBatch, because the index is on disk or unverified.
func (l *segmentList) viewLocked(from, bound int64) (view, *segment, error) {
	if l.closed {
		return view{}, nil, l.errClosed()
	}
	if err := l.firstViolation(); err != nil {
		return view{}, nil, err
	}
	end := l.active().nextOffset
	if from < l.startOffset || from > end {
		return view{}, nil, fmt.Errorf("%w: %d is not between %d and %d", ErrOffsetOutOfRange, from, l.startOffset, end)
	}
	bound = min(bound, end)
	if from >= bound {
		return view{}, nil, nil
	}
	i := l.segmentAt(from)
	for from >= l.segments[i].nextOffset {
		i++ // only the first segments can have gaps between them
	}
	s := l.segments[i]
	v := view{file: s.file.pin(), base: s.base, size: s.size, nextOffset: s.nextOffset, bound: bound, log: l, segment: s, damage: s.damage, notedCRC: s.notedCRC,
		maxTimestamp: s.maxTimestamp, maxTimestampOffset: s.maxTimestampOffset, maxTimestampUnknown: s.maxTimestampUnknown}
	v.unverified, v.doubtsIndex = s.inherited.extents, from < s.inherited.indexEnd
	v.batches, _ = s.catalog.list()
	v.sparse = s.needsDigest() || !s.digest.known && l.config.Load().Compacted
	if v.fresh = s.fresh; s.needsDigest() {
		v.digest, v.digestUnchecked = s.digest, s.digestUnchecked && !s.hasDigestParts()
	}
	v.start, v.generation, v.startExact = l.hints.find(s.base, from)
	if v.startExact {
		return v, nil, nil
	}
	if from <= s.base {
		v.startExact = true
		return v, nil, nil
	}
	if s == l.active() {
		if b, ok := l.tail.find(func(b boundary) bool { return b.offset <= from }); ok {
			v.start, v.startExact = b.position, true
			return v, nil, nil
		}
	}
	if s.index == nil && s.size <= unindexedBytesMax {
		return v, nil, nil
	}
	if !s.index.inMemory(math.MaxInt64, from-s.base+1) || v.doubtsIndex {
		return v, s, nil
	}
	v.start = s.index.floorOffset(from - s.base)
	return v, nil, nil
}

func (v *view) read(from int64, limits ReadLimits) (Slice, error) {
	start := v.start
	if !v.startExact {
		buggify.Rest(buggify.SlowSeek)
		var err error
		if start, err = v.seek(from); err != nil {
			return Slice{}, err
		}
	}
	end, err := v.end(start, limits)
	if err != nil {
		return Slice{}, err
	}
	return Slice{file: v.file, position: start, length: int(end.position - start), next: end.offset}, nil
}

// seek scans from the indexed position to the first batch whose last offset is at least from.
func (v *view) seek(from int64) (int64, error) {
	scan := lookupScanner(v.file, v.start, v.size)
	defer scan.release()
	for {
		batch, err := scan.header()
		if err == io.EOF {
			return scan.pos, nil
		}
		if err != nil {
			return 0, fmt.Errorf("segment %d: %w", v.base, err)
		}
		if batch.LastOffset() >= from {
			return scan.pos, nil
		}
		scan.skip(batch)
	}
}

// end returns the last batch boundary within the limits, or start if no batch fits.
func (v *view) end(start int64, limits ReadLimits) (boundary, error) {
	most := start + int64(max(limits.MaxBytes, 0))
	if v.size <= most && v.nextOffset <= v.bound {
		return boundary{v.nextOffset, v.size}, nil
	}
	b, exact, onDisk := v.log.endHint(v, most)
	if onDisk && min(most, v.size)-start > unindexedBytesMax {
		b, _ = v.indexedBatch(v.bound, most)
	}
	if exact && b.position > start {
		return b, nil
	}
	scan := lookupScanner(v.file, max(start, b.position), v.size)
	defer scan.release()
	end := boundary{position: start}
	for {
		batch, err := scan.header()
		if err == io.EOF {
			return end, nil
		}
		if err != nil {
			return boundary{}, fmt.Errorf("segment %d: %w", v.base, err)
		}
		first := scan.pos == start && limits.AtLeastOne
		if batch.LastOffset() >= v.bound || scan.pos+int64(batch.Size()) > most && !first {
			if end.position == start {
				end.position = scan.pos // the index skipped the earlier batches
				end.offset = batch.BaseOffset()
			}
			return end, nil
		}
		scan.skip(batch)
		end = boundary{batch.NextOffset(), scan.pos}
	}
}

// endHint looks up, without I/O, where a read should end: the last batch boundary that exceeds
// neither the file position most nor the view's offset bound. If exact is false, b has only the
// position of an earlier batch, from which the caller must scan. onDisk reports that the segment's
// index is not in memory, or is unverified.
func (l *segmentList) endHint(v *view, most int64) (b boundary, exact, onDisk bool) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	// The view's file is unchanged, but the segment may have been truncated or replaced since. The
	// caller must then scan the file.
	if v.segment.file == nil {
		sometimes.Reached(sometimes.CompactionRaced)
	}
	if !v.unchanged() {
		return boundary{}, false, false
	}
	if v.segment == l.active() {
		if b, ok := l.tail.find(func(b boundary) bool { return b.offset <= v.bound && b.position <= min(most, v.size) }); ok {
			return b, true, false
		}
	}
	if !v.segment.index.inMemory(most, v.bound-v.base) || v.doubtsIndex {
		return boundary{}, false, true
	}
	return boundary{position: v.segment.index.floorBoundary(most, v.bound-v.base)}, false, false
}

// loadIndex reads the whole index of a settled segment into memory, or rebuilds it from the batches
// if the index files are damaged. Reads fall back to it when a search in those files fails, until
// the scrub has replaced them. A log keeps at most one such index in memory. loadIndex has no
// effect if the segment is no longer in the log.
func (l *Log) loadIndex(s *segment, file *sharedFile) error {
	cfg := l.config.Load()
	l.mu.RLock()
	size, next := s.size, s.nextOffset
	l.mu.RUnlock()
	needed := func() bool {
		return s.index == nil && s.file == file && s.size == size && l.segments[l.segmentAt(s.base)] == s
	}
	x, err := loadIndex(l.disk, l.dir, s.base, size, next-s.base, indexBytesMax(cfg))
	l.mu.RLock()
	rebuild := needed() && (err != nil || !s.aborted.describes(x.aborted))
	l.mu.RUnlock()
	if rebuild {
		l.logger.Warn("rebuilding index", "dir", l.dir, "segment", s.base, "error", cmp.Or(err, errIndexDamaged))
		rebuilt := segment{base: s.base, file: file}
		if err := rebuilt.rescan(boundary{next, size}, cfg.IndexIntervalBytes); err != nil {
			return err
		}
		if err := l.producers.recoverAborted(&rebuilt); err != nil {
			return err
		}
		x, err = *rebuilt.index, nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err == nil && needed() && (rebuild || s.aborted.describes(x.aborted)) {
		l.keepLoaded(s, &x)
	}
	return nil
}

// keepLoaded installs x as the in-memory index of the sealed segment s. It unloads the index that
// was loaded before, because a log keeps only one. The caller holds mu.
func (l *segmentList) keepLoaded(s *segment, x *index) {
	if l.loaded != nil && l.loaded.sealed && l.loaded.durable() {
		l.loaded.index = nil
	}
	s.index, s.aborted, l.loaded = x, summarizeAborted(x.aborted), s
	l.summarize()
}

// indexBytesMax returns the size limit for reading an index file. The configured limit may have
// been lowered since the file was written.
func indexBytesMax(cfg *Config) int64 {
	return max(cfg.IndexBytesMax, DefaultConfig().IndexBytesMax) + indexEntrySize
}

// EachBatch calls visit with every batch, from the one that contains offset from to the log's
// EndOffset, until visit returns false. The batch is valid until visit returns. For a damaged
// batch, it returns an error of package record.
func (l *Log) EachBatch(from int64, visit func(record.Batch) bool) error {
	for {
		v, err := l.intactView(from, l.EndOffset(), 4*scanWindow)
		if err != nil || v.file == nil {
			return err
		}
		start, err := v.seek(from)
		if err != nil {
			v.file.release()
			return l.damage.suspectIf(&v, err)
		}
		next, again, err := v.each(start, visit)
		v.file.release()
		if err != nil || !again {
			return l.damage.suspectIf(&v, err)
		}
		from = next
	}
}

// each visits the view's batches from position start. again is false if visit stopped the
// iteration.
func (v *view) each(start int64, visit func(record.Batch) bool) (next int64, again bool, err error) {
	scan := longScanner(v.file, start, v.size)
	defer scan.release()
	for {
		batch, err := scan.verified()
		if err == io.EOF {
			return v.nextOffset, true, nil
		}
		if err != nil {
			return 0, false, fmt.Errorf("segment %d: %w", v.base, err)
		}
		if !visit(batch) {
			return 0, false, nil
		}
		scan.skip(batch)
	}
}
