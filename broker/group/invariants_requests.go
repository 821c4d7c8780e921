package group

import (
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
)

// This file checks that a rejection has the cause that its error code states, and the postconditions
// of requests that remove members, groups or offsets. All of it needs invariant.Expensive.

// heartbeatRequest holds what the heartbeats of consumer, share and streams groups have in common.
type heartbeatRequest struct {
	kind, group, member string
	instance, rack      *string
	epoch               int32
	// complete is set if the fields that are specific to the group type are certainly valid.
	complete bool
	sizeMax  int
}

func (m *Machine) checkConsumerResult(req *kmsg.ConsumerGroupHeartbeatRequest, e *coord.Effects) {
	subscribes := req.SubscribedTopicNames != nil || req.SubscribedTopicRegex != nil && req.Version >= 1
	complete := req.MemberEpoch != epochJoin || subscribes && req.RebalanceTimeoutMillis != -1 && req.Topics != nil && len(req.Topics) == 0
	m.checkResult(heartbeatRequest{TypeConsumer, req.Group, req.MemberID, req.InstanceID, req.RackID, req.MemberEpoch, complete, m.cfg.Consumer.SizeMax}, e)
}

func (m *Machine) checkShareResult(req *kmsg.ShareGroupHeartbeatRequest, e *coord.Effects) {
	complete := req.MemberEpoch != epochJoin || len(req.SubscribedTopicNames) > 0
	m.checkResult(heartbeatRequest{TypeShare, req.GroupID, req.MemberID, nil, req.RackID, req.MemberEpoch, complete, m.cfg.Share.SizeMax}, e)
}

func (m *Machine) checkStreamsResult(req *kmsg.StreamsGroupHeartbeatRequest, e *coord.Effects) {
	noTasks := len(req.ActiveTasks)+len(req.StandbyTasks)+len(req.WarmupTasks) == 0 &&
		(req.ActiveTasks == nil) == (req.StandbyTasks == nil) && (req.ActiveTasks == nil) == (req.WarmupTasks == nil)
	complete := req.MemberEpoch != epochJoin && req.Topology == nil && noTasks
	m.checkResult(heartbeatRequest{TypeStreams, req.Group, req.MemberID, req.InstanceID, req.RackID, req.MemberEpoch, complete, m.cfg.Streams.SizeMax}, e)
}

// epochs returns the epoch of a heartbeat group, and those of its members by ID.
func (g *group) epochs() (epoch int32, members map[string]int32) {
	members = map[string]int32{}
	for _, id := range g.memberIDs() {
		switch {
		case g.consumer != nil:
			epoch, members[id] = g.consumer.epoch, g.consumer.members[id].epoch
		case g.share != nil:
			epoch, members[id] = g.share.epoch, g.share.members[id].epoch
		case g.streams != nil:
			epoch, members[id] = g.streams.epoch, g.streams.members[id].epoch
		}
	}
	return epoch, members
}

// rejectionIn returns the error code with which e rejects a heartbeat, or 0.
func rejectionIn(e *coord.Effects) int16 {
	for _, reply := range e.Prompt {
		switch r := reply.Response.(type) {
		case *kmsg.ConsumerGroupHeartbeatResponse:
			return r.ErrorCode
		case *kmsg.ShareGroupHeartbeatResponse:
			return r.ErrorCode
		case StreamsAnswer:
			return r.ErrorCode
		}
	}
	return 0
}

// checkResult checks a rejected heartbeat, or adds the postcondition of a member that leaves to e.
// Neither has changed the group's members yet, unless the group is downgraded.
func (m *Machine) checkResult(r heartbeatRequest, e *coord.Effects) {
	if !m.audits(r.group) {
		return
	}
	code, g := rejectionIn(e), m.groups[r.group]
	if code == 0 {
		if r.epoch < epochJoin && g != nil {
			e.Postcondition = m.expectLeft(g, r)
		}
		return
	}
	var kind string
	var members map[string]int32
	if g != nil {
		if kind, _, _ = g.listing(); kind == r.kind {
			_, members = g.epochs()
		}
	}
	epoch, isMember := members[r.member]
	isBlank := func(s *string) bool { return s != nil && strings.TrimSpace(*s) == "" }
	wellFormed := r.complete && !slices.ContainsFunc([]*string{&r.group, &r.member, r.instance, r.rack}, isBlank) &&
		(r.epoch >= epochLeave || r.epoch == epochLeaveStatic && r.instance != nil)
	switch {
	case code == kerr.InvalidRequest.Code && wellFormed,
		code == kerr.GroupIDNotFound.Code && (kind == r.kind || g == nil && r.epoch == epochJoin),
		code == kerr.UnknownMemberID.Code && (r.epoch == epochJoin || isMember && r.instance == nil),
		code == kerr.FencedMemberEpoch.Code && (r.epoch <= epochJoin || r.epoch == epoch),
		code == kerr.GroupMaxSizeReached.Code && (isMember || kind == r.kind && len(members) < r.sizeMax):
		m.violate("group/rejection", "%+v gets error code %d from a %s group with the members %v", r, code, kind, members)
	}
}

