package answers

import (
	"fmt"
	"slices"
	"uuid"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/sim/requests"
)

const offsetsTopic = "__consumer_offsets"

// commits checks the committed offsets of groups. A coordinator must return the last committed
// offset, even after it has reloaded its state, and even for partitions that are no longer written.
// Deleted offsets must stay deleted. A request without a response may or may not have taken effect,
// and may still do so.
//
// An offset that is committed in a transaction must be visible once the transaction's marker is in
// the offsets partition. A request for stable offsets must see it as soon as the commit is decided
// (KIP-447).
//
// The offsets of a deleted topic are absent, and deleting the group does not affect them. They return
// if the topic is restored. If it replaces another one, the coordinator may commit the log start offset
// for a group that has none.
//
// A former coordinator may not know that it has been replaced, and may return stale offsets. Its
// responses are not checked.
type commits struct {
	*Answers
	of        map[position][]*commit
	open      map[string][]*commit // commits of open transactions, by transactional ID
	forgotten map[string]bool      // groups that committed to a topic whose ID is unknown
	starts    []committedStart
	mayLose   bool
}

// position identifies a group's offset in a partition.
type position struct {
	group string
	partitionID
}

// commit is an offset that a client committed, or deletedOffset.
type commit struct {
	// byName is the position that its topic's name was taken to mean, or zero if the request had an ID.
	byName position
	// successor is another topic that it may have reached under that name, or zero.
	successor topicID
	offset    int64
	sent      int64
	// done is when the commit was known to have taken effect, because it was acknowledged or its
	// offset was returned. It is 0 until then.
	done int64
	// decided is when its transaction was committed, or 0.
	decided int64
}

// effectiveAt returns the time from which the commit is known to be visible, or 0 if there is none
// yet. If stable is set, it considers only requests for stable offsets, which see a transaction's
// commit earlier.
func (c *commit) effectiveAt(stable bool) int64 {
	if stable && c.done == 0 {
		return c.decided
	}
	return c.done
}

func newCommits(a *Answers) commits {
	_, expire := a.Plan.Cluster.Config["offsets.retention.minutes"]
	return commits{Answers: a, of: map[position][]*commit{}, open: map[string][]*commit{}, forgotten: map[string]bool{}, mayLose: expire || a.Plan.InternalMayBeLost()}
}

// deletedOffset is what a coordinator returns if there is no committed offset.
const deletedOffset = -1

func (c *commits) forget(group string) { c.forgotten[group] = true }

func (c *commits) begin(e *requests.Exchange, group, topic string, id topicID, index int32, offset int64) *commit {
	resolved, known := c.topic(topic, id)
	if !known {
		c.forget(group)
	}
	one := &commit{offset: offset, sent: e.Sent}
	key := position{group, partitionID{resolved, index}}
	if resolved != id {
		one.byName = key
		c.followName(one)
	}
	c.of[key] = append(c.of[key], one)
	return one
}

// followName records a commit by name as a possible commit to the topic that has the name now, if that
// is another one. The brokers report such a change before any Metadata response shows it.
func (c *commits) followName(one *commit) {
	reported, err := uuid.Parse(c.View.TopicID(c.names[one.byName.topic]))
	if at, current := one.byName, topicID(reported); err == nil && current != at.topic && current != one.successor {
		at.topic, one.successor = current, current
		c.of[at] = append(c.of[at], &commit{offset: one.offset, sent: one.sent})
	}
}

// requestedCommits holds the commits of one request. A response may list the partitions in another order.
type requestedCommits map[requestedPartition]*commit

// requestedPartition is a partition as a request and its response name it.
type requestedPartition struct {
	topic string
	id    topicID
	index int32
}

// keptCommit is the state kept for an OffsetCommit request.
type keptCommit struct {
	group string
	all   requestedCommits
}

func (c *commits) onCommitRequest(e *requests.Exchange, req *kmsg.OffsetCommitRequest) {
	kept := keptCommit{req.Group, requestedCommits{}}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			kept.all[requestedPartition{t.Topic, t.TopicID, p.Partition}] = c.begin(e, req.Group, t.Topic, t.TopicID, p.Partition, p.Offset)
		}
	}
	e.Kept = kept
}

