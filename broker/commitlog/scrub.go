package commitlog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"odradek/broker/env"
	"odradek/broker/record"
)

// uncached reads a segment file directly from the disk, bypassing the page cache.
type uncached struct{ file *sharedFile }

func (u uncached) ReadAt(p []byte, offset int64) (int, error) {
	f, err := u.file.borrow()
	if err != nil {
		return 0, err
	}
	defer u.file.giveBack()
	return env.ReadUncachedAt(f, p, offset)
}

// paced is like uncached, but each read takes its turn with the disk's other background work.
type paced struct {
	file  *sharedFile
	queue *queue
}

func (r paced) ReadAt(p []byte, offset int64) (n int, err error) {
	r.queue.do(func() { n, err = uncached{r.file}.ReadAt(p, offset) })
	return n, err
}

// verifySegment reads the batches of s through file, starting at from, and records any damage. It
// calls progress for each batch and each damaged range, with its end offset and its size in bytes.
// If check is not nil, the intact batches are also passed to it.
func (t *damageTracker) verifySegment(s *pinnedSegment, file io.ReaderAt, from boundary, check *indexCheck, progress func(next int64, bytes int) error) error {
	if s.digestUnchecked {
		if err := t.checkDigest(s, s.file); err != nil {
			return fmt.Errorf("verify segment %d: %w", s.base, err)
		}
	}
	v := newVerifier(s, file)
	defer v.release()
	var newDamage bool
	_, err := v.walk(from, s.size,
		func(batch record.Batch) error {
			if check != nil {
				check.observe(batch)
			}
			return progress(batch.NextOffset(), len(batch))
		},
		func(d Damage) error {
			newDamage = t.note(s, d) || newDamage
			return progress(d.EndOffset, int(d.Length))
		})
	if newDamage { // the batches before it may be those of an earlier version, or of another log
		err = cmp.Or(t.checkDigest(s, file), err)
	}
	if err != nil {
		return fmt.Errorf("verify segment %d: %w", s.base, err)
	}
	return nil
}

// Scrub verifies one segment by reading it from the disk, bypassing the page cache. It picks
// the first segment that has records at or after offset from, and starts near that offset. Damage
// is recorded (see [Log.Damage]) and is not returned as an error. Scrub calls progress with the
// offset that it has reached and the bytes read since the last call; an error from progress stops
// it. So does PrepareTruncation for that segment, with ErrTruncating.
//
// If Scrub has read the whole segment and found it intact, it rebuilds the index files that don't
// match the batches. rebuilt is their number.
//
// next is the segment's end offset, even after an error. If no record is left, next equals from.
func (l *Log) Scrub(from int64, progress func(next int64, bytes int) error) (next int64, rebuilt int, err error) {
	s, err := l.pinFirst(max(from, l.StartOffset()), func(s *segment) bool { return s.size > 0 })
	if s == nil {
		return from, 0, err
	}
	defer s.file.release()
	if s.file.truncating.Load() > 0 {
		return s.next, 0, ErrTruncating
	}
	step := func(next int64, bytes int) error {
		if s.file.truncating.Load() > 0 {
			return ErrTruncating
		}
		return progress(next, bytes)
	}
	if from > s.base {
		return s.next, 0, l.damage.verifySegment(s, paced{s.file, &l.background.queue}, l.intactBoundary(s, from), nil, step)
	}
	rebuilt, err = l.verifyWithIndexes(s, true, step)
	return s.next, rebuilt, err
}

