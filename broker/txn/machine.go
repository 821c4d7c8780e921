package txn

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/aging"
	"odradek/broker/config"
	"odradek/broker/coord"
	"odradek/broker/env/sometimes"
)

// Config holds the settings that apply to all transactions.
type Config struct {
	TimeoutMaxMs   int32         // the longest timeout that a producer may request
	Expiration     time.Duration // how long an unused transactional ID is kept
	ExpiryInterval time.Duration // time between checks for expired IDs
	Sender         Sender
}

// ConfigOf returns a Config for a node's transaction settings. The caller must set Sender.
func ConfigOf(c config.Transactions) *Config {
	return &Config{TimeoutMaxMs: c.TimeoutMaxMs, Expiration: c.Expiration, ExpiryInterval: c.ExpiryInterval}
}

// Sender writes the markers of transactions whose outcome is decided.
type Sender interface {
	// Send writes a marker to each partition. It calls the machine's Ended when all markers are
	// written, or Undelivered if it gives up. It must not block, or call the machine before
	// returning. It must start no write once e is obsolete.
	Send(e Ending)
	// Unsure is called if the Prepare record is in the log but not known to be committed. The
	// Sender must then call the machine's Undelivered.
	Unsure(e Ending)
}

// Ending describes the markers of a transaction whose outcome is decided.
type Ending struct {
	TransactionalID  string
	ProducerID       int64
	ProducerEpoch    int16 // the epoch in the markers
	Committed        bool
	Bumped           bool // ProducerEpoch is one higher than the transaction's epoch
	CoordinatorEpoch int32
	Partitions       []Partition
	StartMs          int64 // when the transaction started

	unloaded *atomic.Bool // of the machine that requested the markers
}

// Obsolete reports whether the machine that requested the markers has been unloaded. Its successor,
// which may have the same coordinator epoch, sends them itself and then starts the next transaction.
// With transaction version 1, nothing distinguishes that transaction from this one.
func (e Ending) Obsolete() bool { return e.unloaded != nil && e.unloaded.Load() }

const (
	// waitMax is how long a request for the next transaction waits for the previous one to
	// complete. After that, the client has to retry.
	waitMax = 500 * time.Millisecond
	// waitersMax limits the waiting requests per transactional ID. A producer normally has only one
	// in flight.
	waitersMax = 8
	// retryBackoff is the delay before a failed operation is retried.
	retryBackoff = 500 * time.Millisecond
)

// Machine holds the state of the transactional IDs in one partition of __transaction_state. It
// implements coord.Machine.
type Machine struct {
	cfg          *Config
	transactions map[string]*transaction
	timers       coord.Timers
	epoch        int32 // the coordinator epoch
	unloaded     atomic.Bool
	// updated orders the transactional IDs by their last update, so that expiry visits only old ones.
	updated coord.Deadlines
	// expiry is the time of the next check for expired IDs.
	expiry time.Time

	violation error // the first violated invariant
	audit     *audit
}

var (
	_ coord.Machine   = (*Machine)(nil)
	_ coord.Electable = (*Machine)(nil)
)

// New returns an empty machine.
func New(cfg *Config) *Machine {
	return &Machine{cfg: cfg, transactions: map[string]*transaction{}, audit: newAudit()}
}

// Elected implements coord.Electable.
func (m *Machine) Elected(leaderEpoch int32) { m.epoch = leaderEpoch }

// install replaces the state of a transactional ID with t, and carries over the fields that are not
// in the record.
func (m *Machine) install(t *transaction) {
	if before := m.transactions[t.id]; before != nil {
		t.wakeAt, t.waiting, t.lastEpoch, t.startedAt = before.wakeAt, before.waiting, before.pendingLastEpoch, before.pendingStartedAt
	}
	m.transactions[t.id] = t
	m.updated.Set(t.id, time.UnixMilli(t.updatedMs))
	m.schedule(t, time.Time{})
}

