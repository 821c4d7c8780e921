package validate

import (
	"fmt"
	"slices"

	"odradek/linearizability/history"
	"odradek/linearizability/verdict"
)

// viewed is where a read_committed consumer found a value.
type viewed struct {
	view   int
	offset int64
}

// checkTransactions compares the records that read_committed consumers received with the outcomes
// of their transactions. It also checks the output of exactly-once copiers, which consume from one
// partition and produce in transactions.
func (c *checker) checkTransactions() {
	final := map[history.ValueID]viewed{}
	for i := range c.table.Views {
		v := &c.table.Views[i]
		for k, value := range v.Values {
			at := viewed{i, v.Offset + int64(k)}
			if v.Final {
				final[value] = at
			}
			c.checkCommitted(c.log(v.Partition), at.offset, value, v, v.Done)
		}
	}
	if !c.table.Viewed {
		return
	}
	for i := range c.table.Txns {
		c.checkAtomic(&c.table.Txns[i], final, c.table.ViewedAt)
	}
	c.checkCopies(final)
}

// checkCommitted reports a violation if a read_committed reader received a record whose transaction
// was aborted, or was still open when the read was done.
func (c *checker) checkCommitted(l *log, offset int64, v history.ValueID, read delivery, done int64) {
	send := c.table.SendOf(v)
	if send < 0 || c.table.Sends[send].Txn < 0 {
		return
	}
	x := &c.table.Txns[c.table.Sends[send].Txn]
	if !x.Aborted() && done >= x.Invoked || c.blameStray(&c.table.Sends[send], true) {
		return
	}
	problem := " before its transaction " + x.Name + " ended"
	if x.Aborted() {
		problem = ", whose transaction " + x.Name + " was aborted"
	}
	event := read.Event(c.table, offset)
	c.violate(verdict.AbortedRead, l, fmt.Sprintf("%s reads committed records only, but read %q%s", event.Process, c.table.Value(v), problem),
		append(x.Events(), event)...)
}

// checkAtomic checks that the final read_committed read found either all records of a transaction
// or none. If the transaction is known to be committed, it must have found all.
func (c *checker) checkAtomic(x *history.TxnOp, final map[history.ValueID]viewed, done int64) {
	var found, missing *history.SendOp
	visible, hidden := map[history.Partition]bool{}, map[history.Partition]bool{}
	// A stray request ends the first part of a transaction. Within a partition, a hidden record after
	// a visible one therefore needs a stray commit, and the reverse needs a stray abort.
	var committedEarly, abortedEarly bool
	for _, i := range x.Sends {
		s := &c.table.Sends[i]
		if !s.Acknowledged() {
			continue
		}
		p, _ := s.Place()
		if _, ok := final[s.Value]; ok {
			found, visible[p], abortedEarly = s, true, abortedEarly || hidden[p]
		} else if name, excused := c.lossName(s); excused {
			c.report.Except(verdict.TornTransaction, name)
		} else if name, excused := c.goneFromView(s, done); excused {
			c.report.Except(verdict.TornTransaction, name)
		} else {
			missing, hidden[p], committedEarly = s, true, committedEarly || visible[p]
		}
	}
	if missing == nil || found == nil && !x.Committed() {
		return
	}
	if c.straysExplain(missing, committedEarly || x.Aborted(), abortedEarly || x.Committed()) {
		return
	}
	p, _ := missing.Place()
	message := fmt.Sprintf("%q of committed transaction %s is missing", c.table.Value(missing.Value), x.Name)
	events := append(missing.Events(c.table), x.Events()...)
	if found != nil {
		message = fmt.Sprintf("transaction %s is incomplete: %q can be read, but %q can't", x.Name, c.table.Value(found.Value), c.table.Value(missing.Value))
		at := final[found.Value]
		events = append(events, c.table.Views[at.view].Event(c.table, at.offset))
	}
	c.violate(verdict.TornTransaction, c.log(p), message, events...)
}

// checkCopies checks that exactly-once copiers committed at most one copy of each source record,
// and skipped no record before the last one that they copied.
func (c *checker) checkCopies(final map[history.ValueID]viewed) {
	copied := map[history.ValueID]*history.SendOp{}
	until := map[*log]int64{}
	var sources []*log
	resumes := c.strayPositions()
	for i := range c.table.Sends {
		s := &c.table.Sends[i]
		if _, ok := final[s.Value]; s.Copies < 0 || !ok {
			continue
		}
		source := c.places[s.Copies]
		if other := copied[s.Copies]; other != nil && source.twice {
			c.report.Except(verdict.CopiedTwice, Retried) // the source has the value twice, and each was copied
		} else if other != nil && !c.committedByStray(other) && !c.committedByStray(s) && !c.rewound(resumes, other) {
			p, _ := s.Place()
			c.violate(verdict.CopiedTwice, c.log(p), fmt.Sprintf("%q and %q are both copies of %q", c.table.Value(other.Value),
				c.table.Value(s.Value), c.table.Value(s.Copies)), append(other.Events(c.table), s.Events(c.table)...)...)
		}
		copied[s.Copies] = s
		if source.log == nil {
			continue // other checks report a missing source
		}
		if s.Txn >= 0 && !c.table.Txns[s.Txn].Committed() && c.followsStray(s, true) {
			continue // the copies of earlier records may have been in the aborted part
		}
		if _, known := until[source.log]; !known {
			sources = append(sources, source.log)
		}
		until[source.log] = max(until[source.log], source.offset)
	}
	// A stray abort can discard the copies of a transaction that then commits its offsets.
	for i := range c.table.Sends {
		s := &c.table.Sends[i]
		if s.Copies >= 0 && s.Txn >= 0 && copied[s.Copies] == nil && !c.table.Txns[s.Txn].Aborted() && c.blameStray(s, false) {
			copied[s.Copies] = s
		}
	}
	for _, l := range sources {
		c.checkUncopied(l, until[l], copied)
	}
}

// checkUncopied finds a record that was skipped before the last one copied.
func (c *checker) checkUncopied(l *log, until int64, copied map[history.ValueID]*history.SendOp) {
	if c.promises.MayForget(l.name.Topic) || c.mayBeTrimmed(l.name) {
		return
	}
	offsets := slices.Sorted(slices.Values(l.offsets))
	for _, offset := range offsets {
		found := l.seen[offset]
		if offset >= until || copied[found.value] != nil || c.valueMayBeAborted(found.value) {
			continue
		}
		if c.skippedByStray(found.value) {
			continue
		}
		c.violate(verdict.CopySkipped, l, fmt.Sprintf("%q at offset %d was not copied, but the record at offset %d was",
			c.table.Value(found.value), offset, until), c.read(found.step, offset))
	}
}
