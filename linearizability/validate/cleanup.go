package validate

import (
	"cmp"
	"fmt"
	"slices"

	"odradek/linearizability/history"
	"odradek/linearizability/verdict"
)

// version is one record of a key in a compacted partition. The record is known to have been in the
// log, but compaction may have removed it since.
type version struct {
	offset int64
	send   int
	final  bool // the final read found it
}

// indexCleanup collects what the checks need to excuse missing records: the DeleteRecords requests
// of each partition, and the versions of each key in compacted partitions. It must run before any
// comparison with the final read.
func (c *checker) indexCleanup() {
	for i := range c.table.Deletes {
		d := &c.table.Deletes[i]
		l := c.log(d.Partition)
		l.deletes = append(l.deletes, i)
		l.deletedTo = max(l.deletedTo, d.Offset)
	}
	for i := range c.table.Sends {
		s := &c.table.Sends[i]
		if s.Key == "" || s.Outcome == history.Fail || c.aborted(s) || !c.promises.Vanish(s.Asked.Topic).Compacted {
			continue
		}
		switch {
		case s.Acknowledged() && s.Offset >= 0:
			p, _ := s.Place()
			if l := c.log(p); !l.sighted(s.Offset, s.Value) {
				c.addVersion(l, s.Key, i, s.Offset)
			}
		case c.places[s.Value].log == nil && (s.Tombstone || slices.Contains(c.table.DeletedTopics, s.Asked.Topic)):
			c.unseenVersions[topicKey{s.Asked.Topic, s.Key}] = true
		}
	}
	for _, name := range c.names {
		c.sightedVersions(c.logs[name])
		for _, versions := range c.logs[name].keys {
			slices.SortFunc(versions, func(a, b version) int { return cmp.Compare(a.offset, b.offset) })
		}
	}
}

// sightedVersions adds each record that a reader found in a compacted partition as a version of its
// key. If a retry appended a record twice, each copy is a separate version.
func (c *checker) sightedVersions(l *log) {
	if !c.promises.Vanish(l.name.Topic).Compacted {
		return
	}
	for _, offset := range l.offsets {
		if i := c.table.SendOf(l.seen[offset].value); i >= 0 && c.table.Sends[i].Key != "" && !c.aborted(&c.table.Sends[i]) {
			c.addVersion(l, c.table.Sends[i].Key, i, offset)
		}
	}
}

func (l *log) sighted(offset int64, v history.ValueID) bool {
	found, seen := l.seen[offset]
	return seen && found.value == v
}

type topicKey struct{ topic, key string }

func (c *checker) addVersion(l *log, key string, send int, offset int64) {
	if l.keys == nil {
		l.keys = map[string][]version{}
	}
	found, seen := l.seen[offset]
	if _, known := l.keys[key]; !known {
		l.keyNames = append(l.keyNames, key)
	}
	l.keys[key] = append(l.keys[key], version{offset, send, seen && found.final >= 0 && found.value == c.table.Sends[send].Value})
}

// vanished reports whether DeleteRecords, retention or compaction may have removed the record with
// value v at the given offset, before a read that completed at time done. If so, name is the
// exception that applies.
func (c *checker) vanished(l *log, v history.ValueID, offset, done int64) (name string, ok bool) {
	if offset < l.deletedTo {
		return Deleted, true
	}
	promise := c.promises.Vanish(l.name.Topic)
	n := c.table.SendOf(v)
	if n < 0 || !promise.Head && !promise.Compacted {
		return "", false
	}
	s := &c.table.Sends[n]
	// This overestimates the age by the record's timestamp, so that borderline cases are excused.
	age := done - s.Invoked
	if promise.Head && offset < l.start && age >= promise.HeadAfter {
		return Retained, true
	}
	if promise.Compacted && c.mayBeAborted(s) {
		return Compacted, true
	}
	if promise.Compacted && s.Key != "" && age >= promise.CompactedAfter && c.replaced(l, s, offset, age, promise) {
		return Compacted, true
	}
	return "", false
}

// replaced reports whether compaction may have removed a record. That is the case if:
//   - a later record with the same key is known;
//   - a record with its key may have come and gone, although no reader saw it; or
//   - the record is itself a tombstone that has expired.
func (c *checker) replaced(l *log, s *history.SendOp, offset, age int64, promise history.Vanishing) bool {
	versions := l.keys[s.Key]
	if n := len(versions); n > 0 && versions[n-1].offset > offset {
		return true
	}
	return s.Tombstone && age >= promise.TombstonesFor || c.unseenVersions[topicKey{l.name.Topic, s.Key}]
}

// checkUndeleted checks that records stay deleted: after a successful DeleteRecords, no client may
// see a record or a log start offset below the requested offset.
func (c *checker) checkUndeleted() {
	for _, name := range c.names {
		l := c.logs[name]
		for _, i := range l.deletes {
			if d := &c.table.Deletes[i]; d.OK {
				c.checkDeletion(l, d)
			}
		}
	}
}

