package envtest

import (
	"errors"
	"io"
	"net"
	"time"
)

// Timeouts of the network cases. They take no real time in a simulation or a synctest bubble.
const (
	shortTimeout = 50 * time.Millisecond // expected to expire
	longTimeout  = 20 * time.Second      // must not expire
)

// halfCloser is the method that every connection of an env.Net has in addition to net.Conn.
type halfCloser interface{ CloseWrite() error }

func (t *T) listen() net.Listener {
	l, err := t.Net.Listen(net.JoinHostPort(t.Host, "0"))
	t.must(err)
	return l
}

func (t *T) dial(address string) net.Conn {
	c, err := t.Net.Dial(t.ctx, address)
	t.must(err)
	return c
}

// pair returns both ends of a new connection.
func (t *T) pair() (dialed, accepted net.Conn) {
	l := t.listen()
	defer l.Close()
	dialed = t.dial(l.Addr().String())
	accepted, err := l.Accept()
	t.must(err)
	return dialed, accepted
}

// withPair runs a case with both ends of a new connection, and closes them afterwards.
func withPair(run func(t *T, a, b net.Conn)) func(*T) {
	return func(t *T) {
		a, b := t.pair()
		defer a.Close()
		defer b.Close()
		run(t, a, b)
	}
}

func (t *T) send(c net.Conn, text string) {
	n, err := c.Write([]byte(text))
	t.must(err)
	if n != len(text) {
		t.Fatalf("wrote %d of %d bytes without an error", n, len(text))
	}
}

// receive reads len(want) bytes and checks that they equal want.
func (t *T) receive(c net.Conn, want string) {
	got := make([]byte, len(want))
	if n, err := io.ReadFull(c, got); err != nil || string(got) != want {
		t.Fatalf("received %.40q, %v; want %.40q", got[:n], err, want)
	}
}

// expectEOF checks that the next read returns io.EOF.
func (t *T) expectEOF(c net.Conn) {
	t.must(c.SetReadDeadline(time.Now().Add(longTimeout)))
	if n, err := c.Read(make([]byte, 1)); n != 0 || err != io.EOF {
		t.Fatalf("read %d bytes, %v; want EOF", n, err)
	}
}

func (t *T) closeWrite(c net.Conn) {
	half, ok := c.(halfCloser)
	if !ok {
		t.Fatalf("a %T has no CloseWrite", c)
	}
	t.must(half.CloseWrite())
}

// fill writes until the peer's window is full, and returns the number of bytes written. It thereby
// also checks that a write blocks if the peer does not read, and honours its deadline.
func (t *T) fill(c net.Conn) int {
	const enough = 64 << 20
	chunk := randomBytes(7, 256<<10)
	for total := 0; ; {
		t.must(c.SetWriteDeadline(time.Now().Add(shortTimeout)))
		n, err := c.Write(chunk)
		total += n
		if timedOut(err) {
			t.must(c.SetWriteDeadline(time.Time{}))
			return total
		}
		t.must(err)
		if total > enough {
			t.Fatalf("wrote %d bytes without blocking, although the peer does not read", total)
		}
	}
}

func timedOut(err error) bool {
	netErr, ok := errors.AsType[net.Error](err)
	return ok && netErr.Timeout()
}

// within fails the case unless run returns within longTimeout.
func (t *T) within(what string, run func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		run()
	}()
	timer := time.NewTimer(longTimeout)
	defer timer.Stop()
	select {
	case <-done:
	case <-timer.C:
		t.Fatalf("%s still blocks after %v", what, longTimeout)
	}
}
