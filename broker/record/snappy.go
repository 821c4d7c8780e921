package record

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/klauspost/compress/snappy"
)

// xerialMagic starts the output of snappy-java's SnappyOutputStream. It is followed by two int32s
// (version and minimum compatible version) and then by chunks, each an int32 length and one snappy
// block.
var xerialMagic = []byte{0x82, 'S', 'N', 'A', 'P', 'P', 'Y', 0}

const (
	xerialHeaderSize = 16
	// xerialChunkSize is the uncompressed size of snappy-java's blocks, in bytes.
	xerialChunkSize = 32 << 10
	// snappyRatioMax exceeds snappy's maximum expansion factor: a 3-byte copy yields 64 bytes.
	snappyRatioMax = 22
)

// CompressXerial appends src to dst in snappy-java's framing, as Kafka's Java clients send it.
func CompressXerial(dst, src []byte) []byte {
	dst = append(dst, xerialMagic...)
	dst = binary.BigEndian.AppendUint32(dst, 1)
	dst = binary.BigEndian.AppendUint32(dst, 1)
	for len(src) > 0 {
		chunk := src[:min(len(src), xerialChunkSize)]
		src = src[len(chunk):]
		block := snappy.Encode(nil, chunk)
		dst = binary.BigEndian.AppendUint32(dst, uint32(len(block)))
		dst = append(dst, block...)
	}
	return dst
}

func decompressSnappy(src []byte, limit int) ([]byte, error) {
	if !bytes.HasPrefix(src, xerialMagic) {
		return appendSnappyBlock(nil, src, limit)
	}
	if len(src) < xerialHeaderSize {
		return nil, fmt.Errorf("%w: snappy: header of %d bytes", ErrCorrupt, len(src))
	}
	var out []byte
	for src = src[xerialHeaderSize:]; ; {
		block, rest, err := cutXerial(src)
		if err != nil || block == nil {
			return out, err
		}
		if out, err = appendSnappyBlock(out, block, limit); err != nil {
			return nil, err
		}
		src = rest
	}
}

// cutXerial splits off the first chunk of src. block is nil if src is empty.
func cutXerial(src []byte) (block, rest []byte, err error) {
	if len(src) == 0 {
		return nil, nil, nil
	}
	if len(src) < 4 {
		return nil, nil, fmt.Errorf("%w: snappy: truncated chunk", ErrCorrupt)
	}
	size := binary.BigEndian.Uint32(src)
	src = src[4:]
	if uint64(size) > uint64(len(src)) {
		return nil, nil, fmt.Errorf("%w: snappy: chunk of %d bytes exceeds the remaining %d", ErrCorrupt, size, len(src))
	}
	return src[:size], src[size:], nil
}

// appendSnappyBlock appends one decompressed block to out, which may grow to limit bytes.
func appendSnappyBlock(out, block []byte, limit int) ([]byte, error) {
	size, err := snappySize(block, len(out), limit)
	if err != nil {
		return nil, err
	}
	if out == nil {
		out = make([]byte, 0, size) // most input has one block
	}
	out = grow(out, size, limit)
	if _, err := snappy.Decode(out[len(out):len(out)+size], block); err != nil {
		return nil, corrupt(Snappy, err)
	}
	return out[:len(out)+size], nil
}

// snappySize returns the decompressed size that a block declares, if it is possible and fits in
// limit after the used bytes.
func snappySize(block []byte, used, limit int) (int, error) {
	size, err := snappy.DecodedLen(block)
	switch {
	case err != nil:
		return 0, corrupt(Snappy, err)
	case size > limit-used:
		return 0, tooLarge(Snappy, limit)
	case size > len(block)*snappyRatioMax:
		return 0, fmt.Errorf("%w: snappy: %d bytes cannot decompress to %d", ErrCorrupt, len(block), size)
	}
	return size, nil
}
