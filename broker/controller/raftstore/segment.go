package raftstore

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path"
	"time"

	"github.com/hashicorp/raft"

	"odradek/broker/env"
)

// The format of an entry in a segment. Integers are big-endian.
//
//	length     uint32  of everything after crc
//	crc        uint32  CRC-32C of the previous entry's crc and of everything after this field
//	index      uint64
//	term       uint64
//	type       uint8   raft.LogType
//	appendedAt int64   Unix nanoseconds, or 0 if unknown
//	extensions uint32  length, followed by that many bytes
//	data               the rest
//
// For a segment's first entry, the previous crc is the CRC-32C of its index, encoded as 8 bytes.
// Because the CRCs are chained, an entry is valid only after the entries that preceded it when it
// was written. This protects against the leftovers of a failed write. If new entries overwrite the
// first leftover entries, the remaining ones fail their CRC check.
const (
	entryHeader = 8
	entryFixed  = 8 + 8 + 1 + 8 + 4
	// entryBytesMax limits an entry's length. It exceeds the largest metadata batch.
	entryBytesMax = 256 << 20
)

// segment is one file of consecutive entries.
type segment struct {
	name    string
	file    env.File
	first   uint64
	offsets []int64 // Invariant: offsets[i] is the position of entry first+i
	// crcs holds the verified CRC of each entry. Each CRC is an input to the next entry's, and
	// rereading it from disk could return a wrong value.
	crcs   []uint32
	end    int64 // position of the next entry
	sealed bool  // see Log.Seal
}

func segmentName(dir string, first uint64) string {
	return path.Join(dir, fmt.Sprintf("%020d.log", first))
}

func firstCRC(first uint64) uint32 {
	return crc32.Checksum(binary.BigEndian.AppendUint64(nil, first), castagnoli)
}

// createSegment creates an empty segment and syncs its directory.
func createSegment(disk env.Disk, dir string, first uint64) (*segment, error) {
	name := segmentName(dir, first)
	file, err := disk.Open(name, os.O_CREATE|os.O_TRUNC)
	if err != nil {
		return nil, err
	}
	if err := disk.SyncDir(dir); err != nil {
		file.Close()
		return nil, err
	}
	return &segment{name: name, file: file, first: first}, nil
}

// openSegment opens and scans a segment. The last segment is truncated after its last valid entry.
// If durable shows that the invalid bytes had been synced, they are corruption instead, and
// openSegment fails. Any other segment must be valid to its end.
func openSegment(disk env.Disk, dir string, first uint64, isLast bool, durable mark) (*segment, error) {
	name := segmentName(dir, first)
	file, err := disk.Open(name, 0)
	if err != nil {
		return nil, err
	}
	s := &segment{name: name, file: file, first: first}
	size, err := s.scan()
	switch {
	case err != nil:
	case s.end < size && !isLast:
		err = fmt.Errorf("%w: %s at %d of %d bytes", ErrCorrupt, name, s.end, size)
	case s.end < size:
		if err = durable.check(name, first, s.end, size); err == nil {
			err = file.Truncate(s.end)
		}
	}
	if err == nil && isLast {
		err = s.makeDurable()
	}
	if err != nil {
		file.Close()
		return nil, err
	}
	return s, nil
}

// makeDurable rewrites and syncs the entries that scan has found, because the previous process may
// not have synced them. An fsync alone is not enough: if the previous process's fsync failed, the
// kernel treats the unwritten pages as clean.
//
// Overwriting bytes with the same content is safe in a crash. Each entry is verified again before
// it is written, so that a bad read doesn't corrupt the file.
func (s *segment) makeDurable() error {
	const flushAt = 1 << 20
	var buf []byte
	from := int64(0)
	for i, at := range s.offsets {
		body, crc, err := s.readEntry(at, s.end, s.seed(i))
		if err != nil {
			return err
		}
		if body == nil {
			return fmt.Errorf("%w: %s at byte %d, which was valid on an earlier read", ErrCorrupt, s.name, at)
		}
		buf = binary.BigEndian.AppendUint32(buf, uint32(len(body)))
		buf = binary.BigEndian.AppendUint32(buf, crc)
		buf = append(buf, body...)
		if len(buf) < flushAt && i < len(s.offsets)-1 {
			continue
		}
		if _, err := s.file.WriteAt(buf, from); err != nil {
			return err
		}
		from, buf = from+int64(len(buf)), buf[:0]
	}
	return s.file.Sync()
}

// scan indexes the valid entries and returns the file size.
func (s *segment) scan() (size int64, err error) {
	if size, err = s.file.Size(); err != nil {
		return 0, err
	}
	for {
		body, crc, err := s.readEntry(s.end, size, s.seed(len(s.offsets)))
		if err != nil {
			return 0, err
		}
		if body == nil || binary.BigEndian.Uint64(body) != s.next() {
			return size, nil
		}
		s.offsets, s.crcs = append(s.offsets, s.end), append(s.crcs, crc)
		s.end += entryHeader + int64(len(body))
	}
}

// readEntry returns the body of the entry at an offset, or nil if repeated reads find no valid
// entry there (see readConsistently).
func (s *segment) readEntry(offset, size int64, seed uint32) (body []byte, crc uint32, err error) {
	err = readConsistently(func() (data []byte, good bool, err error) {
		data, err = s.readAt(offset, size)
		if good = err == nil && isEntry(data, seed); good {
			body, crc = data[entryHeader:], binary.BigEndian.Uint32(data[4:])
		}
		return data, good, err
	})
	if err != nil {
		err = fmt.Errorf("%s at %d: %w", s.name, offset, err)
	}
	return body, crc, err
}

