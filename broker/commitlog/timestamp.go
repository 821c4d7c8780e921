package commitlog

import (
	"fmt"
	"iter"
	"math"

	"odradek/broker/record"
)

// decompressedMax limits the decompressed size of a batch during a timestamp search, in bytes. The
// data is not retained.
const decompressedMax = 256 << 20

// StampsOf iterates over the offsets and timestamps of a batch's records. Any client can trigger
// this and a codec's window may be large, so a lane limits the concurrency.
func StampsOf(batch record.Batch) iter.Seq2[record.Stamp, error] {
	return func(yield func(record.Stamp, error) bool) {
		if batch.Codec() != record.None {
			l, body, err := enterLane(batch)
			defer l.leave()
			if l != hugeLane && err == nil { // otherwise Stamps reports the error
				for r, err := range batch.SkimIn(body) {
					if !yield(record.Stamp{Offset: r.Offset, Timestamp: r.Timestamp}, err) {
						break
					}
				}
				return
			}
		}
		batch.Stamps(decompressedMax)(yield)
	}
}

// largeSearches limits the searches that hold a stored batch of more than searchedBytesMax.
var largeSearches = make(lane, 2)

const searchedBytesMax = 4 << 20

// searchScanner is the scanner of a search, which any number of clients can start at the same time.
type searchScanner struct {
	scanner
	large bool
}

// load returns the batch whose header was just read.
func (s *searchScanner) load(header record.Batch) (record.Batch, error) {
	if header.Size() > searchedBytesMax && !s.large {
		largeSearches <- struct{}{}
		s.large = true
	}
	return s.fullBatch()
}

func (s *searchScanner) release() {
	s.scanner.release()
	if s.large {
		largeSearches.leave()
	}
}

// timestampMatch is the record that a timestamp search found.
type timestampMatch struct {
	offset, timestamp int64
	epoch             int32
}

var notFound = timestampMatch{-1, -1, -1}

// OffsetForTimestamp returns the offset, timestamp and leader epoch of the first record before
// endOffset whose timestamp is at least ts, or -1, -1, -1 if there is none. It serves ListOffsets
// and is exact to the record, so it may decompress a batch.
func (l *Log) OffsetForTimestamp(ts, endOffset int64) (offset, timestamp int64, epoch int32, err error) {
	found, err := l.findTime(ts, endOffset)
	if err == nil {
		err = l.audit.checkTimeLookup(ts, endOffset, found)
	}
	return found.offset, found.timestamp, found.epoch, err
}

// MaxTimestamp returns the offset, timestamp and leader epoch of the first record with the greatest
// timestamp before endOffset, or -1, -1, -1 if there is none.
func (l *Log) MaxTimestamp(endOffset int64) (offset, timestamp int64, epoch int32, err error) {
	greatest, err := l.greatestTimestamp(endOffset)
	if err == nil {
		err = l.audit.checkGreatestTimestamp(endOffset, greatest)
	}
	if err != nil || greatest == record.NoTimestamp {
		return -1, -1, -1, err
	}
	return l.OffsetForTimestamp(greatest, endOffset)
}

func (l *Log) findTime(ts, endOffset int64) (timestampMatch, error) {
	for from := l.StartOffset(); ; {
		from = l.skipOlder(from, ts)
		v, err := l.view(from, endOffset)
		if err != nil || v.file == nil {
			return notFound, err
		}
		found := notFound
		if v.maxTimestamp >= ts || v.maxTimestampUnknown {
			found, err = l.findTimeIn(&v, ts, from)
		}
		v.file.release()
		if err != nil || found != notFound {
			return found, err
		}
		from = v.nextOffset
	}
}

// skipOlder returns the first offset, at or after from, in a segment that may have a timestamp of
// at least ts.
func (l *segmentList) skipOlder(from, ts int64) int64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return max(from, l.nextSegment(&l.sealed.latest, from, ^max(ts, record.NoTimestamp)+1).base)
}

// searchStep is the size in bytes of the reads of a search.
const searchStep = 4 * lookupWindow

