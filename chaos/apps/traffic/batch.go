package traffic

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The layout of a record batch.
const (
	lengthAt     = 8
	lengthEnd    = 12 // the length counts the bytes from here on
	attributesAt = 21 // the CRC covers the bytes from here on
	batchMagic   = 2

	codecMask         = 0x07
	logAppendTimeFlag = 0x08
	transactionalFlag = 0x10
	controlFlag       = 0x20
)

// batchBytesMax limits the decompressed size of a batch.
const batchBytesMax = 64 << 20

var (
	errMalformed = errors.New("it is malformed")
	errTooLarge  = fmt.Errorf("it has more than %d bytes when decompressed", batchBytesMax)
	errFull      = errors.New("the size limit was reached")
	castagnoli   = crc32.MakeTable(crc32.Castagnoli)
)

// A batch is a record batch with a valid checksum. It refers to the memory that it was parsed from.
type batch struct {
	kmsg.RecordBatch
	content []byte // the bytes that the checksum covers
}

// A batchDigest identifies a batch regardless of its offset and leader epoch.
type batchDigest [sha256.Size]byte

func (b *batch) has(flag int16) bool { return b.Attributes&flag != 0 }

// end returns the offset after the batch.
func (b *batch) end() int64 { return b.FirstOffset + int64(b.LastOffsetDelta) + 1 }

// batches yields the batches in data, and stops after the first error. It ignores an incomplete last
// batch, with which a fetch response may end.
func batches(data []byte) iter.Seq2[*batch, error] {
	return func(yield func(*batch, error) bool) {
		for len(data) >= lengthEnd {
			size := lengthEnd + int64(binary.BigEndian.Uint32(data[lengthAt:]))
			if size > int64(len(data)) {
				return
			}
			var b batch
			if b.ReadFrom(data[:size]) != nil || b.Magic != batchMagic || b.NumRecords < 0 || crc32.Checksum(data[attributesAt:size], castagnoli) != uint32(b.CRC) {
				yield(nil, errMalformed)
				return
			}
			b.content, data = data[attributesAt:size], data[size:]
			if !yield(&b, nil) {
				return
			}
		}
	}
}

// records returns a batch's records, whose offsets are relative to the batch. The caller must not
// modify them: each batch is decoded and stored once, however often it is produced and fetched.
func (o *Observer) records(b *batch, spend func(size int) bool) ([]Record, error) {
	digest := batchDigest(sha256.Sum256(b.content))
	if records, ok := o.decoded[digest]; ok {
		return records, nil
	}
	data, err := decompress(b.Attributes&codecMask, b.Records)
	if err != nil {
		return nil, err
	}
	const recordBytesMin = 7 // one for each field
	if int(b.NumRecords) > len(data)/recordBytesMin {
		return nil, errMalformed
	}
	if !spend(eventBytes + len(data) + int(b.NumRecords)*recordBytes) {
		return nil, errFull
	}
	records := make([]Record, b.NumRecords)
	all := kbin.Reader{Src: data}
	for i := range records {
		r := kbin.Reader{Src: all.VarintBytes()}
		r.Int8() // the attributes
		timestamp, offset := b.FirstTimestamp+r.Varlong(), int64(r.Varint())
		if b.has(logAppendTimeFlag) {
			timestamp = b.MaxTimestamp
		}
		records[i] = Record{Offset: offset, Timestamp: timestamp, Key: r.VarintBytes(), Value: r.VarintBytes()}
		if r.Varint() > 0 {
			records[i].Headers = r.Src
		}
		if !r.Ok() {
			return nil, errMalformed
		}
		records[i].MarkEncoded()
	}
	o.decoded[digest] = records
	return records, nil
}

// observedRecords is records for a batch on a connection. ok is false if they are not available.
func (c *Conn) observedRecords(at time.Duration, b *batch, p Partition) (records []Record, ok bool) {
	o := c.observer
	if o.events.exhausted() {
		return nil, false
	}
	records, err := o.records(b, func(size int) bool { return o.reserve(at, size) })
	if err != nil && !errors.Is(err, errFull) {
		c.skipBatch(p, err)
	}
	return records, err == nil
}

// skipBatch notes that a batch on a connection could not be decoded. A follower rejects such a batch
// and fetches it again, so nothing is missing then.
func (c *Conn) skipBatch(p Partition, err error) {
	if !c.fromBroker {
		c.observer.MarkIncomplete(fmt.Sprintf("a batch of %s that %s sent or received was skipped: %v", p, c.client, err))
	}
}

// commitsTransaction reports whether the records of a control batch are a commit marker.
func commitsTransaction(records []Record) bool {
	const commitType = 1 // the key holds a version and a type
	return len(records) > 0 && len(records[0].Key) >= 4 && binary.BigEndian.Uint16(records[0].Key[2:]) == commitType
}

var zstdDecoder = sync.OnceValues(func() (*zstd.Decoder, error) {
	return zstd.NewReader(nil, zstd.WithDecoderMaxMemory(batchBytesMax))
})

// decompress returns the records of a batch in new memory. franz-go's decompressor is not used
// because its size limit cannot be set without a client.
func decompress(codec int16, src []byte) ([]byte, error) {
	const none, gzipCodec, snappyCodec, lz4Codec, zstdCodec = 0, 1, 2, 3, 4
	switch codec {
	case none:
		return slices.Clone(src), nil
	case gzipCodec:
		r, err := gzip.NewReader(bytes.NewReader(src))
		if err != nil {
			return nil, err
		}
		return readBounded(r)
	case snappyCodec:
		return decompressSnappy(src)
	case lz4Codec:
		data, err := readBounded(lz4.NewReader(bytes.NewReader(src)))
		if errors.Is(err, lz4.ErrInvalidFrameChecksum) || errors.Is(err, lz4.ErrInvalidContentSize) {
			err = nil // brokers ignore these fields
		}
		return data, err
	case zstdCodec:
		decoder, err := zstdDecoder()
		if err != nil {
			return nil, err
		}
		return decoder.DecodeAll(src, nil)
	}
	return nil, fmt.Errorf("it has the unknown compression codec %d", codec)
}

func readBounded(r io.Reader) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, batchBytesMax+1))
	if len(data) > batchBytesMax {
		return nil, errTooLarge
	}
	return data, err
}

// The Java client frames snappy as a header and a series of blocks, each with its length.
const xerialMagic, xerialHeaderBytes = "\x82SNAPPY\x00", 16

func decompressSnappy(src []byte) (data []byte, err error) {
	if len(src) < xerialHeaderBytes || !bytes.HasPrefix(src, []byte(xerialMagic)) {
		return appendSnappyBlock(nil, src)
	}
	for r := (kbin.Reader{Src: src[xerialHeaderBytes:]}); len(r.Src) > 0 && err == nil; {
		data, err = appendSnappyBlock(data, r.Bytes())
	}
	return data, err
}

func appendSnappyBlock(to, block []byte) ([]byte, error) {
	size, err := s2.DecodedLen(block)
	if err != nil {
		return nil, err
	}
	if size > batchBytesMax-len(to) {
		return nil, errTooLarge
	}
	decoded, err := s2.Decode(nil, block)
	return append(to, decoded...), err
}
