package api

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
	"odradek/broker/protocol/topicname"
)

// Metadata, key 3, versions 0 to 13, returns the live brokers and the topics with their leaders,
// from this node's metadata image.
//
//	v0   an empty topic list means all topics
//	v1   null means all topics, and an empty list none
//	v4   the client controls automatic topic creation
//	v5   offline replicas
//	v6   LISTENER_NOT_FOUND if the leader lacks the client's listener
//	v7   leader epochs
//	v8   authorized operations (KIP-430), including the cluster's until v10
//	v10  topic IDs in the response (KIP-516)
//	v12  topic IDs in the request
//	v13  a top-level error code (unused)
func (h *Handler) metadata(_ context.Context, c call, req *kmsg.MetadataRequest) *kmsg.MetadataResponse {
	resp := kmsg.NewPtrMetadataResponse()
	if c.Version < 12 && slices.ContainsFunc(req.Topics, func(t kmsg.MetadataRequestTopic) bool { return t.TopicID != metadata.UUID{} }) {
		resp.Topics = rejectTopicIDs(req.Topics)
		resp.ControllerID = -1
		return resp
	}
	img := h.Controller.Image()
	resp.Topics = h.metadataTopics(c, req, img)
	for _, b := range c.reachable(img, false) {
		broker := kmsg.NewMetadataResponseBroker()
		broker.NodeID, broker.Host, broker.Port, broker.Rack = b.NodeID, b.Host, b.Port, b.Rack
		resp.Brokers = append(resp.Brokers, broker)
	}
	resp.ClusterID = nullable(img.ClusterID)
	resp.ControllerID = h.listedController(c, img, resp.Brokers)
	if req.IncludeClusterAuthorizedOperations {
		resp.AuthorizedOperations = h.authorizedClusterOperations(c)
	}
	return resp
}

// listedController returns the controller ID for a Metadata response. As in Kafka, it is one of the
// listed brokers even during an election, because some clients fail without a retry otherwise. Any
// broker forwards requests to the controller.
func (h *Handler) listedController(c call, img *metadata.Image, brokers []kmsg.MetadataResponseBroker) int32 {
	for _, id := range [...]int32{h.controllerID(c, img), h.NodeID} {
		if slices.ContainsFunc(brokers, func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == id }) {
			return id
		}
	}
	if len(brokers) == 0 {
		return -1
	}
	return brokers[0].NodeID
}

// rejectTopicIDs fails a request of version 10 or 11 that uses topic IDs. Those versions have the
// field but do not support it.
func rejectTopicIDs(topics []kmsg.MetadataRequestTopic) []kmsg.MetadataResponseTopic {
	rejected := make([]kmsg.MetadataResponseTopic, len(topics))
	for i, requested := range topics {
		rejected[i] = kmsg.NewMetadataResponseTopic()
		name := ""
		if requested.Topic != nil {
			name = *requested.Topic
		}
		rejected[i].Topic, rejected[i].TopicID, rejected[i].ErrorCode = &name, requested.TopicID, kerr.InvalidRequest.Code
	}
	return rejected
}

func (h *Handler) metadataTopics(c call, req *kmsg.MetadataRequest, img *metadata.Image) []kmsg.MetadataResponseTopic {
	if req.Topics == nil || c.Version == 0 && len(req.Topics) == 0 {
		return h.allTopics(c, req, img)
	}
	results := make([]kmsg.MetadataResponseTopic, 0, len(req.Topics))
	// Ignore duplicate topics. Otherwise a small request could get a huge response by naming a
	// large topic many times.
	seenNames, seenIDs := make(map[string]bool, len(req.Topics)), make(map[metadata.UUID]bool)
	for i := range req.Topics {
		if id := req.Topics[i].TopicID; id != (metadata.UUID{}) {
			if !seenIDs[id] {
				seenIDs[id] = true
				results = append(results, h.metadataByID(c, req, img, id))
			}
			continue
		}
		name := ""
		if req.Topics[i].Topic != nil {
			name = *req.Topics[i].Topic
		}
		if !seenNames[name] {
			seenNames[name] = true
			results = append(results, h.metadataByName(c, req, img, name))
		}
	}
	return results
}

