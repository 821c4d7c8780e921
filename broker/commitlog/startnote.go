package commitlog

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"odradek/broker/env"
)

// The start offset's checkpoint does not say which log it belongs to, and earlier releases must be able
// to read it. Another log's would delete records, also on the followers once this replica leads. So an
// empty file repeats the offset in its name:
//
//	log-start-<offset>.<Options.Owner>
//
// It becomes durable together with the checkpoint. If a power loss keeps only the checkpoint, nothing has
// relied on that offset yet.

const startNotePrefix = "log-start-"

// lostOwner is the owner in a further note, if the log starts there because its first segments were lost.
const lostOwner = "lost"

// startNote states that a log has written an offset to its start checkpoint.
type startNote struct {
	offset int64
	owner  string
}

func (n startNote) name() string { return fmt.Sprintf("%s%d.%s", startNotePrefix, n.offset, n.owner) }

func parseStartNote(name string) (n startNote, ok bool) {
	rest, ok := strings.CutPrefix(name, startNotePrefix)
	if !ok {
		return n, false
	}
	digits, owner, _ := strings.Cut(rest, ".")
	offset, err := strconv.ParseInt(digits, 10, 64)
	n = startNote{offset, owner}
	return n, err == nil && n.name() == name
}

func startNotesAmong(names []string) (notes []startNote) {
	for _, name := range names {
		if n, ok := parseStartNote(name); ok {
			notes = append(notes, n)
		}
	}
	return notes
}

// writeStart makes the start offset durable. The caller holds syncLock.
func (sy *syncer) writeStart(offset int64) error {
	sy.revokePrepared()
	if !sy.parentSynced {
		if err := sy.syncEntries(); err != nil {
			return err
		}
	}
	n := startNote{offset, sy.owner}
	if err := sy.addStartNote(n); err != nil {
		return err
	}
	if err := env.WriteFileAtomic(sy.disk, sy.path(startFile), encodeStart(offset)); err != nil {
		return err
	}
	sy.setPrepared(preparedStart{})
	sy.startNotes = slices.DeleteFunc(sy.startNotes, func(old startNote) bool {
		return old != n && old != startNote{offset, lostOwner} && sy.remove(old.name()) == nil
	})
	return nil
}

// addStartNote creates a note, which becomes durable with the next checkpoint. The sync lock is held.
func (sy *syncer) addStartNote(n startNote) error {
	if !slices.Contains(sy.startNotes, n) {
		sy.startNotes = append(sy.startNotes, n)
	}
	return sy.createEmpty(n.name())
}

// isForeignStart reports whether the start checkpoint is another log's. An earlier release writes no
// note, so the checkpoint is also accepted if such a release may have written the epoch history, or if
// that history starts there too.
func (o *opener) isForeignStart() bool {
	switch {
	case o.startOffset == 0 || slices.Contains(o.syncer.startNotes, startNote{o.startOffset, o.syncer.owner}):
		return false
	case !o.epochs.written:
		return len(o.firstBatches) > 0
	}
	return len(o.syncer.epochChecksums) > 0 && len(o.epochs.entries) > 0 && o.epochs.entries[0].start < o.startOffset
}

// discardForeignStart treats another log's start checkpoint like a damaged one. It restores the offset
// from the log's own notes. An interrupted change leaves two, of which the lower hides no record.
func (o *opener) discardForeignStart() error {
	if o.rejectTorn {
		return fmt.Errorf("%w: %s was not written by this log", ErrTorn, startFile)
	}
	o.logger.Warn("ignoring a checkpoint that was not written by this log", "dir", o.dir, "file", startFile, "offset", o.startOffset)
	own := slices.DeleteFunc(slices.Clone(o.syncer.startNotes), func(n startNote) bool { return n.owner != o.syncer.owner })
	if o.startOffset = 0; len(own) == 0 {
		return o.remove(startFile)
	}
	o.startOffset = slices.MinFunc(own, func(a, b startNote) int { return cmp.Compare(a.offset, b.offset) }).offset
	return o.syncer.writeStart(o.startOffset)
}
