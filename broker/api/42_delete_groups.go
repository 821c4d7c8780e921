package api

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
	"odradek/broker/group"
	"odradek/broker/protocol/changes"
)

// DeleteGroups, key 42, versions 0 to 3, deletes empty groups and their committed offsets.
// Version 3 adds an error message, which stays null, as in Kafka for an unknown or non-empty group.
func (h *Handler) deleteGroups(_ context.Context, c call, req *kmsg.DeleteGroupsRequest) {
	parts := newGather(len(req.Groups), func(i int, err *kerr.Error) kmsg.DeleteGroupsResponseGroup {
		failed := kmsg.NewDeleteGroupsResponseGroup()
		failed.Group, failed.ErrorCode = req.Groups[i], err.Code
		return failed
	}, func(deleted []kmsg.DeleteGroupsResponseGroup) {
		resp := kmsg.NewPtrDeleteGroupsResponse()
		resp.Groups = deleted
		c.reply(resp)
	})
	for i, to := range parts.callers() {
		id := req.Groups[i]
		if !h.authorizeGroup(c, OpDelete, id) {
			to.Refuse(kerr.GroupAuthorizationFailed)
			continue
		}
		h.Groups.Do(id, to, func(m *group.Machine, _ time.Time) coord.Effects {
			if m.IsShare(id) {
				return m.ShareState(shareDeleter{h, c, id, to}, id)
			}
			return h.recordOffsets(c, m, id, m.Delete(to, id))
		})
	}
}

// shareDeleter deletes a share group's state at the share coordinator before it deletes the group,
// so that no orphaned state remains.
type shareDeleter struct {
	h  *Handler
	c  call
	id string
	to coord.Caller
}

// Refuse implements coord.Caller.
func (s shareDeleter) Refuse(err *kerr.Error) { s.to.Refuse(err) }

// Answer implements coord.Caller.
func (s shareDeleter) Answer(response any) {
	topics := response.(group.ShareTopics)
	s.h.inBackground(func(ctx context.Context) {
		var items []changes.Item
		if topics.Empty {
			items = s.h.shareOffsetItems(ctx, s.id, topics.Topics)
			if err := s.h.deleteShareStates(ctx, s.id, topics.Topics); err != nil {
				s.to.Refuse(err)
				return
			}
		}
		s.h.Groups.Do(s.id, s.to, func(m *group.Machine, _ time.Time) coord.Effects {
			return whenCommitted(m.Delete(s.to, s.id), func() { s.h.record(s.c, changes.ShareGroup, s.id, items) })
		})
	})
}
