package commitlog

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"sync"

	"odradek/broker/record"
)

const (
	// lookupWindow is the read size of a position lookup, in bytes. It is the default distance
	// between index entries.
	lookupWindow = 4 << 10
	// scanWindow is the read size of a scan of entire segments, in bytes.
	scanWindow = 256 << 10
)

// scanner iterates over the batches in a segment file. A returned batch is valid until the next
// call.
type scanner struct {
	file     io.ReaderAt
	pos, end int64 // the next batch is at pos; end is the exclusive limit
	next     int64 // the expected offset of the next batch, unless there is a gap
	epoch    int32 // of the previous batch
	pool     *sync.Pool
	window   *[]byte
	larger   []byte // for batches that don't fit in window; not pooled
	held     []byte // the buffered bytes, which start at position heldAt
	heldAt   int64
}

var (
	lookupWindows = sync.Pool{New: func() any { b := make([]byte, lookupWindow); return &b }}
	scanWindows   = sync.Pool{New: func() any { b := make([]byte, scanWindow); return &b }}
)

// lookupScanner returns a scanner for short distances; longScanner is for long ones. Both must be
// released.
func lookupScanner(file io.ReaderAt, pos, end int64) scanner {
	return scanner{file: file, pos: pos, end: end, pool: &lookupWindows, window: lookupWindows.Get().(*[]byte)}
}

func longScanner(file io.ReaderAt, pos, end int64) scanner {
	return scanner{file: file, pos: pos, end: end, pool: &scanWindows, window: scanWindows.Get().(*[]byte)}
}

func (s *scanner) release() {
	s.pool.Put(s.window)
	s.window, s.larger, s.held = nil, nil, nil
}

// header returns the batch at pos, of which only the header is valid. It returns io.EOF at the end,
// record.ErrTruncated if the batch extends past the end, and record.ErrCorrupt if there is no valid
// header.
func (s *scanner) header() (record.Batch, error) {
	if s.pos >= s.end {
		return nil, io.EOF
	}
	if s.end-s.pos < record.HeaderSize {
		return nil, fmt.Errorf("%w: %d bytes at %d", record.ErrTruncated, s.end-s.pos, s.pos)
	}
	b, err := s.bytes(record.HeaderSize)
	if err != nil {
		return nil, err
	}
	size, err := record.PeekSize(b)
	if err != nil {
		return nil, fmt.Errorf("%w: at %d", err, s.pos)
	}
	if int64(size) > s.end-s.pos {
		return nil, fmt.Errorf("%w: %d of %d bytes at %d", record.ErrTruncated, s.end-s.pos, size, s.pos)
	}
	return b, nil
}

// peek returns a copy of the header at a position, or nil if there is none. It leaves the
// scanner's window as it is.
func (s *scanner) peek(position int64) (record.Batch, error) {
	header := make(record.Batch, record.HeaderSize)
	if position+record.HeaderSize > s.end {
		return nil, nil
	}
	if at := position - s.heldAt; at >= 0 && at+record.HeaderSize <= int64(len(s.held)) {
		copy(header, s.held[at:])
	} else if n, err := s.file.ReadAt(header, position); n < len(header) && err != io.EOF {
		return nil, err
	}
	if _, err := record.PeekSize(header); err != nil {
		return nil, nil
	}
	return header, nil
}

// misplaced reports whether the base offset of batch, the one at pos, is certainly damaged: it does
// not continue the previous batch, although its neighbours leave no gap. endOffset is the offset
// after the file's last batch, or -1 if that is unknown.
func (s *scanner) misplaced(batch record.Batch, endOffset int64) (bool, error) {
	if batch.BaseOffset() == s.next {
		return false, nil
	}
	following, err := s.peek(s.pos + int64(batch.Size()))
	if following != nil {
		endOffset = following.BaseOffset()
	}
	return endOffset == s.next+int64(batch.LastOffsetDelta())+1, err
}

// fullBatch returns the batch at pos with its records. It returns the same errors as header.
func (s *scanner) fullBatch() (record.Batch, error) {
	header, err := s.header()
	if err != nil {
		return nil, err
	}
	return s.bytes(header.Size())
}

// Data that is written based on a read would make a transient read error permanent. So bytes that
// are or may be damaged are trusted only if a second read returns the same bytes.

// verified is like fullBatch, but also verifies the checksum. The checksum does not cover the base
// offset and leader epoch, which the leader assigns. If these don't continue the previous batch, or
// the batch is invalid, verified reads the bytes again to confirm them. Besides validation errors
// and those of header, it can return errUnstableReads.
func (s *scanner) verified() (record.Batch, error) {
	for range readingsMax {
		batch, err := s.checksummed()
		var doubtful []byte
		switch {
		case isRecordError(err):
			doubtful = s.rejectedBytes()
		case err != nil, batch.BaseOffset() == s.next && batch.PartitionLeaderEpoch() == s.epoch:
			return batch, err
		default:
			doubtful = batch[:uncoveredBytes]
		}
		same, readErr := s.confirmed(doubtful)
		if readErr != nil {
			return nil, readErr
		}
		if same {
			return batch, err
		}
		s.forget()
	}
	return nil, fmt.Errorf("%w: at %d", errUnstableReads, s.pos)
}

