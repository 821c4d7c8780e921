package group

import (
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/group/assign"
)

func (s *shareGroup) checkMembers() error {
	for id, each := range s.members {
		if each.id != id || each.epoch > s.assignmentEpoch || each.previous > each.epoch || each.epoch == s.assignmentEpoch && !each.assigned.Equal(s.target[id]) {
			return fmt.Errorf("member %+v is invalid with target %v at assignment epoch %d", *each, s.target[id], s.assignmentEpoch)
		}
	}
	return checkTargets(s.epoch, s.assignmentEpoch, s.target, s.members)
}

func (s *shareGroup) checkIndexes() error {
	topics := counts[string]{}
	for _, each := range s.members {
		for _, topic := range each.topics {
			topics[topic]++
		}
	}
	if !maps.Equal(topics, s.topics) {
		return fmt.Errorf("members subscribe to %v, but the group counts %v", topics, s.topics)
	}
	return nil
}

// check checks the result of a heartbeat before its records are written. It returns a postcondition
// that checks the group after the records are applied, or nil.
func (b *shareBeat) check(req *kmsg.ShareGroupHeartbeatRequest, before *shareMember, resp *kmsg.ShareGroupHeartbeatResponse) func() error {
	m, after := b.m, b.member
	m.checkAdmission(b.g, len(b.s.members), b.size, m.cfg.Share.SizeMax)
	if !m.audits(b.g.id) {
		return nil
	}
	m.require("group/topics-current", b.g, b.checkNotified())
	resubscribed := !slices.Equal(before.topics, after.topics)
	if req.MemberEpoch != epochJoin && req.MemberEpoch != before.epoch && req.MemberEpoch != before.previous ||
		req.SubscribedTopicNames != nil && !slices.Equal(after.topics, sortedTopics(req.SubscribedTopicNames)) ||
		b.epoch != b.s.epoch+1 && (b.epoch != b.s.epoch || resubscribed) ||
		after.epoch != b.assignmentEpoch || after.epoch != before.epoch && after.previous != before.epoch {
		m.violate("group/heartbeat-applied", "%+v changed member %+v to %+v, and the group epoch from %d to %d", req, *before, *after, b.s.epoch, b.epoch)
	}
	m.require("group/heartbeat-applied", b.g, m.checkSessionExtended(b.g, after.id, b.now.Add(m.cfg.Share.Times(b.g.id).SessionTimeout), b.img))
	known := before.assigned
	if resp.Assignment != nil || req.MemberEpoch != before.epoch {
		known = assign.Partitions{}
	}
	if resp.Assignment != nil {
		for _, topic := range resp.Assignment.TopicPartitions {
			known[topic.TopicID] = topic.Partitions
		}
	}
	if resp.MemberEpoch != after.epoch || !known.Equal(after.assigned) {
		m.violate("group/heartbeat-response", "member %+v of group %q was told epoch %d and partitions %v", *after, b.g.id, resp.MemberEpoch, known)
	}
	if len(b.records) == 0 && after == before {
		return nil
	}
	assigned := b.assignmentEpoch != b.s.assignmentEpoch
	return m.postcondition(func() {
		s := m.shareOf(b.g.id)
		if s == nil {
			s = newShareGroup()
		}
		got := []any{s.epoch, s.assignmentEpoch, len(s.members), s.members[after.id], s.target[after.id]}
		if want := []any{b.epoch, b.assignmentEpoch, b.size, after, b.target}; !equivalent(got, want) {
			m.violate("group/records-replayed", "group %q is %+v with member %+v, want %+v with %+v", b.g.id, got, s.members[after.id], want, after)
		}
		if assigned {
			m.require("group/assignment", b.g, s.checkAssignment(b.img))
		}
	})
}