// readAt reads the bytes of the entry at an offset, without verifying its CRC. It returns at most
// the header if the entry's length is invalid, or if the entry would extend beyond size.
func (s *segment) readAt(offset, size int64) ([]byte, error) {
	if size-offset < entryHeader+entryFixed {
		return nil, nil
	}
	var header [entryHeader]byte
	if err := readFull(s.file, header[:], offset); err != nil {
		return nil, err
	}
	length := binary.BigEndian.Uint32(header[:])
	if length < entryFixed || length > entryBytesMax || int64(length) > size-offset-entryHeader {
		return header[:], nil
	}
	entry := append(make([]byte, 0, entryHeader+int(length)), header[:]...)
	entry = entry[:cap(entry)]
	return entry, readFull(s.file, entry[entryHeader:], offset+entryHeader)
}

// isEntry reports whether b is a complete entry whose CRC chains from seed.
func isEntry(b []byte, seed uint32) bool {
	if len(b) < entryHeader+entryFixed {
		return false
	}
	body := b[entryHeader:]
	return chain(seed, body) == binary.BigEndian.Uint32(b[4:]) && int64(binary.BigEndian.Uint32(body[25:])) <= int64(len(body)-entryFixed)
}

func readFull(file env.File, p []byte, offset int64) error {
	if n, err := file.ReadAt(p, offset); n < len(p) {
		if err == nil || err == io.EOF {
			err = io.ErrUnexpectedEOF
		}
		return err
	}
	return nil
}

func chain(seed uint32, body []byte) uint32 {
	return crc32.Update(crc32.Checksum(binary.BigEndian.AppendUint32(nil, seed), castagnoli), castagnoli, body)
}

// get reads an entry, which must be in the segment.
func (s *segment) get(index uint64, log *raft.Log) error {
	i := index - s.first
	next := s.end
	if i+1 < uint64(len(s.offsets)) {
		next = s.offsets[i+1]
	}
	body, _, err := s.readEntry(s.offsets[i], next, s.seed(int(i)))
	if err != nil {
		return fmt.Errorf("index %d: %w", index, err)
	}
	if body == nil {
		return fmt.Errorf("%w: %s, index %d", ErrCorrupt, s.name, index)
	}
	decodeEntry(body, log)
	return nil
}

// seed returns the CRC that precedes entry i in the segment's CRC chain, and is an input to that
// entry's CRC.
func (s *segment) seed(i int) uint32 {
	if i == 0 {
		return firstCRC(s.first)
	}
	return s.crcs[i-1]
}

func decodeEntry(body []byte, log *raft.Log) {
	extensions := entryFixed + int(binary.BigEndian.Uint32(body[25:]))
	*log = raft.Log{
		Index: binary.BigEndian.Uint64(body),
		Term:  binary.BigEndian.Uint64(body[8:]),
		Type:  raft.LogType(body[16]),
		Data:  body[extensions:],
	}
	if extensions > entryFixed {
		log.Extensions = body[entryFixed:extensions]
	}
	if nanos := int64(binary.BigEndian.Uint64(body[17:])); nanos != 0 {
		log.AppendedAt = time.Unix(0, nanos)
	}
}

// appendEntry appends an encoded entry to b, and also returns its CRC.
func appendEntry(b []byte, seed uint32, log *raft.Log) ([]byte, uint32) {
	start := len(b)
	b = append(b, make([]byte, entryHeader)...)
	b = binary.BigEndian.AppendUint64(b, log.Index)
	b = binary.BigEndian.AppendUint64(b, log.Term)
	b = append(b, byte(log.Type))
	var nanos int64
	if !log.AppendedAt.IsZero() {
		nanos = log.AppendedAt.UnixNano()
	}
	b = binary.BigEndian.AppendUint64(b, uint64(nanos))
	b = binary.BigEndian.AppendUint32(b, uint32(len(log.Extensions)))
	b = append(b, log.Extensions...)
	b = append(b, log.Data...)
	body := b[start+entryHeader:]
	crc := chain(seed, body)
	binary.BigEndian.PutUint32(b[start:], uint32(len(body)))
	binary.BigEndian.PutUint32(b[start+4:], crc)
	return b, crc
}

// append writes entries with a single write, and syncs them. After an error the segment is
// unchanged, unless failed is set: its state is then unknown.
func (s *segment) append(logs []*raft.Log) (failed bool, err error) {
	var buf []byte
	offsets, crcs, crc := s.offsets, s.crcs, s.seed(len(s.offsets))
	for _, log := range logs {
		if entryFixed+len(log.Data)+len(log.Extensions) > entryBytesMax {
			return false, fmt.Errorf("raftstore: entry of %d bytes is too large", len(log.Data))
		}
		offsets = append(offsets, s.end+int64(len(buf)))
		buf, crc = appendEntry(buf, crc, log)
		crcs = append(crcs, crc)
	}
	if _, err := s.file.WriteAt(buf, s.end); err != nil {
		// Truncate what the failed write has left. The CRC chain normally invalidates such
		// leftovers, but not if the same entries are written again.
		if s.file.Truncate(s.end) != nil || s.file.Sync() != nil {
			return true, err
		}
		return false, err
	}
	if err := s.file.Sync(); err != nil {
		return true, err
	}
	s.offsets, s.crcs = offsets, crcs
	s.end += int64(len(buf))
	return false, nil
}

// truncate keeps the first n entries.
func (s *segment) truncate(n int) error {
	if n == len(s.offsets) {
		return nil
	}
	if err := s.file.Truncate(s.offsets[n]); err != nil {
		return err
	}
	if err := s.file.Sync(); err != nil {
		return err
	}
	s.end = s.offsets[n]
	s.offsets, s.crcs = s.offsets[:n], s.crcs[:n]
	return nil
}

func (s *segment) next() uint64 { return s.first + uint64(len(s.offsets)) }
