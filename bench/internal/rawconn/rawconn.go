// Package rawconn reads Kafka responses for the benchmarks that use no client library, because it
// would take CPU time from a broker on the same machine.
package rawconn

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Reader reads the responses of one connection, whose correlation IDs count from 1.
type Reader struct {
	In     io.Reader
	Buffer []byte // holds the last response, and grows as needed
	lastID int32
}

// RoundTrip writes a request to the connection and reads its response. No other request may be in
// flight.
func (r *Reader) RoundTrip(conn io.Writer, req kmsg.Request, response kmsg.Response, bytesMax int) error {
	if _, err := conn.Write(new(kmsg.RequestFormatter).AppendRequest(nil, req, r.lastID+1)); err != nil {
		return err
	}
	response.SetVersion(req.GetVersion())
	return r.Receive(response, bytesMax)
}

// Receive waits for the next response, and decodes it in the version that response has. Its byte
// slices are valid until the next call.
func (r *Reader) Receive(response kmsg.Response, bytesMax int) error {
	var size [4]byte
	if _, err := io.ReadFull(r.In, size[:]); err != nil {
		return err
	}
	n := int(int32(binary.BigEndian.Uint32(size[:])))
	if n < 4 || n > bytesMax {
		return fmt.Errorf("invalid response size of %d bytes", n)
	}
	if n > cap(r.Buffer) {
		r.Buffer = make([]byte, n)
	}
	frame := r.Buffer[:n]
	if _, err := io.ReadFull(r.In, frame); err != nil {
		return err
	}
	r.lastID++
	if id := int32(binary.BigEndian.Uint32(frame)); id != r.lastID {
		return fmt.Errorf("got a response with correlation ID %d, want %d", id, r.lastID)
	}
	body := frame[4:]
	if response.IsFlexible() && response.Key() != kmsg.ApiVersions.Int16() {
		tags, n := binary.Uvarint(body)
		if n <= 0 || tags != 0 {
			return errors.New("unexpected tagged fields in the response header")
		}
		body = body[n:]
	}
	return response.ReadFrom(body)
}
