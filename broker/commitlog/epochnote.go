package commitlog

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"odradek/broker/record"
)

// No checksum covers a batch's leader epoch. After the recovery point, the next batch confirms it,
// but in the last batch a damaged epoch looks like a new one. The log would then seem newer than
// those of other replicas, and could win an election although it lacks their records.
//
// So before a log appends in a new epoch, it creates an empty file:
//
//	leader-epoch-<epoch>-from-<offset>
//
// Writing the epoch checkpoint instead would add two fsyncs per partition to every failover. This
// note needs none: it becomes durable with the records that it describes, so a batch that survives a
// power loss without it was never synced, and may be truncated. Close removes it.

const (
	epochNotePrefix = "leader-epoch-"
	epochNoteFormat = epochNotePrefix + "%d-from-%d"
)

// epochNote states that the batches from offset start on have this epoch, and no earlier batch has
// a later one.
type epochNote epochEntry

func (n epochNote) name() string { return fmt.Sprintf(epochNoteFormat, n.epoch, n.start) }

func parseEpochNote(name string) (n epochNote, ok bool) {
	ok = strings.HasPrefix(name, epochNotePrefix) && scanLine(name, epochNoteFormat, &n.epoch, &n.start)
	return n, ok && n.name() == name
}

func (n epochNote) allows(batch record.Batch) bool {
	epoch := batch.PartitionLeaderEpoch()
	return epoch == n.epoch || epoch < n.epoch && batch.BaseOffset() < n.start
}

// epochNotes tracks the notes of a log. Log.writer guards all fields but unsynced.
type epochNotes struct {
	files    []epochNote // that may exist
	latest   epochNote
	current  bool        // latest exists, and describes the end of the log
	unsynced atomic.Bool // the directory entry of latest is not durable
}

func epochNotesAmong(names []string) (found []epochNote) {
	for _, name := range names {
		if n, ok := parseEpochNote(name); ok {
			found = append(found, n)
		}
	}
	return found
}

// EpochsUnconfirmed reports whether Open has found nothing to verify the last batch's leader epoch with.
func (l *Log) EpochsUnconfirmed() bool { return l.epochs.unconfirmed }

// noteEpochOf must succeed before batches are appended. The caller holds writer.
func (sy *syncer) noteEpochOf(batches []byte) error {
	n, notes := sy.notes.latest, &sy.notes
	current := notes.current
	for batch := range eachBatch(batches) {
		if epoch := batch.PartitionLeaderEpoch(); !current || epoch != n.epoch || batch.BaseOffset() < n.start {
			n, current = epochNote{epoch, batch.BaseOffset()}, true
		}
	}
	if notes.current && n == notes.latest {
		return nil
	}
	return sy.noteEpoch(n)
}

// noteEpoch replaces the notes with n. The caller holds writer.
func (sy *syncer) noteEpoch(n epochNote) error {
	notes := &sy.notes
	notes.latest, notes.current = n, false
	if !slices.Contains(notes.files, n) {
		notes.files = append(notes.files, n)
	}
	if err := sy.createEmpty(n.name()); err != nil {
		return err
	}
	notes.current = true
	notes.unsynced.Store(true)
	sy.removeOldEpochNotes()
	return nil
}

// renewEpochNote describes the end of a log that was truncated. A failure only leaves its last epoch
// unconfirmed until the next append. The caller holds writer.
func (sy *syncer) renewEpochNote() {
	sy.notes.current = false
	if n := len(sy.epochs.entries); n > 0 {
		if err := sy.noteEpoch(epochNote(sy.epochs.entries[n-1])); err != nil {
			sy.logger.Warn("recording the last leader epoch failed", "dir", sy.dir, "error", err)
		}
	}
}

// removeOldEpochNotes removes the notes that are not current. One that remains does no harm, and the
// next call tries again. The caller holds writer.
func (sy *syncer) removeOldEpochNotes() {
	notes := &sy.notes
	notes.files = slices.DeleteFunc(notes.files, func(n epochNote) bool {
		return (!notes.current || n != notes.latest) && sy.remove(n.name()) == nil
	})
}

// checkEpoch returns record.ErrCorrupt if the notes contradict the epoch of batch, and neither of its
// neighbours confirms it. A log without notes is trusted.
func (o *opener) checkEpoch(scan *scanner, batch record.Batch) error {
	notes, epoch := o.syncer.notes.files, batch.PartitionLeaderEpoch()
	switch {
	case o.anyEpoch, len(notes) == 0, slices.ContainsFunc(notes, func(n epochNote) bool { return n.allows(batch) }):
		return nil
	case epoch == scan.epoch && !slices.ContainsFunc(notes, func(n epochNote) bool { return n.start == batch.BaseOffset() }):
		return nil
	}
	next, err := scan.peek(scan.pos + int64(len(batch)))
	if err != nil || next != nil && next.PartitionLeaderEpoch() >= epoch {
		return err
	}
	return fmt.Errorf("%w: unexpected leader epoch %d at offset %d", record.ErrCorrupt, epoch, batch.BaseOffset())
}
