package broker

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/broker/protocol/admintest"
)

// quickShares shortens the timeouts of share groups.
var quickShares = []config.Property{
	{Key: "group.share.heartbeat.interval.ms", Value: "100"}, {Key: "group.share.min.heartbeat.interval.ms", Value: "50"},
	{Key: "group.share.session.timeout.ms", Value: "3000"}, {Key: "group.share.min.session.timeout.ms", Value: "1000"},
	{Key: "group.share.assignment.interval.ms", Value: "0"}, {Key: "group.share.record.lock.duration.ms", Value: "1000"},
	{Key: "group.share.min.record.lock.duration.ms", Value: "500"}, {Key: "min.insync.replicas", Value: "1"},
	{Key: "share.coordinator.state.topic.num.partitions", Value: "4"},
}

// deliveries counts how often each record was delivered, and how often it was accepted.
type deliveries struct {
	mu        sync.Mutex
	delivered map[string]int
	accepted  map[string]int
}

func newDeliveries() *deliveries {
	return &deliveries{delivered: map[string]int{}, accepted: map[string]int{}}
}

func (d *deliveries) count() (delivered, accepted int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.delivered), len(d.accepted)
}

// shareMember consumes as a member of a share group until it is closed. It acknowledges each record
// with the status that ack returns for the record and its delivery count.
func (c *testCluster) shareMember(group, topic string, d *deliveries, ack func(r *kgo.Record, times int) kgo.AckStatus) (*kgo.Client, chan struct{}) {
	client := c.client(kgo.ShareGroup(group), kgo.ConsumeTopics(topic), kgo.FetchMaxWait(100*time.Millisecond))
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			fetches := client.PollFetches(context.Background())
			if fetches.IsClientClosed() {
				return
			}
			fetches.EachRecord(func(r *kgo.Record) {
				name := fmt.Sprintf("%d/%d", r.Partition, r.Offset)
				d.mu.Lock()
				d.delivered[name]++
				status := ack(r, d.delivered[name])
				if status == kgo.AckAccept {
					d.accepted[name]++
				}
				d.mu.Unlock()
				r.Ack(status)
			})
		}
	}()
	return client, done
}

func always(status kgo.AckStatus) func(*kgo.Record, int) kgo.AckStatus {
	return func(*kgo.Record, int) kgo.AckStatus { return status }
}

// fromEarliest makes a share group start at the beginning of its partitions.
func fromEarliest(ctx context.Context, t *testing.T, client *kgo.Client, group string) {
	t.Helper()
	startAt(ctx, t, client, group, "earliest")
}

// startAt sets where a share group starts in its partitions.
func startAt(ctx context.Context, t *testing.T, client *kgo.Client, group, value string) {
	t.Helper()
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	resource := kmsg.NewIncrementalAlterConfigsRequestResource()
	resource.ResourceType, resource.ResourceName = kmsg.ConfigResourceType(32), group
	one := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
	one.Name, one.Value = "share.auto.offset.reset", &value
	resource.Configs = append(resource.Configs, one)
	req.Resources = append(req.Resources, resource)
	resp, err := req.RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(resp.Resources[0].ErrorCode)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// moveShares stops the leader of partition 0, which loses its record locks and coordinator shards.
func (c *testCluster) moveShares(ctx context.Context, t *testing.T, admin *kadm.Client, d *deliveries) {
	t.Helper()
	leader := c.leaderOf(ctx, admin, "t", 0)
	c.brokers[int(leader)].Close()
	delete(c.brokers, int(leader))
	produce(ctx, t, c.client(kgo.RecordPartitioner(kgo.ManualPartitioner())), "t", 2, 10)
	eventually(t, "the group accepts records again", func() bool { _, accepted := d.count(); return accepted >= 58 })
}

// Two members of a share group consume together. Each record is accepted once. Released records are
// delivered again, and rejected records are not. No record is lost when leaders and coordinators
// move.
func TestShareGroupAcceptsEachRecordOnce(t *testing.T) {
	synctest.Test(t, testShareGroupAcceptsEachRecordOnce)
}

func testShareGroupAcceptsEachRecordOnce(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), testMax)
	defer cancel()
	c := startCluster(t, 3, quickShares...)
	producer := c.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	admin := kadm.NewClient(producer)
	if err := admintest.CreateTopic(ctx, producer, admintest.Topic("t", 2, 3)); err != nil {
		t.Fatal(err)
	}
	fromEarliest(ctx, t, producer, "s")
	produce(ctx, t, producer, "t", 2, 10)
	d := newDeliveries()
	first, firstDone := c.shareMember("s", "t", d, func(r *kgo.Record, times int) kgo.AckStatus {
		switch {
		case r.Offset == 3:
			return kgo.AckReject
		case r.Offset%2 == 0 && times == 1:
			return kgo.AckRelease
		}
		return kgo.AckAccept
	})
	eventually(t, "all records are delivered, and accepted unless rejected", func() bool {
		delivered, accepted := d.count()
		return delivered == 20 && accepted == 18
	})
	second, secondDone := c.shareMember("s", "t", d, always(kgo.AckAccept))
	produce(ctx, t, producer, "t", 2, 10)
	eventually(t, "the rest is accepted", func() bool { _, accepted := d.count(); return accepted == 38 })
	d.mu.Lock()
	for name, times := range d.accepted {
		if times != 1 {
			t.Errorf("%s was accepted %d times, want once", name, times)
		}
	}
	d.mu.Unlock()
	c.moveShares(ctx, t, admin, d)
	if _, accepted := d.count(); accepted != 58 {
		t.Errorf("%d records were accepted, want 58", accepted)
	}
	for _, client := range []*kgo.Client{first, second} {
		client.Close()
	}
	<-firstDone
	<-secondDone
	d.mu.Lock()
	defer d.mu.Unlock()
	for name := range d.delivered {
		if _, rejected := strings.CutSuffix(name, "/3"); d.accepted[name] == 0 && !rejected {
			t.Errorf("%s was not accepted", name)
		}
		if d.delivered[name] > 5 {
			t.Errorf("%s was delivered %d times, want at most 5", name, d.delivered[name])
		}
	}
}