// schedule sets a timer for the transaction's next due action. The timer is always later than
// after, the time of the current operation, because that operation's records have not been applied
// yet.
func (m *Machine) schedule(t *transaction, after time.Time) {
	m.audit.touch(t.id)
	due := t.due()
	if !due.IsZero() && !due.After(after) {
		due = after.Add(time.Millisecond)
	}
	if !due.IsZero() && (t.wakeAt.IsZero() || due.Before(t.wakeAt)) {
		t.wakeAt = due
		m.timers.Push(due, t.id)
	}
}

// Loaded implements coord.Machine. It resends the markers of prepared transactions.
func (m *Machine) Loaded(now time.Time) []coord.Effects {
	var all []coord.Effects
	for _, id := range m.ids() {
		t := m.transactions[id]
		if t.startedAt = time.UnixMilli(t.startMs); t.startedAt.After(now) {
			t.startedAt = now // the wall clock was ahead when the transaction started
		}
		m.schedule(t, now)
		if t.preparing() {
			all = append(all, m.deliver(t))
		}
	}
	m.expiry = now.Add(m.cfg.ExpiryInterval)
	return all
}

// Next implements coord.Machine.
func (m *Machine) Next() time.Time {
	if next := m.timers.First(); !next.IsZero() && next.Before(m.expiry) {
		return next
	}
	return m.expiry
}

// Tick implements coord.Machine.
func (m *Machine) Tick(now time.Time) []coord.Effects {
	var all []coord.Effects
	// Expire IDs first. The loop below removes waiting requests before their records are applied,
	// which would make their IDs look unused.
	if !m.expiry.After(now) {
		m.expiry = now.Add(m.cfg.ExpiryInterval)
		all = append(all, m.checkedExpiry(m.expire(now), now))
	}
	for {
		id, due := m.timers.Pop(now)
		if !due {
			break
		}
		if t := m.transactions[id]; t != nil && !t.wakeAt.After(now) {
			t.wakeAt = time.Time{}
			all = append(all, m.checkedTick(m.tick(t, now), t, now))
			m.schedule(t, now)
		}
	}
	return all
}

// tick performs one of the transaction's due actions.
func (m *Machine) tick(t *transaction, now time.Time) coord.Effects {
	switch {
	case t.retryAt.After(now):
	case t.state == Ongoing && !t.deadline().After(now):
		t.retryAt = now.Add(retryBackoff) // retry if the append fails
		sometimes.Reached(sometimes.TransactionTimedOut)
		return m.fence(t, now)
	case t.preparing() && !t.retryAt.IsZero():
		return m.deliver(t)
	}
	for i, w := range t.waiting {
		if t.preparing() && w.deadline.After(now) {
			continue
		}
		t.waiting = slices.Delete(slices.Clone(t.waiting), i, i+1)
		if t.preparing() {
			return prompt(w.to, w.errorResponse(kerr.ConcurrentTransactions))
		}
		return w.retry(now)
	}
	return coord.Effects{}
}

func prompt(to coord.Caller, response any) coord.Effects {
	return coord.Effects{Prompt: []coord.Reply{{To: to, Response: response}}}
}

func reply(to coord.Caller, response any) coord.Effects {
	return coord.Effects{Replies: []coord.Reply{{To: to, Response: response}}}
}

// Abandon implements coord.Machine.
func (m *Machine) Abandon() []coord.Caller {
	m.unloaded.Store(true)
	var waiting []coord.Caller
	for _, id := range m.ids() {
		for _, w := range m.transactions[id].waiting {
			waiting = append(waiting, w.to)
		}
	}
	return waiting
}

// expire deletes the transactional IDs that have been unused for longer than the expiration time.
func (m *Machine) expire(now time.Time) coord.Effects {
	aging.TransactionalIDCheck.Reached()
	var e coord.Effects
	for _, id := range m.updated.Due(now.Add(-m.cfg.Expiration)) {
		if t := m.transactions[id]; t.state != Ongoing && !t.preparing() && len(t.waiting) == 0 {
			aging.TransactionalIDExpiry.Reached()
			e.Records = append(e.Records, tombstone(id))
		}
	}
	return e
}

// ids returns the sorted transactional IDs.
func (m *Machine) ids() []string {
	ids := make([]string, 0, len(m.transactions))
	for id := range m.transactions {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	return ids
}
