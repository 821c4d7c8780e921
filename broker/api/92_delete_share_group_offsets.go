package api

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
	"odradek/broker/group"
	"odradek/broker/metadata"
	"odradek/broker/protocol/changes"
)

// DeleteShareGroupOffsets, key 92, version 0 (KIP-932), deletes an empty share group's state for
// the given topics.
func (h *Handler) deleteShareGroupOffsets(_ context.Context, c call, req *kmsg.DeleteShareGroupOffsetsRequest) {
	resp := kmsg.NewPtrDeleteShareGroupOffsetsResponse()
	h.inBackground(func(ctx context.Context) {
		defer c.reply(resp)
		known, text, err := h.shareTopics(ctx, req.GroupID)
		switch {
		case !h.authorizeGroup(c, OpDelete, req.GroupID):
			err, text = kerr.GroupAuthorizationFailed, &kerr.GroupAuthorizationFailed.Description
		case req.GroupID == "":
			err, text = kerr.InvalidGroupID, &kerr.InvalidGroupID.Description
		case err == nil && !known.Empty:
			err, text = kerr.NonEmptyGroup, &kerr.NonEmptyGroup.Description
		}
		if err != nil {
			resp.ErrorCode, resp.ErrorMessage = err.Code, text
			return
		}
		for _, topic := range req.Topics {
			resp.Topics = append(resp.Topics, h.deleteShareTopic(ctx, c, req.GroupID, topic.Topic, known))
		}
	})
}

func (h *Handler) deleteShareTopic(ctx context.Context, c call, id, topic string, known group.ShareTopics) kmsg.DeleteShareGroupOffsetsResponseTopic {
	result := kmsg.NewDeleteShareGroupOffsetsResponseTopic()
	result.Topic = topic
	found, err := h.topicFor(c, OpRead, h.Controller.Image(), false, metadata.UUID{}, topic)
	if err == nil {
		result.TopicID = found.ID
		if of, has := known.Topics[found.ID]; has {
			items := h.shareOffsetItems(ctx, id, map[metadata.UUID]group.ShareTopic{found.ID: of})
			if err = h.deleteShareState(ctx, id, found.ID, of); err == nil {
				h.record(c, changes.ShareGroup, id, items)
			}
		}
	}
	if err != nil {
		code := toKafkaError(err)
		result.ErrorCode, result.ErrorMessage = code.Code, &code.Description
	}
	return result
}

// deleteShareState deletes a topic's state at the share coordinator, and then removes the topic
// from the group.
func (h *Handler) deleteShareState(ctx context.Context, id string, topic metadata.UUID, of group.ShareTopic) error {
	if err := h.deleteShareStates(ctx, id, map[metadata.UUID]group.ShareTopic{topic: of}); err != nil {
		return err
	}
	_, err := h.callGroupCoordinator(ctx, id, func(m *group.Machine, to coord.Caller, _ time.Time) coord.Effects {
		return m.ForgetShareTopics(to, id, []metadata.UUID{topic})
	})
	if err != nil {
		return err.(*kerr.Error)
	}
	return nil
}
