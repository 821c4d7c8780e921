package history

import (
	"errors"
	"fmt"
	"io"
	"slices"
)

// A Partition names a partition of a topic.
type Partition struct {
	Topic string
	Index int32
}

// String returns the partition as in Kafka's logs, such as "t0-2".
func (p Partition) String() string { return fmt.Sprintf("%s-%d", p.Topic, p.Index) }

// A Table is a history whose events have been paired into operations and indexed. It is the input
// of every checker. It stores each send once, and four bytes for each record that a poll returned.
type Table struct {
	Header     Header
	Operations int         // number of invocations of all kinds
	Sends      []SendOp    // in invocation order
	Reads      []ReadStep  // in completion order, which preserves each consumer's own order
	Ends       []OffsetsOp // successful ones, in completion order
	Deletes    []DeleteOp  // in invocation order
	Owns       []OwnOp     // in invocation order
	Commits    []CommitOp  // in invocation order
	Committed  []CommitOp  // successful fetches of committed offsets, in completion order
	Takes      []TakeStep  // in completion order
	Settles    []SettleOp  // in invocation order
	Txns       []TxnOp     // in order of first appearance
	Views      []ViewStep  // the Reads with read_committed
	Viewed     bool        // a final read_committed read has completed
	ViewedAt   int64       // when the last one has
	// DeletedTopics lists the topics whose deletion was invoked.
	DeletedTopics []string
	// DeadLetters holds the last successful read of each share group's dead letters.
	DeadLetters map[string][]Run
	// Began holds the time of each process's first operation.
	Began map[string]int64
	// TakesUnheard holds, for each share group member, the invocation times of its take operations
	// that got no response, in ascending order. Such a take may have acquired any record.
	TakesUnheard map[Taker][]int64

	txns   map[string]int
	values []string // by ValueID
	sendOf []int32  // by ValueID: index into Sends, or -1 for a value that was never sent
	ids    map[string]ValueID
}

// A ValueID identifies a record value of the history.
type ValueID int32

// A SendOp is a send with its outcome.
type SendOp struct {
	Process    string
	ID         int64
	Asked      Partition // the requested partition; Index -1 lets the client choose
	Key        string
	Value      ValueID
	Acks       Acks
	Idempotent bool
	Tombstone  bool    // the record has no value, and deletes its key
	Txn        int     // index into Txns; -1 outside a transaction
	Copies     ValueID // the value that it is a copy of, -1 for none
	Invoked    int64
	Outcome    Type  // OK, Fail or Info; Info also if there is no completion
	Done       int64 // time of the outcome; meaningless when Ended is false
	Ended      bool  // the history has a completion event
	Partition  int32 // set if Outcome is OK
	Offset     int64 // set if Outcome is OK; -1 if the response had none
	Error      string
}

// Acknowledged reports whether the leader or all in-sync replicas confirmed the send.
func (s *SendOp) Acknowledged() bool { return s.Outcome == OK && s.Acks != AcksNone }

// Place returns the partition that the record went to; ok is false if that is unknown.
func (s *SendOp) Place() (p Partition, ok bool) {
	if s.Outcome == OK {
		return Partition{s.Asked.Topic, s.Partition}, true
	}
	return s.Asked, s.Asked.Index >= 0
}

// Events reconstructs the send's events.
func (s *SendOp) Events(t *Table) []Event {
	begun := Event{Time: s.Invoked, Process: s.Process, Type: Invoke, Op: Send, ID: s.ID, Topic: s.Asked.Topic,
		Partition: s.Asked.Index, Key: s.Key, Value: t.Value(s.Value), Acks: s.Acks, Idempotent: s.Idempotent, Tombstone: s.Tombstone}
	if s.Txn >= 0 {
		begun.Txn = t.Txns[s.Txn].Name
	}
	if s.Copies >= 0 {
		begun.Copies = t.Value(s.Copies)
	}
	if !s.Ended {
		return []Event{begun}
	}
	return []Event{begun, {Time: s.Done, Process: s.Process, Type: s.Outcome, Op: Send, ID: s.ID,
		Partition: s.Partition, Offset: s.Offset, Error: s.Error}}
}

