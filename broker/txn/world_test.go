package txn

import (
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	_ "odradek/broker/base/invariant/strict"
	"odradek/broker/coord"
)

// world is a machine's test environment: a log, a clock, producer IDs, and a sender whose markers
// the test completes. It performs effects as a shard does.
type world struct {
	machine *Machine
	cfg     Config
	now     time.Time
	epoch   int32
	log     []coord.Record
	fresh   int64
	// appendErr, if set, makes appends fail. held delays replies, like a stalled high watermark.
	appendErr *kerr.Error
	held      bool
	waiting   []coord.Reply
	// sent holds the transactions whose markers are in flight.
	sent []Ending
	// trace is called for each event, onResponse for each response, and replayed for each record.
	trace      func(line string)
	onResponse func(who string, response any)
	replayed   func(before, after *transaction)
}

func newWorld() *world {
	w := &world{now: time.UnixMilli(0), fresh: 1000, trace: func(string) {}, onResponse: func(string, any) {}, replayed: func(_, _ *transaction) {}}
	w.cfg = Config{TimeoutMaxMs: 900_000, Expiration: 24 * time.Hour, ExpiryInterval: time.Hour, Sender: w}
	w.machine = New(&w.cfg)
	w.machine.Elected(0)
	w.performAll(w.machine.Loaded(w.now))
	return w
}

// Send implements Sender.
func (w *world) Send(e Ending) {
	w.sent = append(w.sent, e)
	w.trace("markers: " + describeEnding(e))
}

// Unsure implements Sender.
func (w *world) Unsure(e Ending) { w.trace("unsure of " + e.TransactionalID) }

func describeEnding(e Ending) string {
	outcome := "abort"
	if e.Committed {
		outcome = "commit"
	}
	if e.Bumped {
		outcome += " bumped"
	}
	return fmt.Sprintf("%s %d/%d %s by %d %s", e.TransactionalID, e.ProducerID, e.ProducerEpoch, outcome, e.CoordinatorEpoch, describePartitions(e.Partitions))
}

func describePartitions(all []Partition) string {
	var names []string
	for _, p := range all {
		names = append(names, fmt.Sprintf("%s-%d", p.Topic, p.Index))
	}
	return "[" + strings.Join(names, " ") + "]"
}

// caller is a named coord.Caller.
type caller struct {
	world *world
	name  string
}

func (c caller) Answer(response any) {
	c.world.trace(c.name + " <- " + describeResponse(response))
	c.world.onResponse(c.name, response)
}

func (c caller) Refuse(err *kerr.Error) {
	c.world.trace(c.name + " <- refused: " + err.Message)
	c.world.onResponse(c.name, err)
}

func describeResponse(response any) string {
	code := func(err *kerr.Error) string {
		if err == nil {
			return "ok"
		}
		return err.Message
	}
	switch r := response.(type) {
	case *kerr.Error:
		return code(r)
	case []*kerr.Error:
		var all []string
		for _, err := range r {
			all = append(all, code(err))
		}
		return strings.Join(all, " ")
	case Producing:
		if r.Err != nil {
			return code(r.Err)
		}
		return fmt.Sprintf("producer %d/%d", r.ProducerID, r.ProducerEpoch)
	case NeedsProducerID:
		return "needs a producer id"
	case kmsg.DescribeTransactionsResponseTransactionState:
		if r.ErrorCode != 0 {
			return kerr.ErrorForCode(r.ErrorCode).(*kerr.Error).Message
		}
		var partitions []Partition
		for _, topic := range r.Topics {
			for _, index := range topic.Partitions {
				partitions = append(partitions, Partition{topic.Topic, index})
			}
		}
		return fmt.Sprintf("%s producer %d/%d timeout=%d start=%d %s", r.State, r.ProducerID, r.ProducerEpoch, r.TimeoutMillis, r.StartTimestamp, describePartitions(partitions))
	case []kmsg.ListTransactionsResponseTransactionState:
		var all []string
		for _, each := range r {
			all = append(all, each.TransactionalID+"("+each.TransactionState+")")
		}
		return "list: " + strings.Join(all, " ")
	}
	return fmt.Sprintf("%+v", response)
}

