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
)

// Raft's leader dials the members, and a broker whose configuration names no controller's listener may have no port that others reach: it is
// behind a translated address, or its port isn't open. Kafka's brokers need none, as they fetch the metadata. So such a node keeps a few idle
// connections to every controller, and a leader that wants to speak to it takes one of these before it dials. Only who leads uses them; that
// they are there before makes a new leader heard at once.
const (
	// streamOffer begins a connection by which the node that dialed can be reached; its directory id follows. The accepting node then sends as
	// if it had dialed. Nodes that don't know it close the connection.
	streamOffer byte = 'O'
	// offersKept is how many idle connections a node keeps to a controller: raft has one for heartbeats and one for entries, and a third when it
	// starts over.
	offersKept = 3
	// offerRetry is the pause after a connection that was not used.
	offerRetry = 250 * time.Millisecond
	// offerWait is how long a node's next connection is waited for when all that it had are in use.
	offerWait = 100 * time.Millisecond
	// offerGrace is how long a node that is alive takes at most to come back after its connections broke.
	offerGrace = 2 * time.Second
	// controllersCheck is the time between two looks at who the controllers are.
	controllersCheck = 5 * time.Second
)

// offers are the connections by which other nodes can be reached.
type offers struct {
	mu   sync.Mutex
	idle map[metadata.UUID][]*offer
	// came is closed, and made anew, when there is another one.
	came chan struct{}
}

// offer is an idle connection. It is read from so that its end is noticed: nothing comes on it before it is used.
type offer struct {
	net.Conn
	ended chan struct{} // closed when it is not read from any more
	err   error         // why not
}

func newOffers() *offers {
	return &offers{idle: map[metadata.UUID][]*offer{}, came: make(chan struct{})}
}

// keep holds a connection until it is taken or ends. It returns whether it was taken, whole.
func (o *offers) keep(member metadata.UUID, conn net.Conn) (taken bool) {
	each := &offer{Conn: conn, ended: make(chan struct{})}
	o.mu.Lock()
	o.idle[member] = append(o.idle[member], each)
	close(o.came)
	o.came = make(chan struct{})
	o.mu.Unlock()
	_, each.err = conn.Read(make([]byte, 1))
	close(each.ended)
	return !o.remove(member, each) && errors.Is(each.err, os.ErrDeadlineExceeded)
}

// remove says whether a connection was still idle.
func (o *offers) remove(member metadata.UUID, each *offer) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	at := slices.Index(o.idle[member], each)
	if at < 0 {
		return false
	}
	o.idle[member] = slices.Delete(o.idle[member], at, at+1)
	return true
}

// take gives a connection to a member that is whole as far as is known; nil when there is none in time. A member that never had one isn't
// waited for.
func (o *offers) take(member metadata.UUID, limit time.Duration) net.Conn {
	timer := time.NewTimer(limit)
	defer timer.Stop()
	for {
		o.mu.Lock()
		all, known := o.idle[member]
		came := o.came
		var each *offer
		if len(all) > 0 {
			each = all[0]
			o.idle[member] = slices.Delete(all, 0, 1)
		}
		o.mu.Unlock()
		if each == nil {
			if !known {
				return nil
			}
			select {
			case <-came:
				continue
			case <-timer.C:
				return nil
			}
		}
		each.SetReadDeadline(time.Now()) // ends the reading in keep
		<-each.ended
		if errors.Is(each.err, os.ErrDeadlineExceeded) && each.SetReadDeadline(time.Time{}) == nil {
			return each.Conn
		}
	}
}

// await says whether a member has an idle connection within a time.
func (o *offers) await(ctx context.Context, member metadata.UUID, limit time.Duration) bool {
	timer := time.NewTimer(limit)
	defer timer.Stop()
	for {
		o.mu.Lock()
		there, came := len(o.idle[member]) > 0, o.came
		o.mu.Unlock()
		if there {
			return true
		}
		select {
		case <-came:
		case <-timer.C:
			return false
		case <-ctx.Done():
			return false
		}
	}
}

// isGone is isDead for a node that may have no address to ask: its process is gone when it doesn't connect again either.
func (c *Controller) isGone(ctx context.Context, broker *metadata.Broker, reset bool) bool {
	if !c.isDead(ctx, broker, reset) {
		return false
	}
	if !broker.Is(metadata.DialsOut) {
		return true
	}
	select {
	case <-time.After(dyingTimeout): // until the connections of a process that is just dying have ended
	case <-ctx.Done():
		return false
	}
	return !c.listener.offers.await(ctx, broker.DirectoryID, offerGrace) && ctx.Err() == nil
}

// offeredConn is one in use by raft, which closes it.
type offeredConn struct {
	net.Conn
	listener *listener
}

func (c *offeredConn) Close() error {
	c.listener.untrack(c.Conn)
	return nil
}

// offerConnections keeps idle connections to every controller until ctx ends.
func (c *Controller) offerConnections(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	offering := map[string]context.CancelFunc{}
	for ctx.Err() == nil {
		news := c.leaderNews.Next()
		now := c.controllersKnown()
		for _, address := range now {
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
			if !slices.Contains(now, address) {
				cancel()
				delete(offering, address)
			}
		}
		select {
		case <-news:
		case <-time.After(controllersCheck):
		case <-ctx.Done():
		}
	}
	for _, cancel := range offering {
		cancel()
	}
}

// controllersKnown are the addresses of those that lead the quorum or may come to: as configured, and as the quorum itself has them.
func (c *Controller) controllersKnown() []string {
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

// offerTo has one idle connection to a controller at a time: one that was taken into use is replaced.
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

// offerOne returns when a connection was taken into use or has ended, and says whether it was the first.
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
