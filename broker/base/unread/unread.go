// Package unread limits the memory of responses that clients have not read yet.
//
// A small request can have a large response, whose size is known only once it is built. Making
// requests wait for memory would let a client that never reads stall all others. A Table instead
// closes connections when the limit is exceeded: those of the user who holds the most, starting with
// the one that has gone longest without reading. Other users are not affected, and a slow reader
// outlasts the same user's stalled connections.
package unread

import (
	"slices"
	"sync"
)

// OrdinaryBytesMax is how much a connection may hold without being counted. Ordinary traffic
// therefore never takes a Table's lock.
const OrdinaryBytesMax = 64 << 10

// Table counts the unread responses of any number of connections. It is safe for concurrent use. A
// nil Table has no limit.
//
// Each user's largest response does not count, so that a response of any size can be delivered.
type Table struct {
	bytesMax int64

	mu      sync.Mutex
	holders []*Holder // the connections that are counted
	bytes   int64     // the sum of their bytes
	clock   uint64    // a logical clock for Holder.readAt
}

// NewTable returns a Table with a limit of bytesMax.
func NewTable(bytesMax int64) *Table { return &Table{bytesMax: bytesMax} }

// Holder is a connection's entry in a Table.
type Holder struct {
	// Close closes the connection. It is called at most once, on a goroutine of its own.
	Close func()

	// Guarded by Table.mu.
	user    string
	bytes   int64  // 0 unless the Holder is in Table.holders
	largest int64  // the largest response; at most bytes
	readAt  uint64 // when the client last read, or else when counting began
	evicted bool
}

// Hold reports that a user's connection has got a response of the given size, and now holds total
// bytes. It closes connections, possibly this one, until the limit is met.
func (t *Table) Hold(h *Holder, user string, response, total int) {
	if t == nil || total <= OrdinaryBytesMax {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if h.evicted {
		return
	}
	if h.bytes == 0 {
		t.holders = append(t.holders, h)
		t.clock++
		h.user, h.readAt = user, t.clock
	}
	t.bytes += int64(total) - h.bytes
	h.bytes, h.largest = int64(total), max(h.largest, int64(response))
	for victim := t.victim(); victim != nil; victim = t.victim() {
		t.remove(victim)
		victim.evicted = true
		go victim.Close() // closing a TLS connection can block on its peer
	}
}

// Progress reports that the client has read some bytes, or has disconnected, and that the connection
// still holds total bytes. It is needed only while the last reported total exceeds OrdinaryBytesMax.
func (t *Table) Progress(h *Holder, total int) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case h.bytes == 0:
	case total <= OrdinaryBytesMax:
		t.remove(h)
	default:
		t.bytes += int64(total) - h.bytes
		t.clock++
		h.bytes, h.largest, h.readAt = int64(total), min(h.largest, int64(total)), t.clock
	}
}

// Backlogged reports whether more than half of the limit is in use, and some of it by this user.
func (t *Table) Backlogged(user string) bool {
	if t == nil {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.bytes > t.bytesMax/2 && slices.ContainsFunc(t.holders, func(h *Holder) bool { return h.user == user })
}

func (t *Table) remove(h *Holder) {
	at := slices.Index(t.holders, h)
	t.holders = slices.Delete(t.holders, at, at+1)
	t.bytes -= h.bytes
	h.bytes, h.largest = 0, 0
}

// victim returns the connection to close, or nil if the limit is met.
func (t *Table) victim() *Holder {
	if t.bytes <= t.bytesMax {
		return nil
	}
	type usage struct {
		bytes, largest int64
		stalest        *Holder
	}
	users := map[string]usage{}
	for _, h := range t.holders {
		u := users[h.user]
		u.bytes, u.largest = u.bytes+h.bytes, max(u.largest, h.largest)
		if u.stalest == nil || h.readAt < u.stalest.readAt {
			u.stalest = h
		}
		users[h.user] = u
	}
	var victim *Holder
	var total, most int64
	for _, h := range t.holders { // in a deterministic order, unlike the map
		if u := users[h.user]; u.stalest == h {
			counted := u.bytes - u.largest
			if total += counted; counted > most {
				victim, most = h, counted
			}
		}
	}
	if total <= t.bytesMax {
		return nil
	}
	return victim
}