// verifyWithIndexes verifies a whole segment, rebuilds the indexes that don't match its batches,
// and returns their number. direct bypasses the page cache.
func (l *Log) verifyWithIndexes(s *pinnedSegment, direct bool, progress func(next int64, bytes int) error) (rebuilt int, err error) {
	var file io.ReaderAt = s.file
	if direct {
		file = paced{s.file, &l.background.queue}
	}
	check, err := l.newIndexCheck(s)
	if err == nil {
		err = l.damage.verifySegment(s, file, s.start(), check, progress)
	}
	if err == nil && check.rebuilt.size == s.size {
		if !s.digest.known || check.rebuilt.digest == s.digest {
			l.damage.adoptDigest(s, check.rebuilt.digest, check.rebuilt.parts)
		} else if err = l.damage.checkDigest(s, file); s.mismatch.Length > 0 {
			return 0, err // the repair rebuilds the indexes
		}
	}
	if err != nil {
		return 0, err
	}
	wrong, err := check.finish(func(bytes int) error { return progress(s.base, bytes) })
	if len(wrong) > 0 && !s.settled {
		// An index that is still growing can't be replaced.
		if err := l.sealUpTo(s.base); err != nil {
			return 0, err
		}
		if s, err = l.pinSegment(s.base); s == nil {
			return 0, err
		}
		defer s.file.release()
		return l.verifyWithIndexes(s, direct, progress)
	}
	if len(wrong) > 0 {
		rebuilt, err = l.syncer.replaceIndex(s, &check.rebuilt, wrong)
	}
	if err != nil {
		return rebuilt, err
	}
	verified := inheritance{wrongAborted: check.wrongAborted, partlyVerified: check.partlyVerified}
	if s.base < l.damage.inheritedEnd && l.damage.transactional.Load() {
		verified.stable = l.producers.replayStart(s.next)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if s.current() {
		s.segment.inherited = verified
	}
	return rebuilt, nil
}

// intactBoundary returns a batch boundary at which the verification of offset from can start. It is
// the start of an earlier indexed batch, if that batch is intact and matches the index. Otherwise
// it is the start of the segment.
func (l *segmentList) intactBoundary(s *pinnedSegment, from int64) boundary {
	v := view{log: l, segment: s.segment, file: s.file, base: s.base, size: s.size}
	at, _ := v.indexedBatch(from, math.MaxInt64)
	scan := lookupScanner(s.file, at.position, s.size)
	defer scan.release()
	if _, err := scan.checksummed(); err != nil {
		return s.start()
	}
	return at
}

// errVerified is returned by a callback to stop a scan early, once the scan has covered the
// requested range.
var errVerified = errors.New("range is verified")

// Verify verifies the batches that a Read of up to maxBytes at offset from would return. Like Read,
// it reads through the page cache. Damage is recorded and is not returned as an error.
func (l *Log) Verify(from int64, maxBytes int) error {
	s, err := l.pinFirst(from, func(*segment) bool { return true })
	if s == nil {
		return err
	}
	defer s.file.release()
	at := l.intactBoundary(s, from)
	if err := l.damage.checkDigestBetween(s, at.position, at.position+min(int64(maxBytes), s.size)); err != nil {
		return err
	}
	s.digestUnchecked = false // the other parts are left to their readers
	err = l.damage.verifySegment(s, s.file, at, nil, func(next int64, bytes int) error {
		if next > from {
			if maxBytes -= bytes; maxBytes < 0 {
				return errVerified
			}
		}
		return nil
	})
	if errors.Is(err, errVerified) {
		return nil
	}
	return err
}

// VerifySuspects verifies the segments in which a read has found invalid bytes, and those marked by
// Suspect. Damage is recorded and is not returned as an error.
func (l *Log) VerifySuspects(ctx context.Context) error {
	for from := int64(0); ; {
		s, err := l.pinFirst(from, func(s *segment) bool { return s.suspect })
		if s == nil {
			return err
		}
		err = l.damage.verifySegment(s, s.file, s.start(), nil, func(int64, int) error { return ctx.Err() })
		s.file.release()
		if err != nil {
			return err
		}
		l.mu.Lock()
		s.segment.suspect, s.segment.verifiedAt = false, time.Now()
		l.mu.Unlock()
		from = s.next
	}
}

// StoredStart returns the first offset of the segment files, which may be before StartOffset.
func (l *Log) StoredStart() int64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.closed {
		return l.startOffset
	}
	return l.segments[0].base
}

// EachStoredBatch is like EachBatch, but from may be as low as StoredStart, and damaged batches are
// skipped.
func (l *Log) EachStoredBatch(from int64, visit func(record.Batch) bool) error {
	for {
		s, err := l.pinFirst(from, func(*segment) bool { return true })
		if s == nil {
			return err
		}
		v := newVerifier(s, s.file)
		_, err = v.walk(l.intactBoundary(s, from), s.size, func(batch record.Batch) error {
			if batch.NextOffset() > from && !visit(batch) {
				return errVerified
			}
			return nil
		}, func(Damage) error { return nil })
		v.release()
		s.file.release()
		if errors.Is(err, errVerified) {
			return nil
		} else if err != nil {
			return err
		}
		from = s.next
	}
}
