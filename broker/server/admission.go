package server

import (
	"net"
	"sync"
)

// admission enforces the limits on the number of connections.
type admission struct {
	mu            sync.Mutex
	max, perIPMax int
	overrides     map[string]int // per-address overrides of perIPMax
	count         int
	perIP         map[string]int
	freed         chan struct{} // signalled when a connection closes
}

func newAdmission(max, perIPMax int) *admission {
	return &admission{max: max, perIPMax: perIPMax, perIP: make(map[string]int), freed: make(chan struct{}, 1)}
}

// await blocks until another connection is allowed. Connections beyond max.connections and its reserve
// stay in the kernel's backlog. It returns false if done is closed first.
func (a *admission) await(done <-chan struct{}) bool {
	for a.isReserveFull() {
		select {
		case <-a.freed:
		case <-done:
			return false
		}
	}
	return true
}

func (a *admission) isFull() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.count >= a.max
}

func (a *admission) exceedsLimit() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.count > a.max
}

func (a *admission) isReserveFull() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.count-a.max >= min(a.max/reserveShare, reserveMax)
}

// setLimits changes the limits. Existing connections stay open.
func (a *admission) setLimits(max, perIPMax int, overrides map[string]int) {
	a.mu.Lock()
	a.max, a.perIPMax, a.overrides = max, perIPMax, overrides
	a.mu.Unlock()
	signal(a.freed)
}

// enter counts a connection, unless there are too many from its address.
func (a *admission) enter(addr net.Addr) bool {
	ip := ipOf(addr)
	a.mu.Lock()
	defer a.mu.Unlock()
	limit, overridden := a.overrides[ip]
	if !overridden {
		limit = a.perIPMax
	}
	if a.perIP[ip] >= limit {
		return false
	}
	a.perIP[ip]++
	a.count++
	return true
}

func (a *admission) leave(addr net.Addr) {
	ip := ipOf(addr)
	a.mu.Lock()
	if a.perIP[ip]--; a.perIP[ip] == 0 {
		delete(a.perIP, ip)
	}
	a.count--
	a.mu.Unlock()
	signal(a.freed)
}

// ipOf returns the address without its port.
func ipOf(addr net.Addr) string {
	host, _, err := net.SplitHostPort(addr.String())
	if err != nil {
		return addr.String()
	}
	return host
}
