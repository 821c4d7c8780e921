package commitlog

import (
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"time"

	"odradek/broker/base/aging"
	"odradek/broker/env"
	"odradek/broker/record"
)

// segment is one log file with its index. Log.mu guards its fields. base never changes. file
// changes only when the segment is replaced, or when a truncation copies the file because readers
// are still using the old one.
type segment struct {
	base int64
	file *sharedFile

	size       int64 // bytes of complete batches; the rest of the file is not part of the log
	nextOffset int64 // Invariant: base <= nextOffset, the offset after the last batch

	firstCRC            uint32 // of the first batch
	firstTimestamp      int64  // of the first batch, for segment.ms; record.NoTimestamp if there is none
	maxTimestamp        int64  // record.NoTimestamp when there is none
	maxTimestampOffset  int64  // last offset of the first batch with maxTimestamp
	maxTimestampUnknown bool   // a record may be later than maxTimestamp: see record.Batch.LatestTimestamp
	createdMs           int64
	appendedMs          int64   // when it was last appended to; after Open, when its file was modified
	jitter              float64 // fraction of segment.jitter.ms subtracted from segment.ms, in [0, 1)
	emptied             emptiedBatches

	index   *index         // nil when it is only on the disk; see indexsearch.go
	aborted abortedSummary // of the aborted transactions whose markers are here

	// checkpointedSize is the size at the last full checkpoint that Open could use, or 0.
	// lightSize is the same for a light one. Both are changed under Log.writer as well.
	checkpointedSize, lightSize int64

	catalog *catalog // nil unless the expensive assertions know the batches

	// damage lists the known damaged ranges by position. The slice is replaced, never modified.
	damage []Damage
	// suspect means that the segment is to be verified: see Log.VerifySuspects.
	suspect bool
	// verifiedAt is when VerifySuspects last verified the segment.
	verifiedAt time.Time
	inherited  inheritance
	digest     digest
	parts      digestParts
	// digestUnchecked means that digest was loaded, and not compared with the file yet.
	digestUnchecked bool
	// notedCRC is the CRC that the first batch must have, or 0 if that is unknown.
	notedCRC uint32
	// mismatch is the damage that only digest or notedCRC shows. Its Length is 0 if there is none.
	mismatch Damage
	fresh    freshness
	// permitsGaps means that gapFile is known to cover the segment. It is guarded by Log.writer.
	permitsGaps bool

	// The following fields are accessed under syncLock as well as under mu.
	sealed        bool   // it receives no more appends
	allocated     bool   // the file may be longer than size (preallocate)
	syncedSize    int64  // bytes of the file that are durable
	entrySynced   bool   // the directory entry is durable
	unsettled     bool   // sealed, but the recovery point has not passed it yet
	snapshot      []byte // producer snapshot at nextOffset that has yet to be written; nil if none is due
	hasIndexFiles bool   // index files may exist
}

// emptiedBatches describes the observed batches from which compaction has removed every record.
type emptiedBatches struct {
	size     int64
	newestMs int64 // the greatest timestamp in their headers, or 0
}

func (d *directory) newSegment(base int64, file env.File, nowMs int64) *segment {
	s := &segment{base: base, file: d.share(file, base), createdMs: nowMs, appendedMs: nowMs, jitter: rand.Float64()}
	s.reset()
	return s
}

// reset clears everything that observe has recorded.
func (s *segment) reset() {
	s.size, s.nextOffset = 0, s.base
	s.firstTimestamp, s.maxTimestamp, s.maxTimestampOffset, s.maxTimestampUnknown = record.NoTimestamp, record.NoTimestamp, -1, false
	s.index, s.aborted, s.digest, s.parts = &index{}, abortedSummary{}, digest{known: true}, nil
	s.emptied = emptiedBatches{}
}

func (d *directory) createSegment(base int64) (*segment, error) {
	cfg := d.config.Load()
	// A file with this name can only be left over from a failed attempt.
	f, err := env.OpenRecords(d.disk, d.path(segmentName(base, logSuffix)), os.O_CREATE|os.O_TRUNC)
	if err != nil {
		return nil, fmt.Errorf("create segment %d: %w", base, err)
	}
	if cfg.Preallocate {
		if err := f.Truncate(cfg.SegmentBytes); err != nil {
			return nil, fmt.Errorf("allocate segment %d: %w", base, errors.Join(err, f.Close()))
		}
	}
	s := d.newSegment(base, f, time.Now().UnixMilli())
	s.allocated, s.catalog = cfg.Preallocate, newCatalog()
	return s, nil
}

// indexlessBytesMax is the size in bytes up to which the active segment has no index files, because
// reading the segment is cheaper than reading them. A node with thousands of partitions has
// thousands of such segments.
const indexlessBytesMax = 4 << 10

// omitsIndexFiles reports whether the segment, at the given size, is stored without offset and time
// index files. It may still have a transaction index.
func (s *segment) omitsIndexFiles(size int64) bool { return !s.sealed && size <= indexlessBytesMax }

// durable reports whether the segment is settled: sealed, and synced with its index files.
func (s *segment) durable() bool {
	return s.sealed && s.entrySynced && s.syncedSize == s.size && !s.unsettled
}

// observe updates the segment for a batch that starts at its end.
func (s *segment) observe(batch record.Batch, indexInterval int64) {
	timestamp, known := batch.LatestTimestamp()
	if s.size == 0 {
		s.firstTimestamp, s.firstCRC = timestamp, batch.CRC()
	}
	s.maxTimestampUnknown = s.maxTimestampUnknown || !known
	if batch.NumRecords() <= 0 {
		s.emptied = emptiedBatches{s.emptied.size + int64(len(batch)), max(s.emptied.newestMs, timestamp)}
	} else if timestamp > s.maxTimestamp {
		s.maxTimestamp, s.maxTimestampOffset = timestamp, batch.LastOffset()
	}
	s.index.observe(s.base, batch, s.size, indexInterval, s.maxTimestamp, s.maxTimestampOffset)
	s.digest.add(batch)
	s.parts = s.parts.add(batch, s.size)
	s.size += int64(batch.Size())
	s.nextOffset = batch.NextOffset()
}

