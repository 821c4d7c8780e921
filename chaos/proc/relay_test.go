package proc

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"odradek/broker/base/ports"
	"odradek/chaos"
)

// relayFixture is an echo server behind the relay of node 1 of 3. Its callers count as node 2.
type relayFixture struct {
	t       *testing.T
	links   *links
	relay   *relay
	caller  atomic.Int64
	inForce chaos.InForce
}

func (h *relayFixture) begin(act chaos.Act) {
	h.inForce.Begin(act)
	h.links.set(h.inForce)
}

func (h *relayFixture) end(index int) {
	h.inForce.End(index)
	h.links.set(h.inForce)
}

func newRelayFixture(t *testing.T) *relayFixture {
	t.Helper()
	server, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	go func() {
		for {
			conn, err := server.Accept()
			if err != nil {
				return
			}
			go func() {
				io.Copy(conn, conn)
				conn.Close()
			}()
		}
	}()
	h := &relayFixture{t: t, links: newLinks(3, rand.New(rand.NewPCG(1, 1)))}
	h.relay = &relay{links: h.links, address: ports.Address(t), route: func() (int, string) { return 1, server.Addr().String() }, owner: func(int, int) int { return int(h.caller.Load()) }}
	h.caller.Store(2)
	if err := h.relay.listen(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(h.relay.refuse)
	return h
}

func (h *relayFixture) dial() net.Conn {
	h.t.Helper()
	conn, err := net.Dial("tcp", h.relay.address)
	if err != nil {
		h.t.Fatal(err)
	}
	h.t.Cleanup(func() { conn.Close() })
	return conn
}

func (h *relayFixture) send(conn net.Conn, text string) {
	h.t.Helper()
	if _, err := conn.Write([]byte(text)); err != nil {
		h.t.Fatal(err)
	}
}

// expect reads the given text or, if it is empty, checks that nothing arrives for a moment.
func (h *relayFixture) expect(conn net.Conn, text string) {
	h.t.Helper()
	if text == "" {
		conn.SetReadDeadline(time.Now().Add(50 * time.Millisecond))
		if n, err := conn.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			h.t.Errorf("read %d bytes with error %v, want a timeout", n, err)
		}
		conn.SetReadDeadline(time.Time{})
		return
	}
	got := make([]byte, len(text))
	if _, err := io.ReadFull(conn, got); err != nil || string(got) != text {
		h.t.Errorf("read %q with error %v, want %q", got, err, text)
	}
}

func act(kind chaos.Kind, index int, params chaos.Params, nodes ...int) chaos.Act {
	return chaos.Act{Index: index, Nodes: nodes, Fault: chaos.Fault{Kind: kind, For: 1, Params: params}}
}

// Data sent over a cut link arrives when the cut ends. Two overlapping faults cut the link until
// both have ended.
func TestCutLinkBuffersData(t *testing.T) {
	for _, fault := range []chaos.Act{
		act(chaos.Isolate, 0, chaos.Params{}, 1),
		act(chaos.OneWay, 0, chaos.Params{Direction: "in"}, 1),
		act(chaos.OneWay, 0, chaos.Params{Direction: "out"}, 1),
	} {
		h := newRelayFixture(t)
		conn := h.dial()
		h.send(conn, "before")
		h.expect(conn, "before")
		h.begin(fault)
		h.begin(act(chaos.Isolate, 1, chaos.Params{}, 2))
		h.send(conn, "held")
		fresh := h.dial()
		h.send(fresh, "new")
		h.end(1)
		h.expect(conn, "")
		h.expect(fresh, "")
		h.end(0)
		h.expect(conn, "held")
		h.expect(fresh, "new")
	}
}

func TestResetAbortsAConnectionOpenedDuringACut(t *testing.T) {
	h, cut := newRelayFixture(t), act(chaos.Isolate, 0, chaos.Params{}, 1)
	h.begin(cut)
	conn := h.dial()
	h.send(conn, "held")
	for h.links.clientAt(h.relay.address) == unidentified {
		time.Sleep(time.Millisecond)
	}
	h.links.reset(cut)
	h.end(0)
	if n, err := conn.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("read %d bytes with error %v, want a reset", n, err)
	}
}

