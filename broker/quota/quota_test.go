package quota

import (
	"fmt"
	"math"
	"testing"
	"time"

	"pgregory.net/rapid"

	_ "odradek/broker/base/steady"
	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/metadata/metadatatest"
)

var start = time.Unix(1_700_000_000, 0)

func at(seconds float64) time.Time { return start.Add(time.Duration(seconds * float64(time.Second))) }

var counting = config.Quotas{Samples: 11, Window: time.Second, MutationSamples: 11, MutationWindow: time.Second}

func named(name string) metadata.QuotaName {
	return metadata.QuotaName{Kind: metadata.QuotaNamed, Name: name}
}

var anyone = metadata.QuotaName{Kind: metadata.QuotaDefault}

func managerWith(quotas map[metadata.QuotaEntity]metadata.Quotas) *Manager {
	m := New(counting)
	m.Apply(metadatatest.WithQuotas(quotas), &metadata.Delta{Quotas: true})
	return m
}

// The rate is averaged over at least ten seconds at first, and over the actual age of the windows
// later.
func TestRateAveragesOverWindows(t *testing.T) {
	r := newRate(11, time.Second, start)
	for _, step := range []struct {
		at, value, rate float64
		over            time.Duration
	}{
		{0, 1000, 100, 10 * time.Second},
		{0.5, 1000, 2000 / 10.5, 10500 * time.Millisecond},
		{1, 1000, 300, 10 * time.Second},
		{10.5, 0, 3000 / 10.5, 10500 * time.Millisecond},
		{11.5, 0, 1000 / 10.5, 10500 * time.Millisecond}, // the first window has expired
		{60, 0, 0, 10 * time.Second},
	} {
		r.record(step.value, at(step.at))
		rate, over := r.perSecond(at(step.at))
		if math.Abs(rate-step.rate) > 1e-9 || over != step.over {
			t.Errorf("at %v: got rate %v over %v, want %v over %v", step.at, rate, over, step.rate, step.over)
		}
	}
	if r.idle(at(70)) || !r.idle(at(71)) {
		t.Error("want the rate to become idle between 70s and 71s")
	}
}

// A client that sends as fast as it can and honours its throttle time averages its limit.
func TestThrottledClientConvergesToLimit(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		limit := rapid.Float64Range(100, 1e7).Draw(t, "limit")
		m := managerWith(map[metadata.QuotaEntity]metadata.Quotas{{ClientID: named("c")}: {"producer_byte_rate": limit}})
		now, sent := start, 0.0
		for now.Sub(start) < 5*time.Minute {
			piece := rapid.Float64Range(limit/4, limit*3).Draw(t, "bytes")
			sent += piece
			now = now.Add(m.Record(ProduceBytes, Who{"u", "c"}, piece, now) + time.Duration(rapid.IntRange(1, 400).Draw(t, "ms"))*time.Millisecond)
		}
		// The margin allows for the initial burst, which is averaged over ten empty windows.
		if got := sent / now.Sub(start).Seconds(); got > limit*1.2 {
			t.Fatalf("got %v per second, want at most 1.2 times the limit %v", got, limit)
		}
	})
}

func TestMostSpecificQuotaApplies(t *testing.T) {
	levels := []struct {
		entity metadata.QuotaEntity
		sharer Who
	}{
		{metadata.QuotaEntity{User: named("u"), ClientID: named("c")}, Who{"u", "c"}},
		{metadata.QuotaEntity{User: named("u"), ClientID: anyone}, Who{"u", "c"}},
		{metadata.QuotaEntity{User: named("u")}, Who{"u", ""}},
		{metadata.QuotaEntity{User: anyone, ClientID: named("c")}, Who{"u", "c"}},
		{metadata.QuotaEntity{User: anyone, ClientID: anyone}, Who{"u", "c"}},
		{metadata.QuotaEntity{User: anyone}, Who{"u", ""}},
		{metadata.QuotaEntity{ClientID: named("c")}, Who{"", "c"}},
		{metadata.QuotaEntity{ClientID: anyone}, Who{"", "c"}},
	}
	quotas := map[metadata.QuotaEntity]metadata.Quotas{{User: named("u")}: {"consumer_byte_rate": 1}}
	// Add quotas from the least specific, so that each new one takes precedence.
	for i := len(levels) - 1; i >= 0; i-- {
		quotas[levels[i].entity] = metadata.Quotas{"producer_byte_rate": float64(i), "request_percentage": 7}
		limit, sharer, ok := limitOf(metadatatest.WithQuotas(quotas), ProduceBytes, Who{"u", "c"})
		if !ok || limit != float64(i) || sharer != levels[i].sharer {
			t.Errorf("level %d: got limit %v shared by %v (found: %v), want the level's own limit and identity", i, limit, sharer, ok)
		}
	}
	if _, _, ok := limitOf(metadatatest.WithQuotas(quotas), ProduceBytes, Who{"x", "y"}); !ok {
		t.Error("the default quota does not apply to an unknown client")
	}
	if _, _, ok := limitOf(metadatatest.WithQuotas(quotas), Mutations, Who{"u", "c"}); ok {
		t.Error("got a mutation limit, although none is set")
	}
}

