package workload

import (
	"encoding/binary"
	"errors"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/chaos"
	"odradek/linearizability/history"
)

// strayCounter is a client hook that tracks the requests that can take effect after later ones:
// those of a transaction with transaction version 1, and those of a group without members.
type strayCounter struct {
	ends, offsets atomic.Int32 // EndTxn and TxnOffsetCommit requests without a response
	commits       atomic.Int32 // OffsetCommit, OffsetDelete and DeleteGroups requests without a response
	produced      atomic.Bool
}

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (s *strayCounter) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, written int, _, _ time.Duration, _ error) {
	if written > 0 {
		s.count(key, 1)
	}
}

// OnBrokerRead implements kgo.HookBrokerRead.
func (s *strayCounter) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if err == nil {
		s.count(key, -1)
	}
}

func (s *strayCounter) count(key int16, delta int32) {
	switch kmsg.Key(key) {
	case kmsg.EndTxn:
		s.ends.Add(delta)
	case kmsg.TxnOffsetCommit:
		s.offsets.Add(delta)
	case kmsg.OffsetCommit, kmsg.OffsetDelete, kmsg.DeleteGroups:
		s.commits.Add(delta)
	case kmsg.Produce:
		s.produced.Store(true)
	}
}

// record adds the stray requests of a transaction that has just ended to the history. With
// transaction version 2 it adds none, because the broker must reject them.
func (s *strayCounter) record(p *Process, profile chaos.Profile, txn string, commit bool) {
	if !keepsEpoch(profile) {
		return
	}
	for range s.ends.Swap(0) {
		p.invoke(history.Event{Op: history.Stray, Txn: txn, Commit: commit})
	}
	if s.offsets.Swap(0) > 0 {
		p.invoke(history.Event{Op: history.StrayOffsets, Txn: txn})
	}
}

// needsNewEpoch reports whether the transaction that has just ended gave up on a batch that may be in
// the log, or may still arrive. sendErr is the error of its first failed send. Java and librdkafka
// then bump their epoch. Unless it was fenced, franz-go would reuse the batch's sequence numbers, and
// no broker could tell the two batches apart.
func (s *strayCounter) needsNewEpoch(profile chaos.Profile, sendErr error) bool {
	return s.produced.Swap(false) && keepsEpoch(profile) && sendErr != nil && !errors.Is(sendErr, kerr.InvalidProducerEpoch)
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