// A fault between other nodes, or one that excludes clients, does not affect this link.
func TestFaultsOnOtherLinksHaveNoEffect(t *testing.T) {
	h := newRelayFixture(t)
	h.begin(act(chaos.Isolate, 0, chaos.Params{Clients: true}, 3))
	conn := h.dial()
	h.send(conn, "x")
	h.expect(conn, "x")
	h.caller.Store(chaos.Clients)
	h.begin(act(chaos.Isolate, 1, chaos.Params{}, 1))
	client := h.dial()
	h.send(client, "y")
	h.expect(client, "y")
}

// A fault of an app's network affects only its instance, which also shares the faults of all clients.
func TestInstancesHaveTheirOwnLinks(t *testing.T) {
	h := newRelayFixture(t)
	h.links.named = []string{"app-1", "app-2"}
	dial := func(name string) net.Conn {
		h.caller.Store(int64(h.links.number(name)))
		conn := h.dial()
		h.send(conn, "x")
		h.expect(conn, "x")
		return conn
	}
	first, second := dial("app-1"), dial("app-2")
	cut := chaos.NetworkFault{Kind: chaos.NetworkCutIn, Instance: "app-1", Peer: chaos.PeerBrokers}
	h.links.beginAppFault(cut)
	h.send(first, "held")
	h.send(second, "spared")
	h.expect(second, "spared")
	h.expect(first, "")
	h.links.endAppFault(cut)
	h.expect(first, "held")

	h.links.beginAppFault(chaos.NetworkFault{Kind: chaos.NetworkReset, Instance: "app-1", Peer: "node-1"})
	if _, err := first.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("read after a reset returned %v, want ECONNRESET", err)
	}
	h.begin(act(chaos.Isolate, 0, chaos.Params{Clients: true}, 1))
	h.send(second, "held")
	h.expect(second, "")
	h.end(0)
	h.expect(second, "held")
}

func TestResetReachesTheCaller(t *testing.T) {
	h := newRelayFixture(t)
	conn := h.dial()
	h.send(conn, "x")
	h.expect(conn, "x")
	h.links.reset(act(chaos.Reset, 0, chaos.Params{}, 3))
	h.send(conn, "spared")
	h.expect(conn, "spared")
	h.links.reset(act(chaos.Reset, 1, chaos.Params{}, 1))
	if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("read after a reset returned %v, want ECONNRESET", err)
	}
}

// A node that is down refuses connections, and has the same address when it returns.
func TestStoppedNodeRefusesConnections(t *testing.T) {
	h := newRelayFixture(t)
	h.relay.refuse()
	if _, err := net.Dial("tcp", h.relay.address); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("dialing a node that is down returned %v, want ECONNREFUSED", err)
	}
	if err := h.relay.listen(); err != nil {
		t.Fatal(err)
	}
	conn := h.dial()
	h.send(conn, "back")
	h.expect(conn, "back")
}

// Delays and a bandwidth limit preserve order and content, and the end of the stream comes last.
func TestSlowLinkPreservesOrder(t *testing.T) {
	h := newRelayFixture(t)
	h.begin(act(chaos.SlowLink, 0, chaos.Params{
		Delay: &chaos.Delay{Distribution: "exponential", Mean: chaos.Duration(2 * time.Millisecond)}, BytesPerSecond: 1 << 20}, 1))
	conn := h.dial()
	sent := make([]byte, 100_000)
	for i := range sent {
		sent[i] = byte(i * i >> 3)
	}
	go func() {
		for rest := sent; len(rest) > 0; rest = rest[1000:] {
			conn.Write(rest[:1000])
		}
		conn.(*net.TCPConn).CloseWrite()
	}()
	got, err := io.ReadAll(conn)
	if err != nil || !bytes.Equal(got, sent) {
		t.Errorf("read %d of %d bytes with error %v, want the same bytes", len(got), len(sent), err)
	}
}

// The kernel's tables identify the process that owns a connection.
func TestConnectionIsAttributedToItsProcess(t *testing.T) {
	if !canIdentifyOwners {
		t.Skip("this system has no such tables")
	}
	h := newRelayFixture(t)
	conn := h.dial()
	inode := inodeOf(conn.LocalAddr().(*net.TCPAddr).Port, conn.RemoteAddr().(*net.TCPAddr).Port)
	if inode == "" || !owns(os.Getpid(), inode) {
		t.Errorf("socket %q is not attributed to this process", inode)
	}
	if owns(os.Getppid(), inode) {
		t.Error("the socket is also attributed to the parent process")
	}
}