// A ReadStep is one change of a consumer's position in one partition. It is either the partition's
// position in an assign, or a run of records that a poll or a view returned.
type ReadStep struct {
	Process   string
	ID        int64 // of the assign or poll
	Invoked   int64
	Done      int64
	Partition Partition
	Assign    bool // false for a run
	// First marks the first step of an assign. An assign discards all earlier positions of the
	// consumer.
	First  bool
	Final  bool      // the assign starts a final read, or the view is final
	Offset int64     // of the assign's position, or of the run's first record
	Since  int64     // of the assign's position
	Values []ValueID // of the run
	After  int64     // position after the run
	// HighWatermark and LogStart are as in Run.
	HighWatermark, LogStart int64
	// Committed marks the run of a view, which omits the records of aborted transactions.
	Committed bool
}

// Event reconstructs the poll or assign event for a violation report. A poll includes only the
// record at the given offset, if the step has one.
func (s *ReadStep) Event(t *Table, offset int64) Event {
	if s.Assign {
		return Event{Time: s.Invoked, Process: s.Process, Type: Invoke, Op: Assign, ID: s.ID, Final: s.Final,
			Positions: []Position{{Topic: s.Partition.Topic, Partition: s.Partition.Index, Offset: s.Offset, Since: s.Since}}}
	}
	run := Run{Topic: s.Partition.Topic, Partition: s.Partition.Index, Offset: s.Offset, Next: s.After, HighWatermark: s.HighWatermark, LogStart: s.LogStart, Values: []string{}}
	if i := offset - s.Offset; i >= 0 && i < int64(len(s.Values)) {
		run.Offset, run.Next, run.Values = offset, 0, []string{t.Value(s.Values[i])}
	}
	op := Poll
	if s.Committed {
		op = View
	}
	return Event{Time: s.Done, Process: s.Process, Type: OK, Op: op, ID: s.ID, Runs: []Run{run}}
}

// An OffsetsOp is a successful lookup of a partition's start and end offsets.
type OffsetsOp struct {
	Process    string
	ID         int64
	Invoked    int64
	Done       int64
	Partition  Partition
	Start, End int64
}

// Event reconstructs the operation's completion.
func (o *OffsetsOp) Event() Event {
	return Event{Time: o.Done, Process: o.Process, Type: OK, Op: Offsets, ID: o.ID, Start: o.Start, End: o.End}
}

// A DeleteOp is a request to delete the records before an offset.
type DeleteOp struct {
	Process   string
	ID        int64
	Invoked   int64
	Done      int64 // when OK
	Partition Partition
	Offset    int64 // the first offset to keep
	OK        bool  // it definitely took effect
	Low       int64 // the low watermark in the response, if OK
}

// Events reconstructs the request's events.
func (d *DeleteOp) Events() []Event {
	begun := Event{Time: d.Invoked, Process: d.Process, Type: Invoke, Op: Delete, ID: d.ID, Topic: d.Partition.Topic,
		Partition: d.Partition.Index, Offset: d.Offset}
	if !d.OK {
		return []Event{begun}
	}
	return []Event{begun, {Time: d.Done, Process: d.Process, Type: OK, Op: Delete, ID: d.ID, Start: d.Low}}
}

// A TxnOp is a transaction with its requested and actual outcome.
type TxnOp struct {
	Name    string
	Process string
	Sends   []int  // indexes into Sends, in order
	Asked   bool   // the client requested a commit or an abort
	Commit  bool   // it requested a commit
	ID      int64  // of the end operation
	Invoked int64  // of the end operation
	Done    int64  // when Outcome is not Info
	Outcome Type   // OK: as requested; Fail: aborted; Info: unknown, or not requested
	Strays  []bool // for each of its stray requests, whether it is a commit
	// StrayOffsets is set if a request to add its offsets may reach a later transaction.
	StrayOffsets bool
}

