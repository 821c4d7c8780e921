package api

import (
	"context"
	"sync"
	"time"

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

// coordinatorTopicWait limits how long a request waits for the creation of the coordinators' topic.
// Later requests on its connection wait too.
const coordinatorTopicWait = 2 * time.Second

// FindCoordinator, key 10, versions 0 to 6, returns the leader of a group's partition of the
// offsets topic, or of a transactional ID's partition of the transaction topic. The first request
// creates the topic and waits for it. Kafka returns a retriable error instead, after which some
// clients back off for a second.
//
//	v1  coordinator types
//	v4  several keys per request (KIP-699)
//	v6  share coordinators (KIP-932)
func (h *Handler) findCoordinator(ctx context.Context, c call, req *kmsg.FindCoordinatorRequest) *kmsg.FindCoordinatorResponse {
	resp := kmsg.NewPtrFindCoordinatorResponse()
	// A request creates its topic only once, however many keys it has.
	var once sync.Once
	create := func(name string) {
		once.Do(func() {
			ctx, cancel := context.WithTimeout(ctx, coordinatorTopicWait)
			defer cancel()
			defer c.meter.pause()()
			h.EnsureTopic(name)
			h.creating.await(ctx, name)
		})
	}
	if c.Version < 4 {
		found := h.coordinatorOf(c, req.CoordinatorType, req.CoordinatorKey, create)
		resp.ErrorCode, resp.ErrorMessage = found.ErrorCode, found.ErrorMessage
		resp.NodeID, resp.Host, resp.Port = found.NodeID, found.Host, found.Port
		return resp
	}
	for _, key := range req.CoordinatorKeys {
		resp.Coordinators = append(resp.Coordinators, h.coordinatorOf(c, req.CoordinatorType, key, create))
	}
	return resp
}

func (h *Handler) coordinatorOf(c call, kind int8, key string, create func(topic string)) kmsg.FindCoordinatorResponseCoordinator {
	found := kmsg.NewFindCoordinatorResponseCoordinator()
	found.Key, found.NodeID, found.Port = key, metadata.NoLeader, -1
	node, err := h.coordinator(c, kind, key, create)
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

func (h *Handler) coordinator(c call, kind int8, key string, create func(topic string)) (node wire.NodeEndpoint, err error) {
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
	if h.Controller.Image().Topic(name) == nil {
		create(name)
	}
	img := h.Controller.Image()
	topic := img.Topic(name)
	if topic == nil {
		return node, kerr.CoordinatorNotAvailable
	}
	leader := topic.Partitions[coord.PartitionFor(key, int32(len(topic.Partitions)))].Leader
	node, found := c.endpoint(img, leader)
	if !found {
		return node, kerr.CoordinatorNotAvailable
	}
	return node, nil
}
