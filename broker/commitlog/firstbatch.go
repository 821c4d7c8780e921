package commitlog

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"sort"
	"strconv"
	"strings"

	"odradek/broker/env"
	"odradek/broker/record"
)

// A segment file does not say which log it belongs to. Another partition's file with the same name,
// as from the wrong backup, would pass for intact records. So an empty file has the CRC of each
// segment's first batch in its name, and Open compares the two:
//
//	<base offset in 20 digits>.<Options.Owner>.<CRC in hex>.first
//
// Reads and verifications compare them too, because a file can be overwritten while the log is open.
//
// The name makes it one of the segment's files, which are copied and deleted together. A note that
// was copied from another log is ignored.
//
// The note is created after the batch is written, and needs no fsync, because a segment without one
// is trusted. It is durably removed before other records get that offset. Compaction and repair need
// not update it, because batches that they may have rewritten are not compared.

const firstBatchSuffix = ".first"

// firstBatchNote states the CRC of the batch that starts the segment with a base offset.
type firstBatchNote struct {
	base  int64
	owner string
	crc   uint32
}

func (n firstBatchNote) name() string {
	return segmentName(n.base, fmt.Sprintf(".%s.%08x%s", n.owner, n.crc, firstBatchSuffix))
}

func parseFirstBatchNote(name string) (n firstBatchNote, ok bool) {
	if !strings.HasSuffix(name, firstBatchSuffix) || strings.Count(name, ".") != 3 {
		return n, false
	}
	parts := strings.Split(name, ".")
	base, ok := parseSegmentName(parts[0], "")
	crc, err := strconv.ParseUint(parts[2], 16, 32)
	n = firstBatchNote{base, parts[1], uint32(crc)}
	return n, ok && err == nil && n.name() == name
}

// firstBatchNotes holds the notes that may exist, in the order of their base offsets.
type firstBatchNotes []firstBatchNote

func firstBatchNotesAmong(owner string, names []string) (notes firstBatchNotes) {
	for _, name := range names {
		if n, ok := parseFirstBatchNote(name); ok && n.owner == owner {
			notes = append(notes, n)
		}
	}
	slices.SortStableFunc(notes, func(a, b firstBatchNote) int { return cmp.Compare(a.base, b.base) })
	return notes
}

// from returns the index of the first note whose base offset is at least base.
func (notes firstBatchNotes) from(base int64) int {
	return sort.Search(len(notes), func(i int) bool { return notes[i].base >= base })
}

// of returns the notes of one segment. A directory that was copied twice may have several.
func (notes firstBatchNotes) of(base int64) firstBatchNotes {
	return notes[notes.from(base):notes.from(base+1)]
}

func (notes firstBatchNotes) has(base int64, crc uint32) bool {
	return slices.ContainsFunc(notes.of(base), func(n firstBatchNote) bool { return n.crc == crc })
}

// identifiesSegment reports whether the first batch of the segment at base has the CRC that it had
// when it was produced. A repair recreates markers with other timestamps.
func identifiesSegment(header record.Batch, base int64) bool {
	_, hasHorizon := header.DeleteHorizonMs()
	return header.BaseOffset() == base && !header.IsControl() && !hasHorizon && header.NumRecords() > header.LastOffsetDelta()
}

// identifyingCRC returns the CRC of a segment's first batch if that identifies the segment, or else 0.
func identifyingCRC(header record.Batch, base int64) uint32 {
	if !identifiesSegment(header, base) {
		return 0
	}
	return header.CRC()
}

// contradictsNote reports whether a segment's first batch is not the one with segment.notedCRC.
func contradictsNote(header record.Batch, base int64, noted uint32) bool {
	return noted != 0 && header.CRC() != noted && identifiesSegment(header, base)
}

// check returns ErrMixed if a segment's file starts with an intact batch that its notes contradict.
func (notes firstBatchNotes) check(base int64, file io.ReaderAt, size int64) error {
	notes = notes.of(base)
	if len(notes) == 0 {
		return nil
	}
	isForeign := func(b record.Batch) bool {
		return identifiesSegment(b, base) && !notes.has(base, b.CRC())
	}
	scan := lookupScanner(file, 0, size)
	defer scan.release()
	batch, err := scan.header()
	if err == nil && isForeign(batch) {
		batch, err = scan.verified()
	}
	// Damaged and unreadable bytes are left to recovery and to the scrub.
	if err != nil || !isForeign(batch) {
		return nil
	}
	return &ForeignSegmentError{File: segmentName(base, logSuffix), note: notes[0].name()}
}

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

// checkFirstBatches checks the segments before recovery changes any. It does not read those again that
// were loaded with the right CRC.
func (o *opener) checkFirstBatches(sizes []int64) error {
	for i, s := range o.segments {
		if notes := o.firstBatches.of(s.base); len(notes) == 1 {
			s.notedCRC = notes[0].crc
		}
		if s.size == 0 || !o.firstBatches.has(s.base, s.firstCRC) {
			if err := o.firstBatches.check(s.base, s.file, sizes[i]); err != nil {
				return err
			}
		}
	}
	return nil
}

// VerifyFirstBatches returns ErrMixed if a segment file in a log's directory is another log's. names
// are the entries of the directory, and owner is the log's Options.Owner.
func VerifyFirstBatches(disk env.Disk, dir, owner string, names []string) error {
	notes := firstBatchNotesAmong(owner, names)
	for _, name := range names {
		base, ok := parseSegmentName(name, logSuffix)
		if !ok || len(notes.of(base)) == 0 {
			continue
		}
		file, err := disk.Open(dir+"/"+name, 0)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return err
		}
		size, err := file.Size()
		if err == nil {
			err = notes.check(base, file, size)
		}
		if err := errors.Join(err, file.Close()); err != nil {
			return err
		}
	}
	return nil
}

// forgetFirstBatches must succeed before the first append to the active segment. It removes the notes
// that a truncation has left. The caller holds writer.
func (l *Log) forgetFirstBatches() error {
	var kept int
	if n := len(l.segments); n > 1 {
		kept = l.firstBatches.from(l.segments[n-2].base + 1)
	}
	if kept == len(l.firstBatches) {
		return nil
	}
	for _, n := range l.firstBatches[kept:] {
		if err := l.remove(n.name()); err != nil {
			return err
		}
	}
	if err := l.disk.SyncDir(l.dir); err != nil {
		return err
	}
	l.firstBatches = l.firstBatches[:kept]
	return nil
}

// noteFirstBatch records the header that was just written to the start of the active segment. A
// failure only leaves that segment without a note. The caller holds writer.
func (l *Log) noteFirstBatch(header record.Batch) {
	if len(l.firstBatches) > 2*len(l.segments) { // so that the cost per segment is constant
		l.firstBatches = slices.DeleteFunc(l.firstBatches, func(n firstBatchNote) bool {
			return l.segments[l.segmentAt(n.base)].base != n.base && l.remove(n.name()) == nil
		})
	}
	n := firstBatchNote{l.active().base, l.syncer.owner, header.CRC()}
	if !identifiesSegment(header, n.base) {
		return
	}
	l.firstBatches = append(l.firstBatches, n)
	if err := l.createEmpty(n.name()); err != nil {
		l.logger.Warn("recording a segment's first batch failed", "dir", l.dir, "error", err)
	}
}
