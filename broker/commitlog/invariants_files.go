package commitlog

import (
	"bytes"
	"slices"
	"strings"

	"odradek/broker/base/invariant"
)

// This file compares the log with its directory, and checks that Open can decode what is written.
// Without these checks, such bugs would be hidden: Open removes stale files, and rebuilds what it
// can't decode. They need invariant.Expensive. A missing file is never a violation, because an
// operator may have deleted it.

// checkDirectory checks that each snapshot on disk is known to the log, and that no file remains of
// the former segments that are no longer in the log. If former is nil, the log was just opened, and
// every segment file must be in use. The caller holds syncLock, or is opening the log.
func (au *audit) checkDirectory(former []*segment) error {
	if !invariant.Expensive() {
		return nil
	}
	names, err := au.disk.List(au.dir)
	if err != nil {
		return nil
	}
	au.mu.RLock()
	defer au.mu.RUnlock()
	for _, name := range names {
		stale := former == nil && slices.ContainsFunc([]string{cleanedSuffix, swapSuffix, deletedSuffix}, func(suffix string) bool { return strings.HasSuffix(name, suffix) })
		if offset, ok := parseSegmentName(name, snapshotSuffix); ok {
			stale = !slices.Contains(au.producers.snapshots, offset)
		}
		for _, suffix := range segmentSuffixes {
			if base, ok := parseSegmentName(name, suffix); ok && au.segments[au.segmentAt(max(base, au.segments[0].base))].base != base {
				stale = former == nil || slices.ContainsFunc(former, func(s *segment) bool { return s.base == base })
			}
		}
		if stale {
			return au.violated("commitlog/directory", "%s remains in a log with offsets %d to %d and the snapshots %v", name, au.segments[0].base, au.active().nextOffset, au.producers.snapshots)
		}
	}
	return nil
}

// checkSnapshot checks that a producer snapshot for offset decodes to the state that it encodes.
func (au *audit) checkSnapshot(offset int64, content []byte) error {
	if !invariant.Expensive() {
		return nil
	}
	if at, state, err := decodeSnapshot(content); err != nil || at != offset || !bytes.Equal(state.snapshot(at), content) {
		return au.violated("commitlog/encoding", "the snapshot for offset %d decodes to another state at %d, with error %v", offset, at, err)
	}
	return nil
}

// checkCheckpoints checks that the checkpoints can be decoded when r is stored as content. The
// caller holds syncLock, or is opening the log.
func (au *audit) checkCheckpoints(r recoveryPoint, content []byte) error {
	if !invariant.Expensive() {
		return nil
	}
	if got, err := decodeRecoveryPoint(content); err != nil || got != r {
		return au.violated("commitlog/encoding", "recovery point %+v decodes to %+v, with error %v", r, got, err)
	}
	au.mu.RLock()
	defer au.mu.RUnlock()
	if got, err := decodeStart(encodeStart(au.startOffset)); err != nil || got != au.startOffset {
		return au.violated("commitlog/encoding", "start offset %d decodes to %d, with error %v", au.startOffset, got, err)
	}
	if got, err := decodeEpochs(au.epochs.encode()); !au.distrusted && (err != nil || !slices.Equal(got, au.epochs.entries)) {
		return au.violated("commitlog/encoding", "epochs %v decode to %v, with error %v", au.epochs.entries, got, err)
	}
	return nil
}

// checkStartStored checks that the start offset checkpoint, if it can be read, has the log's start
// offset. The caller holds writer.
func (au *audit) checkStartStored() error {
	if !invariant.Expensive() {
		return nil
	}
	content, _, _ := au.readCheckpoint(startFile)
	if stored, err := decodeStart(content); err == nil && stored != au.startOffset {
		return au.violated("commitlog/start-file", "the log starts at %d, but its checkpoint has %d", au.startOffset, stored)
	}
	return nil
}