// allTopics returns the topics that the client may describe, sorted by name.
func (h *Handler) allTopics(c call, req *kmsg.MetadataRequest, img *metadata.Image) []kmsg.MetadataResponseTopic {
	results := make([]kmsg.MetadataResponseTopic, 0, img.TopicCount())
	for topic := range img.AllTopics() {
		if h.canDescribe(c, ResourceTopic, topic.Name) {
			results = append(results, h.metadataOf(c, req, img, topic))
		}
	}
	return results
}

func (h *Handler) metadataByID(c call, req *kmsg.MetadataRequest, img *metadata.Image, id metadata.UUID) kmsg.MetadataResponseTopic {
	topic, err := h.topicFor(c, OpDescribe, img, true, id, "")
	// Topic IDs are not secret. An unauthorized client gets the ID and the error, but not the
	// topic's name.
	if err != nil {
		result := kmsg.NewMetadataResponseTopic()
		result.TopicID, result.ErrorCode = id, codeOf(err)
		return result
	}
	return h.metadataOf(c, req, img, topic)
}

func (h *Handler) metadataByName(c call, req *kmsg.MetadataRequest, img *metadata.Image, name string) kmsg.MetadataResponseTopic {
	result := kmsg.NewMetadataResponseTopic()
	result.Topic = &name
	topic := img.Topic(name)
	switch {
	case !h.authorizeTopic(c, OpDescribe, name):
		result.ErrorCode = kerr.TopicAuthorizationFailed.Code
	case topic != nil:
		return h.metadataOf(c, req, img, topic)
	case !topicname.Valid(name):
		result.ErrorCode = kerr.InvalidTopicException.Code
	case (c.Version < 4 || req.AllowAutoTopicCreation) && h.node.AutoCreateTopics:
		result.ErrorCode = codeOf(h.autoCreate(c, name))
	default:
		result.ErrorCode = kerr.UnknownTopicOrPartition.Code
	}
	return result
}

func (h *Handler) metadataOf(c call, req *kmsg.MetadataRequest, img *metadata.Image, topic *metadata.Topic) kmsg.MetadataResponseTopic {
	result := kmsg.NewMetadataResponseTopic()
	result.Topic, result.TopicID, result.IsInternal = &topic.Name, topic.ID, isInternal(topic.Name)
	if req.IncludeTopicAuthorizedOperations {
		result.AuthorizedOperations = h.authorizedOperations(c, ResourceTopic, topic.Name)
	}
	result.Partitions = make([]kmsg.MetadataResponseTopicPartition, len(topic.Partitions))
	for i, p := range topic.Partitions {
		part := &result.Partitions[i]
		part.Default()
		part.Partition, part.LeaderEpoch = int32(i), p.LeaderEpoch
		part.Leader, part.Replicas, part.ISR, part.OfflineReplicas = p.Leader, p.Replicas, reportedISR(img, p), c.offline(img, p.Replicas)
		if _, found := c.endpoint(img, p.Leader); !found {
			part.Leader, part.ErrorCode = metadata.NoLeader, kerr.LeaderNotAvailable.Code
			if c.Version >= 6 && img.Alive(p.Leader) {
				part.ErrorCode = kerr.ListenerNotFound.Code
			}
		}
		if c.Version == 0 {
			removeDeadReplicas(img, part)
		}
	}
	return result
}

// removeDeadReplicas implements the behaviour of version 0: replicas on unavailable brokers are
// omitted, and their absence is reported as an error.
func removeDeadReplicas(img *metadata.Image, part *kmsg.MetadataResponseTopicPartition) {
	alive := func(ids []int32) []int32 {
		return slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return !img.Alive(id) })
	}
	replicas, isr := alive(part.Replicas), alive(part.ISR)
	if part.ErrorCode == 0 && (len(replicas) < len(part.Replicas) || len(isr) < len(part.ISR)) {
		part.ErrorCode = kerr.ReplicaNotAvailable.Code
	}
	part.Replicas, part.ISR = replicas, isr
}

// reportedISR returns the ISR that clients see. Without eligible leader replicas, Kafka keeps the
// last leader of an offline partition in its ISR, which tells operators which node has to return.
func reportedISR(img *metadata.Image, p *metadata.Partition) []int32 {
	if len(p.ISR) == 0 && p.LastKnownLeader >= 0 && img.FeatureLevel(metadata.EligibleLeaderReplicas) == 0 {
		return []int32{p.LastKnownLeader}
	}
	return p.ISR
}
