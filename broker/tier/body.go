package tier

import (
	"errors"
	"fmt"
	"io"
	"sync"

	"odradek/broker/commitlog"
	"odradek/broker/record"
	"odradek/broker/tier/format"
)

// bodyBufferBytes is the size of an upload's reads from the disk, unless a batch is larger.
const bodyBufferBytes = 1 << 20

// verifiedBody reads a slice of the log for an upload. It passes on only batches that it has
// verified in the same buffer, because the uploaded copy will be the only one.
type verifiedBody struct {
	log     *commitlog.Log
	slice   commitlog.Slice
	builder *format.Builder

	// mu lets finish wait for a Read. An HTTP client may still be reading when its request has failed.
	mu       sync.Mutex
	finished bool
	buffer   []byte
	verified []byte // the part of buffer that has not been passed on
	err      error  // of the log
}

func newVerifiedBody(log *commitlog.Log, slice commitlog.Slice, b *format.Builder) *verifiedBody {
	return &verifiedBody{log: log, slice: slice, builder: b, buffer: make([]byte, min(slice.Len(), bodyBufferBytes))}
}

func (v *verifiedBody) Read(p []byte) (int, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.finished || v.err != nil {
		return 0, errors.Join(io.ErrClosedPipe, v.err)
	}
	if len(v.verified) == 0 {
		if v.builder.Segment.Size == int64(v.slice.Len()) {
			return 0, io.EOF
		}
		if v.err = v.fill(); v.err != nil {
			return 0, v.err
		}
	}
	n := copy(p, v.verified)
	v.verified = v.verified[n:]
	return n, nil
}

// fill reads and verifies as many complete batches as fit into the buffer, and at least one.
func (v *verifiedBody) fill() error {
	done := v.builder.Segment.Size
	left := v.slice.Len() - int(done)
	content := v.buffer[:min(len(v.buffer), left)]
	if n, err := v.slice.File().ReadAt(content, v.slice.Position()+done); n < len(content) {
		return fmt.Errorf("read the local segment: %w", errors.Join(err, io.ErrUnexpectedEOF))
	}
	size, err := record.PeekSize(content)
	if err == nil && size > left {
		err = fmt.Errorf("%w: the batch after offset %d extends past the segment", record.ErrCorrupt, v.builder.Next)
	}
	if err != nil {
		return err
	}
	if size > len(content) {
		v.buffer = make([]byte, size)
		return v.fill()
	}
	for rest := content; len(rest) > 0; {
		batch, tail, err := record.Split(rest)
		if errors.Is(err, record.ErrTruncated) {
			break
		}
		if err == nil {
			err = v.add(batch)
		}
		if err != nil {
			return err
		}
		rest = tail
	}
	v.verified = content[:v.builder.Segment.Size-done]
	return nil
}

func (v *verifiedBody) add(batch record.Batch) error {
	// The CRC does not cover the leader epoch. The log has no epoch for records that were deleted
	// during the upload.
	if want := v.log.EpochAt(batch.LastOffset()); want >= 0 && batch.PartitionLeaderEpoch() != want {
		return fmt.Errorf("%w: the batch at offset %d has leader epoch %d, want %d", record.ErrCorrupt, batch.BaseOffset(), batch.PartitionLeaderEpoch(), want)
	}
	return v.builder.Add(batch)
}

// finish makes further reads fail, and returns the error that reading the log has met, if any.
func (v *verifiedBody) finish() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.finished = true
	return v.err
}