// A user's quota is shared by all its clients, while the default client quota applies to each
// client separately.
func TestUserQuotaIsSharedByItsClients(t *testing.T) {
	m := managerWith(map[metadata.QuotaEntity]metadata.Quotas{{User: named("u")}: {"producer_byte_rate": 100}, {ClientID: anyone}: {"producer_byte_rate": 100}})
	for i, step := range []struct {
		who  Who
		wait bool
	}{
		{Who{"u", "a"}, false}, {Who{"u", "b"}, true},
		{Who{"x", "a"}, false}, {Who{"x", "b"}, false}, {Who{"y", "a"}, true},
	} {
		if wait := m.Record(ProduceBytes, step.who, 1000, start); (wait > 0) != step.wait {
			t.Errorf("step %d, %v: wait = %v, want throttled = %t", i, step.who, wait, step.wait)
		}
	}
	m.Apply(&metadata.Image{}, &metadata.Delta{Quotas: true})
	if wait := m.Record(ProduceBytes, Who{"u", "a"}, 1e9, start); wait != 0 {
		t.Errorf("wait = %v without a limit, want 0", wait)
	}
}

func TestThrottleTimesAndFetchLimit(t *testing.T) {
	m := managerWith(map[metadata.QuotaEntity]metadata.Quotas{
		{User: named("u")}: {"producer_byte_rate": 100, "consumer_byte_rate": 1000, "request_percentage": 50},
		{User: named("z")}: {"producer_byte_rate": 0},
	})
	who := Who{User: "u"}
	// 300 per second with a limit of 100
	if wait := m.Record(ProduceBytes, who, 3000, start); wait != 20*time.Second {
		t.Errorf("wait = %v, want 20s", wait)
	}
	// one minute of processor time
	if wait := m.Record(RequestPercent, who, 100*60, start); wait != time.Second {
		t.Errorf("wait for processor time = %v, want 1s", wait)
	}
	if wait := m.Record(ProduceBytes, Who{User: "z"}, 1, start); wait != 10*time.Second {
		t.Errorf("wait with a limit of 0 = %v, want 10s", wait)
	}
	if n := m.FetchBytesMax(who); n != 10_000 {
		t.Errorf("FetchBytesMax = %d, want 10000", n)
	}
	if n := m.FetchBytesMax(Who{User: "x"}); n != math.MaxInt {
		t.Errorf("FetchBytesMax without a limit = %d, want math.MaxInt", n)
	}
}

func TestMutationsUseTokenBucket(t *testing.T) {
	m := managerWith(map[metadata.QuotaEntity]metadata.Quotas{{User: named("u")}: {"controller_mutation_rate": 2}})
	who := Who{User: "u"}
	for i, step := range []struct {
		at    float64
		n     int
		force bool
		ok    bool
		wait  time.Duration
	}{
		{0, 20, false, true, 0},               // the burst is 22
		{0, 10, false, true, 0},               // overdraws the bucket
		{1, 1, false, false, 3 * time.Second}, // the balance is still -6
		{1, 1, true, true, 3500 * time.Millisecond},
		{1, -1, true, true, 3 * time.Second}, // a refund
		{4, 1, true, true, 500 * time.Millisecond},
		{100, 23, true, true, 500 * time.Millisecond}, // tokens are capped at the burst size
	} {
		ok, wait := m.Mutate(who, step.n, step.force, at(step.at))
		if ok != step.ok || wait != step.wait {
			t.Errorf("step %d: Mutate = %v, %v; want %v, %v", i, ok, wait, step.ok, step.wait)
		}
	}
	if ok, wait := m.Mutate(Who{User: "x"}, 1000, false, start); !ok || wait != 0 {
		t.Error("a client without a limit was throttled")
	}
}

func TestConnectionRateIsLimitedPerAddress(t *testing.T) {
	m := managerWith(map[metadata.QuotaEntity]metadata.Quotas{
		{IP: anyone}: {"connection_creation_rate": 1}, {IP: named("10.0.0.1")}: {"connection_creation_rate": 2},
	})
	for ip, allowed := range map[string]int{"10.0.0.1": 20, "10.0.0.2": 10} {
		for i := range 30 {
			if wait := m.Connection(ip, start); (wait > 0) != (i >= allowed) || wait > time.Second {
				t.Errorf("%s, connection %d: wait = %v, want 0 for the first %d and then up to 1s", ip, i, wait, allowed)
			}
		}
	}
}

