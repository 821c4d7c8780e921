package answers

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/chaos"
)

func validRequests(p *chaos.Plan) { p.ValidRequests = true }

func TestValidRequestMustNotBeRejected(t *testing.T) {
	limited := func(p *chaos.Plan) {
		p.Schedule = chaos.Schedule{{Params: chaos.Params{Settings: "group.share.max.size=1"}}}
	}
	for name, c := range map[string]struct {
		plan []func(*chaos.Plan)
		err  *kerr.Error
		want []string
	}{
		"invalid":             {[]func(*chaos.Plan){validRequests}, kerr.InvalidRequest, []string{"valid-rejected"}},
		"retriable":           {[]func(*chaos.Plan){validRequests}, kerr.NotCoordinator, nil},
		"full":                {[]func(*chaos.Plan){validRequests}, kerr.GroupMaxSizeReached, []string{"valid-rejected"}},
		"full with a limit":   {[]func(*chaos.Plan){validRequests, limited}, kerr.GroupMaxSizeReached, nil},
		"in an older plan":    {nil, kerr.InvalidRequest, nil},
		"of a user's program": {[]func(*chaos.Plan){validRequests, func(p *chaos.Plan) { p.App = &chaos.App{} }}, kerr.InvalidRequest, nil},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := newCluster(t, c.plan...)
			cluster.exchange(1, 1, &kmsg.ShareGroupHeartbeatRequest{Version: 1}, &kmsg.ShareGroupHeartbeatResponse{ErrorCode: c.err.Code})
			cluster.expect(c.want...)
		})
	}
}

func TestErrorMustBeOneThatClientsExpectOfTheAPI(t *testing.T) {
	c := newCluster(t, validRequests)
	c.exchange(1, 1, &kmsg.ShareFetchRequest{Version: 1}, &kmsg.ShareFetchResponse{ErrorCode: kerr.NotCoordinator.Code})
	c.expect("valid-rejected")
}

func TestProducersExpectAStaleMemberEpochOnlyFromVersion6(t *testing.T) {
	for version, want := range map[int16][]string{5: {"valid-rejected"}, 6: nil} {
		c := newCluster(t, validRequests)
		c.exchange(1, 1,
			&kmsg.TxnOffsetCommitRequest{Version: version, Topics: []kmsg.TxnOffsetCommitRequestTopic{{Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{}}}}},
			&kmsg.TxnOffsetCommitResponse{Topics: []kmsg.TxnOffsetCommitResponseTopic{{
				Partitions: []kmsg.TxnOffsetCommitResponseTopicPartition{{ErrorCode: kerr.StaleMemberEpoch.Code}},
			}}})
		c.expect(want...)
	}
}

func TestStaticMemberThatLeavesWithoutItsIDMayBeRejected(t *testing.T) {
	c, rejected := newCluster(t, validRequests), &kmsg.ConsumerGroupHeartbeatResponse{ErrorCode: kerr.InvalidRequest.Code}
	c.exchange(1, 1, &kmsg.ConsumerGroupHeartbeatRequest{MemberEpoch: -2}, rejected)
	c.expect()
	c.exchange(1, 2, &kmsg.ConsumerGroupHeartbeatRequest{MemberEpoch: -2, InstanceID: ptr("a")}, rejected)
	c.expect("valid-rejected")
}

func TestMigrationPolicyMayRejectAClassicMember(t *testing.T) {
	cluster := newCluster(t, validRequests, func(p *chaos.Plan) {
		p.Schedule = chaos.Schedule{{Params: chaos.Params{Settings: "group.consumer.migration.policy=disabled"}}}
	})
	cluster.exchange(1, 1, &kmsg.JoinGroupRequest{Version: 9, Group: "g"}, &kmsg.JoinGroupResponse{ErrorCode: kerr.InconsistentGroupProtocol.Code})
	cluster.expect()
}

