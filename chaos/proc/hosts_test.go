package proc

import (
	"io"
	"net"
	"os"
	"strconv"
	"testing"
	"time"

	"odradek/broker/base/testutil"
	"odradek/chaos"
)

// echoAt makes the test binary run an echo server at the given address. That is the program in each
// namespace.
const echoAt = "ODRADEK_ECHO_AT"

func TestMain(m *testing.M) {
	if address := os.Getenv(echoAt); address != "" {
		echo(address)
		return
	}
	os.Exit(m.Run())
}

func echo(address string) {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		panic(err)
	}
	for {
		conn, err := listener.Accept()
		if err != nil {
			panic(err)
		}
		go io.Copy(conn, conn)
	}
}

// responseTimeout is how long a test waits for a response that must arrive.
const responseTimeout = 2 * time.Minute

// When one direction to one of two nodes is cut, its open connection goes silent while the other
// node still responds. After the fault, both respond.
func TestCutLinkBetweenNamespacesBlocksOnlyThatNode(t *testing.T) {
	l := newLinks(2, chaos.Stream(1, "links"))
	h, err := newHosts(l, 2)
	if err != nil {
		if left := h.close(); left != nil {
			t.Log(left)
		}
		t.Skip(err)
	}
	defer func() {
		if err := h.close(); err != nil {
			t.Error(err)
		}
	}()
	conns := map[int]net.Conn{}
	for number := 1; number <= 2; number++ {
		address := net.JoinHostPort(h.address(number), strconv.Itoa(basePort))
		process := h.command(number, os.Args[0])
		process.Env = append(os.Environ(), echoAt+"="+address)
		if err := process.Start(); err != nil {
			t.Fatal(err)
		}
		defer func() {
			process.Process.Kill()
			process.Wait()
		}()
		testutil.Retry(t, "the echo server to listen", func() (err error) {
			conns[number], err = net.DialTimeout("tcp", address, time.Second)
			return err
		})
		defer conns[number].Close()
	}
	responds := func(number int, within time.Duration) bool {
		conn := conns[number]
		if _, err := conn.Write([]byte{1}); err != nil {
			t.Fatal(err)
		}
		conn.SetReadDeadline(time.Now().Add(within))
		_, err := io.ReadFull(conn, make([]byte, 1))
		return err == nil
	}
	if !responds(1, responseTimeout) || !responds(2, responseTimeout) {
		t.Fatal("a node does not respond before any link is cut")
	}
	l.set(chaos.InForce{{Fault: chaos.Fault{Kind: chaos.Isolate, Target: chaos.Node(2), Params: chaos.Params{Clients: true}}, Nodes: []int{2}}})
	if err := h.update(); err != nil {
		t.Fatal(err)
	}
	if responds(2, 300*time.Millisecond) || !responds(1, responseTimeout) {
		t.Error("the wrong node is cut off")
	}
	l.set(nil)
	if err := h.update(); err != nil {
		t.Fatal(err)
	}
	conns[2].SetReadDeadline(time.Now().Add(responseTimeout))
	if _, err := io.ReadFull(conns[2], make([]byte, 1)); err != nil {
		t.Errorf("data sent during the cut did not arrive afterwards: %v", err)
	}
}
