package record

import (
	"bytes"
	"errors"
	"math"
	"runtime"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"
)

// allocatedBy returns how many bytes f allocates.
func allocatedBy(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func TestHugeRecordNeedsTheHugeSlot(t *testing.T) {
	const size, limit = 2*LargeBytesMax - 100, 2 * LargeBytesMax
	for b := NewBuilder(); b.Codec.Known(); b.Codec++ {
		if b.Codec == None {
			continue
		}
		batch := build(t, b, []Record{{Value: make([]byte, size)}})
		hugeSlot <- struct{}{}
		done := make(chan error)
		go func() {
			_, err := batch.Inspect(limit, math.MaxInt32)
			done <- err
		}()
		for !isWaitingForHugeSlot() {
			select {
			case err := <-done:
				<-hugeSlot
				t.Fatalf("%s: Inspect returned %v while the slot was taken, want it to wait", b.Codec, err)
			case <-time.After(time.Millisecond):
			}
		}
		<-hugeSlot
		if err := <-done; err != nil || len(hugeSlot) > 0 {
			t.Errorf("%s: got error %v with %d slots held, want neither", b.Codec, err, len(hugeSlot))
		}
	}
}

func isWaitingForHugeSlot() bool {
	stacks := make([]byte, 1<<20)
	for stack := range bytes.SplitSeq(stacks[:runtime.Stack(stacks, true)], []byte("\n\n")) {
		if bytes.Contains(stack, []byte("[chan send")) && bytes.Contains(stack, []byte("(*window).reserve")) {
			return true
		}
	}
	return false
}

func TestDeclaredSizesAreNotAllocated(t *testing.T) {
	block := []byte{1<<3 | 1, 0, 0, 'x'} // the last block, with one raw byte
	for name, test := range map[string]struct {
		codec Codec
		src   []byte
		want  error
	}{
		"zstd content size": {Zstd, append([]byte{0x28, 0xb5, 0x2f, 0xfd, 0xa0, 0, 0, 0, 7}, block...), ErrCorrupt},
		"zstd window":       {Zstd, append([]byte{0x28, 0xb5, 0x2f, 0xfd, 0, 17 << 3}, block...), nil},
		"snappy":            {Snappy, []byte{0x80, 0x80, 0x80, 0x38, 0, 'x'}, ErrCorrupt},
	} {
		var err error
		allocated := allocatedBy(func() {
			_, err = Decompress(test.codec, test.src, 128<<20)
			_, _ = batchAround(t, test.codec, 1, test.src).Inspect(128<<20, math.MaxInt32) // The content is not a record.
		})
		if !errors.Is(err, test.want) || allocated > LargeBytesMax {
			t.Errorf("%s: got error %v after allocating %d bytes, want %v within 8 MiB", name, err, allocated, test.want)
		}
	}
}

func TestZstdWithLargeWindowIsRead(t *testing.T) {
	plain := build(t, NewBuilder(), []Record{{Value: bytes.Repeat([]byte("0123456789"), windowSize/4)}, {Value: []byte("v")}})
	body := plain[HeaderSize:]
	var packed bytes.Buffer
	w := must(zstd.NewWriter(&packed, zstd.WithWindowSize(2*zstdStreamedWindowMax), zstd.WithEncoderConcurrency(1)))
	must(w.Write(body))
	must(0, w.Close())
	if layout, err := scanZstd(packed.Bytes()); err != nil || layout.isStreamed() {
		t.Fatalf("got layout %+v and error %v, want a window that is not streamed", layout, err)
	}
	batch := batchAround(t, Zstd, 2, packed.Bytes())
	for limit, want := range map[int]error{len(body): nil, len(body) - 1: ErrTooLarge, len(body) / 2: ErrTooLarge} {
		got, err := batch.Body(limit)
		_, inspectErr := batch.Inspect(limit, math.MaxInt32)
		if !errors.Is(err, want) || !errors.Is(inspectErr, want) || want == nil && !bytes.Equal(got, body) {
			t.Errorf("limit %d: got %d bytes and the errors %v and %v, want %v", limit, len(got), err, inspectErr, want)
		}
	}
}

// FuzzScanZstd checks that scanZstd accepts what the decoder accepts, and bounds its size.
func FuzzScanZstd(f *testing.F) {
	frame := must(Compress(Zstd, nil, bytes.Repeat([]byte("abc"), 1000)))
	skippable := []byte{0x50, 0x2a, 0x4d, 0x18, 1, 0, 0, 0, 'x'}
	for _, seed := range [][]byte{nil, frame, frame[:len(frame)-1], bytes.Join([][]byte{frame, skippable, frame}, nil)} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, src []byte) {
		layout, scanErr := scanZstd(src)
		out, err := decodeZstd(src, make([]byte, 0, windowSize), windowSize)
		if err == nil && len(out) > 0 && (scanErr != nil || int64(len(out)) > layout.sizeMax) {
			t.Errorf("got layout %+v and error %v for input that decompresses to %d bytes", layout, scanErr, len(out))
		}
	})
}
