package workload

import (
	"slices"
	"sync"

	"odradek/chaos"
	"odradek/linearizability/history"
)

// An activity's clients keep running while their topics are deleted and created again, and most requests
// name a topic without its ID. This file decides to which incarnation their operations belong.
//
// A topic is settled while every node knows its current incarnation and no deletion has started. A client
// is bound to the incarnations that were settled when it started. Once one of them is no longer settled,
// the outcomes of the client's operations on it count as unknown. Its later records may be in any
// incarnation, so the readers of the others leave them out of the history, as they do control records.
// A record that was acknowledged is never left out: if another incarnation has it, that is a violation.

// A lineage tracks the incarnations of one shared topic. Its zero value is unsettled.
type lineage struct {
	mu sync.Mutex
	// settled is the number of the settled incarnation, counted from 1, or 0 for none. changes counts
	// how often a deletion has started.
	settled, changes int
	// unconfirmed holds the incarnations of the records that were sent, but not acknowledged.
	unconfirmed map[string]int
}

// unsettle must precede a deletion. It returns the value for settle.
func (l *lineage) unsettle() (changes int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.settled = 0
	l.changes++
	return l.changes
}

// settle records that all nodes know an incarnation, unless another deletion has started.
func (l *lineage) settle(changes, nth int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.changes == changes {
		l.settled = nth
	}
}

// A binding ties a client to one incarnation of a topic. nth is 0 if none was settled.
type binding struct {
	*lineage
	name         string // in the history
	nth, changed int
}

func (l *lineage) bind(topic string) binding {
	l.mu.Lock()
	defer l.mu.Unlock()
	return binding{l, chaos.Renewed(topic, l.settled), l.settled, l.changes}
}

// valid reports whether the incarnation has been settled ever since the client started.
func (b binding) valid() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.nth > 0 && b.changes == b.changed
}

// sent records a record, and later whether it was acknowledged.
func (b binding) sent(value string, acknowledged bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.unconfirmed == nil {
		b.unconfirmed = map[string]int{}
	}
	if b.unconfirmed[value] = b.nth; acknowledged {
		delete(b.unconfirmed, value)
	}
}

// hides reports whether a record is an unacknowledged one of another incarnation.
func (b binding) hides(value string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	nth, unconfirmed := b.unconfirmed[value]
	return unconfirmed && nth != b.nth
}

// bindings translates the events of one client, and of its restarts.
type bindings struct {
	topics map[string]binding

	mu      sync.Mutex
	invoked map[operationID]history.Event // the pending operations on one topic
}

type operationID struct {
	process string
	id      int64
}

// scopedKey returns a record's key with a prefix for the incarnation. A record that strays into another one
// therefore never replaces a record there. b may be nil.
func (b *bindings) scopedKey(topic, name string, key []byte) (string, []byte) {
	if b == nil {
		return name, key
	}
	prefix := b.topics[topic].name + "/"
	return prefix + name, append([]byte(prefix), key...)
}

// invoke records the start of an operation.
func (b *bindings) invoke(to *history.Recorder, e history.Event) (int64, error) {
	original := e
	if e.Op == history.Send {
		b.topics[e.Topic].sent(e.Value, false)
	}
	if e.Topic != "" {
		e.Topic = b.topics[e.Topic].name
	}
	e.Positions = slices.Clone(e.Positions)
	for i := range e.Positions {
		e.Positions[i].Topic = b.topics[e.Positions[i].Topic].name
	}
	id, err := to.Invoke(e)
	if original.Topic != "" {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.invoked[operationID{to.Process(), id}] = original
	}
	return id, err
}

// done records the outcome of an operation.
func (b *bindings) done(to *history.Recorder, id int64, e history.Event) error {
	b.mu.Lock()
	invoked, hasTopic := b.invoked[operationID{to.Process(), id}]
	delete(b.invoked, operationID{to.Process(), id})
	b.mu.Unlock()
	switch {
	case hasTopic && !b.topics[invoked.Topic].valid():
		e = history.Event{Op: e.Op, Type: history.Info, Error: "the topic may have been deleted"}
	case e.Op == history.Send && e.Type == history.OK:
		b.topics[invoked.Topic].sent(invoked.Value, true)
	case e.Runs != nil:
		runs := []history.Run{}
		for _, run := range e.Runs {
			if bound := b.topics[run.Topic]; bound.valid() {
				run.Topic = bound.name
				runs = append(runs, withoutValues(run, bound.hides)...)
			}
		}
		e.Runs = runs
	}
	return to.Done(id, e)
}

// withoutValues splits a run at the records that it leaves out.
func withoutValues(run history.Run, omit func(string) bool) (runs []history.Run) {
	for {
		i := slices.IndexFunc(run.Values, omit)
		if i < 0 {
			return append(runs, run)
		}
		head, after := run, run.After()
		head.Values, head.Next = run.Values[:i], run.Offset+int64(i)+1
		runs = append(runs, head)
		if run.Offset, run.Values = head.Next, run.Values[i+1:]; run.Offset == after {
			return runs
		}
	}
}
