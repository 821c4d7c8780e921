package oracle

import (
	"time"

	"odradek/chaos"
	"odradek/linearizability/history"
)

// An Item is work that the cluster or a client has not finished.
type Item struct {
	Check string // fails if the item stalls
	// Partition and Subject identify the item within its check. Either may be empty.
	Partition history.Partition
	Subject   string // a client, node, segment or object
	Detail    string // describes the current state
	// Progress is any number that changes when the item advances.
	Progress int64
	// Wait is how long the settings let the cluster postpone the work.
	Wait time.Duration
	// Backlog marks work whose amount has no bound, so that it has no deadline in a tight plan.
	Backlog bool
}

const (
	// StallMax is how long an item of a simulation may go without advancing, in addition to its Wait.
	StallMax = 6 * time.Second
	// PendingMax is how long an item may stay pending while it advances. It ends a livelock.
	PendingMax = 2 * time.Minute
	// PollInterval is the time between two observations.
	PollInterval = 500 * time.Millisecond
)

// Tight reports whether nothing in a plan slows a healed cluster down.
func Tight(plan *chaos.Plan) bool { return len(plan.Extremes)+len(plan.Cluster.Quotas) == 0 }

// A Tracker finds the items that stop advancing.
type Tracker struct {
	StallMax time.Duration
	// Tight makes StallMax a deadline: an item that advances gets no more time.
	Tight bool

	pending map[itemKey]itemState
	stalled map[itemKey]bool
}

type itemKey struct {
	check, subject string
	partition      history.Partition
}

type itemState struct {
	progress          int64
	started, advanced time.Duration
}

func (i Item) key() itemKey { return itemKey{i.Check, i.Subject, i.Partition} }

// Observe takes all items that are pending now, and returns those that have stalled. It returns each
// only once, and ignores it afterwards. settled reports that there is nothing left to wait for.
func (t *Tracker) Observe(now time.Duration, items []Item) (stalled []Item, settled bool) {
	if t.stalled == nil {
		t.stalled = map[itemKey]bool{}
	}
	pending := map[itemKey]itemState{}
	for _, item := range items {
		key := item.key()
		if t.stalled[key] {
			continue
		}
		state, known := t.pending[key]
		if !known {
			state = itemState{item.Progress, now, now}
		}
		if item.Progress != state.progress && (!t.Tight || item.Backlog) {
			state.progress, state.advanced = item.Progress, now
		}
		if now-state.advanced > t.StallMax+item.Wait || now-state.started > PendingMax {
			t.stalled[key], stalled = true, append(stalled, item)
		} else {
			pending[key] = state
		}
	}
	t.pending = pending
	return stalled, len(pending) == 0
}

// Resume tracks a stalled item again, after an operator has removed the cause.
func (t *Tracker) Resume(item Item) { delete(t.stalled, item.key()) }

// Details returns the descriptions of items.
func Details(items []Item) (details []string) {
	for _, item := range items {
		details = append(details, item.Detail)
	}
	return details
}
