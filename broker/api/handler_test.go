package api

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/acl"
	"odradek/broker/protocol/restored"
	"odradek/broker/server"
)

// TestEveryVersionResponds sends an empty request of each API in each version, and decodes the
// response in that version.
func TestEveryVersionResponds(t *testing.T) {
	for _, each := range handlers {
		for version := each.min; version <= each.max; version++ {
			h := newFixture(t)
			h.controller.respond = func(req kmsg.Request) (kmsg.Response, error) { return req.ResponseKind(), nil }
			req := kmsg.RequestForKey(int16(each.key))
			if produce, ok := req.(*kmsg.ProduceRequest); ok {
				produce.Acks = 1
			}
			if acls, ok := req.(*kmsg.DescribeACLsRequest); ok {
				acls.ResourceType, acls.ResourcePatternType, acls.Operation, acls.PermissionType = 1, 1, 1, 1
			}
			do[kmsg.Response](h, version, req)
		}
	}
}

// With an authorizer that denies everything, every request fails with an authorization error and
// has no effect.
func TestUnauthorizedRequestsAreRejected(t *testing.T) {
	topicA := "a"
	for _, test := range []struct {
		name    string
		version int16
		req     kmsg.Request
		code    func(kmsg.Response) int16
		want    *kerr.Error
	}{
		{"produce", 9, produceTo("a", 0), func(r kmsg.Response) int16 { return r.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode }, kerr.TopicAuthorizationFailed},
		{"produce by id", 13, produceTo("a", 0), func(r kmsg.Response) int16 { return r.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode }, kerr.TopicAuthorizationFailed},
		{"produce to an unknown topic", 9, produceTo("none", 0), func(r kmsg.Response) int16 { return r.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode }, kerr.TopicAuthorizationFailed},
		{"fetch", 12, fetchOf(-1, "a", 0), func(r kmsg.Response) int16 { return r.(*kmsg.FetchResponse).Topics[0].Partitions[0].ErrorCode }, kerr.TopicAuthorizationFailed},
		{"fetch as a follower", 12, fetchOf(2, "a", 0), func(r kmsg.Response) int16 { return r.(*kmsg.FetchResponse).Topics[0].Partitions[0].ErrorCode }, kerr.TopicAuthorizationFailed},
		{"metadata", 12, metadataOf("a"), func(r kmsg.Response) int16 { return r.(*kmsg.MetadataResponse).Topics[0].ErrorCode }, kerr.TopicAuthorizationFailed},
		{"metadata by id", 12, metadataByID(idA), func(r kmsg.Response) int16 { return r.(*kmsg.MetadataResponse).Topics[0].ErrorCode }, kerr.TopicAuthorizationFailed},
		{"all metadata", 12, &kmsg.MetadataRequest{}, func(r kmsg.Response) int16 { return int16(len(r.(*kmsg.MetadataResponse).Topics)) }, nil},
		{"list offsets", 7, listOf("a", 0, -1), func(r kmsg.Response) int16 { return r.(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].ErrorCode }, kerr.TopicAuthorizationFailed},
		{"offset for epoch", 4, &kmsg.OffsetForLeaderEpochRequest{Topics: []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: "a", Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{}}}}},
			func(r kmsg.Response) int16 {
				return r.(*kmsg.OffsetForLeaderEpochResponse).Topics[0].Partitions[0].ErrorCode
			}, kerr.TopicAuthorizationFailed},
		{"create topics", 7, &kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "new"}}}, func(r kmsg.Response) int16 { return r.(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode }, kerr.TopicAuthorizationFailed},
		{"delete topics", 6, &kmsg.DeleteTopicsRequest{Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: &topicA}}}, func(r kmsg.Response) int16 { return r.(*kmsg.DeleteTopicsResponse).Topics[0].ErrorCode }, kerr.TopicAuthorizationFailed},
		{"delete topics by id", 6, &kmsg.DeleteTopicsRequest{Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: idA}}}, func(r kmsg.Response) int16 { return r.(*kmsg.DeleteTopicsResponse).Topics[0].ErrorCode }, kerr.TopicAuthorizationFailed},
		{"create partitions", 3, &kmsg.CreatePartitionsRequest{Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "a", Count: 9}}}, func(r kmsg.Response) int16 { return r.(*kmsg.CreatePartitionsResponse).Topics[0].ErrorCode }, kerr.TopicAuthorizationFailed},
		{"producer id", 4, &kmsg.InitProducerIDRequest{ProducerID: -1, ProducerEpoch: -1}, func(r kmsg.Response) int16 { return r.(*kmsg.InitProducerIDResponse).ErrorCode }, kerr.ClusterAuthorizationFailed},
		{"elect leaders", 2, &kmsg.ElectLeadersRequest{}, func(r kmsg.Response) int16 { return r.(*kmsg.ElectLeadersResponse).ErrorCode }, kerr.ClusterAuthorizationFailed},
		{"describe a topic's configs", 4, describeConfigsOf(kmsg.ConfigResourceTypeTopic, "a"), func(r kmsg.Response) int16 { return r.(*kmsg.DescribeConfigsResponse).Resources[0].ErrorCode }, kerr.TopicAuthorizationFailed},
		{"describe a broker's configs", 4, describeConfigsOf(kmsg.ConfigResourceTypeBroker, "1"), func(r kmsg.Response) int16 { return r.(*kmsg.DescribeConfigsResponse).Resources[0].ErrorCode }, kerr.ClusterAuthorizationFailed},
		{"alter configs", 2, &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "a"}}},
			func(r kmsg.Response) int16 { return r.(*kmsg.AlterConfigsResponse).Resources[0].ErrorCode }, kerr.TopicAuthorizationFailed},
		{"incremental alter configs", 1, &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker}}},
			func(r kmsg.Response) int16 {
				return r.(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode
			}, kerr.ClusterAuthorizationFailed},
		{"describe a group's configs", 4, describeConfigsOf(kmsg.ConfigResourceTypeGroupConfig, "g"), func(r kmsg.Response) int16 { return r.(*kmsg.DescribeConfigsResponse).Resources[0].ErrorCode }, kerr.GroupAuthorizationFailed},
		{"alter a group's configs", 2, &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "g"}}},
			func(r kmsg.Response) int16 { return r.(*kmsg.AlterConfigsResponse).Resources[0].ErrorCode }, kerr.GroupAuthorizationFailed},
		{"reassign", 1, &kmsg.AlterPartitionAssignmentsRequest{}, func(r kmsg.Response) int16 { return r.(*kmsg.AlterPartitionAssignmentsResponse).ErrorCode }, kerr.ClusterAuthorizationFailed},
		{"list reassignments", 0, &kmsg.ListPartitionReassignmentsRequest{}, func(r kmsg.Response) int16 { return r.(*kmsg.ListPartitionReassignmentsResponse).ErrorCode }, kerr.ClusterAuthorizationFailed},
		{"list config resources", 1, &kmsg.ListConfigResourcesRequest{}, func(r kmsg.Response) int16 { return r.(*kmsg.ListConfigResourcesResponse).ErrorCode }, kerr.ClusterAuthorizationFailed},
		{"update features", 1, &kmsg.UpdateFeaturesRequest{}, func(r kmsg.Response) int16 { return r.(*kmsg.UpdateFeaturesResponse).ErrorCode }, kerr.ClusterAuthorizationFailed},
		{"unregister a broker", 0, &kmsg.UnregisterBrokerRequest{}, func(r kmsg.Response) int16 { return r.(*kmsg.UnregisterBrokerResponse).ErrorCode }, kerr.ClusterAuthorizationFailed},
		{"describe SCRAM users", 0, &kmsg.DescribeUserSCRAMCredentialsRequest{}, func(r kmsg.Response) int16 { return r.(*kmsg.DescribeUserSCRAMCredentialsResponse).ErrorCode }, kerr.ClusterAuthorizationFailed},
		{"alter SCRAM users", 0, &kmsg.AlterUserSCRAMCredentialsRequest{Deletions: []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: "u"}}},
			func(r kmsg.Response) int16 {
				return r.(*kmsg.AlterUserSCRAMCredentialsResponse).Results[0].ErrorCode
			}, kerr.ClusterAuthorizationFailed},
		{"create ACLs", 3, &kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{ResourceType: 2, ResourcePatternType: 3, Operation: 3, PermissionType: 3}}},
			func(r kmsg.Response) int16 { return r.(*kmsg.CreateACLsResponse).Results[0].ErrorCode }, kerr.ClusterAuthorizationFailed},
		{"describe topic partitions", 0, &kmsg.DescribeTopicPartitionsRequest{Topics: []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: "a"}}},
			func(r kmsg.Response) int16 { return r.(*kmsg.DescribeTopicPartitionsResponse).Topics[0].ErrorCode }, kerr.TopicAuthorizationFailed},
	} {
		t.Run(test.name, func(t *testing.T) {
			h := newFixture(t)
			h.Authorizer = func(*server.Peer, Operation, ResourceType, string) bool { return false }
			resp := do[kmsg.Response](h, test.version, test.req)
			want := int16(0)
			if test.want != nil {
				want = test.want.Code
			}
			if got := test.code(resp); got != want {
				t.Errorf("code %d, want %d", got, want)
			}
			if len(h.controller.requests) > 0 {
				t.Errorf("the controller got requests %v, want none", h.controller.requests)
			}
			for _, p := range h.a[:2] {
				if len(p.appended)+len(p.fetched) > 0 {
					t.Error("an unauthorized request read or wrote a partition")
				}
			}
		})
	}
}

