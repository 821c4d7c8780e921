package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/acl"
	"odradek/broker/commitlog"
	"odradek/broker/protocol/placed"
	"odradek/broker/replica"
)

// routeProduce chooses the handler for a Produce request. Ordinary requests go to produce. Requests
// from a cluster mirror go to produceMirrored; they are recognized by a tagged field with the
// offsets that their batches must keep.
func (h *Handler) routeProduce(ctx context.Context, c call, req *kmsg.ProduceRequest) {
	if placed.Begins(req) {
		h.produceMirrored(c, req)
		return
	}
	h.produce(ctx, c, req)
}

// produceMirrored appends batches to mirror topics at the same offsets as in the source cluster
// (see package placed). The client needs permission to write to the topic. It also needs permission
// to write transaction markers, because the batches may include markers.
func (h *Handler) produceMirrored(c call, req *kmsg.ProduceRequest) {
	p, img := newPendingProduce(h, c, req), h.Controller.Image()
	allowed := h.authorize(c, OpAlter, ResourceCluster, clusterName, acl.Tried) || h.authorize(c, OpClusterAction, ResourceCluster, clusterName, acl.Needed)
	for t := range req.Topics {
		topic, topicErr := h.topicFor(c, OpWrite, img, c.Version >= 13, req.Topics[t].TopicID, req.Topics[t].Topic)
		switch {
		case !allowed:
			topicErr = kerr.ClusterAuthorizationFailed
		case topicErr == nil && isInternal(topic.Name):
			topicErr = kerr.InvalidTopicException
		case req.Acks != -1:
			topicErr = kerr.InvalidRequiredAcks
		}
		for i := range req.Topics[t].Partitions {
			part, at := &req.Topics[t].Partitions[i], p.next
			p.next++
			place, ok := placed.Of(part)
			var partition Partition
			err := topicErr
			if err == nil && !ok {
				err = kerr.InvalidRequest
			}
			if err == nil {
				partition, err = h.partitionOf(topic, part.Partition)
			}
			if err != nil {
				p.done(at, failedAppend(err))
				continue
			}
			request := []replica.AppendRequest{{
				Batches: part.Records, Origin: commitlog.OriginMirror, Acks: -1,
				Source: replica.MirrorSource{After: place.After, Start: place.Start},
				Done:   func(result replica.AppendResult) { p.done(at, result) },
			}}
			partition.Append(request)
			p.pending = append(p.pending, request[0].Pending)
		}
	}
	p.allStarted()
}
