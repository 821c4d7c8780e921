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

// OffsetCommit, key 8, versions 2 to 10, responds once the offsets are committed to the offsets
// topic.
//
//	v2   retention time (until v4)
//	v6   the leader epoch of the offset
//	v7   static members
//	v9   GROUP_ID_NOT_FOUND
//	v10  topic IDs
func (h *Handler) offsetCommit(_ context.Context, c call, req *kmsg.OffsetCommitRequest) {
	if err := h.checkGroupWrite(c, req.Group); err != nil {
		c.reply(group.CommitResponse(req, err))
		return
	}
	byID := c.Version >= 10
	known := *req
	var rejected []kmsg.OffsetCommitResponseTopic
	known.Topics, rejected = offsetCommitTopics.separate(h, c, byID, req.Topics)
	to := completer[*kmsg.OffsetCommitResponse]{
		responder[*kmsg.OffsetCommitResponse]{c, func(err *kerr.Error) *kmsg.OffsetCommitResponse { return group.CommitResponse(&known, err) }},
		func(resp *kmsg.OffsetCommitResponse) {
			resp.Topics = offsetCommitTopics.join(rejected, resp.Topics)
		},
	}
	if len(known.Topics) == 0 {
		to.Answer(kmsg.NewPtrOffsetCommitResponse())
		return
	}
	h.Groups.Do(req.Group, to, func(m *group.Machine, now time.Time) coord.Effects {
		if !h.admitToGroup(to.call, to.Refuse, m, req.Group, newOffsets(m, &known)) {
			return coord.Effects{}
		}
		e := m.Commit(to, &known, now)
		if len(e.Records) > 0 && h.isReset(to.call, m, &known, now) {
			return h.recordOffsets(to.call, m, known.Group, e)
		}
		return e
	})
}

var offsetCommitTopics = offsetTopics[kmsg.OffsetCommitRequestTopic, kmsg.OffsetCommitRequestTopicPartition, kmsg.OffsetCommitResponseTopic, kmsg.OffsetCommitResponseTopicPartition]{
	requestFields: func(t *kmsg.OffsetCommitRequestTopic) (*metadata.UUID, *string, *[]kmsg.OffsetCommitRequestTopicPartition) {
		return (*metadata.UUID)(&t.TopicID), &t.Topic, &t.Partitions
	},
	index: func(p *kmsg.OffsetCommitRequestTopicPartition) int32 { return p.Partition },
	newResponse: func(id metadata.UUID, name string) kmsg.OffsetCommitResponseTopic {
		return kmsg.OffsetCommitResponseTopic{TopicID: id, Topic: name}
	},
	responseFields: func(t *kmsg.OffsetCommitResponseTopic) (metadata.UUID, string, *[]kmsg.OffsetCommitResponseTopicPartition) {
		return t.TopicID, t.Topic, &t.Partitions
	},
	failedPartition: func(partition int32, code int16) kmsg.OffsetCommitResponseTopicPartition {
		return kmsg.OffsetCommitResponseTopicPartition{Partition: partition, ErrorCode: code}
	},
}
