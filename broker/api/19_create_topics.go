package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/acl"
	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/protocol/restored"
)

// createTopicsVersion is the version in which CreateTopics is forwarded to the controller,
// regardless of the version that the client sent.
const createTopicsVersion = 7

// CreateTopics, key 19, versions 2 to 7, is forwarded to the active controller.
//
//	v4  -1 selects the default partitions or replicas (KIP-464); older versions accept it too
//	v5  the response includes partitions, replication factor and configs (KIP-525)
//	v6  THROTTLING_QUOTA_EXCEEDED (KIP-599)
//	v7  the response includes the topic ID
//
// From version 5, a topic can carry a state to restore: see package restored.
func (h *Handler) createTopics(ctx context.Context, c call, req *kmsg.CreateTopicsRequest) *kmsg.CreateTopicsResponse {
	resp := kmsg.NewPtrCreateTopicsResponse()
	clusterWide := h.authorize(c, OpCreate, ResourceCluster, clusterName, acl.Tried)
	forward := kmsg.NewPtrCreateTopicsRequest()
	forward.Version, forward.TimeoutMillis, forward.ValidateOnly = createTopicsVersion, req.TimeoutMillis, req.ValidateOnly
	counts := map[string]int{}
	for i := range req.Topics {
		counts[req.Topics[i].Topic]++
	}
	charges := h.newPartitionCharges(c.budgetClient())
	defer charges.settle()
	var sizes []int
	for _, topic := range req.Topics {
		if counts[topic.Topic] == 0 {
			continue // a duplicate that is already in the response
		}
		var err error
		switch {
		case restored.IsTopic(&topic) && !h.authorizeCluster(c, OpAlter):
			err = kerr.ClusterAuthorizationFailed
		case !clusterWide && !h.authorizeTopic(c, OpCreate, topic.Topic):
			err = kerr.TopicAuthorizationFailed
		default:
			err = h.authorizeInitialKeys(c, topic.Configs)
		}
		if err == nil {
			err = charges.admitTopic(&topic)
		}
		if err != nil {
			if counts[topic.Topic] > 1 {
				err = kerr.InvalidRequest
			}
			resp.Topics = append(resp.Topics, failedCreation(topic.Topic, err))
			counts[topic.Topic] = 0
			continue
		}
		forward.Topics = append(forward.Topics, topic)
		sizes = append(sizes, h.partitionsWanted(&topic))
	}
	if !req.ValidateOnly {
		granted := c.meter.mutate(ctx, sizes, c.Version >= 6)
		for _, topic := range forward.Topics[granted:] {
			resp.Topics = append(resp.Topics, failedCreation(topic.Topic, kerr.ThrottlingQuotaExceeded))
		}
		forward.Topics = forward.Topics[:granted]
	}
	if len(forward.Topics) == 0 {
		return resp
	}
	forwarded, err := callController[*kmsg.CreateTopicsResponse](ctx, h, c, req.TimeoutMillis, forward)
	if err != nil {
		for _, topic := range forward.Topics {
			resp.Topics = append(resp.Topics, failedCreation(topic.Topic, err))
		}
		return resp
	}
	configs := make(map[string][]kmsg.CreateTopicsRequestTopicConfig, len(forward.Topics))
	wanted := make(map[string]int, len(forward.Topics))
	for i := range forward.Topics {
		topic := &forward.Topics[i]
		configs[topic.Topic] = topic.Configs
		wanted[topic.Topic] += h.partitionsWanted(topic)
	}
	refund := 0
	for i := range forwarded.Topics {
		if topic := &forwarded.Topics[i]; topic.ErrorCode == 0 {
			h.describeCreated(c, topic, configs[topic.Topic])
			if !req.ValidateOnly {
				charges.keep(topic.Topic)
			}
		} else if !req.ValidateOnly {
			refund += wanted[topic.Topic]
		}
	}
	c.meter.refundMutations(ctx, refund)
	resp.Topics = append(resp.Topics, forwarded.Topics...)
	return resp
}

// partitionsWanted returns the number of partitions that a topic would be created with.
func (h *Handler) partitionsWanted(topic *kmsg.CreateTopicsRequestTopic) int {
	switch {
	case len(topic.ReplicaAssignment) > 0:
		return len(topic.ReplicaAssignment)
	case topic.NumPartitions == -1:
		return int(h.node.NumPartitions)
	}
	return max(int(topic.NumPartitions), 0)
}

// defaultReplicationFactor returns the number of replicas that a topic would be created with, if its
// request named none and this node were the active controller.
func (h *Handler) defaultReplicationFactor(img *metadata.Image) int16 {
	factor, _ := img.DefaultReplicationFactor(h.layers(img).Static, h.node.ReplicationFactor)
	return factor
}

func failedCreation(topic string, err error) kmsg.CreateTopicsResponseTopic {
	result := kmsg.NewCreateTopicsResponseTopic()
	result.Topic, result.ErrorCode, result.ErrorMessage = topic, codeOf(err), configMessage(err)
	result.NumPartitions, result.ReplicationFactor = -1, -1
	return result
}

// describeCreated adds the configuration of a newly created or validated topic to the response.
func (h *Handler) describeCreated(c call, topic *kmsg.CreateTopicsResponseTopic, set []kmsg.CreateTopicsRequestTopicConfig) {
	own := make(map[string]string, len(set))
	for _, each := range set {
		if each.Value != nil {
			own[each.Name] = *each.Value
		}
		if config.HasNoEffect(config.ScopeTopic, each.Name) {
			h.warnIneffective(topic.Topic, each.Name)
		}
	}
	if c.Version < 5 {
		return
	}
	if !h.authorize(c, OpDescribeConfigs, ResourceTopic, topic.Topic, acl.Tried) {
		topic.ConfigErrorCode = kerr.TopicAuthorizationFailed.Code
		topic.NumPartitions, topic.ReplicationFactor = -1, -1
		return
	}
	image := h.Controller.Image()
	if value, set := image.TopicConfig(topic.Topic)[config.RemoteStorage]; set {
		own[config.RemoteStorage] = value // the controller may have added it (see config.TierNewTopics)
	}
	for _, entry := range h.layers(image).DescribeTopic(own) {
		out := kmsg.NewCreateTopicsResponseTopicConfig()
		out.Name, out.Value, out.ReadOnly = entry.Key.Name, entryValue(entry), entry.ReadOnly
		out.Source, out.IsSensitive = int8(entry.Source), entry.Key.Sensitive()
		topic.Configs = append(topic.Configs, out)
	}
}

// warnIneffective logs that a configuration key was accepted but has no effect.
func (h *Handler) warnIneffective(resource, key string) {
	h.Logger.Warn("configuration key set that has no effect", "resource", resource, "key", key)
}

func entryValue(e config.Entry) *string {
	if e.Null {
		return nil
	}
	return &e.Value
}
