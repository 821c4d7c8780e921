package workload

import (
	"context"
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
	"time"

	"odradek/broker/base/pause"
	"odradek/chaos"
)

// This file holds what all restarting clients share: a sequence of incarnations, each with its own
// network access.

// runIncarnations runs a client, stops it and restarts it until ctx is done. Each incarnation is a
// separate process in the history, and has its own dialer.
func runIncarnations(ctx context.Context, p *Process, random *rand.Rand, stay, away chaos.Duration, run func(context.Context, *Process, *dialer) error) error {
	for incarnation := 1; ctx.Err() == nil; incarnation++ {
		name, l := p.Name+"."+strconv.Itoa(incarnation), &dialer{dial: p.Dial}
		each := *p
		each.Name, each.Dial, each.History = name, l.Dial, p.History.As(name)
		limited, cancel := context.WithTimeout(ctx, p.lifetime(ctx, random, stay))
		err := run(limited, &each, l)
		cancel()
		if err != nil {
			return err
		}
		pause.For(ctx, time.Duration(random.ExpFloat64()*float64(away)))
	}
	return nil
}

// lifetime chooses how long a client runs until its next restart. If the restart would fall within
// memberSettles of the end of the run, the client runs to the end instead.
func (p *Process) lifetime(ctx context.Context, random *rand.Rand, mean chaos.Duration) time.Duration {
	deadline, ok := ctx.Deadline()
	stay := time.Duration(random.ExpFloat64() * float64(mean))
	if ok && mean == 0 || time.Until(p.until(ctx))-stay < memberSettles {
		return time.Until(deadline)
	}
	return stay
}

// dialer opens the connections of one incarnation of a client. Cutting it closes them all and
// rejects new ones, which simulates a crash or a network outage of the client.
type dialer struct {
	dial  func(ctx context.Context, network, address string) (net.Conn, error)
	mu    sync.Mutex
	isCut bool
	conns []net.Conn
}

// Dial opens a connection, unless the dialer is cut.
func (l *dialer) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := l.dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.isCut {
		conn.Close()
		return nil, net.ErrClosed
	}
	l.conns = append(l.conns, conn)
	return conn, nil
}

func (l *dialer) cut() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.isCut = true
	for _, conn := range l.conns {
		conn.Close()
	}
	l.conns = nil
}

// cutFor cuts the network access for the duration d.
func (l *dialer) cutFor(ctx context.Context, d time.Duration) {
	l.cut()
	pause.For(ctx, d)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.isCut = false
}
