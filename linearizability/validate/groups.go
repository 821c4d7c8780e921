package validate

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"odradek/linearizability/history"
	"odradek/linearizability/verdict"
)

// OffsetsTopic is the internal topic that stores committed offsets. If the promises allow it to
// lose records, committed offsets may be lost.
const OffsetsTopic = "__consumer_offsets"

// checkGroups checks the operations of consumer groups against the coordinator's guarantees.
func (c *checker) checkGroups() {
	c.checkOwners()
	forgets := c.promises.MayForget(OffsetsTopic)
	if !forgets {
		c.checkStaleCommits()
	}
	for _, track := range c.tracks() {
		switch {
		case forgets:
			c.report.Except(verdict.LostCommit, Forgotten)
		default:
			c.checkCommitsIncrease(track)
			c.checkLostCommits(track)
		}
		c.checkUndelivered(track)
	}
}

// member returns the name of the group member that a process runs as. It is the process name,
// except that all restarts of a static member (m.1, m.2, …) map to the same name.
func (c *checker) member(group, process string) string {
	if at := strings.LastIndexByte(process, '.'); at > 0 && slices.Contains(c.promises.Static, group) {
		return process[:at]
	}
	return process
}

// checkOwners finds a partition that one generation assigned to two members. It skips groups with
// per-member epochs.
func (c *checker) checkOwners() {
	type ownership struct {
		group      string
		generation int32
		partition  history.Partition
	}
	first := map[ownership]int{}
	for i := range c.table.Owns {
		o := &c.table.Owns[i]
		if slices.Contains(c.promises.HandedOver, o.Group) {
			continue
		}
		key := ownership{o.Group, o.Generation, o.Partition}
		before, ok := first[key]
		if !ok {
			first[key] = i
			continue
		}
		if b := &c.table.Owns[before]; c.member(o.Group, b.Process) != c.member(o.Group, o.Process) {
			c.violate(verdict.TwoOwners, c.log(o.Partition), fmt.Sprintf("generation %d of group %s assigned the partition to %s and to %s",
				o.Generation, o.Group, b.Process, o.Process), b.Event(), o.Event())
		}
	}
}

// checkStaleCommits finds commits that the coordinator accepted although it should have fenced the
// member. A member must be fenced once a restart of the same static member has taken over, or once
// any member has received a later generation. With incremental assignment (KIP-848), the later
// generation only counts if it assigned one of the commit's partitions.
func (c *checker) checkStaleCommits() {
	for i := range c.table.Commits {
		commit := &c.table.Commits[i]
		if commit.Outcome != history.OK {
			continue
		}
		for k := range c.table.Owns {
			o := &c.table.Owns[k]
			if o.Group != commit.Group || o.Invoked >= commit.Invoked || !c.supersedes(o, commit) {
				continue
			}
			c.violate(verdict.StaleCommit, c.log(o.Partition), fmt.Sprintf("%s committed in generation %d of group %s, after %s had received generation %d",
				commit.Process, commit.Generation, commit.Group, o.Process, o.Generation), append([]history.Event{o.Event()}, commit.Events(o.Partition)...)...)
			break
		}
	}
}

// supersedes reports whether the partition assignment o means that the coordinator must reject
// commit, which started after o.
func (c *checker) supersedes(o *history.OwnOp, commit *history.CommitOp) bool {
	same := commit.Offset(o.Partition) >= 0
	switch {
	case o.Generation > commit.Generation:
		return same || !slices.Contains(c.promises.HandedOver, o.Group)
	case o.Generation < commit.Generation || !same || o.Process == commit.Process:
		return false
	}
	// A restarted static member takes over the partitions of its previous process within the same
	// generation, and the previous process must not commit any more. That process may learn of its
	// own assignment late, during a poll, so compare with the time at which the new process
	// started.
	last := int64(-1)
	for i := range c.table.Owns {
		if other := &c.table.Owns[i]; other.Group == o.Group && other.Process == commit.Process && other.Partition == o.Partition && other.Invoked < commit.Invoked {
			last = max(last, other.Invoked)
		}
	}
	return c.member(o.Group, o.Process) == c.member(o.Group, commit.Process) && last >= 0 && last < c.table.Began[o.Process]
}

