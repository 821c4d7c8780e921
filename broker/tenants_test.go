package broker

import (
	"context"
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"odradek/broker/base/testutil"
	"odradek/broker/config"
)

// withTenant runs a test with a super user, and with a user who may do everything with the topics,
// groups and transactional IDs whose names start with "eve". The topic "eve" exists.
func withTenant(t *testing.T, test func(ctx context.Context, t *testing.T, admin, eve *kgo.Client), more ...config.Property) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), testMax)
		defer cancel()
		c := startWithUsers(t, `user_eve="eve"`, append(more,
			config.Property{Key: "sasl.enabled.mechanisms", Value: "PLAIN"}, config.Property{Key: "super.users", Value: "User:ANONYMOUS"},
			config.Property{Key: "authorizer.class.name", Value: "org.apache.kafka.metadata.authorizer.StandardAuthorizer"},
			config.Property{Key: "group.streams.initial.rebalance.delay.ms", Value: "0"})...)
		admin := c.client(kgo.SeedBrokers("node1:9092"))
		create(ctx, t, admin, "eve", []int32{1})
		_, err := kadm.NewClient(admin).CreateACLs(ctx,
			kadm.NewACLs().Allow("User:eve").Topics("eve").Groups("eve").TransactionalIDs("eve").Operations(kadm.OpAll).ResourcePatternType(kadm.ACLPatternPrefixed))
		testutil.Must(t, err)
		time.Sleep(time.Second)
		test(ctx, t, admin, c.client(kgo.SeedBrokers("node1:9094"), kgo.MaxVersions(nil), kgo.SASL(plain.Auth{User: "eve", Pass: "eve"}.AsMechanism())))
	})
}

func commitOne(ctx context.Context, client *kgo.Client, group string) error {
	var offsets kadm.Offsets
	offsets.AddOffset("eve", 0, 1, -1)
	committed, err := kadm.NewClient(client).CommitOffsets(ctx, group, offsets)
	return errors.Join(err, committed.Error())
}

func TestReservedTopicKeysNeedClusterPermission(t *testing.T) {
	withTenant(t, func(ctx context.Context, t *testing.T, admin, eve *kgo.Client) {
		outcome := func(results kadm.AlterConfigsResponses, err error) error {
			testutil.Must(t, err)
			return results[0].Err
		}
		for key, value := range map[string]string{
			config.ThrottleUndo: "{}", config.PinnedTopic: "false", config.MovingReplicas: "0:1", config.ReplicationGoal: "2", "internal.segment.bytes": "4096",
		} {
			var want error = kerr.ClusterAuthorizationFailed
			if key == "internal.segment.bytes" {
				want = nil
			}
			tenant, set := kadm.NewClient(eve), []kadm.AlterConfig{{Name: key, Value: &value}}
			_, created := tenant.CreateTopic(ctx, 1, 1, map[string]*string{key: &value}, "eve-"+key)
			for how, err := range map[string]error{
				"create":  created,
				"replace": outcome(tenant.AlterTopicConfigsState(ctx, set, "eve")),
				"set":     outcome(tenant.AlterTopicConfigs(ctx, set, "eve")),
				"delete":  outcome(tenant.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: key}}, "eve")),
			} {
				if !errors.Is(err, want) {
					t.Errorf("%s %s: got error %v, want %v", how, key, err, want)
				}
			}
		}
		goal := []kadm.AlterConfig{{Name: config.ReplicationGoal, Value: new("2")}}
		testutil.Must(t, outcome(kadm.NewClient(admin).AlterTopicConfigs(ctx, goal, "eve")))
		if err := outcome(kadm.NewClient(eve).AlterTopicConfigsState(ctx, goal, "eve")); err != nil {
			t.Errorf("writing back the current value: got error %v, want none", err)
		}
	})
}

