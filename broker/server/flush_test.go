package server

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// countingNet counts how a server's connections are written to.
type countingNet struct {
	*memenv.Net
	writes, tries atomic.Int32
}

type countingListener struct {
	net.Listener
	net *countingNet
}

type countingConn struct {
	net.Conn
	net *countingNet
}

func (n *countingNet) Listen(address string) (net.Listener, error) {
	l, err := n.Net.Listen(address)
	return &countingListener{l, n}, err
}

func (l *countingListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return &countingConn{c, l.net}, err
}

func (c *countingConn) Write(p []byte) (int, error) {
	c.net.writes.Add(1)
	return c.Conn.Write(p)
}

func (n *countingNet) TryWriter(conn net.Conn) func(p []byte) (int, error) {
	try := n.Net.TryWriter(conn.(*countingConn).Conn)
	return func(p []byte) (int, error) {
		n.tries.Add(1)
		return try(p)
	}
}

// startCounted returns a connection whose writer goroutine is idle. A writer that is still starting
// sends any response that it finds in the queue. It needs a synctest bubble.
func startCounted(t *testing.T, handler Handler) (*countingNet, *client) {
	t.Helper()
	network := &countingNet{Net: memenv.NewNet()}
	s, err := Open(Config{Net: network, Address: testAddress, Handler: handler, Versions: testVersions, Logger: slog.New(slog.DiscardHandler), PoisonFrames: true})
	if err != nil {
		t.Fatal(err)
	}
	s.Start()
	t.Cleanup(func() { s.Close() })
	c := dial(t, network.Net)
	synctest.Wait()
	return network, c
}

// A response that is ready when the handler returns costs one system call and wakes no goroutine.
func TestReaderSendsImmediateResponses(t *testing.T) {
	synctest.Test(t, testReaderSendsImmediateResponses)
}

func testReaderSendsImmediateResponses(t *testing.T) {
	network, c := startCounted(t, echo)
	const requests = 50
	for i := range int32(requests) {
		c.send(heartbeat(i))
		c.expect(i)
	}
	if tries, writes := network.tries.Load(), network.writes.Load(); tries != requests || writes != 0 {
		t.Errorf("%d responses took %d writes by the reader and %d by the writer", requests, tries, writes)
	}
}

// The reader combines the responses to produce requests that arrive together. A later request that
// blocks does not delay them.
func TestProduceResponsesShareOneWrite(t *testing.T) {
	synctest.Test(t, testProduceResponsesShareOneWrite)
}

func testProduceResponsesShareOneWrite(t *testing.T) {
	release := make(chan struct{})
	network, c := startCounted(t, handlerFunc(func(_ context.Context, call *Call) {
		if call.Header.Key == kmsg.Heartbeat.Int16() {
			<-release
		}
		call.Reply(empty(call))
	}))
	c.send(heartbeat(1)) // its handler waits while all the rest arrives
	synctest.Wait()
	var rest []byte
	const produces = 20
	for i := range int32(produces) {
		rest = append(rest, produceOf(2+i, make([]byte, 100))...)
	}
	c.send(rest)
	c.send(heartbeat(2 + produces))
	release <- struct{}{}
	for i := range int32(1 + produces) {
		c.expect(1 + i)
	}
	release <- struct{}{}
	c.expect(2 + produces)
	if tries, writes := network.tries.Load(), network.writes.Load(); tries+writes > 6 {
		t.Errorf("%d responses took %d writes by the reader and %d by the writer", 2+produces, tries, writes)
	}
}

// The writer sends a response that is completed after the handler has returned.
func TestWriterSendsDeferredResponses(t *testing.T) {
	synctest.Test(t, testWriterSendsDeferredResponses)
}

func testWriterSendsDeferredResponses(t *testing.T) {
	calls := make(chan *Call, 1)
	network, c := startCounted(t, handlerFunc(func(_ context.Context, call *Call) { calls <- call }))
	for i := range int32(10) {
		c.send(heartbeat(i))
		call := <-calls
		c.send(heartbeat(-i)) // its reader is in the next handler, or about to be
		next := <-calls
		call.Reply(empty(call))
		c.expect(i)
		next.Reply(empty(next))
		c.expect(-i)
	}
	if network.tries.Load()+network.writes.Load() < 20 {
		t.Errorf("%d and %d writes for 20 responses that were awaited one by one, want at least 20", network.tries.Load(), network.writes.Load())
	}
}

// The remainder of a partial non-blocking write is sent, in order.
func TestWriterFinishesPartialWrite(t *testing.T) {
	synctest.Test(t, testWriterFinishesPartialWrite)
}

func testWriterFinishesPartialWrite(t *testing.T) {
	content := bytes.Repeat([]byte("0123456789abcde"), 1000) // below the sendfile threshold
	network, c := startCounted(t, handlerFunc(func(_ context.Context, call *Call) {
		slices := make([]wire.Slice, 15) // 225 KB, more than the connection buffers
		for i := range slices {
			slices[i] = &bytesSlice{content: content}
		}
		call.Reply(fetchOf(call, slices[:15-int(call.Header.CorrelationID)%15]...))
	}))
	const requests = 60
	for i := range int32(requests) {
		c.send(fetch(i)) // the client does not read yet
		if i == 0 {
			synctest.Wait() // the reader sends a response only if no further request has arrived
		}
	}
	for i := range requests {
		id, body := c.receive()
		resp := kmsg.NewPtrFetchResponse()
		resp.SetVersion(12)
		if err := resp.ReadFrom(body[1:]); err != nil || int(id) != i {
			t.Fatalf("got correlation ID %d (error %v), want %d", id, err, i)
		}
		partitions := resp.Topics[0].Partitions
		if len(partitions) != 15-i%15 {
			t.Fatalf("response %d has %d partitions, want %d", i, len(partitions), 15-i%15)
		}
		for _, each := range partitions {
			if !bytes.Equal(each.RecordBatches, content) {
				t.Fatalf("response %d has the wrong records", i)
			}
		}
	}
	if network.tries.Load() == 0 || network.writes.Load() == 0 {
		t.Errorf("%d writes by the reader and %d by the writer, want some by each", network.tries.Load(), network.writes.Load())
	}
}

var _ env.TryWriter = (*countingNet)(nil)