// track holds one group's commits and offset fetches for one partition.
type track struct {
	group     string
	partition history.Partition
	commits   []*history.CommitOp // in invocation order
	fetches   []*history.CommitOp
}

// tracks groups the commits by group and partition, in order of first appearance.
func (c *checker) tracks() []*track {
	type key struct {
		group     string
		partition history.Partition
	}
	known := map[key]*track{}
	var all []*track
	of := func(group string, at history.Position) *track {
		k := key{group, history.Partition{Topic: at.Topic, Index: at.Partition}}
		if known[k] == nil {
			known[k] = &track{group: group, partition: k.partition}
			all = append(all, known[k])
		}
		return known[k]
	}
	for i := range c.table.Commits {
		for _, at := range c.table.Commits[i].Positions {
			t := of(c.table.Commits[i].Group, at)
			t.commits = append(t.commits, &c.table.Commits[i])
		}
	}
	for _, t := range all {
		for i := range c.table.Committed {
			if c.table.Committed[i].Group == t.group {
				t.fetches = append(t.fetches, &c.table.Committed[i])
			}
		}
	}
	return all
}

// checkCommitsIncrease finds an accepted commit whose offset is lower than that of a commit
// accepted before it started. Such a commit means that the member did not receive the latest
// committed offset when it was assigned the partition, or that the coordinator should have rejected
// the commit.
func (c *checker) checkCommitsIncrease(t *track) {
	ends := slices.Clone(t.commits)
	ends = slices.DeleteFunc(ends, func(o *history.CommitOp) bool { return o.Outcome != history.OK })
	begins := slices.Clone(ends)
	slices.SortStableFunc(ends, func(a, b *history.CommitOp) int { return cmp.Compare(a.Done, b.Done) })
	var highest *history.CommitOp
	next := 0
	for _, o := range begins {
		for next < len(ends) && ends[next].Done < o.Invoked {
			if highest == nil || ends[next].Offset(t.partition) > highest.Offset(t.partition) {
				highest = ends[next]
			}
			next++
		}
		if highest == nil || o.Offset(t.partition) >= highest.Offset(t.partition) {
			continue
		}
		if t.mayGoBack(highest, o) {
			highest = nil
			continue
		}
		if c.mayBeTrimmed(t.partition) || c.promises.MayForget(t.partition.Topic) {
			c.report.Except(verdict.CommitWentBack, Forgotten) // a member that starts over commits a lower offset
			continue
		}
		if c.keptLostPartition(t, highest, o) {
			c.report.Except(verdict.CommitWentBack, missedRebalance)
			highest = nil // the next owner starts at the lower offset
			continue
		}
		c.violate(verdict.CommitWentBack, c.log(t.partition), fmt.Sprintf("group %s: %s had committed offset %d, and %s committed %d later",
			t.group, highest.Process, highest.Offset(t.partition), o.Process, o.Offset(t.partition)),
			append(highest.Events(t.partition), o.Events(t.partition)...)...)
		return
	}
}

// missedRebalance is the exception for keptLostPartition.
const missedRebalance = "missed-rebalance"

// keptLostPartition reports whether a static member of a classic group has committed, in a current generation,
// a partition that it had lost to the member of highest. As in Kafka, such a member stays in the group when it
// misses a rebalance, and only a commit's generation is validated. franz-go then rejoins with its old partitions.
func (c *checker) keptLostPartition(t *track, highest, commit *history.CommitOp) bool {
	if !slices.Contains(c.promises.Static, t.group) || slices.Contains(c.promises.HandedOver, t.group) ||
		c.member(t.group, commit.Process) == c.member(t.group, highest.Process) || commit.Generation < highest.Generation {
		return false
	}
	for _, o := range slices.Backward(c.table.Owns) {
		if o.Group == t.group && o.Process == commit.Process && o.Partition == t.partition && o.Invoked < commit.Invoked {
			return o.Generation < highest.Generation
		}
	}
	return false
}

