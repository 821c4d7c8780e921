package api

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/acl"
	"odradek/broker/metadata"
)

// tieredEpochsWait limits how long an OffsetForLeaderEpoch request waits for the object store. It is
// short, because the request's other partitions wait too.
const tieredEpochsWait = time.Second

// OffsetForLeaderEpoch, key 23, versions 2 to 4, returns the end offset of a leader epoch in the
// leader's log (KIP-101, KIP-320). Consumers use it to detect log truncation.
func (h *Handler) offsetForLeaderEpoch(ctx context.Context, c call, req *kmsg.OffsetForLeaderEpochRequest) *kmsg.OffsetForLeaderEpochResponse {
	resp := kmsg.NewPtrOffsetForLeaderEpochResponse()
	img := h.Controller.Image()
	deadline := time.Now().Add(tieredEpochsWait)
	follower := h.authorize(c, OpClusterAction, ResourceCluster, clusterName, acl.Tried)
	for t := range req.Topics {
		requested := &req.Topics[t]
		topic, err := findTopic(img, false, metadata.UUID{}, requested.Topic)
		if !follower && !h.authorizeTopic(c, OpDescribe, requested.Topic) {
			err = kerr.TopicAuthorizationFailed
		}
		respTopic := kmsg.NewOffsetForLeaderEpochResponseTopic()
		respTopic.Topic = requested.Topic
		for i := range requested.Partitions {
			part := kmsg.NewOffsetForLeaderEpochResponseTopicPartition()
			part.Partition, part.LeaderEpoch, part.EndOffset = requested.Partitions[i].Partition, -1, -1
			partErr := err
			if partErr == nil {
				partErr = h.epochEnd(ctx, deadline, topic, &requested.Partitions[i], &part)
			}
			part.ErrorCode = codeFor(c, partErr)
			respTopic.Partitions = append(respTopic.Partitions, part)
		}
		resp.Topics = append(resp.Topics, respTopic)
	}
	return resp
}

func (h *Handler) epochEnd(ctx context.Context, deadline time.Time, topic *metadata.Topic, requested *kmsg.OffsetForLeaderEpochRequestTopicPartition, part *kmsg.OffsetForLeaderEpochResponseTopicPartition) error {
	partition, err := h.partitionOf(topic, requested.Partition)
	if err != nil {
		return err
	}
	end, err := partition.OffsetForLeaderEpoch(requested.CurrentLeaderEpoch, requested.LeaderEpoch)
	if tiered, ok := partition.(tieredPartition); ok && err == kerr.KafkaStorageError {
		ctx, cancel := context.WithDeadline(ctx, deadline)
		defer cancel()
		end, err = tiered.OffsetForLeaderEpochContext(ctx, requested.CurrentLeaderEpoch, requested.LeaderEpoch)
	}
	if err != nil {
		return err
	}
	part.LeaderEpoch, part.EndOffset = end.Epoch, end.EndOffset
	return nil
}