// keptInTransaction is the state kept for a TxnOffsetCommit request.
type keptInTransaction struct {
	*kmsg.TxnOffsetCommitRequest
	all requestedCommits
}

// onTxnCommitRequest records offsets that take effect once their transaction is committed.
func (c *commits) onTxnCommitRequest(e *requests.Exchange, req *kmsg.TxnOffsetCommitRequest) {
	kept := keptInTransaction{req, requestedCommits{}}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			kept.all[requestedPartition{t.Topic, t.TopicID, p.Partition}] = c.begin(e, req.Group, t.Topic, t.TopicID, p.Partition, p.Offset)
		}
	}
	e.Kept = kept
}

func (c *commits) onTxnCommitPartitions(e *requests.Exchange, resp *kmsg.TxnOffsetCommitResponse) {
	kept := e.Kept.(keptInTransaction)
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if one := kept.all[requestedPartition{t.Topic, t.TopicID, p.Partition}]; one != nil && p.ErrorCode == 0 && c.confirm(e, one) {
				c.open[kept.TransactionalID] = append(c.open[kept.TransactionalID], one)
			}
		}
	}
}

// ended handles the successful end of a producer's transaction.
func (c *commits) ended(e *requests.Exchange, id string, committed bool) {
	for _, one := range c.open[id] {
		if committed && one.sent < e.Sent {
			one.decided = e.Answered
		}
	}
	delete(c.open, id)
}

func (c *commits) committed(e *requests.Exchange, resp *kmsg.OffsetCommitResponse) {
	kept := e.Kept.(keptCommit).all
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if one := kept[requestedPartition{t.Topic, t.TopicID, p.Partition}]; one != nil && p.ErrorCode == 0 && c.confirm(e, one) {
				one.done = e.Answered
			}
		}
	}
}

// confirm handles the acknowledgement of a commit. It reports whether the commit is known to have
// reached its topic, and not another one with the same name.
func (c *commits) confirm(e *requests.Exchange, one *commit) bool {
	if one.byName == (position{}) {
		return true
	}
	c.followName(one)
	return !c.mayLack(e, one.byName.partitionID)
}

func (c *commits) onDeleteRequest(e *requests.Exchange, req *kmsg.OffsetDeleteRequest) {
	kept := map[position]*commit{}
	for i := range req.Topics {
		t := &req.Topics[i]
		for j := range t.Partitions {
			index := t.Partitions[j].Partition
			kept[position{req.Group, partitionID{c.ids[t.Topic], index}}] = c.begin(e, req.Group, t.Topic, topicID{}, index, deletedOffset)
		}
	}
	e.Kept = keptDeletion{req.Group, kept}
}

// keptDeletion is the state kept for an OffsetDelete request.
type keptDeletion struct {
	group string
	all   map[position]*commit
}

func (c *commits) deleted(e *requests.Exchange, resp *kmsg.OffsetDeleteResponse) {
	kept := e.Kept.(keptDeletion)
	for i := range resp.Topics {
		t := &resp.Topics[i]
		for j := range t.Partitions {
			p := partitionID{c.ids[t.Topic], t.Partitions[j].Partition}
			if one := kept.all[position{kept.group, p}]; one != nil && resp.ErrorCode == 0 && t.Partitions[j].ErrorCode == 0 && c.confirm(e, one) {
				one.done = e.Answered
			}
		}
	}
}

// onDeleteGroupsRequest treats the deletion of a group as a deletion of each of its offsets.
func (c *commits) onDeleteGroupsRequest(e *requests.Exchange, req *kmsg.DeleteGroupsRequest) {
	kept := map[position]*commit{}
	for at := range c.of {
		if slices.Contains(req.Groups, at.group) {
			one := &commit{offset: deletedOffset, sent: e.Sent}
			c.of[at] = append(c.of[at], one)
			kept[at] = one
		}
	}
	e.Kept = kept
}

func (c *commits) onDeleteGroupsResponse(e *requests.Exchange, resp *kmsg.DeleteGroupsResponse) {
	for i := range resp.Groups {
		if g := &resp.Groups[i]; g.ErrorCode == 0 {
			for at, one := range e.Kept.(map[position]*commit) {
				if at.group == g.Group && !c.mayLack(e, at.partitionID) {
					one.done = e.Answered
				}
			}
		}
	}
}

