package commitlog

import (
	"io"
	"time"

	"odradek/broker/record"
)

// Records are sent without being copied into the process. Not every client checks their CRC, and none
// can detect a damaged base offset or leader epoch. So Read first checks the batches that it returns,
// unless they were just written, which spares the readers at the tail.
//
// It does not matter whether older batches are in the page cache. Read-ahead, an append to a partial
// page or another process may have loaded them from the disk, and the kernel does not report that.

// freshTime is how long a batch counts as just written, at most. It does for at least half as long.
const freshTime = 4 * time.Second

// freshness tracks which bytes of a segment were just written.
type freshness [2]writeMark // the older one first

// writeMark states that the bytes from position on were written at or after a time.
type writeMark struct {
	position int64
	at       time.Time
}

func (f *freshness) observe(position int64, now time.Time) {
	if now.Sub(f[1].at) >= freshTime/2 {
		f[0], f[1] = f[1], writeMark{position, now}
	}
}

func (f *freshness) covers(position int64, now time.Time) bool {
	return position >= f[0].position && now.Sub(f[0].at) < freshTime || position >= f[1].position && now.Sub(f[1].at) < freshTime
}

// checkSlice verifies the slice that a read from offset from has found, if it may be damaged. It then
// returns true, and the read must be repeated to exclude the damage that was recorded.
func (l *Log) checkSlice(v *view, from int64, slice Slice) (doubted bool, err error) {
	now := time.Now()
	if v.fresh.covers(slice.position, now) {
		return false, nil
	}
	if doubted = !v.isConsistent(from, slice); doubted {
		err = l.Verify(from, slice.length)
	}
	// Only the digest shows a change within a gap. A large part that was just compared is in the page
	// cache, like records that were just written.
	due := func(p digestPart) bool { return p.end-p.start <= scanWindow || now.Sub(p.comparedAt) >= freshTime }
	if err == nil && v.digest.known && len(v.damage) == 0 && !l.partsMatch(v.segment, v.file, v.start, slice.end().position-1, due) {
		return true, l.damage.checkDigestOf(v)
	}
	return doubted, err
}

// isConsistent checks the CRCs of the slice's batches. It also compares the headers that led to the
// slice, those in it, and the one after it, which confirms the last offset.
func (v *view) isConsistent(from int64, slice Slice) bool {
	end := slice.position + int64(slice.length)
	scan := longScanner(io.NewSectionReader(v.file, 0, end+record.HeaderSize), v.start, v.size)
	defer scan.release()
	gaps := v.digest.known || v.log.config.Load().Compacted
	confirmed := true // the offset of the previous batch is the expected one
	for epochEnd := int64(-1); ; {
		header, err := scan.header()
		first := scan.pos == v.start
		if err != nil {
			// The batches end before the segment does if the files after it are missing.
			return err == io.EOF && (confirmed || scan.next == v.nextOffset)
		}
		switch base := header.BaseOffset(); {
		case base < max(v.base, scan.next), header.LastOffset() >= v.nextOffset, scan.pos == slice.position && header.LastOffset() < from:
			return false
		case scan.pos == 0 && contradictsNote(header, v.notedCRC):
			return false
		case !gaps && (first && base > from || !first && base > scan.next):
			return false
		case header.LastOffset() >= epochEnd || header.PartitionLeaderEpoch() != scan.epoch:
			v.log.mu.RLock()
			epoch := v.log.epochs.at(header.LastOffset())
			_, epochEnd = v.log.epochs.endOffset(epoch, v.nextOffset)
			v.log.mu.RUnlock()
			if epoch >= 0 && epoch != header.PartitionLeaderEpoch() {
				return false
			}
		}
		confirmed = !first || gaps || header.BaseOffset() == from
		switch {
		case scan.pos >= end:
			return true
		case scan.pos < slice.position:
			scan.skip(header)
		case scan.skipChecksummed(header) != nil:
			return false
		}
	}
}
