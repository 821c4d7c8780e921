package commitlog

import (
	"io"
	"slices"

	"odradek/broker/base/invariant"
	"odradek/broker/record"
)

// batchInfo is what the expensive assertions remember of a batch.
type batchInfo struct {
	base, next    int64 // offsets
	position, end int64 // in the segment's file
	crc           uint32
	leaderEpoch   int32
	records       int32

	latestMs    int64 // according to the header
	latestKnown bool
	// recordsLatestMs is the greatest timestamp of the records themselves, or record.NoTimestamp if
	// they are compressed.
	recordsLatestMs int64

	producerID                  int64
	producerEpoch               int16
	firstSequence, lastSequence int32
	transactional, control      bool
	isMarker                    bool
	marker                      record.Marker
	markerMs                    int64
}

func (b *batchInfo) last() int64 { return b.next - 1 }

func describeBatch(batch record.Batch, position int64) batchInfo {
	b := batchInfo{
		base: batch.BaseOffset(), next: batch.NextOffset(), position: position, end: position + int64(len(batch)), crc: batch.CRC(),
		leaderEpoch: batch.PartitionLeaderEpoch(), records: batch.NumRecords(), recordsLatestMs: record.NoTimestamp,
		producerID: batch.ProducerID(), producerEpoch: batch.ProducerEpoch(), firstSequence: batch.BaseSequence(), lastSequence: batch.LastSequence(),
		transactional: batch.IsTransactional(), control: batch.IsControl(),
	}
	b.latestMs, b.latestKnown = batch.LatestTimestamp()
	if b.control {
		if marker, _ := markerOf(batch); marker != nil {
			b.isMarker, b.marker, b.markerMs = true, *marker, batch.MaxTimestamp()
		}
	}
	if batch.Codec() == record.None {
		for r, err := range batch.RecordsIn(batch[record.HeaderSize:]) {
			if err == nil {
				b.recordsLatestMs = max(b.recordsLatestMs, r.Timestamp)
			}
		}
	}
	return b
}

// catalog lists a segment's batches for the expensive assertions. It is built from the bytes that
// are written, or read once after Open, and never from the segment's other fields. Log.mu guards it.
// Entries never change, so a copy of the slice stays valid.
type catalog struct {
	batches []batchInfo
	// aborted is a copy of the segment's transaction index, for when that is not in memory.
	aborted []AbortedTxn
}

// newCatalog returns the catalog of an empty segment, or nil if the expensive assertions are off.
func newCatalog() *catalog {
	if !invariant.Expensive() {
		return nil
	}
	return &catalog{}
}

func sizeOf(batches []batchInfo) int64 {
	if len(batches) == 0 {
		return 0
	}
	return batches[len(batches)-1].end
}

// add appends a batch. A nil catalog ignores it.
func (c *catalog) add(batch record.Batch) {
	if c != nil {
		c.batches = append(c.batches, describeBatch(batch, sizeOf(c.batches)))
	}
}

// list returns the batches. ok is false for a nil catalog.
func (c *catalog) list() (batches []batchInfo, ok bool) {
	if c == nil {
		return nil, false
	}
	return c.batches, true
}

// readBatches describes the batches in the first size bytes of a file. ok is false unless all of
// them are intact.
func readBatches(file io.ReaderAt, size int64) (batches []batchInfo, ok bool) {
	scan := longScanner(file, 0, size)
	defer scan.release()
	for {
		batch, err := scan.checksummed()
		if err != nil {
			return batches, scan.pos == size
		}
		batches = append(batches, describeBatch(batch, scan.pos))
		scan.skip(batch)
	}
}

// fileMatches reports whether a file can be read and starts with the given batches.
func fileMatches(file io.ReaderAt, batches []batchInfo) bool {
	read, ok := readBatches(file, sizeOf(batches))
	return ok && slices.Equal(read, batches)
}