// checkDeletion checks the reads and offset lookups that started after a deletion was confirmed. A
// poll may return records that were prefetched before the deletion, so only reads after a later
// assign count. Responses from a leader that does not yet know that it has been replaced are
// excused, because it keeps serving its own log.
func (c *checker) checkDeletion(l *log, d *history.DeleteOp) {
	if d.Low < d.Offset {
		c.violate(verdict.Undeleted, l, fmt.Sprintf("%s deleted the records before offset %d, but the response has log start offset %d",
			d.Process, d.Offset, d.Low), d.Events()...)
	}
	for i := range c.table.Ends {
		end := &c.table.Ends[i]
		if end.Partition == l.name && end.Invoked > d.Done && end.Start < d.Offset && !c.outdated(l, end.End, end.Invoked) {
			c.violate(verdict.Undeleted, l, fmt.Sprintf("%s deleted the records before offset %d, but %s later received log start offset %d",
				d.Process, d.Offset, end.Process, end.Start), append(d.Events(), end.Event())...)
			return
		}
	}
	after := map[string]bool{} // processes that started to read after the deletion
	var assigns assignments
	for i := range c.table.Reads {
		step := &c.table.Reads[i]
		keeps := step.Assign && assigns.keepsPartition(step, l.name)
		switch {
		case step.Partition != l.name:
		case step.Assign && keeps:
		case step.Assign:
			after[step.Process] = step.Invoked > d.Done
		case after[step.Process] && step.Offset < d.Offset && len(step.Values) > 0 && !c.outdated(l, step.HighWatermark, step.Invoked):
			c.violate(verdict.Undeleted, l, fmt.Sprintf("%s deleted the records before offset %d, but %s, which started to read later, found offset %d",
				d.Process, d.Offset, step.Process, step.Offset), append(d.Events(), c.read(i, step.Offset))...)
			return
		}
	}
}

// outdated reports whether a response came from a leader that had already been replaced. That is
// the case if its high watermark is below an offset that was committed before the time of the
// request. A high watermark of 0 means unknown.
func (c *checker) outdated(l *log, highWatermark, requested int64) bool {
	if highWatermark == 0 {
		return false
	}
	for _, i := range l.deletes {
		if d := &c.table.Deletes[i]; d.OK && d.Done < requested && d.Offset > highWatermark {
			return true
		}
	}
	for offset, i := range l.acked {
		if offset >= highWatermark && c.table.Sends[i].Done < requested {
			return true
		}
	}
	return false
}

// assignments holds, by process, the IDs of three assign operations: the current one (at), the
// previous one (before), and the last one that included the partition being checked (with).
type assignments struct{ at, before, with map[string]int64 }

// keepsPartition records an assign step, and reports whether the group member already had the
// partition in its previous assign. In that case, the member keeps the records that it has
// prefetched.
func (a *assignments) keepsPartition(step *history.ReadStep, partition history.Partition) bool {
	if a.at == nil {
		a.at, a.before, a.with = map[string]int64{}, map[string]int64{}, map[string]int64{}
	}
	if a.at[step.Process] != step.ID {
		a.before[step.Process], a.at[step.Process] = a.at[step.Process], step.ID
	}
	if step.Partition != partition {
		return false
	}
	last, had := a.with[step.Process]
	a.with[step.Process] = step.ID
	return had && last == a.before[step.Process] && step.Offset == history.PositionLatest
}

// checkResurrected finds deleted keys that have reappeared: the final read found an old value of
// the key, but not the later tombstone.
func (c *checker) checkResurrected() {
	for _, name := range c.names {
		l := c.logs[name]
		if l.end == nil || c.promises.MayForget(name.Topic) {
			continue
		}
		for _, key := range l.keyNames {
			c.checkTombstone(l, key)
		}
	}
}

func (c *checker) checkTombstone(l *log, key string) {
	versions := l.keys[key]
	newest := versions[len(versions)-1]
	s := &c.table.Sends[newest.send]
	if !s.Tombstone || c.mayBeAborted(s) || newest.final || newest.offset >= l.end.End || c.promises.MayLose(l.name.Topic, s.Acks) {
		return
	}
	for _, old := range versions[:len(versions)-1] {
		if !old.final || old.offset < l.start {
			continue
		}
		found := l.seen[old.offset]
		// If the final read lasted longer than tombstones are kept, the cleaner may have removed
		// the value and then the tombstone after the value was read.
		if c.table.Reads[l.finalStep].Done-c.table.Reads[found.final].Invoked >= c.promises.Vanish(l.name.Topic).TombstonesFor {
			continue
		}
		c.violate(verdict.Resurrected, l, fmt.Sprintf("%q of key %q is at offset %d, but the later tombstone %q, at offset %d, is gone",
			c.table.Value(found.value), key, old.offset, c.table.Value(s.Value), newest.offset), append(s.Events(c.table), c.read(found.final, old.offset))...)
		return
	}
}
