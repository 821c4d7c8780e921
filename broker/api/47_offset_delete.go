package api

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
	"odradek/broker/group"
	"odradek/broker/metadata"
)

// OffsetDelete, key 47, version 0, deletes a group's committed offsets for topics that no member
// subscribes to (KIP-496).
func (h *Handler) offsetDelete(_ context.Context, c call, req *kmsg.OffsetDeleteRequest) {
	errorResponse := func(err *kerr.Error) *kmsg.OffsetDeleteResponse {
		resp := kmsg.NewPtrOffsetDeleteResponse()
		resp.ErrorCode = err.Code
		return resp
	}
	if !h.authorizeGroup(c, OpDelete, req.Group) {
		c.reply(errorResponse(kerr.GroupAuthorizationFailed))
		return
	}
	known := *req
	var rejected []kmsg.OffsetDeleteResponseTopic
	known.Topics, rejected = offsetDeleteTopics.separate(h, c, false, req.Topics)
	to := completer[*kmsg.OffsetDeleteResponse]{responder[*kmsg.OffsetDeleteResponse]{c, errorResponse}, func(resp *kmsg.OffsetDeleteResponse) {
		if resp.ErrorCode == 0 {
			resp.Topics = offsetDeleteTopics.join(rejected, resp.Topics)
		}
	}}
	h.Groups.Do(req.Group, to, func(m *group.Machine, now time.Time) coord.Effects {
		return h.recordOffsets(c, m, req.Group, m.DeleteOffsets(to, &known, now))
	})
}

var offsetDeleteTopics = offsetTopics[kmsg.OffsetDeleteRequestTopic, kmsg.OffsetDeleteRequestTopicPartition, kmsg.OffsetDeleteResponseTopic, kmsg.OffsetDeleteResponseTopicPartition]{
	requestFields: func(t *kmsg.OffsetDeleteRequestTopic) (*metadata.UUID, *string, *[]kmsg.OffsetDeleteRequestTopicPartition) {
		return new(metadata.UUID), &t.Topic, &t.Partitions
	},
	index: func(p *kmsg.OffsetDeleteRequestTopicPartition) int32 { return p.Partition },
	newResponse: func(_ metadata.UUID, name string) kmsg.OffsetDeleteResponseTopic {
		return kmsg.OffsetDeleteResponseTopic{Topic: name}
	},
	responseFields: func(t *kmsg.OffsetDeleteResponseTopic) (metadata.UUID, string, *[]kmsg.OffsetDeleteResponseTopicPartition) {
		return metadata.UUID{}, t.Topic, &t.Partitions
	},
	failedPartition: func(partition int32, code int16) kmsg.OffsetDeleteResponseTopicPartition {
		return kmsg.OffsetDeleteResponseTopicPartition{Partition: partition, ErrorCode: code}
	},
}