// checkLostCommits finds a fetched offset that is older than a commit accepted before the fetch, or
// that was never committed.
func (c *checker) checkLostCommits(t *track) {
	for _, fetch := range t.fetches {
		found := fetch.Offset(t.partition)
		if c.mayBeCommitted(t, fetch, found) {
			continue
		}
		last := t.lastBefore(fetch)
		if last == nil {
			continue
		}
		c.violate(verdict.LostCommit, c.log(t.partition), fmt.Sprintf("group %s: %s committed offset %d, but the committed offset is %d",
			t.group, last.Process, last.Offset(t.partition), found), append(last.Events(t.partition), fetch.Events(t.partition)...)...)
		return
	}
}

// mayBeCommitted reports whether an OffsetFetch may correctly return the given offset. That needs a
// commit of the offset that may have taken effect, and that no later commit had definitely
// overwritten before the fetch started.
func (c *checker) mayBeCommitted(t *track, fetch *history.CommitOp, offset int64) bool {
	overtaken := func(o *history.CommitOp) bool {
		return slices.ContainsFunc(t.commits, func(later *history.CommitOp) bool {
			return later.Outcome == history.OK && later.Done < fetch.Invoked && o.Outcome == history.OK && later.Invoked > o.Done
		})
	}
	for _, o := range t.commits {
		if o.Outcome != history.Fail && o.Invoked < fetch.Done && o.Offset(t.partition) == offset && !overtaken(o) {
			return true
		}
	}
	return offset < 0 && t.lastBefore(fetch) == nil
}

// lastBefore returns the last commit that was accepted before the fetch started.
func (t *track) lastBefore(fetch *history.CommitOp) (last *history.CommitOp) {
	for _, o := range t.commits {
		if o.Outcome == history.OK && o.Done < fetch.Invoked && (last == nil || o.Done > last.Done) {
			last = o
		}
	}
	return last
}

// checkUndelivered finds records before a group's final committed offset that no member ever
// received, which violates at-least-once delivery.
func (c *checker) checkUndelivered(t *track) {
	if len(t.fetches) == 0 {
		return
	}
	fetch := t.fetches[len(t.fetches)-1]
	committed := fetch.Offset(t.partition)
	members := map[string]bool{}
	for i := range c.table.Commits {
		members[c.table.Commits[i].Process] = members[c.table.Commits[i].Process] || c.table.Commits[i].Group == t.group
	}
	for i := range c.table.Owns {
		members[c.table.Owns[i].Process] = members[c.table.Owns[i].Process] || c.table.Owns[i].Group == t.group
	}
	got := map[int64]bool{}
	for i := range c.table.Reads {
		if step := &c.table.Reads[i]; !step.Assign && step.Partition == t.partition && members[step.Process] {
			for k := range step.Values {
				got[step.Offset+int64(k)] = true
			}
		}
	}
	l := c.log(t.partition)
	for i := range c.table.Sends {
		s := &c.table.Sends[i]
		p, _ := s.Place()
		if !s.Acknowledged() || s.Offset < 0 || p != t.partition || s.Offset >= committed || got[s.Offset] {
			continue
		}
		if name, ok := c.lossName(s); ok {
			c.report.Except(verdict.Undelivered, name)
			continue
		}
		if name, ok := c.vanished(l, s.Value, s.Offset, fetch.Done); ok {
			c.report.Except(verdict.Undelivered, name)
			continue
		}
		c.violate(verdict.Undelivered, l, fmt.Sprintf("group %s has committed offset %d, but none of its members received %q at offset %d",
			t.group, committed, c.table.Value(s.Value), s.Offset), append(s.Events(c.table), fetch.Events(t.partition)...)...)
		return
	}
}
