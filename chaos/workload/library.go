package workload

import (
	"context"
	"encoding/binary"
	"hash/crc32"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/chaos"
)

// noTimestamp is the time of a record without a timestamp.
var noTimestamp = time.UnixMilli(-1)

// imitation rewrites a client's batches to look like those of another library.
type imitation struct {
	library string

	mu   sync.Mutex
	sent map[uint32]bool // checksums of compressed records
}

// imitate returns a copy of p whose batches look like those of the given library.
func (p *Process) imitate(library string) *Process {
	if library == "" {
		return p
	}
	i := &imitation{library: library, sent: map[uint32]bool{}}
	return p.wrapConns(func(conn net.Conn) net.Conn { return imitatingConn{conn, i} })
}

// wrapConns returns a copy of p that passes each new connection through wrap.
func (p *Process) wrapConns(wrap func(net.Conn) net.Conn) *Process {
	other := *p
	other.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := p.Dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return wrap(conn), nil
	}
	return &other
}

type imitatingConn struct {
	net.Conn
	as *imitation
}

// Write implements net.Conn. The client sends each request with a single Write.
func (c imitatingConn) Write(request []byte) (int, error) {
	c.as.change(request)
	return c.Conn.Write(request)
}

// change rewrites the batches of a produce request in place.
func (i *imitation) change(request []byte) {
	const clientIDAt = 4 + 2 + 2 + 4
	if len(request) < clientIDAt+2 || binary.BigEndian.Uint16(request[4:]) != uint16(kmsg.Produce) {
		return
	}
	var produce kmsg.ProduceRequest
	produce.SetVersion(int16(binary.BigEndian.Uint16(request[6:])))
	body := request[clientIDAt+2:]
	body = body[max(int(int16(binary.BigEndian.Uint16(request[clientIDAt:]))), 0):]
	if produce.IsFlexible() {
		body = body[1:] // skip the empty tagged fields
	}
	if err := produce.ReadFrom(body); err != nil {
		panic("workload: cannot decode the client's own request: " + err.Error())
	}
	for _, topic := range produce.Topics {
		for _, partition := range topic.Partitions {
			i.changeBatch(partition.Records)
		}
	}
}

// changeBatch rewrites one batch; package record documents the layout. The batch is empty if the
// client has failed its records.
func (i *imitation) changeBatch(batch []byte) {
	if len(batch) < recordsAt {
		return
	}
	binary.BigEndian.PutUint32(batch[leaderEpochAt:], 0)
	switch i.library {
	case chaos.Sarama:
		binary.BigEndian.PutUint64(batch[maxTimestampAt:], 1<<64-1)
	case chaos.Librdkafka:
		binary.BigEndian.PutUint64(batch[maxTimestampAt:], 0)
	case chaos.KafkaPython:
		if records := batch[recordsAt:]; i.isRetry(records) {
			// Invert the bytes. That makes the records as unreadable as double compression would,
			// but keeps their size.
			for at := range records {
				records[at] = ^records[at]
			}
		}
	}
	updateCRC(batch)
}

// isRetry reports whether these records were sent before.
func (i *imitation) isRetry(records []byte) bool {
	sum := crc32.ChecksumIEEE(records)
	i.mu.Lock()
	defer i.mu.Unlock()
	before := i.sent[sum]
	i.sent[sum] = true
	return before
}
