package commitlog

import (
	"errors"
	"math"
	"os"
	"sort"
	"sync/atomic"

	"odradek/broker/env"
	"odradek/broker/record"
)

var errReadEnough = errors.New("the read needs no more batches")

// ClosedReader reads from the directories of logs that are not open, and changes nothing. The zero
// value is ready for concurrent use.
type ClosedReader struct {
	// last spares a read that continues the previous one the comparison with the digest, which reads
	// the headers of the whole segment.
	last atomic.Pointer[closedRead]
}

// closedRead is where a read has ended, and what the digest has shown about its segment.
type closedRead struct {
	file     string
	next     int64
	mismatch Damage
}

// Read reads from the log in dir. end is its end offset, or math.MaxInt64 if that is unknown.
//
// It returns consecutive intact batches from offset, at least one and otherwise up to maxBytes. If
// offset is damaged or its segment is missing, it returns none, and the next offset that the log
// may have. Leader epochs are not verified.
func (r *ClosedReader) Read(disk env.Disk, dir string, offset, end int64, maxBytes int) (batches []byte, resume int64, err error) {
	names, err := disk.List(dir)
	if err != nil || offset >= end {
		return nil, math.MaxInt64, err
	}
	s := &pinnedSegment{}
	if s.base, s.next = segmentAround(names, offset, end); s.base < 0 {
		return nil, s.next, nil
	}
	read := closedRead{file: dir + "/" + segmentName(s.base, logSuffix), next: offset}
	file, err := env.OpenRecords(disk, read.file, os.O_RDONLY)
	if err != nil {
		return nil, 0, err
	}
	defer file.Close()
	if s.size, err = file.Size(); err != nil {
		return nil, 0, err
	}
	if last := r.last.Load(); last != nil && last.file == read.file && last.next == offset {
		read.mismatch = last.mismatch
	} else if read.mismatch, err = s.storedMismatch(&directory{disk: disk, dir: dir}, names, file); err != nil {
		return nil, 0, err
	}
	s.mismatch = read.mismatch
	v := newVerifier(s, file)
	defer v.release()
	at := boundary{s.base, indexedPosition(disk, dir, s.base, offset)}
	if batch, err := v.intact(at); err != nil || batch.BaseOffset() > offset {
		at = s.start()
	}
	resume = s.next
	_, err = v.walk(at, s.size,
		func(batch record.Batch) error {
			if len(batches) > 0 && len(batches)+len(batch) > maxBytes {
				return errReadEnough
			}
			if batch.NextOffset() > offset {
				batches, read.next = append(batches, batch...), batch.NextOffset()
			}
			return nil
		},
		func(d Damage) error {
			if d.EndOffset <= offset {
				return nil
			}
			resume = d.EndOffset
			return errReadEnough
		})
	if err != nil && !errors.Is(err, errReadEnough) {
		return nil, 0, err
	}
	if len(batches) > 0 {
		r.last.Store(&read)
	}
	return batches, resume, nil
}

// segmentAround returns the base offset of the segment file for offset among names, or -1. next is
// that of the following file, and at most end.
func segmentAround(names []string, offset, end int64) (base, next int64) {
	base, next = -1, end
	for _, name := range names {
		if start, ok := parseSegmentName(name, logSuffix); ok && start <= offset {
			base = max(base, start)
		} else if ok {
			next = min(next, start)
		}
	}
	return base, next
}

// storedMismatch returns the damage that the digest in the directory shows, or the zero Damage. Like
// Open, it accepts the segment as it is if DigestFile is missing or damaged.
func (s *pinnedSegment) storedMismatch(d *directory, names []string, file env.File) (Damage, error) {
	content, ok, err := d.readListed(DigestFile, names)
	if !ok {
		return Damage{}, err
	}
	digests, _ := decodeDigests(content) // none after an error
	if s.digest, ok = digests[span{s.base, s.next}]; !ok {
		return Damage{}, nil
	}
	r, _, err := s.findMismatch(file)
	return r.damage, err
}

// indexedPosition returns the position that a segment's index has for a batch before offset, or 0.
// The index may be damaged, so the position is only a hint.
func indexedPosition(disk env.Disk, dir string, base, offset int64) int64 {
	file, err := disk.Open(dir+"/"+segmentName(base, indexSuffix), os.O_RDONLY)
	if err != nil {
		return 0
	}
	defer file.Close()
	size, _ := file.Size() // 0 after an error
	var position int64
	var entry [indexEntrySize]byte
	sort.Search(int(size/indexEntrySize), func(i int) bool {
		_, err := file.ReadAt(entry[:], int64(i)*indexEntrySize)
		e := decodeIndexEntry(entry[:])
		if err != nil || base+int64(e.offset) > offset {
			return true
		}
		position = int64(uint32(e.position))
		return false
	})
	return position
}
