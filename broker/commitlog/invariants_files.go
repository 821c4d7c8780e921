package commitlog

import (
	"bytes"
	"slices"
	"strings"

	"odradek/internal/base/invariant"
)

// This file compares the log with its directory, and checks that Open can decode what is written.
// Without these checks, such bugs would be hidden: Open removes stale files, and rebuilds what it
// can't decode. They need invariant.Expensive. A missing file is never a violation, because an
// operator may have deleted it.

// checkDirectory checks that each snapshot on disk is known to the log, and that no file remains of
// the former segments that are no longer in the log. If former is nil, the log was just opened, and
// every segment file must be in use. The caller holds syncLock, or is opening the log.
func (l *Log) checkDirectory(former []*segment) error {
	if !invariant.Expensive() {
		return nil
	}
	names, err := l.disk.List(l.dir)
	if err != nil {
		return nil
	}
	l.mu.RLock()
	defer l.mu.RUnlock()
	for _, name := range names {
		stale := former == nil && slices.ContainsFunc([]string{cleanedSuffix, swapSuffix, deletedSuffix}, func(suffix string) bool { return strings.HasSuffix(name, suffix) })
		if offset, ok := parseSegmentName(name, snapshotSuffix); ok {
			stale = !slices.Contains(l.snapshots, offset)
		}
		for _, suffix := range []string{logSuffix, indexSuffix, timeIndexSuffix, txnIndexSuffix} {
			if base, ok := parseSegmentName(name, suffix); ok && l.segments[l.segmentAt(max(base, l.segments[0].base))].base != base {
				stale = former == nil || slices.ContainsFunc(former, func(s *segment) bool { return s.base == base })
			}
		}
		if stale {
			return l.violated("commitlog/directory", "%s remains in a log with offsets %d to %d and the snapshots %v", name, l.segments[0].base, l.active().nextOffset, l.snapshots)
		}
	}
	return nil
}

// checkSnapshot checks that a producer snapshot for offset decodes to the state that it encodes.
func (l *Log) checkSnapshot(offset int64, content []byte) error {
	if !invariant.Expensive() {
		return nil
	}
	if at, state, err := decodeSnapshot(content); err != nil || at != offset || !bytes.Equal(state.snapshot(at), content) {
		return l.violated("commitlog/encoding", "the snapshot for offset %d decodes to another state at %d, with error %v", offset, at, err)
	}
	return nil
}

// checkCheckpoints checks that the checkpoints can be decoded when r is stored as content. The
// caller holds syncLock, or is opening the log.
func (l *Log) checkCheckpoints(r recoveryPoint, content []byte) error {
	if !invariant.Expensive() {
		return nil
	}
	if got, err := decodeRecoveryPoint(content); err != nil || got != r {
		return l.violated("commitlog/encoding", "recovery point %+v decodes to %+v, with error %v", r, got, err)
	}
	l.mu.RLock()
	defer l.mu.RUnlock()
	if got, err := decodeStart(encodeStart(l.startOffset)); err != nil || got != l.startOffset {
		return l.violated("commitlog/encoding", "start offset %d decodes to %d, with error %v", l.startOffset, got, err)
	}
	if got, err := decodeEpochs(l.epochs.encode()); !l.audit.distrusted && (err != nil || !slices.Equal(got, l.epochs.entries)) {
		return l.violated("commitlog/encoding", "epochs %v decode to %v, with error %v", l.epochs.entries, got, err)
	}
	return nil
}

// checkStartStored checks that the start offset checkpoint, if it can be read, has the log's start
// offset. The caller holds writer.
func (l *Log) checkStartStored() error {
	if !invariant.Expensive() {
		return nil
	}
	content, _, _ := l.readCheckpoint(startFile)
	if stored, err := decodeStart(content); err == nil && stored != l.startOffset {
		return l.violated("commitlog/start-file", "the log starts at %d, but its checkpoint has %d", l.startOffset, stored)
	}
	return nil
}
