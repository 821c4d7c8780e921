package wire

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
)

// ErrFrameSize means that a frame's size is negative or over the limit: the client uses another
// protocol, or the stream is out of sync. Nothing after it can be read.
var ErrFrameSize = errors.New("invalid frame size")

// ErrUnexpectedTLS is an ErrFrameSize whose bytes are the start of a TLS handshake.
var ErrUnexpectedTLS = fmt.Errorf("%w: the peer uses TLS", ErrFrameSize)

// tlsHandshakeStart holds the record type and the major version with which a TLS connection starts.
const tlsHandshakeStart = 0x1603

const sizeBytes = 4

// FrameReader splits a stream into frames. Small frames share a read buffer, called a block: one
// read fetches all frames that have arrived, and they are returned without copying. A larger frame
// is read into a buffer of its own. The reader is not safe for concurrent use, but its frames may
// be released by any goroutine.
type FrameReader struct {
	src  io.Reader
	pool *Pool
	max  int
	done <-chan struct{} // cancels a wait for memory
	// The values returned by UnderWay.
	arrived, frameSize atomic.Int64
	waits              atomic.Int64

	// block is the shared read buffer for small frames, or nil before the first read.
	// block.data[start:end] has been read but not yet returned.
	block      *buffer
	blockBytes int // size of the next block
	start, end int
	// expect is the predicted size of the next frame, which is used to end reads at frame
	// boundaries. It is the size of the last frame including its size prefix, or 0 if that was less
	// than expectBytesMin.
	expect int

	// large is the buffer of a partially received frame that does not fit in the block, or nil. The
	// frame has size bytes, of which large.data[:received] have arrived.
	large          *buffer
	received, size int
	trusted        int          // size of the largest complete frame so far, up to trustBytesMax
	held           *reservation // set once the large frame has waited for memory
}

// NewFrameReader returns a reader for frames of up to max bytes from src, with buffers from pool.
func NewFrameReader(src io.Reader, pool *Pool, max int) *FrameReader {
	return &FrameReader{src: src, pool: pool, max: max, blockBytes: blockBytesMin}
}

// StopWith makes Next fail if done is closed while it waits for memory (Pool.Budget).
func (r *FrameReader) StopWith(done <-chan struct{}) { r.done = done }

// UnderWay describes the frame that is being read.
type UnderWay struct {
	// Arrived is how many of the frame's Size bytes have arrived. It is 0 between frames, and -1
	// while the frame waits for memory.
	Arrived, Size int
	// Waits counts the times that a frame of the connection has waited for memory.
	Waits int
}

// UnderWay returns the progress of the current frame. It may be called from any goroutine.
func (r *FrameReader) UnderWay() UnderWay {
	return UnderWay{Arrived: int(r.arrived.Load()), Size: int(r.frameSize.Load()), Waits: int(r.waits.Load())}
}

// setProgress updates the values that UnderWay returns. It stores them only if they have changed,
// which is rare, because an atomic load is cheaper than an atomic store.
func (r *FrameReader) setProgress(arrived, size int) {
	if r.arrived.Load() != int64(arrived) {
		r.frameSize.Store(int64(size))
		r.arrived.Store(int64(arrived))
	}
}

// SetMax sets the maximum size of subsequent frames, in bytes.
func (r *FrameReader) SetMax(max int) { r.max = max }

// SetPool makes all further frames use buffers of pool, and count toward its budgets. It must be
// called between two frames.
func (r *FrameReader) SetPool(pool *Pool) {
	if pool == r.pool {
		return
	}
	r.pool = pool
	if r.block != nil {
		r.moveTo(pool.get(r.end - r.start))
	}
}

// Next returns the next frame. It returns io.EOF if the stream ended between frames, and
// io.ErrUnexpectedEOF if it ended within a frame. After any other read error, such as an expired
// deadline, Next can be called again without losing data.
func (r *FrameReader) Next() (Frame, error) {
	defer r.setProgress(0, 0)
	for {
		if r.large == nil {
			frame, ok, err := r.nextBuffered()
			if ok || err != nil {
				return frame, err
			}
		}
		if r.large != nil {
			return r.finishLarge()
		}
		if err := r.fill(); err != nil {
			return Frame{}, err
		}
	}
}

// Peek returns the content of the next frame without consuming it, or nil if that frame has not
// been read completely yet. If the result is not nil, Next will not block.
func (r *FrameReader) Peek() []byte {
	if r.large != nil || r.end-r.start < sizeBytes {
		return nil
	}
	size := int(int32(binary.BigEndian.Uint32(r.block.data[r.start:])))
	if size < 0 || size > r.end-r.start-sizeBytes {
		return nil
	}
	return r.block.data[r.start+sizeBytes:][:size:size]
}