func (c *testCluster) leaderOf(ctx context.Context, admin *kadm.Client, topic string, partition int32) int32 {
	c.t.Helper()
	topics, err := admin.ListTopics(ctx, topic)
	if err != nil {
		c.t.Fatal(err)
	}
	return topics[topic].Partitions[partition].Leader
}

// When a member's connection closes, its records become available to other members immediately,
// long before their locks expire.
func TestClosedConnectionReleasesAcquiredRecords(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), testMax)
	defer cancel()
	c := startCluster(t, 1)
	producer := c.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	admin := kadm.NewClient(producer)
	created, err := admin.CreateTopic(ctx, 1, 1, nil, "t")
	if err != nil {
		t.Fatal(err)
	}
	fromEarliest(ctx, t, producer, "s")
	produce(ctx, t, producer, "t", 1, 5)
	fetch := func(client *kgo.Client, member string) int {
		req := kmsg.NewPtrShareFetchRequest()
		group := "s"
		req.GroupID, req.MemberID = &group, &member
		req.MaxWaitMillis, req.MinBytes, req.MaxBytes, req.MaxRecords = 500, 1, 1<<20, 100
		topic := kmsg.NewShareFetchRequestTopic()
		topic.TopicID = created.ID
		topic.Partitions = append(topic.Partitions, kmsg.NewShareFetchRequestTopicPartition())
		req.Topics = append(req.Topics, topic)
		resp, err := client.Broker(1).Request(ctx, req)
		if err != nil || len(resp.(*kmsg.ShareFetchResponse).Topics) != 1 {
			return 0
		}
		return len(resp.(*kmsg.ShareFetchResponse).Topics[0].Partitions[0].AcquiredRecords)
	}
	first, second := c.client(), c.client()
	eventually(t, "the first member has the records", func() bool { return fetch(first, "QmFhYWFhYWFhYWFhYWFhYQ") > 0 })
	if n := fetch(second, "WmFhYWFhYWFhYWFhYWFhYQ"); n != 0 {
		t.Fatalf("the second member acquired %d ranges, want 0", n)
	}
	first.Close()
	eventually(t, "the second member has the records", func() bool { return fetch(second, "WmFhYWFhYWFhYWFhYWFhYQ") > 0 })
}

