package proc

import (
	"bytes"
	"errors"
	"io"
	"net"
	"sync"
	"time"
)

// A relay is a TCP proxy in front of one listener of a node, through which link faults are
// injected. The node advertises the relay's address. While the node's process is down, the relay
// does not listen either, so connections are refused as they would be by the node.
//
// A link that a relay cuts differs from a real cut in two ways. The relay completes the TCP
// handshake, so a connection attempt succeeds and only its first request hangs. Also, data that the
// kernel buffered before the cut still arrives.
type relay struct {
	links   *links
	address string // the advertised address
	// brokerPort is set for the listener that clients and other brokers use.
	brokerPort bool
	// route returns the machine that receives the next connection, and the address where it listens.
	route func() (machine int, backend string)
	// owner maps the ports of a connection to the machine that opened it, or to chaos.Clients.
	owner func(local, remote int) int
	// observe, if not nil, returns the observer of a new connection, or nil.
	observe func(from, to int) *tappedConn
	// filter, if not nil, replaces observe. It returns the functions that pump calls for each direction.
	filter func(*relayed) (request, response func([]byte) bool)
	// security, if not nil, lets a user's programs use TLS. Their protocol must start with a request.
	security *security

	mu       sync.Mutex
	listener net.Listener
}

// listen opens the relay's listener, on its previous address if it has one.
func (r *relay) listen() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.listener != nil {
		return nil
	}
	address := r.address
	if address == "" {
		address = "127.0.0.1:0"
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	r.listener, r.address = listener, listener.Addr().String()
	go r.accept(listener)
	return nil
}

// refuse stops listening. Open connections continue.
func (r *relay) refuse() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.listener != nil {
		_ = r.listener.Close() // closing a listener loses no data
		r.listener = nil
	}
}

func (r *relay) accept(listener net.Listener) {
	for {
		conn, err := listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			time.Sleep(10 * time.Millisecond) // for example, out of file descriptors
			continue
		}
		go r.serve(conn)
	}
}

// serve dials the node once both directions are open, and copies bytes until either end closes.
func (r *relay) serve(near net.Conn) {
	from := r.owner(near.RemoteAddr().(*net.TCPAddr).Port, near.LocalAddr().(*net.TCPAddr).Port)
	to, backend := r.route()
	var tapped *tappedConn
	if r.observe != nil {
		tapped = r.observe(from, to)
	}
	if !r.awaitLink(from, to, near) {
		abort(near)
		return
	}
	far, err := net.DialTimeout("tcp", backend, Patience) // a busy server is no fault of the plan
	if err != nil {
		abort(near)
		return
	}
	c := &relayed{from: from, to: to, near: near, far: far, brokerPort: r.brokerPort}
	if tapped != nil {
		tapped.relayed = c
	}
	r.links.add(c)
	defer r.links.remove(c)
	if r.security != nil && from > r.links.nodes {
		if near, err = r.security.accept(near, r.links.name(from)); err != nil {
			abort(c.near)
			abort(far)
			return
		}
	}
	request, response := tapped.request, tapped.response
	if r.filter != nil {
		request, response = r.filter(c)
	}
	var both sync.WaitGroup
	both.Go(func() { r.pump(c, from, to, near, far, true, request) })
	both.Go(func() { r.pump(c, to, from, far, near, false, response) })
	both.Wait()
	near.Close()
	far.Close()
}

// awaitLink reports whether both directions have opened for a new connection. Meanwhile, a reset of
// the link aborts it, because the client regards it as established, and may have sent a request.
func (r *relay) awaitLink(from, to int, near net.Conn) bool {
	waiting := &relayed{from: from, to: to, near: near, far: near}
	r.links.add(waiting)
	defer r.links.remove(waiting)
	for _, way := range [][2]int{{from, to}, {to, from}} {
		if _, ok := r.links.open(way[0], way[1], nil); !ok {
			return false
		}
	}
	return true
}

// A chunk is data in transit.
type chunk struct {
	data []byte
	due  time.Time
}

// The size of one read, and the number of reads that a slow link buffers per direction before the
// sender blocks.
const (
	chunkBytes     = 64 << 10
	chunksInFlight = 64
)

// pump copies from src to dst, subject to the condition of the link between the two machines. It
// calls sent with all data, and forwards it if that returns true. requests is set if src opened the
// connection.
func (r *relay) pump(conn *relayed, from, to int, src, dst net.Conn, requests bool, sent func([]byte) bool) {
	way, done := make(chan chunk, chunksInFlight), make(chan struct{})
	go func() {
		defer close(done)
		r.deliver(conn, from, to, way, dst)
	}()
	var due time.Time
	var err error
	for read := make([]byte, chunkBytes); err == nil; {
		var n int
		n, err = src.Read(read)
		if n == 0 {
			continue
		}
		p := chunk{data: bytes.Clone(read[:n])}
		if !sent(p.data) {
			continue
		}
		c, _ := r.links.on(from, to)
		if at := time.Now().Add(r.links.sample(c.delay) + c.fixedDelay); at.After(due) {
			due = at // preserves the order
		}
		p.due = due
		if late := r.links.lateness(c, p.data); requests && late > 0 {
			abort(src)
			p.due, err = due.Add(late), io.EOF // a forwarded reset could discard the request
		}
		select {
		case way <- p:
		case <-done:
			abort(src) // the destination has failed
			return
		}
	}
	close(way)
	<-done
	if !errors.Is(err, io.EOF) {
		abort(dst) // forward the reset
	}
}

// deliver writes each chunk when it is due and the link is open, and then forwards the end of the
// stream.
func (r *relay) deliver(conn *relayed, from, to int, way <-chan chunk, dst net.Conn) {
	for p := range way {
		time.Sleep(time.Until(p.due))
		r.links.awaitFirewall(conn)
		c, ok := r.links.open(from, to, nil)
		if !ok {
			abort(dst)
			return
		}
		if c.bytesPerSecond > 0 {
			time.Sleep(time.Duration(int64(len(p.data)) * int64(time.Second) / c.bytesPerSecond))
		}
		if _, err := dst.Write(p.data); err != nil {
			return
		}
	}
	r.links.awaitFirewall(conn)
	if _, ok := r.links.open(from, to, nil); !ok {
		abort(dst)
		return
	}
	if stream, ok := dst.(interface{ CloseWrite() error }); ok {
		_ = stream.CloseWrite() // if the connection has failed, its reader will notice
	}
}
