package budget

import (
	"fmt"
	"sync"
	"time"

	"odradek/broker/base/aging"
	"odradek/broker/protocol/clientload"
)

// Backoff is how long a connection is delayed after a rejection, so that retries cost little.
const Backoff = 100 * time.Millisecond

// Table holds a node's usage and its clients' accounts. It is safe for concurrent use.
type Table struct {
	changed chan struct{}

	mu     sync.Mutex
	limits Limits
	// usage is the last measurement plus the later admissions. recent holds the admissions since the
	// start of the last measurement, which it may have missed.
	usage, recent Usage
	ledgers       [kindCount]ledger
	rejections    [kindCount]int64
}

// NewTable returns a table without limits.
func NewTable() *Table { return &Table{changed: make(chan struct{}, 1)} }

// SetLimits changes the limits.
func (t *Table) SetLimits(limits Limits) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.limits = limits
	t.notify()
}

// Changed returns a channel that receives a value when an Update is needed. An idle node needs none,
// and neither does one without limits.
func (t *Table) Changed() <-chan struct{} { return t.changed }

func (t *Table) notify() {
	if t.limits != (Limits{}) {
		select {
		case t.changed <- struct{}{}:
		default:
		}
	}
}

// Update replaces the usage with the result of measure, which runs without the table's lock. Calls
// must not overlap.
func (t *Table) Update(measure func() Usage) {
	t.mu.Lock()
	t.recent = Usage{}
	t.mu.Unlock()
	measured := measure()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.usage = measured
	for kind, a := range t.recent {
		t.usage[kind].Add(a.Count, a.DataBytes)
		t.ledgers[kind].shrinkTo(t.usage[kind].Count)
	}
}

// Admit charges new state to a client, or returns an error that explains why the client may not
// create it. A nil Table admits everything.
func (t *Table) Admit(kind Kind, client Client, amount Amount, now time.Time) (Charge, error) {
	if t == nil || amount.Count <= 0 {
		return Charge{}, nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.notify()
	c := Charge{table: t, kind: kind, amount: amount, accounts: t.ledgers[kind].accountsOf(client, now)}
	var tightest *budget
	for i := range budgets {
		if excess := budgets[i].excess(t.limits, &t.usage, kind, amount); excess > c.excess {
			c.excess, tightest = excess, &budgets[i]
		}
	}
	for scope, a := range c.accounts {
		if tightest != nil && a.debt(now)+c.debt(scope) > c.debtMax(scope) {
			a.rejectedAt = now
			t.rejections[kind]++
			return Charge{}, fmt.Errorf("the node's %s budget has no capacity for more %s of this client (%d of %d in use, %d requested): run odradek doctor, or raise %s",
				tightest.name, kind, tightest.used(&t.usage), tightest.limit(t.limits, &t.usage), tightest.cost(kind, amount), tightest.setting)
		}
	}
	for scope, a := range c.accounts {
		a.items += float64(amount.Count)
		a.refilledAt = now.Add(a.debt(now) + c.debt(scope))
		if host := c.accounts[similarOnHost]; a.largest == nil || host.items > a.largest.items {
			a.largest = host
		}
	}
	t.usage[kind].Add(amount.Count, amount.DataBytes)
	t.recent[kind].Add(amount.Count, amount.DataBytes)
	return c, nil
}

// Release subtracts items that are gone, so that their capacity is available before the next Update.
func (t *Table) Release(kind Kind, count int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.usage[kind].Count = max(t.usage[kind].Count-count, 0)
	t.notify()
}

// Charge is the result of an admission. The zero value is an empty charge.
type Charge struct {
	table    *Table
	kind     Kind
	amount   Amount
	excess   float64
	accounts [len(scopes)]*account
}

func (c Charge) debt(scope int) time.Duration {
	aging.BudgetRefill.ReachedIf(c.excess > 0)
	return time.Duration(c.excess / scopes[scope].share * float64(aging.BudgetRefill.Value()))
}

// debtMax returns the highest debt of a scope's account with which the charge is admitted.
// Applications often share a user and a default client ID, so a host with much less state than the
// largest one may overdraw their accounts.
func (c Charge) debtMax(scope int) time.Duration {
	const minorPart, overdraft = 1. / 2, 1. / 8
	if a := c.accounts[scope]; a.key.Host.IsValid() || a.key == everyone || a.largest == nil || c.accounts[similarOnHost].items > minorPart*a.largest.items {
		return aging.BudgetRefill.Value()
	}
	return time.Duration((1 + overdraft/scopes[scope].share) * float64(aging.BudgetRefill.Value()))
}

// Refund reverses the charge, because the state was not created or is gone. Calling it is optional.
func (c Charge) Refund() {
	if c.table == nil {
		return
	}
	c.table.mu.Lock()
	defer c.table.mu.Unlock()
	for scope, a := range c.accounts {
		a.items = max(a.items-float64(c.amount.Count), 0)
		a.refilledAt = a.refilledAt.Add(-c.debt(scope))
	}
	used := &c.table.usage[c.kind]
	used.Add(-min(c.amount.Count, used.Count), -min(c.amount.DataBytes, used.DataBytes))
}

// Report describes the state, and the budgets that have a limit.
func (t *Table) Report(now time.Time) (r clientload.Report) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for kind := range kindCount {
		a := t.usage[kind]
		r.States = append(r.States, clientload.State{Kind: kind.String(), Items: int64(a.Count), Bytes: kind.bytes(a), Rejections: t.rejections[kind]})
	}
	for _, b := range budgets {
		described := clientload.Budget{Name: b.name, Setting: b.setting, Used: b.used(&t.usage), Limit: b.limit(t.limits, &t.usage)}
		if described.Limit == 0 {
			continue
		}
		for kind := range kindCount {
			// A kind is a cause once it approaches the size from which it is restricted.
			part := clientload.Budget{Used: b.cost(kind, t.usage[kind]), Limit: max(described.Limit/kinds[kind].minorShare, 1)}
			if described.IsScarce() && part.IsScarce() {
				described.Causes = append(described.Causes, clientload.Cause{State: r.States[kind], Consumers: t.ledgers[kind].consumers(t.usage[kind].Count, now)})
			}
		}
		r.Budgets = append(r.Budgets, described)
	}
	return r
}
