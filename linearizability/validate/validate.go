package validate

import (
	"odradek/linearizability/history"
	"odradek/linearizability/verdict"
)

// The names of the exceptions. The package comment defines each.
const (
	LostAcksOne   = "lost-acks-one"
	LostAcksAll   = "lost-acks-all"
	Forgotten     = "forgotten"
	Retried       = "retry-without-idempotence"
	AckAfterFinal = "ack-after-final"
	Deleted       = "deleted"
	Retained      = "retained"
	Compacted     = "compacted"
	Deposed       = "deposed"
	GivenUp       = "given-up"
	StrayEnd      = "stray-end"
	StrayOffsets  = "stray-offsets"
)

// Check checks a history against the promises of its run.
func Check(t *history.Table, p history.Promises) verdict.Report {
	c := &checker{
		table: t, promises: p,
		logs:    map[history.Partition]*log{},
		cursors: map[string]map[history.Partition]*cursor{},
		places:  make([]place, t.Values()),

		unseenVersions: map[topicKey]bool{},
	}
	c.starts = t.Starts()
	c.indexStrays()
	c.checkReads()
	c.indexCleanup()
	c.findFinalEnds()
	c.indexGaps()
	c.checkAcks()
	c.checkOrder()
	c.checkSkips()
	c.checkTruncations()
	c.checkTimestampLookups()
	c.checkRereads()
	c.checkUndeleted()
	c.checkResurrected()
	c.checkTransactions()
	c.checkGroups()
	c.checkShares()
	c.checkProgress()
	c.listPermittedLosses()
	return c.report
}

// checker is the state of one Check.
type checker struct {
	table    *history.Table
	promises history.Promises
	report   verdict.Report
	logs     map[history.Partition]*log
	names    []history.Partition // keys of logs, in order of first appearance
	cursors  map[string]map[history.Partition]*cursor
	places   []place               // by ValueID
	strays   map[strayKind][]stray // in the order of their transactions
	starts   map[history.Partition]int64
	// unseenVersions holds the keys with a record that may have come and gone, although no reader saw
	// it: a tombstone, or any record of a topic that was deleted.
	unseenVersions map[topicKey]bool
}

// log is what is known of one partition.
type log struct {
	name    history.Partition
	seen    map[int64]sighting // by offset
	offsets []int64            // keys of seen, in order of first appearance
	acked   map[int64]int      // by offset: the first send acknowledged there
	gaps    []gap              // in order of first appearance
	// polledGaps and viewedGaps hold the gaps of read_uncommitted and of read_committed consumers.
	polledGaps, viewedGaps gapIndex
	finalView              *cursor // nil if no final view has returned anything

	// The final read covered the offsets [finalFrom, finalTo).
	finalAssigned      bool
	finalFrom, finalTo int64
	finalStep          int                // the read that reached furthest
	endLookup          *history.OffsetsOp // a final reader's latest lookup of the end offset
	end                *history.OffsetsOp // the latest end that a final reader reached; nil if none
	lastAcked          int                // the latest acknowledged send, -1 for none

	// The state for retention, deletion and compaction.
	start     int64 // the highest log start offset that any client saw
	deletes   []int // indexes into Deletes
	deletedTo int64 // the highest offset that they requested
	keys      map[string][]version
	keyNames  []string // the record keys, in order of first appearance
}

// sighting is a value that a reader found at an offset.
type sighting struct {
	value history.ValueID
	step  int               // the first read that found it
	final int               // the first final read that found it, -1 for none
	view  *history.ReadStep // the first read_committed read that found it, or nil
}

// place is where a value was first found.
type place struct {
	log    *log // nil if it was never found
	offset int64
	step   int
	twice  bool // it was also found elsewhere, which is reported only once
}

// cursor is a consumer's position in a partition.
type cursor struct {
	position int64 // -1 while unknown
	final    bool
	step     int // the read that set the position
}

func (c *checker) log(p history.Partition) *log {
	l := c.logs[p]
	if l == nil {
		l = &log{name: p, start: c.starts[p], seen: map[int64]sighting{}, acked: map[int64]int{}, finalStep: -1, lastAcked: -1}
		c.logs[p] = l
		c.names = append(c.names, p)
	}
	return l
}

// passed reports whether the final read covered an offset.
func (l *log) passed(offset int64) bool { return offset >= l.finalFrom && offset < l.finalTo }

func (c *checker) violate(k verdict.Kind, l *log, message string, events ...history.Event) {
	c.report.Add(verdict.Violation{Kind: k, Partition: l.name, Words: message, Events: events})
}

// lossName reports whether the promises allow the record of a send to be lost. If so, name is the
// exception that applies.
func (c *checker) lossName(s *history.SendOp) (name string, ok bool) {
	if !c.promises.MayLose(s.Asked.Topic, s.Acks) {
		return "", false
	}
	if s.Acks == history.AcksAll {
		return LostAcksAll, true
	}
	return LostAcksOne, true
}

// read returns the event of a read, reduced to the record at an offset.
func (c *checker) read(step int, offset int64) history.Event {
	return c.table.Reads[step].Event(c.table, offset)
}

// lastEvent returns a send's completion, or its invocation if it has none.
func (c *checker) lastEvent(s *history.SendOp) history.Event {
	events := s.Events(c.table)
	return events[len(events)-1]
}
