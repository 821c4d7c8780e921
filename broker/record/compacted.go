package record

import (
	"bytes"
	"iter"
	"slices"
)

// deleteHorizonMask is set if the base timestamp is a delete horizon (KIP-534).
const deleteHorizonMask = 0x40

// DeleteHorizonMs returns the time, in Unix milliseconds, after which compaction may drop the
// batch's tombstones or transaction marker. ok is false until compaction has set it. The horizon is
// stored in place of the base timestamp, and the records' timestamps are relative to it (KIP-534).
func (b Batch) DeleteHorizonMs() (ms int64, ok bool) {
	if b.Attributes()&deleteHorizonMask == 0 {
		return NoTimestamp, false
	}
	return b.BaseTimestamp(), true
}

// NoDeleteHorizon leaves a compacted batch without a delete horizon.
const NoDeleteHorizon int64 = -1

// Compacted returns a copy of the batch that holds only the records in kept, which must come from
// b.Records. The copy has the same codec. It also keeps the original's first and last offset and
// sequence number, even if those records were removed. If kept is empty, the result is a bare
// header, uncompressed and without a delete horizon, as in Kafka. The error is ErrTooLarge or a
// codec error.
func (b Batch) Compacted(kept []Record, deleteHorizonMs int64) (Batch, error) {
	return b.CompactedSeq(slices.Values(kept), deleteHorizonMs)
}

// CompactedSeq is like Compacted, but does not need all records to be decoded at the same time.
func (b Batch) CompactedSeq(kept iter.Seq[Record], deleteHorizonMs int64) (Batch, error) {
	w := Builder{
		BaseOffset:           b.BaseOffset(),
		PartitionLeaderEpoch: b.PartitionLeaderEpoch(),
		TimestampType:        b.TimestampType(),
		Transactional:        b.IsTransactional(),
		Control:              b.IsControl(),
		ProducerID:           b.ProducerID(),
		ProducerEpoch:        b.ProducerEpoch(),
		BaseSequence:         b.BaseSequence(),
		baseTimestamp:        b.BaseTimestamp(),
		hasBaseTimestamp:     true,
	}
	if deleteHorizonMs != NoDeleteHorizon {
		w.baseTimestamp = deleteHorizonMs
	}
	for r := range kept {
		w.AppendAt(r)
	}
	if w.count == 0 {
		out := Batch(make([]byte, HeaderSize))
		w.baseTimestamp, w.maxTimestamp, w.lastDelta = b.MaxTimestamp(), b.MaxTimestamp(), b.LastOffsetDelta()
		w.header(out)
		return out, nil
	}
	w.Codec, w.Xerial = b.Codec(), bytes.HasPrefix(b[HeaderSize:], xerialMagic)
	w.horizon = deleteHorizonMs != NoDeleteHorizon
	if w.TimestampType == LogAppendTime {
		w.maxTimestamp = b.MaxTimestamp()
	}
	w.lastDelta = b.LastOffsetDelta()
	return w.Build()
}

// IsEmpty reports whether b, of which the header suffices, is an intact batch without records.
func (b Batch) IsEmpty() bool {
	return b.Size() == HeaderSize && b.NumRecords() == 0 && b[:HeaderSize].computeCRC() == b.CRC()
}

// EmptyBatch returns a batch without records or a producer that occupies one offset.
func EmptyBatch(offset, timestamp int64) Batch {
	w, out := NewBuilder(), Batch(make([]byte, HeaderSize))
	w.BaseOffset, w.baseTimestamp, w.maxTimestamp = offset, timestamp, timestamp
	w.header(out)
	return out
}