// expectLeft returns the postcondition of an accepted heartbeat with which a member leaves.
func (m *Machine) expectLeft(g *group, r heartbeatRequest) func() error {
	epoch, want := g.epochs()
	if r.epoch == epochLeaveStatic {
		want[r.member] = epochLeaveStatic
	} else {
		delete(want, r.member)
		epoch++
	}
	return m.postcondition(func() {
		gotEpoch, got := g.epochs()
		if !maps.Equal(got, want) || len(got) > 0 && gotEpoch != epoch || slices.Contains(g.memberIDs(), r.member) != (r.epoch == epochLeaveStatic) {
			m.violate("group/member-left", "after %+v, the group has epoch %d and the members %v, want %d and %v", r, gotEpoch, got, epoch, want)
		}
	})
}

// expectRemoved returns the postcondition of a LeaveGroup request that is about to be handled: it
// must remove the members that it identifies and no others, and start a rebalance.
func (m *Machine) expectRemoved(req *kmsg.LeaveGroupRequest) func() error {
	g := m.groups[req.Group]
	if g == nil || req.Group == "" || !m.audits(g.id) || g.share != nil || g.streams != nil {
		return nil
	}
	before, generation, static := g.memberIDs(), g.generation, g.static
	if g.consumer != nil {
		static = g.consumer.static
	}
	var leaving []string
	for _, each := range req.Members {
		id := each.MemberID
		if each.InstanceID != nil {
			if id = static[*each.InstanceID]; each.MemberID != "" && each.MemberID != id {
				continue
			}
		}
		if slices.Contains(before, id) {
			leaving = append(leaving, id)
		}
	}
	return m.postcondition(func() {
		// A join phase that completes also removes the members that have not joined.
		classic := !g.isHeartbeatGroup()
		for _, id := range before {
			remains, left := slices.Contains(g.memberIDs(), id), slices.Contains(leaving, id)
			if remains && left || !remains && !left && (!classic || g.generation == generation) ||
				left && classic && g.generation == generation && g.state != PreparingRebalance {
				m.violate("group/member-left", "after %v of %v left, group %q is %s with the members %v", leaving, before, g.id, g.state, g.memberIDs())
			}
		}
	})
}

// expectDeleted returns the postcondition of DeleteGroups, whose result for the group is code.
func (m *Machine) expectDeleted(id string, code int16) func() error {
	g := m.groups[id]
	if g == nil || !m.audits(id) {
		return nil
	}
	members, idle := g.memberIDs(), (g.isHeartbeatGroup() || g.state == Empty) && m.checkRestored(id) == nil
	return m.postcondition(func() {
		left := m.groups[id]
		if (code == 0) != (len(members) == 0 && idle) || code == 0 && left != nil && (len(left.offsets) > 0 || left.persisted || left.isHeartbeatGroup()) {
			m.violate("group/deletion", "the deletion of group %q with the members %v gets error code %d, and leaves %+v", id, members, code, left)
		}
	})
}

// expectOffsetsDeleted returns a postcondition that checks that exactly those offsets are deleted
// for which deletes returns true.
func (m *Machine) expectOffsetsDeleted(deletes func(groupPartition) bool) func() error {
	if m.audit == nil {
		return nil
	}
	stored := func() map[groupPartition]bool {
		all := map[groupPartition]bool{}
		m.EachCommitted(func(group, topic string, index int32, _ int64) { all[groupPartition{group, topic, index}] = true })
		return all
	}
	doomed := stored()
	maps.DeleteFunc(doomed, func(at groupPartition, _ bool) bool { return !deletes(at) })
	kept := len(stored()) - len(doomed)
	return m.postcondition(func() {
		left := stored()
		if len(left) != kept || slices.ContainsFunc(slices.Collect(maps.Keys(doomed)), func(at groupPartition) bool { return left[at] }) {
			m.violate("group/deletion", "the offsets %v remain, want %d without %v", left, kept, doomed)
		}
	})
}

// expectAsReported returns the postcondition of OffsetDelete: exactly the offsets that its response
// reports as deleted are gone.
func (m *Machine) expectAsReported(group string, resp *kmsg.OffsetDeleteResponse) func() error {
	return m.expectOffsetsDeleted(func(at groupPartition) bool {
		return at.group == group && slices.ContainsFunc(resp.Topics, func(t kmsg.OffsetDeleteResponseTopic) bool {
			return t.Topic == at.topic && slices.ContainsFunc(t.Partitions, func(p kmsg.OffsetDeleteResponseTopicPartition) bool {
				return p.Partition == at.partition && p.ErrorCode == 0
			})
		})
	})
}
