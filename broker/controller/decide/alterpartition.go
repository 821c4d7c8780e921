package decide

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
)

// AlterPartition handles a partition leader's request to change the ISR. It supports versions 2 and
// 3, which identify topics by ID. The errors and their order match Kafka's
// validateAlterPartitionData.
//
// If the request has a higher leader or partition epoch than the image, the error is
// NOT_CONTROLLER. Such an epoch can only come from a newer controller, so this controller must have
// been deposed without knowing it yet.
func (p *Plan) AlterPartition(req *kmsg.AlterPartitionRequest) *kmsg.AlterPartitionResponse {
	resp := req.ResponseKind().(*kmsg.AlterPartitionResponse)
	if code := checkEpoch(p.Image().Brokers[req.BrokerID], req.BrokerEpoch); code != nil {
		resp.ErrorCode = kerr.StaleBrokerEpoch.Code
		return resp
	}
	for i := range req.Topics {
		rt := &req.Topics[i]
		topic := p.Image().TopicByID(rt.TopicID)
		result := kmsg.NewAlterPartitionResponseTopic()
		result.Topic, result.TopidID = rt.Topic, rt.TopicID
		for j := range rt.Partitions {
			result.Partitions = append(result.Partitions, p.alterOne(req.BrokerID, topic, &rt.Partitions[j]))
		}
		resp.Topics = append(resp.Topics, result)
	}
	return resp
}

func (p *Plan) alterOne(leader int32, topic *metadata.Topic, want *kmsg.AlterPartitionRequestTopicPartition) kmsg.AlterPartitionResponseTopicPartition {
	result := kmsg.NewAlterPartitionResponseTopicPartition()
	result.Partition = want.Partition
	if topic == nil {
		result.ErrorCode = kerr.UnknownTopicID.Code
		return result
	}
	// Look the topic up again: an earlier partition of this request may have changed it.
	topic = p.Image().TopicByID(topic.ID)
	partition := topic.Partition(want.Partition)
	if partition == nil {
		result.ErrorCode = kerr.UnknownTopicOrPartition.Code
		return result
	}
	isr, eligible := p.wantedISR(want)
	if code := checkAlter(leader, partition, want, isr, eligible); code != nil {
		result.ErrorCode = code.Code
		return result
	}
	c := p.change(topic, partition)
	c.targetISR, c.byLeader = isr, true
	c.awaitsConsent = c.awaitsConsent && (lacks(isr, partition.ISR) || lacks(partition.ISR, isr))
	for _, node := range isr {
		// A tiered partition needs both the consent and a report, which comes in another request.
		if p.settings.Verified != nil && p.settings.Verified(node, topic.ID, want.Partition) {
			c.verified = append(c.verified, node)
		}
	}
	next, _ := p.commit(topic, want.Partition, c)
	if next.Leader != leader {
		result.ErrorCode = kerr.NewLeaderElected.Code
	}
	result.LeaderID, result.LeaderEpoch = next.Leader, next.LeaderEpoch
	result.ISR, result.PartitionEpoch = next.ISR, next.PartitionEpoch
	return result
}

// wantedISR returns the ISR that a partition leader proposes, and reports whether all of its
// members are eligible. A member is eligible if it is active and still has the broker epoch that
// the leader sent for it (KIP-903). The leader sends -1 if it doesn't know the epoch, which matches
// any epoch.
func (p *Plan) wantedISR(want *kmsg.AlterPartitionRequestTopicPartition) (isr []int32, eligible bool) {
	eligible = true
	for _, member := range want.NewEpochISR {
		isr = append(isr, member.BrokerID)
		broker := p.Image().Brokers[member.BrokerID]
		if !p.Image().Active(member.BrokerID) || member.BrokerEpoch != -1 && member.BrokerEpoch != broker.Epoch {
			eligible = false
		}
	}
	for _, node := range want.NewISR {
		isr = append(isr, node)
		eligible = eligible && p.Image().Active(node)
	}
	return isr, eligible
}

func checkAlter(leader int32, partition *metadata.Partition, want *kmsg.AlterPartitionRequestTopicPartition, isr []int32, eligible bool) *kerr.Error {
	switch {
	case want.LeaderEpoch > partition.LeaderEpoch || want.PartitionEpoch > partition.PartitionEpoch:
		return kerr.NotController
	case want.LeaderEpoch < partition.LeaderEpoch:
		return kerr.FencedLeaderEpoch
	case leader != partition.Leader:
		return kerr.InvalidRequest
	case want.PartitionEpoch < partition.PartitionEpoch:
		return kerr.InvalidUpdateVersion
	case !isDistinctSubset(isr, partition.Replicas) || !slices.Contains(isr, leader):
		return kerr.InvalidRequest
	case !eligible:
		return kerr.IneligibleReplica
	}
	return nil
}

// isDistinctSubset reports whether nodes is a subset of replicas without duplicates.
func isDistinctSubset(nodes, replicas []int32) bool {
	for i, node := range nodes {
		if !slices.Contains(replicas, node) || slices.Contains(nodes[:i], node) {
			return false
		}
	}
	return true
}
