package broker

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/invariant"
	"odradek/broker/config"
	"odradek/broker/metrics"
	"odradek/broker/protocol/admintest"
	"odradek/broker/wire"
)

// measured returns a node's metric values, keyed by metric name and labels.
func measured(b *Broker) map[string]float64 {
	all := map[string]float64{}
	for _, s := range b.Metrics() {
		key := strings.Join(append([]string{s.Name}, s.Values...), " ")
		all[key] = s.Value
		if s.Durations != nil {
			all[key] = float64(s.Durations.Count)
		}
	}
	return all
}

// sum adds up a value over all nodes.
func (c *testCluster) sum(key string) (sum float64) {
	for _, b := range c.brokers {
		sum += measured(b)[key]
	}
	return sum
}

func TestMetricsCountInvariantViolations(t *testing.T) {
	c := startCluster(t, 1)
	const key = "odradek_invariant_violations_total test"
	before := c.sum(key)
	_ = invariant.Violated("test/metric", "deliberately")
	if got := c.sum(key) - before; got != 1 {
		t.Errorf("%s grew by %v, want 1", key, got)
	}
}

// The metrics must match the traffic that the test sends, and must show the loss of a node.
func TestMetricsReflectTrafficAndNodeLoss(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), testMax)
	defer cancel()
	c := startCluster(t, 3, config.Property{Key: "min.insync.replicas", Value: "3"})
	client := c.client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	create(ctx, t, client, "t", []int32{1, 2, 3}, []int32{2, 3, 1})
	produce(ctx, t, client, "t", 2, 10)
	reader := c.client(kgo.ConsumeTopics("t"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	for n := 0; n < 20; {
		fetches := reader.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatal(err)
		}
		n += fetches.NumRecords()
	}
	reader.Close()
	for key, want := range map[string]float64{
		"odradek_ready": 3, "odradek_controller_active": 1, "odradek_nodes alive": 3, "odradek_nodes fenced": 0,
		"odradek_replicas": 6, "odradek_partitions_led": 2, "odradek_partitions_under_replicated": 0, "odradek_partitions_under_min_isr": 0,
		"odradek_partitions_offline": 0, "odradek_topic_received_records_total t": 20,
		"odradek_partitions_at_min_isr": 2, "odradek_partitions_without_preferred_leader": 0, "odradek_cluster_topics": 1, "odradek_cluster_partitions": 2,
		"odradek_replicas_assigned t": 6, "odradek_follower_lag_records 3": 0, "odradek_topic_appends_total t": 20, "odradek_topic_failed_appends_total t": 0,
		"odradek_quorum_role leader": 1, "odradek_quorum_role follower": 2,
	} {
		if got := c.sum(key); got != want {
			t.Errorf("%s is %v, want %v", key, got, want)
		}
	}
	if n := c.sum("odradek_request_duration_seconds Produce"); n < 20 {
		t.Errorf("%v produce requests were counted, want at least 20", n)
	}
	for _, key := range []string{"odradek_topic_reads_total t", "odradek_quorum_commit_duration_seconds", "odradek_quorum_last_index", "odradek_fetch_sessions"} {
		if c.sum(key) == 0 {
			t.Errorf("%s is 0, want more", key)
		}
	}
	if _, has := measured(c.brokers[1])["odradek_log_end_offset t"]; has {
		t.Error("a topic has a log end offset, want none without metrics.partitions.enable")
	}
	received := c.sum("odradek_topic_received_bytes_total t")
	if copied := c.sum("odradek_replication_received_bytes_total"); received == 0 || copied != 2*received {
		t.Errorf("%v bytes were received and %v replicated, want twice as many replicated", received, copied)
	}
	if sent := c.sum("odradek_topic_sent_bytes_total t"); sent < received {
		t.Errorf("%v bytes were received and %v sent, want at least as many sent", received, sent)
	}
	if size := c.sum("odradek_log_size_bytes t"); size != 3*received {
		t.Errorf("%v bytes were received and the logs have %v, want three times as many", received, size)
	}

	if err := c.brokers[3].Close(); err != nil {
		t.Fatal(err)
	}
	delete(c.brokers, 3)
	for key, want := range map[string]float64{
		"odradek_partitions_led": 2, "odradek_partitions_under_replicated": 2, "odradek_partitions_under_min_isr": 2, "odradek_nodes fenced": 1,
		"odradek_replicas_out_of_sync t": 2, "odradek_isr_shrinks_total": 2, "odradek_partitions_at_min_isr": 0,
	} {
		eventually(t, fmt.Sprintf("%s is %v", key, want), func() bool { return c.sum(key) == want })
	}
	hasty := c.client(kgo.DisableIdempotentWrite(), kgo.RecordRetries(0))
	if err := hasty.ProduceSync(ctx, &kgo.Record{Topic: "t"}).FirstErr(); err == nil {
		t.Error("a record was accepted without enough replicas")
	}
	if c.sum("odradek_request_errors_total Produce NOT_ENOUGH_REPLICAS") == 0 {
		t.Error("the NOT_ENOUGH_REPLICAS error was not counted")
	}
	if c.sum("odradek_topic_failed_appends_total t") == 0 {
		t.Error("the rejected append was not counted")
	}
	if err := admintest.DeleteTopic(ctx, client, "t"); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the deleted topic's metrics are removed", func() bool {
		_, has := measured(c.brokers[1])["odradek_topic_received_bytes_total t"]
		return !has
	})
}

