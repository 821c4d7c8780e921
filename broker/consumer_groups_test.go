package broker

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/broker/protocol/admintest"
)

// quickConsumers shortens the timeouts of consumer groups.
var quickConsumers = []config.Property{
	{Key: "group.consumer.heartbeat.interval.ms", Value: "100"}, {Key: "group.consumer.session.timeout.ms", Value: "3000"},
	{Key: "group.consumer.assignment.interval.ms", Value: "100"}, {Key: "min.insync.replicas", Value: "1"},
}

// consumerMember starts a member of a KIP-848 consumer group, which consumes in a goroutine until
// it is closed.
func (c *testCluster) consumerMember(group string, opts ...kgo.Opt) (*kgo.Client, chan struct{}, *consumed) {
	client := c.client(append([]kgo.Opt{kgo.ConsumerGroup(group), kgo.ServerSideBalancer(), kgo.Balancers(kgo.RangeBalancer()), kgo.DisableAutoCommit(),
		kgo.FetchMaxWait(100 * time.Millisecond), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart())}, opts...)...)
	done, read := make(chan struct{}), &consumed{times: map[string]int{}}
	go func() {
		defer close(done)
		read.consume(client)
	}()
	return client, done, read
}

// consumerGroup describes a KIP-848 consumer group. It returns nil if the request fails.
func (c *testCluster) consumerGroup(ctx context.Context, client *kgo.Client, group string) *kmsg.ConsumerGroupDescribeResponseGroup {
	req := kmsg.NewPtrConsumerGroupDescribeRequest()
	req.Groups = []string{group}
	resp, err := req.RequestWith(ctx, client)
	if err != nil || len(resp.Groups) != 1 || resp.Groups[0].ErrorCode != 0 {
		return nil
	}
	return &resp.Groups[0]
}

// isAssigned reports whether a group is stable with n members that together own the given number of
// partitions. A partition with two owners fails the test.
func (c *testCluster) isAssigned(ctx context.Context, client *kgo.Client, group string, n, partitions int) bool {
	g := c.consumerGroup(ctx, client, group)
	if g == nil || g.State != "Stable" || len(g.Members) != n {
		return false
	}
	seen := map[string]map[int32]bool{}
	for _, m := range g.Members {
		for _, topic := range m.Assignment.TopicPartitions {
			if seen[topic.Topic] == nil {
				seen[topic.Topic] = map[int32]bool{}
			}
			for _, p := range topic.Partitions {
				if seen[topic.Topic][p] {
					c.t.Errorf("%s/%d has two owners", topic.Topic, p)
				}
				seen[topic.Topic][p] = true
				partitions--
			}
		}
	}
	return partitions == 0
}

// A KIP-848 group consumes every record, repeats no committed record, and discovers new partitions
// and topics, although its coordinator stops halfway.
func TestConsumerGroupSurvivesRebalancesAndFailover(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), testMax)
	defer cancel()
	c := startCluster(t, 3, quickConsumers...)
	producer := c.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	admin := kadm.NewClient(producer)
	if err := admintest.CreateTopic(ctx, producer, admintest.Topic("t", 4, 3)); err != nil {
		t.Fatal(err)
	}
	produce(ctx, t, producer, "t", 4, 5)
	topics := []kgo.Opt{kgo.ConsumeRegex(), kgo.ConsumeTopics("^t.*")}
	first, firstDone, read := c.consumerMember("g", topics...)
	eventually(t, "all records are read", func() bool { return read.count() == 20 })
	second, secondDone, readBySecond := c.consumerMember("g", topics...)
	eventually(t, "two members share the partitions", func() bool { return c.isAssigned(ctx, producer, "g", 2, 4) })
	produce(ctx, t, producer, "t", 4, 5)
	eventually(t, "both members have consumed records", func() bool { return read.count()+readBySecond.count() >= 40 && readBySecond.count() > 0 })
	if err := admintest.CreateTopic(ctx, producer, admintest.Topic("t2", 2, 3)); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the new topic is assigned", func() bool { return c.isAssigned(ctx, producer, "g", 2, 6) })

	was := admin.FindGroupCoordinators(ctx, "g")["g"].NodeID
	c.brokers[int(was)].Close()
	delete(c.brokers, int(was))
	produce(ctx, t, producer, "t", 4, 5)
	eventually(t, "the group continues on another coordinator", func() bool {
		attempt, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		return read.count()+readBySecond.count() >= 60 && c.isAssigned(attempt, c.client(), "g", 2, 6)
	})
	first.Close()
	<-firstDone
	eventually(t, "one member owns all partitions", func() bool { return c.isAssigned(ctx, c.client(), "g", 1, 6) })
	eventually(t, "all offsets are committed", func() bool { return committed(ctx, kadm.NewClient(c.client()), "g") == 60 })
	second.Close()
	<-secondDone
	eventually(t, "the group is empty", func() bool {
		g := c.consumerGroup(ctx, c.client(), "g")
		return g != nil && g.State == "Empty"
	})
	third, thirdDone, readByThird := c.consumerMember("g", topics...)
	produce(ctx, t, producer, "t", 4, 1)
	eventually(t, "the new records are read", func() bool { return readByThird.count() == 4 })
	third.Close()
	<-thirdDone
}

