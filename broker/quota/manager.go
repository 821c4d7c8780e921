package quota

import (
	"math"
	"sync"
	"sync/atomic"
	"time"

	"odradek/broker/config"
	"odradek/broker/metadata"
)

// trackedMax limits the number of clients that are tracked separately, because clients can choose
// any number of IDs. Further clients share a single rate.
const trackedMax = 20_000

// Manager measures clients' usage on this node. It is safe for concurrent use, and costs nothing
// while there are no limits.
type Manager struct {
	cfg    config.Quotas
	limits atomic.Pointer[limits] // nil if there are no quotas
	accept atomic.Int64           // connections per second

	mu        sync.Mutex
	lastSweep time.Time // when idle rates were last removed
	rates     map[usageKey]*rate
	buckets   map[usageKey]*bucket
	accepted  *rate // accepted connections; nil until they are limited
}

// usageKey identifies the usage that is counted against one limit.
type usageKey struct {
	kind Kind
	who  Who
	ip   string
}

// New returns a Manager without limits. cfg defines how rates are measured; the minimum is one
// window of 1 ns.
func New(cfg config.Quotas) *Manager {
	m := &Manager{cfg: cfg, rates: map[usageKey]*rate{}, buckets: map[usageKey]*bucket{}}
	m.SetAcceptRate(math.MaxInt32)
	return m
}

// SetAcceptRate sets how many connections per second the node accepts
// (max.connection.creation.rate). The default, math.MaxInt32, means no limit.
func (m *Manager) SetAcceptRate(perSecond int) { m.accept.Store(int64(perSecond)) }

// Accept records a new connection, and returns how long the node should wait before accepting it
// and the next one. The wait is at most one window, so that a raised limit takes effect quickly.
func (m *Manager) Accept(now time.Time) time.Duration {
	limit := m.accept.Load()
	if limit == math.MaxInt32 {
		return 0
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.accepted == nil {
		m.accepted = newRate(m.cfg.Samples, m.cfg.Window, now)
	}
	m.accepted.record(1, now)
	return min(m.accepted.wait(float64(limit), now), m.cfg.Window)
}

// Apply updates the limits from a new metadata image.
func (m *Manager) Apply(img *metadata.Image, delta *metadata.Delta) {
	if delta.Quotas {
		m.limits.Store(newLimits(img))
	} else if old := m.limits.Load(); old != nil {
		next := *old
		next.image = img // the same quotas; the old image can be freed
		m.limits.Store(&next)
	}
}

// Limits reports whether any client has a limit.
func (m *Manager) Limits() bool { return m.limits.Load() != nil }

// Record records a client's usage and returns its throttle time.
func (m *Manager) Record(kind Kind, who Who, value float64, now time.Time) time.Duration {
	limits := m.limits.Load()
	if limits == nil {
		return 0
	}
	limit, owner, ok := limitOf(limits.image, kind, who)
	if !ok {
		return 0
	}
	wait := m.count(usageKey{kind: kind, who: owner}, value, limit, now)
	if kind == RequestPercent {
		// A longer throttle could make a busy client appear dead.
		wait = min(wait, m.cfg.Window)
	}
	return wait
}

// Connection records a connection from an address. It returns 0 to accept the connection, or else
// how long to delay before closing it.
func (m *Manager) Connection(ip string, now time.Time) time.Duration {
	limits := m.limits.Load()
	if limits == nil {
		return 0
	}
	ip = canonical(ip)
	limit, ok := limits.ofAddress(ip)
	if !ok {
		return 0
	}
	wait := min(m.count(usageKey{kind: Connections, ip: ip}, 1, limit, now), m.cfg.Window)
	if wait > 0 {
		m.count(usageKey{kind: Connections, ip: ip}, -1, limit, now) // rejected connections do not count
	}
	return wait
}

func (m *Manager) count(key usageKey, value, limit float64, now time.Time) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	r := m.rates[key]
	if r == nil {
		if len(m.rates) >= trackedMax && now.Sub(m.lastSweep) >= m.cfg.Window {
			m.lastSweep = now
			m.sweep(now)
		}
		if len(m.rates) >= trackedMax {
			key = usageKey{kind: key.kind}
			r = m.rates[key]
		}
	}
	if r == nil {
		r = newRate(m.cfg.Samples, m.cfg.Window, now)
		m.rates[key] = r
	}
	r.record(value, now)
	return r.wait(limit, now)
}