// awaitSums waits until each value's sum over all nodes is as given.
func (c *testCluster) awaitSums(sums map[string]float64) {
	c.t.Helper()
	for key, want := range sums {
		eventually(c.t, fmt.Sprintf("%s is %v", key, want), func() bool { return c.sum(key) == want })
	}
}

func TestMetricsShowLagAndImbalanceAfterNodeLoss(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), testMax)
	defer cancel()
	c := startCluster(t, 3, config.Property{Key: "metrics.partitions.enable", Value: "true"}, config.Property{Key: "min.insync.replicas", Value: "1"})
	client := c.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	create(ctx, t, client, "t", []int32{3, 1})
	produce(ctx, t, client, "t", 1, 4)
	if err := c.brokers[3].Close(); err != nil {
		t.Fatal(err)
	}
	delete(c.brokers, 3)
	produce(ctx, t, client, "t", 1, 5)
	c.awaitSums(map[string]float64{
		"odradek_follower_lag_records 3": 5, "odradek_partitions_without_preferred_leader": 1, "odradek_partitions_at_min_isr": 1,
		"odradek_log_end_offset t 0": 9,
	})
}

func TestMetricsShowGroupsAndClientSoftware(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), testMax)
	defer cancel()
	c := startCluster(t, 1, config.Property{Key: "group.initial.rebalance.delay.ms", Value: "0"}, config.Property{Key: "queued.max.request.bytes", Value: "200000000"})
	client := c.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	create(ctx, t, client, "t", []int32{1})
	produce(ctx, t, client, "t", 1, 1)
	reader := c.client(kgo.ConsumeTopics("t"), kgo.ConsumerGroup("g"), kgo.SoftwareNameAndVersion("reader", "1.2"))
	if err := reader.PollFetches(ctx).Err(); err != nil {
		t.Fatal(err)
	}
	if err := reader.CommitUncommittedOffsets(ctx); err != nil {
		t.Fatal(err)
	}
	const software = "odradek_client_software_connections PLAINTEXT reader 1.2"
	if c.sum(software) == 0 {
		t.Errorf("%s is 0, want the reader's connections", software)
	}
	if _, has := measured(c.brokers[1])["odradek_request_memory_used_ratio clients"]; !has {
		t.Error("the memory for requests is not reported")
	}
	c.awaitSums(map[string]float64{"odradek_groups classic Stable": 1, "odradek_groups classic Empty": 0})
	reader.Close()
	c.awaitSums(map[string]float64{"odradek_groups classic Stable": 0, "odradek_groups classic Empty": 1, software: 0})
}

// A fetch that waits for records must not look like a slow node.
func TestMetricsCountFetchWaitAsRemoteTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 1)
		client := c.client()
		create(t.Context(), t, client, "t", []int32{1})
		conn, err := wire.Dial(t.Context(), c.network, "node1:9092", "reader")
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		time.Sleep(time.Second) // until the node leads the partition
		req, partition := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
		req.Version, req.MaxWaitMillis, req.MinBytes = 12, 2000, 1
		req.Topics = []kmsg.FetchRequestTopic{{Topic: "t", Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
		if _, err := conn.Do(t.Context(), req); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		seconds := map[string]float64{}
		for _, s := range c.brokers[1].Metrics() {
			if s.Metric == metrics.RequestPhase && s.Values[0] == "Fetch" && s.Durations.Sum > 0 {
				seconds[s.Values[1]] = s.Durations.Sum
			}
		}
		if want := map[string]float64{"remote": 2, "total": 2}; !maps.Equal(seconds, want) {
			t.Errorf("the phases took %v seconds, want %v", seconds, want)
		}
	})
}
