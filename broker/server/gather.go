package server

import (
	"net"
	"runtime"
	"sync"
	"syscall"

	"odradek/broker/env"
)

// gather combines pieces of responses into as few writes as possible. Small pieces are copied into
// a scratch buffer, large ones are referenced in place, and all are sent with one writev. Without
// writev, each large piece is written separately.
type gather struct {
	conn       net.Conn
	vectored   bool
	encrypted  bool   // sendfile cannot be used
	progressed func() // called after each write

	scratch []byte // pooled, held only while sending; never grown, because pieces point into it
	pieces  net.Buffers
	sealed  int         // scratch[:sealed] is in pieces
	out     net.Buffers // the copy of pieces that WriteTo consumes
}

func newGather(conn net.Conn, progressed func()) gather {
	_, encrypted := conn.(env.CertificateIdentifier)
	return gather{conn: conn, vectored: vectored(conn), encrypted: encrypted, progressed: progressed}
}

var scratches = sync.Pool{New: func() any { return new([scratchBytes]byte) }}

// vectored reports whether conn supports writev, as a socket of package net does, also if it is embedded.
func vectored(conn net.Conn) bool {
	_, isSocket := conn.(syscall.Conn)
	return isSocket && runtime.GOOS != "wasip1"
}

func (g *gather) begin() { g.scratch = scratches.Get().(*[scratchBytes]byte)[:0] }

// finish returns the scratch buffer to its pool and discards unflushed data.
func (g *gather) finish() {
	scratches.Put((*[scratchBytes]byte)(g.scratch[:scratchBytes]))
	g.scratch, g.sealed, g.out = nil, 0, nil
	clear(g.pieces)
	g.pieces = g.pieces[:0]
}

// bytes adds b, which must not be modified until the next flush.
func (g *gather) bytes(b []byte) error {
	for ; len(b) > sendPieceBytes; b = b[sendPieceBytes:] {
		g.seal()
		g.pieces = append(g.pieces, b[:sendPieceBytes])
		if err := g.flush(); err != nil {
			return err
		}
	}
	if len(b) <= copyBytesMax || !g.vectored && len(b) <= scratchBytes {
		room, err := g.reserve(len(b))
		copy(room, b)
		return err
	}
	g.seal()
	g.pieces = append(g.pieces, b)
	if !g.vectored {
		return g.flush()
	}
	return nil
}

// reserve adds n bytes, at most scratchBytes, which the caller must fill before the next call.
func (g *gather) reserve(n int) ([]byte, error) {
	if len(g.scratch)+n > scratchBytes {
		if err := g.flush(); err != nil {
			return nil, err
		}
	}
	at := len(g.scratch)
	g.scratch = g.scratch[:at+n]
	return g.scratch[at:], nil
}

// seal appends the pending part of the scratch buffer to pieces.
func (g *gather) seal() {
	if g.sealed < len(g.scratch) {
		g.pieces = append(g.pieces, g.scratch[g.sealed:])
		g.sealed = len(g.scratch)
	}
}

// flush writes all pending pieces.
func (g *gather) flush() error {
	g.seal()
	if len(g.pieces) == 0 {
		return nil
	}
	g.out = g.pieces
	_, err := g.out.WriteTo(g.conn)
	g.progressed()
	clear(g.pieces)
	g.pieces, g.scratch, g.sealed = g.pieces[:0], g.scratch[:0], 0
	return err
}
