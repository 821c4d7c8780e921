package api

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
	"odradek/broker/group"
	"odradek/broker/group/assign"
	"odradek/broker/metadata"
	"odradek/broker/protocol/finished"
	"odradek/broker/share/state"
)

// DescribeShareGroupOffsets, key 90, versions 0 to 1 (KIP-932), returns the start offsets of
// share-partitions. All records before a start offset have completed delivery. A null topic list
// means all topics for which the group has state.
//
//	v1  the lag, or -1 if it is unknown (KIP-1226)
func (h *Handler) describeShareGroupOffsets(_ context.Context, c call, req *kmsg.DescribeShareGroupOffsetsRequest) {
	h.inBackground(func(ctx context.Context) {
		resp := kmsg.NewPtrDescribeShareGroupOffsetsResponse()
		for _, requested := range req.Groups {
			resp.Groups = append(resp.Groups, h.shareOffsets(ctx, c, requested))
		}
		c.reply(resp)
	})
}

func (h *Handler) shareOffsets(ctx context.Context, c call, requested kmsg.DescribeShareGroupOffsetsRequestGroup) kmsg.DescribeShareGroupOffsetsResponseGroup {
	result := kmsg.NewDescribeShareGroupOffsetsResponseGroup()
	result.GroupID = requested.GroupID
	reject := func(err *kerr.Error, text *string) kmsg.DescribeShareGroupOffsetsResponseGroup {
		result.ErrorCode, result.ErrorMessage = err.Code, text
		return result
	}
	if !h.authorizeGroup(c, OpDescribe, requested.GroupID) {
		return reject(kerr.GroupAuthorizationFailed, nil)
	}
	known, text, err := h.shareTopics(ctx, requested.GroupID)
	// An unknown group is treated as one that has consumed nothing.
	if err != nil && err != kerr.GroupIDNotFound {
		return reject(err, text)
	}
	if err != nil && len(requested.GroupID) > metadata.GroupIDBytesMax {
		return reject(kerr.InvalidGroupID, nil)
	}
	topics := requested.Topics
	if topics == nil {
		topics = slices.DeleteFunc(allShareTopics(h.Controller.Image(), known), func(t kmsg.DescribeShareGroupOffsetsRequestGroupTopic) bool {
			return !h.canDescribe(c, ResourceTopic, t.Topic)
		})
	}
	img, withFinished := h.Controller.Image(), finished.Attached(&requested.UnknownTags) != nil
	for _, topic := range topics {
		t := kmsg.NewDescribeShareGroupOffsetsResponseGroupTopic()
		t.Topic = topic.Topic
		if requested.Topics != nil && !h.authorizeTopic(c, OpDescribe, topic.Topic) {
			result.Topics = append(result.Topics, hiddenShareTopic(topic))
			continue
		}
		found := img.Topic(topic.Topic)
		if found != nil {
			t.TopicID = found.ID
		}
		keys := make([]state.Key, len(topic.Partitions))
		for i, index := range topic.Partitions {
			keys[i] = state.Key{Group: requested.GroupID, Topic: t.TopicID, Partition: index}
		}
		summaries, lags, ranges := make([]state.State, len(keys)), make([]int64, len(keys)), make([]finished.Ranges, len(keys))
		errs := eachShare(keys, func(i int, key state.Key) (err error) {
			lags[i] = -1
			if found != nil && key.Partition < 0 {
				return kerr.InvalidRequest
			}
			if found.Partition(key.Partition) == nil {
				summaries[i].StartOffset = -1 // uninitialized, as Kafka reports it
				return nil
			}
			// The client repeats the request, so don't wait for an election, which may never come.
			if states := img.Topic(ShareTopic); states != nil && !img.Alive(states.Partitions[coord.PartitionFor(ShareKey(key), int32(len(states.Partitions)))].Leader) {
				return kerr.CoordinatorNotAvailable
			}
			if summaries[i], err = h.ShareStore.Summary(ctx, key); err == nil && c.Version >= 1 {
				lags[i] = h.shareLag(ctx, key, topic.Topic, summaries[i])
			}
			if err == nil && withFinished {
				ranges[i], err = h.readFinished(ctx, key, summaries[i])
			}
			return err
		})
		for i, index := range topic.Partitions {
			one := kmsg.NewDescribeShareGroupOffsetsResponseGroupTopicPartition()
			one.Partition, one.StartOffset, one.LeaderEpoch = index, summaries[i].StartOffset, summaries[i].LeaderEpoch
			one.Lag = lags[i]
			if errs[i] != nil {
				one.StartOffset, one.ErrorCode, one.ErrorMessage = -1, errs[i].Code, &errs[i].Description
			} else if ranges[i] != nil {
				ranges[i].Attach(&one.UnknownTags)
			}
			t.Partitions = append(t.Partitions, one)
		}
		result.Topics = append(result.Topics, t)
	}
	return result
}

func hiddenShareTopic(topic kmsg.DescribeShareGroupOffsetsRequestGroupTopic) kmsg.DescribeShareGroupOffsetsResponseGroupTopic {
	hidden := kmsg.NewDescribeShareGroupOffsetsResponseGroupTopic()
	hidden.Topic = topic.Topic
	for _, index := range topic.Partitions {
		one := kmsg.NewDescribeShareGroupOffsetsResponseGroupTopicPartition()
		one.Partition, one.ErrorCode, one.ErrorMessage = index, kerr.TopicAuthorizationFailed.Code, &kerr.TopicAuthorizationFailed.Description
		hidden.Partitions = append(hidden.Partitions, one)
	}
	return hidden
}

// shareLag returns the number of a share-partition's records that have not completed delivery, or
// -1 if it is unknown.
func (h *Handler) shareLag(ctx context.Context, key state.Key, topic string, s state.State) int64 {
	if s.StartOffset < 0 || s.DeliveryComplete < 0 {
		return -1
	}
	end, err := h.ShareStore.EndOffset(ctx, topic, key.Partition)
	if err != nil {
		return -1
	}
	return max(end-s.StartOffset-int64(s.DeliveryComplete), 0)
}

// allShareTopics returns the topics for which a group has state, sorted by ID.
func allShareTopics(img *metadata.Image, known group.ShareTopics) []kmsg.DescribeShareGroupOffsetsRequestGroupTopic {
	ids := make([]metadata.UUID, 0, len(known.Topics))
	for id := range known.Topics {
		ids = append(ids, id)
	}
	slices.SortFunc(ids, assign.CompareTopics)
	var topics []kmsg.DescribeShareGroupOffsetsRequestGroupTopic
	for _, id := range ids {
		t := kmsg.NewDescribeShareGroupOffsetsRequestGroupTopic()
		t.Topic, t.Partitions = known.Topics[id].Name, known.Topics[id].Partitions
		if topic := img.TopicByID(id); topic != nil {
			t.Topic = topic.Name // it may have been restored under another name
		}
		topics = append(topics, t)
	}
	return topics
}
