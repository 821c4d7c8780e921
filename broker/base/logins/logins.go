// Package logins bounds the connections of a listener that have not authenticated yet: their
// number, their lifetime, and the bytes that they have sent.
//
// At the limit, new connections wait for the logins in progress. If each displaced one of them, a
// burst of clients would interrupt each other forever. Waiting alone would let silent peers lock
// everyone else out, so the table closes logins that make no progress; see [Table.Evict].
package logins

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	// Timeout is how long a connection may take to authenticate. It equals the longest connection
	// setup that Kafka's clients wait for (socket.connection.setup.timeout.max.ms).
	Timeout = 30 * time.Second

	// FrameBytesMax is the maximum size of a request before authentication. A request with an OAuth
	// token is exempt; the others contain only names, passwords and nonces.
	FrameBytesMax = 16 << 10

	// ElementsMax is the maximum number of tagged fields in a request before authentication. Such
	// fields take far more memory decoded than encoded, and no client sends any.
	ElementsMax = 16

	// BytesMax limits the total bytes received from all unauthenticated connections in a Table. It
	// is enough for a thousand concurrent logins with large tokens.
	BytesMax = 16 << 20

	// stallPeriod is how long a login may send nothing while others wait. Kafka's clients wait as long
	// in their first attempt. gracePeriod replaces it for silent connections; see isEvictable.
	stallPeriod = 10 * time.Second
	gracePeriod = time.Second

	// A host is flooding if it has more than hostShare pending logins, and has completed none for
	// Timeout. If it has more than 1/dominantShare of all, floodPeriod is enough.
	hostShare     = 8
	dominantShare = 8
	floodPeriod   = 5 * time.Second

	// RetryPause is how long to wait before calling Evict again after it has returned false.
	RetryPause = 20 * time.Millisecond
)

// Reasons for which a table closes a connection.
var (
	ErrTimeout = errors.New("authentication was not completed within " + Timeout.String())
	ErrEvicted = errors.New("too many connections are waiting to authenticate")
)

// Table tracks the pending logins of one listener. The zero value is ready to use, and it is safe
// for concurrent use.
type Table struct {
	mu      sync.Mutex
	pending []*Login // oldest first
	hosts   map[netip.Prefix]*usage
	bytes   int
}

// usage is the total of one host's pending logins.
type usage struct {
	count, bytes int
	activeAt     time.Time // when bytes last arrived; zero if none have
	succeededAt  time.Time // of the last login, or when the first pending one started
}

// Login is a connection that has not authenticated yet.
type Login struct {
	table *Table
	host  netip.Prefix
	close func(reason error)

	// Guarded by table.mu.
	timer    *time.Timer
	bytes    int
	removed  bool
	activeAt time.Time // when it started, or bytes last arrived
	silent   bool      // no bytes have arrived
}

// Add tracks a new connection until [Login.Done]. The table calls close at most once, if the
// connection times out or is evicted. close runs in its own goroutine, because closing a TLS
// connection writes to the peer and can block.
func (t *Table) Add(peer net.Addr, close func(reason error)) *Login {
	l := &Login{table: t, host: hostOf(peer), activeAt: time.Now(), silent: true, close: close}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.hosts == nil {
		t.hosts = map[netip.Prefix]*usage{}
	}
	if t.hosts[l.host] == nil {
		t.hosts[l.host] = &usage{succeededAt: l.activeAt}
	}
	t.hosts[l.host].count++
	t.pending = append(t.pending, l)
	l.timer = time.AfterFunc(Timeout, func() {
		if l.Done() {
			close(ErrTimeout)
		}
	})
	return l
}

// hostOf returns the host that a peer is counted under: its IPv4 address or its IPv6 /64 network.
// One machine can use every address of a /64.
func hostOf(peer net.Addr) netip.Prefix {
	address, _ := netip.ParseAddrPort(peer.String()) // peers without an IP address count as one host
	ip := address.Addr().Unmap()
	host, _ := ip.Prefix(min(ip.BitLen(), 64))
	return host
}

// Len returns the number of pending logins.
func (t *Table) Len() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.pending)
}