func TestStaleACLsDisconnectAllButSuperUsers(t *testing.T) {
	h := newFixture(t)
	h.ACLs = acl.NewAuthorizer(acl.Options{UpToDate: func() time.Time { return time.Time{} }, StaleMax: time.Minute}, slog.New(slog.DiscardHandler))
	if err := <-h.begin(t.Context(), 12, metadataOf("a")).closed; !errors.Is(err, errStaleACLs) {
		t.Errorf("the connection was closed with %v, want errStaleACLs", err)
	}
	h.ACLs = acl.NewAuthorizer(acl.Options{
		UpToDate: func() time.Time { return time.Time{} }, StaleMax: time.Minute, SuperUsers: []acl.Principal{{Type: "User", Name: "ANONYMOUS"}},
	}, slog.New(slog.DiscardHandler))
	if resp := do[*kmsg.MetadataResponse](h, 12, metadataOf("a")); resp.Topics[0].ErrorCode != 0 {
		t.Errorf("a super user got %+v, want no error", resp.Topics[0])
	}
}

// As in Kafka, the error response does not echo the member ID.
func TestUnauthorizedJoinOmitsMemberID(t *testing.T) {
	h := newFixture(t)
	h.Authorizer = func(*server.Peer, Operation, ResourceType, string) bool { return false }
	req := kmsg.NewPtrJoinGroupRequest()
	req.Group, req.MemberID = "g", "m"
	if got := do[*kmsg.JoinGroupResponse](h, 4, req); got.ErrorCode != kerr.GroupAuthorizationFailed.Code || got.MemberID != "" {
		t.Errorf("got %+v, want GROUP_AUTHORIZATION_FAILED without a member ID", got)
	}
}

