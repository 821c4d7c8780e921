package commitlog

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sort"

	"odradek/broker/env"
	"odradek/broker/record"
)

// AbortedTxn is a transaction that ended with an abort marker. read_committed consumers skip its
// records.
type AbortedTxn struct {
	ProducerID  int64
	FirstOffset int64 // of its first record
	LastOffset  int64 // of its marker
	// LastStableOffset is the log's last stable offset just after the marker. Every transaction
	// that is aborted later starts at or after it.
	LastStableOffset int64
}

// The transaction index, <base>.txnindex, lists the aborted transactions whose markers are in the
// segment, by increasing last offset. The entries have Kafka's format, big-endian:
//
//	version int16 = 0 | producer id int64 | first offset int64 | last offset int64 | last stable offset int64
//
// A segment without aborted transactions has no such file, because a node has many logs and most
// have no transactions.
const (
	abortedVersion   = 0
	abortedEntrySize = 34
)

func encodeAborted(all []AbortedTxn) []byte {
	put := binary.BigEndian
	out := make([]byte, 0, len(all)*abortedEntrySize)
	for _, a := range all {
		out = put.AppendUint16(out, abortedVersion)
		for _, field := range [...]int64{a.ProducerID, a.FirstOffset, a.LastOffset, a.LastStableOffset} {
			out = put.AppendUint64(out, uint64(field))
		}
	}
	return out
}

// decodeAborted parses the transaction index of a segment that spans count offsets from base.
func decodeAborted(content []byte, base, count int64) ([]AbortedTxn, error) {
	if len(content)%abortedEntrySize != 0 {
		return nil, fmt.Errorf("%w: transaction index size %d is not a multiple of the entry size", errIndexDamaged, len(content))
	}
	get := binary.BigEndian
	all := make([]AbortedTxn, 0, len(content)/abortedEntrySize)
	last := base - 1
	for ; len(content) > 0; content = content[abortedEntrySize:] {
		at := func(i int) int64 { return int64(get.Uint64(content[2+8*i:])) }
		a := AbortedTxn{ProducerID: at(0), FirstOffset: at(1), LastOffset: at(2), LastStableOffset: at(3)}
		if version := get.Uint16(content); version != abortedVersion {
			return nil, fmt.Errorf("%w: transaction index entry has unsupported version %d", errIndexDamaged, version)
		}
		if a.LastOffset <= last || a.LastOffset-base >= count || a.FirstOffset < 0 || a.FirstOffset > a.LastOffset {
			return nil, fmt.Errorf("%w: transaction index entry %d has invalid offsets", errIndexDamaged, len(all))
		}
		all, last = append(all, a), a.LastOffset
	}
	return all, nil
}

// loadAborted reads a segment's aborted transactions.
func loadAborted(disk env.Disk, dir string, base, count, bytesMax int64) ([]AbortedTxn, error) {
	content, err := env.ReadFile(disk, dir+"/"+segmentName(base, txnIndexSuffix), bytesMax)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if len(content) == 0 {
		return nil, fmt.Errorf("%w: transaction index is empty", errIndexDamaged)
	}
	return decodeAborted(content, base, count)
}

// writeAborted durably writes a transaction index, or removes the file if the list is empty, since
// an existing file may describe truncated records. The write is atomic: the recovery point may
// still cover the old file, and a list that a crash has truncated would look valid.
func (d *directory) writeAborted(name string, all []AbortedTxn) error {
	if len(all) > 0 {
		return env.WriteFileAtomic(d.disk, d.path(name), encodeAborted(all))
	}
	return d.remove(name)
}

// AbortedTransactions returns the aborted transactions that a read_committed consumer must skip
// between the offsets from and end, sorted by first offset. These are the transactions with a
// marker at or after from and a record before end. end must not exceed the last stable offset.
//
// It returns them with ErrDamaged if their index is wrong and can't be rebuilt before a repair.
func (l *Log) AbortedTransactions(from, end int64) ([]AbortedTxn, error) {
	for {
		rebuilds := l.indexRebuilds.Load()
		found, err := l.indexedAborted(from, end)
		if err == nil {
			err = l.verifyAborted(from, end, found)
		}
		if err != nil || l.indexRebuilds.Load() == rebuilds {
			return found, err
		}
	}
}

// indexedAborted is like AbortedTransactions, but trusts inherited indexes.
func (l *Log) indexedAborted(from, end int64) ([]AbortedTxn, error) {
	if err := l.firstViolation(); err != nil {
		return nil, err
	}
	found, err := l.findAborted(from, end)
	if err == nil {
		err = l.audit.checkAbortedLookup(from, end, found)
	}
	return found, err
}

