package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
	"odradek/broker/metadata"
	"odradek/broker/wire"
)

// Coordinator types.
const (
	coordinatorGroup       = 0
	coordinatorTransaction = 1
	coordinatorShare       = 2
)

// versionShareCoordinator is the first version that supports share coordinators.
const versionShareCoordinator = 6

// FindCoordinator, key 10, versions 0 to 6, returns the leader of a group's partition of the
// offsets topic, or of a transactional ID's partition of the transaction topic. The first request
// triggers the creation of the topic and gets a retriable error.
//
//	v1  coordinator types
//	v4  several keys per request (KIP-699)
//	v6  share coordinators (KIP-932)
func (h *Handler) findCoordinator(_ context.Context, c call, req *kmsg.FindCoordinatorRequest) *kmsg.FindCoordinatorResponse {
	resp := kmsg.NewPtrFindCoordinatorResponse()
	if c.Version < 4 {
		found := h.coordinatorOf(c, req.CoordinatorType, req.CoordinatorKey)
		resp.ErrorCode, resp.ErrorMessage = found.ErrorCode, found.ErrorMessage
		resp.NodeID, resp.Host, resp.Port = found.NodeID, found.Host, found.Port
		return resp
	}
	for _, key := range req.CoordinatorKeys {
		resp.Coordinators = append(resp.Coordinators, h.coordinatorOf(c, req.CoordinatorType, key))
	}
	return resp
}

func (h *Handler) coordinatorOf(c call, kind int8, key string) kmsg.FindCoordinatorResponseCoordinator {
	found := kmsg.NewFindCoordinatorResponseCoordinator()
	found.Key, found.NodeID, found.Port = key, metadata.NoLeader, -1
	node, err := h.coordinator(c, kind, key)
	if err != nil {
		found.ErrorCode, found.ErrorMessage = codeOf(err), messageOf(err)
		return found
	}
	message := "" // the message that Kafka sends on success
	if c.Version < 4 {
		message = "NONE"
	}
	found.NodeID, found.Host, found.Port, found.ErrorMessage = node.NodeID, node.Host, node.Port, &message
	return found
}

func (h *Handler) coordinator(c call, kind int8, key string) (node wire.NodeEndpoint, err error) {
	name := GroupTopic
	switch {
	case kind == coordinatorTransaction && !h.authorizeTransactionalID(c, OpDescribe, key):
		return node, kerr.TransactionalIDAuthorizationFailed
	case kind == coordinatorShare && c.Version >= versionShareCoordinator:
		if !h.authorizeCluster(c, OpClusterAction) {
			return node, kerr.ClusterAuthorizationFailed
		}
		if !validShareKey(key) {
			return node, kerr.InvalidRequest
		}
		name = ShareTopic
	case kind == coordinatorTransaction:
		name = TransactionTopic
	case kind != coordinatorGroup:
		return node, kerr.InvalidRequest
	case !h.authorizeGroup(c, OpDescribe, key):
		return node, kerr.GroupAuthorizationFailed
	}
	img := h.Controller.Image()
	topic := img.Topic(name)
	if topic == nil {
		h.EnsureTopic(name)
		return node, kerr.CoordinatorNotAvailable
	}
	leader := topic.Partitions[coord.PartitionFor(key, int32(len(topic.Partitions)))].Leader
	node, found := c.endpoint(img, leader)
	if !found {
		return node, kerr.CoordinatorNotAvailable
	}
	return node, nil
}
