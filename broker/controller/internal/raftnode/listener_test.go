package raftnode

import (
	"bytes"
	"io"
	"testing"
	"time"
	"uuid"

	"odradek/broker/env/memenv"
)

// Raft must reach its own node even if the advertised address is unreachable from there, or
// certificates don't cover the bound address.
func TestRaftDialsItsOwnNodeWithoutNetwork(t *testing.T) {
	member := uuid.New()
	l, err := Listen(memenv.NewNet(), "node1:9093", "elsewhere:9093", [16]byte(member))
	if err != nil {
		t.Fatal(err)
	}
	l.raftClosed = func() {}
	go func() {
		conn, err := l.Accept()
		if err == nil {
			_, _ = io.Copy(conn, io.LimitReader(conn, 5)) // the dialer checks the echo
			conn.Close()
		}
	}()
	conn, err := l.Dial(memberAddress(ServerID([16]byte(member)), "elsewhere:9093"), time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Write([]byte("hello")); err != nil {
		t.Fatal(err)
	}
	if answer, err := io.ReadAll(conn); err != nil || !bytes.Equal(answer, []byte("hello")) {
		t.Errorf("echo = %q, %v; want hello", answer, err)
	}
	if err := l.Close(); err != nil {
		t.Error(err)
	}
	if _, err := l.Dial(memberAddress(ServerID([16]byte(member)), "elsewhere:9093"), time.Minute); err == nil {
		t.Error("Dial succeeded after Close, want an error")
	}
}