// Committed reports whether the transaction is known to be committed.
func (x *TxnOp) Committed() bool { return x.Outcome == OK && x.Commit }

// Aborted reports whether the transaction is known not to commit. That includes any transaction whose
// commit was never requested, because the broker can only abort it.
func (x *TxnOp) Aborted() bool { return x.Outcome == Fail || !x.Commit || !x.Asked }

// Events reconstructs the events of the end operation.
func (x *TxnOp) Events() []Event {
	if !x.Asked {
		return nil
	}
	events := []Event{{Time: x.Invoked, Process: x.Process, Type: Invoke, Op: EndTxn, ID: x.ID, Txn: x.Name, Commit: x.Commit}}
	if x.Outcome != Info {
		events = append(events, Event{Time: x.Done, Process: x.Process, Type: x.Outcome, Op: EndTxn, ID: x.ID})
	}
	return events
}

// A ViewStep is a run of records that a read_committed consumer received.
type ViewStep struct {
	Process   string
	ID        int64
	Done      int64
	Final     bool
	Partition Partition
	Offset    int64
	Values    []ValueID
}

// Event reconstructs the view, reduced to the record at the given offset.
func (v *ViewStep) Event(t *Table, offset int64) Event {
	return Event{Time: v.Done, Process: v.Process, Type: OK, Op: View, ID: v.ID, Runs: t.oneRecord(v.Partition, offset, v.Values[offset-v.Offset])}
}

// An OwnOp is the assignment of a partition to a group member.
type OwnOp struct {
	Process    string
	ID         int64
	Group      string
	Generation int32
	Partition  Partition
	Invoked    int64
}

// Event reconstructs the operation's invocation.
func (o *OwnOp) Event() Event {
	return Event{Time: o.Invoked, Process: o.Process, Type: Invoke, Op: Own, ID: o.ID, Group: o.Group, Generation: o.Generation,
		Topic: o.Partition.Topic, Partition: o.Partition.Index}
}

// OtherGeneration is the error recorded for a commit that the client library sent with a later
// generation than the one in the commit's invoke event. The commit may have taken effect.
const OtherGeneration = "the commit was of another generation than was written down"

// A CommitOp is an offset commit, or a fetch of committed offsets (OffsetFetch). A fetch has no
// generation, and its Outcome is always OK.
type CommitOp struct {
	Process    string
	ID         int64
	Group      string
	Generation int32
	Positions  []Position
	Invoked    int64
	Outcome    Type  // OK, Fail or Info; Info also if there is no completion
	Done       int64 // time of the outcome, when Ended
	Ended      bool
	Error      string
	fetch      bool
}

// Offset returns the operation's offset for a partition, or -1 if it has none.
func (c *CommitOp) Offset(p Partition) int64 {
	for _, at := range c.Positions {
		if at.Topic == p.Topic && at.Partition == p.Index {
			return at.Offset
		}
	}
	return -1
}

// Events reconstructs the operation's events, reduced to one partition.
func (c *CommitOp) Events(p Partition) []Event {
	position := []Position{}
	if offset := c.Offset(p); offset >= 0 {
		position = append(position, Position{Topic: p.Topic, Partition: p.Index, Offset: offset})
	}
	if c.fetch {
		return []Event{{Time: c.Done, Process: c.Process, Type: OK, Op: Committed, ID: c.ID, Positions: position}}
	}
	begun := Event{Time: c.Invoked, Process: c.Process, Type: Invoke, Op: Commit, ID: c.ID, Group: c.Group, Generation: c.Generation, Positions: position}
	if !c.Ended {
		return []Event{begun}
	}
	return []Event{begun, {Time: c.Done, Process: c.Process, Type: c.Outcome, Op: Commit, ID: c.ID, Error: c.Error}}
}

// A Taker is a member of a share group.
type Taker struct{ Group, Process string }

// A TakeStep is a run of records that a member of a share group acquired.
type TakeStep struct {
	Process   string
	ID        int64
	Group     string
	Invoked   int64
	Done      int64
	Partition Partition
	Offset    int64
	// LeaderEpoch is as in Run.
	LeaderEpoch int32
	Values      []ValueID
}

