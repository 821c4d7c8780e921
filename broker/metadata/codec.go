package metadata

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
)

// The encoding of a batch:
//
//	format      byte     1
//	baseVersion uvarint
//	count       uvarint  number of records
//	records:
//	  kind      uvarint  record type
//	  version   uvarint  layout version
//	  length    uvarint  of the body
//	  body               the record's fields in the order of its struct
//
// Integers are zig-zag varints, and counts and lengths are uvarints. Strings and lists are a count
// followed by their elements. A UUID is 16 bytes, a float is 8 bytes of IEEE 754, and a bool is one
// byte, 0 or 1.
//
// Decoding is strict: an unknown format, kind or version, and missing or trailing bytes, are
// errors. A node that skipped what it doesn't understand would have a different image than its
// peers.
//
// A snapshot is a batch with format 2 that holds the records to rebuild an image from NewImage. Its
// baseVersion is the image's version.
const (
	formatBatch    = 1
	formatSnapshot = 2
)

// GroupIDBytesMax limits the ID of a group that gets new state or settings. Records repeat it for
// every partition or key, whereas a request has it only once.
const GroupIDBytesMax = 512

// Decoding limits, which guard against corrupt or malicious input.
const (
	// MaxBatchBytes limits an encoded batch. It is enough for a million partitions with three
	// replicas each. Snapshots have no limit: a node must be able to read whatever the batches built.
	MaxBatchBytes = 128 << 20
	// maxString bounds names, addresses and config values.
	maxString = 1 << 20
	// maxReplicas bounds the replicas of one partition.
	maxReplicas = 1 << 10
	// maxFeatures bounds the features that a node registers with.
	maxFeatures = 1 << 8
)

var (
	// ErrCorrupt means that the input is not a valid batch: it is truncated, has trailing bytes, or
	// exceeds a limit.
	ErrCorrupt = errors.New("metadata: corrupt batch")
	// ErrUnknown means that the input was written by a newer release: its format, a record kind or
	// a record version is unknown.
	ErrUnknown = errors.New("metadata: written by an unknown version")
)

// AppendBatch appends the encoding of a batch to b.
func AppendBatch(b []byte, batch Batch) []byte { return appendRecords(b, formatBatch, batch) }

// CheckEncoded returns an error if nodes could not decode an encoded batch. A batch can exceed the
// decoder's limits because some of its strings come from clients.
func CheckEncoded(b []byte) error {
	if len(b) <= maxString {
		return nil // no string in it can exceed the limit
	}
	_, err := DecodeBatch(b)
	return err
}

// DecodeBatch decodes a batch that occupies all of b. It returns ErrCorrupt or ErrUnknown.
func DecodeBatch(b []byte) (Batch, error) { return decodeRecords(b, formatBatch) }

func appendRecords(b []byte, format byte, batch Batch) []byte {
	b = append(b, format)
	b = binary.AppendUvarint(b, batch.BaseVersion)
	b = binary.AppendUvarint(b, uint64(len(batch.Records)))
	var body []byte
	for _, record := range batch.Records {
		body = record.appendTo(body[:0])
		b = binary.AppendUvarint(b, uint64(record.kind()))
		b = binary.AppendUvarint(b, layouts[record.kind()])
		b = binary.AppendUvarint(b, uint64(len(body)))
		b = append(b, body...)
	}
	return b
}

func decodeRecords(b []byte, format byte) (Batch, error) {
	if format == formatBatch && len(b) > MaxBatchBytes {
		return Batch{}, fmt.Errorf("%w: %d bytes", ErrCorrupt, len(b))
	}
	if len(b) > 0 && b[0] != format {
		return Batch{}, fmt.Errorf("%w: format %d, want %d", ErrUnknown, b[0], format)
	}
	r := reader{b: b}
	r.take(1)
	batch := Batch{BaseVersion: r.uvarint()}
	count := r.count(3, MaxBatchBytes) // the smallest record takes three bytes
	for range count {
		record, err := decodeRecord(&r)
		if err != nil {
			return Batch{}, err
		}
		batch.Records = append(batch.Records, record)
	}
	return batch, r.end()
}

