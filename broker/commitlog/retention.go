package commitlog

import (
	"errors"
	"io/fs"
	"time"

	"odradek/broker/base/clamp"
	"odradek/broker/env"
)

// SegmentInfo describes a segment for retention and compaction planning. The segment spans the
// offsets in [Base, Next); compaction may have removed any of its records.
type SegmentInfo struct {
	Base, Next int64 // Invariant: Next is the Base of the following segment
	Size       int64 // bytes
	// FirstMs is the timestamp of the first batch and NewestMs the greatest timestamp, in
	// milliseconds since 1970. If the records have no timestamps, FirstMs is when the segment was
	// created, and NewestMs when it was last appended to. Open takes both from the file's
	// modification time.
	FirstMs, NewestMs int64
	Active            bool // it receives appends
	// Settled means that the segment is before the recovery point, and so is durable with all its
	// files. Only settled segments are deleted or replaced.
	Settled bool
}

// Segments describes the segments, oldest first, ending with the active one. It returns nil if the
// log is closed.
func (l *Log) Segments() []SegmentInfo { return l.describeSegments(false) }

// SegmentsByArrival is like Segments, but NewestMs is at most the time when the segment was last
// appended to. Local retention of tiered logs uses it, so that a record with a timestamp
// in the future does not keep its segment and all later ones on disk.
func (l *Log) SegmentsByArrival() []SegmentInfo { return l.describeSegments(true) }

func (l *segmentList) describeSegments(byArrival bool) []SegmentInfo {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.closed {
		return nil
	}
	infos := make([]SegmentInfo, len(l.segments))
	for i, s := range l.segments {
		infos[i] = SegmentInfo{
			Base: s.base, Next: s.nextOffset, Size: s.size, FirstMs: s.firstTimestamp, NewestMs: s.maxTimestamp,
			Active: s == l.active(), Settled: s.durable(),
		}
		if s.firstTimestamp < 0 {
			infos[i].FirstMs = s.createdMs
		}
		if s.maxTimestamp < 0 || byArrival && s.maxTimestamp > s.appendedMs {
			infos[i].NewestMs = s.appendedMs
		}
		if s.emptied.size == s.size && s.emptied.newestMs > 0 { // its file has the time of the compaction
			infos[i].NewestMs = min(s.emptied.newestMs, s.appendedMs)
		}
	}
	return infos
}

// DropHead deletes the segments that lie entirely before the start offset, and returns their
// number. If the active segment qualifies, DropHead rolls it, and a later call deletes it once it
// is settled. The files remain for file.delete.delay.ms, and readers can finish reading those that
// they have open.
//
// If a full disk has kept sealed segments from being settled, DropHead retries that, even if it has
// nothing to delete.
func (l *Log) DropHead() (dropped int, err error) {
	l.writer.Lock()
	if err := l.usable(); err != nil {
		l.writer.Unlock()
		return 0, err
	}
	if s := l.active(); s.size > 0 && s.nextOffset <= l.startOffset {
		if err := l.roll(); err != nil {
			l.writer.Unlock()
			return 0, err
		}
	}
	if s := l.segments[0]; !l.syncer.sealPending.Load() && (s == l.active() || s.nextOffset > l.startOffset) {
		l.writer.Unlock()
		return 0, nil
	}
	l.writer.Unlock()
	l.background.queue.do(func() { dropped, err = l.deleteHead() })
	return dropped, err
}

// deleteHead is the part of DropHead that waits for the disk.
func (l *Log) deleteHead() (dropped int, err error) {
	if err := l.syncer.prepareDetach(); err != nil {
		return 0, l.failUnlessFull("drop head", err)
	}
	l.lockForMaintenance()
	defer l.syncer.unlock()
	head, err := l.detachHead()
	var reloadErr error
	if len(head) > 0 {
		reloadErr = errors.Join(l.reloadDamagedProducers(), l.audit.checkInvariants())
	}
	l.writer.Unlock()
	if err != nil || len(head) == 0 {
		return 0, err
	}
	if err := l.removeHead(head); err != nil {
		return 0, l.fail("drop head", err)
	}
	return len(head), errors.Join(reloadErr, l.audit.checkDirectory(head))
}

// deletableHead returns the settled segments before the start offset. The caller holds syncLock.
func (l *segmentList) deletableHead() []*segment {
	l.mu.RLock()
	defer l.mu.RUnlock()
	n := 0
	for n < len(l.segments)-1 && l.segments[n].nextOffset <= l.startOffset && l.segments[n].durable() {
		n++
	}
	return l.segments[:n]
}

// prepareDetach moves the recovery point for detachHead while appends continue, unless a snapshot must
// be written first.
func (sy *syncer) prepareDetach() error {
	sy.lock()
	defer sy.unlock()
	head := sy.deletableHead()
	if !sy.isUsable() || len(head) == 0 || !sy.producers.hasSnapshot(head[len(head)-1].nextOffset) {
		return nil
	}
	return sy.moveRecoveryPointPast(head[len(head)-1].nextOffset)
}