func TestAuthorizedOperationsMatchKafka(t *testing.T) {
	h := newFixture(t)
	c := call{peer: &server.Peer{}}
	if topic, cluster := h.authorizedOperations(c, ResourceTopic, "a"), h.authorizedOperations(c, ResourceCluster, clusterName); topic != 3576 || cluster != 8096 {
		t.Errorf("got %d for the topic and %d for the cluster, want Kafka's 3576 and 8096", topic, cluster)
	}
	h.Authorizer = func(_ *server.Peer, operation Operation, _ ResourceType, _ string) bool { return operation == OpRead }
	if got := h.authorizedOperations(c, ResourceTopic, "a"); got != 1<<3 {
		t.Errorf("operations with only READ = %b, want 1000", got)
	}
}

func TestErrorsMapToKafkaCodes(t *testing.T) {
	for _, test := range []struct {
		name    string
		key     kmsg.Key
		version int16
		err     error
		want    int16
	}{
		{"none", kmsg.Produce, 9, nil, 0},
		{"Kafka error", kmsg.Produce, 9, kerr.NotEnoughReplicas, 19},
		{"wrapped", kmsg.Produce, 9, errors.Join(kerr.CorruptMessage), 2},
		{"custom message", kmsg.DescribeConfigs, 4, configErrorf(kerr.InvalidRequest, "x"), 42},
		{"timeout", kmsg.CreateTopics, 7, context.DeadlineExceeded, 7},
		{"stopping", kmsg.CreateTopics, 7, context.Canceled, 8},
		{"unknown error", kmsg.CreateTopics, 7, errors.New("?"), -1},
		{"storage", kmsg.Produce, 4, kerr.KafkaStorageError, 56},
		{"storage, old producer", kmsg.Produce, 3, kerr.KafkaStorageError, 6},
		{"storage, old consumer", kmsg.Fetch, 5, kerr.KafkaStorageError, 6},
		{"offset not available, old consumer", kmsg.ListOffsets, 4, kerr.OffsetNotAvailable, 5},
	} {
		c := call{}
		c.Key, c.Version = int16(test.key), test.version
		if got := codeFor(c, test.err); got != test.want {
			t.Errorf("%s: code = %d, want %d", test.name, got, test.want)
		}
	}
}

