package clientload

import (
	"maps"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// period is how long one generation of counters is written to.
	period = 10 * time.Second
	// clientsMax is the number of clients that a generation tells apart. Further ones are counted by
	// user and host, in up to hostsMax entries, and the rest in a single entry. An application that
	// invents a client ID for each connection can therefore still be found.
	clientsMax, hostsMax = 4096, 1024
	// nameBytesMax is the length at which a client ID or a user name is truncated.
	nameBytesMax = 256
	// others replaces the names that a full generation does not tell apart.
	others = "(others)"
)

// Client identifies the sender of a request.
type Client struct {
	ID, User string
	Host     netip.Addr
}

// Counters accumulate a client's traffic in one period. All of its connections share them.
type Counters struct {
	requests, bytesIn, bytesOut atomic.Int64
	throttle                    atomic.Pointer[throttle] // the latest one
}

type throttle struct {
	delay time.Duration
	until time.Time
}

// Add counts a request and its response, given their sizes in bytes.
func (c *Counters) Add(request, response int) {
	c.requests.Add(1)
	c.bytesIn.Add(int64(request))
	c.bytesOut.Add(int64(response))
}

// Throttle records that a quota delays the client, starting now.
func (c *Counters) Throttle(delay time.Duration, now time.Time) {
	c.throttle.Store(&throttle{delay, now.Add(delay)})
}

// Table holds the counters of a broker's clients for the current period and the previous one. It is
// safe for concurrent use.
//
// Each period starts a new generation, so nothing has to be evicted: idle clients disappear, and
// busy ones are the first to get an entry again.
type Table struct {
	Rejections Rejections // they outlast the periods

	created time.Time

	mu                sync.Mutex
	start             time.Time // of the current period
	current, previous map[Client]*Counters
}

// NewTable returns an empty table.
func NewTable(now time.Time) *Table {
	return &Table{created: now, start: now, current: map[Client]*Counters{}}
}

// Counters returns a client's counters, and for how long they are valid. A connection keeps them
// for that time, so that its requests do not lock the table.
func (t *Table) Counters(client Client, now time.Time) (*Counters, time.Duration) {
	client.ID, client.User = truncate(client.ID), truncate(client.User)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.advance(now)
	if t.current[client] == nil && len(t.current) >= clientsMax {
		client.ID = others
	}
	if t.current[client] == nil && len(t.current) >= clientsMax+hostsMax {
		client = Client{ID: others, User: others}
	}
	if t.current[client] == nil {
		t.current[client] = new(Counters)
	}
	return t.current[client], period - now.Sub(t.start)
}

func truncate(name string) string {
	if len(name) > nameBytesMax {
		return name[:nameBytesMax] + "…"
	}
	return name
}

// advance starts a new generation if the period is over. The caller holds mu.
func (t *Table) advance(now time.Time) {
	elapsed := now.Sub(t.start).Truncate(period)
	if elapsed < period {
		return
	}
	t.start, t.previous, t.current = t.start.Add(elapsed), t.current, map[Client]*Counters{}
	// A client sends nothing while it is throttled, and must not disappear for that reason.
	for client, counters := range t.previous {
		if latest := counters.throttle.Load(); latest != nil && latest.until.After(t.start) {
			t.current[client] = new(Counters)
			t.current[client].throttle.Store(latest)
		}
	}
	if elapsed > period {
		t.previous = nil
	}
}

// Loads returns each client's rates since the start of the previous period, in no particular order.
func (t *Table) Loads(now time.Time) []Load {
	t.mu.Lock()
	t.advance(now)
	generations := []map[Client]*Counters{t.previous, maps.Clone(t.current)}
	seconds := max(min(now.Sub(t.start)+period, now.Sub(t.created)), time.Second).Seconds()
	t.mu.Unlock()
	var loads []Load
	indexes := map[Client]int{}
	for _, generation := range generations {
		for client, counters := range generation {
			if _, known := indexes[client]; !known {
				host, _ := client.Host.MarshalText() // It never fails, and is empty without an address.
				indexes[client] = len(loads)
				loads = append(loads, Load{ClientID: client.ID, User: client.User, Host: string(host)})
			}
			load := &loads[indexes[client]]
			load.Requests += float64(counters.requests.Load()) / seconds
			load.BytesIn += float64(counters.bytesIn.Load()) / seconds
			load.BytesOut += float64(counters.bytesOut.Load()) / seconds
			if latest := counters.throttle.Load(); latest != nil {
				load.ThrottleMs = max(latest.delay.Milliseconds(), 1)
			}
		}
	}
	return loads
}