func TestOffsetsCannotJoinAnotherTransaction(t *testing.T) {
	withTenant(t, func(ctx context.Context, t *testing.T, admin, eve *kgo.Client) {
		testutil.Must(t, commitOne(ctx, eve, "eve"))
		producer, err := (&kmsg.InitProducerIDRequest{TransactionalID: new("ann"), TransactionTimeoutMillis: 60_000, ProducerID: -1, ProducerEpoch: -1}).RequestWith(ctx, admin)
		testutil.Must(t, err)
		added, err := (&kmsg.AddOffsetsToTxnRequest{TransactionalID: "ann", ProducerID: producer.ProducerID, ProducerEpoch: producer.ProducerEpoch, Group: "eve"}).RequestWith(ctx, admin)
		testutil.Must(t, errors.Join(err, kerr.ErrorForCode(added.ErrorCode)))
		topics, err := kadm.NewClient(admin).ListTopics(ctx, "eve")
		testutil.Must(t, err)
		commit := func(client *kgo.Client, transactionalID string) error {
			resp, err := (&kmsg.TxnOffsetCommitRequest{
				TransactionalID: transactionalID, Group: "eve", ProducerID: producer.ProducerID, ProducerEpoch: producer.ProducerEpoch, Generation: -1,
				Topics: []kmsg.TxnOffsetCommitRequestTopic{{TopicID: topics["eve"].ID, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 2}}}},
			}).RequestWith(ctx, client.Broker(1))
			testutil.Must(t, err)
			return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
		}
		testutil.Must(t, commit(admin, "ann"))
		if err := commit(eve, "eve"); !errors.Is(err, kerr.InvalidProducerIDMapping) {
			t.Errorf("a commit with another transaction's producer ID: got error %v, want INVALID_PRODUCER_ID_MAPPING", err)
		}
		testutil.Must(t, commit(admin, "ann"))
	})
}

func TestTransactionOwnerIsCheckedWithoutPartitionVerification(t *testing.T) {
	withTenant(t, func(ctx context.Context, t *testing.T, admin, eve *kgo.Client) {
		testutil.Must(t, commitOne(ctx, eve, "eve"))
		producer, err := (&kmsg.InitProducerIDRequest{TransactionalID: new("ann"), TransactionTimeoutMillis: 60_000, ProducerID: -1, ProducerEpoch: -1}).RequestWith(ctx, admin)
		testutil.Must(t, err)
		commit := func(client *kgo.Client, transactionalID string) error {
			resp, err := (&kmsg.TxnOffsetCommitRequest{
				TransactionalID: transactionalID, Group: "eve", ProducerID: producer.ProducerID, ProducerEpoch: producer.ProducerEpoch, Generation: -1,
				Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: "eve", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 2}}}},
			}).RequestWith(ctx, client.Broker(1))
			testutil.Must(t, err)
			return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
		}
		// Version 5 adds the partition, and so always reaches the transaction coordinator.
		versions := kversion.Stable()
		versions.SetMaxKeyVersion(int16(kmsg.TxnOffsetCommit), 4)
		older := func(client *kgo.Client) *kgo.Client {
			older, err := kgo.NewClient(append(client.Opts(), kgo.MaxVersions(versions))...)
			testutil.Must(t, err)
			t.Cleanup(older.Close)
			return older
		}
		if err := commit(older(eve), "eve"); !errors.Is(err, kerr.InvalidProducerIDMapping) {
			t.Errorf("a commit with another transaction's producer ID: got error %v, want INVALID_PRODUCER_ID_MAPPING", err)
		}
		if err := commit(older(admin), "ann"); err != nil {
			t.Errorf("the owner's commit without AddOffsetsToTxn: got error %v, want it accepted unverified", err)
		}
	}, config.Property{Key: "transaction.partition.verification.enable", Value: "false"})
}

func TestGroupWithALongIDStoresNothing(t *testing.T) {
	withTenant(t, func(ctx context.Context, t *testing.T, _, eve *kgo.Client) {
		longest := "eve" + strings.Repeat("x", 509)
		testutil.Must(t, commitOne(ctx, eve, longest))
		group := longest + "x"
		if err := commitOne(ctx, eve, group); !errors.Is(err, kerr.InvalidGroupID) {
			t.Errorf("OffsetCommit: got error %v, want INVALID_GROUP_ID", err)
		}
		node := eve.Broker(1)
		classic, classicErr := (&kmsg.JoinGroupRequest{Group: group, SessionTimeoutMillis: 10_000}).RequestWith(ctx, node)
		consumer, consumerErr := (&kmsg.ConsumerGroupHeartbeatRequest{Group: group}).RequestWith(ctx, node)
		share, shareErr := (&kmsg.ShareGroupHeartbeatRequest{GroupID: group}).RequestWith(ctx, node)
		streams, streamsErr := (&kmsg.StreamsGroupHeartbeatRequest{Group: group}).RequestWith(ctx, node)
		testutil.Must(t, errors.Join(classicErr, consumerErr, shareErr, streamsErr))
		if got := []int16{classic.ErrorCode, consumer.ErrorCode, share.ErrorCode, streams.ErrorCode}; !slices.Equal(got, slices.Repeat([]int16{kerr.InvalidGroupID.Code}, 4)) {
			t.Errorf("joining with each protocol: got the error codes %v, want INVALID_GROUP_ID", got)
		}
	})
}

