package app

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"

	"odradek/chaos/apps/external"
	"odradek/sim/host"
	"odradek/sim/netsim"
)

// A socket is a connection that the simulator itself uses. The built-in HTTP servers and client do not
// run in a guest, because package net/http would make every simulation larger. They cannot use its
// Server or Transport either, whose goroutines and timers are not deterministic.
type socket struct {
	conn             *netsim.Conn
	received, unsent []byte
	err              error // why nothing more will be received
	closed           bool
	closeWhenSent    bool
}

// newSocket calls onChange in an event of its own whenever the socket may have received data or failed.
func newSocket(simulation *host.Simulation, conn *netsim.Conn, onChange func(*socket)) *socket {
	s, scheduled := &socket{conn: conn}, false
	poll := func() {
		if scheduled = false; s.closed || !conn.Readable() && !conn.Writable() {
			return
		}
		s.read()
		onChange(s)
		s.write()
	}
	conn.Notify = func() {
		if !scheduled {
			scheduled = true
			simulation.After(0, poll)
		}
	}
	conn.Notify() // data may have arrived before the connection was accepted
	return s
}

func (s *socket) read() {
	var buffer [4096]byte
	for s.err == nil && s.conn.Readable() {
		n, err := s.conn.Read(buffer[:])
		if s.received = append(s.received, buffer[:n]...); n == 0 {
			s.err = cmp.Or(err, io.EOF)
		}
	}
}

func (s *socket) write() {
	for len(s.unsent) > 0 && !s.closed {
		n, err := s.conn.Write(s.unsent)
		if errors.Is(err, netsim.ErrAgain) {
			return
		}
		if s.unsent = s.unsent[n:]; err != nil { // the next read fails too
			s.unsent = nil
		}
	}
	if s.closeWhenSent {
		s.close()
	}
}

func (s *socket) close() {
	s.closed = true
	s.conn.Close()
}

var headerEnd = []byte("\r\n\r\n")

// An httpHandler handles a request whose body has arrived. If it returns false, the connection is
// closed without a response.
type httpHandler func(w http.ResponseWriter, request *http.Request, body []byte) (respond bool)

// serveHTTP serves HTTP/1.1 on a port of a machine without a process.
func (a *apps) serveHTTP(n *host.Node, port int, handle httpHandler) error {
	listener, err := n.Host().Listen(fmt.Sprintf(":%d", port))
	if err != nil {
		return err
	}
	listener.Notify = func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			newSocket(a.Simulation, conn, func(s *socket) {
				for !s.closeWhenSent && serveRequest(s, handle) {
				}
				if len(s.received) > external.CallBytesMax {
					a.tap.observer.MarkIncomplete(fmt.Sprintf("%s received an HTTP request of more than %d bytes", n.Name(), external.CallBytesMax))
					s.closeWhenSent = true
				}
				s.closeWhenSent = s.closeWhenSent || s.err != nil
			})
		}
	}
	return nil
}

// serveRequest handles the first request that a socket has received, and reports whether it was
// complete.
func serveRequest(s *socket, handle httpHandler) bool {
	if !bytes.Contains(s.received, headerEnd) {
		return false
	}
	unread := bytes.NewReader(s.received)
	buffered := bufio.NewReader(unread)
	request, err := http.ReadRequest(buffered)
	if err != nil {
		s.unsent, s.closeWhenSent = append(s.unsent, "HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n"...), true
		return false
	}
	body, err := io.ReadAll(request.Body)
	if err != nil {
		return false
	}
	s.received = s.received[len(s.received)-unread.Len()-buffered.Buffered():]
	request.Body, request.RemoteAddr = io.NopCloser(bytes.NewReader(body)), s.conn.RemoteAddr().String()
	w := &responseBuffer{header: http.Header{}}
	if !handle(w, request, body) {
		s.closeWhenSent = true
		return true
	}
	response := http.Response{
		StatusCode: cmp.Or(w.status, http.StatusOK), ProtoMajor: 1, ProtoMinor: 1, Header: w.header, Request: request, Close: request.Close,
		Body: io.NopCloser(&w.Buffer), ContentLength: int64(w.Len()),
	}
	text := bytes.NewBuffer(s.unsent)
	err = response.Write(text)
	s.unsent, s.closeWhenSent = text.Bytes(), request.Close || err != nil
	return true
}

// A responseBuffer is an http.ResponseWriter that keeps the response.
type responseBuffer struct {
	bytes.Buffer
	header http.Header
	status int
}

func (w *responseBuffer) Header() http.Header    { return w.header }
func (w *responseBuffer) WriteHeader(status int) { w.status = cmp.Or(w.status, status) }
