package api

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/acl"
	"odradek/broker/metadata"
	"odradek/broker/protocol/backlog"
	"odradek/broker/replica"
	"odradek/broker/wire"
)

// ListOffsets, key 2, versions 1 to 11, returns the offset for a timestamp, or for a special value
// such as latest or earliest. Each special value is accepted only from the version that introduced
// it.
//
//	v2   isolation level
//	v4   current leader epoch, and the leader epoch of the offset
//	v10  timeout for searches in tiered storage
//
// A tagged field requests consumer lag: see package backlog.
func (h *Handler) listOffsets(ctx context.Context, c call, req *kmsg.ListOffsetsRequest) *kmsg.ListOffsetsResponse {
	resp := kmsg.NewPtrListOffsetsResponse()
	img := h.Controller.Image()
	isolation := replica.HighWatermark
	switch {
	case req.ReplicaID >= 0:
		isolation = replica.LogEnd
	case req.ReplicaID == debuggingReplicaID:
		isolation = replica.Debugging
	case req.IsolationLevel == 1:
		isolation = replica.Committed
	}
	lagBudget := backlog.RequestOffsetsMax
	var searches []tieredSearch
	for t := range req.Topics {
		requested := &req.Topics[t]
		topic, err := h.topicFor(c, OpDescribe, img, false, metadata.UUID{}, requested.Topic)
		respTopic := kmsg.NewListOffsetsResponseTopic()
		respTopic.Topic = requested.Topic
		counts := countPartitions(requested.Partitions)
		for i := range requested.Partitions {
			index := requested.Partitions[i].Partition
			denied := err == kerr.TopicAuthorizationFailed // takes precedence over other errors
			if counts[index] == 0 && !denied {
				continue // a duplicate that is already in the response
			}
			part := kmsg.NewListOffsetsResponseTopicPartition()
			part.Partition = index
			part.Timestamp, part.Offset, part.LeaderEpoch = -1, -1, -1
			partErr := err
			switch {
			case denied:
			case counts[index] > 1:
				partErr = kerr.InvalidRequest
			case !timestampSupported(requested.Partitions[i].Timestamp, c.Version):
				partErr = kerr.UnsupportedVersion
			case err == nil && replica.IsSearch(requested.Partitions[i].Timestamp) && !img.Tier(topic.ID, index).Empty():
				searches = append(searches, tieredSearch{topic, &requested.Partitions[i], t, len(respTopic.Partitions)})
			case err == nil:
				partErr = h.listOffset(c, topic, &requested.Partitions[i], isolation, &lagBudget, &part)
			}
			counts[index] = 0
			part.ErrorCode = codeFor(c, partErr)
			respTopic.Partitions = append(respTopic.Partitions, part)
		}
		resp.Topics = append(resp.Topics, respTopic)
	}
	h.searchTiered(ctx, c, req, isolation, searches, resp)
	return resp
}

// debuggingReplicaID requests the offsets of the node's own replica, even if it is a follower.
const debuggingReplicaID = -2

// tieredSearch is a search by time that may need the object store. Its result belongs in
// resp.Topics[topicSlot].Partitions[partitionSlot].
type tieredSearch struct {
	topic                    *metadata.Topic
	requested                *kmsg.ListOffsetsRequestTopicPartition
	topicSlot, partitionSlot int
}

// searchTiered runs searches concurrently, so that their downloads overlap. Those that exceed the
// request's timeout get REQUEST_TIMED_OUT.
func (h *Handler) searchTiered(ctx context.Context, c call, req *kmsg.ListOffsetsRequest, isolation replica.Isolation, searches []tieredSearch, resp *kmsg.ListOffsetsResponse) {
	if len(searches) == 0 {
		return
	}
	timeout := replica.TierLookupTimeout
	if c.Version >= 10 && req.TimeoutMillis > 0 {
		timeout = time.Duration(req.TimeoutMillis) * time.Millisecond
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	found, errs := make([]replica.OffsetAtTime, len(searches)), make([]error, len(searches))
	var running sync.WaitGroup
	slots := make(chan struct{}, tieredSearchesMax)
	resume := c.meter.pause()
	for i, s := range searches {
		slots <- struct{}{}
		running.Go(func() {
			found[i], errs[i] = h.searchPartition(ctx, s, isolation)
			<-slots
		})
	}
	running.Wait()
	resume()
	for i, s := range searches {
		part := &resp.Topics[s.topicSlot].Partitions[s.partitionSlot]
		if part.ErrorCode = codeFor(c, errs[i]); errs[i] == nil {
			part.Offset, part.Timestamp, part.LeaderEpoch = found[i].Offset, found[i].Timestamp, found[i].LeaderEpoch
		}
	}
}

// tieredSearchesMax limits the concurrent searches of one request.
const tieredSearchesMax = 32

func (h *Handler) searchPartition(ctx context.Context, s tieredSearch, isolation replica.Isolation) (replica.OffsetAtTime, error) {
	partition, err := h.partitionOf(s.topic, s.requested.Partition)
	if err != nil {
		return replica.OffsetAtTime{}, err
	}
	if tiered, ok := partition.(tieredPartition); ok {
		return tiered.ListOffsetContext(ctx, s.requested.CurrentLeaderEpoch, isolation, s.requested.Timestamp)
	}
	return partition.ListOffset(s.requested.CurrentLeaderEpoch, isolation, s.requested.Timestamp)
}

func countPartitions(partitions []kmsg.ListOffsetsRequestTopicPartition) map[int32]int {
	counts := make(map[int32]int, len(partitions))
	for i := range partitions {
		counts[partitions[i].Partition]++
	}
	return counts
}

func (h *Handler) listOffset(c call, topic *metadata.Topic, requested *kmsg.ListOffsetsRequestTopicPartition, isolation replica.Isolation, lagBudget *int, part *kmsg.ListOffsetsResponseTopicPartition) error {
	partition, err := h.partitionOf(topic, requested.Partition)
	if err != nil {
		return err
	}
	found, err := partition.ListOffset(requested.CurrentLeaderEpoch, isolation, requested.Timestamp)
	if err != nil {
		return err
	}
	part.Offset, part.Timestamp, part.LeaderEpoch = found.Offset, found.Timestamp, found.LeaderEpoch
	offsets := wire.Numbers(&requested.UnknownTags)
	if leader, ok := partition.(backlog.Leader); ok && isolation != replica.Debugging && offsets != nil && len(offsets) <= *lagBudget {
		*lagBudget -= len(offsets)
		wire.SetNumbers(&part.UnknownTags, backlog.Report(leader, offsets, found.Offset, h.maySeeTimestamps(c, topic.Name)))
	}
	return nil
}

// maySeeTimestamps reports whether a lag report may include record timestamps. They are disclosed
// only to other nodes and to users who may read the topic.
func (h *Handler) maySeeTimestamps(c call, topic string) bool {
	if h.authorize(c, OpClusterAction, ResourceCluster, clusterName, acl.Tried) {
		c.meter.exempt()
		return true
	}
	return h.authorize(c, OpRead, ResourceTopic, topic, acl.Tried)
}

// timestampSupported reports whether a request version supports a timestamp or special value.
func timestampSupported(timestamp int64, version int16) bool {
	switch timestamp {
	case replica.TimestampMax:
		return version >= 7
	case replica.TimestampEarliestLocal:
		return version >= 8
	case replica.TimestampLatestTiered:
		return version >= 9
	case replica.TimestampEarliestPendingUpload:
		return version >= 11
	}
	return timestamp >= replica.TimestampEarliest
}
