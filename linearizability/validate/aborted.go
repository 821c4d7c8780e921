package validate

import (
	"slices"

	"odradek/linearizability/history"
)

// aborted reports whether a record's transaction is known to be aborted. Compaction removes such a
// record, and does not treat it as replacing earlier records with its key.
func (c *checker) aborted(s *history.SendOp) bool {
	return s.Txn >= 0 && c.table.Txns[s.Txn].Aborted() && !c.followsStray(s, true)
}

// mayBeAborted is like aborted, but also true if the transaction's outcome is unknown.
func (c *checker) mayBeAborted(s *history.SendOp) bool {
	return s.Txn >= 0 && (!c.table.Txns[s.Txn].Committed() || c.followsStray(s, false))
}

func (c *checker) valueMayBeAborted(v history.ValueID) bool {
	i := c.table.SendOf(v)
	return i >= 0 && c.mayBeAborted(&c.table.Sends[i])
}

// goneFromView reports whether a committed record may be missing from the final read_committed
// read, which completed at time done. If so, name is the exception that applies.
func (c *checker) goneFromView(s *history.SendOp, done int64) (name string, ok bool) {
	p, _ := s.Place()
	if slices.Contains(c.table.DeletedTopics, p.Topic) {
		return Deleted, true
	}
	return c.vanished(c.log(p), s.Value, max(s.Offset, 0), done)
}
