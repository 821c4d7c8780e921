package bench

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"net"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/bench/internal/rawconn"
)

// link is a connection to one broker for the "batches" client. A single goroutine pipelines
// requests and reads their responses, which arrive in order. A client library would use more
// goroutines, and take CPU time from a broker on the same machine.
type link struct {
	conn      *countedConn
	in        *bufio.Reader
	formatter *kmsg.RequestFormatter
	versions  map[int16]int16 // the broker's highest version of each API key
	stop      func() bool

	lastSent  int32          // the last correlation ID sent
	responses rawconn.Reader // reads from in
}

const (
	// linkReadBytes is the size of a link's read buffer. It is large enough for many produce
	// responses. It is deliberately much smaller than a fetch response, because bytes that pass
	// through the buffer are copied an extra time.
	linkReadBytes = 4 << 10
	// responseSlackBytes is how much a response may exceed the requested maximum size.
	responseSlackBytes = 1 << 20
	// correlationAt is the offset of a request's correlation ID, after its size, key and version.
	correlationAt = 8
)

// openLink connects to a broker and negotiates API versions. The link is closed by close, or when
// ctx is done.
func (r *run) openLink(ctx context.Context, address string) (*link, error) {
	conn, err := r.wire.dialAuthenticated(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	l := &link{
		conn: conn.(*countedConn), in: bufio.NewReaderSize(conn, linkReadBytes),
		formatter: kmsg.NewRequestFormatter(kmsg.FormatterClientID("odradek-bench")), versions: map[int16]int16{},
	}
	l.responses.In = l.in
	l.stop = context.AfterFunc(ctx, func() { conn.Close() })
	response := kmsg.NewPtrApiVersionsResponse()
	if err := errors.Join(l.send(net.Buffers{l.request(kmsg.NewPtrApiVersionsRequest())}), l.receive(response, responseSlackBytes)); err != nil {
		l.close()
		return nil, err
	}
	for _, each := range response.ApiKeys {
		l.versions[each.ApiKey] = each.MaxVersion
	}
	return l, nil
}

func (l *link) close() {
	l.stop()
	l.conn.Close() // no pending response is needed any more
}

// request encodes a request in the highest version that both sides support. Its correlation ID is 0
// until send sets it.
func (l *link) request(req kmsg.Request) []byte {
	req.SetVersion(min(l.versions[req.Key()], req.MaxVersion()))
	return l.formatter.AppendRequest(nil, req, 0)
}

// setCorrelationID writes the next correlation ID into an encoded request. The slice only needs to
// hold the start of the request's header.
func (l *link) setCorrelationID(request []byte) {
	l.lastSent++
	binary.BigEndian.PutUint32(request[correlationAt:], uint32(l.lastSent))
}

// send assigns a correlation ID to a request, which may be split into pieces, and sends it.
func (l *link) send(pieces net.Buffers) error {
	l.setCorrelationID(pieces[0])
	return l.conn.writeAll(pieces)
}

// receive waits for the next response and decodes it. The response's byte slices are valid until
// the next call.
func (l *link) receive(response kmsg.Response, bytesMax int32) error {
	response.SetVersion(min(l.versions[response.Key()], response.MaxVersion()))
	return l.responses.Receive(response, int(bytesMax)+responseSlackBytes)
}

// responseBuffered reports whether a complete response is buffered, so that receive would not
// block.
func (l *link) responseBuffered() bool {
	if l.in.Buffered() < 4 {
		return false
	}
	size, _ := l.in.Peek(4)
	return l.in.Buffered() >= 4+int(binary.BigEndian.Uint32(size))
}
