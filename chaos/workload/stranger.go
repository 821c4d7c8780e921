package workload

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/pause"
	"odradek/chaos"
)

const (
	visitSession      = 3 * time.Second // session timeout of a stranger that joined
	visitShortTimeout = 200 * time.Millisecond
)

// visit runs a [chaos.Stranger], which repeatedly disrupts a group's rebalances. It stops when ctx
// is done, or memberSettles before the end of the run. Its own requests are not recorded in the
// history.
func visit(ctx context.Context, p *Process, plan chaos.Stranger, seed uint64) error {
	random := rand.New(rand.NewPCG(seed, 8))
	until := p.until(ctx)
	for pause.For(ctx, time.Duration(random.ExpFloat64()*float64(plan.Every))) && time.Until(until) > memberSettles {
		client, err := p.client()
		if err != nil {
			return err
		}
		s := &stranger{plan: plan, coordinator: coordinator{client: client, group: plan.Group, node: -1}}
		s.describe(ctx)
		switch random.IntN(4) {
		case 0: // only describes the group
		case 1:
			s.join(ctx, visitShortTimeout) // disconnects while it waits for the rebalance
		case 2:
			s.join(ctx, requestTimeout) // never requests its assignment
		case 3:
			s.join(ctx, requestTimeout)
			s.leave(ctx)
		}
		client.Close()
	}
	return nil
}

// stranger holds the state of one visit.
type stranger struct {
	plan        chaos.Stranger
	coordinator coordinator
	member      string // its member ID
}

// describe lists all groups and describes this one.
func (s *stranger) describe(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	admin := newAdmin(s.coordinator.client)
	_, _ = admin.ListGroups(ctx)
	_, _ = admin.DescribeGroups(ctx, s.plan.Group)
}

// join joins with the protocols of the group's members, and waits up to timeout for the response.
func (s *stranger) join(ctx context.Context, timeout time.Duration) {
	subscription := kmsg.NewConsumerMemberMetadata()
	subscription.Topics = s.plan.Topics
	req := kmsg.NewPtrJoinGroupRequest()
	req.Group, req.ProtocolType = s.plan.Group, "consumer"
	req.SessionTimeoutMillis, req.RebalanceTimeoutMillis = int32(visitSession.Milliseconds()), int32(visitSession.Milliseconds())
	for _, balancer := range []kgo.GroupBalancer{kgo.RangeBalancer(), kgo.CooperativeStickyBalancer()} {
		protocol := kmsg.NewJoinGroupRequestProtocol()
		protocol.Name, protocol.Metadata = balancer.ProtocolName(), subscription.AppendTo(nil)
		req.Protocols = append(req.Protocols, protocol)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for range 2 { // the first response only assigns the member ID
		resp, err := s.coordinator.request(ctx, req)
		if err != nil {
			return
		}
		response := resp.(*kmsg.JoinGroupResponse)
		req.MemberID, s.member = response.MemberID, response.MemberID
		if !errors.Is(kerr.ErrorForCode(response.ErrorCode), kerr.MemberIDRequired) {
			return
		}
	}
}

func (s *stranger) leave(ctx context.Context) {
	leaving := kmsg.NewLeaveGroupRequestMember()
	leaving.MemberID = s.member
	req := kmsg.NewPtrLeaveGroupRequest()
	req.Group, req.Members = s.plan.Group, []kmsg.LeaveGroupRequestMember{leaving}
	_, _ = s.coordinator.request(ctx, req) // no check depends on the result
}
