package commitlog

import (
	"errors"
	"fmt"
	"io"

	"odradek/broker/env"
	"odradek/broker/record"
)

// Slice is a range of one segment's file that contains complete batches. Its bytes don't change,
// whatever is truncated or deleted, until Release. Release must be called once for every Slice,
// also for an empty one.
type Slice struct {
	file     *sharedFile // nil when empty; borrowed
	open     env.File    // the borrowed file
	position int64
	length   int
	next     int64
	log      *Log // nil when empty
	sparse   bool // compaction may have removed records from the segment
}

// Len returns the size of the slice in bytes.
func (s Slice) Len() int { return s.length }

// NextOffset returns the offset after the slice's last batch, or the requested offset if the slice
// is empty.
func (s Slice) NextOffset() int64 { return s.next }

// ReadInto reads the entire slice into buf, which must have at least Len bytes.
func (s Slice) ReadInto(buf []byte) error {
	if s.length == 0 {
		return nil
	}
	n, err := s.open.ReadAt(buf[:s.length], s.position)
	if n == s.length {
		return nil
	}
	if err == nil {
		err = io.ErrUnexpectedEOF
	}
	err = fmt.Errorf("read %d bytes at %d: %w", s.length, s.position, err)
	s.log.readFailed(err)
	return err
}

// MayHaveEmptyBatches reports whether compaction may have left batches without records in the slice.
func (s Slice) MayHaveEmptyBatches() bool { return s.sparse }

// EachHeader calls visit with the header of each batch, which is valid until visit returns. The
// error is the disk's, or one of package record.
func (s Slice) EachHeader(visit func(header record.Batch)) error {
	scan := lookupScanner(s.open, s.position, s.position+int64(s.length))
	defer scan.release()
	for scan.pos < scan.end {
		header, err := scan.header()
		if err != nil {
			return err
		}
		visit(header)
		scan.skip(header)
	}
	return nil
}

// Part returns the bytes [from, to) of a slice that is not empty. The part must be released
// separately, and has the NextOffset of the original slice.
func (s Slice) Part(from, to int) Slice {
	s.file.pin()
	_, _ = s.file.borrow() // This can't fail, because s keeps the file open.
	s.position, s.length = s.position+int64(from), to-from
	s.file.addSlice(s.end())
	return s
}

func (s Slice) end() boundary { return boundary{s.next, s.position + int64(s.length)} }

// verifyPiece is the read size of Verify, in bytes.
const verifyPiece = 64 << 10

// Verify is called after sending the slice from its File has failed. It reads the slice to find out
// whether the file was the cause, and if so calls Options.OnReadError.
func (s Slice) Verify() {
	buf := make([]byte, min(s.length, verifyPiece))
	for done := 0; done < s.length; done += len(buf) {
		piece := buf[:min(len(buf), s.length-done)]
		if n, err := s.open.ReadAt(piece, s.position+int64(done)); n < len(piece) {
			s.log.readFailed(fmt.Errorf("read %d bytes at %d: %w", len(piece), s.position+int64(done), errors.Join(err, io.ErrUnexpectedEOF)))
			return
		}
	}
}

func (l *Log) readFailed(err error) {
	if l.onReadError != nil {
		l.onReadError(l, err)
	}
}

// File returns the file that holds the slice, for env.Sender, or nil if the slice is empty. Only
// the slice's range may be read.
func (s Slice) File() env.File {
	return s.open
}

// Position returns the byte position of the slice in File.
func (s Slice) Position() int64 { return s.position }

// Release lets the log close the file. Don't use the slice or its File afterwards.
func (s Slice) Release() {
	if s.file != nil {
		s.file.removeSlice(s.end())
		s.file.giveBack()
		s.file.release()
	}
}