// Await is like Peek, but reads until the next frame is complete. It never waits for memory, so the
// caller may hold earlier frames. It returns nil if a read fails, or if the frame is invalid or needs a
// buffer of its own. Next then continues with that frame.
func (r *FrameReader) Await() []byte {
	defer r.setProgress(0, 0)
	for r.large == nil {
		if next := r.Peek(); next != nil {
			return next
		}
		if r.end-r.start >= sizeBytes {
			size := int(int32(binary.BigEndian.Uint32(r.block.data[r.start:])))
			if size < 0 || size > r.max || r.start+sizeBytes+size > len(r.block.data) && !r.growBlock(sizeBytes+size) {
				break
			}
		}
		if r.fill() != nil {
			break
		}
	}
	return nil
}

// Close returns the buffers to their pool. Frames that were returned stay valid.
func (r *FrameReader) Close() {
	if r.block != nil {
		r.block.release()
		r.block = nil
	}
	if r.large != nil {
		r.large.release()
		r.large = nil
	}
	r.held.release()
	r.held = nil
	r.start, r.end = 0, 0
}

// nextBuffered returns the next frame if the block holds all of it. If the frame cannot fit in the
// block, nextBuffered switches to a larger block or gives the frame a buffer of its own.
func (r *FrameReader) nextBuffered() (frame Frame, ok bool, err error) {
	unread := r.end - r.start
	if unread < sizeBytes {
		return Frame{}, false, nil
	}
	content := r.start + sizeBytes
	size := int(int32(binary.BigEndian.Uint32(r.block.data[r.start:])))
	switch {
	case size > r.max && size>>16 == tlsHandshakeStart:
		return Frame{}, false, ErrUnexpectedTLS
	case size < 0 || size > r.max:
		return Frame{}, false, fmt.Errorf("%w: %d bytes, limit is %d", ErrFrameSize, size, r.max)
	case content+size <= r.end:
		r.start = content + size
		r.updateExpect(size)
		r.block.retain()
		return Frame{Bytes: r.block.data[content:r.start:r.start], buffer: r.block}, true, nil
	case content+size > len(r.block.data) && !r.growBlock(sizeBytes+size):
		return Frame{}, false, r.beginLarge(size)
	}
	return Frame{}, false, nil
}

// growBlock switches to a block that can hold the current frame, which has total bytes including
// its size prefix. It returns false if the frame needs a buffer of its own instead.
func (r *FrameReader) growBlock(total int) bool {
	if total > max(untrustedBytesMax, min(r.blockBytes, blockBytesMax)) {
		return false
	}
	next := r.newBlock(total)
	if next == nil {
		return false
	}
	r.moveTo(next)
	return true
}

// newBlock returns a block of at least want bytes, or nil if memory is scarce and the smallest
// block is too small.
func (r *FrameReader) newBlock(want int) *buffer {
	next := r.pool.tryGet(max(r.blockBytes, want))
	if next == nil && want <= blockBytesMin {
		next = r.pool.get(blockBytesMin)
	}
	return next
}

// moveTo copies the unread bytes to a new block and releases the old one.
func (r *FrameReader) moveTo(next *buffer) {
	unread := 0
	if r.block != nil {
		unread = copy(next.data, r.block.data[r.start:r.end])
		r.block.release()
	}
	r.block, r.start, r.end = next, 0, unread
}

// beginLarge gives the current frame, of size bytes, a buffer of its own. The declared size is not
// trusted, so the buffer may start smaller than the frame. Its initial size is based on the
// connection's largest frame so far and on the bytes already received.
func (r *FrameReader) beginLarge(size int) error {
	buffered := r.block.data[r.start+sizeBytes : r.end]
	large := r.pool.tryGet(min(size, max(r.trusted, untrustedBytesMax, len(buffered))))
	if large == nil {
		var err error
		if large, err = r.acquireBuffer(buffered, max(blockBytesMin, len(buffered)), size); err != nil {
			return err
		}
	}
	r.large, r.size, r.received = large, size, copy(large.data, buffered)
	r.start = r.end
	return nil
}

