package wire

import (
	"encoding/binary"
	"fmt"
	"sync"
	"time"

	"odradek/broker/env"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Slice is a part of a response that is stored elsewhere, such as a commitlog.Slice in a log's segment.
type Slice interface {
	// Len returns the size in bytes.
	Len() int
	// ReadInto copies the slice into buf, which has Len bytes.
	ReadInto(buf []byte) error
	// Release drops the reference to the underlying storage. It is called exactly once.
	Release()
}

// Bytes is a Slice in memory, which is sent without being copied. Its content must not change.
type Bytes []byte

// Len implements Slice.
func (b Bytes) Len() int { return len(b) }

// ReadInto implements Slice.
func (b Bytes) ReadInto(buf []byte) error {
	copy(buf, b)
	return nil
}

// Release implements Slice.
func (Bytes) Release() {}

// Parts is a Slice that consists of other Slices. Each is sent as it would be on its own.
type Parts []Slice

// Len implements Slice.
func (p Parts) Len() (n int) {
	for _, part := range p {
		n += part.Len()
	}
	return n
}

// ReadInto implements Slice.
func (p Parts) ReadInto(buf []byte) error {
	for _, part := range p {
		if err := part.ReadInto(buf[:part.Len()]); err != nil {
			return err
		}
		buf = buf[part.Len():]
	}
	return nil
}

// Release implements Slice.
func (p Parts) Release() {
	for _, part := range p {
		part.Release()
	}
}

// FileSlice is a Slice that is a range of a file, which can be sent with sendfile (env.Sender) or
// read in pieces.
type FileSlice interface {
	Slice
	File() env.File
	// Position returns the slice's offset in the file, in bytes.
	Position() int64
	// Verify is called after a send failed, because the cause may be the file rather than the
	// connection.
	Verify()
}

// Response is a complete response frame, including its size prefix. It consists of encoded bytes,
// with Slices inserted between them. A Response is a small handle: its contents come from a pool,
// and Release returns them. The zero Response is empty.
type Response struct {
	// Mute is how long to stop reading from the connection after this response (a quota's throttle
	// time).
	Mute time.Duration

	*arena
}

// arena holds the contents of a Response. Invariant: slices is sorted by at, and every at is at
// most len(bytes).
type arena struct {
	bytes    []byte
	slices   []placedSlice
	released func() // may be nil
	err      error  // see Response.Err
}

// placedSlice is a Slice with its position in a response: it is sent after arena.bytes[:at].
type placedSlice struct {
	at    int
	slice Slice
}

var arenas = sync.Pool{New: func() any { return new(arena) }}

// arenaBytesMax is the largest buffer, in bytes, that an arena keeps when it returns to the pool.
const arenaBytesMax = 1 << 20

// newArena returns an arena with a placeholder for the frame's size.
func newArena() *arena {
	a := arenas.Get().(*arena)
	a.bytes, a.err = append(a.bytes[:0], 0, 0, 0, 0), nil
	return a
}

// finish writes the frame's size and returns the arena as a response.
func (a *arena) finish() Response {
	r := Response{arena: a}
	binary.BigEndian.PutUint32(a.bytes, uint32(r.Len()-sizeBytes))
	return r
}

// EncodeResponse encodes resp as the response to the request with header h, in that request's version.
func EncodeResponse(h Header, resp kmsg.Response) Response {
	if resp.Key() != h.Key {
		panic(fmt.Sprintf("wire: response key %d does not match request key %d", resp.Key(), h.Key))
	}
	resp.SetVersion(h.Version)
	a := newArena()
	a.bytes = appendResponseHeader(a.bytes, h.CorrelationID, h.Key, resp.IsFlexible())
	if encoded := resp.AppendTo(a.bytes); encoded != nil {
		a.bytes = encoded
	} else {
		a.err = fieldTooLong(h.Key)
	}
	return a.finish()
}

// fieldTooLong returns the error for a message that kmsg did not encode.
func fieldTooLong(key int16) error {
	return fmt.Errorf("a field of %s is too long to be encoded", kmsg.NameForKey(key))
}

// Err returns an error if the response could not be encoded, because a field is too long. Such a
// response cannot be sent, but must still be released.
func (r Response) Err() error { return r.err }

// BareResponse returns a frame without a Kafka header, in response to a SASL message that had none.
func BareResponse(content []byte) Response {
	a := newArena()
	a.bytes = append(a.bytes, content...)
	return a.finish()
}

// IsZero reports whether r is the zero Response.
func (r Response) IsZero() bool { return r.arena == nil }

// Len is the size of the whole frame, in bytes.
func (r Response) Len() int {
	n := len(r.bytes)
	for _, s := range r.slices {
		n += s.slice.Len()
	}
	return n
}

// SliceLenMax is the size of the largest slice, in bytes.
func (r Response) SliceLenMax() int {
	n := 0
	for _, s := range r.slices {
		n = max(n, s.slice.Len())
	}
	return n
}

// MemoryLen is the number of bytes held in memory, which excludes slices other than Bytes.
func (r Response) MemoryLen() int {
	n := len(r.bytes)
	for _, s := range r.slices {
		if inMemory, ok := s.slice.(Bytes); ok {
			n += len(inMemory)
		}
	}
	return n
}

// Each calls fn for the response's pieces in order, each either bytes or a slice, until fn fails.
func (r Response) Each(fn func(bytes []byte, slice Slice) error) error {
	if r.err != nil {
		return r.err
	}
	at := 0
	for _, s := range r.slices {
		if s.at > at {
			if err := fn(r.bytes[at:s.at], nil); err != nil {
				return err
			}
		}
		at = s.at
		if err := fn(nil, s.slice); err != nil {
			return err
		}
	}
	if at < len(r.bytes) {
		return fn(r.bytes[at:], nil)
	}
	return nil
}

// OnRelease sets a function that Release calls. It must not block.
func (r Response) OnRelease(f func()) { r.released = f }

// Release releases the slices and returns the memory to its pool. It must be called exactly once.
// The server does that for every response that it is given, sent or not.
func (r Response) Release() {
	for i := range r.slices {
		r.slices[i].slice.Release()
		r.slices[i] = placedSlice{}
	}
	a := r.arena
	if a.released != nil {
		a.released()
	}
	a.slices, a.released = a.slices[:0], nil
	if cap(a.bytes) > arenaBytesMax {
		a.bytes = nil
	}
	arenas.Put(a)
}

// AppendTo appends the whole frame to b, reading the slices. For tests and small responses.
func (r Response) AppendTo(b []byte) ([]byte, error) {
	err := r.Each(func(bytes []byte, slice Slice) error {
		if slice == nil {
			b = append(b, bytes...)
			return nil
		}
		at := len(b)
		b = append(b, make([]byte, slice.Len())...)
		return slice.ReadInto(b[at:])
	})
	return b, err
}
