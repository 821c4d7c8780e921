package raftnode

import (
	"context"
	"errors"
	"net"
	"os"
	"slices"
	"sync"
	"time"
	"uuid"
)

// Reverse connections.
//
// Raft's leader dials the members, but a broker without a configured controller listener may have
// no reachable port: it may be behind NAT or a firewall. Kafka's brokers need no such port, because
// they fetch the metadata.
//
// So such a broker dials every controller itself, and keeps a few idle connections open to each.
// These connections are called offers. If an offer is available, the leader uses it instead of
// dialing the broker. Only the leader needs offers, but all controllers get them, so that a new
// leader can reach the broker immediately.
const (
	// streamOffer is the first byte of a reverse connection, and is followed by the dialer's
	// directory ID. The accepting node later uses the connection as if it had dialed it. Older
	// releases close such a connection.
	streamOffer byte = 'O'
	// offersKept is the number of idle connections that a node keeps to each controller. Raft needs
	// one for heartbeats, one for entries, and a third when it restarts replication.
	offersKept = 3
	// offerRetry is the backoff after a reverse connection could not be opened, or was closed
	// before it was used.
	offerRetry = 250 * time.Millisecond
	// offerWait is how long the leader waits for a node to open another reverse connection when all
	// existing ones are in use.
	offerWait = 100 * time.Millisecond
	// offerTimeout limits an attempt to open a reverse connection.
	offerTimeout = 5 * time.Second
)

// offers holds the idle reverse connections from other nodes.
type offers struct {
	mu   sync.Mutex
	idle map[uuid.UUID][]*offer
	// added is closed and replaced when a connection is added.
	added chan struct{}
}

// offer is an idle reverse connection. No data arrives on it before it is used, but a pending read
// detects when it closes.
type offer struct {
	net.Conn
	readDone chan struct{} // closed when the pending read has returned
	err      error         // the error of that read
}

func newOffers() *offers {
	return &offers{idle: map[uuid.UUID][]*offer{}, added: make(chan struct{})}
}

// keep adds a reverse connection from a member to the idle list, and blocks until the connection
// closes or a call of take claims it. It reports whether the connection was claimed while it was
// still usable.
func (o *offers) keep(member uuid.UUID, conn net.Conn) (taken bool) {
	entry := &offer{Conn: conn, readDone: make(chan struct{})}
	o.mu.Lock()
	o.idle[member] = append(o.idle[member], entry)
	close(o.added)
	o.added = make(chan struct{})
	o.mu.Unlock()
	_, entry.err = conn.Read(make([]byte, 1))
	close(entry.readDone)
	return !o.remove(member, entry) && errors.Is(entry.err, os.ErrDeadlineExceeded)
}

// remove removes a connection from the idle list, and reports whether it was there.
func (o *offers) remove(member uuid.UUID, entry *offer) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	at := slices.Index(o.idle[member], entry)
	if at < 0 {
		return false
	}
	o.idle[member] = slices.Delete(o.idle[member], at, at+1)
	return true
}

// take removes an idle reverse connection from a member and returns it, or returns nil if none
// arrives within limit and before closed is closed. It doesn't wait if the member has never opened a
// reverse connection.
func (o *offers) take(member uuid.UUID, limit time.Duration, closed <-chan struct{}) net.Conn {
	timer := time.NewTimer(limit)
	defer timer.Stop()
	for {
		o.mu.Lock()
		all, known := o.idle[member]
		added := o.added
		var entry *offer
		if len(all) > 0 {
			entry = all[len(all)-1] // older ones are more likely to be dead
			o.idle[member] = slices.Delete(all, len(all)-1, len(all))
		}
		o.mu.Unlock()
		if entry == nil {
			if !known {
				return nil
			}
			select {
			case <-added:
				continue
			case <-timer.C:
				return nil
			case <-closed:
				return nil
			}
		}
		entry.SetReadDeadline(time.Now()) // interrupts the read in keep
		<-entry.readDone
		if errors.Is(entry.err, os.ErrDeadlineExceeded) && entry.SetReadDeadline(time.Time{}) == nil {
			return entry.Conn
		}
	}
}

// AwaitOffer waits up to limit for an idle reverse connection from a member, and reports whether
// there is one.
func (l *Listener) AwaitOffer(ctx context.Context, member uuid.UUID, limit time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return l.offers.await(ctx, member, nil)
}

// RenewOffer closes one idle reverse connection from a member, which replaces it if it runs and reaches
// this node. The returned function waits for that until ctx is done, and reports whether it has happened.
// It returns false immediately if there was no such connection.
func (l *Listener) RenewOffer(member uuid.UUID) (renewed func(ctx context.Context) bool) {
	o := l.offers
	o.mu.Lock()
	defer o.mu.Unlock()
	old := slices.Clone(o.idle[member])
	if len(old) > 0 {
		o.idle[member] = slices.Delete(o.idle[member], 0, 1)
		go l.untrack(old[0].Conn) // with TLS, it writes
	}
	return func(ctx context.Context) bool { return len(old) > 0 && o.await(ctx, member, old) }
}

// await reports whether a member has an idle reverse connection other than old before ctx is done.
func (o *offers) await(ctx context.Context, member uuid.UUID, old []*offer) bool {
	for {
		o.mu.Lock()
		available, added := slices.ContainsFunc(o.idle[member], func(entry *offer) bool { return !slices.Contains(old, entry) }), o.added
		o.mu.Unlock()
		if available {
			return true
		}
		select {
		case <-added:
		case <-ctx.Done():
			return false
		}
	}
}

// offeredConn is a reverse connection that Raft uses and closes.
type offeredConn struct {
	net.Conn
	listener *Listener
}

func (c *offeredConn) Close() error {
	c.listener.untrack(c.Conn)
	return nil
}

// Offer keeps idle reverse connections open to a controller until ctx is done.
func (l *Listener) Offer(ctx context.Context, address string) {
	var running sync.WaitGroup
	for range offersKept {
		running.Go(func() { l.offerTo(ctx, address) })
	}
	running.Wait()
}

// offerTo keeps one idle reverse connection open to a controller. Whenever the controller starts to
// use the connection, offerTo opens another.
func (l *Listener) offerTo(ctx context.Context, address string) {
	for ctx.Err() == nil {
		if l.offerOne(ctx, address) {
			continue
		}
		select {
		case <-time.After(offerRetry):
		case <-ctx.Done():
		}
	}
}

// offerOne opens one reverse connection to a controller. It waits until the controller starts to
// use the connection or the connection closes, and reports whether it was used.
func (l *Listener) offerOne(ctx context.Context, address string) (used bool) {
	dialing, cancel := context.WithTimeout(ctx, offerTimeout)
	defer cancel()
	conn, err := l.net.Dial(dialing, address)
	if err != nil {
		return false
	}
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	if !l.track(conn) {
		conn.Close()
		return false
	}
	if _, err := conn.Write(append([]byte{streamOffer}, l.member[:]...)); err != nil {
		l.untrack(conn)
		return false
	}
	kind, wanted, err := readPreamble(conn)
	if err != nil || !stop() {
		l.untrack(conn)
		return false
	}
	return l.handToRaft(conn, kind, wanted)
}
