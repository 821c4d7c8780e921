package osenv

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"time"
)

// Callers tell timeouts, resets and their own Close apart, and log the text.
func TestConnErrorsMatchPackageNet(t *testing.T) {
	for name, c := range map[string]struct {
		prepare     func(own, peer *conn)
		read, write error
	}{
		"closed":  {func(own, _ *conn) { own.Close() }, net.ErrClosed, net.ErrClosed},
		"expired": {func(own, _ *conn) { own.SetDeadline(time.Unix(1, 0)) }, os.ErrDeadlineExceeded, os.ErrDeadlineExceeded},
		"reset":   {func(_, peer *conn) { peer.SetLinger(0); peer.Close() }, syscall.ECONNRESET, syscall.EPIPE},
	} {
		var texts [2]string
		for i := range texts {
			own, peer := tcpPair(t)
			c.prepare(own.(*conn), peer.(*conn))
			if i == 1 {
				own = own.(*conn).TCPConn
			}
			_, readErr := own.Read(make([]byte, 1))
			_, writeErr := own.Write(make([]byte, 1))
			if !errors.Is(readErr, c.read) || !errors.Is(writeErr, c.write) {
				t.Fatalf("%s: got the errors %v and %v from a %T, want %v and %v", name, readErr, writeErr, own, c.read, c.write)
			}
			for _, err := range []error{readErr, writeErr} {
				op := *err.(*net.OpError)
				op.Source, op.Addr = nil, nil
				texts[i] += op.Error() + "; "
			}
		}
		if texts[0] != texts[1] {
			t.Errorf("%s: got %q, want %q", name, texts[0], texts[1])
		}
	}
}

func TestConnMovesBytesWithoutAllocations(t *testing.T) {
	a, b := tcpPair(t)
	sent, received := []byte("request"), make([]byte, 7)
	allocations := testing.AllocsPerRun(100, func() {
		_, writeErr := a.Write(sent)
		if _, err := io.ReadFull(b, received); err != nil || writeErr != nil || !bytes.Equal(received, sent) {
			t.Fatalf("received %q (errors %v and %v), want %q", received, writeErr, err, sent)
		}
	})
	if allocations > 0 {
		t.Errorf("a write and a read made %v allocations, want none", allocations)
	}
}
