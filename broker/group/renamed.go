package group

import (
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
	"odradek/broker/group/assign"
	"odradek/broker/metadata"
	"odradek/broker/protocol/kept"
)

// When a restored topic takes its name from a newer one, the offsets under that name are the newer
// topic's. They become copies, as if it had been deleted, and settleKept then commits the copies of
// both topics. The members that read the name are removed. Otherwise they would apply their
// positions in the newer topic to the restored one, and skip or repeat its records.

// rename is the machine's progress with a renamed topic.
type rename struct {
	topic kept.Topic
	// beforeLoad is set if an earlier coordinator may have handled it. Commit times then show that.
	beforeLoad bool
	done       bool
}

// noteRenames updates m.renames, and schedules vacateNames for new ones.
func (m *Machine) noteRenames(img *metadata.Image, now time.Time, loading bool) {
	if img == m.renamesOf {
		return
	}
	current := map[metadata.UUID]*rename{}
	for t := range kept.All(img) {
		if !t.IsRenamed() {
			continue
		}
		current[t.ID] = m.renames[t.ID]
		if r := current[t.ID]; r == nil || r.topic.DeletedMs() != t.DeletedMs() {
			current[t.ID], m.keptDue = &rename{topic: t, beforeLoad: loading}, now
		}
	}
	m.renames, m.renamesOf = current, img
}

// vacateNames handles the first rename that needs any change. The next one must see the result.
func (m *Machine) vacateNames(img *metadata.Image, now time.Time) (all []coord.Effects) {
	m.noteRenames(img, now, false)
	for _, id := range slices.SortedFunc(maps.Keys(m.renames), assign.CompareTopics) {
		r := m.renames[id]
		if r.done {
			continue
		}
		r.done = true
		successor := img.Topic(r.topic.Name())
		if successor == nil {
			continue // KeepOffsets handles it as a deletion
		}
		retry := func(err *kerr.Error, now time.Time) coord.Effects {
			r.done = false
			return m.retryKept(err, now)
		}
		hasCopies := map[string]bool{}
		for at := range m.kept[successor.ID] {
			hasCopies[at.group] = true
		}
		for _, group := range m.ids() {
			g := m.groups[group]
			records := m.vacateOffsets(img, g, r, kept.Find(img, successor.ID))
			if len(records) > 0 {
				all = append(all, coord.Effects{Records: records, Refused: retry})
			}
			if len(records) == 0 && r.beforeLoad {
				continue
			}
			if (len(records) > 0 || hasCopies[group]) && m.HadMembers(group) {
				m.rejoining = append(m.rejoining, groupTopic{group, successor.ID})
			}
			if g.consumes(img, successor.Name) {
				all = append(all, m.removeAllMembers(g, "topic "+successor.Name+" was replaced", now))
			}
		}
		if len(all) > 0 {
			break
		}
	}
	return all
}

// vacateOffsets returns the records that turn a group's offsets under a former name into copies.
func (m *Machine) vacateOffsets(img *metadata.Image, g *group, r *rename, successor kept.Topic) (records []coord.Record) {
	name, renamedMs := r.topic.Name(), r.topic.DeletedMs()
	for _, index := range slices.Sorted(maps.Keys(g.offsets[name])) {
		o, owner := g.offsets[name][index], r.topic.ID
		waiting, waits := m.kept[successor.ID][groupPartition{g.id, metadata.FormatID(successor.ID), index}]
		if r.beforeLoad && o.topicID != owner && o.committedMs > renamedMs && (!waits || successor.RestoredMs() != renamedMs) {
			continue
		}
		if successor.Name() == name && o.topicID != owner && o.precedesDeletion(img, successor) && (!waits || o.order < waiting.order) {
			owner = successor.ID // no coordinator has seen the name without a topic
		}
		records = append(records, keptRecord(offsetRecord(g.id, metadata.FormatID(owner), index, o)), offsetTombstone(g.id, name, index))
	}
	return records
}

// removeRestoredMembers handles a classic group that has returned with the offsets topic. Its stored
// members may have left or rejoined since, and a rebalance would wait for their sessions to expire.
// The commits since the deletion are gone, including the first ones of quiet partitions.
func (m *Machine) removeRestoredMembers(img *metadata.Image, g *group, now time.Time) []coord.Effects {
	offsetsTopic := img.Topic(metadata.GroupTopic)
	if offsetsTopic == nil || len(g.members) == 0 {
		return nil
	}
	if restored := kept.Find(img, offsetsTopic.ID); !restored.IsRestored() || g.stateSinceMs >= restored.RestoredMs() {
		return nil
	}
	for _, name := range sortedKeys(g.offsets) {
		if topic := img.Topic(name); topic != nil && g.consumes(img, name) {
			m.rejoining, m.keptDue = append(m.rejoining, groupTopic{g.id, topic.ID}), now
		}
	}
	return []coord.Effects{m.removeAllMembers(g, "the offsets topic was restored", now)}
}

// consumes reports whether a member of a classic or consumer group may have a position in a topic.
func (g *group) consumes(img *metadata.Image, topic string) bool {
	if g.consumer != nil {
		return g.consumer.subscribes(topic)
	}
	return len(g.members) > 0 && (g.subscribed[topic] || len(g.assigned(img)[topic]) > 0)
}

// removeAllMembers makes the members join again, after which they fetch the committed offsets.
func (m *Machine) removeAllMembers(g *group, reason string, now time.Time) coord.Effects {
	var ids []string
	if g.consumer != nil {
		ids = sortedKeys(g.consumer.members)
	}
	for _, each := range g.members {
		ids = append(ids, each.id)
	}
	req := &kmsg.LeaveGroupRequest{Group: g.id}
	for _, id := range ids {
		req.Members = append(req.Members, kmsg.LeaveGroupRequestMember{MemberID: id, Reason: &reason})
	}
	return m.Leave(noCaller{}, req, now)
}

// noCaller discards the response to a request that the coordinator has made itself.
type noCaller struct{}

func (noCaller) Answer(any)         {}
func (noCaller) Refuse(*kerr.Error) {}
