package commitlog

import (
	"fmt"
	"math"
	"os"

	"odradek/broker/env"
	"odradek/broker/env/sometimes"
	"odradek/broker/record"
)

// Replacement is a new segment that will replace a run of settled segments with a subset of their
// records. It is written in the background without a lock. Commit then swaps it in atomically, both
// for readers and on disk.
//
// The file names are Kafka's:
//
//  1. While the segment is written, its files end in ".cleaned". Open removes such files.
//  2. When it is complete and durable, its log file is renamed to end in ".swap". This is the
//     commit point: after a crash, Open completes the remaining steps.
//  3. The replaced files are deleted, and the index files get their final names.
//  4. The recovery point moves into the new segment if it was in a replaced one.
//  5. The log file gets its final name.
type Replacement struct {
	log      *Log
	replaced []*segment
	pinned   []*pinnedSegment // the same segments
	aborted  []AbortedTxn     // transactions with a marker in the replaced segments, by increasing last offset
	next     int64
	file     env.File
	output   *segment
	buffer   []byte
	written  int64 // bytes written to file
	interval int64
	isRepair bool // it replaces a damaged segment, from which no snapshot can be derived
}

// Replace starts replacing the settled segments that span the offsets in [base, next). Only one
// replacement per log may be in progress, and the caller must end it with Commit or Discard. Writes
// are buffered up to bufferBytes. Errors: ErrChanged if there are no such segments, ErrClosed,
// ErrStorage, and disk errors.
func (l *Log) Replace(base, next int64, bufferBytes int) (*Replacement, error) {
	if err := l.failed(); err != nil {
		return nil, err
	}
	r := &Replacement{log: l, next: next, interval: l.config.Load().IndexIntervalBytes, buffer: make([]byte, 0, bufferBytes)}
	if err := r.pin(base); err != nil {
		return nil, err
	}
	if err := r.loadAborted(); err != nil {
		r.unpin()
		return nil, err
	}
	f, err := env.OpenRecords(l.disk, l.path(segmentName(base, logSuffix)+cleanedSuffix), os.O_CREATE|os.O_TRUNC)
	if err != nil {
		r.unpin()
		return nil, err
	}
	r.file = f
	r.output = l.newSegment(base, f, 0)
	r.output.catalog = newCatalog()
	return r, nil
}

func (r *Replacement) pin(base int64) error {
	l := r.log
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.closed {
		return l.errClosed()
	}
	i := l.segmentAt(base)
	for j := i; j < len(l.segments)-1 && l.segments[j].durable() && l.segments[j].nextOffset <= r.next; j++ {
		r.replaced = append(r.replaced, l.segments[j])
	}
	if n := len(r.replaced); n == 0 || r.replaced[0].base != base || r.replaced[n-1].nextOffset != r.next {
		r.replaced = nil
		return fmt.Errorf("%w: no settled segments from %d to %d", ErrChanged, base, r.next)
	}
	for _, s := range r.replaced {
		r.pinned = append(r.pinned, l.pin(s))
	}
	return nil
}

func (r *Replacement) loadAborted() error {
	for i, s := range r.replaced {
		aborted, err := r.log.abortedOf(s, r.pinned[i].file)
		if err != nil {
			return err
		}
		r.aborted = append(r.aborted, aborted...)
	}
	return nil
}

func (r *Replacement) unpin() {
	for _, s := range r.pinned {
		s.file.release()
	}
}

// Each calls visit with every batch of the segments that are replaced, in order, until visit
// returns an error. The batch is valid until visit returns. Each verifies the batches, so that
// corrupt data is never rewritten with a valid checksum. If it finds damage, it records the damage
// and returns ErrDamaged.
func (r *Replacement) Each(visit func(record.Batch) error) error {
	for _, s := range r.pinned {
		v, found := newVerifier(s, s.file), digest{known: true}
		_, err := v.walk(s.start(), s.size, func(batch record.Batch) error {
			found.add(batch)
			return visit(batch)
		}, func(d Damage) error {
			r.log.damage.note(s, d)
			return d.err()
		})
		v.release()
		if err == nil && found != s.digest {
			if err = r.log.damage.checkDigest(s, s.file); s.mismatch.Length > 0 {
				err = s.mismatch.err()
			}
		}
		if err != nil {
			return fmt.Errorf("segment %d: %w", s.base, err)
		}
	}
	return nil
}

