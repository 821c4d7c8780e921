package inspect

import (
	"odradek/broker/commitlog"
	"odradek/broker/record"
)

// txnCheck compares the aborted transaction indexes with the markers in the log, across all
// segments.
type txnCheck struct {
	report *Report
	// open maps each producer with an open transaction to its first offset.
	open map[int64]int64
	// complete reports that the log was read from offset 0 without gaps. Only then are the first
	// offsets of transactions known.
	complete bool

	name    string // of the segment's index file
	trusted bool   // the index file is reliable
	entries map[int64]commitlog.AbortedTxn
	numbers map[int64]int // 1-based entry number by last offset
}

// segment starts a segment whose index file contains entries.
func (x *txnCheck) segment(name string, trusted bool, entries []commitlog.AbortedTxn) {
	x.name, x.trusted = name, trusted
	x.entries, x.numbers = map[int64]commitlog.AbortedTxn{}, map[int64]int{}
	for i, e := range entries {
		x.entries[e.LastOffset], x.numbers[e.LastOffset] = e, i+1
	}
}

func (x *txnCheck) markIncomplete() { x.complete = false }

// batch processes a batch whose base offset has been verified.
func (x *txnCheck) batch(l batchInfo) {
	switch {
	case l.producer == record.NoProducerID:
	case l.marker != nil:
		first, begun := x.open[l.producer]
		delete(x.open, l.producer)
		if l.marker.Type == record.ControlAbort {
			x.aborted(l, first, begun)
		}
	case l.transactional && !l.control: // a marker that compaction has emptied starts nothing
		if _, begun := x.open[l.producer]; !begun {
			x.open[l.producer] = l.base
		}
	}
}

func (x *txnCheck) aborted(l batchInfo, first int64, begun bool) {
	entry, known := x.entries[l.base]
	delete(x.entries, l.base)
	if !x.trusted || !known && !(x.complete && begun) {
		return
	}
	if !known {
		x.report.file(x.name, "aborted transaction of producer %d is missing (abort marker at offset %d)", l.producer, l.base)
		return
	}
	stable := l.next()
	for _, other := range x.open {
		stable = min(stable, other)
	}
	if !x.complete {
		first, stable = entry.FirstOffset, entry.LastStableOffset
	}
	if want := (commitlog.AbortedTxn{ProducerID: l.producer, FirstOffset: first, LastOffset: l.base, LastStableOffset: stable}); entry != want {
		x.report.problem(Problem{File: x.name, Batch: x.numbers[l.base], Position: -1, Offset: -1}, "has %+v, but the log has %+v", entry, want)
	}
}

// end finishes a segment, and reports the index entries that have no marker.
func (x *txnCheck) end(damaged bool) {
	if !x.trusted || damaged {
		return
	}
	for number := 1; number <= len(x.numbers); number++ {
		for last, e := range x.entries {
			if x.numbers[last] == number {
				x.report.problem(Problem{File: x.name, Batch: number, Position: -1, Offset: -1}, "no abort marker at offset %d (producer %d)", last, e.ProducerID)
			}
		}
	}
}
