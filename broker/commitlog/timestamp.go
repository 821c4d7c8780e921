package commitlog

import (
	"fmt"
	"io"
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
			found, err = v.findTime(ts, from)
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

// findTime returns the view's first record at or after offset from whose timestamp is at least ts.
func (v *view) findTime(ts, from int64) (timestampMatch, error) {
	scan := searchScanner{scanner: longScanner(v.file, max(v.start, v.timeIndexedBatch(ts, v.nextOffset).position), v.size)}
	defer scan.release()
	for {
		batch, err := scan.header()
		if err == io.EOF || err == nil && batch.BaseOffset() >= v.bound {
			return notFound, nil
		}
		if err == nil && batch.LastOffset() >= from && mayHold(batch, ts) {
			if batch, err = scan.load(batch); err == nil {
				found, findErr := v.timeInBatch(batch, ts, from)
				if findErr != nil || found != notFound {
					return found, findErr
				}
			}
		}
		if err != nil {
			return notFound, fmt.Errorf("segment %d: %w", v.base, err)
		}
		scan.skip(batch)
	}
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
			greatest, err = v.greatestTimestamp(from, greatest)
		}
		v.file.release()
		if err != nil {
			return greatest, err
		}
		from = v.nextOffset
	}
}

func (v *view) greatestTimestamp(from, greatest int64) (int64, error) {
	position := v.start
	if at := v.timeIndexedBatch(math.MaxInt64, v.bound); at.offset >= from {
		position = at.position
	}
	scan := searchScanner{scanner: longScanner(v.file, position, v.size)}
	defer scan.release()
	for {
		batch, err := scan.header()
		if err == io.EOF || err == nil && batch.LastOffset() >= v.bound {
			return greatest, nil
		}
		if err == nil && batch.BaseOffset() < from && batch.LastOffset() >= from {
			// Part of this batch is before the log's start.
			if batch, err = scan.load(batch); err == nil {
				greatest, err = greatestFrom(batch, from, greatest)
			}
		} else if err == nil && batch.BaseOffset() >= from && batch.NumRecords() > 0 {
			latest, _ := batch.LatestTimestamp()
			greatest = max(greatest, latest)
		}
		if err != nil {
			return greatest, fmt.Errorf("segment %d: %w", v.base, err)
		}
		scan.skip(batch)
	}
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