func TestDeletionLargerThanASegmentRemovesAllOffsets(t *testing.T) {
	withTenant(t, func(ctx context.Context, t *testing.T, admin, eve *kgo.Client) {
		const partitions = 40
		topic, adm := "eve"+strings.Repeat("t", 246), kadm.NewClient(admin)
		_, err := adm.CreateTopic(ctx, partitions, 1, nil, topic)
		testutil.Must(t, err)
		time.Sleep(time.Second)
		var offsets kadm.Offsets
		for i := range int32(partitions) {
			offsets.AddOffset(topic, i, 1, -1)
		}
		for i := range 40 { // 1.2 MB of tombstones
			testutil.Must(t, kadm.NewClient(eve).CommitAllOffsets(ctx, "eve"+strings.Repeat("g", 500)+strconv.Itoa(i), offsets))
		}
		testutil.Must(t, commitOne(ctx, admin, "other"))
		deleted, err := adm.DeleteTopics(ctx, topic, "eve")
		testutil.Must(t, errors.Join(err, deleted.Error()))
		time.Sleep(time.Second)
		create(ctx, t, admin, "eve", []int32{1})
		if left, err := adm.FetchOffsets(ctx, "other"); err != nil || len(left) > 0 {
			t.Errorf("another group has the offsets %v of a deleted topic (error %v)", left, err)
		}
	}, config.Property{Key: "offsets.topic.num.partitions", Value: "1"}, config.Property{Key: "offsets.topic.segment.bytes", Value: "1048576"})
}

func TestSmallRequestsCauseLittleWork(t *testing.T) {
	withTenant(t, func(ctx context.Context, t *testing.T, _, eve *kgo.Client) {
		testutil.Must(t, commitOne(ctx, eve, "eve"))
		node := eve.Broker(1)

		described, err := (&kmsg.DescribeGroupsRequest{Groups: slices.Repeat([]string{"eve"}, 1000)}).RequestWith(ctx, node)
		if testutil.Must(t, err); len(described.Groups) != 4 {
			t.Errorf("a group that is named 1,000 times is described %d times, want 4", len(described.Groups))
		}

		fetched, err := (&kmsg.OffsetFetchRequest{Groups: slices.Repeat([]kmsg.OffsetFetchRequestGroup{{Group: "eve", MemberEpoch: -1}}, 1000)}).RequestWith(ctx, node)
		if testutil.Must(t, err); len(fetched.Groups) != 4 || len(fetched.Groups[3].Topics) != 1 {
			t.Errorf("got all offsets of a group %d times, want 4", len(fetched.Groups))
		}

		large := "(?:" + strings.Repeat("x", 3000) + "){1000}"
		listed, err := (&kmsg.ListTransactionsRequest{DurationFilterMillis: -1, TransactionalIDPattern: &large}).RequestWith(ctx, node)
		testutil.Must(t, err)
		joined, err := (&kmsg.ConsumerGroupHeartbeatRequest{
			Group: "eve-regex", MemberID: "m", RebalanceTimeoutMillis: 1000, SubscribedTopicRegex: &large, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
		}).RequestWith(ctx, node)
		if testutil.Must(t, err); listed.ErrorCode != kerr.InvalidRegularExpression.Code || joined.ErrorCode != kerr.InvalidRegularExpression.Code {
			t.Errorf("a huge pattern got the error codes %d and %d, want INVALID_REGULAR_EXPRESSION", listed.ErrorCode, joined.ErrorCode)
		}

		none := []kmsg.TaskIDs{}
		streams, err := (&kmsg.StreamsGroupHeartbeatRequest{
			Group: "eve-streams", MemberID: "m", RebalanceTimeoutMillis: 1000, ActiveTasks: none, StandbyTasks: none, WarmupTasks: none,
			Topology: &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
				{SubtopologyID: "0", RepartitionSourceTopics: []kmsg.TopicInfo{{Topic: "eve-huge", NumPartitions: math.MaxInt32}}},
			}},
		}).RequestWith(ctx, node)
		if testutil.Must(t, err); streams.ErrorCode != 0 || len(streams.ActiveTasks) > 0 || len(streams.Status) == 0 {
			t.Errorf("a topology with 2^31-1 partitions got %+v, want a status and no tasks", streams)
		}
		time.Sleep(time.Second) // the controller rejects the topic
	})
}

