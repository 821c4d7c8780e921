package proc

import (
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/external"
	"odradek/chaos/result"
)

// giveUpAfter is how long a cut link buffers data before the connection fails, like netsim's
// UserTimeout.
const giveUpAfter = 15 * time.Second

// links tracks the active faults on each directed link, and the connections that use the links.
// Machines have numbers: chaos.Clients, the nodes from 1, and then the named clients.
type links struct {
	nodes int
	named []string // the clients that are told apart, such as the instances of an app
	// patient keeps the connections on a cut link open beyond giveUpAfter, as Linux does for 15 minutes.
	patient bool

	mu      sync.Mutex
	changed chan struct{} // closed and replaced whenever the active faults change
	inForce chaos.InForce
	// appFaults are the active faults of an app's network.
	appFaults []chaos.NetworkFault
	random    *rand.Rand
	conns     map[*relayed]struct{}
}

// condition is the state of one direction of a link.
type condition struct {
	blocked        bool
	refused        bool // connections fail instead of waiting for the blocked link
	delay          *chaos.Delay
	fixedDelay     time.Duration  // in addition to delay
	bytesPerSecond int64          // 0 is no limit
	late           []chaos.Params // of the active late-requests faults
}

// relayed is an open connection: near is the accepted side, and far the one that the relay dialed.
type relayed struct {
	from, to   int // machine numbers
	near, far  net.Conn
	brokerPort bool  // as in relay
	lostBy     []int // the faults that have lost it; guarded by links.mu
}

func newLinks(nodes int, random *rand.Rand) *links {
	return &links{nodes: nodes, changed: make(chan struct{}), random: random, conns: map[*relayed]struct{}{}}
}

// set replaces the active faults.
func (l *links) set(inForce chaos.InForce) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.inForce = slices.Clone(inForce)
	l.notify()
}

// notify wakes the connections that wait for a link. l.mu must be held.
func (l *links) notify() {
	close(l.changed)
	l.changed = make(chan struct{})
}

// name returns the name of a machine, or "" for chaos.Clients.
func (l *links) name(machine int) string {
	switch {
	case machine == chaos.Clients:
		return ""
	case machine <= l.nodes:
		return result.NodeName(machine)
	}
	return l.named[machine-l.nodes-1]
}

// number returns the machine number of a named client.
func (l *links) number(name string) int { return l.nodes + 1 + slices.Index(l.named, name) }

// beginAppFault starts a fault of an app's network.
func (l *links) beginAppFault(f chaos.NetworkFault) {
	if f.Kind == chaos.NetworkReset || f.Kind == chaos.NetworkRefuse {
		defer l.resetLinks(func(from, to int) bool { return f.Affects(l.name(from), l.name(to)) })
	}
	if f.Kind == chaos.NetworkReset {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.appFaults = append(l.appFaults, f)
	l.notify()
}

// endAppFault ends a fault of an app's network.
func (l *links) endAppFault(f chaos.NetworkFault) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if i := slices.Index(l.appFaults, f); i >= 0 {
		l.appFaults = slices.Delete(l.appFaults, i, i+1)
		l.notify()
	}
}

// on returns the current condition of a direction, and a channel that is closed when it may have
// changed.
func (l *links) on(from, to int) (condition, <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var c condition
	if from == to {
		return c, l.changed
	}
	for _, f := range l.appFaults {
		if f.Affects(l.name(from), l.name(to)) {
			c.blocked = c.blocked || f.Kind != chaos.NetworkDelay
			c.refused = c.refused || f.Kind == chaos.NetworkRefuse
			c.fixedDelay += f.Delay.D()
		}
	}
	for _, act := range l.inForce {
		if !l.hits(act, from, to) {
			continue
		}
		if act.Fault.Kind.Partitions() {
			c.blocked = true
			continue
		}
		p := act.Fault.Params
		if act.Fault.Kind == chaos.LateRequests {
			c.late = append(c.late, p)
			continue
		}
		if p.Delay != nil {
			c.delay = p.Delay
		}
		if p.BytesPerSecond > 0 && (c.bytesPerSecond == 0 || p.BytesPerSecond < c.bytesPerSecond) {
			c.bytesPerSecond = p.BytesPerSecond
		}
	}
	return c, l.changed
}

// hits reports whether a fault of the cluster affects a direction. It treats all clients alike.
func (l *links) hits(act chaos.Act, from, to int) bool {
	if from > l.nodes {
		from = chaos.Clients
	}
	if to > l.nodes {
		to = chaos.Clients
	}
	for _, link := range chaos.Links(act.Fault, act.Nodes, l.nodes) {
		if link.From == from && link.To == to {
			return true
		}
	}
	return false
}

// sample returns a random delay from the distribution.
func (l *links) sample(d *chaos.Delay) time.Duration {
	if d == nil {
		return 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return d.Sample(l.random.Float64(), l.random.Float64())
}

// open waits until a direction is not blocked. It returns false after giveUpAfter, or when done is
// closed.
func (l *links) open(from, to int, done <-chan struct{}) (condition, bool) {
	var timeout <-chan time.Time
	for {
		c, changed := l.on(from, to)
		if !c.blocked {
			return c, true
		}
		if c.refused {
			time.Sleep(refusalDelay)
			return c, false
		}
		if timeout == nil && !l.patient {
			timer := time.NewTimer(giveUpAfter)
			defer timer.Stop()
			timeout = timer.C
		}
		select {
		case <-changed:
		case <-timeout:
			return c, false
		case <-done:
			return c, false
		}
	}
}

// add and remove maintain the set of open connections.
func (l *links) add(c *relayed) {
	l.mu.Lock()
	l.conns[c] = struct{}{}
	l.mu.Unlock()
}

func (l *links) remove(c *relayed) {
	l.mu.Lock()
	delete(l.conns, c)
	l.mu.Unlock()
}

// clientAt returns the name of the client for which a relay has opened a connection from an address.
func (l *links) clientAt(address string) string {
	port, _ := strconv.Atoi(external.Port(address))
	l.mu.Lock()
	defer l.mu.Unlock()
	for c := range l.conns {
		if local := c.far.LocalAddr().(*net.TCPAddr); local.Port == port && local.String() == address && c.from != chaos.Clients {
			return l.name(c.from)
		}
	}
	return unidentified
}

// reset aborts every connection that the fault affects, so that both ends see a reset.
func (l *links) reset(act chaos.Act) {
	l.resetLinks(func(from, to int) bool { return l.hits(act, from, to) })
}

// resetLinks aborts every connection of which one direction is affected.
func (l *links) resetLinks(affected func(from, to int) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for c := range l.conns {
		if c.from != c.to && (affected(c.from, c.to) || affected(c.to, c.from)) {
			abort(c.near)
			abort(c.far)
		}
	}
}

// abort closes a connection so that its peer sees a reset.
func abort(conn net.Conn) {
	if wrapper, ok := conn.(interface{ NetConn() net.Conn }); ok {
		abort(wrapper.NetConn())
		return
	}
	if tcp, ok := conn.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0) // fails only if the connection is already closed
	}
	_ = conn.Close()
}
