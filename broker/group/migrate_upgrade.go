package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
	"odradek/broker/group/assign"
)

// upgraded converts a non-empty classic group to a consumer group whose epoch is the current
// generation. The joining member then starts the next epoch. The existing members keep using the
// classic protocol (consumer_classic.go).
func (m *Machine) upgraded(g *group) (*consumerGroup, *requestError) {
	switch {
	case !m.cfg.Consumer.Upgrade:
		return nil, consumerType.wrongType(g.id)
	case g.protocolType != consumerProtocol:
		return nil, requestErrorf(kerr.GroupIDNotFound, "Cannot upgrade classic group %s to consumer group because the group does not use the consumer embedded protocol.", g.id)
	case len(g.members) > m.cfg.Consumer.SizeMax:
		return nil, requestErrorf(kerr.GroupIDNotFound, "Cannot upgrade classic group %s to consumer group because the group size exceeds the consumer group maximum size.", g.id)
	}
	c := newConsumerGroup()
	c.epoch, c.assignmentEpoch = g.generation, g.generation
	for _, each := range g.members {
		next, err := m.upgradedMember(c, g, each)
		if err != nil {
			return nil, err
		}
		c.put(next)
		c.target[next.id] = next.assigned
	}
	return c, nil
}

// upgradedMember converts a classic member. It keeps the partitions that the leader assigned to it,
// provided that they exist and were not also assigned to an earlier member.
func (m *Machine) upgradedMember(c *consumerGroup, g *group, each *member) (*consumerMember, *requestError) {
	malformed := func(err error) *requestError {
		return requestErrorf(kerr.GroupIDNotFound, "Cannot upgrade classic group %s to consumer group because the embedded consumer protocol is malformed: %v.", g.id, err)
	}
	protocols := each.protocols
	if g.protocol != nil {
		protocols = []protocol{{*g.protocol, each.subscription(g.protocol)}}
	}
	s, err := readSubscription(protocols)
	if err != nil {
		return nil, malformed(err)
	}
	var assignment kmsg.ConsumerMemberAssignment
	if len(each.assignment) > 0 {
		if err := assignment.ReadFrom(each.assignment); err != nil {
			return nil, malformed(err)
		}
	}
	if len(assignment.UserData) > 0 {
		return nil, requestErrorf(kerr.GroupIDNotFound, "Cannot upgrade classic group %s to consumer group because an unsupported custom assignor is in use. Please refer to the documentation or switch to a default assignor before re-attempting the upgrade.", g.id)
	}
	next := newConsumerMember(each.id)
	next.instance, next.rack, next.client, next.topics = each.instance, s.Rack, each.client, sortedTopics(s.Topics)
	next.rebalanceTimeout, next.epoch, next.previous = each.rebalanceTimeout, g.generation, g.generation
	next.classic = &classicMetadata{sessionTimeout: each.sessionTimeout, protocols: each.protocols}
	for _, t := range assignment.Topics {
		topic := m.cfg.Image().Topic(t.Topic)
		for _, index := range t.Partitions {
			if topic == nil || index < 0 || int(index) >= len(topic.Partitions) || next.assigned.Has(topic.ID, index) {
				continue
			}
			if p := (partition{topic.ID, index}); c.owners[p] == "" {
				next.assigned.Add(topic.ID, index)
				next.assignedEpochs[p] = g.generation
			}
		}
	}
	return next, nil
}

// records returns the records that store the complete state of an upgraded group.
func (c *consumerGroup) records(id string) []coord.Record {
	var records []coord.Record
	members := sortedMembers(c.members)
	for _, each := range members {
		records = append(records, each.record(id))
	}
	records = append(records, consumerGroupRecord(id, c.epoch, c.hash))
	for _, each := range members {
		records = append(records, consumerType.targetRecord(id, each.id, c.target[each.id]))
	}
	records = append(records, consumerType.targetEpochRecord(id, c.assignmentEpoch, c.assignedMs))
	for _, each := range members {
		records = append(records, each.currentAssignmentRecord(id))
	}
	return records
}

// interrupt prepares the members of a classic group for an upgrade. It fails their parked requests
// and starts their consumer group sessions.
func (m *Machine) interrupt(g *group, now time.Time) (prompt []coord.Reply) {
	for _, each := range g.members {
		if each.joining != nil {
			prompt = append(prompt, coord.Reply{To: each.joining, Response: joinError(each.id, kerr.RebalanceInProgress)})
		}
		if each.syncing != nil {
			prompt = append(prompt, coord.Reply{To: each.syncing, Response: syncError(kerr.RebalanceInProgress)})
		}
		each.joining, each.syncing, each.isNew = nil, nil, false
		g.setExpiry(each, now.Add(each.sessionTimeout))
		g.extendSession(each.id, each.expires)
	}
	clear(g.pendingIDs)
	return prompt
}

// readSubscription decodes the subscription of a classic member's preferred protocol.
func readSubscription(protocols []protocol) (s kmsg.ConsumerMemberMetadata, err error) {
	if len(protocols) == 0 {
		return s, kerr.InconsistentGroupProtocol
	}
	err = s.ReadFrom(protocols[0].metadata)
	return s, err
}

// owned returns the partitions that a subscription reports as owned, without deleted topics.
func (m *Machine) owned(s *kmsg.ConsumerMemberMetadata) assign.Partitions {
	owned := assign.Partitions{}
	for _, t := range s.OwnedPartitions {
		if topic := m.cfg.Image().Topic(t.Topic); topic != nil {
			owned[topic.ID] = append(owned[topic.ID], t.Partitions...)
		}
	}
	return assign.SetOf(owned)
}
