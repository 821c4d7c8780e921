package record

import (
	"errors"
	"fmt"

	"github.com/klauspost/compress/zstd"
)

const (
	// zstdStreamedWindowMax is the largest window, in bytes, with which input is streamed. It is the
	// window of level 19. A streaming decoder allocates the window that a frame declares, however
	// little the frame contains, and keeps it while it is pooled.
	zstdStreamedWindowMax = 8 << 20
	// zstdBlockMax is the most bytes that one block decompresses to.
	zstdBlockMax = 128 << 10
)

// zstdLayout is what the frame and block headers of zstd input declare (RFC 8878, section 3.1).
type zstdLayout struct {
	window  uint64 // the largest of all frames, in bytes
	sizeMax int64  // an upper bound of the decompressed size
}

// scanZstd reads the headers of src. It rejects a frame that declares more content than its blocks
// can hold.
func scanZstd(src []byte) (l zstdLayout, err error) {
	for len(src) > 0 {
		var h zstd.Header
		if err := h.Decode(src); err != nil {
			return l, corrupt(Zstd, err)
		}
		size, length := int64(0), int64(h.SkippableSize)
		if src = src[h.HeaderSize:]; !h.Skippable {
			size, length = scanZstdBlocks(src)
		}
		if h.HasCheckSum {
			length += 4
		}
		if length > int64(len(src)) {
			return l, fmt.Errorf("%w: zstd: truncated frame", ErrCorrupt)
		}
		if h.HasFCS {
			if h.FrameContentSize > uint64(size) {
				return l, fmt.Errorf("%w: zstd: a frame declares %d bytes, but holds at most %d", ErrCorrupt, h.FrameContentSize, size)
			}
			size = int64(h.FrameContentSize)
		}
		if h.SingleSegment {
			h.WindowSize = h.FrameContentSize
		}
		l.window, l.sizeMax, src = max(l.window, h.WindowSize), l.sizeMax+size, src[length:]
	}
	return l, nil
}

// scanZstdBlocks returns an upper bound of the content of a frame's blocks, and their length. The
// length exceeds len(src) if they are truncated.
func scanZstdBlocks(src []byte) (sizeMax, length int64) {
	const headerBytes, raw, repeated = 3, 0, 1
	for last := false; !last; {
		if length += headerBytes; length > int64(len(src)) {
			break
		}
		header := int64(src[length-3]) | int64(src[length-2])<<8 | int64(src[length-1])<<16
		switch size := header >> 3; header >> 1 & 3 {
		case raw:
			sizeMax, length = sizeMax+size, length+size
		case repeated:
			sizeMax, length = sizeMax+size, length+1
		default:
			sizeMax, length = sizeMax+zstdBlockMax, length+size
		}
		last = header&1 != 0
	}
	return sizeMax, length
}

// isStreamed reports whether the input is streamed. Other input is passed to decodeZstd.
func (l zstdLayout) isStreamed() bool { return l.window <= zstdStreamedWindowMax }

// capacity returns the size of the buffer for decodeZstd. It has room for one block past the limit,
// because the decoder would otherwise copy the whole buffer before it notices the excess.
func (l zstdLayout) capacity(limit int) int {
	return int(min(l.sizeMax, int64(limit))) + zstdBlockMax
}

// decodeZstd decompresses src into the empty buf, which also serves as the decoder's window.
func decodeZstd(src, buf []byte, limit int) ([]byte, error) {
	r := newZstdReader() // a pooled one could keep buf alive
	defer r.Close()
	out, err := r.DecodeAll(src, buf)
	switch {
	case errors.Is(err, zstd.ErrDecoderSizeExceeded) || len(out) > limit:
		return nil, tooLarge(Zstd, limit)
	case err != nil:
		return nil, corrupt(Zstd, err)
	}
	return out, nil
}
