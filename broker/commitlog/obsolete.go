package commitlog

import (
	"errors"
	"io"
	"io/fs"
	"slices"

	"odradek/broker/env"
	"odradek/broker/record"
)

// A directory that was copied over an earlier copy of itself has all current files, and also
// segments that compaction, retention or a truncation removed in between. They must not be served:
// they may hold values whose tombstones are gone.
//
// The current segments form a chain from the start offset through the recovery point, in which each
// ends where the next starts. Segments are removed only if such a chain exists without them, and
// only if the segment that overlaps them is intact.

// errMayOverlap ends the first attempt to open a log, before it acts on segments that may be
// obsolete. An ordinary log is thus spared the search for them.
var errMayOverlap = errors.New("segments may overlap")

// survey describes the intact batches at the start of a segment file.
type survey struct {
	end      int64 // the offset after them
	records  int64
	last     record.Batch // the header of the last one
	gap      int64        // the number of unused offsets before the last one
	epoch    int32        // of the last one
	complete bool         // nothing follows them
}

// survey reads the file of the segment at base that has the given suffix.
func (o *opener) survey(base int64, suffix string) (survey, error) {
	found := survey{end: base, last: make(record.Batch, record.HeaderSize)}
	f, err := env.OpenRecords(o.disk, o.path(segmentName(base, suffix)), 0)
	if err != nil {
		return found, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return found, err
	}
	scan := longScanner(blockwise{f}, 0, size)
	defer scan.release()
	for {
		batch, err := scan.verified()
		if found.complete = err == io.EOF; found.complete || isRecordError(err) || err == nil && batch.BaseOffset() < found.end {
			return found, nil
		}
		if err != nil {
			return found, err
		}
		found.gap, found.end, found.epoch = batch.BaseOffset()-found.end, batch.NextOffset(), batch.PartitionLeaderEpoch()
		found.records += int64(batch.NumRecords())
		copy(found.last, batch)
		scan.skip(batch)
	}
}

// isObsoleteSwap reports whether one of the segments that a ".swap" file would replace is newer than
// that file: it extends further, or is compacted further.
func (o *opener) isObsoleteSwap(r replacedRange, names []string) (bool, error) {
	swap, err := o.survey(r.base, logSuffix+swapSuffix)
	if err != nil || !swap.complete {
		return false, err
	}
	for _, name := range names {
		base, ok := parseSegmentName(name, logSuffix)
		if !ok || base < r.base || base >= r.next {
			continue
		}
		s, err := o.survey(base, logSuffix)
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // another swap may have replaced it
			return false, err
		}
		repairsOffset := s.last.CRC() == swap.last.CRC() && s.records == swap.records
		if s.complete && (s.end > r.next && !repairsOffset || base == r.base && s.end == r.next && s.records < swap.records) {
			return true, nil
		}
	}
	return false, nil
}

// removeObsolete removes the segments that are not in the chain, and returns the others.
func (o *opener) removeObsolete(bases []int64) ([]int64, error) {
	for i, first := range bases {
		if i > 0 && first > o.startOffset {
			break
		}
		kept, err := o.chain(bases[i:], slices.Contains(bases, o.syncer.recovery.base))
		if err != nil || len(kept) == len(bases) {
			return bases, err
		}
		if kept == nil {
			continue
		}
		for _, base := range bases {
			if _, current := slices.BinarySearch(kept, base); current {
				continue
			}
			o.logger.Warn("deleting an obsolete segment", "dir", o.dir, "segment", base)
			err := o.producers.removeSnapshotsIf(func(offset int64) bool { return offset == base && offset != o.syncer.recovery.offset })
			if err := errors.Join(err, o.removeSegmentFiles(base)); err != nil {
				return nil, err
			}
		}
		return kept, o.disk.SyncDir(o.dir)
	}
	return bases, nil
}

// chain returns bases without the segments that the chain from the first one supersedes. It returns
// nil unless the chain includes the recovery point's segment or, if there is none, spans them all.
func (o *opener) chain(bases []int64, hasRecoveryPoint bool) (kept []int64, err error) {
	for linked := true; linked; {
		var superseded int
		if superseded, linked, err = o.successor(bases[0], bases[1:]); err != nil {
			return nil, err
		}
		kept, bases = append(kept, bases[0]), bases[1+superseded:]
	}
	if slices.Contains(kept, o.syncer.recovery.base) || !hasRecoveryPoint && len(bases) == 0 {
		return append(kept, bases...), nil
	}
	return nil, nil
}

// successor returns how many of the later segments the one at base supersedes. linked reports
// whether the next one after those continues it.
func (o *opener) successor(base int64, later []int64) (superseded int, linked bool, err error) {
	if len(later) == 0 || o.endsAt(base, later[0]) {
		return 0, len(later) > 0, nil
	}
	s, err := o.survey(base, logSuffix)
	if err != nil || !s.complete && base < o.syncer.recovery.base {
		return 0, false, err
	}
	superseded, linked = slices.BinarySearch(later, s.end)
	// A damaged offset in the last batch looks like an overlap too.
	doubtful := s.end-s.gap == later[0]
	if linked && !doubtful {
		return superseded, true, nil
	}
	for _, other := range later[:superseded] {
		old, err := o.survey(other, logSuffix)
		switch {
		case err != nil:
			return 0, false, err
		case doubtful && (!linked || old.end == s.end && !derivesFrom(s.last, old.last)):
			return 0, true, nil
		case !linked && old.end > s.end && old.epoch >= s.epoch:
			return 0, false, nil // no other segment has its last records
		}
	}
	return superseded, linked, nil
}

// endsAt reports whether the last batch headers of the segment at base show that it ends at next.
func (o *opener) endsAt(base, next int64) bool {
	s := &segment{base: base, file: o.share(nil, base)}
	defer s.file.release()
	info, err := o.disk.Stat(s.file.name)
	s.size = info.Size
	end, ok := o.endOfLastBatch(s, next, (*scanner).header)
	return err == nil && ok && end == next
}

// derivesFrom reports whether compaction can have turned the header original into header.
func derivesFrom(header, original record.Batch) bool {
	_, hasHorizon := header.DeleteHorizonMs()
	return header.BaseOffset() == original.BaseOffset() && header.ProducerID() == original.ProducerID() && header.BaseSequence() == original.BaseSequence() &&
		(header.CRC() == original.CRC() || header.NumRecords() < original.NumRecords() || hasHorizon && header.MaxTimestamp() == original.MaxTimestamp())
}
