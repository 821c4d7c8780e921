package validate

import (
	"slices"

	"odradek/linearizability/history"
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
			c.report.Allow(StrayEnd)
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