// Event reconstructs the operation's completion, reduced to the record at the given offset.
func (s *TakeStep) Event(t *Table, offset int64) Event {
	taken := t.oneRecord(s.Partition, offset, s.Values[offset-s.Offset])
	taken[0].LeaderEpoch = s.LeaderEpoch
	return Event{Time: s.Done, Process: s.Process, Type: OK, Op: Take, ID: s.ID, Runs: taken}
}

// A SettleOp is a share group member's final acknowledgement of records: an accept or a reject.
type SettleOp struct {
	Process   string
	ID        int64
	Group     string
	Positions []Position
	Invoked   int64
	Outcome   Type  // OK, Fail or Info; Info also if there is no completion
	Done      int64 // when Outcome is OK
}

// Events reconstructs the events of a successful settlement, reduced to one record.
func (s *SettleOp) Events(at Position) []Event {
	return []Event{
		{Time: s.Invoked, Process: s.Process, Type: Invoke, Op: Settle, ID: s.ID, Group: s.Group, Positions: []Position{at}},
		{Time: s.Done, Process: s.Process, Type: OK, Op: Settle, ID: s.ID},
	}
}

// Starts returns, for each partition, the highest log start offset that any client looked up. If no
// lookup succeeded, as when the partition has no leader at the end, it is the highest in any poll.
func (t *Table) Starts() map[Partition]int64 {
	starts := map[Partition]int64{}
	for i := range t.Ends {
		end := &t.Ends[i]
		starts[end.Partition] = max(starts[end.Partition], end.Start)
	}
	polled := map[Partition]int64{}
	for i := range t.Reads {
		if step := &t.Reads[i]; step.LogStart > 0 {
			polled[step.Partition] = max(polled[step.Partition], step.LogStart)
		}
	}
	for p, start := range polled {
		if _, lookedUp := starts[p]; !lookedUp {
			starts[p] = start
		}
	}
	return starts
}

func (t *Table) oneRecord(p Partition, offset int64, v ValueID) []Run {
	return []Run{{Topic: p.Topic, Partition: p.Index, Offset: offset, Values: []string{t.Value(v)}}}
}

// Value returns the text of a value.
func (t *Table) Value(v ValueID) string { return t.values[v] }

// Values returns the number of distinct values in the history.
func (t *Table) Values() int { return len(t.values) }

// SendOf returns the index in Sends of the send of a value, or -1.
func (t *Table) SendOf(v ValueID) int { return int(t.sendOf[v]) }

// Collect reads an entire history into a Table.
func Collect(r io.Reader) (*Table, error) {
	h, err := NewReader(r)
	if err != nil {
		return nil, err
	}
	c := newCollector(h.Header())
	for {
		e, err := h.Next()
		if err == io.EOF {
			return c.table, nil
		}
		if err == nil {
			if err = c.add(&e); err != nil {
				err = h.malformed(err)
			}
		}
		if err != nil {
			return nil, err
		}
	}
}

// opKey names an operation.
type opKey struct {
	process string
	id      int64
}

// collector builds a Table by pairing invocations with their completions. While a send is open, the
// collector keeps only its index in the table. For other open operations, it keeps the invocation
// event.
type collector struct {
	table   *Table
	sends   map[opKey]int
	deletes map[opKey]int
	commits map[opKey]int
	settles map[opKey]int
	open    map[opKey]Event
}

func newCollector(h Header) *collector {
	return &collector{
		table: &Table{Header: h, ids: map[string]ValueID{}, txns: map[string]int{}, Began: map[string]int64{}, TakesUnheard: map[Taker][]int64{}, DeadLetters: map[string][]Run{}},
		sends: map[opKey]int{}, deletes: map[opKey]int{}, commits: map[opKey]int{}, settles: map[opKey]int{}, open: map[opKey]Event{},
	}
}

