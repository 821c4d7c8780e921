package commitlog

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"odradek/broker/env"
)

// A backup that is copied over a log replaces PurgedFile by an older, valid one. A leader would then
// let a follower miss a tombstone, and the log's own older segments may have values whose tombstones
// are gone from the later ones. So an empty file repeats the offset in its name, which such a copy
// does not replace:
//
//	purged-before-<offset>
//
// Invariant: no such note has a higher offset than PurgedFile.

// PurgedFile stores Log.PurgedOffset in the format of the log start offset checkpoint. Only logs
// that have had such an offset have the file.
const PurgedFile = "purged-offset-checkpoint"

const purgedNotePrefix = "purged-before-"

func purgedNoteName(offset int64) string { return fmt.Sprint(purgedNotePrefix, offset) }

func parsePurgedNote(name string) (offset int64, ok bool) {
	ok = strings.HasPrefix(name, purgedNotePrefix) && scanLine(name, purgedNotePrefix+"%d", &offset)
	return offset, ok && purgedNoteName(offset) == name
}

// purgeState is a log's purged offset with the state of its files.
type purgeState struct {
	offset atomic.Int64

	mu     sync.Mutex // held while the files change, and guards the following fields
	stored int64      // the offset in PurgedFile, or 0
	notes  []int64    // the offsets of the notes that may exist
}

// noted returns the highest offset of a note, or 0. The caller holds mu.
func (p *purgeState) noted() int64 { return slices.Max(append(slices.Clip(p.notes), 0)) }

// isOutdated reports whether PurgedFile is older than a note. The caller holds mu.
func (p *purgeState) isOutdated() bool { return 0 < p.stored && p.stored < p.noted() }

// PurgedOffset returns the offset before which compaction may have removed tombstones and
// transaction markers. The log only stores it: see package replica.
func (l *Log) PurgedOffset() int64 { return l.purged.offset.Load() }

// AssumePurgedOffset sets the purged offset of a log that has none, until the log is closed.
func (l *Log) AssumePurgedOffset(offset int64) {
	p := &l.purged
	p.mu.Lock()
	defer p.mu.Unlock()
	p.offset.CompareAndSwap(0, max(offset, p.noted()))
}

// SetPurgedOffset changes the purged offset durably.
func (l *Log) SetPurgedOffset(offset int64) error {
	if offset == l.PurgedOffset() {
		return nil
	}
	l.purged.mu.Lock()
	defer l.purged.mu.Unlock()
	return l.storePurged(offset)
}

// storePurged writes the files of the purged offset. The caller holds purged.mu, or is opening the log.
func (l *Log) storePurged(offset int64) error {
	p := &l.purged
	if offset < p.noted() {
		for _, n := range p.notes {
			if err := l.remove(purgedNoteName(n)); err != nil {
				return err
			}
		}
		if err := l.disk.SyncDir(l.dir); err != nil {
			return err
		}
		p.notes = nil
	}
	if err := env.WriteFileAtomic(l.disk, l.path(PurgedFile), encodeStart(offset)); err != nil {
		return err
	}
	p.stored, p.notes = offset, append(p.notes, offset)
	p.offset.Store(offset)
	if err := l.createEmpty(purgedNoteName(offset)); err != nil {
		l.logger.Warn("recording the purged offset failed", "dir", l.dir, "error", err)
		return nil // the older notes remain, and the next change tries again
	}
	p.notes = slices.DeleteFunc(slices.Compact(p.notes), func(n int64) bool { return n != offset && l.remove(purgedNoteName(n)) == nil })
	return nil
}

// loadPurged reads the purged offset. If its file is damaged, every sealed segment counts as
// purged: that may make a follower fetch the log again, but can't revive a deleted key.
func (o *opener) loadPurged(names []string, bases []int64) (err error) {
	p := &o.purged
	for _, name := range names {
		if offset, ok := parsePurgedNote(name); ok {
			p.notes = append(p.notes, offset)
		}
	}
	var damaged bool
	if p.stored, damaged, err = o.readOffset(PurgedFile, names); err == nil && damaged {
		return o.storePurged(slices.Max(slices.Concat(bases, []int64{p.noted()})))
	}
	if p.stored > 0 {
		p.offset.Store(max(p.stored, p.noted()))
	}
	return err
}

// lowerPurged limits the purged offset to the end of a log that has lost its later segments. What remains
// may be from a backup, and have values whose tombstones are gone.
func (o *opener) lowerPurged(end int64) error { return o.SetPurgedOffset(min(o.PurgedOffset(), end)) }

// noteOutdatedPurged reports, at the end of Open, the offsets that were purged after an outdated
// PurgedFile was written as missing. The log may lack tombstones among them that it needs.
func (l *Log) noteOutdatedPurged() {
	if p := &l.purged; p.isOutdated() {
		l.logger.Warn("older files were copied over the log, which may bring deleted keys back", "dir", l.dir, "file", PurgedFile)
		l.damage.noteMissing(p.stored, min(p.noted(), l.active().nextOffset))
	}
}

// MayLackTombstones reports whether MissingSegments includes the offsets of noteOutdatedPurged, which
// Repair does not restore.
func (l *Log) MayLackTombstones() bool {
	l.purged.mu.Lock()
	defer l.purged.mu.Unlock()
	return l.purged.isOutdated()
}

// acceptOutdatedPurged replaces an outdated PurgedFile.
func (l *Log) acceptOutdatedPurged() error {
	l.purged.mu.Lock()
	defer l.purged.mu.Unlock()
	if !l.purged.isOutdated() {
		return nil
	}
	return l.storePurged(l.PurgedOffset())
}