// sweep removes idle rates. The caller must hold m.mu.
func (m *Manager) sweep(now time.Time) {
	for key, r := range m.rates {
		if r.idle(now) {
			delete(m.rates, key)
		}
	}
}

// FetchBytesMax returns the largest fetch response that does not by itself exceed the client's
// quota over all windows, or math.MaxInt if it has no quota.
func (m *Manager) FetchBytesMax(who Who) int {
	limits := m.limits.Load()
	if limits == nil {
		return math.MaxInt
	}
	limit, _, ok := limitOf(limits.image, FetchBytes, who)
	if !ok {
		return math.MaxInt
	}
	return int(min(limit*float64(m.cfg.Samples-1)*m.cfg.Window.Seconds(), math.MaxInt32))
}

// LimitsMutations reports whether a client has a controller mutation quota.
func (m *Manager) LimitsMutations(who Who) bool {
	limits := m.limits.Load()
	if limits == nil {
		return false
	}
	_, _, limited := limitOf(limits.image, Mutations, who)
	return limited
}

// MutateAll calls Mutate for each of a request's changes, in order. It returns how many are
// granted; all changes after a rejected one are rejected too.
func (m *Manager) MutateAll(who Who, sizes []int, force bool, now time.Time) (granted int, wait time.Duration) {
	for _, n := range sizes {
		ok, throttle := m.Mutate(who, n, force, now)
		wait = throttle
		if !ok {
			break
		}
		granted++
	}
	return granted, wait
}

// Mutate reports whether a client may create or delete n partitions now, and if so charges them to
// its quota. A negative n refunds changes that were not made.
//
// As in Kafka, a granted change may exceed the limit. The next one is then rejected, and wait is
// the time until a retry can succeed. If force is set, nothing is rejected, and wait is how long to
// throttle the client afterwards.
func (m *Manager) Mutate(who Who, n int, force bool, now time.Time) (ok bool, wait time.Duration) {
	limits := m.limits.Load()
	if limits == nil {
		return true, 0
	}
	limit, owner, limited := limitOf(limits.image, Mutations, who)
	if !limited {
		return true, 0
	}
	burst := limit * float64(m.cfg.MutationSamples) * m.cfg.MutationWindow.Seconds()
	m.mu.Lock()
	defer m.mu.Unlock()
	key := usageKey{kind: Mutations, who: owner}
	b := m.buckets[key]
	if b == nil && len(m.buckets) >= trackedMax {
		// Make room by dropping all buckets, which also forgives negative balances. Too few clients
		// have a negative balance to fill the map a second time.
		clear(m.buckets)
	}
	if b == nil {
		b = newBucket(burst, now)
		m.buckets[key] = b
	}
	b.refill(limit, burst, now)
	if n > 0 && !force && b.tokens < 0 {
		return false, b.wait(limit)
	}
	b.tokens = min(burst, b.tokens-float64(n))
	if !force {
		return true, 0
	}
	return true, b.wait(limit)
}

// Resolve returns the identity under which to look up the quotas of a user that also has a legacy
// name (see env.CertificateUser). It uses the legacy name if that has a quota for this client and
// the current name has none. Otherwise it returns who.
func (m *Manager) Resolve(who Who, legacyName string) Who {
	if legacyName == "" {
		return who
	}
	legacy := Who{User: legacyName, ClientID: who.ClientID}
	if limits := m.limits.Load(); limits != nil && limits.hasUserQuota(legacy) && !limits.hasUserQuota(who) {
		return legacy
	}
	return who
}