func describeRecord(r coord.Record) string {
	var key kmsg.TxnMetadataKey
	if err := key.ReadFrom(r.Key); err != nil {
		panic(err)
	}
	if r.Value == nil {
		return key.TransactionalID + " is forgotten"
	}
	t, err := decode(key.TransactionalID, r.Value)
	if err != nil {
		panic(err)
	}
	text := fmt.Sprintf("%s %s producer %d/%d", t.id, t.state, t.producer, t.epoch)
	if t.previous >= 0 {
		text += fmt.Sprintf(" previous=%d", t.previous)
	}
	if t.next >= 0 {
		text += fmt.Sprintf(" next=%d", t.next)
	}
	return text + " " + describePartitions(t.sortedPartitions())
}

// performAll performs the effects of one operation, and then checks the machine's state. Package
// strict turns unexpected violations into panics, so the checks' errors are not needed.
func (w *world) performAll(all []coord.Effects) {
	for _, e := range all {
		w.performOne(e)
	}
	_ = w.machine.CheckState(true, w.now)
}

func (w *world) perform(e coord.Effects) { w.performAll([]coord.Effects{e}) }

func (w *world) performOne(e coord.Effects) {
	if w.machine.CheckEffects(e) != nil {
		return
	}
	if len(e.Records) > 0 && w.appendErr != nil {
		w.trace("append refused: " + w.appendErr.Message)
		for _, r := range append(e.Prompt, e.Replies...) {
			r.To.Refuse(w.appendErr)
		}
		return
	}
	for _, r := range e.Records {
		w.log = append(w.log, r)
		w.trace("log: " + describeRecord(r))
		var key kmsg.TxnMetadataKey
		if err := key.ReadFrom(r.Key); err != nil {
			panic(err)
		}
		var before *transaction
		if t := w.machine.transactions[key.TransactionalID]; t != nil {
			before = t.clone()
		}
		if err := w.machine.Replay(r); err != nil {
			panic(err)
		}
		w.replayed(before, w.machine.transactions[key.TransactionalID])
	}
	if e.Postcondition != nil && e.Postcondition() != nil {
		return
	}
	for _, r := range e.Prompt {
		r.To.Answer(r.Response)
	}
	w.waiting = append(w.waiting, e.Replies...)
	if !w.held {
		w.release()
	}
}

// release lets the high watermark catch up.
func (w *world) release() {
	w.held = false
	for len(w.waiting) > 0 {
		r := w.waiting[0]
		w.waiting = w.waiting[1:]
		r.To.Answer(r.Response)
	}
}

// advance moves the clock forward and fires the timers in order.
func (w *world) advance(d time.Duration) {
	end := w.now.Add(d)
	for {
		next := w.machine.Next()
		if next.IsZero() || next.After(end) {
			break
		}
		if next.After(w.now) {
			w.now = next
		}
		w.performAll(w.machine.Tick(w.now))
	}
	w.now = end
}

// failover replaces the machine with one loaded from the log, without the last lost records, which
// were not committed. Pending requests fail.
func (w *world) failover(lost int) {
	for _, r := range w.waiting {
		r.To.Refuse(kerr.NotCoordinator)
	}
	for _, to := range w.machine.Abandon() {
		to.Refuse(kerr.NotCoordinator)
	}
	w.waiting, w.held, w.sent = nil, false, nil
	w.log = w.log[:len(w.log)-lost]
	w.machine = w.replayLog()
	w.epoch++
	w.machine.Elected(w.epoch)
	w.performAll(w.machine.Loaded(w.now))
}

// replayLog returns a new machine that has replayed the log.
func (w *world) replayLog() *Machine {
	m := New(&w.cfg)
	for _, r := range w.log {
		if err := m.Replay(r); err != nil {
			panic(err)
		}
	}
	return m
}
