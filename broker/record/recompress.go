package record

import (
	"encoding/binary"
	"fmt"
	"math"
)

// Body returns the encoded records, decompressed into at most limit bytes if necessary. The errors
// are those of Decompress. The batch must have passed Verify.
func (b Batch) Body(limit int) ([]byte, error) { return Decompress(b.Codec(), b[HeaderSize:], limit) }

// Recompressed returns a copy of the batch compressed with c. A broker stores such a copy when the
// topic's compression.type differs from the producer's codec. body must be the result of Body.
//
// Snappy uses snappy-java's framing, as in Kafka. The delete horizon bit is cleared, because
// producers may not set it. The error is ErrTooLarge or a codec error.
func (b Batch) Recompressed(c Compression, body []byte) (Batch, error) {
	out := make([]byte, HeaderSize, HeaderSize+min(len(body)/2, LargeBytesMax))
	copy(out, b[:HeaderSize])
	var err error
	if c.Codec == Snappy {
		out = CompressXerial(out, body)
	} else if out, err = c.Append(out, body); err != nil {
		return nil, err
	}
	if len(out)-LogOverhead > math.MaxInt32 {
		return nil, fmt.Errorf("%w: a batch of %d bytes", ErrTooLarge, len(out))
	}
	batch := Batch(out)
	attributes := b.Attributes()&^(codecMask|deleteHorizonMask) | int16(c.Codec)
	binary.BigEndian.PutUint16(batch[attributesAt:], uint16(attributes))
	binary.BigEndian.PutUint32(batch[lengthAt:], uint32(len(batch)-LogOverhead))
	binary.BigEndian.PutUint32(batch[crcAt:], batch.computeCRC())
	return batch, nil
}
