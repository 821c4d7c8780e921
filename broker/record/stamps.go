package record

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"iter"
)

// Stamp is the offset and timestamp of a record.
type Stamp struct{ Offset, Timestamp int64 }

// stampBytesMax is the most bytes that precede a record's key: the attributes and two varints.
const stampBytesMax = 1 + 10 + 10

// Stamps yields the offsets and timestamps of the records in order. It streams the records, except
// for snappy and for zstd with a window above 8 MiB. limit and the errors are as for Records.
// The batch must have passed Verify.
func (b Batch) Stamps(limit int) iter.Seq2[Stamp, error] {
	return func(yield func(Stamp, error) bool) {
		body, done, err := decompressor(b.Codec(), b[HeaderSize:], limit)
		if err != nil {
			yield(Stamp{}, err)
			return
		}
		defer done()
		records := bufio.NewReader(&limitedReader{src: body, codec: b.Codec(), limit: limit, left: limit})
		for range b.NumRecords() {
			stamp, err := b.nextStamp(records)
			if !yield(stamp, err) || err != nil {
				return
			}
		}
		if _, err := records.ReadByte(); err != io.EOF {
			yield(Stamp{}, unexpectedEnd(err, "bytes after the last record"))
		}
	}
}

// nextStamp reads one record.
func (b Batch) nextStamp(records *bufio.Reader) (Stamp, error) {
	size, err := readVarint(records)
	if err != nil {
		return Stamp{}, err
	}
	if size < minRecordSize-1 || size > int64(^uint32(0)>>1) {
		return Stamp{}, fmt.Errorf("%w: record length", ErrCorrupt)
	}
	front, err := records.Peek(int(min(size, stampBytesMax)))
	if err != nil {
		return Stamp{}, unexpectedEnd(err, "record")
	}
	d := decoder{buf: front[1:]}
	s := d.stamp(b)
	if d.err != nil {
		return Stamp{}, d.err
	}
	if _, err := records.Discard(int(size)); err != nil {
		return Stamp{}, unexpectedEnd(err, "record")
	}
	return s, nil
}

func readVarint(r io.ByteReader) (int64, error) {
	var value uint64
	for shift := 0; shift < 64; shift += 7 {
		next, err := r.ReadByte()
		if err != nil {
			return 0, unexpectedEnd(err, "record length")
		}
		value |= uint64(next&0x7f) << shift
		if next < 0x80 {
			return int64(value>>1) ^ -int64(value&1), nil
		}
	}
	return 0, fmt.Errorf("%w: record length", ErrCorrupt)
}

// unexpectedEnd converts the result of a read that found the end of the records in the wrong place.
// It returns ErrCorrupt if err is io.EOF (the data ended too early) or nil (the data continued
// where it should have ended). It returns other errors unchanged.
func unexpectedEnd(err error, what string) error {
	if err == nil || errors.Is(err, io.EOF) {
		return fmt.Errorf("%w: %s", ErrCorrupt, what)
	}
	return err
}

// limitedReader fails with ErrTooLarge after limit bytes, and wraps codec errors in ErrCorrupt.
type limitedReader struct {
	src         io.Reader
	codec       Codec
	limit, left int
}

// Read implements io.Reader.
func (r *limitedReader) Read(p []byte) (int, error) {
	n, err := r.src.Read(p[:min(len(p), r.left+1)])
	if r.left -= n; r.left < 0 {
		return 0, tooLarge(r.codec, r.limit)
	}
	if err != nil && err != io.EOF {
		err = corrupt(r.codec, err)
	}
	return n, err
}