func (l *Log) findAborted(from, end int64) ([]AbortedTxn, error) {
	var found []AbortedTxn
	for next := from; ; {
		s, file, err := l.abortedFrom(next, end)
		if err != nil || s == nil {
			slices.SortStableFunc(found, func(a, b AbortedTxn) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
			return found, err
		}
		if more, after, ok := l.appendAborted(found, s, next, end); ok {
			found, next = more, after
		} else {
			err = l.loadIndex(s, file)
		}
		file.release()
		if err != nil {
			return nil, err
		}
	}
}

// abortedOf returns a segment's aborted transactions. It returns ErrChanged if file no longer
// belongs to the segment.
func (l *Log) abortedOf(s *segment, file *sharedFile) ([]AbortedTxn, error) {
	for {
		l.mu.RLock()
		x, none, same := s.index, s.aborted.count == 0, s.file == file && l.segments[l.segmentAt(s.base)] == s
		var all []AbortedTxn
		if x != nil {
			all = x.aborted
		}
		l.mu.RUnlock()
		switch {
		case !same:
			return nil, fmt.Errorf("%w: segment %d", ErrChanged, s.base)
		case x != nil || none:
			return all, nil
		}
		if err := l.loadIndex(s, file); err != nil {
			return nil, err
		}
	}
}

// abortedFrom finds the first segment that lists an aborted transaction with records before offset
// end, and pins its file. The search starts at the segment that contains offset from. It returns
// nil if there is no such segment.
func (l *segmentList) abortedFrom(from, end int64) (*segment, *sharedFile, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.closed {
		return nil, nil, l.errClosed()
	}
	s := l.nextSegment(&l.sealed.abortedFirst, from, end)
	if s.nextOffset <= from || s.aborted.firsts.min() >= end {
		return nil, nil, nil
	}
	return s, s.file.pin(), nil
}

// appendAborted appends to found those aborted transactions of s that have a marker at or after
// offset from and a record before offset end. next is the segment's end offset. ok is false if the
// transactions are not in memory and the index file can't be read.
func (l *segmentList) appendAborted(found []AbortedTxn, s *segment, from, end int64) (more []AbortedTxn, next int64, ok bool) {
	collect := func(block []AbortedTxn) {
		for _, a := range block {
			if a.LastOffset >= from && a.FirstOffset < end {
				found = append(found, a)
			}
		}
	}
	l.mu.RLock()
	ranges, next := s.aborted.overlapping(from, end), s.nextOffset
	if s.index != nil {
		for _, r := range ranges {
			collect(s.index.aborted[r.start:r.end])
		}
		ranges = nil
	}
	l.mu.RUnlock()
	err := l.readAbortedBlocks(s.base, ranges, collect)
	return found, next, err == nil
}

// abortedBefore returns a copy of the transactions whose markers are before offset end.
func abortedBefore(all []AbortedTxn, end int64) []AbortedTxn {
	return slices.Clone(all[:sort.Search(len(all), func(i int) bool { return all[i].LastOffset >= end })])
}

// noteAborted adds a transaction whose abort marker was appended to the segment.
func (s *segment) noteAborted(a AbortedTxn) {
	s.index.aborted = append(s.index.aborted, a)
	s.aborted.add(a)
}

// setAborted replaces the segment's list of aborted transactions.
func (s *segment) setAborted(all []AbortedTxn) {
	s.index.aborted, s.aborted = nil, abortedSummary{}
	for _, a := range all {
		s.noteAborted(a)
	}
}

// correctAborted fixes the stored aborted transactions whose markers lie in [from, end). derived is
// the correct list, from a replay of the batches. Each segment whose stored list differs gets the
// derived entries. end must be the end of a segment. The caller holds writer and syncLock, or is
// opening the log.
func (l *Log) correctAborted(from, end int64, derived []AbortedTxn) error {
	for _, s := range l.segments[l.segmentAt(from):] {
		if max(s.base, from) >= end {
			break
		}
		file := s.file.pin()
		stored, err := l.abortedOf(s, file)
		file.release()
		own := abortedBefore(derived, s.nextOffset)
		derived = derived[len(own):]
		if errors.Is(err, record.ErrCorrupt) { // damaged before offset from; the repair rebuilds its index
			continue
		}
		if err != nil {
			return err
		}
		if all := append(abortedBefore(stored, from), own...); !slices.Equal(all, stored) {
			if err := l.syncer.replaceAborted(s, all); err != nil {
				return err
			}
		}
	}
	return nil
}

// replaceAborted replaces a segment's aborted transactions. It also rewrites the index file if the
// recovery point covers it.
func (sy *syncer) replaceAborted(s *segment, all []AbortedTxn) error {
	if s.base <= sy.recovery.base {
		s.hasIndexFiles = true
		if err := sy.writeAborted(segmentName(s.base, txnIndexSuffix), all); err != nil {
			return err
		}
		if err := sy.disk.SyncDir(sy.dir); err != nil {
			return err
		}
	}
	sy.logger.Warn("aborted transactions did not match their segment and were corrected", "dir", sy.dir, "segment", s.base)
	sy.mu.Lock()
	defer sy.mu.Unlock()
	if s.aborted = summarizeAborted(all); s.index != nil {
		s.index.aborted = all
	}
	sy.summarize()
	return nil
}

// recoverAborted rebuilds the aborted transactions of a segment from its batches and the producer
// state at its base offset. The earlier segments must be loaded.
func (ps *producerStore) recoverAborted(s *segment) error {
	producers, err := ps.stateAt(s.base)
	if err != nil {
		return err
	}
	s.setAborted(nil)
	transactional, skipped := producers.ongoing.firstOffset(noOffset) != noOffset, false
	err = s.eachBefore(s.end(), noOffset, func(batch record.Batch) {
		transactional = transactional || batch.IsTransactional()
		if a, ok := producers.applyBatch(batch); ok {
			s.noteAborted(a)
		}
	}, func(boundary) { skipped = true })
	if err == nil && skipped && transactional {
		return fmt.Errorf("segment %d: %w: its damaged bytes may have been an abort marker", s.base, record.ErrCorrupt)
	}
	return err
}