// Kafka 4.3 rejects the member in the first case too.
func TestLoadedGroupMayRejectAMemberWithoutItsStoredProtocol(t *testing.T) {
	for name, c := range map[string]struct {
		node              int
		offered, replaced string
		point             string
		want              []string
	}{
		"another coordinator":      {2, "sticky", "", "roll-early", nil},
		"the same coordinator":     {1, "sticky", "", "roll-early", []string{"valid-rejected"}},
		"a failed commit":          {1, "sticky", "", "forsake-append", nil},
		"the protocol is offered":  {2, "range", "", "forsake-append", []string{"valid-rejected"}},
		"the record was rewritten": {2, "sticky", "sticky", "forsake-append", []string{"valid-rejected"}},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := newCluster(t, validRequests, func(p *chaos.Plan) { p.Cluster.Buggify = &chaos.Buggify{Points: []string{c.point}} })
			join := func(protocols ...string) *kmsg.JoinGroupRequest {
				req := &kmsg.JoinGroupRequest{Version: 9, Group: "g", ProtocolType: "consumer"}
				for _, name := range protocols {
					req.Protocols = append(req.Protocols, kmsg.JoinGroupRequestProtocol{Name: name})
				}
				return req
			}
			cluster.exchange(1, 1, join("range", "sticky"), &kmsg.JoinGroupResponse{Generation: 1, Protocol: ptr("range"), MemberID: "a", LeaderID: "b"})
			if c.replaced != "" {
				cluster.exchange(1, 2, &kmsg.SyncGroupRequest{Version: 5, Group: "g", Generation: 2}, &kmsg.SyncGroupResponse{Protocol: &c.replaced})
			}
			cluster.expect()
			cluster.exchange(c.node, 3, join(c.offered), &kmsg.JoinGroupResponse{ErrorCode: kerr.InconsistentGroupProtocol.Code})
			cluster.expect(c.want...)
		})
	}
}

func TestResponseMustCoverTheRequestedPartitions(t *testing.T) {
	c := newCluster(t, validRequests)
	req := &kmsg.DeleteRecordsRequest{Topics: []kmsg.DeleteRecordsRequestTopic{{Topic: "t", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: 0}, {Partition: 1}}}}}
	respond := func(results ...kmsg.DeleteRecordsResponseTopicPartition) {
		c.exchange(1, 1, req, &kmsg.DeleteRecordsResponse{Topics: []kmsg.DeleteRecordsResponseTopic{{Topic: "t", Partitions: results}}})
	}
	respond(kmsg.DeleteRecordsResponseTopicPartition{Partition: 1}, kmsg.DeleteRecordsResponseTopicPartition{Partition: 0})
	c.expect()
	respond(kmsg.DeleteRecordsResponseTopicPartition{Partition: 1, ErrorCode: kerr.InvalidRequest.Code})
	c.expect("valid-rejected", "response-malformed")
}

func TestResponseMustNotContradictItself(t *testing.T) {
	acquired := func(second int64) kmsg.Response {
		return &kmsg.ShareFetchResponse{Topics: []kmsg.ShareFetchResponseTopic{{Partitions: []kmsg.ShareFetchResponseTopicPartition{{
			AcquiredRecords: []kmsg.ShareFetchResponseTopicPartitionAcquiredRecord{{LastOffset: 4, DeliveryCount: 1}, {FirstOffset: second, LastOffset: 9, DeliveryCount: 1}},
		}}}}}
	}
	joined := func(member string) kmsg.Response {
		return &kmsg.JoinGroupResponse{Protocol: ptr("range"), MemberID: "a", LeaderID: "a", Members: []kmsg.JoinGroupResponseMember{{MemberID: member}}}
	}
	listed := func(producer int64) kmsg.Response {
		return &kmsg.ListTransactionsResponse{TransactionStates: []kmsg.ListTransactionsResponseTransactionState{{TransactionalID: "x", ProducerID: producer}}}
	}
	fetched := func(partition int32) kmsg.Response {
		return &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{Topic: "t", Partitions: []kmsg.FetchResponseTopicPartition{{Partition: partition}}}}}
	}
	for _, each := range []struct {
		req          kmsg.Request
		right, wrong kmsg.Response
	}{
		{&kmsg.ShareFetchRequest{Version: 1}, acquired(5), acquired(4)},
		{&kmsg.JoinGroupRequest{Version: 5, Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range"}}}, joined("a"), joined("b")},
		{&kmsg.ListTransactionsRequest{}, listed(3), listed(-1)},
		{&kmsg.FetchRequest{Version: 12, Topics: []kmsg.FetchRequestTopic{{Topic: "t", Partitions: []kmsg.FetchRequestTopicPartition{{}}}}}, fetched(0), fetched(1)},
	} {
		t.Run(kmsg.NameForKey(each.req.Key()), func(t *testing.T) {
			c := newCluster(t, validRequests)
			c.exchange(1, 1, each.req, each.right)
			c.expect()
			c.exchange(1, 2, each.req, each.wrong)
			c.expect("response-malformed")
		})
	}
}
