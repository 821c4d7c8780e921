package validate

import (
	"slices"

	"odradek/linearizability/history"
	"odradek/linearizability/verdict"
)

// With transaction version 1, an EndTxn request does not identify its transaction. A stray one, which
// its client retried because it got no response, ends whichever transaction of the same producer is
// open when it arrives (KAFKA-17754).

// strayKind selects the stray commits or the stray aborts of one process.
type strayKind struct {
	process string
	commit  bool
}

// stray is a stray request. Both fields are indexes into Txns.
type stray struct {
	origin int
	victim int // the transaction whose anomalies it explains, or -1
}

func (c *checker) indexStrays() {
	c.strays = map[strayKind][]stray{}
	for i := range c.table.Txns {
		x := &c.table.Txns[i]
		for _, commit := range x.Strays {
			kind := strayKind{x.Process, commit}
			c.strays[kind] = append(c.strays[kind], stray{origin: i, victim: -1})
		}
	}
}

// followsStray reports whether a stray commit or abort may have ended the transaction of a send.
func (c *checker) followsStray(s *history.SendOp, commit bool) bool {
	all := c.strays[strayKind{s.Process, commit}]
	return len(all) > 0 && all[0].origin < s.Txn
}

// blameStray attributes an anomaly in the transaction of a send to a stray commit or abort, and
// reports whether there is one. Each request explains at most one transaction. It uses the latest
// possible request, which leaves the others for earlier transactions.
func (c *checker) blameStray(s *history.SendOp, commit bool) bool {
	all := c.strays[strayKind{s.Process, commit}]
	for i, request := range slices.Backward(all) {
		if request.origin < s.Txn && (request.victim < 0 || request.victim == s.Txn) {
			all[i].victim = s.Txn
			c.report.Except(verdict.TornTransaction, StrayEnd)
			return true
		}
	}
	return false
}

// straysExplain reports whether stray requests can have torn the transaction of a send. If neither a
// commit nor an abort is specifically needed, either one is enough.
func (c *checker) straysExplain(s *history.SendOp, needsCommit, needsAbort bool) bool {
	if !needsCommit && !needsAbort {
		return c.blameStray(s, true) || c.blameStray(s, false)
	}
	return (!needsCommit || c.blameStray(s, true)) && (!needsAbort || c.blameStray(s, false))
}

// committedByStray reports whether a stray commit can have made a copy visible without its offsets.
func (c *checker) committedByStray(s *history.SendOp) bool {
	return s.Txn >= 0 && !c.table.Txns[s.Txn].Committed() && c.blameStray(s, true)
}

// copierSource is a partition that a process copies from.
type copierSource struct {
	process string
	log     *log
}

// strayPositions returns where stray offsets can make copiers resume. For each source, it has the
// last offset that each transaction with stray offsets copied, by index into Txns.
func (c *checker) strayPositions() map[copierSource]map[int]int64 {
	all := map[copierSource]map[int]int64{}
	for i := range c.table.Sends {
		if s := &c.table.Sends[i]; c.hasStrayOffsets(s) && c.places[s.Copies].log != nil {
			from := copierSource{s.Process, c.places[s.Copies].log}
			if all[from] == nil {
				all[from] = map[int]int64{}
			}
			all[from][s.Txn] = c.places[s.Copies].offset
		}
	}
	return all
}

func (c *checker) hasStrayOffsets(s *history.SendOp) bool {
	return s.Copies >= 0 && s.Txn >= 0 && c.table.Txns[s.Txn].StrayOffsets
}

// rewound reports whether stray offsets explain why the source of the copy first was copied again.
// It must be the next record after such a position, which then advances to it.
func (c *checker) rewound(positions map[copierSource]map[int]int64, first *history.SendOp) (explained bool) {
	source := c.places[first.Copies]
	byTxn := positions[copierSource{first.Process, source.log}]
	for txn, last := range byTxn {
		between := func(offset int64) bool {
			return last < offset && offset < source.offset && !c.valueMayBeAborted(source.log.seen[offset].value)
		}
		if txn < first.Txn && last < source.offset && !slices.ContainsFunc(source.log.offsets, between) {
			byTxn[txn], explained = source.offset, true
		}
	}
	if explained {
		c.report.Except(verdict.CopiedTwice, StrayOffsets)
	}
	return explained
}

// skippedByStray reports whether a record was copied in an aborted transaction whose offsets a later
// one may have committed.
func (c *checker) skippedByStray(source history.ValueID) bool {
	for i := range c.table.Sends {
		if s := &c.table.Sends[i]; s.Copies == source && c.hasStrayOffsets(s) && c.table.Txns[s.Txn].Aborted() {
			c.report.Except(verdict.CopySkipped, StrayOffsets)
			return true
		}
	}
	return false
}
