package broker

import (
	"context"
	"net"
	"sync/atomic"
	"time"

	"odradek/broker/env/memenv"
)

// latentNet delays what the dialing side of a connection reads by a few microseconds of virtual
// time, and by a different amount for each connection. A response is therefore handled only after
// the sender of the request has finished its step.
//
// Tests that move a member of the quorum need this. hashicorp/raft v1.8.0 reads the member's ID
// without its lock when a response arrives (updateLastAppended), and assigns the same ID again
// when it changes the address (startStopReplication). The value does not change, but the race
// detector reports it if the response to that very change overtakes the assignment.
type latentNet struct {
	*memenv.Net
	dials atomic.Int64
}

func (n *latentNet) Dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := n.Net.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	return latentConn{conn, time.Microsecond + time.Duration(n.dials.Add(1))}, nil
}

type latentConn struct {
	net.Conn
	latency time.Duration
}

func (c latentConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	time.Sleep(c.latency)
	return n, err
}
