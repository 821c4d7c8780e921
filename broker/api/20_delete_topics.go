package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/acl"
	"odradek/broker/metadata"
)

// DeleteTopics, key 20, versions 1 to 6, is forwarded to the active controller.
//
//	v5  error messages, and THROTTLING_QUOTA_EXCEEDED (KIP-599)
//	v6  topic IDs as well as names
func (h *Handler) deleteTopics(ctx context.Context, c call, req *kmsg.DeleteTopicsRequest) *kmsg.DeleteTopicsResponse {
	resp := kmsg.NewPtrDeleteTopicsResponse()
	wanted := req.Topics
	if c.Version < 6 {
		for _, name := range req.TopicNames {
			topic := kmsg.NewDeleteTopicsRequestTopic()
			topic.Topic = &name
			wanted = append(wanted, topic)
		}
	}
	img := h.Controller.Image()
	forward := kmsg.NewPtrDeleteTopicsRequest()
	forward.Version, forward.TimeoutMillis = 6, req.TimeoutMillis
	counts := countTopics(wanted)
	clusterWide := h.authorize(c, OpDelete, ResourceCluster, clusterName, acl.Tried)
	var sizes []int
	for _, topic := range wanted {
		key := keyOf(topic)
		named, err := h.checkDeletion(c, img, topic, clusterWide)
		if counts[key] > 1 {
			named, err = topic, kerr.InvalidRequest
		}
		switch {
		case counts[key] == 0: // a duplicate that is already in the response
		case err != nil:
			resp.Topics = append(resp.Topics, failedDeletion(named, err))
		default:
			forward.Topics = append(forward.Topics, topic)
			sizes = append(sizes, partitionsOf(img, topic))
		}
		counts[key] = 0
	}
	granted := c.meter.mutate(ctx, sizes, c.Version >= 5)
	for _, topic := range forward.Topics[granted:] {
		resp.Topics = append(resp.Topics, failedDeletion(topic, kerr.ThrottlingQuotaExceeded))
	}
	forward.Topics = forward.Topics[:granted]
	if len(forward.Topics) == 0 {
		return resp
	}
	forwarded, err := callController[*kmsg.DeleteTopicsResponse](ctx, h, c, req.TimeoutMillis, forward)
	if err != nil {
		for _, topic := range forward.Topics {
			resp.Topics = append(resp.Topics, failedDeletion(topic, err))
		}
		return resp
	}
	resp.Topics = append(resp.Topics, forwarded.Topics...)
	return resp
}

// partitionsOf returns the number of partitions that deleting a topic would remove.
func partitionsOf(img *metadata.Image, wanted kmsg.DeleteTopicsRequestTopic) int {
	topic := img.TopicByID(wanted.TopicID)
	if wanted.Topic != nil {
		topic = img.Topic(*wanted.Topic)
	}
	if topic == nil {
		return 0
	}
	return len(topic.Partitions)
}

// checkDeletion returns an error if the client may not delete a topic. named identifies the topic
// in the error response: it includes the name of a topic that was requested by ID only if the
// client may describe that topic. clusterWide is set if the client may delete all topics.
func (h *Handler) checkDeletion(c call, img *metadata.Image, wanted kmsg.DeleteTopicsRequestTopic, clusterWide bool) (named kmsg.DeleteTopicsRequestTopic, err error) {
	switch {
	case !h.node.DeleteTopics && c.Version < 3:
		return wanted, kerr.InvalidRequest
	case !h.node.DeleteTopics:
		return wanted, kerr.TopicDeletionDisabled
	case clusterWide, wanted.Topic != nil && wanted.TopicID != metadata.UUID{}:
		// The controller rejects a topic that is given by both name and ID.
		return wanted, nil
	}
	name, byID := "", wanted.Topic == nil
	if !byID {
		name = *wanted.Topic
	} else if topic := img.TopicByID(wanted.TopicID); topic != nil {
		name = topic.Name
	} else {
		return wanted, nil // the controller reports the unknown ID
	}
	if !h.authorizeTopic(c, OpDescribe, name) {
		return wanted, kerr.TopicAuthorizationFailed
	}
	if !byID && img.Topic(name) == nil || h.authorizeTopic(c, OpDelete, name) {
		return wanted, nil
	}
	wanted.Topic = &name
	return wanted, kerr.TopicAuthorizationFailed
}

// topicKey identifies a topic by name or by ID, whichever the request used.
type topicKey struct {
	name string
	id   metadata.UUID
}

func keyOf(topic kmsg.DeleteTopicsRequestTopic) topicKey {
	if topic.Topic != nil {
		return topicKey{name: "name " + *topic.Topic}
	}
	return topicKey{id: topic.TopicID}
}

// countTopics counts how often each topic is named. A duplicate gets a single error response.
func countTopics(topics []kmsg.DeleteTopicsRequestTopic) map[topicKey]int {
	counts := make(map[topicKey]int, len(topics))
	for _, topic := range topics {
		counts[keyOf(topic)]++
	}
	return counts
}

func failedDeletion(topic kmsg.DeleteTopicsRequestTopic, err error) kmsg.DeleteTopicsResponseTopic {
	result := kmsg.NewDeleteTopicsResponseTopic()
	result.Topic, result.TopicID, result.ErrorCode, result.ErrorMessage = topic.Topic, topic.TopicID, codeOf(err), messageOf(err)
	return result
}