func decodeRecord(r *reader) (Record, error) {
	k, version := kind(r.uvarint()), r.uvarint()
	body := reader{b: r.take(r.count(1, MaxBatchBytes)), version: version}
	if r.bad {
		return nil, r.end()
	}
	decode := decoders[k]
	if decode == nil || version > layouts[k] {
		return nil, fmt.Errorf("%w: record kind %d version %d", ErrUnknown, k, version)
	}
	record := decode(&body)
	if err := body.end(); err != nil {
		return nil, fmt.Errorf("record kind %d: %w", k, err)
	}
	return record, nil
}

// reader decodes fields. After the first failure, all reads return zero values, and end reports the
// error.
type reader struct {
	b       []byte
	version uint64 // the record's layout version
	bad     bool
}

func (r *reader) end() error {
	if r.bad {
		return fmt.Errorf("%w: truncated input or value out of range", ErrCorrupt)
	}
	if len(r.b) > 0 {
		return fmt.Errorf("%w: %d trailing bytes", ErrCorrupt, len(r.b))
	}
	return nil
}

func (r *reader) take(n int) []byte {
	if r.bad || n > len(r.b) {
		r.bad = true
		return nil
	}
	taken := r.b[:n]
	r.b = r.b[n:]
	return taken
}

func (r *reader) uvarint() uint64 {
	v, n := binary.Uvarint(r.b)
	if r.bad || n <= 0 {
		r.bad = true
		return 0
	}
	r.b = r.b[n:]
	return v
}

func (r *reader) varint() int64 {
	v, n := binary.Varint(r.b)
	if r.bad || n <= 0 {
		r.bad = true
		return 0
	}
	r.b = r.b[n:]
	return v
}

// int32 reads a varint, and fails if it is out of range.
func (r *reader) int32() int32 {
	v := r.varint()
	if v != int64(int32(v)) {
		r.bad = true
		return 0
	}
	return int32(v)
}

// int8 and int16 read a varint, and fail if it is out of range.
func (r *reader) int8() int8 {
	v := r.varint()
	if v != int64(int8(v)) {
		r.bad = true
		return 0
	}
	return int8(v)
}

func (r *reader) int16() int16 {
	v := r.varint()
	if v != int64(int16(v)) {
		r.bad = true
		return 0
	}
	return int16(v)
}

// float64 reads a big-endian IEEE 754 number.
func (r *reader) float64() float64 {
	b := r.take(8)
	if r.bad {
		return 0
	}
	v := math.Float64frombits(binary.BigEndian.Uint64(b))
	r.bad = r.bad || math.IsNaN(v) // no request can set NaN
	return v
}

// bytes returns a copy of a byte string, or nil if it is empty.
func (r *reader) bytes() []byte {
	b := r.take(r.count(1, maxString))
	if len(b) == 0 {
		return nil
	}
	return slices.Clone(b)
}

// count reads the length of a list whose elements take at least size bytes each. It fails if the
// length exceeds limit, or the elements can't fit into the remaining input.
func (r *reader) count(size, limit int) int {
	v := r.uvarint()
	if r.bad || v > uint64(len(r.b)/size) || v > uint64(limit) {
		r.bad = true
		return 0
	}
	return int(v)
}

func (r *reader) string() string { return string(r.take(r.count(1, maxString))) }

func (r *reader) bool() bool {
	b := r.take(1)
	if r.bad || b[0] > 1 {
		r.bad = true
		return false
	}
	return b[0] == 1
}

func (r *reader) uuid() (id UUID) {
	copy(id[:], r.take(len(id)))
	return id
}

func (r *reader) int32s() []int32 {
	n := r.count(1, maxReplicas)
	if n == 0 {
		return nil
	}
	list := make([]int32, n)
	for i := range list {
		list[i] = r.int32()
	}
	return list
}

func appendString(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

func appendBool(b []byte, v bool) []byte {
	if v {
		return append(b, 1)
	}
	return append(b, 0)
}

func appendInt32s(b []byte, list []int32) []byte {
	b = binary.AppendUvarint(b, uint64(len(list)))
	for _, v := range list {
		b = binary.AppendVarint(b, int64(v))
	}
	return b
}
