package commitlog

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"odradek/broker/env"
	"odradek/broker/record"
)

// Open compares each segment's first batch with its notes (firstbatch.go). If none matches, the
// segment is one of these:
//
//   - Foreign, if compaction has not changed that batch. Open fails.
//   - Unknown otherwise. It may be another log's, but also the result of a compaction that has left
//     no note: by an earlier release, or while the directory was being copied. Open fails only if the
//     records can be fetched again (Options.Cut).
//
// Reads and verifications compare the first batch too, because a file can be overwritten while the
// log is open.

// ForeignSegmentError is the ErrMixed for a segment file of another log.
type ForeignSegmentError struct {
	// File is its name in the log's directory.
	File string
	note string
}

func (e *ForeignSegmentError) Error() string {
	return fmt.Sprintf("%s does not start with the records that were written to it. Restore the right file, or delete this one. To use it anyway, delete %s", e.File, e.note)
}

func (e *ForeignSegmentError) Unwrap() error { return ErrMixed }

// contradictsNote reports whether a segment's first batch is not the one with segment.notedCRC.
func contradictsNote(header record.Batch, noted uint32) bool {
	return noted != 0 && header.CRC() != noted
}

// isUncompacted reports whether compaction can't have changed the first batch of the segment at base.
func isUncompacted(header record.Batch, base int64) bool {
	_, hasHorizon := header.DeleteHorizonMs()
	return header.BaseOffset() == base && !hasHorizon && header.NumRecords() > header.LastOffsetDelta()
}

// firstBatch is the result of comparing a segment's file with its notes.
type firstBatch struct {
	crc     uint32 // 0 if the segment has no notes, or the batch is damaged
	unknown bool
}

// check returns ErrMixed if the segment at base is foreign.
func (notes firstBatchNotes) check(base int64, file io.ReaderAt, size int64) (firstBatch, error) {
	notes = notes.of(base)
	if len(notes) == 0 {
		return firstBatch{}, nil
	}
	scan := lookupScanner(file, 0, size)
	defer scan.release()
	batch, err := scan.header()
	if err == nil && !notes.has(base, batch.CRC()) {
		batch, err = scan.verified()
	}
	if err != nil {
		return firstBatch{}, nil // damaged and unreadable bytes are left to recovery and to the scrub
	}
	found := firstBatch{crc: batch.CRC(), unknown: !notes.has(base, batch.CRC())}
	if i := slices.IndexFunc(notes, func(n firstBatchNote) bool { return !n.rewritten }); i >= 0 && found.unknown && isUncompacted(batch, base) {
		return found, notes[i].contradicted()
	}
	return found, nil
}

func (n firstBatchNote) contradicted() error {
	return &ForeignSegmentError{File: segmentName(n.base, logSuffix), note: n.name()}
}

// checkFirstBatches checks the segments before recovery changes any. It does not read those again that
// were loaded with the right CRC.
func (o *opener) checkFirstBatches(sizes []int64) (err error) {
	for i, s := range o.segments {
		found := firstBatch{crc: s.firstCRC}
		if s.size == 0 || !o.firstBatches.has(s.base, s.firstCRC) {
			if found, err = o.firstBatches.check(s.base, s.file, sizes[i]); err != nil {
				return err
			}
		}
		if s.notedCRC = found.crc; found.unknown && o.fetchable {
			return o.firstBatches.of(s.base)[0].contradicted()
		} else if found.unknown {
			o.unknownSegments = append(o.unknownSegments, s)
		}
	}
	return nil
}

// UnknownSegment returns the name of a segment file that Open could not tell from another log's, or "".
func (l *Log) UnknownSegment() string {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if len(l.unknownSegments) == 0 {
		return ""
	}
	return segmentName(l.unknownSegments[0].base, logSuffix)
}

// AcceptUnknownSegments makes the unknown segments the log's own. After an error, the next Open may
// find them unknown again.
func (l *Log) AcceptUnknownSegments() error {
	l.writer.Lock()
	defer l.writer.Unlock()
	l.mu.Lock()
	unknown := l.unknownSegments
	l.unknownSegments = nil
	l.mu.Unlock()
	err := l.usable()
	for i := 0; err == nil && i < len(unknown); i++ {
		err = l.noteRewritten(unknown[i].base, unknown[i].notedCRC)
	}
	return err
}

// VerifyFirstBatches returns ErrMixed if a segment file in a log's directory is foreign. names are the
// entries of the directory, and owner is the log's Options.Owner.
func VerifyFirstBatches(disk env.Disk, dir, owner string, names []string) error {
	notes := firstBatchNotesAmong(owner, names)
	for _, name := range names {
		base, ok := parseSegmentName(name, logSuffix)
		if !ok || len(notes.of(base)) == 0 {
			continue
		}
		if _, err := notes.checkFile(disk, dir, base); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// IsOwnSegment reports whether the segment file for offset, in the directory of a log that is not open,
// is known to have been written by a log with this Options.Owner.
func IsOwnSegment(disk env.Disk, dir, owner string, offset int64) (bool, error) {
	names, err := disk.List(dir)
	base, _ := segmentAround(names, offset, offset)
	if err != nil || base < 0 {
		return false, err
	}
	found, err := firstBatchNotesAmong(owner, names).checkFile(disk, dir, base)
	if errors.Is(err, ErrMixed) {
		return false, nil
	}
	return found.crc != 0 && !found.unknown, err
}

// checkFile is check for a file that is not open.
func (notes firstBatchNotes) checkFile(disk env.Disk, dir string, base int64) (firstBatch, error) {
	file, err := disk.Open(dir+"/"+segmentName(base, logSuffix), 0)
	if err != nil {
		return firstBatch{}, err
	}
	defer file.Close()
	size, err := file.Size()
	if err != nil {
		return firstBatch{}, err
	}
	return notes.check(base, file, size)
}