// detachHead removes the settled segments before the start offset from the segment list, and
// returns them. If a full disk has kept segments from being settled, it retries that first. Before
// it removes the segments, it moves the recovery point past them, so that the producer information
// in the recovery point stays valid. The caller holds writer and syncLock.
func (l *Log) detachHead() ([]*segment, error) {
	if err := l.usable(); err != nil {
		return nil, err
	}
	if l.syncer.sealPending.Load() {
		if err := l.syncer.seal(); err != nil {
			return nil, err
		}
		l.syncer.sealPending.Store(false)
	}
	head := l.deletableHead()
	n := len(head)
	if n == 0 {
		return nil, nil
	}
	l.producers.snapshotHead(head[n-1].nextOffset)
	if err := l.syncer.moveRecoveryPointPast(head[n-1].nextOffset); err != nil {
		return nil, l.failUnlessFull("drop head", err)
	}
	if err := l.audit.checkDeletable(n); err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.segments = append([]*segment(nil), l.segments[n:]...)
	l.summarize()
	return head, nil
}

// removeHead deletes the files of segments that detachHead returned. The caller holds syncLock.
func (l *Log) removeHead(head []*segment) error {
	end := head[len(head)-1].nextOffset
	var doomed []string
	for _, s := range head {
		if s.file.pinned() { // no new reader can find the segment
			if err := s.file.keepOpen(); err != nil {
				return err
			}
		}
		for _, suffix := range indexSuffixes {
			doomed = append(doomed, segmentName(s.base, suffix))
		}
		doomed = append(doomed, segmentName(s.base, logSuffix))
	}
	if err := l.syncer.scheduleDeletion(doomed); err != nil {
		return err
	}
	if err := l.producers.removeSnapshotsIf(func(offset int64) bool { return offset < end }); err != nil {
		return err
	}
	for _, s := range head {
		s.file.release()
	}
	return l.disk.SyncDir(l.dir)
}

// moveRecoveryPointPast makes sure that the recovery point does not refer to a segment before
// offset end, so that those segments can be deleted. Such a recovery point can only be at the end
// of the last of them. It is moved to the start of the next segment.
func (sy *syncer) moveRecoveryPointPast(end int64) error {
	if sy.recovery == nothingTrusted || sy.recovery.base >= end {
		return nil
	}
	return sy.writeRecoveryPoint(recoveryPoint{offset: end, base: end})
}

// scheduleDeletion deletes files after file.delete.delay.ms, or immediately if the disk is full.
// Until then they have deletedSuffix, so that Open removes them.
func (sy *syncer) scheduleDeletion(names []string) error {
	delay := sy.config.Load().FileDeleteDelayMs
	if env.IsFull(sy.disk, sy.dir) {
		delay = 0
	}
	for i, name := range names {
		var err error
		if delay > 0 {
			err = sy.disk.Rename(sy.path(name), sy.path(name+deletedSuffix))
			names[i] = name + deletedSuffix
		} else {
			err = sy.disk.Remove(sy.path(name))
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if delay > 0 {
		time.AfterFunc(clamp.Duration(delay, time.Millisecond), func() {
			sy.background.queue.add(func() { sy.removeScheduled(names) })
		})
	}
	return nil
}

func (sy *syncer) removeScheduled(names []string) {
	sy.lock()
	defer sy.unlock()
	sy.mu.RLock()
	closed := sy.closed
	sy.mu.RUnlock()
	if closed || sy.failed() != nil {
		return // the next Open removes them
	}
	for _, name := range names {
		if err := sy.remove(name); err != nil {
			sy.logger.Warn("deleting a segment's file failed", "dir", sy.dir, "file", name, "error", err)
		}
	}
}

// sweepHead deletes, during Open, the segments before the start offset whose deletion was
// interrupted or had not started. Segments after the recovery point or after the last snapshot
// before the start offset stay until DropHead, because the producer state is replayed from them.
func (o *opener) sweepHead(bases []int64) ([]int64, error) {
	n := 0
	for n+1 < len(bases) && bases[n+1] <= min(o.startOffset, o.syncer.recovery.offset) {
		n++
	}
	for n > 0 && !o.producers.hasSnapshot(bases[n]) {
		n--
	}
	if n == 0 {
		return bases, nil
	}
	if !o.thorough {
		return nil, errMayOverlap
	}
	if err := o.syncer.moveRecoveryPointPast(bases[n]); err != nil {
		return nil, err
	}
	for _, base := range bases[:n] {
		if err := o.removeSegmentFiles(base); err != nil {
			return nil, err
		}
	}
	return bases[n:], nil
}