// Evict closes a login that is stalled, or belongs to a flooding host. It prefers the host with the
// most logins, and then the oldest. It returns false if there is no such login.
func (t *Table) Evict() bool {
	t.mu.Lock()
	var victim *Login
	now, most, ranks := time.Now(), 0, map[*usage]int{}
	for _, l := range t.pending {
		host := t.hosts[l.host]
		if host.count <= most {
			continue
		}
		if ranks[host]++; t.isEvictable(l, host, ranks[host] > host.count/2, now) {
			victim, most = l, host.count
		}
	}
	evicted := victim != nil && t.remove(victim)
	t.mu.Unlock()
	if evicted {
		go victim.close(ErrEvicted)
	}
	return evicted
}

// isEvictable reports whether a login may be closed for a new connection. newer is set for the newer
// half of a host's logins. Closing those keeps the accept queue moving for other hosts, while the older
// half can finish, in case the host is a gateway for many slow clients. The caller holds mu.
func (t *Table) isEvictable(l *Login, host *usage, newer bool, now time.Time) bool {
	idle, dominant := now.Sub(l.activeAt), host.count > len(t.pending)/dominantShare
	switch {
	case idle >= stallPeriod:
		return true
	case l.silent && idle >= gracePeriod && (now.Sub(host.activeAt) >= stallPeriod || dominant && newer):
		return true // On a host whose other logins advance, a silent client is probably just busy.
	}
	unsuccessful := now.Sub(host.succeededAt)
	return newer && host.count > hostShare && (unsuccessful >= Timeout || dominant && unsuccessful >= floodPeriod)
}

// Progress records that the peer has sent bytes that [Login.Read] does not see, such as those of a
// TLS handshake.
func (l *Login) Progress() {
	l.table.mu.Lock()
	defer l.table.mu.Unlock()
	if !l.removed {
		l.markActive()
	}
}

// markActive records that bytes have arrived. The caller holds mu, and l is pending.
func (l *Login) markActive() {
	l.activeAt, l.silent = time.Now(), false
	l.table.hosts[l.host].activeAt = l.activeAt
}

// Succeed stops tracking the connection, because it has authenticated.
func (l *Login) Succeed() {
	t := l.table
	t.mu.Lock()
	defer t.mu.Unlock()
	if host := t.hosts[l.host]; t.remove(l) {
		host.succeededAt = time.Now()
	}
}

// Done stops tracking the connection. It reports whether the login was still pending.
func (l *Login) Done() bool {
	l.table.mu.Lock()
	defer l.table.mu.Unlock()
	return l.table.remove(l)
}

// remove reports whether l was pending. The caller holds mu.
func (t *Table) remove(l *Login) bool {
	if l.removed {
		return false
	}
	l.removed = true
	l.timer.Stop()
	at := slices.Index(t.pending, l)
	t.pending = slices.Delete(t.pending, at, at+1)
	t.bytes -= l.bytes
	host := t.hosts[l.host]
	host.bytes -= l.bytes
	if host.count--; host.count == 0 {
		delete(t.hosts, l.host)
	}
	return true
}

// Read reads from src and counts the bytes toward [BytesMax]. If the limit is exceeded, it evicts
// connections, possibly including this one. The table's only pending login is never evicted, and
// may exceed the limit.
func (l *Login) Read(src io.Reader, p []byte) (int, error) {
	n, err := src.Read(p)
	t := l.table
	var victims []*Login
	t.mu.Lock()
	if !l.removed && n > 0 {
		l.markActive()
		l.bytes += n
		t.hosts[l.host].bytes += n
		t.bytes += n
	}
	for t.bytes > BytesMax && len(t.pending) > 1 {
		victim := t.largeLogin()
		t.remove(victim)
		victims = append(victims, victim)
	}
	t.mu.Unlock()
	for _, victim := range victims {
		go victim.close(ErrEvicted)
	}
	return n, err
}

// largeLogin chooses the login to evict when BytesMax is exceeded. It selects the host that has
// sent the most bytes, and returns that host's oldest login of at least average size. Small and
// recent logins thus survive even on that host. The caller holds mu.
func (t *Table) largeLogin() (found *Login) {
	for _, l := range t.pending {
		host := t.hosts[l.host]
		if l.bytes >= host.bytes/host.count && (found == nil || host.bytes > t.hosts[found.host].bytes) {
			found = l
		}
	}
	return found
}
