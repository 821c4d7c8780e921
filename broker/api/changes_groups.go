package api

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
	"odradek/broker/group"
	"odradek/broker/group/assign"
	"odradek/broker/metadata"
	"odradek/broker/protocol/changes"
	"odradek/broker/share/state"
)

// In the protocol, an offset reset is a commit like any other. It counts as a reset in these cases:
//
//   - It moves an offset back. Some tools join the group for that.
//   - It comes from outside a group that has had members, and replaces an offset that the connection
//     has not just committed itself, as a consumer that assigns its own partitions would have.
//   - It comes from outside the group, and from the console or a connection that has just described a
//     group. Tools do that to check that the group is empty, and consumers never do.
//   - It is a member's first commit of a partition, soon after its connection has found the group
//     empty. That is how KafkaJS's admin client resets offsets.
//
// Mirrors copy offsets continuously, which is not recorded.

// commitHint describes the recent requests of a connection.
type commitHint struct {
	described bool
	// firstMs and lastMs are the times of its current series of commits without membership.
	firstMs, lastMs int64
	// emptyGroup is the group that it has just described, if that had no members at emptyMs.
	emptyGroup string
	emptyMs    int64
}

// joinMsMax is how long a tool may take from describing a group to its commit as a member.
const joinMsMax = 30_000

// seriesPauseMs is the pause that ends a series of commits.
const seriesPauseMs = 5 * 60_000

// commitHintsMax is the number of connections in one generation of commitHints.
const commitHintsMax = 1 << 15

// commitHints holds the hints of the recently active connections.
type commitHints struct {
	mu           sync.Mutex
	newer, older map[uint64]commitHint
}

// store sets a connection's hint. s.mu is held.
func (s *commitHints) store(c call, hint commitHint) {
	if s.newer == nil || len(s.newer) == commitHintsMax {
		s.newer, s.older = map[uint64]commitHint{}, s.newer
	}
	s.newer[c.peer.ConnectionID] = hint
}

func (s *commitHints) noteDescription(c call) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.store(c, commitHint{described: true})
}

func (s *commitHints) noteEmptyGroup(c call, id string, nowMs int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.store(c, commitHint{described: true, emptyGroup: id, emptyMs: nowMs})
}

// of returns a connection's hint.
func (s *commitHints) of(c call) commitHint {
	s.mu.Lock()
	defer s.mu.Unlock()
	return cmp.Or(s.newer[c.peer.ConnectionID], s.older[c.peer.ConnectionID])
}

// noteCommit returns the hint that applies to a commit without membership.
func (s *commitHints) noteCommit(c call, nowMs int64) commitHint {
	s.mu.Lock()
	defer s.mu.Unlock()
	hint := cmp.Or(s.newer[c.peer.ConnectionID], s.older[c.peer.ConnectionID])
	if nowMs-hint.lastMs > seriesPauseMs {
		hint.firstMs = nowMs
	}
	s.store(c, commitHint{firstMs: hint.firstMs, lastMs: nowMs})
	return hint
}

// isReset applies the rules above to an accepted commit that has not been applied yet.
func (h *Handler) isReset(c call, m *group.Machine, req *kmsg.OffsetCommitRequest, now time.Time) bool {
	if c.peer.SoftwareName == changes.MirrorSoftware {
		return false
	}
	movesBack, oldestMs := m.CompareCommit(req)
	if req.Generation >= 0 || req.MemberID != "" {
		hint := h.commitHints.of(c)
		return movesBack || hint.emptyGroup == req.Group && oldestMs <= hint.emptyMs && now.UnixMilli()-hint.emptyMs <= joinMsMax
	}
	hint := h.commitHints.noteCommit(c, now.UnixMilli())
	return movesBack || m.HadMembers(req.Group) && oldestMs < hint.firstMs || hint.described || c.peer.SoftwareName == changes.ConsoleSoftware
}

// observer is a coord.Caller that sees a successful response before its caller does.
type observer struct {
	coord.Caller
	observe func(response any)
}

// Answer implements coord.Caller.
func (o observer) Answer(response any) {
	o.observe(response)
	o.Caller.Answer(response)
}

// recordOffsets returns e, the effects of a request about one group, changed so that its changes of
// offsets are recorded once they are committed.
func (h *Handler) recordOffsets(c call, m *group.Machine, id string, e coord.Effects) coord.Effects {
	var items []changes.Item
	m.EachOffsetChange(e.Records, func(topic string, index int32, old, next int64, text string) {
		item := h.offsetItem(topic, index, old, next)
		item.Metadata = text
		items = append(items, item)
	})
	return whenCommitted(e, func() { h.record(c, changes.Group, id, items) })
}

// whenCommitted makes e call f before its reply is sent, if it has records.
func whenCommitted(e coord.Effects, f func()) coord.Effects {
	if len(e.Records) > 0 {
		e.Replies[0].To = observer{e.Replies[0].To, func(any) { f() }}
	}
	return e
}

// offsetItem describes the change of an offset, which is negative if there is none.
func (h *Handler) offsetItem(topic string, index int32, old, next int64) changes.Item {
	item := changes.Item{Key: changes.PartitionKey(topic, index), TopicID: h.topicID(topic)}
	if old >= 0 {
		item.Old = changes.Text(old)
	}
	if next >= 0 {
		item.New = changes.Text(next)
	}
	return item
}

// shareOffsetItems describes the deletion of a share group's start offsets, before it happens. It
// omits those that can't be read.
func (h *Handler) shareOffsetItems(ctx context.Context, id string, topics map[metadata.UUID]group.ShareTopic) []changes.Item {
	img := h.Controller.Image()
	var keys []state.Key
	for _, topic := range slices.SortedFunc(maps.Keys(topics), assign.CompareTopics) {
		for _, index := range topics[topic].Partitions {
			if img.TopicByID(topic) != nil {
				keys = append(keys, state.Key{Group: id, Topic: topic, Partition: index})
			}
		}
	}
	items := make([]changes.Item, len(keys))
	eachShare(keys, func(i int, key state.Key) error {
		before, err := h.ShareStore.Summary(ctx, key)
		if err == nil {
			items[i] = h.offsetItem(img.TopicByID(key.Topic).Name, key.Partition, before.StartOffset, -1)
		}
		return err
	})
	return slices.DeleteFunc(items, func(item changes.Item) bool { return item.Old == nil })
}

// recordRemovals records the members that an operator has removed. Unlike a member that leaves,
// an operator names only the instance ID, or gives the reason of Kafka's admin client.
func (h *Handler) recordRemovals(c call, req *kmsg.LeaveGroupRequest, resp *kmsg.LeaveGroupResponse) {
	var items []changes.Item
	for i, result := range resp.Members {
		switch member := req.Members[i]; {
		case result.ErrorCode != 0:
		case member.MemberID == "":
			items = append(items, changes.Item{Key: "instance", Old: member.InstanceID})
		case member.Reason != nil && strings.Contains(*member.Reason, "admin"):
			items = append(items, changes.Item{Key: "member", Old: &member.MemberID})
		}
	}
	h.record(c, changes.Group, req.Group, items)
}