// Each connection beyond the limit delays the node, but never by more than one window.
func TestAcceptRateDelaysConnections(t *testing.T) {
	m := managerWith(nil)
	if wait := m.Accept(start); wait != 0 {
		t.Errorf("wait without a limit = %v, want 0", wait)
	}
	m.SetAcceptRate(2)
	for i := range 30 {
		if wait := m.Accept(start); (wait > 0) != (i >= 20) || wait > time.Second {
			t.Errorf("connection %d: wait = %v, want 0 for the first 20 and then up to 1s", i, wait)
		}
	}
	m.SetAcceptRate(1)
	if wait := m.Accept(at(0.5)); wait != time.Second {
		t.Errorf("wait far above a lowered limit = %v, want 1s", wait)
	}
	if wait := m.Accept(at(60)); wait != 0 {
		t.Errorf("wait after an idle period = %v, want 0", wait)
	}
}

// A client that keeps changing its ID can neither exhaust memory nor escape throttling.
func TestTrackedClientsAreBounded(t *testing.T) {
	m := managerWith(map[metadata.QuotaEntity]metadata.Quotas{{ClientID: anyone}: {"producer_byte_rate": 100}})
	waited := false
	for i := range trackedMax + 100 {
		waited = m.Record(ProduceBytes, Who{ClientID: fmt.Sprint(i)}, 900, start) > 0
	}
	if len(m.rates) > trackedMax+1 || !waited {
		t.Errorf("got %d rates and throttled = %v, want at most trackedMax+1 rates and throttling", len(m.rates), waited)
	}
	m.Record(ProduceBytes, Who{ClientID: "later"}, 1, at(60))
	if len(m.rates) != 1 {
		t.Errorf("got %d rates after all became idle, want 1", len(m.rates))
	}
}

func TestMutateAllStopsAtFirstRejection(t *testing.T) {
	m := managerWith(map[metadata.QuotaEntity]metadata.Quotas{{User: named("u")}: {"controller_mutation_rate": 2}})
	who := Who{User: "u"}
	if granted, wait := m.MutateAll(who, []int{20, 5, 1, 0}, false, start); granted != 2 || wait != 1500*time.Millisecond {
		t.Errorf("MutateAll = %d, %v; want 2, 1.5s", granted, wait)
	}
	if granted, wait := m.MutateAll(who, []int{1, 0}, true, start); granted != 2 || wait != 2*time.Second {
		t.Errorf("forced MutateAll = %d, %v; want 2, 2s", granted, wait)
	}
	if !m.LimitsMutations(who) || m.LimitsMutations(Who{User: "x"}) {
		t.Error("want LimitsMutations to be true only for the user with the quota")
	}
}

func TestEquivalentAddressesShareLimit(t *testing.T) {
	m := managerWith(map[metadata.QuotaEntity]metadata.Quotas{
		{IP: named("2001:DB8:0:0::1")}: {"connection_creation_rate": 1}, {IP: named("::ffff:10.0.0.1")}: {"connection_creation_rate": 1},
	})
	for _, forms := range [][]string{{"2001:db8::1", "2001:db8::0:1"}, {"10.0.0.1", "::ffff:a00:1"}} {
		for i := range 11 {
			if wait := m.Connection(forms[i%2], start); (wait > 0) != (i == 10) {
				t.Errorf("connection %d from %s: wait = %v, want a wait only for connection 10", i, forms[i%2], wait)
			}
		}
	}
}

func TestQuotaOfLegacyNameAppliesUntilCurrentNameHasOne(t *testing.T) {
	limit := metadata.Quotas{"producer_byte_rate": 1}
	for _, test := range []struct {
		quotas map[metadata.QuotaEntity]metadata.Quotas
		want   string
	}{
		{nil, "new"},
		{map[metadata.QuotaEntity]metadata.Quotas{{User: named("old")}: limit, {User: anyone}: limit}, "old"},
		{map[metadata.QuotaEntity]metadata.Quotas{{User: named("old"), ClientID: named("c")}: limit}, "old"},
		{map[metadata.QuotaEntity]metadata.Quotas{{User: named("old")}: limit, {User: named("new")}: limit}, "new"},
	} {
		if got := managerWith(test.quotas).Resolve(Who{"new", "c"}, "old"); got != (Who{test.want, "c"}) {
			t.Errorf("with quotas %v, got %v, want user %s", test.quotas, got, test.want)
		}
	}
}

func TestRateHandlesExtremeWindows(t *testing.T) {
	for _, c := range []struct {
		samples   int
		length    time.Duration
		throttled bool
	}{{1, time.Second, true}, {math.MaxInt32, time.Second, false}, {math.MaxInt32, time.Hour, false}} {
		r := newRate(c.samples, c.length, start)
		r.record(1000, start)
		if wait := r.wait(100, start); wait < 0 || (wait > 0) != c.throttled || r.idle(start) {
			t.Errorf("%d windows of %v: the wait is %v and idle is %v, want throttled=%v and not idle", c.samples, c.length, wait, r.idle(start), c.throttled)
		}
	}
}