func TestRequestsBeyondTheLimitsAreRejected(t *testing.T) {
	withTenant(t, func(ctx context.Context, t *testing.T, _, eve *kgo.Client) {
		node := eve.Broker(1)
		expect := func(what string, code int16, want *kerr.Error) {
			if code != want.Code {
				t.Errorf("%s: got error %v, want %s", what, kerr.ErrorForCode(code), want.Message)
			}
		}
		groups, err := (&kmsg.ListGroupsRequest{StatesFilter: make([]string, 1001)}).RequestWith(ctx, node)
		testutil.Must(t, err)
		expect("1,001 states", groups.ErrorCode, kerr.InvalidRequest)

		transactions, err := (&kmsg.ListTransactionsRequest{ProducerIDFilters: make([]int64, 1001)}).RequestWith(ctx, node)
		testutil.Must(t, err)
		expect("1,001 producers", transactions.ErrorCode, kerr.InvalidRequest)

		for _, protocols := range [][]kmsg.JoinGroupRequestProtocol{make([]kmsg.JoinGroupRequestProtocol, 101), {{Metadata: make([]byte, 4<<20+1)}}} {
			joined, err := (&kmsg.JoinGroupRequest{Group: "eve", Protocols: protocols}).RequestWith(ctx, node)
			testutil.Must(t, err)
			expect("too many or too large protocols", joined.ErrorCode, kerr.InvalidRequest)
		}

		var describe kmsg.DescribeConfigsRequest
		for i := range 10_001 {
			describe.Resources = append(describe.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: strconv.Itoa(i)})
		}
		described, err := describe.RequestWith(ctx, node)
		testutil.Must(t, err)
		expect("the 10,001st group", described.Resources[10_000].ErrorCode, kerr.InvalidRequest)

		alter := kmsg.AlterConfigsRequest{ValidateOnly: true}
		for i := range 10_001 {
			alter.Resources = append(alter.Resources, kmsg.AlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "eve" + strconv.Itoa(i)})
		}
		alter.Resources[0].ResourceName += strings.Repeat("x", 512)
		alter.Resources[0].Configs = []kmsg.AlterConfigsRequestResourceConfig{{Name: "consumer.session.timeout.ms", Value: new("50000")}}
		altered, err := alter.RequestWith(ctx, node)
		testutil.Must(t, err)
		expect("settings of a group with a long ID", altered.Resources[0].ErrorCode, kerr.InvalidGroupID)
		expect("settings of the 10,001st group", altered.Resources[10_000].ErrorCode, kerr.PolicyViolation)

		for epoch, want := range []*kerr.Error{{Message: "none"}, kerr.ShareSessionNotFound} {
			unknown := kmsg.ShareFetchRequestTopic{TopicID: [16]byte{byte(epoch + 1)}}
			for i := range int32(600) {
				unknown.Partitions = append(unknown.Partitions, kmsg.ShareFetchRequestTopicPartition{Partition: i})
			}
			fetched, err := (&kmsg.ShareFetchRequest{
				GroupID: new("eve"), MemberID: new("m"), ShareSessionEpoch: int32(epoch), Topics: []kmsg.ShareFetchRequestTopic{unknown},
			}).RequestWith(ctx, node)
			testutil.Must(t, err)
			expect("600 more unknown partitions in a share session", fetched.ErrorCode, want)
		}
	})
}