// completeTimeIndex adds the greatest timestamp to the time index, where Open looks for it.
func (s *segment) completeTimeIndex() {
	s.index.observeTime(s.base, s.maxTimestamp, s.maxTimestampOffset)
}

// shouldRoll reports whether the segment must be sealed before appending n bytes with the given
// last offset and maximum timestamp, like Kafka's LogSegment.shouldRoll.
func (s *segment) shouldRoll(n int, lastOffset, timestamp, nowMs int64, cfg *Config) bool {
	if s.size == 0 {
		return false
	}
	// Index entries store positions in 31 bits, regardless of segment.bytes.
	if s.size+int64(n) > min(cfg.SegmentBytes, math.MaxInt32) || lastOffset-s.base > math.MaxInt32 {
		return true
	}
	waited := nowMs - s.createdMs
	if s.firstTimestamp >= 0 && timestamp >= 0 {
		waited = timestamp - s.firstTimestamp
	}
	jitter := int64(s.jitter * float64(min(cfg.SegmentJitterMs, cfg.SegmentMs)))
	return aging.SegmentRoll.ReachedIf(waited > cfg.SegmentMs-jitter) || (s.index.counts().offsets+1)*indexEntrySize > cfg.IndexBytesMax
}

// rescan rebuilds the segment's state from the complete batches up to end, whose offset is -1 if it
// is unknown. It does not rebuild the aborted transactions; see recoverAborted.
func (s *segment) rescan(end boundary, indexInterval int64) error {
	s.reset()
	s.digest.known = end.position == 0 // the batches may be damaged
	skip := s.skipTo
	if end.offset < 0 {
		skip = nil
	}
	return s.eachBefore(end, noOffset, func(batch record.Batch) { s.observe(batch, indexInterval) }, skip)
}

func (s *segment) end() boundary { return boundary{s.nextOffset, s.size} }

// eachBefore visits the batches before offset limit, in a file that ends at end. Indexes are built
// from them, so bytes that look damaged are read twice, and a misplaced batch is visited with its
// true offset. So is a damaged batch whose header is usable. Other damage is an error, unless skip is
// set: it is then called with the end of each damaged range before limit.
func (s *segment) eachBefore(end boundary, limit int64, visit func(record.Batch), skip func(boundary)) error {
	return s.eachBetween(boundary{s.base, 0}, end, limit, visit, skip)
}

// eachBetween is like eachBefore, but starts at a boundary.
func (s *segment) eachBetween(start, end boundary, limit int64, visit func(record.Batch), skip func(boundary)) error {
	scan := longScanner(s.file, start.position, end.position)
	scan.next = start.offset
	defer scan.release()
	for {
		batch, err := scan.verified()
		if isRecordError(err) && skip != nil {
			switch after, unusable, err := s.unusableUpTo(&scan, end); {
			case err != nil:
				return fmt.Errorf("segment %d: %w", s.base, err)
			case unusable && after.offset > limit:
				return nil
			case unusable:
				skip(after)
				scan.pos, scan.next = after.position, after.offset
				continue
			}
		}
		if isRecordError(err) {
			batch, err = scan.fullBatch()
		}
		if err == nil {
			var misplaced bool
			if misplaced, err = scan.misplaced(batch, end.offset); misplaced {
				batch.SetBaseOffset(scan.next)
			}
		}
		if err == io.EOF || err == nil && batch.LastOffset() >= limit {
			return nil
		}
		if err != nil {
			return fmt.Errorf("segment %d: %w", s.base, err)
		}
		visit(batch)
		scan.skip(batch)
	}
}

// errNoTimes means that a time index lacks the first batch's timestamp. Either compaction has left
// no record with a timestamp, or the index was written by a broker that trusted the maximum
// timestamps in producers' batch headers.
var errNoTimes = fmt.Errorf("%w: time index lacks the first batch's timestamp", errIndexDamaged)

// useIndex initializes a segment of size bytes that ends at nextOffset from an index that was read
// from its files.
func (s *segment) useIndex(x index, size, nextOffset int64) error {
	s.reset()
	first := lookupScanner(s.file, 0, size)
	defer first.release()
	batch, err := first.header()
	if err == io.EOF {
		return nil
	}
	if n := len(x.times); n > 0 && x.times[n-1].timestamp > 0 {
		s.maxTimestamp, s.maxTimestampOffset = x.times[n-1].timestamp, s.base+int64(x.times[n-1].offset)
	}
	if err == nil {
		oldest, known := batch.LatestTimestamp()
		s.firstTimestamp, s.firstCRC, s.maxTimestampUnknown = oldest, batch.CRC(), !known
		if s.firstTimestamp > s.maxTimestamp && (batch.NumRecords() > 0 || len(x.times) == 0) {
			if _, err = first.verified(); err == nil {
				return errNoTimes
			}
		}
	}
	if isRecordError(err) {
		// A damaged first batch must not keep the log offline, where it could not be repaired.
		s.firstTimestamp, s.maxTimestampUnknown = record.NoTimestamp, true
	} else if err != nil {
		return err
	}
	s.size, s.nextOffset, s.index, s.digest = size, nextOffset, &x, digest{}
	s.setAborted(x.aborted)
	return nil
}
