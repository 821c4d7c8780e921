package api

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/internal/budget"
)

// admittedPartitionsMax is the most partitions that the controller creates in a request. Larger
// topics are left to its error message.
const admittedPartitionsMax = 10_000

// partitionCharges holds the charges for the partitions that one request causes the controller to
// create. They count as in use until settle, because a measurement can't see them yet.
type partitionCharges struct {
	h        *Handler
	client   budget.Client
	byTopic  map[string]budget.Charge
	replicas int
}

func (h *Handler) newPartitionCharges(client budget.Client) *partitionCharges {
	return &partitionCharges{h: h, client: client, byTopic: map[string]budget.Charge{}}
}

// admitTopic admits the partitions of a topic, unless it exists or the coordinators need it.
func (p *partitionCharges) admitTopic(topic *kmsg.CreateTopicsRequestTopic) error {
	if isInternal(topic.Topic) || p.h.Controller.Image().Topic(topic.Topic) != nil {
		return nil
	}
	factor := int(topic.ReplicationFactor)
	if len(topic.ReplicaAssignment) > 0 {
		factor = len(topic.ReplicaAssignment[0].Replicas)
	} else if factor == -1 {
		factor = int(p.h.defaultReplicationFactor(p.h.Controller.Image()))
	}
	return p.admit(topic.Topic, p.h.partitionsWanted(topic), factor)
}

// admit admits one broker's part of a topic's new replicas.
func (p *partitionCharges) admit(topic string, partitions, replicationFactor int) error {
	if _, repeated := p.byTopic[topic]; repeated || partitions <= 0 || partitions > admittedPartitionsMax || replicationFactor <= 0 {
		return nil
	}
	brokers := max(p.h.Controller.Image().BrokerCount(), replicationFactor)
	replicas := (partitions*replicationFactor + brokers - 1) / brokers
	charge, err := p.h.State.Admit(budget.Partitions, p.client, budget.Amount{Count: replicas}, time.Now())
	if err != nil {
		return configError{kerr.PolicyViolation, err.Error()}
	}
	p.byTopic[topic], p.replicas = charge, p.replicas+replicas
	p.h.pendingReplicas.Add(int64(replicas))
	return nil
}

// keep marks the partitions of a topic as created.
func (p *partitionCharges) keep(topic string) { delete(p.byTopic, topic) }

// settle refunds the partitions that were not created.
func (p *partitionCharges) settle() {
	p.h.pendingReplicas.Add(int64(-p.replicas))
	for _, charge := range p.byTopic {
		charge.Refund()
	}
}