func (c *collector) add(e *Event) error {
	key := opKey{e.Process, e.ID}
	if e.Type == Invoke {
		c.table.Operations++
		if _, known := c.table.Began[e.Process]; !known {
			c.table.Began[e.Process] = e.Time
		}
		if e.Op == Send {
			c.sends[key] = len(c.table.Sends)
			return c.beginSend(e)
		}
		switch e.Op {
		case Own:
			c.table.Owns = append(c.table.Owns, OwnOp{Process: e.Process, ID: e.ID, Group: e.Group, Generation: e.Generation,
				Partition: Partition{e.Topic, e.Partition}, Invoked: e.Time})
		case Commit:
			c.commits[key] = len(c.table.Commits)
			c.table.Commits = append(c.table.Commits, CommitOp{Process: e.Process, ID: e.ID, Group: e.Group, Generation: e.Generation,
				Positions: e.Positions, Invoked: e.Time, Outcome: Info})
		case Take:
			by := Taker{e.Group, e.Process}
			c.table.TakesUnheard[by] = append(c.table.TakesUnheard[by], e.Time)
		case Settle:
			c.settles[key] = len(c.table.Settles)
			c.table.Settles = append(c.table.Settles, SettleOp{Process: e.Process, ID: e.ID, Group: e.Group, Positions: e.Positions, Invoked: e.Time, Outcome: Info})
		case DeleteTopic:
			c.table.DeletedTopics = append(c.table.DeletedTopics, e.Topic)
		case Stray:
			x := c.txn(e.Txn, e.Process)
			x.Strays = append(x.Strays, e.Commit)
		case StrayOffsets:
			c.txn(e.Txn, e.Process).StrayOffsets = true
		case Delete:
			c.deletes[key] = len(c.table.Deletes)
			c.table.Deletes = append(c.table.Deletes, DeleteOp{Process: e.Process, ID: e.ID, Invoked: e.Time,
				Partition: Partition{e.Topic, e.Partition}, Offset: e.Offset})
		}
		if e.Op == EndTxn {
			x := c.txn(e.Txn, e.Process)
			x.Asked, x.Commit, x.ID, x.Invoked = true, e.Commit, e.ID, e.Time
		}
		c.open[key] = *e
		return nil
	}
	if e.Op == Send {
		s := &c.table.Sends[c.sends[key]]
		delete(c.sends, key)
		s.Outcome, s.Done, s.Ended, s.Error = e.Type, e.Time, true, e.Error
		if e.Type == OK {
			s.Partition, s.Offset = e.Partition, e.Offset
		}
		return nil
	}
	invocation := c.open[key]
	delete(c.open, key)
	if e.Op == Commit {
		op := &c.table.Commits[c.commits[key]]
		op.Outcome, op.Done, op.Ended, op.Error = e.Type, e.Time, true, e.Error
		return nil
	}
	if e.Op == Settle {
		op := &c.table.Settles[c.settles[key]]
		op.Outcome, op.Done = e.Type, e.Time
		return nil
	}
	if e.Op == EndTxn {
		x := c.txn(invocation.Txn, e.Process)
		x.Outcome, x.Done = e.Type, e.Time
	}
	if e.Type == OK {
		c.done(&invocation, e)
	}
	return nil
}

// txn returns the transaction with the given name, creating it if necessary.
func (c *collector) txn(name, process string) *TxnOp {
	t := c.table
	i, ok := t.txns[name]
	if !ok {
		i = len(t.Txns)
		t.txns[name] = i
		t.Txns = append(t.Txns, TxnOp{Name: name, Process: process, Outcome: Info})
	}
	return &t.Txns[i]
}

