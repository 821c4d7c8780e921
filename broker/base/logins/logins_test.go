package logins

import (
	"bytes"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// recorder is a table that records which connections it has closed.
type recorder struct {
	Table
	closedMu sync.Mutex
	closed   []string
}

func (r *recorder) add(name, ip string, sent int) *Login {
	l := r.Add(net.TCPAddrFromAddrPort(netip.AddrPortFrom(netip.MustParseAddr(ip), 1)), func(error) {
		r.closedMu.Lock()
		defer r.closedMu.Unlock()
		r.closed = append(r.closed, name)
	})
	if sent > 0 {
		l.Read(bytes.NewReader(make([]byte, sent)), make([]byte, sent))
	}
	return l
}

func (r *recorder) expectClosed(t *testing.T, want ...string) {
	t.Helper()
	synctest.Wait()
	r.closedMu.Lock()
	defer r.closedMu.Unlock()
	if !slices.Equal(r.closed, want) {
		t.Errorf("closed connections: got %v, want %v", r.closed, want)
	}
}

func TestOnlyPendingLoginsTimeOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r recorder
		r.add("slow", "192.0.2.1", 0)
		r.add("authenticated", "192.0.2.1", 0).Done()
		time.Sleep(Timeout - 1)
		r.expectClosed(t)
		time.Sleep(time.Nanosecond)
		r.expectClosed(t, "slow")
		if r.Len() != 0 || len(r.hosts) != 0 {
			t.Errorf("got %d logins of %d hosts, want an empty table", r.Len(), len(r.hosts))
		}
	})
}

func TestBusiestHostIsEvictedFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r recorder
		r.add("client", "192.0.2.1", 0)
		for i := range hostShare + 1 {
			r.add(fmt.Sprint("flood", i), fmt.Sprintf("2001:db8::%d", i+1), 0)
		}
		r.Evict() // all are in their grace period
		r.expectClosed(t)
		time.Sleep(gracePeriod)
		r.Evict()
		r.expectClosed(t, "flood0")
	})
}

func TestHostWithoutSuccessLosesItsNewerLogins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r recorder
		first := r.add("0", "192.0.2.1", 1)
		for i := 1; i < 20; i++ {
			r.add(fmt.Sprint(i), "192.0.2.1", 0).Progress()
		}
		time.Sleep(floodPeriod + time.Second)
		r.Evict()
		first.Succeed()
		r.Evict()
		r.expectClosed(t, "10")
		time.Sleep(stallPeriod)
		r.Evict()
		r.expectClosed(t, "10", "1")
	})
}

func TestByteLimitSparesSmallAndRecentLogins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r recorder
		r.add("other host", "192.0.2.1", BytesMax/4)
		r.add("small", "192.0.2.2", 100)
		r.add("old", "192.0.2.2", BytesMax/2)
		r.expectClosed(t)
		r.add("recent", "192.0.2.2", BytesMax/2)
		r.expectClosed(t, "old")

		var alone recorder
		alone.add("huge", "192.0.2.1", BytesMax+1)
		alone.expectClosed(t)
	})
}

func TestEvictDoesNotWaitForClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var table Table
		unblock := make(chan struct{})
		defer close(unblock)
		table.Add(&net.TCPAddr{}, func(error) { <-unblock })
		time.Sleep(gracePeriod)
		if !table.Evict() || table.Len() != 0 {
			t.Errorf("%d logins are pending after an eviction, want 0", table.Len())
		}
	})
}

func TestBusyHostsKeepTheirSilentConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r recorder
		for i := range 200 {
			r.add(fmt.Sprint(i), fmt.Sprint("192.0.2.", i/20), i%2)
		}
		r.add("scanner", "192.0.2.99", 0)
		time.Sleep(stallPeriod - 1)
		r.Evict()
		r.Evict()
		r.expectClosed(t, "scanner")
	})
}
