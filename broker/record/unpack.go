package record

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"sync"

	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
)

const (
	// windowSize is the size, in bytes, of the pooled buffer into which records are decompressed
	// for scanning. It matches the producers' default maximum batch size.
	windowSize = 1 << 20
	// readMin is the minimum buffer space passed to a decompressor, in bytes.
	readMin = 16 << 10
	// largeWindowsMax limits how many windows may exceed windowSize at a time.
	largeWindowsMax = 4
	// pieceMax is the most space that a decompressor requests past the limit: one lz4 block.
	pieceMax = 4 << 20
)

// window is a sliding buffer that holds the decompressed bytes of a batch while they are scanned.
type window struct {
	pooled []byte // empty, with a capacity of windowSize
	data   []byte
	limit  int  // maximum total, in bytes
	total  int  // bytes decompressed so far
	large  bool // holds a place in largeWindows
	huge   bool // holds hugeSlot
}

var (
	windows = sync.Pool{New: func() any { return &window{pooled: make([]byte, 0, windowSize)} }}
	// largeWindows is a semaphore that limits the windows that have outgrown their pooled buffer. A
	// goroutine that holds it blocks on nothing but hugeSlot.
	largeWindows = make(chan struct{}, largeWindowsMax)
)

func newWindow(limit int) *window {
	w := windows.Get().(*window)
	w.data, w.limit, w.total = w.pooled, limit, 0
	return w
}

func (w *window) release() {
	if w.huge {
		<-hugeSlot
		w.huge = false
	}
	if w.large {
		<-largeWindows
		w.large = false
	}
	w.data = nil
	windows.Put(w)
}

// markLarge waits until the scan may use more memory than the pooled buffer.
func (w *window) markLarge() {
	if !w.large {
		largeWindows <- struct{}{}
		w.large = true
	}
}

// reserve returns the window's free space, after growing it to at least n bytes.
func (w *window) reserve(n int) []byte {
	if cap(w.data)-len(w.data) < n {
		w.markLarge()
		capacity := grownCapacity(cap(w.data), len(w.data)+n, w.limit+min(pieceMax, math.MaxInt-w.limit))
		if capacity > LargeBytesMax && !w.huge {
			hugeSlot <- struct{}{}
			w.huge = true
		}
		w.data = append(make([]byte, 0, capacity), w.data...)
	}
	return w.data[len(w.data):cap(w.data)]
}

// add commits n bytes that were written to the space returned by reserve.
func (w *window) add(codec Codec, n int) error {
	w.data = w.data[:len(w.data)+n]
	if w.total += n; w.total > w.limit {
		return tooLarge(codec, w.limit)
	}
	return nil
}

// drop removes the first n bytes.
func (w *window) drop(n int) {
	if n > 0 {
		w.data = w.data[:copy(w.data, w.data[n:])]
	}
}

// unpacker decompresses a batch's records incrementally, in pieces whose size depends on the codec.
type unpacker interface {
	// next appends a piece to the window. It returns io.EOF with or after the last piece.
	next(w *window) error
}

// unpack starts decompressing src into the window. The caller must call done afterwards.
func unpack(codec Codec, src []byte, w *window) (from unpacker, done func(), err error) {
	switch codec {
	case Snappy:
		from, err = openSnappy(src)
		return from, func() {}, err
	case LZ4:
		from, err = openLZ4(src)
		return from, func() {}, err
	case Zstd:
		if whole, err := w.addZstd(src); whole || err != nil {
			return unpacked{}, func() {}, err
		}
		layout, err := scanZstd(src)
		if err != nil {
			return nil, nil, err
		}
		if !layout.isStreamed() {
			all, err := decodeZstd(src, w.reserve(layout.capacity(w.limit))[:0], w.limit)
			w.data = all
			return unpacked{}, func() {}, err
		}
		w.markLarge() // the streaming decoder allocates up to zstdStreamedWindowMax
	}
	r, done, err := openStream(codec, src)
	return &stream{r, codec}, done, err
}

// unpacked is the unpacker for input that is already fully decompressed.
type unpacked struct{}

func (unpacked) next(*window) error { return io.EOF }

// stream is the unpacker for a streaming decompressor.
type stream struct {
	io.Reader
	codec Codec
}

func (s *stream) next(w *window) error {
	n, err := s.Read(w.reserve(readMin))
	if tooMuch := w.add(s.codec, n); tooMuch != nil {
		return tooMuch
	}
	if err != nil && err != io.EOF {
		return corrupt(s.codec, err)
	}
	return err
}

// zstdBlocks is a shared zstd decoder. It decompresses input in one call if the result fits the
// given buffer, which is faster than streaming. It is safe for concurrent use.
//
// It is created at initialization rather than on first use because it holds a channel. A channel
// that is created in a testing/synctest bubble cannot be used outside that bubble.
var zstdBlocks = must(zstd.NewReader(nil, zstd.WithDecoderConcurrency(0), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(zstdWindowMax),
	zstd.WithDecodeAllCapLimit(true)))

// addZstd decompresses all of src if it fits in the window.
func (w *window) addZstd(src []byte) (whole bool, err error) {
	all, err := zstdBlocks.DecodeAll(src, w.data)
	switch {
	case errors.Is(err, zstd.ErrDecoderSizeExceeded):
		return false, nil
	case err != nil:
		return false, corrupt(Zstd, err)
	}
	return true, w.add(Zstd, len(all)-len(w.data))
}

// snappyBlocks is the unpacker for snappy-java's chunks, or for a single unframed block.
type snappyBlocks struct {
	rest   []byte
	xerial bool
}

func openSnappy(src []byte) (*snappyBlocks, error) {
	if !bytes.HasPrefix(src, xerialMagic) {
		return &snappyBlocks{rest: src}, nil
	}
	if len(src) < xerialHeaderSize {
		return nil, fmt.Errorf("%w: snappy: header of %d bytes", ErrCorrupt, len(src))
	}
	return &snappyBlocks{rest: src[xerialHeaderSize:], xerial: true}, nil
}

func (s *snappyBlocks) next(w *window) error {
	block := s.rest
	if s.xerial {
		var err error
		if block, s.rest, err = cutXerial(s.rest); err != nil || block == nil {
			return cmp.Or(err, io.EOF)
		}
	}
	size, err := snappySize(block, w.total, w.limit)
	if err != nil {
		return err
	}
	if _, err := snappy.Decode(w.reserve(size), block); err != nil {
		return corrupt(Snappy, err)
	}
	if err := w.add(Snappy, size); err != nil || s.xerial {
		return err
	}
	return io.EOF
}
