package commitlog

import (
	"io"
	"sync/atomic"
	"time"

	"odradek/broker/record"
)

// Records are sent without being read, and a client can't detect a damaged base offset or leader
// epoch. So Read compares the headers of the batches that it returns with each other and with the
// epoch history, and verifies the batches if they disagree.
//
// That costs a system call per batch, or per lookupWindow of small batches, which can be more than
// sending them. So it is omitted for batches that were just written, and a node has a budget for it.

const (
	// freshMs is how long a batch counts as just written, at most.
	freshMs = 1000
	// headerReadInterval is the budget: 2,000 reads per second use about 1 % of a core, and cover
	// 8 MB of small batches, or 32 MB of 16 KiB batches. Ten times as many slow consumers by 14 %.
	headerReadInterval = 500 * time.Microsecond
	// headerReadBurst is how much unused budget is kept.
	headerReadBurst = time.Second
)

// freshness tracks which bytes of the active segment were just written.
type freshness [2]writeMark // the older one first

// writeMark states that the bytes from position on were written at or after a time.
type writeMark struct{ position, ms int64 }

func (f *freshness) observe(position, nowMs int64) {
	if nowMs-f[1].ms >= freshMs/2 {
		f[0], f[1] = f[1], writeMark{position, nowMs}
	}
}

func (f *freshness) covers(position, nowMs int64) bool {
	return position >= f[0].position && nowMs-f[0].ms < freshMs || position >= f[1].position && nowMs-f[1].ms < freshMs
}

// headerBudget limits the rate of header reads. Concurrent readers may exceed it slightly.
type headerBudget struct {
	spentUntil atomic.Int64 // nanoseconds since 1970
}

func (b *headerBudget) available(now time.Time) bool {
	debt := time.Duration(b.spentUntil.Load() - now.UnixNano())
	return debt <= 0 || debt > time.Minute // the clock was set back
}

func (b *headerBudget) spend(reads int, now time.Time) {
	from := min(max(b.spentUntil.Load(), now.Add(-headerReadBurst).UnixNano()), now.UnixNano())
	b.spentUntil.Store(from + int64(reads)*int64(headerReadInterval))
}

// doubtsHeaders reports whether the slice that a read from offset from has found must be verified
// before it is returned.
func (v *view) doubtsHeaders(from int64, slice Slice) bool {
	now, budget := time.Now(), &v.log.files.headerBudget
	if v.fresh.covers(slice.position, now.UnixMilli()) || !budget.available(now) {
		return false
	}
	reads, consistent := v.compareHeaders(from, slice)
	if consistent && v.digest.known && v.size <= scanWindow && len(v.damage)+len(v.unverified) == 0 {
		// Only the digest shows a change within a gap. The scrub checks larger segments.
		found, err := headerDigest(v.file, v.size, func(record.Batch, int64) {})
		reads, consistent = reads+1+int(v.size/lookupWindow), err == nil && found == v.digest
	}
	if !consistent {
		reads += slice.length / lookupWindow
	}
	budget.spend(reads, now)
	return !consistent
}

// compareHeaders reads the headers that led to the slice, those in it, and the one after it, which
// confirms the last offset. It returns the number of reads.
func (v *view) compareHeaders(from int64, slice Slice) (reads int, consistent bool) {
	scan := lookupScanner(v.file, v.start, v.size)
	defer scan.release()
	gaps := v.digest.known || v.log.config.Load().Compacted
	confirmed := true // the offset of the previous batch is the expected one
	for heldAt, epochEnd := int64(-1), int64(-1); ; {
		header, err := scan.header()
		if scan.heldAt != heldAt {
			reads, heldAt = reads+1, scan.heldAt
		}
		first := scan.pos == v.start
		if err != nil {
			// The batches end before the segment does if the files after it are missing.
			return reads, err == io.EOF && (confirmed || scan.next == v.nextOffset)
		}
		switch base := header.BaseOffset(); {
		case base < max(v.base, scan.next), header.LastOffset() >= v.nextOffset, scan.pos == slice.position && header.LastOffset() < from:
			return reads, false
		case scan.pos == 0 && contradictsNote(header, v.notedCRC):
			return reads, false
		case !gaps && (first && base > from || !first && base > scan.next):
			return reads, false
		case header.LastOffset() >= epochEnd || header.PartitionLeaderEpoch() != scan.epoch:
			v.log.mu.RLock()
			epoch := v.log.epochs.at(header.LastOffset())
			_, epochEnd = v.log.epochs.endOffset(epoch, v.nextOffset)
			v.log.mu.RUnlock()
			if epoch >= 0 && epoch != header.PartitionLeaderEpoch() {
				return reads, false
			}
		}
		if scan.pos >= slice.position+int64(slice.length) {
			return reads, true
		}
		confirmed = !first || gaps || header.BaseOffset() == from
		scan.skip(header)
	}
}

// verifyDoubted verifies the batches of a slice that doubtsHeaders has rejected, and records damage.
func (l *Log) verifyDoubted(v *view, from int64, slice Slice) error {
	if err := l.Verify(from, slice.length); err != nil || !v.digest.known || v.size > scanWindow {
		return err
	}
	return l.damage.checkDigestOf(v)
}
