package api

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/acl"
	"odradek/broker/coord"
	"odradek/broker/wire"
)

// markerTimeout limits how long a marker waits to be replicated.
const markerTimeout = 30 * time.Second

// WriteTxnMarkers, key 27, versions 1 and 2, writes transaction markers for a coordinator, or for
// an administrator who aborts a hanging transaction (KIP-664). It responds when every marker has
// been replicated as with acks=-1, or has failed.
//
//	v2  the transaction version; from version 2 the marker has the bumped epoch (KIP-1228)
func (h *Handler) writeTxnMarkers(_ context.Context, c call, req *kmsg.WriteTxnMarkersRequest) {
	if !h.authorize(c, OpAlter, ResourceCluster, clusterName, acl.Tried) && !h.authorizeCluster(c, OpClusterAction) {
		c.reply(markersResponse(req, func(int) int16 { return kerr.ClusterAuthorizationFailed.Code }))
		return
	}
	c.meter.exempt()
	superseded := h.markerOrder.track(c, h.Controller.Image())
	if superseded() {
		c.Disconnect(errMarkersSuperseded)
		return
	}
	h.writeMarkers(req, superseded, func(resp *kmsg.WriteTxnMarkersResponse) {
		h.recordMarkers(c, req, resp)
		c.reply(resp)
	})
}

// markersResponse builds the response to req. It gets each partition's error code by calling code
// with the partition's position in the request.
func markersResponse(req *kmsg.WriteTxnMarkersRequest, code func(position int) int16) *kmsg.WriteTxnMarkersResponse {
	resp := kmsg.NewPtrWriteTxnMarkersResponse()
	position := 0
	for _, marker := range req.Markers {
		one := kmsg.NewWriteTxnMarkersResponseMarker()
		one.ProducerID = marker.ProducerID
		for _, topic := range marker.Topics {
			respTopic := kmsg.NewWriteTxnMarkersResponseMarkerTopic()
			respTopic.Topic = topic.Topic
			for _, index := range topic.Partitions {
				part := kmsg.NewWriteTxnMarkersResponseMarkerTopicPartition()
				part.Partition, part.ErrorCode = index, code(position)
				position++
				respTopic.Partitions = append(respTopic.Partitions, part)
			}
			one.Topics = append(one.Topics, respTopic)
		}
		resp.Markers = append(resp.Markers, one)
	}
	return resp
}

// WriteMarkers writes transaction markers to partitions that this node leads. It passes the
// response to done, which may be called from any goroutine.
func (h *Handler) WriteMarkers(req *kmsg.WriteTxnMarkersRequest, done func(*kmsg.WriteTxnMarkersResponse)) {
	h.writeMarkers(req, neverSuperseded, done)
}

// writeMarkers stops writing once the request is superseded, which can happen while a disk stalls.
func (h *Handler) writeMarkers(req *kmsg.WriteTxnMarkersRequest, superseded func() bool, done func(*kmsg.WriteTxnMarkersResponse)) {
	n := 0
	for _, marker := range req.Markers {
		for _, topic := range marker.Topics {
			n += len(topic.Partitions)
		}
	}
	w := &markerWriter{h: h, img: h.Controller.Image(), pending: make([]Pending, n)}
	w.codes = newGather(n, func(_ int, err *kerr.Error) int16 { return errorCode(err) }, func(codes []int16) {
		w.stop()
		done(markersResponse(req, func(position int) int16 { return codes[position] }))
	})
	if w.codes == nil {
		return
	}
	h.appends.run(n, func() { w.writeAll(req, superseded) })
	w.startTimeout()
}

func (w *markerWriter) writeAll(req *kmsg.WriteTxnMarkersRequest, superseded func() bool) {
	position := 0
	for _, marker := range req.Markers {
		m := coord.Marker{
			ProducerID: marker.ProducerID, ProducerEpoch: marker.ProducerEpoch, Committed: marker.Committed,
			CoordinatorEpoch: marker.CoordinatorEpoch, Bumped: marker.TransactionVersion >= versionByBroker,
		}
		for _, topic := range marker.Topics {
			leaderEpochs := wire.Numbers(&topic.UnknownTags)
			id, hasID := wire.TopicID(&topic.UnknownTags)
			local := w.img.Topic(topic.Topic)
			for i, index := range topic.Partitions {
				switch {
				case superseded():
					w.codes.set(position, kerr.RequestTimedOut.Code)
				case hasID && local != nil && local.ID != id:
					w.codes.set(position, kerr.UnknownTopicOrPartition.Code)
				case i < len(leaderEpochs) && electedSince(w.h.Controller.Image().Topic(topic.Topic), index, leaderEpochs[i]):
					w.codes.set(position, kerr.NotLeaderForPartition.Code)
				default:
					w.write(position, m, topic.Topic, index)
				}
				position++
			}
		}
	}
}
