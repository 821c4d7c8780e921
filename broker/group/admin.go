package group

import (
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
)

// Describe handles DescribeGroups for one group. The response is a
// kmsg.DescribeGroupsResponseGroup. A group that does not exist is reported as Dead, and from
// version 6 also with an error.
func (m *Machine) Describe(to coord.Caller, id string, version int16) coord.Effects {
	resp := kmsg.NewDescribeGroupsResponseGroup()
	resp.Group = id
	resp.Members = []kmsg.DescribeGroupsResponseGroupMember{}
	g := m.groups[id]
	if g == nil || g.isHeartbeatGroup() {
		resp.State = string(Dead)
		if version >= 6 {
			message := "Group " + id + " not found."
			if g != nil {
				message = "Group " + id + " is not a classic group."
			}
			resp.ErrorCode, resp.ErrorMessage = kerr.GroupIDNotFound.Code, &message
		}
		return coord.Effects{Replies: []coord.Reply{{To: to, Response: resp}}}
	}
	resp.State, resp.ProtocolType = string(g.state), g.protocolType
	if g.state == Stable && g.protocol != nil {
		resp.Protocol = *g.protocol
	}
	for _, each := range g.members {
		one := kmsg.NewDescribeGroupsResponseGroupMember()
		one.MemberID, one.InstanceID, one.ClientID, one.ClientHost = each.id, each.instance, each.client.ID, each.client.Host
		one.ProtocolMetadata, one.MemberAssignment = []byte{}, append([]byte{}, each.assignment...)
		if g.state == Stable {
			one.ProtocolMetadata = append(one.ProtocolMetadata, each.subscription(g.protocol)...)
		}
		resp.Members = append(resp.Members, one)
	}
	return coord.Effects{Replies: []coord.Reply{{To: to, Response: resp}}}
}

// List lists the groups of this shard that match states and types. An empty filter matches all. The
// response is a []kmsg.ListGroupsResponseGroup.
func (m *Machine) List(to coord.Caller, states, types []string) coord.Effects {
	listed := []kmsg.ListGroupsResponseGroup{}
	matches := func(filter []string, value string) bool {
		return len(filter) == 0 || slices.ContainsFunc(filter, func(each string) bool { return strings.EqualFold(each, value) })
	}
	for _, id := range m.ids() {
		g := m.groups[id]
		kind, protocol, state := g.listing()
		if !matches(states, string(state)) || !matches(types, kind) {
			continue
		}
		one := kmsg.NewListGroupsResponseGroup()
		one.Group, one.ProtocolType, one.GroupState, one.GroupType = id, protocol, string(state), kind
		listed = append(listed, one)
	}
	return coord.Effects{Replies: []coord.Reply{{To: to, Response: listed}}}
}

// EachCommitted visits the committed offsets of all groups in a fixed order.
func (m *Machine) EachCommitted(visit func(group, topic string, partition int32, offset int64)) {
	for _, id := range m.ids() {
		m.groups[id].eachOffset(func(topic string, index int32, o offset) { visit(id, topic, index, o.offset) })
	}
}

// EachCommittedIn is like EachCommitted for one partition.
func (m *Machine) EachCommittedIn(topic string, partition int32, visit func(group string, offset int64)) {
	for _, id := range sortedKeys(m.committers[topic]) {
		if o, ok := m.groups[id].offsets[topic][partition]; ok {
			visit(id, o.offset)
		}
	}
}

// Delete handles DeleteGroups for one group, and also deletes its offsets. The response is a
// kmsg.DeleteGroupsResponseGroup.
func (m *Machine) Delete(to coord.Caller, id string) coord.Effects {
	resp := kmsg.NewDeleteGroupsResponseGroup()
	resp.Group = id
	var e coord.Effects
	switch g, pending := m.groups[id], m.checkRestored(id); {
	case pending != nil:
		resp.ErrorCode = pending.Code
	case g == nil:
		resp.ErrorCode = kerr.GroupIDNotFound.Code
	case !g.empty():
		resp.ErrorCode = kerr.NonEmptyGroup.Code
	default:
		g.eachOffset(func(topic string, index int32, _ offset) {
			e.Records = append(e.Records, offsetTombstone(id, topic, index))
		})
		e.Records = append(e.Records, m.pendingTombstones(g)...)
		e.Records = append(e.Records, g.tombstones()...)
	}
	e.Replies, e.Postcondition = []coord.Reply{{To: to, Response: resp}}, m.expectDeleted(id, resp.ErrorCode)
	return e
}

// DeleteOffsets handles OffsetDelete. req must contain only authorized topics. The response is a
// *kmsg.OffsetDeleteResponse.
func (m *Machine) DeleteOffsets(to coord.Caller, req *kmsg.OffsetDeleteRequest, _ time.Time) coord.Effects {
	resp := kmsg.NewPtrOffsetDeleteResponse()
	e := coord.Effects{Replies: []coord.Reply{{To: to, Response: resp}}}
	g, pending := m.groups[req.Group], m.checkRestored(req.Group)
	switch {
	case req.Group == "":
		resp.ErrorCode = kerr.InvalidGroupID.Code
		return e
	case pending != nil:
		resp.ErrorCode = pending.Code
		return e
	case g == nil:
		resp.ErrorCode = kerr.GroupIDNotFound.Code
		return e
	case !g.isHeartbeatGroup() && g.state != Empty && g.protocolType != consumerProtocol:
		resp.ErrorCode = kerr.NonEmptyGroup.Code
		return e
	}
	for _, topic := range req.Topics {
		topicResp := kmsg.NewOffsetDeleteResponseTopic()
		topicResp.Topic = topic.Topic
		subscribed := g.state != Empty && (g.subscribed == nil || g.subscribed[topic.Topic])
		if g.consumer != nil {
			subscribed = g.consumer.subscribes(topic.Topic)
		} else if g.streams != nil {
			subscribed = !g.empty() && g.streams.reads(topic.Topic)
		}
		for _, part := range topic.Partitions {
			one := kmsg.NewOffsetDeleteResponseTopicPartition()
			one.Partition = part.Partition
			if subscribed {
				one.ErrorCode = kerr.GroupSubscribedToTopic.Code
			} else if _, ok := g.offsets[topic.Topic][part.Partition]; ok {
				e.Records = append(e.Records, offsetTombstone(req.Group, topic.Topic, part.Partition))
			}
			topicResp.Partitions = append(topicResp.Partitions, one)
		}
		resp.Topics = append(resp.Topics, topicResp)
	}
	e.Postcondition = m.expectAsReported(req.Group, resp)
	return e
}
