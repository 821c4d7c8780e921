package txn

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"pgregory.net/rapid"

	_ "odradek/broker/base/steady"
	"odradek/broker/coord"
)

// client is a producer's view of its own state.
type client struct {
	name         string
	version      int16
	claim        Claim // from the last response; ProducerID is -1 if there was none
	fenced       bool  // a later producer has taken over the transactional ID
	asked        string
	sentUnfenced bool               // not fenced when it sent the request
	adding       []Partition        // in flight
	added        map[Partition]bool // acknowledged in its open transaction
	deciding     map[Partition]bool // the partitions of the transaction that it is ending
	commits      bool
	unsure       bool // the outcome is unknown, so it only retries EndTxn
}

// checker observes a machine from outside: its responses, its log and the markers that it sends.
type checker struct {
	t       *rapid.T
	w       *world
	clients []*client
	// committed is the number of log records that can no longer be lost.
	committed int
	// transactions counts the transactions started for the ID, and outcome holds the outcome of
	// each.
	transactions int
	outcome      map[int]bool
}

func newChecker(t *rapid.T) *checker {
	r := &checker{t: t, w: newWorld(), outcome: map[int]bool{}}
	for i := range 3 {
		r.clients = append(r.clients, &client{name: fmt.Sprint("c", i), version: int16(2 * (i % 2)), claim: Claim{"x", -1, -1}, added: map[Partition]bool{}})
	}
	r.w.onResponse = r.onResponse
	r.w.replayed = func(before, after *transaction) {
		if after == nil {
			return
		}
		r.checkTransition(before, after)
	}
	return r
}

// checkTransition checks that a record is a valid successor of the previous one.
func (r *checker) checkTransition(before, after *transaction) {
	from := Empty
	if before != nil {
		from = before.state
		if before.producer == after.producer && after.epoch < before.epoch {
			r.t.Fatalf("epoch decreased from %d to %d", before.epoch, after.epoch)
		}
	}
	switch after.state {
	case Ongoing:
		if from == PrepareCommit || from == PrepareAbort {
			r.t.Fatalf("a transaction started while the previous one was completing")
		}
		if from != Ongoing {
			r.transactions++
		}
	case CompleteCommit:
		if from != PrepareCommit {
			r.t.Fatalf("invalid transition from %v to CompleteCommit", from)
		}
	case CompleteAbort:
		if from != PrepareAbort {
			r.t.Fatalf("invalid transition from %v to CompleteAbort", from)
		}
	case PrepareCommit:
		if from != Ongoing {
			r.t.Fatalf("invalid transition from %v to PrepareCommit", from)
		}
	case Empty:
		if from == Ongoing || from == PrepareAbort || from == PrepareCommit {
			r.t.Fatalf("invalid transition from %v to Empty", from)
		}
	}
	if (after.state == Ongoing || after.state == PrepareAbort || after.state == PrepareCommit) != (len(after.partitions) > 0) && after.state != PrepareAbort {
		r.t.Fatalf("state %v has partitions %v, want partitions only while a transaction is in progress", after.state, after.sortedPartitions())
	}
}

// onResponse passes a response to its client.
func (r *checker) onResponse(who string, response any) {
	for _, c := range r.clients {
		if c.name == who {
			r.applyResponse(c, response)
		}
	}
}

func (r *checker) applyResponse(c *client, response any) {
	asked, sentUnfenced := c.asked, c.sentUnfenced
	c.asked = ""
	switch said := response.(type) {
	case *kerr.Error:
		c.unsure = c.unsure || asked == "end"
		if said == nil && asked == "add" {
			r.mustNotBeFenced(c, sentUnfenced)
			for _, p := range c.adding {
				c.added[p] = true
			}
		}
	case Producing:
		c.unsure = asked == "end" && (said.Err == kerr.ConcurrentTransactions)
		if said.Err != nil {
			if asked == "end" && !c.unsure {
				c.added = map[Partition]bool{}
			}
			return
		}
		switch asked {
		case "init":
			for _, other := range r.clients {
				other.fenced = other != c
			}
			c.added = map[Partition]bool{}
		case "end":
			r.mustNotBeFenced(c, sentUnfenced)
			c.added = map[Partition]bool{}
		}
		c.claim.ProducerID, c.claim.ProducerEpoch = said.ProducerID, said.ProducerEpoch
	}
}

func (r *checker) mustNotBeFenced(c *client, sentUnfenced bool) {
	if !sentUnfenced {
		r.t.Fatalf("a request of %s succeeded although it was fenced", c.name)
	}
}

// checkMarkers checks the markers in flight.
func (r *checker) checkMarkers() {
	if len(r.w.sent) == 0 {
		return
	}
	e := r.w.sent[len(r.w.sent)-1]
	if was, known := r.outcome[r.transactions]; known && was != e.Committed && len(e.Partitions) > 0 {
		r.t.Fatalf("transaction %d was both committed and aborted", r.transactions)
	}
	if len(e.Partitions) > 0 {
		r.outcome[r.transactions] = e.Committed
	}
	has := map[Partition]bool{}
	for _, p := range e.Partitions {
		has[p] = true
	}
	for _, c := range r.clients {
		if c.fenced || c.asked != "" && c.asked != "end" {
			continue
		}
		for p := range c.deciding {
			if !has[p] && e.Committed && c.commits {
				r.t.Fatalf("%s added %v, but markers were sent only to %v", c.name, p, e.Partitions)
			}
		}
	}
}

