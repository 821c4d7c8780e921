package group

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/broker/coord"
	"odradek/broker/group/assign"
	"odradek/broker/metadata"
)

// ConsumerConfig holds the settings of consumer groups.
type ConsumerConfig struct {
	SizeMax   int      // group.consumer.max.size
	Assignors []string // group.consumer.assignors; the first is the default
	Migration
	// Times returns a group's timing settings, which default to the broker's.
	Times func(group string) config.ConsumerTimes
}

// Migration controls whether a non-empty group may be upgraded to the consumer protocol, and
// downgraded again (group.consumer.migration.policy).
type Migration struct{ Upgrade, Downgrade bool }

// DescribeConsumer handles ConsumerGroupDescribe for one group. The response is a
// kmsg.ConsumerGroupDescribeResponseGroup.
func (m *Machine) DescribeConsumer(to coord.Caller, id string) coord.Effects {
	resp := kmsg.NewConsumerGroupDescribeResponseGroup()
	resp.Group = id
	g, err := m.findGroup(consumerType, id)
	if err != nil {
		resp.ErrorCode, resp.ErrorMessage = err.code.Code, &err.text
		return coord.Effects{Replies: []coord.Reply{{To: to, Response: resp}}}
	}
	c := g.consumer
	resp.State, resp.Epoch, resp.AssignmentEpoch = string(c.state()), c.epoch, c.assignmentEpoch
	members := sortedMembers(c.members)
	resp.AssignorName = m.preferredAssignor(members)
	img := m.cfg.Image()
	for _, each := range members {
		one := kmsg.NewConsumerGroupDescribeResponseGroupMember()
		one.MemberID, one.InstanceID, one.RackID, one.MemberEpoch = each.id, each.instance, each.rack, each.epoch
		one.ClientID, one.ClientHost = each.client.ID, each.client.Host
		one.SubscribedTopics, one.SubscribedTopicRegex = each.topics, &each.regex
		one.Assignment, one.TargetAssignment = describedAssignment(img, each.assigned.With(each.revoking)), describedAssignment(img, c.target[each.id])
		one.MemberType = memberTypeConsumer
		if each.classic != nil {
			one.MemberType = memberTypeClassic
		}
		resp.Members = append(resp.Members, one)
	}
	return coord.Effects{Replies: []coord.Reply{{To: to, Response: resp}}}
}

// The member types in a ConsumerGroupDescribe response.
const (
	memberTypeClassic  int8 = 0
	memberTypeConsumer int8 = 1
)

// describedAssignment converts an assignment for a response. It adds topic names and omits deleted
// topics.
func describedAssignment(img *metadata.Image, p assign.Partitions) (described kmsg.Assignment) {
	for _, id := range assign.Topics(p) {
		if topic := img.TopicByID(id); topic != nil {
			described.TopicPartitions = append(described.TopicPartitions, kmsg.AssignmentTopicPartition{TopicID: id, Topic: topic.Name, Partitions: p[id]})
		}
	}
	return described
}

// checkConsumerCommit validates an offset commit. The member must send its current epoch. An older
// epoch is accepted only if the member has owned every partition in the request since that epoch. A
// commit to an empty group does not have to come from a member.
func (g *group) checkConsumerCommit(img *metadata.Image, req *kmsg.OffsetCommitRequest) *kerr.Error {
	c := g.consumer
	if req.Generation < 0 && len(c.members) == 0 {
		return nil
	}
	each := c.members[req.MemberID]
	if each == nil {
		return kerr.UnknownMemberID
	}
	switch {
	case req.Version < versionMemberEpoch && each.classic == nil:
		return kerr.UnsupportedVersion
	case req.Generation == each.epoch:
		return nil
	case req.Generation > each.epoch || each.classic != nil:
		return staleEpoch(each)
	}
	for _, topic := range req.Topics {
		known := img.Topic(topic.Topic)
		for _, part := range topic.Partitions {
			if known == nil {
				return staleEpoch(each)
			}
			since, has := each.assignedEpochs[partition{known.ID, part.Partition}]
			if !has || req.Generation < since {
				return staleEpoch(each)
			}
		}
	}
	return nil
}

// checkTxnCommitHeartbeatGroup is checkTxnCommit for consumer, share and streams groups.
func (m *Machine) checkTxnCommitHeartbeatGroup(g *group, req *kmsg.TxnOffsetCommitRequest) *kerr.Error {
	switch {
	case g.share != nil:
		return kerr.GroupIDNotFound
	case req.Generation < 0 && req.MemberID == "" && req.InstanceID == nil:
		return nil
	}
	plain := kmsg.NewPtrOffsetCommitRequest()
	plain.Version, plain.MemberID, plain.Generation = versionMemberEpoch, req.MemberID, req.Generation
	for _, topic := range req.Topics {
		t := kmsg.NewOffsetCommitRequestTopic()
		t.Topic = topic.Topic
		for _, part := range topic.Partitions {
			t.Partitions = append(t.Partitions, kmsg.OffsetCommitRequestTopicPartition{Partition: part.Partition})
		}
		plain.Topics = append(plain.Topics, t)
	}
	if g.streams != nil {
		return g.streams.checkCommit(plain)
	}
	return g.checkConsumerCommit(m.cfg.Image(), plain)
}

// versionMemberEpoch is the first OffsetCommit version in which the generation may be a member
// epoch.
const versionMemberEpoch = 9

// staleEpoch returns the error for a member that sends the wrong epoch. For a classic member, the
// epoch is its generation.
func staleEpoch(m *consumerMember) *kerr.Error {
	if m.classic != nil {
		return kerr.IllegalGeneration
	}
	return kerr.StaleMemberEpoch
}

// checkFetch validates the member epoch of an OffsetFetch request (version 9 and later).
func (g *group) checkFetch(req kmsg.OffsetFetchRequestGroup) *kerr.Error {
	if g == nil || req.MemberID == nil && req.MemberEpoch < 0 {
		return nil
	}
	if g.streams != nil {
		return g.streams.checkFetch(req)
	}
	if g.consumer == nil {
		return nil
	}
	if req.MemberID == nil || g.consumer.members[*req.MemberID] == nil {
		return kerr.UnknownMemberID
	}
	if each := g.consumer.members[*req.MemberID]; each.epoch != req.MemberEpoch {
		return staleEpoch(each)
	}
	return nil
}
