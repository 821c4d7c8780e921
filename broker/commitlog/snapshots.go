package commitlog

import (
	"errors"
	"io/fs"
	"slices"

	"odradek/broker/env"
	"odradek/broker/env/buggify"
	"odradek/broker/record"
)

// The producer state at any offset is restored from the newest snapshot before it and a replay of
// the batches in between (restore.go). Ordinarily each segment gets a snapshot at its end. But a
// snapshot lists all producers, so with very many producers the snapshots could be many times
// larger than the log. A large snapshot is therefore written only if the batches since the previous
// one are at least as large.
//
// Invariants:
//
//   - There is a snapshot at the end of each compacted segment, written before its records change.
//     There is also one at the start of the first segment, written before earlier segments are
//     deleted. A replay to a later offset therefore sees every batch that was appended.
//   - A state that was replayed across damage is not written to a snapshot. Anything derived from
//     that state therefore lies after the newest snapshot, and the next replay corrects it.

// producerStore holds the producer state at the end of a log, and its snapshots. mu guards both.
type producerStore struct {
	*segmentList
	damage *damageTracker
	audit  *audit

	producerState
	snapshots    []int64                       // their offsets, sorted; changed under syncLock
	verifying    map[int64]verification        // by producer id
	guards       Guard                         // the last Guard that BeginVerification issued
	recreated    bool                          // see Options.Recreated
	overtakes    func(record.Batch, bool) bool // see Options.Overtakes
	resumedEpoch int32                         // see Options.ResumedEpoch
}

// smallSnapshotBytes is the size up to which every segment gets a snapshot: about 100 producers.
const smallSnapshotBytes = 16 << 10

// snapshotSizeMax limits the size of a producer snapshot that is read, in bytes. It allows a few
// million producers.
const snapshotSizeMax = 256 << 20

// snapshotsAmong returns the offsets of the snapshots among the sorted names of a directory.
func snapshotsAmong(names []string) (offsets []int64) {
	for _, name := range names {
		if offset, ok := parseSegmentName(name, snapshotSuffix); ok {
			offsets = append(offsets, offset)
		}
	}
	return offsets
}

// hasSnapshot reports whether there is a snapshot at an offset. The caller holds mu or syncLock.
func (ps *producerStore) hasSnapshot(offset int64) bool {
	_, found := slices.BinarySearch(ps.snapshots, offset)
	return found
}

// snapshotsUpTo returns the number of snapshots at an offset or before. The caller holds mu or
// syncLock.
func (ps *producerStore) snapshotsUpTo(offset int64) int {
	return floor(len(ps.snapshots), func(i int) bool { return ps.snapshots[i] <= offset }) + 1
}

// snapshotIfDue returns the snapshot for the end of a segment at offset, or nil if it gets none.
func (s *producerState) snapshotIfDue(offset int64) []byte {
	if s.damaged || s.snapshotBytesMax() > max(s.replayBytes, smallSnapshotBytes) || buggify.Fires(buggify.SkipSnapshot) {
		return nil
	}
	s.replayBytes = 0
	return s.snapshot(offset)
}

// snapshotBytesMax returns an upper bound for the size of a snapshot.
func (s *producerState) snapshotBytesMax() int64 {
	return int64(snapshotHeaderSize + 12 + len(s.producers)*(snapshotProducerSize+batchesKept*snapshotBatchSize))
}

// writeSnapshot calls write to store content as the snapshot file for offset, and adds the offset
// to the list. The caller holds syncLock.
func (ps *producerStore) writeSnapshot(offset int64, content []byte, write func(name string, content []byte) error) error {
	if err := ps.audit.checkSnapshot(offset, content); err != nil {
		return err
	}
	name := segmentName(offset, snapshotSuffix)
	err := write(name, content)
	if err != nil {
		if _, statErr := ps.disk.Stat(ps.path(name)); errors.Is(statErr, fs.ErrNotExist) {
			return err
		}
	}
	ps.mu.Lock()
	defer ps.mu.Unlock()
	i, found := slices.BinarySearch(ps.snapshots, offset)
	if !found {
		ps.snapshots = slices.Insert(ps.snapshots, i, offset)
	}
	return err
}