// search calls visit with the header of each of the view's batches from offset from on, until it
// returns true. It reads them as a consumer does, so it fails if it meets damage.
func (l *Log) search(v *view, from int64, visit func(header record.Batch, scan *searchScanner) (bool, error)) error {
	for size := searchStep; from < v.nextOffset; size = min(2*size, fullScanBytesMax) {
		slice, err := l.Read(from, ReadLimits{MaxBytes: size, EndOffset: v.nextOffset, AtLeastOne: true})
		if err != nil || slice.length == 0 {
			return err
		}
		scan, done := searchScanner{scanner: longScanner(slice.open, slice.position, slice.end().position)}, false
		for !done && err == nil && scan.pos < scan.end {
			var header record.Batch
			if header, err = scan.header(); err == nil {
				done, err = visit(header, &scan)
			}
			if err == nil {
				scan.skip(header)
			}
		}
		scan.release()
		slice.Release()
		if err != nil {
			return fmt.Errorf("segment %d: %w", v.base, err)
		}
		if done {
			break
		}
		from = slice.next
	}
	return nil
}

// findTimeIn returns the view's first record at or after offset from whose timestamp is at least ts.
func (l *Log) findTimeIn(v *view, ts, from int64) (timestampMatch, error) {
	found := notFound
	err := l.search(v, max(from, v.timeIndexedBatch(ts, v.nextOffset).offset), func(header record.Batch, scan *searchScanner) (bool, error) {
		if header.BaseOffset() >= v.bound || !mayHold(header, ts) {
			return header.BaseOffset() >= v.bound, nil
		}
		batch, err := scan.load(header)
		if err == nil {
			found, err = v.timeInBatch(batch, ts, from)
		}
		return found != notFound, err
	})
	return found, err
}

// mayHold reports whether the batch may have a record whose timestamp is at least ts.
func mayHold(batch record.Batch, ts int64) bool {
	latest, known := batch.LatestTimestamp()
	return latest >= ts || !known
}

func (v *view) timeInBatch(batch record.Batch, ts, from int64) (timestampMatch, error) {
	for r, err := range StampsOf(batch) {
		if err != nil {
			return notFound, fmt.Errorf("batch at %d: %w", batch.BaseOffset(), err)
		}
		if r.Timestamp >= ts && r.Offset >= from && r.Offset < v.bound {
			return timestampMatch{r.Offset, r.Timestamp, batch.PartitionLeaderEpoch()}, nil
		}
	}
	return notFound, nil
}

// greatestTimestamp returns the greatest timestamp between the log's start and endOffset.
func (l *Log) greatestTimestamp(endOffset int64) (int64, error) {
	greatest := record.NoTimestamp
	for from := l.StartOffset(); ; {
		v, err := l.view(from, endOffset)
		if err != nil || v.file == nil {
			return greatest, err
		}
		switch {
		case v.maxTimestamp <= greatest:
		case v.base >= from && v.maxTimestampOffset < v.bound:
			greatest = v.maxTimestamp
		default: // the record with the segment's maximum may be outside the range
			greatest, err = l.greatestTimestampIn(&v, from, greatest)
		}
		v.file.release()
		if err != nil {
			return greatest, err
		}
		from = v.nextOffset
	}
}

func (l *Log) greatestTimestampIn(v *view, from, greatest int64) (int64, error) {
	err := l.search(v, max(from, v.timeIndexedBatch(math.MaxInt64, v.bound).offset), func(header record.Batch, scan *searchScanner) (bool, error) {
		switch {
		case header.LastOffset() >= v.bound:
			return true, nil
		case header.BaseOffset() < from: // part of this batch is before the log's start
			batch, err := scan.load(header)
			if err == nil {
				greatest, err = greatestFrom(batch, from, greatest)
			}
			return false, err
		case header.NumRecords() > 0:
			latest, _ := header.LatestTimestamp()
			greatest = max(greatest, latest)
		}
		return false, nil
	})
	return greatest, err
}

func greatestFrom(batch record.Batch, from, greatest int64) (int64, error) {
	for r, err := range StampsOf(batch) {
		if err != nil {
			return greatest, err
		}
		if r.Offset >= from {
			greatest = max(greatest, r.Timestamp)
		}
	}
	return greatest, nil
}
