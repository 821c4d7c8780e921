package group

import (
	"bytes"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
	"odradek/broker/group/assign"
	"odradek/broker/metadata"
)

// This file serves members that use the classic protocol in a consumer group (KIP-848). Such a
// member sees its epoch as its generation, and each reconciliation step as a rebalance that
// involves no other member. It reports the partitions that it owns with JoinGroup, and gets its
// assignment with SyncGroup. Heartbeat responses tell it when to rejoin. The group has no leader.

// joinConsumer handles JoinGroup for a non-empty consumer group. As in Kafka, a rejection does not
// repeat the member ID.
func (m *Machine) joinConsumer(g *group, r *joinRequest) coord.Effects {
	c, protocols := g.consumer, r.offered()
	switch s, err := readSubscription(protocols); {
	case c.members[r.MemberID] == nil && !m.cfg.Consumer.Upgrade && !m.cfg.Consumer.Downgrade:
		return r.reject("", kerr.InconsistentGroupProtocol)
	case c.members[r.MemberID] == nil && len(c.members) >= m.cfg.Consumer.SizeMax:
		return r.reject("", kerr.GroupMaxSizeReached)
	case r.ProtocolType != consumerProtocol || !c.supportsAny(protocols):
		return r.reject("", kerr.InconsistentGroupProtocol)
	case r.MemberID == "" && r.InstanceID == nil && r.Version >= versionMemberIDRequired:
		return r.reject(m.cfg.NewID(), kerr.MemberIDRequired)
	case err != nil:
		return r.reject("", kerr.InconsistentGroupProtocol)
	case r.MemberID != "" && c.members[r.MemberID] == nil && len(s.OwnedPartitions) > 0:
		// The group has removed this member, but the member has not noticed and still claims
		// partitions that may now belong to others. An unknown member ID is accepted only from a
		// member that claims no partitions.
		return r.reject("", kerr.UnknownMemberID)
	default:
		return m.joinClassicMember(g, r, &classicMetadata{duration(r.SessionTimeoutMillis), protocols}, &s)
	}
}

// joinClassicMember translates a JoinGroup request into the equivalent consumer heartbeat, and
// processes it with the three steps described at ConsumerHeartbeat.
func (m *Machine) joinClassicMember(g *group, r *joinRequest, classic *classicMetadata, s *kmsg.ConsumerMemberMetadata) coord.Effects {
	req, noRegex := kmsg.NewPtrConsumerGroupHeartbeatRequest(), ""
	req.Group, req.MemberID, req.InstanceID, req.RackID = r.Group, r.MemberID, r.InstanceID, s.Rack
	req.RebalanceTimeoutMillis, req.SubscribedTopicNames, req.SubscribedTopicRegex = r.RebalanceTimeoutMillis, s.Topics, &noRegex
	if r.Version < 1 || r.RebalanceTimeoutMillis < 0 {
		req.RebalanceTimeoutMillis = r.SessionTimeoutMillis
	}
	if req.SubscribedTopicNames == nil {
		req.SubscribedTopicNames = []string{}
	}
	owned := m.owned(s)
	req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	for _, id := range assign.Topics(owned) {
		req.Topics = append(req.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: id, Partitions: owned[id]})
	}
	b, err := m.newBeat(r.client, req, r.now)
	if err == nil {
		b.classic = classic
		err = b.findOrAddMember()
	}
	if err != nil {
		return r.reject("", err.code)
	}
	resp, kind := kmsg.NewPtrJoinGroupResponse(), consumerProtocol
	resp.MemberID, resp.ProtocolType, resp.Members = b.id, &kind, []kmsg.JoinGroupResponseMember{}
	e := coord.Effects{Replies: []coord.Reply{{To: r.to, Response: resp}}}
	e.Refused = func(err *kerr.Error, now time.Time) coord.Effects {
		undone := m.undo(g, nil, nil)(err, now)
		undone.Add(r.reject("", err))
		return undone
	}
	b.subscribe()
	if b.replaced != nil && m.maybeDowngrade(g, &e, r.now, []string{b.replaced.id}, b.member) {
		resp.Generation, resp.Protocol = g.generation, g.protocol
		return m.reschedule(g, e, r.now)
	}
	b.updateTarget()
	b.reconcile()
	b.schedule()
	resp.Generation, resp.Protocol = b.member.epoch, &classic.protocols[0].name
	e.Records, e.Postcondition = b.records, b.check()
	return m.reschedule(g, e, r.now)
}

// offered returns a copy of the request's protocols that the group can retain.
func (r *joinRequest) offered() []protocol {
	offered := make([]protocol, len(r.Protocols))
	for i, p := range r.Protocols {
		offered[i] = protocol{p.Name, bytes.Clone(p.Metadata)} // the connection owns the request buffer
	}
	return offered
}

