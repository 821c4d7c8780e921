package web

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"
)

// TestIdleConnectionsAreEvicted fills the port with connections that are silent, idle after a
// request, or stuck in their headers. A new client must get a response each time.
func TestIdleConnectionsAreEvicted(t *testing.T) {
	const limit = 4
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := Serve(listener, http.NotFoundHandler(), limit, slog.New(slog.DiscardHandler))
	defer s.Close()
	connect := func(text string) net.Conn {
		conn, err := net.Dial("tcp", listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		conn.SetDeadline(time.Now().Add(idleTimeout / 2))
		io.WriteString(conn, text)
		return conn
	}
	const request = "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"
	for _, text := range []string{request, "", "GET / HTTP/1.1\r\n"} {
		for range 2 * limit {
			connect(text)
		}
		if _, err := http.ReadResponse(bufio.NewReader(connect(request)), nil); err != nil {
			t.Errorf("after connections that sent %q: %v, want a response", text, err)
		}
	}
}

func TestEvictionOrder(t *testing.T) {
	l := limit(nil, 4)
	names := map[*conn]string{}
	add := func(name string, host int) (added *conn, evicted string) {
		c := &conn{listener: l, host: netip.MustParseAddr(fmt.Sprint("10.0.0.", host))}
		names[c] = name
		return c, names[l.add(c)]
	}
	add("probe", 1)
	search, _ := add("search", 2)
	search.setBusy(true)
	add("flood 0", 2)
	add("flood 1", 2)
	for i := range 5 {
		if _, evicted := add(fmt.Sprint("flood ", i+2), 2); evicted != fmt.Sprint("flood ", i) {
			t.Fatalf("evicted %q, want flood %d: the oldest idle connection of the host with the most", evicted, i)
		}
	}
	if len(l.open) != 4 {
		t.Errorf("%d connections are open, want 4", len(l.open))
	}
}

func TestBusyConnectionsDoNotEvictAProbe(t *testing.T) {
	l := limit(nil, 8)
	for range l.max {
		c := &conn{listener: l}
		l.add(c)
		c.setBusy(true)
	}
	probe := &conn{listener: l}
	l.add(probe)
	if l.add(&conn{listener: l}) == probe {
		t.Error("a new connection was evicted by the next one, because all others are busy")
	}
}

func TestUnreadResponsesCloseConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, response := limit(nil, 100), make([]byte, unreadBytesMax/4)
		results := make(chan error, 10)
		respond := func(user string) net.Conn {
			client, server := net.Pipe()
			t.Cleanup(func() { client.Close() })
			l.Listener = acceptedConn{conn: server}
			c, _ := l.Accept()
			c.(*conn).user.Store(user)
			go func() {
				_, err := c.Write(response)
				results <- err
			}()
			synctest.Wait()
			return client
		}
		ann := respond("ann")
		for range 8 {
			respond("eve")
		}
		if closed := len(results); closed != 3 || !errors.Is(<-results, io.ErrClosedPipe) {
			t.Errorf("%d of 8 stalled connections were closed, want 3", closed)
		}
		if _, err := io.CopyN(io.Discard, ann, int64(len(response))); err != nil {
			t.Errorf("another user's response: %v", err)
		}
	})
}

// acceptedConn is a listener that returns one connection.
type acceptedConn struct {
	net.Listener
	conn net.Conn
}

func (l acceptedConn) Accept() (net.Conn, error) { return l.conn, nil }
