package validate

import (
	"math"
	"slices"

	"odradek/linearizability/history"
	"odradek/linearizability/verdict"
)

// listPermittedLosses fills Report.Lost. The counts of exceptions can't replace it: several checks
// excuse the same record, and some excuse one that a retry has stored again or that cleanup has removed.
func (c *checker) listPermittedLosses() {
	inFinalRead := make([]bool, c.table.Values())
	for _, l := range c.logs {
		for _, found := range l.seen {
			if found.final >= 0 {
				inFinalRead[found.value] = true
			}
		}
	}
	kept := map[history.Partition][]int64{} // the times of the other acknowledgements
	for i := range c.table.Sends {
		s := &c.table.Sends[i]
		if !s.Acknowledged() {
			continue
		}
		p, _ := s.Place()
		if _, permitted := c.lossName(s); !permitted || inFinalRead[s.Value] || !c.isLost(c.log(p), s) {
			kept[p] = append(kept[p], s.Done)
			continue
		}
		c.report.Lost = append(c.report.Lost, verdict.LostRecord{
			Process: s.Process, ID: s.ID, Partition: p, Offset: s.Offset, Value: c.table.Value(s.Value), Acks: s.Acks,
			Sent: s.Invoked, Acked: s.Done, Resumed: math.MaxInt64,
		})
	}
	for _, times := range kept {
		slices.Sort(times)
	}
	for i := range c.report.Lost {
		lost := &c.report.Lost[i]
		if next, _ := slices.BinarySearch(kept[lost.Partition], lost.Acked+1); next < len(kept[lost.Partition]) {
			lost.Resumed = kept[lost.Partition][next]
		}
	}
}

// isLost reports whether the history proves the loss of an acknowledged record that the final read
// did not return.
func (c *checker) isLost(l *log, s *history.SendOp) bool {
	mayForget := c.promises.MayForget(l.name.Topic)
	if s.Txn >= 0 && c.table.Txns[s.Txn].Aborted() || !mayForget && c.places[s.Value].log != nil {
		return false
	}
	// If the log can forget records, another one that was read earlier may itself be the lost one.
	found, seen := l.seen[s.Offset]
	if seen && found.value != s.Value && (!mayForget || c.table.Reads[found.step].Done > s.Done) {
		return true
	}
	skip, skipped := l.polledGaps.find(s.Offset)
	if !skipped && !l.missedByFinalRead(s.Offset, s.Done) || s.Offset < 0 && (l.end == nil || s.Done >= l.end.Invoked) {
		return false
	}
	_, removed := c.vanished(l, s.Value, max(s.Offset, 0), c.passedAt(l, s.Offset, skip, skipped))
	return !removed
}