// With by_duration, a share group reads the records that are newer than the duration, and all later
// ones.
func TestShareGroupStartsByDuration(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), testMax)
	defer cancel()
	c := startCluster(t, 1, quickShares...)
	producer := c.client()
	admin := kadm.NewClient(producer)
	if _, err := admin.CreateTopic(ctx, 1, 1, nil, "t"); err != nil {
		t.Fatal(err)
	}
	for _, age := range []time.Duration{2 * time.Hour, time.Minute, 0} {
		if err := producer.ProduceSync(ctx, &kgo.Record{Topic: "t", Timestamp: time.Now().Add(-age), Value: []byte(age.String())}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	startAt(ctx, t, producer, "s", "by_duration:PT1H")
	d := newDeliveries()
	client, done := c.shareMember("s", "t", d, always(kgo.AckAccept))
	eventually(t, "the recent records are accepted", func() bool { _, accepted := d.count(); return accepted == 2 })
	d.mu.Lock()
	if d.delivered["0/0"] > 0 || d.delivered["0/1"] == 0 {
		t.Errorf("delivered %v, want only the records of the last hour", d.delivered)
	}
	d.mu.Unlock()
	client.Close()
	<-done
}

// A member acknowledges records of many partitions in one request. The partitions' states are
// persisted in any order, and the response covers them all.
func TestAcknowledgeManyPartitionsInOneRequest(t *testing.T) {
	synctest.Test(t, testAcknowledgeManyPartitionsInOneRequest)
}

func testAcknowledgeManyPartitionsInOneRequest(t *testing.T) {
	const partitions = 32
	ctx, cancel := context.WithTimeout(t.Context(), testMax)
	defer cancel()
	c := startCluster(t, 1, quickShares...)
	client := c.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	created, err := kadm.NewClient(client).CreateTopic(ctx, partitions, 1, nil, "t")
	if err != nil {
		t.Fatal(err)
	}
	fromEarliest(ctx, t, client, "s")
	for p := range int32(partitions) {
		if err := client.ProduceSync(ctx, &kgo.Record{Topic: "t", Partition: p, Value: []byte("v")}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	group, member := "s", "QmFhYWFhYWFhYWFhYWFhYQ"
	epoch, held := int32(0), map[int32]bool{}
	eventually(t, "the member has all records", func() bool {
		req := kmsg.NewPtrShareFetchRequest()
		req.GroupID, req.MemberID, req.ShareSessionEpoch = &group, &member, epoch
		req.MaxWaitMillis, req.MinBytes, req.MaxBytes, req.MaxRecords = 500, 1, 1<<20, 100
		topic := kmsg.NewShareFetchRequestTopic()
		topic.TopicID = created.ID
		for p := range int32(partitions) {
			one := kmsg.NewShareFetchRequestTopicPartition()
			one.Partition = p
			topic.Partitions = append(topic.Partitions, one)
		}
		req.Topics = append(req.Topics, topic)
		resp, err := client.Broker(1).Request(ctx, req)
		if err != nil || resp.(*kmsg.ShareFetchResponse).ErrorCode != 0 {
			return false
		}
		epoch++
		for _, t := range resp.(*kmsg.ShareFetchResponse).Topics {
			for _, p := range t.Partitions {
				if len(p.AcquiredRecords) > 0 {
					held[p.Partition] = true
				}
			}
		}
		return len(held) == partitions
	})
	req := kmsg.NewPtrShareAcknowledgeRequest()
	req.GroupID, req.MemberID, req.ShareSessionEpoch = &group, &member, epoch
	topic := kmsg.NewShareAcknowledgeRequestTopic()
	topic.TopicID = created.ID
	for p := range int32(partitions) {
		one := kmsg.NewShareAcknowledgeRequestTopicPartition()
		one.Partition = p
		one.AcknowledgementBatches = []kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{{AcknowledgeTypes: []int8{1}}}
		topic.Partitions = append(topic.Partitions, one)
	}
	req.Topics = append(req.Topics, topic)
	resp, err := client.Broker(1).Request(ctx, req)
	if err != nil {
		t.Fatal(err)
	}
	response := resp.(*kmsg.ShareAcknowledgeResponse)
	if response.ErrorCode != 0 || len(response.Topics) != 1 || len(response.Topics[0].Partitions) != partitions {
		t.Fatalf("response = %+v, want a result for every partition", response)
	}
	for _, p := range response.Topics[0].Partitions {
		if p.ErrorCode != 0 {
			t.Errorf("partition %d: %v", p.Partition, kerr.ErrorForCode(p.ErrorCode))
		}
	}
}

// A fetch that asks for more bytes than are available waits for them, and then acquires all
// records.
func TestShareFetchWaitsForMinBytes(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), testMax)
	defer cancel()
	c := startCluster(t, 1, quickShares...)
	producer, member := c.client(kgo.ProducerBatchCompression(kgo.NoCompression())), c.client()
	created, err := kadm.NewClient(producer).CreateTopic(ctx, 1, 1, nil, "t")
	if err != nil {
		t.Fatal(err)
	}
	fromEarliest(ctx, t, producer, "s")
	fetch := func(epoch, bytesMin int32) *kmsg.ShareFetchResponse {
		req := kmsg.NewPtrShareFetchRequest()
		group, id := "s", "QmFhYWFhYWFhYWFhYWFhYQ"
		req.GroupID, req.MemberID, req.ShareSessionEpoch = &group, &id, epoch
		req.MaxWaitMillis, req.MinBytes, req.MaxBytes, req.MaxRecords, req.BatchSize = 600_000, bytesMin, 1<<20, 100, 100
		topic := kmsg.NewShareFetchRequestTopic()
		topic.TopicID = created.ID
		topic.Partitions = append(topic.Partitions, kmsg.NewShareFetchRequestTopicPartition())
		req.Topics = append(req.Topics, topic)
		resp, err := member.Broker(1).Request(ctx, req)
		if err != nil {
			t.Error(err)
			return kmsg.NewPtrShareFetchResponse()
		}
		return resp.(*kmsg.ShareFetchResponse)
	}
	value := make([]byte, 1000)
	send := func() {
		if err := producer.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: value}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	fetch(0, 0) // with a minimum of 0 bytes, this fetch does not wait
	send()
	responses := make(chan *kmsg.ShareFetchResponse, 1)
	go func() { responses <- fetch(1, 2500) }()
	send()
	send()
	resp := <-responses
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions[0].AcquiredRecords) != 1 {
		t.Fatalf("response = %+v, want one acquired range", resp)
	}
	if got := resp.Topics[0].Partitions[0].AcquiredRecords[0]; got.FirstOffset != 0 || got.LastOffset != 2 {
		t.Errorf("acquired offsets %d to %d, want 0 to 2", got.FirstOffset, got.LastOffset)
	}
}