// supportsAny reports whether all classic members support one of the offered protocols. They need a
// common protocol in case the group is downgraded.
func (c *consumerGroup) supportsAny(offered []protocol) bool {
	return slices.ContainsFunc(offered, func(p protocol) bool {
		for _, each := range c.members {
			if each.classic != nil && !each.classic.supports(p.name) {
				return false
			}
		}
		return true
	})
}

func (c *classicMetadata) supports(name string) bool {
	return slices.ContainsFunc(c.protocols, func(p protocol) bool { return p.name == name })
}

// equal reports whether c and other are equal or both nil.
func (c *classicMetadata) equal(other *classicMetadata) bool {
	if c == nil || other == nil {
		return c == other
	}
	return c.sessionTimeout == other.sessionTimeout && slices.EqualFunc(c.protocols, other.protocols, func(p, q protocol) bool {
		return p.name == q.name && bytes.Equal(p.metadata, q.metadata)
	})
}

// classicMember looks up a member that uses the classic protocol.
func (c *consumerGroup) classicMember(id string, instance *string) (*consumerMember, *kerr.Error) {
	if instance != nil {
		switch known, ok := c.static[*instance]; {
		case !ok:
			return nil, kerr.UnknownMemberID
		case known != id:
			return nil, kerr.FencedInstanceID
		}
	}
	if each := c.members[id]; each != nil && each.classic != nil {
		return each, nil
	}
	return nil, kerr.UnknownMemberID
}

// syncConsumer handles SyncGroup for a consumer group. It returns the member's current assignment.
func (m *Machine) syncConsumer(to coord.Caller, g *group, req *kmsg.SyncGroupRequest, now time.Time) coord.Effects {
	c := g.consumer
	each, err := c.classicMember(req.MemberID, req.InstanceID)
	switch {
	case err != nil:
	case req.Generation != each.epoch:
		err = kerr.IllegalGeneration
	case req.ProtocolType != nil && *req.ProtocolType != consumerProtocol, req.Protocol != nil && *req.Protocol != each.classic.protocols[0].name:
		err = kerr.InconsistentGroupProtocol
	case c.assignmentEpoch > each.epoch && each.state != memberUnrevoked:
		m.startRejoinTimeout(g, each, now)
		err = kerr.RebalanceInProgress
	}
	if err != nil {
		return m.reschedule(g, coord.Effects{Prompt: []coord.Reply{{To: to, Response: syncError(err)}}}, now)
	}
	g.endRevocation(each.id)
	g.extendSession(each.id, now.Add(each.classic.sessionTimeout))
	resp, kind := kmsg.NewPtrSyncGroupResponse(), consumerProtocol
	resp.ProtocolType, resp.Protocol, resp.MemberAssignment = &kind, &each.classic.protocols[0].name, m.classicAssignment(each, each.assigned)
	return m.reschedule(g, coord.Effects{Replies: []coord.Reply{{To: to, Response: resp}}}, now)
}

// heartbeatConsumer handles Heartbeat for a consumer group. A classic member must rejoin to move to
// a new epoch, to confirm a revocation, and to receive partitions that others have released.
func (m *Machine) heartbeatConsumer(g *group, req *kmsg.HeartbeatRequest, now time.Time) *kerr.Error {
	c := g.consumer
	each, err := c.classicMember(req.MemberID, req.InstanceID)
	switch {
	case err != nil:
		return err
	case req.Generation != each.epoch:
		return kerr.IllegalGeneration
	}
	g.extendSession(each.id, now.Add(each.classic.sessionTimeout))
	if each.epoch < c.epoch || each.state == memberUnrevoked || each.state == memberUnreleased && !c.awaitsRelease(each, m.cfg.Image()) {
		m.startRejoinTimeout(g, each, now)
		m.reschedule(g, coord.Effects{}, now)
		return kerr.RebalanceInProgress
	}
	return nil
}

// startRejoinTimeout sets a deadline, one rebalance timeout from now, by which a classic member
// must rejoin. An existing deadline is kept.
func (m *Machine) startRejoinTimeout(g *group, each *consumerMember, now time.Time) {
	if _, pending := g.revocations[each.id]; !pending {
		g.startRevocation(each.base(), now)
	}
}

// awaitsRelease reports whether other members still own part of a member's target assignment.
func (c *consumerGroup) awaitsRelease(each *consumerMember, img *metadata.Image) bool {
	subscribed := each.subscribedTo(img, c.regexes[each.regex])
	_, missing := goal{subscribed: subscribed}.filter(c.target[each.id]).Split(each.assigned)
	return anyOf(missing, func(p partition) bool {
		owner, taken := c.owners[p]
		return taken && owner != each.id
	})
}

func anyOf(all assign.Partitions, is func(partition) bool) bool {
	for topic, list := range all {
		if slices.ContainsFunc(list, func(index int32) bool { return is(partition{topic, index}) }) {
			return true
		}
	}
	return false
}