// errUnstableReads means that the content of the disk is unknown, because each read returns
// different bytes.
var errUnstableReads = errors.New("repeated reads of the disk return different bytes")

const (
	// uncoveredBytes is the size of the batch prefix, through the leader epoch, that the checksum
	// does not cover.
	uncoveredBytes = 16
	// readingsMax limits how often doubtful bytes are read. It is enough for a disk that gets every
	// other read wrong.
	readingsMax = 16
)

// rejectedBytes returns the buffered bytes at pos that failed validation. It is empty if the file
// is too short for a header.
func (s *scanner) rejectedBytes() []byte {
	held := s.held[min(s.pos-s.heldAt, int64(len(s.held))):]
	size, err := record.PeekSize(held)
	if err != nil {
		size = record.HeaderSize
	}
	return held[:min(size, len(held))]
}

// confirmed reports whether reading at pos again returns the same bytes.
func (s *scanner) confirmed(read []byte) (bool, error) {
	again := make([]byte, len(read))
	if n, err := s.file.ReadAt(again, s.pos); n < len(again) && err != io.EOF {
		return false, err
	}
	return bytes.Equal(again, read), nil
}

func (s *scanner) checksummed() (record.Batch, error) {
	batch, err := s.fullBatch()
	if err == nil {
		err = batch.Verify()
	}
	return batch, err
}

// checked is like verified, but also returns a batch that is damaged on disk, as long as its header
// is usable. Copying such a batch does not make it worse.
func (s *scanner) checked() (record.Batch, error) {
	batch, err := s.verified()
	if isRecordError(err) {
		return s.fullBatch()
	}
	return batch, err
}

// copyBatches copies the batches between the positions at and end, as checked returns them.
func copyBatches(to io.WriterAt, from io.ReaderAt, at, end int64) error {
	scan := longScanner(from, at, end)
	defer scan.release()
	buf := make([]byte, 0, scanWindow)
	for {
		batch, err := scan.checked()
		if err != nil && err != io.EOF {
			return err
		}
		if err == io.EOF || len(buf)+len(batch) > cap(buf) {
			if _, err := to.WriteAt(buf, at); err != nil {
				return err
			}
			at += int64(len(buf))
			buf = buf[:0]
		}
		if err == io.EOF {
			return nil
		}
		buf = append(buf, batch...)
		scan.skip(batch)
	}
}

// skip advances past batch, which must be the one last returned.
func (s *scanner) skip(batch record.Batch) {
	s.pos += int64(batch.Size())
	s.next, s.epoch = batch.NextOffset(), batch.PartitionLeaderEpoch()
}

// skipChecksummed is like skip, but fails if the batch does not match its CRC. It reads the batch in
// pieces, because a damaged length field can claim the rest of the segment.
func (s *scanner) skipChecksummed(header record.Batch) error {
	start, want := s.pos, header.CRC()
	s.skip(header)
	end, sum := s.pos, uint32(0)
	for s.pos = start + checksummedFrom; s.pos < end; {
		if _, err := s.bytes(1); err != nil {
			return err
		}
		piece := s.held[s.pos-s.heldAt : min(end-s.heldAt, int64(len(s.held)))]
		sum = crc32.Update(sum, castagnoli, piece)
		s.pos += int64(len(piece))
	}
	if sum != want {
		return fmt.Errorf("%w: CRC of %d bytes at %d", record.ErrCorrupt, end-start, start)
	}
	return nil
}

// forget drops the buffer, so that the next call reads from the file.
func (s *scanner) forget() { s.held = nil }

// bytes returns n bytes at pos, and reads them into the buffer if necessary. pos+n must not exceed
// end.
func (s *scanner) bytes(n int) (record.Batch, error) {
	if at := s.pos - s.heldAt; at >= 0 && at+int64(n) <= int64(len(s.held)) {
		return record.Batch(s.held[at : at+int64(n)]), nil
	}
	window := *s.window
	if n > len(window) {
		if n > len(s.larger) {
			s.larger = make([]byte, n)
		}
		window = s.larger
	}
	want := int(min(int64(len(window)), s.end-s.pos))
	got, err := s.file.ReadAt(window[:want], s.pos)
	s.held, s.heldAt = window[:got], s.pos
	if got < n {
		if err == nil || err == io.EOF {
			return nil, fmt.Errorf("%w: %d of %d bytes at %d", record.ErrTruncated, got, n, s.pos)
		}
		return nil, err
	}
	return record.Batch(s.held[:n]), nil
}
