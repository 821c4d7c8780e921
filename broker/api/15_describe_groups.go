package api

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
	"odradek/broker/group"
)

// DescribeGroups, key 15, versions 0 to 6, returns the state and members of groups.
//
//	v3  authorized operations (KIP-430)
//	v6  an unknown group gets GROUP_ID_NOT_FOUND instead of the state Dead
func (h *Handler) describeGroups(_ context.Context, c call, req *kmsg.DescribeGroupsRequest) {
	h.commitHints.noteDescription(c)
	parts := newGather(len(req.Groups), func(i int, err *kerr.Error) kmsg.DescribeGroupsResponseGroup {
		failed := kmsg.NewDescribeGroupsResponseGroup()
		failed.Group, failed.ErrorCode = req.Groups[i], err.Code
		return failed
	}, func(described []kmsg.DescribeGroupsResponseGroup) {
		resp := kmsg.NewPtrDescribeGroupsResponse()
		resp.Groups = described
		for i := range described {
			if req.IncludeAuthorizedOperations && described[i].ErrorCode == 0 {
				described[i].AuthorizedOperations = h.authorizedOperations(c, ResourceGroup, described[i].Group)
			}
		}
		c.reply(resp)
	})
	for i, to := range parts.callers() {
		id := req.Groups[i]
		if !h.authorizeGroup(c, OpDescribe, id) {
			to.Refuse(kerr.GroupAuthorizationFailed)
			continue
		}
		h.Groups.Do(id, to, func(m *group.Machine, now time.Time) coord.Effects {
			if len(req.Groups) == 1 && m.IsIdle(id) {
				h.commitHints.noteEmptyGroup(c, id, now.UnixMilli())
			}
			return m.Describe(to, id, c.Version)
		})
	}
}
