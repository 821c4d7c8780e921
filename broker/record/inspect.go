package record

import (
	"encoding/binary"
	"fmt"
	"io"
	"math"
)

// Contents summarizes the records of a batch. The timestamps are those stored in the records, in
// Unix milliseconds, regardless of the header's timestamp type.
type Contents struct {
	MaxTimestamp int64 // at least NoTimestamp
	MinTimestamp int64 // ignores NoTimestamp; math.MaxInt64 if no record has a timestamp
	Keyless      bool  // at least one record has no key
	Consecutive  bool  // the offset deltas are 0, 1, 2 and so on
}

// Inspect scans the records of a producer's batch and verifies that consumers can read them: the
// count matches the header, every record is well-formed, and there are no trailing bytes.
// Compressed records are decompressed incrementally, up to limit bytes in total. It does not
// allocate per record.
//
// It returns ErrInvalid if a compressed record declares a length above recordMax, before it buffers
// that record. The other errors are ErrCorrupt, ErrTooLarge and ErrUnsupportedCodec. The batch must
// have passed Validate.
func (b Batch) Inspect(limit int, recordMax int64) (Contents, error) {
	if b.Codec() == None {
		return b.InspectIn(b[HeaderSize:])
	}
	s := b.newInspection(limit)
	s.recordMax = recordMax
	err := s.scanCompressed(b.Codec(), b[HeaderSize:])
	return s.contents(), err
}

// InspectIn is like Inspect, but scans the result of Body.
func (b Batch) InspectIn(body []byte) (Contents, error) {
	s := b.newInspection(math.MaxInt) // already in memory, so no limit
	err := s.scanAll(body)
	return s.contents(), err
}

func (b Batch) newInspection(limit int) inspection {
	return inspection{base: b.BaseTimestamp(), count: int64(b.NumRecords()), limit: limit, recordMax: math.MaxInt32, min: math.MaxInt64, max: NoTimestamp}
}

// inspection is the state of a scan by Inspect.
type inspection struct {
	base           int64 // base timestamp
	seen           int64 // records so far
	count          int64 // Invariant: seen <= count
	limit          int   // maximum size of all records, in bytes
	recordMax      int64 // maximum length of one record, in bytes
	min, max       int64
	offsetMismatch int64 // nonzero if any offset delta differed from its record's index
	keyless        bool
}

func (s *inspection) contents() Contents {
	return Contents{MaxTimestamp: s.max, MinTimestamp: s.min, Keyless: s.keyless, Consecutive: s.offsetMismatch == 0}
}

// scanAll scans a buffer that holds all records.
func (s *inspection) scanAll(records []byte) error {
	n, err := s.scan(records)
	if err != nil {
		return err
	}
	return s.end(len(records) - n)
}

// end checks that no records are missing and no bytes are left over.
func (s *inspection) end(left int) error {
	switch {
	case s.seen < s.count:
		return fmt.Errorf("%w: found %d records, but the header declares %d", ErrCorrupt, s.seen, s.count)
	case left > 0:
		return fmt.Errorf("%w: %d bytes after the last record", ErrCorrupt, left)
	}
	return nil
}

// scanCompressed decompresses src piece by piece into a bounded buffer, and scans the records in
// each piece.
func (s *inspection) scanCompressed(codec Codec, src []byte) error {
	w := newWindow(s.limit)
	defer w.release()
	from, done, err := unpack(codec, src, w)
	if err != nil {
		return err
	}
	defer done()
	for {
		last := from.next(w)
		if last != nil && last != io.EOF {
			return last
		}
		n, err := s.scan(w.data)
		if err != nil {
			return err
		}
		w.drop(n)
		if last != nil || s.seen == s.count && len(w.data) > 0 {
			return s.end(len(w.data))
		}
	}
}

// scan scans the complete records at the start of buf, and returns their total size.
func (s *inspection) scan(buf []byte) (taken int, err error) {
	taken = s.scanFast(buf)
	for s.seen < s.count {
		length, at := varint(buf, taken)
		if length > s.recordMax {
			return taken, fmt.Errorf("%w: record %d has %d bytes, but max.decompressed.message.bytes is %d", ErrInvalid, s.seen, length, s.recordMax)
		}
		if length < minRecordSize-1 || length > int64(len(buf)-at) {
			return taken, s.partial(buf[taken:], length, at)
		}
		end := at + int(length)
		record := buf[:end]
		delta, at := varlong(record, at+1) // skips the unused attributes byte
		offset, at := varint(record, at)
		key, at := varint(record, at)
		at = skipField(at, key)
		value, at := varint(record, at)
		at = skipField(at, value)
		headers, at := varint(record, at)
		if headers != 0 {
			at = skipHeaders(record, at, headers)
		}
		if at != end {
			return taken, s.corrupt()
		}
		timestamp := s.base + delta
		s.max = max(s.max, timestamp)
		if timestamp != NoTimestamp {
			s.min = min(s.min, timestamp)
		}
		s.offsetMismatch |= offset ^ s.seen
		s.keyless = s.keyless || key < 0
		s.seen++
		taken = end + s.scanFast(buf[end:])
	}
	return taken, nil
}

