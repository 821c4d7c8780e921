package inspect

import (
	"fmt"
	"io"

	"odradek/broker/record"
)

const (
	// scanWindow is how much of a segment is read at once, in bytes.
	scanWindow = 1 << 20
	// batchBytesMax is the largest plausible batch, in bytes. It exceeds the default maximum
	// request size.
	batchBytesMax = 128 << 20
	// knownAttributes holds the defined bits of a batch's attributes.
	knownAttributes = 0x7f
)

// chunk is a range of a segment file: an intact batch, or the invalid data in its place.
type chunk struct {
	number   int // counted from 1
	position int64
	size     int64
	// batch is valid until the next chunk is read. If err is set, batch is either nil or an invalid
	// batch with a plausible header.
	batch record.Batch
	err   error
	// zeros reports that the rest of the file is zeros, as in a preallocated file.
	zeros bool
}

// Segment is the content of a segment: a file, or an object of a tiered partition.
type Segment interface {
	io.ReaderAt
	Size() (int64, error)
}

// segmentScanner reads a segment file. After a corrupt batch, it resumes at the next intact one.
type segmentScanner struct {
	file       Segment
	size       int64
	at         int64
	number     int
	buffered   []byte // the file's bytes at bufferedAt
	bufferedAt int64
	window     []byte
	headOnly   bool // read only headers, and do not verify batches
}

func newSegmentScanner(file Segment) (*segmentScanner, error) {
	size, err := file.Size()
	return &segmentScanner{file: file, size: size, window: make([]byte, min(size, scanWindow))}, err
}

// next returns the next chunk, or io.EOF at the end of the file. Other errors are I/O errors.
func (s *segmentScanner) next() (chunk, error) {
	if s.at >= s.size {
		return chunk{}, io.EOF
	}
	s.number++
	p := chunk{number: s.number, position: s.at}
	var err error
	if p.batch, p.err, err = s.batchAt(s.at); err != nil {
		return p, err
	}
	if p.err == nil {
		p.size = int64(p.batch.Size())
		s.at += p.size
		return p, nil
	}
	p.batch = append(record.Batch(nil), p.batch...) // the search below overwrites it
	if p.batch == nil {
		if p.zeros, err = s.isZero(s.at); err != nil {
			return p, err
		}
	}
	next := s.size
	if !p.zeros { // searching a preallocated file byte by byte would take minutes
		if next, err = s.resync(p); err != nil {
			return p, err
		}
	}
	p.size, s.at = next-s.at, next
	return p, nil
}

// batchAt returns the batch at a position. If it is invalid, bad holds the reason, and batch is
// still returned if it has a plausible header.
func (s *segmentScanner) batchAt(at int64) (batch record.Batch, bad, err error) {
	if s.size-at < record.HeaderSize {
		return nil, fmt.Errorf("%w: %d bytes are too few for a header", record.ErrTruncated, s.size-at), nil
	}
	header, err := s.bytes(at, record.HeaderSize)
	if err != nil {
		return nil, nil, err
	}
	size, bad := record.PeekSize(header)
	switch {
	case bad != nil:
		return nil, bad, nil
	case size > batchBytesMax:
		return header, fmt.Errorf("%w: length %d", record.ErrCorrupt, size-record.LogOverhead), nil
	case int64(size) > s.size-at:
		return header, fmt.Errorf("%w: only %d of %d bytes are present", record.ErrTruncated, s.size-at, size), nil
	case s.headOnly:
		return header, nil, nil
	}
	if batch, err = s.bytes(at, size); err != nil {
		return nil, nil, err
	}
	return batch, batch.Verify(), nil
}

// resync returns the position at which to resume after an invalid chunk. It trusts the chunk's
// length field if a plausible header follows at that distance. Otherwise it searches for the next
// intact batch.
func (s *segmentScanner) resync(p chunk) (int64, error) {
	if p.batch != nil {
		size := int64(p.batch.Size())
		if size == s.size-p.position {
			return s.size, nil
		}
		if size < s.size-p.position {
			sane, err := s.plausibleHeader(p.position + size)
			if sane || err != nil {
				return p.position + size, err
			}
		}
	}
	for at := p.position + 1; s.size-at >= record.HeaderSize; at++ {
		sane, err := s.plausibleHeader(at)
		if err != nil {
			return 0, err
		}
		if !sane {
			continue
		}
		if s.headOnly {
			return at, nil
		}
		if _, bad, err := s.batchAt(at); err != nil || bad == nil {
			return at, err
		}
	}
	return s.size, nil
}

// plausibleHeader reports whether the bytes at a position could be a batch header.
func (s *segmentScanner) plausibleHeader(at int64) (bool, error) {
	if s.size-at < record.HeaderSize {
		return false, nil
	}
	b, err := s.bytes(at, record.HeaderSize)
	if err != nil {
		return false, err
	}
	h := record.Batch(b)
	size, bad := record.PeekSize(h)
	return bad == nil && int64(size) <= s.size-at && h.BaseOffset() >= 0 && h.LastOffsetDelta() >= 0 && h.Codec().Known() &&
		h.Attributes()&^knownAttributes == 0 && h.NumRecords() >= 0 && h.NumRecords() <= h.LastOffsetDelta()+1, nil
}

func (s *segmentScanner) isZero(from int64) (bool, error) {
	for at := from; at < s.size; at += scanWindow {
		b, err := s.bytes(at, int(min(scanWindow, s.size-at)))
		if err != nil {
			return false, err
		}
		for _, c := range b {
			if c != 0 {
				return false, nil
			}
		}
	}
	return true, nil
}

// bytes returns n bytes at a position, which must be within the file. They are valid until the next
// call.
func (s *segmentScanner) bytes(at int64, n int) ([]byte, error) {
	if from := at - s.bufferedAt; from >= 0 && from+int64(n) <= int64(len(s.buffered)) {
		return s.buffered[from : from+int64(n)], nil
	}
	if n > len(s.window) {
		s.window = make([]byte, n)
	}
	got, err := s.file.ReadAt(s.window[:min(int64(len(s.window)), s.size-at)], at)
	s.buffered, s.bufferedAt = s.window[:got], at
	if got < n {
		if err == nil || err == io.EOF {
			err = io.ErrUnexpectedEOF
		}
		return nil, fmt.Errorf("read %d bytes at %d: %w", n, at, err)
	}
	return s.buffered[:n], nil
}
