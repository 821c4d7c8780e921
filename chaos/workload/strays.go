package workload

import (
	"encoding/binary"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/chaos"
	"odradek/linearizability/history"
)

// strayCounter is a client hook that counts the EndTxn requests that got no response.
type strayCounter struct{ unanswered atomic.Int32 }

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (s *strayCounter) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, written int, _, _ time.Duration, _ error) {
	if key == kmsg.EndTxn.Int16() && written > 0 {
		s.unanswered.Add(1)
	}
}

// OnBrokerRead implements kgo.HookBrokerRead.
func (s *strayCounter) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if key == kmsg.EndTxn.Int16() && err == nil {
		s.unanswered.Add(-1)
	}
}

// record adds the stray requests of a transaction that has just ended to the history. With
// transaction version 2 it adds none, because the broker must reject them.
func (s *strayCounter) record(p *Process, profile chaos.Profile, txn string, commit bool) {
	for n := s.unanswered.Swap(0); n > 0 && keepsEpoch(profile); n-- {
		p.invoke(history.Event{Op: history.Stray, Txn: txn, Commit: commit})
	}
}

// endDelayer holds back an EndTxn request, as a network or a proxy can. The client sees its
// connection fail, and retries on another one.
type endDelayer struct {
	armed atomic.Bool // the next request is held back
	held  atomic.Pointer[heldRequest]
}

type heldRequest struct {
	conn  net.Conn
	bytes []byte
}

// deliver sends the request that was held back, and waits for the broker to process it.
func (d *endDelayer) deliver() {
	held := d.held.Load()
	defer d.discard()
	if held.conn.SetDeadline(time.Now().Add(pollTimeout)) != nil {
		return
	}
	if _, err := held.conn.Write(held.bytes); err == nil {
		_, _ = held.conn.Read(make([]byte, 64)) // no client would see the response
	}
}

// discard closes the connection of the held request, if there is one.
func (d *endDelayer) discard() {
	if held := d.held.Swap(nil); held != nil {
		held.conn.Close()
	}
}

type delayingConn struct {
	net.Conn
	delayer *endDelayer
	holding atomic.Bool
}

// Write implements net.Conn. The client sends each request with a single Write.
func (c *delayingConn) Write(request []byte) (int, error) {
	if len(request) < 6 || binary.BigEndian.Uint16(request[4:]) != uint16(kmsg.EndTxn) || !c.delayer.armed.Swap(false) {
		return c.Conn.Write(request)
	}
	c.holding.Store(true)
	c.delayer.held.Store(&heldRequest{c.Conn, slices.Clone(request)})
	return len(request), net.ErrClosed
}

// Close implements net.Conn. A connection with a held request stays open until discard closes it.
func (c *delayingConn) Close() error {
	if c.holding.Load() {
		return nil
	}
	return c.Conn.Close()
}
