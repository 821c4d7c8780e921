package vectors

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/pierrec/lz4/v4"
	"github.com/twmb/franz-go/pkg/kgo"
)

// codecs holds the compression codecs other than lz4 by name. xerial is snappy in the Java clients' framing.
var codecs = map[string]kgo.CompressionCodec{
	"gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(), "xerial": kgo.SnappyCompression(),
	"zstd": kgo.ZstdCompression(),
}

// compressed compresses a batch's records, and also returns the codec's attribute bits.
func compressed(codec string, records []byte) ([]byte, int16) {
	if codec == "" {
		return records, 0
	}
	if codec == "lz4" {
		return lz4Frame(records), int16(kgo.CodecLz4)
	}
	compressor, err := kgo.DefaultCompressor(codecs[codec])
	if err != nil {
		panic("vectors: codec " + codec + ": " + err.Error())
	}
	out, kind := compressor.Compress(new(bytes.Buffer), records)
	if codec == "xerial" {
		framed := append([]byte{0x82, 'S', 'N', 'A', 'P', 'P', 'Y', 0}, 0, 0, 0, 1, 0, 0, 0, 1)
		framed = binary.BigEndian.AppendUint32(framed, uint32(len(out)))
		out = append(framed, out...)
	}
	return out, int16(kind)
}

// leaderTimestampBits holds the attribute bits of batches whose timestamps the leader sets:
// LogAppendTime and control batches.
const leaderTimestampBits = 1<<3 | 1<<5

// maskBatches zeroes the nondeterministic fields of base64-encoded record batches: producer IDs,
// timestamps that the leader has set, and the CRC.
func maskBatches(v any) any {
	all, ok := batchesOf(v)
	if !ok {
		return v
	}
	for rest := all; len(rest) >= headerBytes; {
		clear(rest[atCRC:atAttributes])
		if binary.BigEndian.Uint16(rest[atAttributes:])&leaderTimestampBits != 0 {
			clear(rest[atFirstTimestamp:atProducerID])
		}
		if id := rest[atProducerID : atProducerID+8]; int64(binary.BigEndian.Uint64(id)) >= 0 {
			clear(id)
		}
		rest = rest[int(binary.BigEndian.Uint32(rest[atLength:]))+atLeaderEpoch:]
	}
	return base64.StdEncoding.EncodeToString(all)
}

// lz4Frame compresses records with the block size of the recorded requests, which is not franz-go's.
func lz4Frame(records []byte) []byte {
	var frame bytes.Buffer
	w := lz4.NewWriter(&frame)
	optionErr := w.Apply(lz4.BlockSizeOption(lz4.Block4Mb))
	_, writeErr := w.Write(records)
	if err := errors.Join(optionErr, writeErr, w.Close()); err != nil {
		panic(err)
	}
	return frame.Bytes()
}

// decompressed converts base64-encoded record batches to a form that can be compared regardless of
// compressor: each batch's header without its length and CRC, and its decompressed records.
func decompressed(v any) any {
	rest, ok := batchesOf(v)
	if !ok {
		return v
	}
	const headerSize, sizeEnd, crcAt, crcEnd = 61, 12, 17, 21
	var batches []any
	for len(rest) >= headerSize {
		batch := rest[:int(binary.BigEndian.Uint32(rest[8:]))+sizeEnd]
		rest = rest[len(batch):]
		codec := kgo.CompressionCodecType(binary.BigEndian.Uint16(batch[crcEnd:]) & 7)
		records, err := kgo.DefaultDecompressor().Decompress(batch[headerSize:], codec)
		if err != nil {
			return fmt.Sprintf("%s: %v", trimBatches(v), err)
		}
		batches = append(batches, fmt.Sprintf("%x | %x | %x | %x", batch[:8], batch[sizeEnd:crcAt], batch[crcEnd:headerSize], records))
	}
	return batches
}
