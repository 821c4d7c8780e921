package record

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
)

// Builder builds a batch. Create one with NewBuilder, set its fields, Append records, and call
// Build. It can then be reused for another batch with the same fields.
type Builder struct {
	BaseOffset           int64
	PartitionLeaderEpoch int32
	Codec                Codec
	Xerial               bool // frame snappy as snappy-java does
	TimestampType        TimestampType
	Transactional        bool
	Control              bool
	ProducerID           int64
	ProducerEpoch        int16
	BaseSequence         int32

	body             []byte
	scratch          []byte
	count            int32
	lastDelta        int32
	baseTimestamp    int64
	maxTimestamp     int64
	hasBaseTimestamp bool // baseTimestamp is preset rather than taken from the first record
	horizon          bool // baseTimestamp is a delete horizon
}

// NewBuilder returns a Builder for uncompressed batches at offset 0, without a leader epoch or
// producer ID.
func NewBuilder() *Builder {
	return &Builder{
		PartitionLeaderEpoch: -1,
		ProducerID:           NoProducerID,
		ProducerEpoch:        NoProducerEpoch,
		BaseSequence:         NoSequence,
	}
}

// Append adds a record at the next offset. It ignores r.Offset.
func (b *Builder) Append(r Record) {
	delta := int32(0)
	if b.count > 0 {
		delta = b.lastDelta + 1
	}
	b.append(r, delta)
}

// AppendAt adds a record at r.Offset, which allows the gaps that compaction leaves. Offsets must
// increase.
func (b *Builder) AppendAt(r Record) {
	delta := r.Offset - b.BaseOffset
	if delta < 0 || delta > math.MaxInt32 || b.count > 0 && delta <= int64(b.lastDelta) {
		panic(fmt.Sprintf("record: offset %d is out of order or out of range for a batch at %d", r.Offset, b.BaseOffset))
	}
	b.append(r, int32(delta))
}

func (b *Builder) append(r Record, delta int32) {
	if b.count == 0 {
		b.maxTimestamp = r.Timestamp
		if !b.hasBaseTimestamp {
			b.baseTimestamp = r.Timestamp
		}
	}
	b.maxTimestamp = max(b.maxTimestamp, r.Timestamp)
	b.lastDelta = delta
	b.count++

	s := append(b.scratch[:0], byte(r.Attributes))
	s = binary.AppendVarint(s, r.Timestamp-b.baseTimestamp)
	s = binary.AppendVarint(s, int64(delta))
	s = appendBytes(s, r.Key)
	s = appendBytes(s, r.Value)
	s = appendHeaders(s, &r)
	b.scratch = s
	b.body = binary.AppendVarint(b.body, int64(len(s)))
	b.body = append(b.body, s...)
}

func appendHeaders(dst []byte, r *Record) []byte {
	if r.encodedHeaders != nil {
		return append(dst, r.encodedHeaders...)
	}
	dst = binary.AppendVarint(dst, int64(len(r.Headers)))
	for _, h := range r.Headers {
		dst = appendHeader(dst, h)
	}
	return dst
}

func appendHeader(dst []byte, h Header) []byte {
	dst = binary.AppendVarint(dst, int64(len(h.Key)))
	return appendBytes(append(dst, h.Key...), h.Value)
}

func appendBytes(dst, field []byte) []byte {
	if field == nil {
		return binary.AppendVarint(dst, -1)
	}
	dst = binary.AppendVarint(dst, int64(len(field)))
	return append(dst, field...)
}

// Len returns the number of appended records.
func (b *Builder) Len() int { return int(b.count) }

// Size returns the size that the batch would have without compression, in bytes.
func (b *Builder) Size() int { return HeaderSize + len(b.body) }

// Build returns the batch in a new buffer and resets the builder. It fails if there are no records.
func (b *Builder) Build() (Batch, error) {
	if b.count == 0 {
		return nil, errors.New("record: cannot build an empty batch")
	}
	out := make([]byte, HeaderSize, HeaderSize+len(b.body))
	var err error
	if b.Codec == Snappy && b.Xerial {
		out = CompressXerial(out, b.body)
	} else if out, err = Compress(b.Codec, out, b.body); err != nil {
		return nil, err
	}
	if len(out)-LogOverhead > math.MaxInt32 {
		return nil, fmt.Errorf("%w: a batch of %d bytes", ErrTooLarge, len(out))
	}
	batch := Batch(out)
	b.header(batch)
	b.body, b.count, b.lastDelta = b.body[:0], 0, 0
	return batch, nil
}

func (b *Builder) header(batch Batch) {
	put := binary.BigEndian
	batch.SetBaseOffset(b.BaseOffset)
	put.PutUint32(batch[lengthAt:], uint32(len(batch)-LogOverhead))
	batch.SetPartitionLeaderEpoch(b.PartitionLeaderEpoch)
	batch[magicAt] = Magic
	put.PutUint16(batch[attributesAt:], uint16(b.attributes()))
	put.PutUint32(batch[lastOffsetDeltaAt:], uint32(b.lastDelta))
	put.PutUint64(batch[baseTimestampAt:], uint64(b.baseTimestamp))
	put.PutUint64(batch[maxTimestampAt:], uint64(b.maxTimestamp))
	put.PutUint64(batch[producerIDAt:], uint64(b.ProducerID))
	put.PutUint16(batch[producerEpochAt:], uint16(b.ProducerEpoch))
	put.PutUint32(batch[baseSequenceAt:], uint32(b.BaseSequence))
	put.PutUint32(batch[numRecordsAt:], uint32(b.count))
	put.PutUint32(batch[crcAt:], batch.computeCRC())
}

func (b *Builder) attributes() int16 {
	attributes := int16(b.Codec)
	if b.TimestampType == LogAppendTime {
		attributes |= timestampTypeMask
	}
	if b.Transactional {
		attributes |= transactionalMask
	}
	if b.Control {
		attributes |= controlMask
	}
	if b.horizon {
		attributes |= deleteHorizonMask
	}
	return attributes
}