func (c *commits) onOffsetFetchResponse(e *requests.Exchange, resp *kmsg.OffsetFetchResponse) {
	for i := range resp.Groups {
		g := &resp.Groups[i]
		if g.ErrorCode != 0 || c.mayLose || c.forgotten[g.Group] || !c.coordinates(e.Server.Host, offsetsTopic, g.Group, e.Sent) {
			continue
		}
		for j := range g.Topics {
			t := &g.Topics[j]
			id, known := c.topic(t.Topic, t.TopicID)
			for k := range t.Partitions {
				part := &t.Partitions[k]
				if !known || part.ErrorCode != 0 {
					continue
				}
				at := position{g.Group, partitionID{id, part.Partition}}
				stable := e.Kept.(*kmsg.OffsetFetchRequest).RequireStable
				if stable {
					c.unstable.checkStableOffset(e, at, part.Offset)
				}
				c.compare(e, at, part.Offset, stable)
			}
		}
	}
}

// compare checks an offset that OffsetFetch returned. Some client must have committed that offset,
// and the commit must not be known to have been overwritten before the request was sent.
func (c *commits) compare(e *requests.Exchange, at position, offset int64, stable bool) {
	if offset == deletedOffset && c.mayLack(e, at.partitionID) {
		return // Nor does it show that a deletion of the offset has taken effect.
	}
	var last *commit // the latest commit that is known to have taken effect
	for _, one := range c.of[at] {
		if made := one.effectiveAt(stable); made > 0 && made < e.Sent && (last == nil || one.sent > last.sent) {
			last = one
		}
	}
	candidates := func(offset int64) []*commit {
		return slices.DeleteFunc(slices.Clone(c.of[at]), func(one *commit) bool {
			return one.offset != offset || last != nil && one.done > 0 && one.done < last.sent
		})
	}
	possible := candidates(offset)
	if offset != deletedOffset {
		c.expiry.offsetFound(e, at)
	}
	switch {
	case len(possible) == 0 && last == nil:
		return
	case len(possible) == 0 && offset >= 0 && len(candidates(deletedOffset)) > 0 && c.View.WasDeleted(uuid.UUID(at.topic).String()):
		c.starts = append(c.starts, committedStart{at, offset, e.Answered})
		c.of[at] = append(c.of[at], &commit{offset: offset, sent: e.Sent, done: e.Answered})
		return
	case len(possible) == 0 && offset == deletedOffset && c.Plan.Cluster.OffsetsRetention() > 0:
		c.expiry.offsetVanished(e, at, last)
		c.of[at] = append(c.of[at], &commit{offset: deletedOffset, sent: e.Sent, done: e.Answered}) // It must not return.
		return
	case len(possible) == 0:
		was := fmt.Sprint(offset)
		if offset < 0 {
			was = "nothing"
		}
		c.violate("committed-went-back", e.Answered, "%s responded to %s that group %s had committed %s in %s, but the last commit was %d at %v (%d means deleted)",
			e.Server.Host, e.Client.Host, at.group, was, c.String(at.partitionID), last.offset, sinceStart(last.effectiveAt(stable)), deletedOffset)
		return
	}
	// The response shows that a commit of this offset has taken effect. If none is marked as done
	// yet, mark the first one.
	if !slices.ContainsFunc(possible, func(one *commit) bool { return one.done > 0 }) {
		possible[0].done = e.Answered
	}
}

// A committedStart is an offset that no client has committed, and so must be the log start offset of
// a restored partition.
type committedStart struct {
	position
	offset, seen int64
}

// checkStarts checks that no committedStart skips records. Only a later fetch shows the log start
// offset, so it runs at the end.
func (c *commits) checkStarts() {
	for _, s := range c.starts {
		if start := c.offsets.logStart(s.partitionID); c.offsets.fetchedAt[s.partitionID] > s.seen && start < s.offset {
			c.violate("committed-went-back", s.seen, "group %s had offset %d in the restored partition %s, but no client committed it, and the log starts at %d",
				s.group, s.offset, c.String(s.partitionID), start)
		}
	}
}
