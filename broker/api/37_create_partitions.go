package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// CreatePartitions, key 37, versions 0 to 3, adds partitions to topics. It is forwarded to the
// active controller.
func (h *Handler) createPartitions(ctx context.Context, c call, req *kmsg.CreatePartitionsRequest) *kmsg.CreatePartitionsResponse {
	resp := kmsg.NewPtrCreatePartitionsResponse()
	forward := kmsg.NewPtrCreatePartitionsRequest()
	forward.Version, forward.TimeoutMillis, forward.ValidateOnly = 3, req.TimeoutMillis, req.ValidateOnly
	reject := func(topic string, err error) {
		result := kmsg.NewCreatePartitionsResponseTopic()
		result.Topic, result.ErrorCode, result.ErrorMessage = topic, codeOf(err), configMessage(err)
		resp.Topics = append(resp.Topics, result)
	}
	img := h.Controller.Image()
	charges := h.newPartitionCharges(c.budgetClient())
	defer charges.settle()
	var sizes []int
	counts := map[string]int{}
	for i := range req.Topics {
		counts[req.Topics[i].Topic]++
	}
	for _, topic := range req.Topics {
		if counts[topic.Topic] == 0 {
			continue // a duplicate that is already in the response
		}
		if !h.authorizeTopic(c, OpAlter, topic.Topic) {
			err := kerr.TopicAuthorizationFailed
			if counts[topic.Topic] > 1 {
				err = kerr.InvalidRequest
			}
			reject(topic.Topic, err)
			counts[topic.Topic] = 0
			continue
		}
		known, added := img.Topic(topic.Topic), 0
		if first := known.Partition(0); first != nil {
			if err := charges.admit(topic.Topic, int(topic.Count)-len(known.Partitions), len(first.Replicas)); err != nil {
				reject(topic.Topic, err)
				continue
			}
		}
		if known != nil && !req.ValidateOnly {
			added = max(int(topic.Count)-len(known.Partitions), 0)
		}
		forward.Topics = append(forward.Topics, topic)
		sizes = append(sizes, added)
	}
	granted := c.meter.mutate(ctx, sizes, c.Version >= 3)
	for _, topic := range forward.Topics[granted:] {
		reject(topic.Topic, kerr.ThrottlingQuotaExceeded)
	}
	forward.Topics = forward.Topics[:granted]
	if len(forward.Topics) == 0 {
		return resp
	}
	forwarded, err := callController[*kmsg.CreatePartitionsResponse](ctx, h, c, req.TimeoutMillis, forward)
	if err != nil {
		for _, topic := range forward.Topics {
			reject(topic.Topic, err)
		}
		return resp
	}
	failed, refund := map[string]bool{}, 0
	for _, result := range forwarded.Topics {
		failed[result.Topic] = result.ErrorCode != 0
	}
	for i, topic := range forward.Topics {
		if failed[topic.Topic] {
			refund += sizes[i]
		} else if !req.ValidateOnly {
			charges.keep(topic.Topic)
		}
	}
	c.meter.refundMutations(ctx, refund)
	resp.Topics = append(resp.Topics, forwarded.Topics...)
	return resp
}