// Append adds a batch, which must have the offsets of the original batch that it was derived from.
// The caller may reuse the memory afterwards.
func (r *Replacement) Append(batch record.Batch) error {
	if batch.BaseOffset() < r.output.nextOffset || batch.NextOffset() > r.next {
		panic(fmt.Sprintf("commitlog: batch %d to %d in a replacement of %d to %d", batch.BaseOffset(), batch.LastOffset(), r.output.nextOffset, r.next))
	}
	if r.output.size > math.MaxInt32 {
		return fmt.Errorf("%w: replacement segment exceeds 2 GiB", record.ErrTooLarge)
	}
	r.output.observe(batch, r.interval)
	r.output.catalog.add(batch)
	r.keepAborted(batch)
	if len(r.buffer)+len(batch) > cap(r.buffer) {
		if err := r.flush(); err != nil {
			return err
		}
	}
	r.buffer = append(r.buffer, batch...)
	return nil
}

// keepAborted copies an aborted transaction's index entry to the new segment if batch is that
// transaction's marker. The entry must not outlive the marker, or a consumer would skip the
// producer's records forever. Compaction keeps the marker until no record of its transaction is
// left.
func (r *Replacement) keepAborted(batch record.Batch) {
	if !batch.IsControl() || batch.NumRecords() == 0 {
		return
	}
	for len(r.aborted) > 0 && r.aborted[0].LastOffset < batch.LastOffset() {
		r.aborted = r.aborted[1:]
	}
	if len(r.aborted) > 0 && r.aborted[0].LastOffset == batch.LastOffset() {
		r.output.noteAborted(r.aborted[0])
	}
}

func (r *Replacement) flush() error {
	n, err := r.file.WriteAt(r.buffer, r.written)
	r.log.background.writeback.wrote(r.file, r.written, n)
	r.written += int64(n)
	r.buffer = r.buffer[:0]
	return err
}

// Size returns the size of the replacement in bytes.
func (r *Replacement) Size() int64 { return r.output.size }

// Discard abandons the replacement and removes its files.
func (r *Replacement) Discard() {
	r.unpin()
	r.output.file.release()
	r.log.mu.RLock()
	closed := r.log.closed
	r.log.mu.RUnlock()
	if closed {
		return // another log may own the directory by now; the next Open cleans up
	}
	for _, suffix := range segmentSuffixes {
		name := segmentName(r.output.base, suffix) + cleanedSuffix
		if err := r.log.remove(name); err != nil {
			r.log.logger.Warn("deleting a temporary file failed", "dir", r.log.dir, "file", name, "error", err)
		}
	}
}

// Commit swaps the replacement in. Its last batch must end where the last replaced segment ended,
// so that segments stay contiguous. After an error other than ErrStorage, the log is unchanged.
// ErrChanged means that the log was truncated in the meantime, and ErrDamaged that it must be
// repaired first.
func (r *Replacement) Commit() error {
	if r.output.nextOffset != r.next {
		panic(fmt.Sprintf("commitlog: a replacement ends at %d, not %d", r.output.nextOffset, r.next))
	}
	if err := r.complete(); err != nil {
		r.Discard()
		return err
	}
	l := r.log
	l.lockForMaintenance()
	defer l.syncer.unlock()
	err := l.usable()
	if err == nil && !r.current() {
		err = fmt.Errorf("%w: %d to %d", ErrChanged, r.output.base, r.next)
	}
	if err == nil && !r.isRepair {
		err = l.producers.ensureSnapshot(r.next)
	}
	if err == nil && r.isRepair {
		// A repair may add records, which the old digest would take for an outdated file.
		err = l.syncer.writeDigests(l.syncer.recovery.offset, r.output)
	}
	if err == nil {
		err = r.noteReplacement()
	}
	for i := 0; err == nil && i < len(r.pinned); i++ {
		err = r.pinned[i].file.keepOpen()
	}
	name := l.path(segmentName(r.output.base, logSuffix))
	if err == nil {
		err = l.disk.Rename(name+cleanedSuffix, name+swapSuffix)
	}
	if err != nil {
		l.writer.Unlock()
		r.Discard()
		return err
	}
	r.install()
	l.writer.Unlock()
	r.unpin()
	if err := r.finish(); err != nil {
		return l.fail("replace segments", err)
	}
	return l.audit.checkDirectory(r.replaced)
}

