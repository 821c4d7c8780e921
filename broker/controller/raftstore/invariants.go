package raftstore

import (
	"encoding/binary"

	"github.com/hashicorp/raft"

	"odradek/broker/base/invariant"
)

// The checks in this file run only if expensive assertions are enabled (invariant.Expensive). A
// violation makes the log reject further changes, and a member of the quorum can't continue without
// its log. The caller holds l.mu.

// fileCheckInterval is the number of appended entries between two comparisons of a segment's
// in-memory index with the segment's file.
const fileCheckInterval = 64

// checkStored checks the log after entries were stored in it.
func (l *Log) checkStored(logs []*raft.Log) error {
	if !invariant.Expensive() {
		return nil
	}
	last := logs[len(logs)-1].Index
	if l.err = l.checkIndex(len(logs)); l.err != nil {
		return l.err
	}
	if l.lastIndex() != last || l.firstIndex() > logs[0].Index {
		l.err = invariant.Violated("raftstore/range", "the log has %d to %d after %d to %d were stored", l.firstIndex(), l.lastIndex(), logs[0].Index, last)
	} else if last%fileCheckInterval < uint64(len(logs)) {
		l.err = l.segments[len(l.segments)-1].checkFile()
	}
	return l.err
}

// checkDeleted checks the log after a deletion. The log must now hold exactly the entries from
// first to last. err is the result of the deletion. If it is not nil, checkDeleted returns it and
// checks nothing.
func (l *Log) checkDeleted(err error, first, last uint64) error {
	if err != nil || !invariant.Expensive() {
		return err
	}
	if l.err = l.checkIndex(0); l.err != nil {
		return l.err
	}
	if l.firstIndex() != first || l.lastIndex() != last {
		l.err = invariant.Violated("raftstore/range", "the log has %d to %d after a deletion, not %d to %d", l.firstIndex(), l.lastIndex(), first, last)
	} else if l.truncated && len(l.segments) > 0 {
		l.err = l.segments[len(l.segments)-1].checkFile()
	}
	return l.err
}

// checkIndex checks the in-memory index of the log. The segments must be contiguous. In each
// segment, the file positions of the last added+1 entries must be consistent with the segment's end
// position.
func (l *Log) checkIndex(added int) error {
	for i, s := range l.segments {
		if i > 0 && l.segments[i-1].next() != s.first || len(s.crcs) != len(s.offsets) || (len(s.offsets) == 0) != (s.end == 0) {
			return invariant.Violated("raftstore/index", "segment %d of %d starts at index %d, and has %d entries and %d CRCs in %d bytes",
				i, len(l.segments), s.first, len(s.offsets), len(s.crcs), s.end)
		}
		end := s.end
		for n := len(s.offsets) - 1; n >= max(len(s.offsets)-1-added, 0); n-- {
			if end-s.offsets[n] < entryHeader+entryFixed || n == 0 && s.offsets[n] != 0 {
				return invariant.Violated("raftstore/index", "entry %d of %s is at bytes %d to %d", n, s.name, s.offsets[n], end)
			}
			end = s.offsets[n]
		}
	}
	return nil
}

// checkFile compares the segment's in-memory index with its file. It stops without an error at the
// first entry that it can't read intact, because that is a disk fault and not a bug.
func (s *segment) checkFile() error {
	size, err := s.file.Size()
	if err != nil {
		return nil
	}
	content := make([]byte, size)
	if readFull(s.file, content, 0) != nil {
		return nil
	}
	n, position := 0, int64(0)
	for seed := firstCRC(s.first); size-position >= entryHeader; n++ {
		end := position + entryHeader + int64(binary.BigEndian.Uint32(content[position:]))
		if end > size || !isEntry(content[position:end], seed) {
			return nil
		}
		seed = binary.BigEndian.Uint32(content[position+4:])
		index := binary.BigEndian.Uint64(content[position+entryHeader:])
		if n >= len(s.offsets) || s.offsets[n] != position || s.crcs[n] != seed || index != s.first+uint64(n) {
			return invariant.Violated("raftstore/index-of-file", "%s has index %d at byte %d, which differs from entry %d of its %d", s.name, index, position, n, len(s.offsets))
		}
		position = end
	}
	if n == len(s.offsets) && position != s.end {
		return invariant.Violated("raftstore/index-of-file", "the entries of %s end at byte %d, not %d", s.name, position, s.end)
	}
	return nil
}