func TestControllerTimeoutBecomesRequestTimedOut(t *testing.T) {
	h := newFixture(t)
	h.controller.respond = func(kmsg.Request) (kmsg.Response, error) { return nil, context.DeadlineExceeded }
	created := do[*kmsg.CreateTopicsResponse](h, 7, &kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "x"}, {Topic: "y"}}})
	if len(created.Topics) != 2 || created.Topics[1].ErrorCode != kerr.RequestTimedOut.Code || created.Topics[1].Topic != "y" {
		t.Errorf("CreateTopics: got %+v, want REQUEST_TIMED_OUT for topic y", created.Topics)
	}
	name := "a"
	deleted := do[*kmsg.DeleteTopicsResponse](h, 6, &kmsg.DeleteTopicsRequest{Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: &name}}})
	if deleted.Topics[0].ErrorCode != kerr.RequestTimedOut.Code {
		t.Errorf("DeleteTopics: got %+v, want REQUEST_TIMED_OUT", deleted.Topics)
	}
	enlarged := do[*kmsg.CreatePartitionsResponse](h, 3, &kmsg.CreatePartitionsRequest{Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "a"}}})
	if enlarged.Topics[0].ErrorCode != kerr.RequestTimedOut.Code {
		t.Errorf("CreatePartitions: got %+v, want REQUEST_TIMED_OUT", enlarged.Topics)
	}
	elected := do[*kmsg.ElectLeadersResponse](h, 2, &kmsg.ElectLeadersRequest{Topics: []kmsg.ElectLeadersRequestTopic{{Topic: "a", Partitions: []int32{0}}}})
	if elected.ErrorCode != kerr.RequestTimedOut.Code || elected.Topics[0].Partitions[0].ErrorCode != kerr.RequestTimedOut.Code {
		t.Errorf("ElectLeaders: got %+v, want REQUEST_TIMED_OUT", elected)
	}
}

func TestRestoringTopicNeedsAlterOnCluster(t *testing.T) {
	for _, mayAlter := range []bool{false, true} {
		h := newFixture(t)
		h.Authorizer = func(_ *server.Peer, operation Operation, resource ResourceType, _ string) bool {
			return mayAlter || operation != OpAlter || resource != ResourceCluster
		}
		forwarded := false
		h.controller.respond = func(req kmsg.Request) (kmsg.Response, error) {
			forwarded = restored.IsTopic(&req.(*kmsg.CreateTopicsRequest).Topics[0])
			return req.ResponseKind(), nil
		}
		req := &kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "new"}}}
		restored.AttachTopic(&req.Topics[0], restored.Topic{Partitions: make([]restored.Partition, 1)})
		resp := do[*kmsg.CreateTopicsResponse](h, 7, req)
		if forwarded != mayAlter || !mayAlter && resp.Topics[0].ErrorCode != kerr.ClusterAuthorizationFailed.Code {
			t.Errorf("with ALTER: %t; got %+v, and forwarded: %t; want it forwarded only with ALTER", mayAlter, resp.Topics, forwarded)
		}
	}
}
