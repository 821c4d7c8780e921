package api

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
	"odradek/broker/group"
	"odradek/broker/protocol/paging"
)

// filterValuesMax limits the filters of ListGroups and ListTransactions. A coordinator compares
// each value with each of its groups or transactions, including those of other users.
const filterValuesMax = 1000

// ListGroups, key 16, versions 0 to 5, returns the groups that this node coordinates.
//
//	v4  group states and a state filter (KIP-518)
//	v5  group types and a type filter (KIP-848)
func (h *Handler) listGroups(_ context.Context, c call, req *kmsg.ListGroupsRequest) {
	if len(req.StatesFilter)+len(req.TypesFilter) > filterValuesMax {
		c.reply(&kmsg.ListGroupsResponse{ErrorCode: kerr.InvalidRequest.Code})
		return
	}
	done := func(shards []any) {
		resp := kmsg.NewPtrListGroupsResponse()
		resp.Groups = []kmsg.ListGroupsResponseGroup{}
		clusterWide := h.canDescribe(c, ResourceCluster, clusterName)
		for _, shard := range shards {
			switch found := shard.(type) {
			case *kerr.Error:
				// NOT_COORDINATOR means that the shard has just moved to another node. That is not
				// an error here, because the new coordinator lists the shard's groups.
				if found != kerr.NotCoordinator {
					resp.ErrorCode = found.Code
				}
			case []kmsg.ListGroupsResponseGroup:
				for _, each := range found {
					if clusterWide || h.canDescribe(c, ResourceGroup, each.Group) {
						resp.Groups = append(resp.Groups, each)
					}
				}
			}
		}
		if resp.ErrorCode != 0 {
			resp.Groups = nil
		}
		resp.Groups = paging.Cut(resp.Groups, &req.UnknownTags, &resp.UnknownTags, func(g kmsg.ListGroupsResponseGroup) (string, int) {
			return g.Group, len(g.ProtocolType)
		})
		c.reply(resp)
	}
	onError := func(_ int, err *kerr.Error) any { return err }
	h.Groups.Each(func(n int) []coord.Caller { return newGather(n, onError, done).callers() },
		func(m *group.Machine, to coord.Caller, _ time.Time) coord.Effects {
			return m.List(to, req.StatesFilter, req.TypesFilter)
		})
}