// acquireBuffer returns a buffer of at least next bytes for a frame of size bytes. head holds the
// bytes of the frame received so far. If memory is scarce, acquireBuffer waits for the budget. It
// then asks for more than next, usually enough for the whole frame, so that the frame waits only
// once.
func (r *FrameReader) acquireBuffer(head []byte, next, size int) (*buffer, error) {
	next = min(next, size)
	budget := r.pool.budgetFor(head)
	if budget == nil || next <= blockBytesMin {
		return r.pool.get(next), nil
	}
	if budget.tryAcquire(capacityFor(next)) {
		return r.pool.getCounted(budget, next), nil
	}
	if r.held == nil {
		r.held = &reservation{budget: budget}
	}
	r.setProgress(-1, size)
	r.waits.Add(1)
	bytes, err := budget.acquire(&r.held.claim, capacityFor(next), capacityFor(min(size, max(next, scarceGrowth*len(head)))), r.done)
	if err != nil {
		return nil, err
	}
	return r.pool.getCounted(budget, bytes), nil
}

// updateExpect predicts that the next frame will be as large as the one just completed, which has
// size bytes. readTo uses the prediction to end reads at frame boundaries.
func (r *FrameReader) updateExpect(size int) {
	r.expect = 0
	if total := sizeBytes + size; total >= expectBytesMin {
		r.expect = total
	}
}

// fill reads once into the block, after ensuring that the current frame fits.
func (r *FrameReader) fill() error {
	want := sizeBytes
	unread := r.end - r.start
	if unread >= sizeBytes { // nextBuffered has ensured that it fits
		want += int(binary.BigEndian.Uint32(r.block.data[r.start:]))
	} else {
		if unread == 0 && r.expect <= expectBytesMax {
			want = max(want, r.expect)
		}
		r.prepareBlock(want)
	}
	r.setProgress(unread, want)
	free := r.block.data[r.end:r.readTo(want)]
	n, err := r.src.Read(free)
	r.end += n
	if n == len(free) && r.expect <= expectBytesMax {
		r.blockBytes = min(2*max(r.blockBytes, len(r.block.data)), blockBytesMax)
	}
	if n > 0 {
		return nil // the next read returns the error again
	}
	if err == io.EOF && r.end > r.start {
		return io.ErrUnexpectedEOF
	}
	if err == nil {
		return io.ErrNoProgress
	}
	return err
}

// readTo returns the position in the block at which the next read should end. The current frame
// takes want bytes from r.start. If a frame size is predicted, the read ends after the current
// frame and as many frames of that size as fit, so that no partial frame has to be copied later.
func (r *FrameReader) readTo(want int) int {
	limit := len(r.block.data)
	switch {
	case r.expect == 0:
		return limit
	case r.expect > expectBytesMax:
		return min(limit, max(r.end+readAheadBytes, r.start+want))
	}
	more := (limit - r.start - want) / r.expect * r.expect
	return min(limit, r.start+want+max(more, 0))
}

// prepareBlock is called between frames. It ensures that the block can hold a frame of want bytes,
// including the size prefix, and has enough free space for an efficient read.
func (r *FrameReader) prepareBlock(want int) {
	if r.block != nil && r.start == r.end {
		switch {
		case len(r.block.data) > blockBytesMin && r.pool.Budget.Scarce():
			r.block.release()
			r.block = nil
		case !r.block.shared() && len(r.block.data) >= r.blockBytes:
			r.start, r.end = 0, 0
		}
	}
	if r.block != nil && r.start+want <= len(r.block.data) && len(r.block.data)-r.end >= readBytesMin {
		return
	}
	next := r.newBlock(want)
	if next == nil { // want is only a prediction, so the smallest block will do
		next = r.pool.get(blockBytesMin)
	}
	r.moveTo(next)
}

// finishLarge reads the rest of a large frame, doubling its buffer as the bytes arrive.
func (r *FrameReader) finishLarge() (Frame, error) {
	for r.received < r.size {
		if r.received == len(r.large.data) {
			larger, err := r.acquireBuffer(r.large.data, 2*r.received, r.size)
			if err != nil {
				return Frame{}, err
			}
			copy(larger.data, r.large.data)
			r.large.release()
			r.large = larger
		}
		r.setProgress(sizeBytes+r.received, sizeBytes+r.size)
		n, err := r.src.Read(r.large.data[r.received:min(r.size, len(r.large.data))])
		r.received += n
		switch {
		case n > 0:
		case err == io.EOF:
			return Frame{}, io.ErrUnexpectedEOF
		case err != nil:
			return Frame{}, err
		default:
			return Frame{}, io.ErrNoProgress
		}
	}
	frame := Frame{Bytes: r.large.data[:r.size:r.size], buffer: r.large, held: r.held}
	r.large, r.held = nil, nil
	r.trusted = min(max(r.trusted, r.size), trustBytesMax)
	r.updateExpect(r.size)
	return frame, nil
}