// complete makes the replacement's files durable under their ".cleaned" names.
func (r *Replacement) complete() error {
	if err := r.flush(); err != nil {
		return err
	}
	if err := r.file.Sync(); err != nil {
		return err
	}
	s := r.output
	s.hasIndexFiles = true
	s.completeTimeIndex()
	if err := r.log.writeSynced(segmentName(s.base, indexSuffix)+cleanedSuffix, s.index.encodeOffsets()); err != nil {
		return err
	}
	if err := r.log.writeSynced(segmentName(s.base, timeIndexSuffix)+cleanedSuffix, s.index.encodeTimes()); err != nil {
		return err
	}
	return r.log.writeAborted(segmentName(s.base, txnIndexSuffix)+cleanedSuffix, s.index.aborted)
}

// current reports whether the segments to replace are still in the log and unchanged. The caller
// holds writer.
func (r *Replacement) current() bool {
	l := r.log
	i := l.segmentAt(r.output.base)
	if i+len(r.replaced) >= len(l.segments) {
		return false
	}
	for j, s := range r.replaced {
		if l.segments[i+j] != s || !s.sealed || s.size != r.pinned[j].size {
			return false
		}
	}
	return true
}

// install makes the replacement visible to readers. Its index stays in memory until the index files
// have their final names. The caller holds writer and syncLock.
func (r *Replacement) install() {
	l, s := r.log, r.output
	s.sealed, s.syncedSize, s.entrySynced, s.notedCRC = true, s.size, true, s.firstCRC
	l.mu.Lock()
	defer l.mu.Unlock()
	i := l.segmentAt(s.base)
	list := append([]*segment(nil), l.segments[:i]...)
	list = append(list, s)
	l.segments = append(list, l.segments[i+len(r.replaced):]...)
	for _, old := range r.replaced {
		s.createdMs, s.appendedMs = max(s.createdMs, old.createdMs), max(s.appendedMs, old.appendedMs)
		if !old.inherited.abortedConfirmed() || r.isRepair {
			s.inherited.indexEnd = r.next // its aborted transactions were copied
		}
		// Readers that still refer to the segment see that its file has changed, and don't cache
		// what they read from it.
		old.file.release()
		old.file, old.index = nil, nil
		if l.loaded == old {
			l.loaded = nil
		}
	}
	l.summarize()
	l.hints.clear()
}

// finish deletes the replaced files and gives the new ones their final names. The caller holds
// syncLock.
func (r *Replacement) finish() error {
	l, s := r.log, r.output
	if err := l.disk.SyncDir(l.dir); err != nil {
		return err
	}
	for _, old := range r.replaced {
		if err := l.removeReplaced(old.base, s.base); err != nil {
			return err
		}
	}
	sometimes.Reached(sometimes.SegmentsHalfReplaced)
	for _, suffix := range indexSuffixes {
		if suffix == txnIndexSuffix && len(s.index.aborted) == 0 {
			continue
		}
		name := l.path(segmentName(s.base, suffix))
		if err := l.disk.Rename(name+cleanedSuffix, name); err != nil {
			return err
		}
	}
	if err := l.producers.pruneSnapshots(l.syncer.recovery.offset); err != nil {
		return err
	}
	if err := l.syncer.placeReplacement(replacedRange{base: s.base, next: r.next, size: s.size}); err != nil {
		return err
	}
	l.mu.Lock()
	s.index = nil
	l.mu.Unlock()
	s.file.allowClose()
	if err := l.syncer.writeDigests(l.syncer.recovery.offset, s); !env.Passes(err) {
		return err
	}
	return nil // the next seal or Close stores the digest
}

// removeReplaced deletes the files of a replaced segment, except for the log file whose name the
// replacement takes over.
func (d *directory) removeReplaced(base, taken int64) error {
	if base != taken {
		return d.removeSegmentFiles(base)
	}
	return d.removeFiles(base, indexSuffixes[:]...)
}

// replacedRange is a replacement's base offset, end offset, and size in bytes.
type replacedRange struct{ base, next, size int64 }

// placeReplacement is the last step of a replacement. It makes the deletion of the replaced files
// durable, and gives the log file its final name.
func (sy *syncer) placeReplacement(r replacedRange) error {
	if err := sy.disk.SyncDir(sy.dir); err != nil {
		return err
	}
	if sy.recovery.base >= r.base && sy.recovery.base < r.next {
		moved := sy.recovery
		moved.base, moved.position = r.base, r.size
		if err := sy.writeRecoveryPoint(moved); err != nil {
			return err
		}
	}
	name := sy.path(segmentName(r.base, logSuffix))
	if err := sy.disk.Rename(name+swapSuffix, name); err != nil {
		return err
	}
	return sy.disk.SyncDir(sy.dir)
}
