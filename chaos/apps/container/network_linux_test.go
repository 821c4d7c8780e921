package container

import (
	"io"
	"net"
	"os"
	"syscall"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/chaos/apps/external"
)

// newNetwork returns a network whose holder runs in this process.
func newNetwork(t *testing.T) *network {
	pair, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_SEQPACKET, 0)
	testutil.Must(t, err)
	var ends []*net.UnixConn
	for _, descriptor := range pair {
		file := os.NewFile(uintptr(descriptor), "holder")
		conn, err := net.FileConn(file)
		testutil.Must(t, err)
		file.Close()
		ends = append(ends, conn.(*net.UnixConn))
	}
	go func() {
		defer ends[1].Close()
		serveSockets(ends[1])
	}()
	n := &network{holder: ends[0]}
	t.Cleanup(n.close)
	return n
}

func TestNetworkForwardsUntilItIsMuted(t *testing.T) {
	n := newNetwork(t)
	server, err := net.Listen("tcp", "127.0.0.1:0")
	testutil.Must(t, err)
	defer server.Close()
	dial := func() (net.Conn, error) { return n.Dial(external.Port(server.Addr().String())) }
	if err := n.Route(server.Addr().String(), dial); err == nil {
		t.Error("got no error for an address that is in use")
	}
	testutil.Must(t, n.Route("127.0.0.1:0", dial))
	for _, want := range []string{"request", ""} {
		client, err := net.Dial("tcp", n.listeners[0].Addr().String())
		testutil.Must(t, err)
		_, err = io.WriteString(client, "request")
		testutil.Must(t, err)
		client.Close()
		conn, err := server.Accept()
		testutil.Must(t, err)
		if got, err := io.ReadAll(conn); string(got) != want || err != nil {
			t.Errorf("got %q and the error %v, want %q", got, err, want)
		}
		conn.Close()
		n.Mute()
	}
}
