package controller

import (
	"context"
	"errors"
	"maps"
	"net"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"odradek/broker/metadata"
	"odradek/internal/base/pause"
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
	// offerGrace is the longest time that a running node needs to reconnect after its connections
	// break.
	offerGrace = 2 * time.Second
	// controllersCheck is the interval at which the list of controllers is refreshed.
	controllersCheck = 5 * time.Second
)

// offers holds the idle reverse connections from other nodes.
type offers struct {
	mu   sync.Mutex
	idle map[metadata.UUID][]*offer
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
	return &offers{idle: map[metadata.UUID][]*offer{}, added: make(chan struct{})}
}

// keep adds a reverse connection from a member to the idle list, and blocks until the connection
// closes or a call of take claims it. It reports whether the connection was claimed while it was
// still usable.
func (o *offers) keep(member metadata.UUID, conn net.Conn) (taken bool) {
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
func (o *offers) remove(member metadata.UUID, entry *offer) bool {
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
func (o *offers) take(member metadata.UUID, limit time.Duration, closed <-chan struct{}) net.Conn {
	timer := time.NewTimer(limit)
	defer timer.Stop()
	for {
		o.mu.Lock()
		all, known := o.idle[member]
		added := o.added
		var entry *offer
		if len(all) > 0 {
			entry = all[0]
			o.idle[member] = slices.Delete(all, 0, 1)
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

// await waits up to limit for an idle connection from a member, and reports whether there is one.
func (o *offers) await(ctx context.Context, member metadata.UUID, limit time.Duration) bool {
	timer := time.NewTimer(limit)
	defer timer.Stop()
	for {
		o.mu.Lock()
		available, added := len(o.idle[member]) > 0, o.added
		o.mu.Unlock()
		if available {
			return true
		}
		select {
		case <-added:
		case <-timer.C:
			return false
		case <-ctx.Done():
			return false
		}
	}
}

// isGone reports whether a node's registered process has exited. It is like isDead, but also
// handles nodes that may have no reachable address (metadata.DialsOut). Such a node counts as dead
// only if it also fails to open a new reverse connection.
//
// Reverse connections carry only a directory ID, so they prove nothing if the node may have
// restarted. isGone then waits for the registered process to reconnect, and the caller ignores the
// result if a heartbeat has arrived.
func (c *Controller) isGone(ctx context.Context, broker *metadata.Broker, reset, restarted bool) bool {
	if !c.isDead(ctx, broker, reset) {
		return false
	}
	if !broker.Is(metadata.DialsOut) {
		return true
	}
	if restarted {
		return pause.For(ctx, max(offerGrace, c.cfg.HeartbeatInterval+heartbeatGrace))
	}
	select {
	case <-time.After(dyingTimeout): // let the connections of an exiting process close
	case <-ctx.Done():
		return false
	}
	return !c.listener.offers.await(ctx, broker.DirectoryID, offerGrace) && ctx.Err() == nil
}

// offeredConn is a reverse connection that Raft uses and closes.
type offeredConn struct {
	net.Conn
	listener *listener
}

func (c *offeredConn) Close() error {
	c.listener.untrack(c.Conn)
	return nil
}

// offerConnections keeps idle connections to every controller until ctx is done.
func (c *Controller) offerConnections(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	offering := map[string]context.CancelFunc{}
	for ctx.Err() == nil {
		leaderChanged := c.leaderChanged.Next()
		addresses := c.knownControllers()
		for _, address := range addresses {
			if offering[address] != nil {
				continue
			}
			to, cancel := context.WithCancel(ctx)
			offering[address] = cancel
			for range offersKept {
				running.Go(func() { c.offerTo(to, address) })
			}
		}
		for address, cancel := range offering {
			if !slices.Contains(addresses, address) {
				cancel()
				delete(offering, address)
			}
		}
		select {
		case <-leaderChanged:
		case <-time.After(controllersCheck):
		case <-ctx.Done():
		}
	}
	for _, cancel := range offering {
		cancel()
	}
}

// knownControllers returns the addresses of all potential quorum leaders: those from
// Controller.seeds, and those of the voters in the Raft configuration.
func (c *Controller) knownControllers() []string {
	known := map[string]bool{}
	for _, address := range c.seeds() {
		known[address] = true
	}
	if future := c.raft.GetConfiguration(); future.Error() == nil {
		for _, server := range future.Configuration().Servers {
			if server.Suffrage == raft.Voter {
				known[dialable(server.Address)] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(known))
}

// offerTo keeps one idle reverse connection open to a controller. Whenever the controller starts to
// use the connection, offerTo opens another.
func (c *Controller) offerTo(ctx context.Context, address string) {
	for ctx.Err() == nil {
		if c.offerOne(ctx, address) {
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
func (c *Controller) offerOne(ctx context.Context, address string) (used bool) {
	dialing, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	conn, err := c.cfg.Net.Dial(dialing, address)
	if err != nil {
		return false
	}
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	if !c.listener.track(conn) {
		conn.Close()
		return false
	}
	if _, err := conn.Write(append([]byte{streamOffer}, c.identity.directoryID[:]...)); err != nil {
		c.listener.untrack(conn)
		return false
	}
	kind, wanted, err := readPreamble(conn)
	if err != nil || !stop() {
		c.listener.untrack(conn)
		return false
	}
	return c.listener.handToRaft(conn, kind, wanted)
}
