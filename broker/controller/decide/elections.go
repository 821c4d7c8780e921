package decide

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
)

// The election types of ElectLeaders (KIP-460).
const (
	electionPreferred int8 = 0
	electionUnclean   int8 = 1
)

// ElectLeaders runs preferred or unclean elections on request. If the request lists no topics, it
// tries all partitions, and reports only those that needed an election.
func (p *Plan) ElectLeaders(req *kmsg.ElectLeadersRequest) *kmsg.ElectLeadersResponse {
	resp := req.ResponseKind().(*kmsg.ElectLeadersResponse)
	if req.ElectionType != electionPreferred && req.ElectionType != electionUnclean {
		resp.ErrorCode = kerr.InvalidRequest.Code
	} else if req.Topics == nil {
		for topic := range p.Image().AllTopics() {
			p.electTopic(resp, req.ElectionType, topic.Name, indexesOf(topic), true)
		}
		return resp
	}
	for _, rt := range req.Topics {
		p.electTopic(resp, req.ElectionType, rt.Topic, rt.Partitions, false)
	}
	return resp
}

func (p *Plan) electTopic(resp *kmsg.ElectLeadersResponse, electionType int8, name string, indexes []int32, all bool) {
	result := kmsg.NewElectLeadersResponseTopic()
	result.Topic = name
	for _, index := range indexes {
		f := p.electOne(electionType, name, index)
		if all && f != nil && f.code == kerr.ElectionNotNeeded {
			continue
		}
		one := kmsg.NewElectLeadersResponseTopicPartition()
		one.Partition = index
		one.ErrorCode, one.ErrorMessage = f.wire()
		result.Partitions = append(result.Partitions, one)
	}
	if len(result.Partitions) > 0 || !all {
		resp.Topics = append(resp.Topics, result)
	}
}

func (p *Plan) electOne(electionType int8, name string, index int32) *failure {
	if electionType != electionPreferred && electionType != electionUnclean {
		return failf(kerr.InvalidRequest, "Unknown election type %d", electionType)
	}
	topic := p.Image().Topic(name)
	partition := topic.Partition(index)
	if partition == nil {
		return failf(kerr.UnknownTopicOrPartition, "No such topic or partition: %s-%d", name, index)
	}
	c := p.change(topic, partition)
	if electionType == electionPreferred {
		c.election = electPreferred
		if partition.Leader == partition.Replicas[0] {
			return failf(kerr.ElectionNotNeeded, "%s-%d is led by its preferred leader %d", name, index, partition.Leader)
		}
		if inMaintenance(p.Image()).has(partition.Replicas[0]) {
			return failf(kerr.PreferredLeaderNotAvailable, "Preferred leader %d of %s-%d is in maintenance", partition.Replicas[0], name, index)
		}
		if p.postponesPreferred(topic, index) {
			return failf(kerr.PreferredLeaderNotAvailable, "Preferred leader %d of %s-%d may lack records that leader %d has acknowledged with acks=1; try again",
				partition.Replicas[0], name, index, partition.Leader)
		}
	} else {
		c.election, c.requested = electUnclean, true
		if partition.Leader != metadata.NoLeader {
			return failf(kerr.ElectionNotNeeded, "%s-%d is led by %d", name, index, partition.Leader)
		}
	}
	if _, changed := p.commit(topic, index, c); changed {
		return nil
	}
	if electionType == electionPreferred {
		return failf(kerr.PreferredLeaderNotAvailable, "Preferred leader %d of %s-%d can't lead now", partition.Replicas[0], name, index)
	}
	if slices.ContainsFunc(partition.Replicas, p.Image().Active) {
		return failf(kerr.EligibleLeadersNotAvailable, "A replica of %s-%d is offline or has not reported its log yet; try again in a few seconds", name, index)
	}
	return failf(kerr.EligibleLeadersNotAvailable, "No replica of %s-%d is alive", name, index)
}

// Rebalance moves leaderships back to the preferred leaders that are able to lead, and returns how
// many it moved. It leaves those that wait for a handover.
func (p *Plan) Rebalance() int {
	defer p.expect(effect.rebalanced)()
	moved, resting := 0, inMaintenance(p.Image())
	for topic := range p.Image().AllTopics() {
		for index, partition := range topic.Partitions {
			preferred := partition.Replicas[0]
			if partition.Leader == preferred || !slices.Contains(partition.ISR, preferred) || !p.Image().Active(preferred) || p.full(topic, partition)(preferred) {
				continue
			}
			if resting.has(preferred) || p.postponesPreferred(topic, int32(index)) {
				continue
			}
			c := p.change(topic, partition)
			c.election = electPreferred
			if _, changed := p.commit(topic, int32(index), c); changed {
				moved++
			}
		}
	}
	return moved
}