func TestRegexSubscriptionFollowsACLs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		c := startCluster(t, 1, append([]config.Property{
			{Key: "authorizer.class.name", Value: "org.apache.kafka.metadata.authorizer.StandardAuthorizer"},
			{Key: "allow.everyone.if.no.acl.found", Value: "true"},
		}, quickConsumers...)...)
		client := c.client()
		admin := kadm.NewClient(client)
		if _, err := admin.CreateTopics(ctx, 1, 1, nil, "t1", "t2"); err != nil {
			t.Fatal(err)
		}
		eventually(t, "the group has a coordinator", func() bool {
			_, err := admin.FetchOffsets(ctx, "g")
			return err == nil
		})
		expect := func(when string, topics int) {
			t.Helper()
			time.Sleep(time.Second)
			// A member that rejoins receives its full assignment.
			req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
			req.Group, req.MemberID, req.RebalanceTimeoutMillis, req.SubscribedTopicRegex = "g", "m", 10_000, new("t.")
			req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
			resp, err := req.RequestWith(ctx, client)
			if err != nil || resp.Assignment == nil || len(resp.Assignment.Topics) != topics {
				t.Fatalf("%s: got %+v and error %v, want an assignment of %d topics", when, resp, err, topics)
			}
		}
		expect("at the first join", 2)
		expect("without ACLs", 2)
		deny := kadm.NewACLs().Deny("User:*").DenyHosts("*").Topics("t2").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpDescribe)
		if _, err := admin.CreateACLs(ctx, deny); err != nil {
			t.Fatal(err)
		}
		expect("after denying t2", 1)
		if _, err := admin.DeleteACLs(ctx, deny); err != nil {
			t.Fatal(err)
		}
		expect("after deleting the ACL", 2)
	})
}

// The members of a group switch from the classic protocol to KIP-848 and back, one at a time, as in
// a rolling restart of clients. Every record is consumed, and each partition has one owner whenever
// the group is stable.
func TestGroupMigratesBetweenProtocols(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), testMax)
	defer cancel()
	c := startCluster(t, 1, append(quickConsumers, config.Property{Key: "group.consumer.min.heartbeat.interval.ms", Value: "50"})...)
	producer := c.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	admin := kadm.NewClient(producer)
	if _, err := admin.CreateTopic(ctx, 4, 1, nil, "t"); err != nil {
		t.Fatal(err)
	}
	classic := func() (*kgo.Client, chan struct{}, *consumed) {
		client := c.client(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit(), kgo.FetchMaxWait(100*time.Millisecond),
			kgo.HeartbeatInterval(100*time.Millisecond), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
		done, read := make(chan struct{}), &consumed{times: map[string]int{}}
		go func() {
			defer close(done)
			read.consume(client)
		}()
		return client, done, read
	}
	kind := func() string {
		resp, err := kmsg.NewPtrListGroupsRequest().RequestWith(ctx, producer)
		if err != nil || len(resp.Groups) != 1 {
			return ""
		}
		return resp.Groups[0].GroupType
	}
	produce(ctx, t, producer, "t", 4, 5)
	first, firstDone, read := classic()
	eventually(t, "the classic group has consumed all records", func() bool { return read.count() == 20 && kind() == "classic" })
	second, secondDone, readBySecond := c.consumerMember("g", kgo.ConsumeTopics("t"))
	eventually(t, "members of both protocols share the partitions", func() bool { return c.isAssigned(ctx, producer, "g", 2, 4) })
	produce(ctx, t, producer, "t", 4, 5)
	eventually(t, "both members have consumed records", func() bool { return read.count()+readBySecond.count() >= 40 && readBySecond.count() > 0 })
	first.Close()
	<-firstDone
	eventually(t, "the new member owns all partitions", func() bool { return c.isAssigned(ctx, producer, "g", 1, 4) })
	third, thirdDone, readByThird := classic()
	eventually(t, "two members share the partitions again", func() bool { return c.isAssigned(ctx, producer, "g", 2, 4) })
	second.Close()
	<-secondDone
	eventually(t, "the group uses the classic protocol", func() bool { return kind() == "classic" })
	produce(ctx, t, producer, "t", 4, 5)
	eventually(t, "all records are consumed", func() bool { return read.count()+readBySecond.count()+readByThird.count() >= 60 })
	third.Close()
	<-thirdDone
}