func (c *collector) beginSend(e *Event) error {
	v := c.value(e.Value)
	if c.table.sendOf[v] >= 0 {
		return fmt.Errorf("value %q was sent before: values must be unique in a history", e.Value)
	}
	if len(c.table.Sends) >= 1<<31-1 {
		return errors.New("too many sends for the checkers to index")
	}
	txn, copies := -1, ValueID(-1)
	if e.Txn != "" {
		x := c.txn(e.Txn, e.Process)
		x.Sends = append(x.Sends, len(c.table.Sends))
		txn = c.table.txns[e.Txn]
	}
	if e.Copies != "" {
		copies = c.value(e.Copies)
	}
	c.table.sendOf[v] = int32(len(c.table.Sends))
	c.table.Sends = append(c.table.Sends, SendOp{
		Txn: txn, Copies: copies,
		Process: e.Process, ID: e.ID, Asked: Partition{e.Topic, e.Partition}, Key: e.Key, Value: v, Acks: e.Acks,
		Idempotent: e.Idempotent && !c.table.Header.Promises.MayDuplicate, Tombstone: e.Tombstone, Invoked: e.Time, Outcome: Info, Partition: -1, Offset: -1,
	})
	return nil
}

// done records the successful completion of an operation other than a send.
func (c *collector) done(invocation, e *Event) {
	t := c.table
	switch e.Op {
	case Assign:
		for i, p := range invocation.Positions {
			t.Reads = append(t.Reads, ReadStep{Process: e.Process, ID: e.ID, Invoked: invocation.Time, Done: e.Time, Assign: true,
				First: i == 0, Final: invocation.Final, Partition: Partition{p.Topic, p.Partition}, Offset: p.Offset, Since: p.Since, After: p.Offset})
		}
	case Poll, View:
		if invocation.Final {
			t.Viewed, t.ViewedAt = true, e.Time
		}
		for _, r := range e.Runs {
			step := ReadStep{Process: e.Process, ID: e.ID, Invoked: invocation.Time, Done: e.Time, Committed: e.Op == View, Final: invocation.Final,
				Partition: Partition{r.Topic, r.Partition}, Offset: r.Offset, Values: c.valuesOf(r), After: r.After(), HighWatermark: r.HighWatermark, LogStart: r.LogStart}
			t.Reads = append(t.Reads, step)
			if step.Committed {
				t.Views = append(t.Views, ViewStep{Process: e.Process, ID: e.ID, Done: e.Time, Final: step.Final,
					Partition: step.Partition, Offset: r.Offset, Values: step.Values})
			}
		}
	case Take:
		by := Taker{invocation.Group, e.Process}
		i := slices.Index(t.TakesUnheard[by], invocation.Time)
		t.TakesUnheard[by] = slices.Delete(t.TakesUnheard[by], i, i+1)
		for _, r := range e.Runs {
			t.Takes = append(t.Takes, TakeStep{Process: e.Process, ID: e.ID, Group: invocation.Group, Invoked: invocation.Time, Done: e.Time,
				Partition: Partition{r.Topic, r.Partition}, Offset: r.Offset, LeaderEpoch: r.LeaderEpoch, Values: c.valuesOf(r)})
		}
	case DeadLetters:
		t.DeadLetters[invocation.Group] = e.Runs
	case Committed:
		t.Committed = append(t.Committed, CommitOp{Process: e.Process, ID: e.ID, Group: invocation.Group, Positions: e.Positions,
			Invoked: invocation.Time, Outcome: OK, Done: e.Time, Ended: true, fetch: true})
	case Delete:
		d := &t.Deletes[c.deletes[opKey{e.Process, e.ID}]]
		d.OK, d.Done, d.Low = true, e.Time, e.Start
	case Offsets:
		t.Ends = append(t.Ends, OffsetsOp{Process: e.Process, ID: e.ID, Invoked: invocation.Time, Done: e.Time,
			Partition: Partition{invocation.Topic, invocation.Partition}, Start: e.Start, End: e.End})
	}
}

// valuesOf returns the IDs of a run's values, or nil if it has none.
func (c *collector) valuesOf(r Run) (values []ValueID) {
	for _, text := range r.Values {
		values = append(values, c.value(text))
	}
	return values
}

func (c *collector) value(text string) ValueID {
	t := c.table
	if v, ok := t.ids[text]; ok {
		return v
	}
	v := ValueID(len(t.values))
	t.ids[text] = v
	t.values = append(t.values, text)
	t.sendOf = append(t.sendOf, -1)
	return v
}
