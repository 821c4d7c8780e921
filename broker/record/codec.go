package record

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// Codec is the compression codec of a batch, with the value used in the attribute bits.
type Codec int8

// Kafka's codecs.
const (
	None   Codec = 0
	Gzip   Codec = 1
	Snappy Codec = 2
	LZ4    Codec = 3
	Zstd   Codec = 4
)

// zstdWindowMax limits the window size that a frame header may request, in bytes. It is the window
// of zstd's highest level.
const zstdWindowMax = 128 << 20

// Known reports whether c is one of Kafka's codecs.
func (c Codec) Known() bool { return c >= None && c <= Zstd }

// String is the codec's name in Kafka's compression.type.
func (c Codec) String() string {
	switch c {
	case None:
		return "none"
	case Gzip:
		return "gzip"
	case Snappy:
		return "snappy"
	case LZ4:
		return "lz4"
	case Zstd:
		return "zstd"
	}
	return fmt.Sprintf("codec %d", int8(c))
}

// Decompressors are expensive to create and cheap to reset.
var (
	gzipReaders = sync.Pool{New: func() any { return new(gzip.Reader) }}
	lz4Readers  = sync.Pool{New: func() any { return lz4.NewReader(nil) }}
	zstdReaders = sync.Pool{New: func() any { return newZstdReader() }}
)

func newZstdReader() *zstd.Decoder {
	return must(zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true),
		zstd.WithDecoderMaxWindow(zstdWindowMax), zstd.WithDecodeAllCapLimit(true)))
}

// must panics on err. It is for constructors whose options are constants.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// Decompress returns the decompressed src, or src itself if the codec is None. It returns
// ErrTooLarge if the result exceeds limit bytes, and ErrCorrupt for invalid input. Memory use is
// bounded by 1.25 times limit plus 8 MiB for the codec, regardless of the sizes declared in src.
func Decompress(codec Codec, src []byte, limit int) ([]byte, error) {
	switch codec {
	case None:
		if len(src) > limit {
			return nil, fmt.Errorf("%w: %d of %d bytes", ErrTooLarge, len(src), limit)
		}
		return src, nil
	case Snappy:
		return decompressSnappy(src, limit)
	case Zstd:
		layout, err := scanZstd(src)
		if err != nil {
			return nil, err
		}
		if !layout.isStreamed() {
			return decodeZstd(src, make([]byte, 0, layout.capacity(limit)), limit)
		}
	}
	r, done, err := openStream(codec, src)
	if err != nil {
		return nil, err
	}
	defer done()
	return readBounded(codec, r, len(src), limit)
}

// decompressor returns a reader of the decompressed src, which is valid until done is called.
// Snappy, and zstd with a large window, are decompressed up front, into at most limit bytes.
func decompressor(codec Codec, src []byte, limit int) (r io.Reader, done func(), err error) {
	streamed := codec != Snappy
	if codec == Zstd {
		layout, err := scanZstd(src)
		streamed = err == nil && layout.isStreamed()
	}
	if streamed {
		return openStream(codec, src)
	}
	body, err := Decompress(codec, src, limit)
	return bytes.NewReader(body), func() {}, err
}

// openStream is like decompressor, for input that can be streamed.
func openStream(codec Codec, src []byte) (r io.Reader, done func(), err error) {
	switch codec {
	case None:
		return bytes.NewReader(src), func() {}, nil
	case Gzip:
		r := gzipReaders.Get().(*gzip.Reader)
		if err := r.Reset(bytes.NewReader(src)); err != nil {
			gzipReaders.Put(r)
			return nil, nil, corrupt(codec, err)
		}
		return r, func() { gzipReaders.Put(r) }, nil
	case LZ4:
		r := lz4Readers.Get().(*lz4.Reader)
		r.Reset(bytes.NewReader(src))
		return lz4Content{r}, func() { lz4Readers.Put(r) }, nil
	case Zstd:
		r := zstdReaders.Get().(*zstd.Decoder)
		if err := r.Reset(bytes.NewReader(src)); err != nil {
			zstdReaders.Put(r)
			return nil, nil, corrupt(codec, err)
		}
		return r, func() { zstdReaders.Put(r) }, nil
	}
	return nil, nil, fmt.Errorf("%w: %d", ErrUnsupportedCodec, codec)
}

// lz4Content reads LZ4 frames like Kafka, which ignores the content checksum and content size.
type lz4Content struct{ *lz4.Reader }

// Read implements io.Reader.
func (r lz4Content) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if errors.Is(err, lz4.ErrInvalidFrameChecksum) || errors.Is(err, lz4.ErrInvalidContentSize) {
		err = io.EOF
	}
	return n, err
}

func tooLarge(codec Codec, limit int) error {
	return fmt.Errorf("%w: %s, more than %d bytes", ErrTooLarge, codec, limit)
}

func corrupt(codec Codec, err error) error { return fmt.Errorf("%w: %s: %w", ErrCorrupt, codec, err) }

// readBounded reads r to EOF, and fails at the first byte past limit. sourceSize is a hint for the
// initial buffer size.
func readBounded(codec Codec, r io.Reader, sourceSize, limit int) ([]byte, error) {
	ceiling := limit + bytes.MinRead
	buf := make([]byte, 0, min(sourceSize*4+bytes.MinRead, ceiling))
	for {
		buf = grow(buf, 1, ceiling)
		n, err := r.Read(buf[len(buf):cap(buf)])
		switch buf = buf[:len(buf)+n]; {
		case len(buf) > limit:
			return nil, tooLarge(codec, limit)
		case err == io.EOF:
			return buf, nil
		case err != nil:
			return nil, corrupt(codec, err)
		}
	}
}
