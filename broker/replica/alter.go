package replica

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/pause"
	"odradek/broker/env/buggify"
	"odradek/broker/env/sometimes"
	"odradek/broker/metadata"
)

const (
	// alterTimeout limits one request to the controller, so that a stalled request does not delay
	// later ISR proposals for long.
	alterTimeout = 10 * time.Second
	// alterBackoff is the delay after a failed request to the controller.
	alterBackoff = 50 * time.Millisecond
)

// alterSender sends proposed ISR changes to the controller. One request is in flight at a time, and
// carries all proposals that were made during the previous one. Its goroutine runs only while there
// is something to send.
type alterSender struct {
	manager *Manager
	// proposals holds the proposals that are not in flight. Each partition has at most one, here or
	// in flight.
	proposals outbox[proposal]
}

type proposal struct {
	partition *Partition
	change    *isrChange
}

// propose queues change for sending. p.mu is held.
func (s *alterSender) propose(p *Partition, change *isrChange) {
	s.manager.cfg.Logger.Debug("proposing ISR", "partition", p.String(), "isr", change.isr, "partitionEpoch", change.partitionEpoch)
	s.proposals.add(proposal{p, change}, func() bool { return s.manager.spawn(s.run) })
}

func (s *alterSender) run() {
	for batch := s.proposals.take(); len(batch) > 0; batch = s.proposals.take() {
		retry := s.send(batch)
		if len(retry) == 0 {
			continue
		}
		s.proposals.putBack(retry)
		if !pause.For(s.manager.ctx, alterBackoff) {
			return
		}
	}
}

// send sends a batch and returns the proposals that must be retried.
func (s *alterSender) send(batch []proposal) (retry []proposal) {
	req := s.request(batch)
	if len(req.Topics) == 0 {
		return nil
	}
	sometimes.Reached(sometimes.ISRChangeSent)
	buggify.Rest(buggify.LateRequest)
	responses, err := s.exchange(req)
	buggify.Rest(buggify.LateResponse)
	if err != nil {
		s.manager.cfg.Logger.Debug("ISR change failed", "error", err)
	}
	for _, pr := range batch {
		resp := responses[pr.partition.key()]
		pr.partition.update(func() {
			if pr.partition.handleAlterResponse(pr.change, resp) {
				retry = append(retry, pr)
			}
		})
	}
	return retry
}

// exchange sends req and returns the controller's responses by partition.
func (s *alterSender) exchange(req *kmsg.AlterPartitionRequest) (map[partitionKey]*kmsg.AlterPartitionResponseTopicPartition, error) {
	resp, err := callController[*kmsg.AlterPartitionResponse](s.manager, req)
	if err != nil {
		return nil, err
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return nil, err
	}
	responses := make(map[partitionKey]*kmsg.AlterPartitionResponseTopicPartition)
	for t := range resp.Topics {
		topic := &resp.Topics[t]
		for i := range topic.Partitions {
			responses[partitionKey{metadata.UUID(topic.TopidID), topic.Partitions[i].Partition}] = &topic.Partitions[i]
		}
	}
	return responses, nil
}

// request builds a request from the proposals that newer metadata has not superseded.
func (s *alterSender) request(batch []proposal) *kmsg.AlterPartitionRequest {
	req := s.newRequest()
	topics := make(map[metadata.UUID]int)
	for _, pr := range batch {
		if !pr.partition.isPending(pr.change) {
			continue
		}
		at, known := topics[pr.partition.topicID]
		if !known {
			at = len(req.Topics)
			topics[pr.partition.topicID] = at
			topic := kmsg.NewAlterPartitionRequestTopic()
			topic.TopicID = pr.partition.topicID
			req.Topics = append(req.Topics, topic)
		}
		req.Topics[at].Partitions = append(req.Topics[at].Partitions, pr.change.encode(req, pr.partition.index))
	}
	return req
}

// newRequest returns an empty request from this node.
func (s *alterSender) newRequest() *kmsg.AlterPartitionRequest {
	req := kmsg.NewPtrAlterPartitionRequest()
	req.Version = 3
	req.BrokerID = s.manager.cfg.NodeID
	req.BrokerEpoch = s.manager.cfg.Controller.BrokerEpoch()
	return req
}

// encode returns the change of the partition with the given index as a part of req.
func (c *isrChange) encode(req *kmsg.AlterPartitionRequest, index int32) kmsg.AlterPartitionRequestTopicPartition {
	partition := kmsg.NewAlterPartitionRequestTopicPartition()
	partition.Partition = index
	partition.LeaderEpoch = c.leaderEpoch
	partition.PartitionEpoch = c.partitionEpoch
	for i, id := range c.isr {
		member := kmsg.NewAlterPartitionRequestTopicPartitionNewEpochISR()
		member.BrokerID, member.BrokerEpoch = id, c.brokerEpochs[i]
		if id == req.BrokerID {
			member.BrokerEpoch = req.BrokerEpoch
		}
		partition.NewEpochISR = append(partition.NewEpochISR, member)
	}
	return partition
}

// isPending reports whether change is still waiting for a response.
func (p *Partition) isPending(change *isrChange) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.lead != nil && p.lead.isr.pending == change
}

// handleAlterResponse applies the controller's response to change, and reports whether to retry.
// resp is nil if there was no response. p.mu is held.
func (p *Partition) handleAlterResponse(change *isrChange, resp *kmsg.AlterPartitionResponseTopicPartition) (retry bool) {
	if p.lead == nil || p.lead.isr.pending != change {
		return false
	}
	defer func() { p.require(p.verifyAlterOutcome(change, resp, retry)) }()
	if resp == nil {
		return true
	}
	switch kerr.ErrorForCode(resp.ErrorCode) {
	case nil:
		if resp.LeaderEpoch == p.lead.epoch {
			p.lead.accepted(change, resp.ISR, resp.PartitionEpoch)
			p.isrChanged()
		}
		return false
	case kerr.IneligibleReplica, kerr.OperationNotAttempted:
		p.lead.rejected(change)
		p.advanceHighWatermark(time.Now()) // it may have been waiting for the rejected follower
		return false
	case kerr.NewLeaderElected, kerr.UnknownTopicOrPartition, kerr.UnknownTopicID, kerr.FencedLeaderEpoch,
		kerr.InvalidUpdateVersion, kerr.InvalidRequest:
		// The controller has newer metadata, which will supersede the change when it arrives. Until
		// then the change stays pending, because the controller may have accepted an earlier
		// request whose response was lost.
		return false
	default:
		return true
	}
}
