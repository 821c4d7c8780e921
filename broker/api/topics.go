package api

import (
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/config"
	"odradek/broker/metadata"
)

// findTopic looks up a topic by name or, if byID is set, by ID. It returns the corresponding Kafka
// error for an unknown topic.
func findTopic(img *metadata.Image, byID bool, id metadata.UUID, name string) (*metadata.Topic, error) {
	if byID {
		if topic := img.TopicByID(id); topic != nil {
			return topic, nil
		}
		return nil, kerr.UnknownTopicID
	}
	if topic := img.Topic(name); topic != nil {
		return topic, nil
	}
	return nil, kerr.UnknownTopicOrPartition
}

// topicFor is like findTopic, but also authorizes an operation on the topic. A lookup by name is
// authorized first, so that unauthorized clients cannot learn which topics exist.
func (h *Handler) topicFor(c call, operation Operation, img *metadata.Image, byID bool, id metadata.UUID, name string) (*metadata.Topic, error) {
	if !byID && !h.authorizeTopic(c, operation, name) {
		return nil, kerr.TopicAuthorizationFailed
	}
	topic, err := findTopic(img, byID, id, name)
	if err == nil && byID && !h.authorizeTopic(c, operation, topic.Name) {
		return nil, kerr.TopicAuthorizationFailed
	}
	return topic, err
}

// partitionOf finds this node's replica of a partition.
func (h *Handler) partitionOf(topic *metadata.Topic, index int32) (Partition, error) {
	if topic.Partition(index) == nil {
		return nil, kerr.UnknownTopicOrPartition
	}
	return h.Replicas.Partition(topic.ID, index)
}

// layers returns the layers from which this node's configuration is resolved: its static
// configuration, the cluster-wide defaults, and its own dynamic settings.
func (h *Handler) layers(img *metadata.Image) config.Layers {
	return h.Static.Layers(
		img.Config(metadata.ConfigResource{Type: metadata.ResourceBroker}),
		img.Config(metadata.ConfigResource{Type: metadata.ResourceBroker, Name: strconv.Itoa(int(h.NodeID))}))
}

// controllerID returns the node to which the client should send controller requests, or -1 if there
// is no active controller. Normally that is the active controller. If the client cannot reach it,
// for example because it is not a broker, controllerID returns this node, which forwards the
// requests.
func (h *Handler) controllerID(c call, img *metadata.Image) int32 {
	id, known := h.Controller.Leader()
	if !known {
		return -1
	}
	if _, found := c.endpoint(img, id); !found {
		return h.NodeID
	}
	return id
}

// nullable returns nil for the empty string, and otherwise a pointer to text.
func nullable(text string) *string {
	if text == "" {
		return nil
	}
	return &text
}
