// Package rejection recovers the reason why a broker has rejected records. A Produce response has a
// message (KIP-467), but franz-go reports only the error code and has no hook for responses, so
// this package reads them from the client's connections.
package rejection

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"sync"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Dialer is the argument of kgo.Dialer.
type Dialer = func(ctx context.Context, network, address string) (net.Conn, error)

// Reasons collects the first message for each partition and error code of one topic's producers.
// The zero value is ready to use.
type Reasons struct {
	messages sync.Map // from failure to string
}

type failure struct {
	partition int32
	code      int16
}

// Observe returns the option for a client that connects with dial and reports to r.
func (r *Reasons) Observe(dial Dialer) kgo.Opt {
	return kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		inner, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &conn{Conn: inner, reasons: r}, nil
	})
}

// Message returns the broker's message for the error of a produced record, or "" if there is none.
func (r *Reasons) Message(record *kgo.Record, err error) string {
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		if message, ok := r.messages.Load(failure{record.Partition, code.Code}); ok {
			return message.(string)
		}
	}
	return ""
}

// collect stores the messages of a response. The client reports a malformed one.
func (r *Reasons) collect(version int16, frame []byte) {
	resp, in := kmsg.ProduceResponse{Version: version}, kbin.Reader{Src: frame}
	in.Int32() // correlation ID
	// No tagged fields are defined for the header.
	if resp.IsFlexible() && in.Uvarint() != 0 || resp.ReadFrom(in.Src) != nil {
		return
	}
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			if message := messageOf(p); message != "" {
				r.messages.LoadOrStore(failure{p.Partition, p.ErrorCode}, message)
			}
		}
	}
}

func messageOf(p kmsg.ProduceResponseTopicPartition) string {
	if len(p.ErrorRecords) > 0 && p.ErrorRecords[0].ErrorMessage != nil {
		first := p.ErrorRecords[0]
		if first.RelativeOffset > 0 {
			return fmt.Sprintf("record %d of the batch that starts here: %s", first.RelativeOffset+1, *first.ErrorMessage)
		}
		return *first.ErrorMessage
	}
	if p.ErrorMessage != nil {
		return *p.ErrorMessage
	}
	return ""
}

// conn passes Produce responses to reasons before the client sees them. The client writes each
// request in one call, and does not pipeline Produce requests with others.
type conn struct {
	net.Conn
	reasons *Reasons

	mu        sync.Mutex
	producing bool   // the last request was a Produce request
	version   int16  // of the last request
	received  []byte // the start of a response, including its size
}

func (c *conn) Write(request []byte) (int, error) {
	header := kbin.Reader{Src: request}
	header.Int32() // size
	c.mu.Lock()
	c.producing, c.version = header.Int16() == kmsg.Produce.Int16(), header.Int16()
	c.mu.Unlock()
	return c.Conn.Write(request)
}

func (c *conn) Read(into []byte) (int, error) {
	n, err := c.Conn.Read(into)
	c.receive(into[:n])
	return n, err
}

func (c *conn) receive(data []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.producing {
		c.received = nil
		return
	}
	const sizeBytes = 4
	for c.received = append(c.received, data...); len(c.received) >= sizeBytes; {
		end := sizeBytes + int64(binary.BigEndian.Uint32(c.received))
		if int64(len(c.received)) < end {
			return
		}
		c.reasons.collect(c.version, c.received[sizeBytes:end])
		c.received = c.received[end:]
	}
}
