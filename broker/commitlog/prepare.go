package commitlog

import (
	"cmp"
	"errors"
	"io"
	"math"
	"os"

	"odradek/broker/env"
)

// A replica moves its start offset and truncates under a lock that requests for many partitions need.
// The methods in this file do the slow part of such a change before the caller acquires that lock. The
// change itself is correct without them, and the caller may still decide against it.

// preparedStart is an offset that the start checkpoint may have, although the log starts earlier.
type preparedStart struct {
	offset int64 // 0 if there is none
	usable bool  // AdvanceStart may take err as the result of its own write
	err    error
}

// PrepareStart stores offset as the start offset while appends and reads continue, and then calls
// apply, in which AdvanceStart(offset) does not wait for the disk. If apply does not call that, the
// previous offset is stored again. After a crash in between, the log may start at either offset.
//
// truncations is the result of Truncations when offset was chosen. apply is always called.
func (l *Log) PrepareStart(offset, truncations int64, apply func()) {
	if offset > l.StartOffset() {
		l.preparingStart.lock()
		defer l.preparingStart.unlock()
		l.syncer.prepareStart(offset, truncations)
		defer l.syncer.withdrawStart()
	}
	apply()
}

func (sy *syncer) prepareStart(offset, truncations int64) {
	sy.lock()
	defer sy.unlock()
	sy.mu.RLock()
	valid := sy.usable() == nil && sy.truncations.Load() == truncations &&
		sy.startOffset < offset && sy.prepared.offset <= offset && offset <= sy.active().nextOffset
	sy.mu.RUnlock()
	if valid {
		sy.setPrepared(preparedStart{offset: offset, usable: true, err: sy.writeStart(offset)})
	}
}

func (sy *syncer) setPrepared(p preparedStart) {
	sy.mu.Lock()
	defer sy.mu.Unlock()
	sy.prepared = p
}

// revokePrepared keeps AdvanceStart from relying on the prepared offset, and returns that offset or 0.
func (sy *syncer) revokePrepared() int64 {
	sy.mu.Lock()
	defer sy.mu.Unlock()
	sy.prepared.usable = false
	return sy.prepared.offset
}

// usePrepared moves the start to offset if that was prepared. The caller holds writer.
func (sy *syncer) usePrepared(offset int64) (prepared bool, err error) {
	sy.mu.Lock()
	defer sy.mu.Unlock()
	p := sy.prepared
	if !p.usable || p.offset != offset {
		return false, nil
	}
	if p.err == nil {
		sy.prepared = preparedStart{}
		sy.setStart(offset)
	}
	return true, p.err
}

// withdrawStart stores the actual start offset again if the prepared one was not used.
func (sy *syncer) withdrawStart() {
	if sy.revokePrepared() == 0 {
		return
	}
	sy.lock()
	defer sy.unlock()
	sy.mu.RLock()
	start, needed := sy.startOffset, sy.usable() == nil && sy.prepared.offset > 0
	sy.mu.RUnlock()
	if !needed {
		return
	}
	if err := sy.writeStart(start); err != nil {
		sy.logger.Warn("restoring the log start offset checkpoint failed", "dir", sy.dir, "offset", start, "error", err)
	}
}

// segmentCopy is a temporary file with the first batches of a segment's file.
type segmentCopy struct {
	source *sharedFile
	name   string
	file   env.File
	size   int64
}

func (d *directory) createCopy(source *sharedFile, name string) (*segmentCopy, error) {
	f, err := env.OpenRecords(d.disk, d.path(name), os.O_CREATE|os.O_TRUNC)
	if err != nil {
		return nil, err
	}
	return &segmentCopy{source: source, name: name, file: f}, nil
}

// extend durably copies the batches up to position size from a reader of the source. After an error,
// the copy is unusable.
func (c *segmentCopy) extend(source io.ReaderAt, size int64) error {
	if err := copyBatches(c.file, source, c.size, size); err != nil {
		return err
	}
	c.size = size
	return c.file.Sync()
}

// errCopyUnneeded means that the readers for which a copy was started have finished.
var errCopyUnneeded = errors.New("no reader uses the truncated batches")

// copySource reads a pinned segment for as long as a truncation to offset needs a copy of it.
type copySource struct {
	*pinnedSegment
	offset int64
}

func (c copySource) needed() bool {
	return c.file.hasReadersAfter(boundary{c.offset, math.MaxInt64}, 1)
}

func (c copySource) ReadAt(p []byte, position int64) (int, error) {
	if !c.needed() {
		return 0, errCopyUnneeded
	}
	return c.file.ReadAt(p, position)
}

// PrepareTruncation calls apply, which is expected to call TruncateTo(offset). If readers use the batches
// that this removes, the truncation must leave their file unchanged and continue in a copy.
// PrepareTruncation then makes most of that copy first, while the log stays usable. It interrupts the
// scrub of that segment, and abandons the copy as soon as the last such reader has finished.
func (l *Log) PrepareTruncation(offset int64, apply func()) {
	s, _ := l.pinFirst(offset, func(s *segment) bool { return s.base < offset }) // nil if closed
	if s == nil {
		apply()
		return
	}
	s.file.truncating.Add(1)
	defer s.file.truncating.Add(-1)
	if source := (copySource{s, offset}); source.needed() && l.preparingCopy.TryLock() {
		defer l.preparingCopy.Unlock()
		err := l.syncer.prepareCopy(source, l.intactBoundary(s, offset).position)
		if err == nil {
			defer s.file.release() // until then, the copied bytes can't change
			defer l.syncer.discardSpare()
			apply()
			return
		}
		if !errors.Is(err, errCopyUnneeded) {
			l.logger.Warn("copying a segment before its truncation failed", "dir", l.dir, "segment", s.base, "error", err)
		}
	}
	s.file.release()
	apply()
}

// prepareCopy sets spare to a copy of the first size bytes of source.
func (sy *syncer) prepareCopy(source copySource, size int64) (err error) {
	var c *segmentCopy
	sy.lock()
	if size > 0 && sy.isUsable() {
		c, err = sy.createCopy(source.file, segmentName(source.base, logSuffix)+cleanedSuffix+temporarySuffix)
	}
	sy.unlock()
	if c == nil {
		return err
	}
	err = c.extend(source, size)
	sy.lock()
	defer sy.unlock()
	if err != nil {
		sy.discardCopy(c)
		return err
	}
	sy.spare = c
	return nil
}

// takeCopy returns the prepared copy of s if it fits, or else an empty one. The caller holds syncLock.
func (sy *syncer) takeCopy(s *segment) (*segmentCopy, error) {
	if c := sy.spare; c != nil && c.source == s.file && c.size <= s.size {
		sy.spare = nil
		return c, nil
	}
	return sy.createCopy(s.file, segmentName(s.base, logSuffix)+temporarySuffix)
}

func (sy *syncer) discardSpare() {
	sy.lock()
	defer sy.unlock()
	if sy.spare != nil {
		sy.discardCopy(sy.spare)
		sy.spare = nil
	}
}

// discardCopy closes and removes a copy. The directory of a closed log may belong to another one, so
// the removal is then left to Open. The caller holds syncLock.
func (sy *syncer) discardCopy(c *segmentCopy) {
	err := c.file.Close()
	if sy.isUsable() {
		err = cmp.Or(sy.remove(c.name), err)
	}
	if err != nil {
		sy.logger.Warn("deleting a segment's file failed", "dir", sy.dir, "file", c.name, "error", err)
	}
}

func (sy *syncer) isUsable() bool {
	sy.mu.RLock()
	defer sy.mu.RUnlock()
	return sy.usable() == nil
}
