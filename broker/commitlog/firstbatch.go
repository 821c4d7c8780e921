package commitlog

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"strconv"
	"strings"

	"odradek/broker/record"
)

// A segment file does not say which log it belongs to. Another partition's file with the same name,
// as from the wrong backup, would pass for intact records. So an empty file has the CRC of each
// segment's first batch in its name, and foreignsegment.go compares the two:
//
//	<base offset in 20 digits>.<Options.Owner>.<CRC in hex>.first            the batch that was appended
//	<base offset in 20 digits>.<Options.Owner>.<CRC in hex>.rewritten.first  the first one after a compaction or repair
//
// The name makes it one of the segment's files, which are copied and deleted together. A note that
// was copied from another log is ignored.
//
// An append creates the note after the batch is written, and needs no fsync, because a segment without
// notes is trusted. They are durably removed before other records get that offset.

const (
	firstBatchSuffix = ".first"
	rewrittenSuffix  = ".rewritten" + firstBatchSuffix
	// notesPerSegmentMax counts the notes of the appended batch and of the last two versions of a segment.
	notesPerSegmentMax = 3
)

// firstBatchNote states the CRC of the batch that starts the segment with a base offset.
type firstBatchNote struct {
	base      int64
	owner     string
	crc       uint32
	rewritten bool
}

func (n firstBatchNote) name() string {
	suffix := firstBatchSuffix
	if n.rewritten {
		suffix = rewrittenSuffix
	}
	return segmentName(n.base, fmt.Sprintf(".%s.%08x%s", n.owner, n.crc, suffix))
}

func parseFirstBatchNote(name string) (n firstBatchNote, ok bool) {
	if !strings.HasSuffix(name, firstBatchSuffix) || strings.Count(name, ".") < 3 {
		return n, false
	}
	parts := strings.Split(name, ".")
	base, ok := parseSegmentName(parts[0], "")
	crc, err := strconv.ParseUint(parts[2], 16, 32)
	n = firstBatchNote{base, parts[1], uint32(crc), strings.HasSuffix(name, rewrittenSuffix)}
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

// of returns the notes of one segment.
func (notes firstBatchNotes) of(base int64) firstBatchNotes {
	return notes[notes.from(base):notes.from(base+1)]
}

func (notes firstBatchNotes) has(base int64, crc uint32) bool {
	return slices.ContainsFunc(notes.of(base), func(n firstBatchNote) bool { return n.crc == crc })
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
	if len(l.firstBatches) > (notesPerSegmentMax+1)*len(l.segments) { // so that the cost per segment is constant
		l.removeNotesIf(func(n firstBatchNote) bool { return l.segments[l.segmentAt(n.base)].base != n.base })
	}
	n := firstBatchNote{base: l.active().base, owner: l.syncer.owner, crc: header.CRC()}
	l.firstBatches = append(l.firstBatches, n)
	if err := l.createEmpty(n.name()); err != nil {
		l.logger.Warn("recording a segment's first batch failed", "dir", l.dir, "error", err)
	}
}

// noteReplacement must succeed before the replacement is committed. A crash leaves either version of
// the file, so both have a note afterwards. The caller holds writer.
func (r *Replacement) noteReplacement() error {
	l, old := r.log, r.replaced[0]
	if !r.isRepair { // the old version was verified
		if err := l.noteRewritten(old.base, old.firstCRC); err != nil {
			return err
		}
	}
	l.removeNotesIf(func(n firstBatchNote) bool { return n.base == old.base && n.rewritten && n.crc != old.firstCRC })
	return l.noteRewritten(old.base, r.output.firstCRC)
}

// noteRewritten durably records a first batch of the segment at base. The caller holds writer.
func (l *Log) noteRewritten(base int64, crc uint32) error {
	if l.firstBatches.has(base, crc) {
		return nil
	}
	n := firstBatchNote{base, l.syncer.owner, crc, true}
	if err := l.createEmpty(n.name()); err != nil {
		return err
	}
	if err := l.disk.SyncDir(l.dir); err != nil {
		return err
	}
	l.firstBatches = slices.Insert(l.firstBatches, l.firstBatches.from(base+1), n)
	return nil
}

// removeNotesIf removes notes that are no longer needed. One that can't be removed does no harm.
func (l *Log) removeNotesIf(unneeded func(firstBatchNote) bool) {
	l.firstBatches = slices.DeleteFunc(l.firstBatches, func(n firstBatchNote) bool { return unneeded(n) && l.remove(n.name()) == nil })
}

// IsNewLogOf reports whether names, the entries of a log's directory, are those of a log that has never
// had a recovery point, and whose segments only this Options.Owner has written.
func IsNewLogOf(owner string, names []string) bool {
	return len(firstBatchNotesAmong(owner, names)) > 0 && !slices.ContainsFunc(names, func(name string) bool {
		n, ok := parseFirstBatchNote(name)
		return ok && n.owner != owner || name == recoveryFile
	})
}
