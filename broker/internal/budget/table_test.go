package budget

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"odradek/broker/protocol/clientload"
)

const limit = 4 << 20

var (
	start = time.Unix(1e9, 0)
	one   = Amount{Count: 1}
)

func client(user, id string, host int) Client {
	return Client{User: user, ID: id, Host: netip.AddrFrom4([4]byte{192, 0, 2, byte(host)})}
}

func leaker(int) Client { return client("u", "leak", 1) }

func tableWith(limits Limits, usage Usage) *Table {
	table := NewTable()
	table.SetLimits(limits)
	table.Update(func() Usage { return usage })
	return table
}

// leak requests 10,000 items, and returns how many were admitted.
func leak(table *Table, kind Kind, as func(i int) Client, now time.Time) (admitted int) {
	for i := range 10_000 {
		if _, err := table.Admit(kind, as(i), one, now); err == nil {
			admitted++
		}
	}
	return admitted
}

func TestLeakIsThrottledAndNamedWhileItsNeighbourWorks(t *testing.T) {
	letters := func(i int) string { return strings.Map(func(r rune) rune { return r - '0' + 'k' }, fmt.Sprint(i)) }
	for _, test := range []struct {
		as        func(i int) Client
		neighbour Client
		id, host  string
	}{
		{leaker, client("u", "other", 1), "leak", "192.0.2.1"},
		{func(i int) Client { return client("u", fmt.Sprint("job-", i), 1) }, client("u", "job-1", 2), "job-*", "192.0.2.1"},
		{func(i int) Client { return client("u", fmt.Sprintf("job-%08x-x", uint32(i)*2654435761), i) }, client("u", "other", 1), "job-*", "*"},
		{func(i int) Client { return client("u", letters(i), 1) }, client("u", "other", 2), "*", "192.0.2.1"},
		{func(i int) Client { return client("u", letters(i), i) }, client("v", "other", 1), "*", "*"},
	} {
		table, want := tableWith(Limits{MemoryBytes: limit}, Usage{}), clientload.Names{User: "u", ClientID: test.id, Host: test.host}
		if got := Groups.bytes(Amount{Count: leak(table, Groups, test.as, start)}); got < limit || got > limit*5/4 {
			t.Errorf("%v got %d bytes, want the limit of %d and part of the reserve", want, got, limit)
		}
		if _, err := table.Admit(Groups, test.neighbour, one, start); err != nil {
			t.Errorf("the neighbour of %v was rejected: %v", want, err)
		}
		if got := table.Report(start).Budgets[0].Causes[0].Consumers; len(got) != 1 || got[0].Clients != want || !got[0].Throttled {
			t.Errorf("the consumers are %+v, want only %v, throttled", got, want)
		}
		if n := len(table.ledgers[Groups][0]); n > accountsMax {
			t.Errorf("%v has %d accounts, want at most %d", want, n, accountsMax)
		}
		if _, err := table.Admit(Groups, test.as(0), one, start.Add(10*time.Minute)); err != nil {
			t.Errorf("%v is still rejected after its leak has stopped: %v", want, err)
		}
	}
}

func TestLeakOnSeveralHostsSparesAnotherHostWithTheSameClientID(t *testing.T) {
	for kind, limits := range map[Kind]Limits{Groups: {MemoryBytes: limit}, Connections: {Connections: 700}} {
		table := tableWith(limits, Usage{})
		leak(table, kind, func(i int) Client { return client("u", "default", i%60) }, start)
		if got := leak(table, kind, func(int) Client { return client("u", "default", 99) }, start); got < 4 || got > 100 {
			t.Errorf("the other host got %d %s, want enough for one client, but not for a leak", got, kind)
		}
	}
}

func TestDailyRestartsDuringALeakStayWithinMemory(t *testing.T) {
	var usage Usage
	for range 7 {
		table := tableWith(Limits{MemoryBytes: limit}, usage)
		for hour := 0; hour <= 24; hour += 6 {
			usage[Groups].Count += leak(table, Groups, leaker, start.Add(time.Duration(hour)*time.Hour))
		}
	}
	if got := Groups.bytes(usage[Groups]); got > limit*3/2 {
		t.Errorf("after a week, the groups take %d bytes, want at most 1.5 times the limit of %d", got, limit)
	}
}

func TestInheritedStateLetsClientsStart(t *testing.T) {
	table := tableWith(Limits{MemoryBytes: limit}, Usage{Producers: {Count: 1e6}})
	for kind := range kindCount {
		if _, err := table.Admit(kind, leaker(0), Amount{Count: 50}, start); err != nil {
			t.Errorf("50 %s were rejected: %v", kind, err)
		}
	}
}

func TestPartitionsEndWithTheirReserve(t *testing.T) {
	table := tableWith(Limits{Partitions: Within(150)}, Usage{})
	if got := leak(table, Partitions, func(i int) Client { return client(fmt.Sprint(i), "", 1) }, start); got != 150 {
		t.Errorf("%d partitions were admitted, want 150", got)
	}
}

func TestRefundedStateCostsNoAllowance(t *testing.T) {
	table := tableWith(Limits{Connections: 700}, Usage{Connections: {Count: 710}})
	for i := range 1000 {
		charge, err := table.Admit(Connections, leaker(0), one, start)
		if err != nil {
			t.Fatalf("short connection %d was rejected: %v", i, err)
		}
		charge.Refund()
	}
}

func TestPartitionsAndConnectionsShareTheDescriptors(t *testing.T) {
	for _, c := range []struct {
		partitions, connections int
		kind                    Kind
		admitted                bool
	}{
		{15_000, 10, Partitions, true}, {18_500, 10, Partitions, false}, {11_000, 8000, Partitions, false},
		{100, 7000, Connections, true}, {15_000, 4800, Connections, false}, {19_000, 10, Connections, true},
	} {
		usage := Usage{Partitions: {Count: c.partitions}, Connections: {Count: c.connections}}
		table := tableWith(Limits{Descriptors: 20_000, Connections: Within(10_000)}, usage)
		if _, err := table.Admit(c.kind, Client{}, Amount{Count: 500}, time.Now()); (err == nil) != c.admitted {
			t.Errorf("%+v: got the error %v for 500 more", c, err)
		}
	}
}