// scanFast is the fast path of scan. It handles typical records, which have short varints and no
// headers, and stops at the first record that is not typical. It returns the number of bytes
// scanned.
//
// It is three times as fast as scan for two reasons. The CPU almost always predicts its branches on
// varint length, and it compares values in their zigzag encoding (2n for n >= 0) without decoding
// them where possible.
func (s *inspection) scanFast(buf []byte) (taken int) {
	if s.base < smallMax {
		return 0 // base plus a delta could be NoTimestamp, which only scan handles
	}
	if s.recordMax < smallMax {
		return 0 // a typical record could exceed the limit, which only scan checks
	}
	seen, keyless, low, high := s.seen, s.keyless, int64(math.MaxInt64), int64(math.MinInt64)
	for seen < s.count && len(buf)-taken > 8 {
		// Load the length, the attributes, the timestamp delta, and an offset delta of up to three
		// bytes.
		front := binary.LittleEndian.Uint64(buf[taken:])
		length, at := front&0x7f, taken+1
		if front&0x80 != 0 {
			length, at = length|front>>1&0x3f80, at+1
			if front&0x8000 != 0 {
				break
			}
			front >>= 8
		}
		end := at + int(length>>1)
		front >>= 16
		at++
		delta := front & 0x7f
		if front&0x80 != 0 {
			delta, at = delta|front>>1&0x3f80, at+1
			if front&0x8000 != 0 {
				break
			}
			front >>= 8
		}
		front >>= 8
		at++
		offset := front & 0x7f
		if front&0x80 != 0 {
			offset, at = offset|front>>1&0x3f80, at+1
			if front&0x8000 != 0 {
				offset, at = offset|front>>2&0x1fc000, at+1
				if front&0x800000 != 0 {
					break
				}
			}
		}
		at++
		if offset != uint64(2*seen) || length&1 != 0 || end > len(buf) || at+4 > end {
			break
		}
		key := uint(buf[at])
		at++
		if key == 1 {
			keyless = true
		} else {
			if key&0x81 != 0 {
				break
			}
			at += int(key >> 1)
			if at+3 > end {
				break
			}
		}
		value := uint(buf[at])
		at++
		if value&0x80 != 0 {
			value = value&0x7f | uint(buf[at])<<7
			at++
		}
		if value&1 != 0 || value >= smallMax || at+int(value>>1) != end-1 || buf[end-1] != 0 {
			break
		}
		signed := int64(delta>>1) ^ -int64(delta&1)
		low, high = min(low, signed), max(high, signed)
		seen++
		taken = end
	}
	if taken > 0 {
		s.seen, s.keyless, s.min, s.max = seen, keyless, min(s.min, s.base+low), max(s.max, s.base+high)
	}
	return taken
}

// smallMax is greater than any value that a two-byte varint can hold.
const smallMax = 1 << 14

// partial handles a buf that does not start with a complete record. It returns nil if more input
// could complete the record, and otherwise an error.
func (s *inspection) partial(buf []byte, length int64, at int) error {
	switch {
	case at == invalidPos && len(buf) < varintMax:
		return nil
	case at == invalidPos || length < minRecordSize-1:
		return s.corrupt()
	case length > int64(s.limit):
		return fmt.Errorf("%w: a record of %d bytes, more than %d", ErrTooLarge, length, s.limit)
	}
	return nil
}

func (s *inspection) corrupt() error {
	return fmt.Errorf("%w: record %d of %d is malformed", ErrCorrupt, s.seen, s.count)
}

// invalidPos is the position that the parsing functions return for malformed input. It lies past
// the end of every record. It is also small enough that adding a few field lengths, or invalidPos
// itself, does not overflow.
const invalidPos = math.MaxInt / 16

// skipField returns the position after a key or value of size bytes that starts at at. Size -1
// means null.
func skipField(at int, size int64) int {
	if size < 0 {
		if size < -1 {
			return invalidPos
		}
		return at
	}
	return at + int(size)
}

// skipHeaders returns the position after a record's headers.
func skipHeaders(record []byte, at int, count int64) int {
	// A header has at least two bytes.
	if count < 0 || count > int64(len(record)-at)/2 {
		return invalidPos
	}
	for range count {
		var size int64
		if size, at = varint(record, at); size < 0 {
			return invalidPos // a header's key is never null
		}
		at = skipField(at, size)
		size, at = varint(record, at)
		at = skipField(at, size)
	}
	return at
}

const (
	// varintMax and varlongMax are the most bytes that Kafka's clients read for a 32-bit and a
	// 64-bit varint.
	varintMax  = 5
	varlongMax = 10
)

// varint reads a 32-bit varint and returns the position after it, or invalidPos if it is malformed.
func varint(buf []byte, at int) (value int64, next int) {
	if at < len(buf) && buf[at] < 0x80 {
		return int64(buf[at]>>1) ^ -int64(buf[at]&1), at + 1
	}
	return longVarint(buf, at)
}

func longVarint(buf []byte, at int) (value int64, next int) {
	if value, next = readZigzag(buf, at, varintMax); value != int64(int32(value)) {
		return 0, invalidPos
	}
	return value, next
}

// varlong is like varint for 64 bits.
func varlong(buf []byte, at int) (value int64, next int) {
	if at < len(buf) && buf[at] < 0x80 {
		return int64(buf[at]>>1) ^ -int64(buf[at]&1), at + 1
	}
	return readZigzag(buf, at, varlongMax)
}

func readZigzag(buf []byte, at, maxBytes int) (value int64, next int) {
	var bits uint64
	for shift := 0; at < len(buf) && maxBytes > 0; shift += 7 {
		b := buf[at]
		bits |= uint64(b&0x7f) << shift
		at++
		if b < 0x80 {
			return int64(bits>>1) ^ -int64(bits&1), at
		}
		maxBytes--
	}
	return 0, invalidPos
}
