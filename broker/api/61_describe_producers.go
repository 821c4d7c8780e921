package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/commitlog"
	"odradek/broker/metadata"
	"odradek/broker/protocol/topicname"
)

// DescribeProducers, key 61, version 0, returns the producer state of a leader or follower replica,
// including open transactions (KIP-664).
func (h *Handler) describeProducers(_ context.Context, c call, req *kmsg.DescribeProducersRequest) *kmsg.DescribeProducersResponse {
	resp := kmsg.NewPtrDescribeProducersResponse()
	img := h.Controller.Image()
	for _, requested := range req.Topics {
		result := kmsg.NewDescribeProducersResponseTopic()
		result.Topic = requested.Topic
		var topic *metadata.Topic
		err := error(kerr.InvalidTopicException)
		if topicname.Valid(requested.Topic) {
			topic, err = h.topicFor(c, OpRead, img, false, metadata.UUID{}, requested.Topic)
		}
		for _, index := range requested.Partitions {
			result.Partitions = append(result.Partitions, h.producersOf(topic, index, err))
		}
		resp.Topics = append(resp.Topics, result)
	}
	return resp
}

// producersOf describes one partition's producers. err is the error from resolving and authorizing
// the topic, if any.
func (h *Handler) producersOf(topic *metadata.Topic, index int32, err error) kmsg.DescribeProducersResponseTopicPartition {
	result := kmsg.NewDescribeProducersResponseTopicPartition()
	result.Partition, result.ActiveProducers = index, []kmsg.DescribeProducersResponseTopicPartitionActiveProducer{}
	var partition Partition
	if err == nil {
		partition, err = h.partitionOf(topic, index)
	}
	var known []commitlog.ProducerInfo
	if err == nil {
		known, err = partition.Producers()
	}
	result.ErrorCode, result.ErrorMessage = codeOf(err), messageOf(err)
	for _, each := range known {
		p := kmsg.NewDescribeProducersResponseTopicPartitionActiveProducer()
		p.ProducerID, p.ProducerEpoch, p.LastSequence = each.ID, int32(each.Epoch), each.LastSequence
		p.LastTimestamp, p.CoordinatorEpoch, p.CurrentTxnStartOffset = each.LastTimestamp, each.CoordinatorEpoch, each.TxnStartOffset
		result.ActiveProducers = append(result.ActiveProducers, p)
	}
	return result
}