// newestSnapshot reads the newest usable snapshot between two offsets, inclusive.
func (ps *producerStore) newestSnapshot(least, most int64) (offset int64, s producerState, ok bool, err error) {
	for ; ; most = offset - 1 {
		ps.mu.RLock()
		offset = -1
		if n := ps.snapshotsUpTo(most); n > 0 {
			offset = ps.snapshots[n-1]
		}
		ps.mu.RUnlock()
		if offset < max(least, 0) {
			return 0, s, false, nil
		}
		content, err := env.ReadFile(ps.disk, ps.path(segmentName(offset, snapshotSuffix)), snapshotSizeMax)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return 0, s, false, err
		}
		at, state, err := decodeSnapshot(content)
		if err == nil && at == offset {
			return at, state, true, nil
		}
		ps.logger.Warn("producer snapshot unusable", "dir", ps.dir, "offset", offset, "error", err)
	}
}

// snapshotHead makes sure that there is a snapshot at offset end, before the segments that precede
// it are deleted. Retention must work on a full or damaged disk, so a failure is only logged. At
// its next truncation or recovery, the log may then forget producer state that came only from the
// deleted records. A new replica would not have that state either. The caller holds writer and
// syncLock.
func (ps *producerStore) snapshotHead(end int64) {
	if ps.hasSnapshot(end) {
		return
	}
	state, err := ps.stateAt(end)
	if err == nil {
		if state.damaged {
			// The damaged segment is about to be deleted, so no later replay can improve this
			// state. The damage may have hidden a marker, so treat all transactions as ended. A
			// transaction that is really open is reopened by its next batch.
			for t := range state.ongoing.all() {
				state.producers[t.producerID].txnFirstOffset = -1
			}
			state.ongoing = ongoingOf(state.producers)
		}
		err = ps.saveSnapshot(end, state)
	}
	if err != nil {
		ps.logger.Warn("writing the producer snapshot for the new log start failed", "dir", ps.dir, "offset", end, "error", err)
	}
}

// ensureSnapshot makes sure that there is a snapshot at offset end, the end of a settled segment. It
// returns ErrDamaged if the state there can't be derived. The caller holds writer and syncLock.
func (ps *producerStore) ensureSnapshot(end int64) error {
	if err := ps.checkIntact(); err != nil || ps.hasSnapshot(end) {
		return err
	}
	state, err := ps.stateAt(end)
	if err != nil {
		return err
	}
	if state.damaged {
		return errProducersDamaged
	}
	return ps.saveSnapshot(end, state)
}

// saveSnapshot durably writes a replayed state as the snapshot at an offset. The caller holds
// writer and syncLock.
func (ps *producerStore) saveSnapshot(offset int64, state producerState) error {
	ps.expireReplayed(&state)
	return ps.writeSnapshot(offset, state.snapshot(offset), ps.writeAtomic)
}

// checkpointSnapshotsKept is the number of snapshots that are kept within a large active segment. A
// truncation needs one before its offset. The last checkpoint may have included uncommitted records,
// and a restart adds another snapshot.
const checkpointSnapshotsKept = 3

// pruneSnapshots removes the snapshots that are not at a segment boundary, except the newest ones up
// to the recovery point. Checkpoints, clean shutdowns and merged segments leave such snapshots behind.
// The caller holds syncLock, or is opening the log.
func (ps *producerStore) pruneSnapshots(recoveryOffset int64) error {
	n := ps.snapshotsUpTo(recoveryOffset)
	return ps.removeSnapshotsIf(func(offset int64) bool {
		ps.mu.RLock()
		defer ps.mu.RUnlock()
		if s := ps.active(); n > 0 && s.isLarge() && offset > s.base && offset >= ps.snapshots[max(n-checkpointSnapshotsKept, 0)] {
			return false
		}
		return n > 0 && offset < ps.snapshots[n-1] && ps.segments[ps.segmentAt(offset)].base != offset
	})
}

// removeSnapshots removes the producer snapshots past offset most.
func (ps *producerStore) removeSnapshots(most int64) error {
	return ps.removeSnapshotsIf(func(offset int64) bool { return offset > most })
}

// removeSnapshotsIf removes the snapshots whose offsets match. The caller holds syncLock, or is
// opening the log.
func (ps *producerStore) removeSnapshotsIf(match func(offset int64) bool) (err error) {
	kept := make([]int64, 0, len(ps.snapshots))
	for _, offset := range ps.snapshots {
		if err == nil && match(offset) {
			if err = ps.removeFiles(offset, snapshotSuffix); err == nil {
				continue
			}
		}
		kept = append(kept, offset)
	}
	ps.mu.Lock()
	defer ps.mu.Unlock()
	ps.snapshots = kept
	return err
}