func (r *checker) settle() {
	if !r.w.held {
		r.committed = len(r.w.log)
	}
	r.checkMarkers()
	if err := r.w.machine.CheckReplayed(r.w.replayLog()); err != nil {
		r.t.Fatal(err)
	}
}

func (r *checker) pick(t *rapid.T) *client {
	return r.clients[rapid.IntRange(0, len(r.clients)-1).Draw(t, "client")]
}

func (r *checker) request(c *client, what string, decide func(to coord.Caller) coord.Effects) {
	if c.asked != "" {
		return // it has a request in flight
	}
	c.asked, c.sentUnfenced = what, !c.fenced
	r.w.perform(decide(caller{r.w, c.name}))
}

func (r *checker) init(t *rapid.T) {
	c := r.pick(t)
	req := InitRequest{TransactionalID: "x", TimeoutMs: 5_000, ProducerID: -1, ProducerEpoch: -1, Fresh: r.w.fresh}
	r.w.fresh++
	if c.claim.ProducerID >= 0 && rapid.Bool().Draw(t, "resumes") {
		req.ProducerID, req.ProducerEpoch = c.claim.ProducerID, c.claim.ProducerEpoch
	}
	r.request(c, "init", func(to coord.Caller) coord.Effects { return r.w.machine.Init(to, req, r.w.now) })
}

func (r *checker) add(t *rapid.T) {
	c := r.pick(t)
	if c.claim.ProducerID < 0 || c.asked != "" || c.unsure {
		return
	}
	c.adding = []Partition{{"t", rapid.Int32Range(0, 3).Draw(t, "partition")}}
	r.request(c, "add", func(to coord.Caller) coord.Effects {
		return r.w.machine.Add(to, c.claim, c.adding, c.version, r.w.now)
	})
}

func (r *checker) end(t *rapid.T) {
	c := r.pick(t)
	if c.claim.ProducerID < 0 || c.asked != "" {
		return
	}
	req := EndRequest{Claim: c.claim, Commit: rapid.Bool().Draw(t, "commit"), Version: c.version, Fresh: r.w.fresh}
	r.w.fresh++
	if c.unsure {
		req.Commit = c.commits
	}
	c.commits, c.deciding = req.Commit, c.added
	r.request(c, "end", func(to coord.Caller) coord.Effects { return r.w.machine.End(to, req, r.w.now) })
}

// TestTransactionsAreAtomic runs random requests with lost responses, failed appends and
// coordinator failovers. Each transaction must have a single outcome and a marker for every
// acknowledged partition, and no request of a fenced producer may succeed.
func TestTransactionsAreAtomic(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := newChecker(t)
		if rapid.Bool().Draw(t, "near the last epoch") {
			old := newTransaction("x")
			old.producer, old.epoch = 999, epochExhausted-2
			r.w.log = append(r.w.log, old.record())
			r.w.failover(0)
		}
		t.Repeat(map[string]func(*rapid.T){
			"init": r.init, "add": r.add, "add more": r.add, "end": r.end, "end again": r.end,
			"written": func(*rapid.T) {
				if len(r.w.sent) > 0 {
					e := r.w.sent[0]
					r.w.sent = r.w.sent[1:]
					r.w.perform(r.w.machine.Ended(e, r.w.now))
				}
			},
			"undelivered": func(*rapid.T) {
				if len(r.w.sent) > 0 {
					e := r.w.sent[0]
					r.w.sent = r.w.sent[1:]
					r.w.perform(r.w.machine.Undelivered(e, r.w.now))
				}
			},
			"wait": func(t *rapid.T) {
				r.w.advance(time.Duration(rapid.IntRange(1, 3_000).Draw(t, "ms")) * time.Millisecond)
			},
			"hold":   func(*rapid.T) { r.w.held = true },
			"caught": func(*rapid.T) { r.w.release() },
			"refuse": func(t *rapid.T) {
				r.w.appendErr = nil
				if rapid.Bool().Draw(t, "refuses") {
					r.w.appendErr = kerr.CoordinatorNotAvailable
				}
			},
			"failover": func(t *rapid.T) {
				lost := rapid.IntRange(0, len(r.w.log)-r.committed).Draw(t, "lost")
				r.w.appendErr = nil
				for i := len(r.w.log) - lost; i < len(r.w.log); i++ {
					r.uncountLost(i)
				}
				r.w.failover(lost)
			},
			"": func(*rapid.T) { r.settle() },
		})
	})
}

// uncountLost stops counting a transaction whose first record was lost.
func (r *checker) uncountLost(i int) {
	state := func(i int) State {
		if i < 0 {
			return Empty
		}
		t, err := decode("x", r.w.log[i].Value)
		if err != nil {
			r.t.Fatal(err)
		}
		return t.state
	}
	if state(i) == Ongoing && state(i-1) != Ongoing {
		r.transactions--
	}
}
