package api

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
	"odradek/broker/group"
	"odradek/broker/internal/budget"
	"odradek/broker/metadata"
	"odradek/broker/protocol/changes"
	"odradek/broker/protocol/finished"
	"odradek/broker/share/state"
)

// AlterShareGroupOffsets, key 91, version 0 (KIP-932), resets the start offsets of an empty share
// group. A missing group is created, provided that at least one of the topics exists.
func (h *Handler) alterShareGroupOffsets(_ context.Context, c call, req *kmsg.AlterShareGroupOffsetsRequest) {
	resp := kmsg.NewPtrAlterShareGroupOffsetsResponse()
	h.inBackground(func(ctx context.Context) {
		defer c.reply(resp)
		known, text, err := h.shareTopics(ctx, req.GroupID)
		switch rejection := h.checkGroupWrite(c, req.GroupID); {
		case rejection != nil:
			err, text = rejection, &rejection.Description
		case req.GroupID == "":
			err, text = kerr.InvalidGroupID, &kerr.InvalidGroupID.Description
		case known.Missing && h.admit(c, budget.Usage{budget.Groups: {Count: 1, DataBytes: len(req.GroupID)}}) != nil:
			err, text = errOverBudget, &errOverBudget.Description
		case known.Missing:
			err = nil
		case err == nil && !known.Empty:
			err, text = kerr.NonEmptyGroup, &kerr.NonEmptyGroup.Description
		}
		if err != nil {
			resp.ErrorCode, resp.ErrorMessage = err.Code, text
			return
		}
		var items []changes.Item
		for _, topic := range req.Topics {
			result, changed := h.alterShareTopic(ctx, c, req.GroupID, topic)
			resp.Topics, items = append(resp.Topics, result), append(items, changed...)
		}
		if c.peer.SoftwareName != changes.MirrorSoftware {
			h.record(c, changes.ShareGroup, req.GroupID, items)
		}
	})
}

func (h *Handler) alterShareTopic(ctx context.Context, c call, id string, topic kmsg.AlterShareGroupOffsetsRequestTopic) (result kmsg.AlterShareGroupOffsetsResponseTopic, items []changes.Item) {
	result = kmsg.NewAlterShareGroupOffsetsResponseTopic()
	result.Topic = topic.Topic
	found, err := h.topicFor(c, OpRead, h.Controller.Image(), false, metadata.UUID{}, topic.Topic)
	if found != nil {
		result.TopicID = found.ID
	}
	if err == nil {
		// Record the topic in the group first, so that its state at the share coordinator is
		// deleted together with the group.
		err = h.beginShareTopic(ctx, id, found.ID)
	}
	keys := make([]state.Key, len(topic.Partitions))
	for i, part := range topic.Partitions {
		keys[i] = state.Key{Group: id, Topic: result.TopicID, Partition: part.Partition}
	}
	old := make([]int64, len(keys))
	errs := eachShare(keys, func(i int, key state.Key) error {
		switch {
		case err != nil:
			return err
		case found.Partition(key.Partition) == nil:
			return kerr.UnknownTopicOrPartition
		}
		before, err := h.ShareStore.Summary(ctx, key)
		if err != nil {
			return err
		}
		old[i] = before.StartOffset
		return h.resetShare(ctx, key, before, topic.Partitions[i].StartOffset, finished.Attached(&topic.Partitions[i].UnknownTags))
	})
	for i, part := range topic.Partitions {
		one := kmsg.NewAlterShareGroupOffsetsResponseTopicPartition()
		one.Partition = part.Partition
		if errs[i] != nil {
			one.ErrorCode, one.ErrorMessage = errs[i].Code, &errs[i].Description
		} else {
			items = append(items, h.offsetItem(topic.Topic, part.Partition, old[i], part.StartOffset))
		}
		result.Partitions = append(result.Partitions, one)
	}
	return result, items
}

func (h *Handler) beginShareTopic(ctx context.Context, id string, topic metadata.UUID) error {
	result, err := h.callGroupCoordinator(ctx, id, func(m *group.Machine, to coord.Caller, _ time.Time) coord.Effects {
		return m.BeginShareTopic(to, id, topic)
	})
	if err != nil {
		return err
	}
	if groupErr := result.(group.ShareTopics).Err; groupErr != nil {
		return groupErr
	}
	return nil
}