// filesMatchCatalogs reports whether each segment has a catalog, and its file still matches it.
func (au *audit) filesMatchCatalogs() bool {
	var files []*sharedFile
	var lists [][]batchInfo
	au.mu.RLock()
	match := !au.closed
	for _, s := range au.segments {
		batches, ok := s.catalog.list()
		if match = match && ok; match {
			files, lists = append(files, s.file.pin()), append(lists, batches)
		}
	}
	au.mu.RUnlock()
	for i, file := range files {
		match = match && fileMatches(file, lists[i])
		file.release()
	}
	return match
}

// spansSegment reports whether the batches' offsets increase and end at the segment's end offset.
// This may be false without a bug: no checksum covers the offsets, and the files of later segments
// may have been deleted.
func spansSegment(batches []batchInfo, s *segment) bool {
	next := s.base
	for i := range batches {
		if batches[i].base < next {
			return false
		}
		next = batches[i].next
	}
	return next == s.nextOffset
}

// loadCatalogs reads the catalogs and the transaction indexes that are not in memory, as far as
// they are intact. The caller holds writer.
func (au *audit) loadCatalogs() {
	for _, s := range au.segments {
		if s.catalog == nil {
			batches, ok := readBatches(s.file, s.size)
			if !ok || !spansSegment(batches, s) {
				// The segment's offsets and epochs have no checksum, and may become corrupt on disk
				// before a later call reads it successfully.
				au.mu.Lock()
				au.loadedEnd = max(au.loadedEnd, s.nextOffset)
				au.mu.Unlock()
				continue
			}
			au.mu.Lock()
			s.catalog = &catalog{batches: batches}
			au.mu.Unlock()
		}
		au.mu.RLock()
		_, known := s.knownAborted()
		au.mu.RUnlock()
		if !known {
			aborted, _ := loadAborted(au.disk, au.dir, s.base, s.nextOffset-s.base, abortedBytesMax)
			au.mu.Lock()
			s.catalog.aborted = aborted
			au.mu.Unlock()
		}
	}
}

// knownAborted returns the segment's transaction index, if that needs no I/O. The caller holds mu.
func (s *segment) knownAborted() (aborted []AbortedTxn, known bool) {
	switch {
	case s.index != nil:
		return s.index.aborted, true
	case s.aborted.count == 0:
		return nil, true
	case s.catalog != nil && s.aborted.describes(s.catalog.aborted):
		return s.catalog.aborted, true
	}
	return nil, false
}

// catalogedBatches counts the batches in the catalogs. complete reports whether every segment has
// one. The caller holds mu.
func (au *audit) catalogedBatches() (count int, complete bool) {
	complete = true
	for _, s := range au.segments {
		batches, ok := s.catalog.list()
		count, complete = count+len(batches), complete && ok
	}
	return count, complete
}

// eachCataloged iterates over the batches of all catalogs. The caller holds mu.
func (au *audit) eachCataloged(yield func(*batchInfo) bool) {
	for _, s := range au.segments {
		batches, _ := s.catalog.list()
		for i := range batches {
			if !yield(&batches[i]) {
				return
			}
		}
	}
}

// catalogPrefix builds the catalog of kept, the part of segment s that survives a truncation to
// offset. It checks that kept has exactly the batches before offset. The caller holds writer.
func (au *audit) catalogPrefix(s, kept *segment, offset int64) error {
	batches, ok := s.catalog.list()
	if !ok {
		return nil
	}
	n := 0
	for n < len(batches) && batches[n].next <= offset {
		n++
	}
	if size := sizeOf(batches[:n]); size == kept.size {
		kept.catalog = &catalog{batches: slices.Clone(batches[:n])}
		return nil
	} else if fileMatches(s.file, batches) {
		return au.violated("commitlog/truncation-bounds", "truncation to %d keeps %d bytes of segment %d, want %d", offset, kept.size, s.base, size)
	}
	au.mu.Lock()
	defer au.mu.Unlock()
	au.distrusted = true
	return nil
}
