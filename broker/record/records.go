package record

import (
	"encoding/binary"
	"fmt"
	"iter"
	"slices"
)

// Record is one record. Key, Value and Headers alias the batch or its decompressed body.
type Record struct {
	Offset     int64
	Timestamp  int64 // Unix milliseconds
	Attributes int8  // unused by Kafka so far
	Key        []byte
	Value      []byte // nil deletes the key in a compacted topic
	Headers    []Header

	// encodedHeaders replaces Headers in the records that Skim yields. It starts with their number.
	encodedHeaders []byte
}

// LastHeader returns the value of the last header with the given key.
func (r Record) LastHeader(key string) (value []byte, found bool) {
	for _, h := range r.Headers {
		if h.Key == key {
			value, found = h.Value, true
		}
	}
	if r.encodedHeaders != nil {
		d := decoder{buf: r.encodedHeaders}
		for range d.headerCount() {
			if k, v := d.header(); string(k) == key {
				value, found = v, true
			}
		}
	}
	return value, found
}

// WithHeaders returns the record with further headers at the end, which replace those with the same
// keys. Like Skim, it leaves the headers encoded.
func (r Record) WithHeaders(added []Header) Record {
	d := decoder{buf: appendHeaders(nil, &r)}
	encoded, count := d.buf[:0], len(added) // filtered in place
	for range d.headerCount() {
		rest := d.buf
		key, _ := d.header()
		if !slices.ContainsFunc(added, func(h Header) bool { return h.Key == string(key) }) {
			encoded = append(encoded, rest[:len(rest)-len(d.buf)]...)
			count++
		}
	}
	for _, h := range added {
		encoded = appendHeader(encoded, h)
	}
	r.Headers, r.encodedHeaders = nil, slices.Insert(encoded, 0, binary.AppendVarint(nil, int64(count))...)
	return r
}

// Header is a record's header. Keys may repeat.
type Header struct {
	Key   string
	Value []byte
}

// Records yields the records in order, decompressed into at most limit bytes if necessary.
// Iteration stops at the first error (ErrCorrupt, ErrTooLarge or ErrUnsupportedCodec). The batch
// must have passed Verify.
//
// Decoded headers need up to 20 times their encoded size. Use Skim for a client's batch.
func (b Batch) Records(limit int) iter.Seq2[Record, error] { return b.records(limit, false) }

// RecordsIn is like Records, but decodes the result of Body.
func (b Batch) RecordsIn(body []byte) iter.Seq2[Record, error] { return b.recordsIn(body, false) }

// Skim is like Records, but leaves the headers encoded, and so allocates nothing per record.
// Record.Headers is nil, but Record.LastHeader finds the headers and a Builder copies them.
func (b Batch) Skim(limit int) iter.Seq2[Record, error] { return b.records(limit, true) }

// SkimIn is like Skim, but decodes the result of Body.
func (b Batch) SkimIn(body []byte) iter.Seq2[Record, error] { return b.recordsIn(body, true) }

func (b Batch) records(limit int, skim bool) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		body, err := b.Body(limit)
		if err != nil {
			yield(Record{}, err)
			return
		}
		b.recordsIn(body, skim)(yield)
	}
}

func (b Batch) recordsIn(body []byte, skim bool) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		d := decoder{buf: body}
		for range b.NumRecords() {
			r := d.record(b, skim)
			if d.err != nil {
				yield(Record{}, d.err)
				return
			}
			if !yield(r, nil) {
				return
			}
		}
		if len(d.buf) > 0 {
			yield(Record{}, fmt.Errorf("%w: %d bytes after the last record", ErrCorrupt, len(d.buf)))
		}
	}
}

// decoder reads fields from buf. After the first error, every field reads as zero.
type decoder struct {
	buf []byte
	err error
}

func (d *decoder) fail(what string) {
	if d.err == nil {
		d.err = fmt.Errorf("%w: %s", ErrCorrupt, what)
	}
	d.buf = nil
}

func (d *decoder) varint(what string) int64 {
	value, n := binary.Varint(d.buf)
	if n <= 0 {
		d.fail(what)
		return 0
	}
	d.buf = d.buf[n:]
	return value
}

// bytes reads a length and that many bytes; -1 is nil.
func (d *decoder) bytes(what string) []byte {
	n := d.varint(what)
	if d.err != nil || n == -1 {
		return nil
	}
	if n < 0 || n > int64(len(d.buf)) {
		d.fail(what)
		return nil
	}
	field := d.buf[:n:n]
	d.buf = d.buf[n:]
	return field
}

func (d *decoder) record(b Batch, skim bool) Record {
	size := d.varint("record length")
	if d.err == nil && (size < minRecordSize-1 || size > int64(len(d.buf))) {
		d.fail("record length")
	}
	if d.err != nil {
		return Record{}
	}
	inner := decoder{buf: d.buf[:size:size]}
	d.buf = d.buf[size:]

	r := Record{Attributes: int8(inner.buf[0])}
	inner.buf = inner.buf[1:]
	s := inner.stamp(b)
	r.Offset, r.Timestamp = s.Offset, s.Timestamp
	r.Key = inner.bytes("key")
	r.Value = inner.bytes("value")
	if skim {
		r.encodedHeaders = inner.buf
		for range inner.headerCount() {
			inner.header()
		}
	} else {
		r.Headers = inner.headers()
	}
	if inner.err == nil && len(inner.buf) > 0 {
		inner.fail("bytes after the last header")
	}
	d.err = inner.err
	return r
}

// stamp reads the timestamp and offset deltas that follow a record's attributes.
func (d *decoder) stamp(b Batch) Stamp {
	s := Stamp{Timestamp: b.BaseTimestamp() + d.varint("timestamp delta")}
	if b.TimestampType() == LogAppendTime {
		s.Timestamp = b.MaxTimestamp()
	}
	delta := d.varint("offset delta")
	if delta < 0 || delta > int64(b.LastOffsetDelta()) {
		d.fail("offset delta")
	}
	s.Offset = b.BaseOffset() + delta
	return s
}

func (d *decoder) headerCount() int64 {
	count := d.varint("number of headers")
	// A header has at least two bytes.
	if count < 0 || count > int64(len(d.buf)/2) {
		d.fail("number of headers")
		return 0
	}
	return count
}

func (d *decoder) header() (key, value []byte) {
	if key = d.bytes("header key"); key == nil {
		d.fail("null header key")
	}
	return key, d.bytes("header value")
}

func (d *decoder) headers() []Header {
	count := d.headerCount()
	if count == 0 {
		return nil
	}
	headers := make([]Header, 0, count)
	for range count {
		key, value := d.header()
		headers = append(headers, Header{Key: string(key), Value: value})
	}
	if d.err != nil {
		return nil
	}
	return headers
}
