package api

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
	"odradek/broker/group"
	"odradek/broker/group/assign"
	"odradek/broker/metadata"
	"odradek/broker/share/state"
	"odradek/internal/protocol/changes"
)

// In the protocol, an offset reset is the same as a commit by a consumer that assigns its own
// partitions. A commit without membership counts as a reset in these cases:
//
//   - The client ID contains "admin", as that of Kafka's admin client does by default.
//   - The client is the console.
//   - Since its last such commit, the connection has described a group. Tools do that to check that
//     the group is empty, and consumers never do.
//   - It is the connection's first such commit, and it moves an offset back or the group has had
//     members.
//
// Mirrors copy offsets continuously, which is not recorded.

// commitHint is the last of the relevant requests on a connection.
type commitHint int8

const (
	noHint commitHint = iota
	describedGroup
	committedOffsets
)

// commitHintsMax is the number of connections in one generation of commitHints.
const commitHintsMax = 1 << 15

// commitHints holds the hints of the recently active connections.
type commitHints struct {
	mu           sync.Mutex
	newer, older map[uint64]commitHint
}

func (s *commitHints) swap(c call, next commitHint) commitHint {
	s.mu.Lock()
	defer s.mu.Unlock()
	id := c.peer.ConnectionID
	last := cmp.Or(s.newer[id], s.older[id])
	if s.newer == nil || len(s.newer) == commitHintsMax {
		s.newer, s.older = map[uint64]commitHint{}, s.newer
	}
	s.newer[id] = next
	return last
}

// isReset applies the rules above to a commit with the effects e.
func (h *Handler) isReset(c call, m *group.Machine, req *kmsg.OffsetCommitRequest, e coord.Effects) bool {
	if req.Generation >= 0 || req.MemberID != "" || len(e.Records) == 0 || c.peer.SoftwareName == changes.MirrorSoftware {
		return false
	}
	switch hint := h.commitHints.swap(c, committedOffsets); {
	case hint == describedGroup, c.peer.SoftwareName == changes.ConsoleSoftware,
		strings.Contains(c.ClientID, "admin") && !strings.HasPrefix(c.ClientID, "consumer-"):
		return true
	case hint == committedOffsets:
		return false
	}
	movesBack := false
	m.EachOffsetChange(e.Records, func(_ string, _ int32, old, next int64, _ string) { movesBack = movesBack || next < old })
	return movesBack || m.HadMembers(req.Group)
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
