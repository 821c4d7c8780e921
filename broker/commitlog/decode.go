package commitlog

import (
	"fmt"
	"maps"
	"math"
	"slices"
)

// This file exports the log's decoders for tools that inspect its files.

// FileKind is the type of a file in a log's directory.
type FileKind int

// The kinds of files, as listed in the package comment. A FileLeftover is a temporary file of an
// incomplete change, or a file that awaits deletion. Open removes such files. The exception is a
// .swap file, for which Open completes the segment replacement.
const (
	FileUnknown FileKind = iota
	FileSegment
	FileIndex
	FileTimeIndex
	FileTxnIndex
	FileSnapshot
	FileEpochs
	FileStartOffset
	FileRecoveryPoint
	FileFailedSync
	FileLeftover
	FileEpochChecksum
	FileGaps
	FileDigests
	FileEpochNote
	FileFirstBatchNote
	FilePurgedNote
	FileStartNote
	FileLightCheckpoint
)

var kindSuffixes = map[FileKind]string{
	FileSegment: logSuffix, FileIndex: indexSuffix, FileTimeIndex: timeIndexSuffix, FileTxnIndex: txnIndexSuffix,
	FileSnapshot: snapshotSuffix,
}

// KindOf classifies a file in a log's directory by name. It also returns the offset in the name, if
// there is one.
func KindOf(name string) (kind FileKind, offset int64) {
	switch name {
	case epochFile:
		return FileEpochs, 0
	case startFile:
		return FileStartOffset, 0
	case recoveryFile:
		return FileRecoveryPoint, 0
	case gapFile:
		return FileGaps, 0
	case lightFile:
		return FileLightCheckpoint, 0
	case DigestFile:
		return FileDigests, 0
	case failedSyncFile:
		return FileFailedSync, 0
	}
	if isLeftover(name) {
		return FileLeftover, 0
	}
	if _, ok := parseEpochChecksum(name); ok {
		return FileEpochChecksum, 0
	}
	if _, ok := parseEpochNote(name); ok {
		return FileEpochNote, 0
	}
	if n, ok := parseFirstBatchNote(name); ok {
		return FileFirstBatchNote, n.base
	}
	if offset, ok := parsePurgedNote(name); ok {
		return FilePurgedNote, offset
	}
	if n, ok := parseStartNote(name); ok {
		return FileStartNote, n.offset
	}
	for kind, suffix := range kindSuffixes {
		if offset, ok := parseSegmentName(name, suffix); ok {
			return kind, offset
		}
	}
	return FileUnknown, 0
}

// FileName returns the name of a segment's file. It panics if files of that kind have no offset in
// their name.
func FileName(kind FileKind, offset int64) string {
	suffix := kindSuffixes[kind]
	if suffix == "" {
		panic(fmt.Sprintf("commitlog: files of kind %d have no offset", kind))
	}
	return segmentName(offset, suffix)
}

// MayLackIndex reports whether a log's last segment of the given size is stored without offset and
// time index files.
func MayLackIndex(size int64) bool { return size <= indexlessBytesMax }

// OffsetEntry is an entry of an offset index. The batch at byte Position ends with Offset, which is
// relative to the segment's base offset.
type OffsetEntry struct{ Offset, Position int32 }

// DecodeOffsetIndex returns the entries of an offset index without validating them, and any
// trailing partial entry.
func DecodeOffsetIndex(content []byte) (entries []OffsetEntry, left []byte) {
	for ; len(content) >= indexEntrySize; content = content[indexEntrySize:] {
		e := decodeIndexEntry(content)
		entries = append(entries, OffsetEntry{e.offset, e.position})
	}
	return entries, content
}

// TimeEntry is an entry of a time index. Offset is the last offset of a batch, relative to the
// segment's base offset. That batch has a record with Timestamp, and no earlier record has a
// greater timestamp.
type TimeEntry struct {
	Timestamp int64
	Offset    int32
}

// DecodeTimeIndex returns the entries of a time index without validating them, and any trailing
// partial entry.
func DecodeTimeIndex(content []byte) (entries []TimeEntry, left []byte) {
	for ; len(content) >= timeIndexEntrySize; content = content[timeIndexEntrySize:] {
		e := decodeTimeEntry(content)
		entries = append(entries, TimeEntry{e.timestamp, e.offset})
	}
	return entries, content
}

// DecodeTxnIndex parses and validates the transaction index of the segment at base.
func DecodeTxnIndex(content []byte, base int64) ([]AbortedTxn, error) {
	return decodeAborted(content, base, math.MaxInt64-base)
}

// EpochStart is the first offset of a leader epoch.
type EpochStart struct {
	Epoch int32
	Start int64
}

// DecodeEpochs reads a leader-epoch-checkpoint.
func DecodeEpochs(content []byte) ([]EpochStart, error) {
	entries, err := decodeEpochs(content)
	starts := make([]EpochStart, len(entries))
	for i, e := range entries {
		starts[i] = EpochStart{e.epoch, e.start}
	}
	return starts, err
}

// DecodeStartOffset reads a log-start-offset-checkpoint.
func DecodeStartOffset(content []byte) (int64, error) { return decodeStart(content) }

// RecoveryPoint is a position before which everything was durable when the checkpoint was written.
// Offset is at byte Position of the segment Base. Clean means that the log was closed there. An
// Offset of -1 means that nothing is trusted.
type RecoveryPoint struct {
	Offset, Base, Position int64
	Clean                  bool
	NoProducers            bool // the producer state was empty, so there is no snapshot
}

// DecodeRecoveryPoint reads a recovery-point-checkpoint.
func DecodeRecoveryPoint(content []byte) (RecoveryPoint, error) {
	r, err := decodeRecoveryPoint(content)
	return RecoveryPoint{r.offset, r.base, r.position, r.clean, r.noProducers}, err
}

// SnapshotProducer is a producer's entry in a snapshot. TxnFirstOffset is -1 if it has no open
// transaction.
type SnapshotProducer struct {
	ID               int64
	Epoch            int16
	CoordinatorEpoch int32
	LastTimestamp    int64
	TxnFirstOffset   int64
	Batches          []SnapshotBatch // of the current epoch, oldest first
}

// SnapshotBatch is a producer's batch that is remembered for duplicate detection.
type SnapshotBatch struct {
	FirstSequence, LastSequence int32
	FirstOffset, LastOffset     int64
	Timestamp                   int64
}

// DecodeSnapshot parses a producer snapshot. It returns the snapshot's offset and the producers,
// sorted by ID.
func DecodeSnapshot(content []byte) (offset int64, producers []SnapshotProducer, err error) {
	offset, state, err := decodeSnapshot(content)
	for _, id := range slices.Sorted(maps.Keys(state.producers)) {
		p := state.producers[id]
		info := SnapshotProducer{ID: id, Epoch: p.epoch, CoordinatorEpoch: p.coordinatorEpoch, LastTimestamp: p.lastTimestamp, TxnFirstOffset: p.txnFirstOffset}
		for _, b := range p.batches[:p.count] {
			info.Batches = append(info.Batches, SnapshotBatch{b.firstSequence(), b.lastSequence, b.firstOffset(), b.lastOffset, b.timestamp})
		}
		producers = append(producers, info)
	}
	return offset, producers, err
}
