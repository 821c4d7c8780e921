package integration

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	_ "odradek/broker/base/invariant/strict"
	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/broker/protocol/admintest"
	"odradek/broker/protocol/fetchrpc"
	"odradek/broker/replica"
	"odradek/broker/tier/store"
)

// unreliableStore is a store whose uploads and downloads can fail or hang.
type unreliableStore struct {
	store.Memory
	down, hangs  atomic.Bool
	segmentReads atomic.Int64
}

func (s *unreliableStore) await(ctx context.Context) error {
	for s.hangs.Load() && ctx.Err() == nil {
		time.Sleep(50 * time.Millisecond)
	}
	if s.down.Load() {
		return errors.New("503 Service Unavailable")
	}
	return ctx.Err()
}

func (s *unreliableStore) Put(ctx context.Context, key string, body io.Reader, size int64) error {
	if err := s.await(ctx); err != nil {
		return err
	}
	return s.Memory.Put(ctx, key, body, size)
}

func (s *unreliableStore) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	if err := s.await(ctx); err != nil {
		return nil, err
	}
	if strings.HasSuffix(key, ".log") {
		s.segmentReads.Add(1)
	}
	return s.Memory.Get(ctx, key, offset, length)
}

// tieredTopic is the topic of the tests. Most of them use only its first partition.
const tieredTopic = "tiered"

// tieredCluster is a cluster with an object store, on a fake clock.
type tieredCluster struct {
	*brokertest.Cluster
	t      *testing.T
	store  *unreliableStore
	client *kgo.Client
	admin  *kadm.Client
}

// runTiered runs a test in parallel with the others, on its own cluster.
func runTiered(t *testing.T, nodes int, test func(c *tieredCluster), opts ...brokertest.Option) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &tieredCluster{t: t, store: &unreliableStore{}}
		c.Cluster = brokertest.Start(t, append([]brokertest.Option{
			brokertest.InMemory(), brokertest.Nodes(nodes), brokertest.ObjectStore(c.store),
			brokertest.Set("log.retention.check.interval.ms", "500"), brokertest.Set("log.cleaner.backoff.ms", "200"),
			brokertest.Set("auto.leader.rebalance.enable", "false"),
		}, opts...)...)
		c.client = c.newClient()
		c.admin = kadm.NewClient(c.client)
		test(c)
	})
}

func (c *tieredCluster) newClient(opts ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(c.Bootstrap()...), kgo.Dialer(c.Dial), kgo.MetadataMinAge(50 * time.Millisecond), kgo.DisableClientMetrics(),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()),
	}, opts...)...)
	c.must(err)
	c.t.Cleanup(client.Close)
	return client
}

func (c *tieredCluster) must(err error) {
	c.t.Helper()
	testutil.Must(c.t, err)
}

// ctx returns the context of one step of a test.
func (c *tieredCluster) ctx() context.Context {
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	c.t.Cleanup(cancel)
	return ctx
}

// retry repeats attempt until it succeeds.
func (c *tieredCluster) retry(what string, attempt func() error) {
	c.t.Helper()
	err := attempt()
	for deadline := time.Now().Add(time.Minute); err != nil && time.Now().Before(deadline); err = attempt() {
		time.Sleep(100 * time.Millisecond)
	}
	if err != nil {
		c.t.Fatalf("timed out waiting for %s: %v", what, err)
	}
}

// offloading are the settings with which a topic keeps only its active segment locally.
var offloading = []string{"remote.storage.enable=true", "local.retention.bytes=1"}

// create creates tieredTopic with one partition. Each of its segments holds one record.
func (c *tieredCluster) create(replicas []int32, configs ...string) {
	c.t.Helper()
	configs = append([]string{"internal.segment.bytes=1024", "retention.ms=-1", "file.delete.delay.ms=0"}, configs...)
	c.must(admintest.CreateTopic(c.ctx(), c.client, admintest.AssignedTopic(tieredTopic, [][]int32{replicas}, configs...)))
}

// configure sets topic configs, each given as key=value.
func (c *tieredCluster) configure(configs ...string) {
	c.t.Helper()
	var changes []kadm.AlterConfig
	for _, each := range configs {
		key, value, _ := strings.Cut(each, "=")
		changes = append(changes, kadm.AlterConfig{Name: key, Value: &value})
	}
	responses, err := c.admin.AlterTopicConfigs(c.ctx(), changes, tieredTopic)
	c.must(err)
	c.must(responses[0].Err)
}

// segmentFiller is a value of which only one fits into a segment.
var segmentFiller = make([]byte, 600)

// keyAt is the key of the record that produce writes at an offset.
func keyAt(offset int64) string { return fmt.Sprint("k", offset) }

func keysBetween(from, end int64) (keys []string) {
	for offset := from; offset < end; offset++ {
		keys = append(keys, keyAt(offset))
	}
	return keys
}

// produce writes the records of the offsets in [from, end).
func (c *tieredCluster) produce(from, end int64) {
	c.t.Helper()
	for _, key := range keysBetween(from, end) {
		c.send(c.client, &kgo.Record{Key: []byte(key), Value: segmentFiller})
	}
}

func (c *tieredCluster) send(client *kgo.Client, r *kgo.Record) {
	c.t.Helper()
	r.Topic = tieredTopic
	c.must(client.ProduceSync(c.ctx(), r).FirstErr())
}

// consume reads from the start of a partition until it has a record with the given key, and returns
// the keys. That of a tombstone ends with "-".
func (c *tieredCluster) consume(partition int32, last string, opts ...kgo.Opt) (keys []string) {
	c.t.Helper()
	client := c.newClient(append(opts, kgo.ConsumeResetOffset(kgo.NoResetOffset()),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{tieredTopic: {partition: kgo.NewOffset().AtStart()}}))...)
	defer client.Close()
	for ctx := c.ctx(); !slices.Contains(keys, last); {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			c.t.Fatalf("after consuming %v: %v", keys, err)
		}
		for r := range fetches.RecordsAll() {
			key := string(r.Key)
			if r.Value == nil {
				key += "-"
			}
			keys = append(keys, key)
		}
	}
	return keys
}

// wantLog checks that a consumer gets exactly what produce wrote at the offsets in [from, end).
func (c *tieredCluster) wantLog(from, end int64, opts ...kgo.Opt) {
	c.t.Helper()
	if got, want := c.consume(0, keyAt(end-1), opts...), keysBetween(from, end); !slices.Equal(got, want) {
		c.t.Fatalf("consumed %v, want %v", got, want)
	}
}

// request sends a request to one node.
func (c *tieredCluster) request(node *brokertest.Node, req kmsg.Request) (kmsg.Response, error) {
	if node == nil {
		return nil, kerr.LeaderNotAvailable
	}
	return c.client.Broker(node.ID).RetriableRequest(c.ctx(), req)
}

func (c *tieredCluster) leader() *brokertest.Node { return c.Leader(tieredTopic, 0) }

// listOffset returns the leader's response for a timestamp, with a request timeout of one second.
func (c *tieredCluster) listOffset(timestamp int64) (kmsg.ListOffsetsResponseTopicPartition, error) {
	part := kmsg.NewListOffsetsRequestTopicPartition()
	part.Timestamp = timestamp
	req := kmsg.NewPtrListOffsetsRequest()
	req.TimeoutMillis = 1000
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: tieredTopic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{part}}}
	resp, err := c.request(c.leader(), req)
	if err != nil {
		return kmsg.ListOffsetsResponseTopicPartition{}, err
	}
	found := resp.(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0]
	return found, kerr.ErrorForCode(found.ErrorCode)
}

// awaitOffset waits until ListOffsets returns want for a timestamp.
func (c *tieredCluster) awaitOffset(timestamp, want int64) {
	c.t.Helper()
	c.retry(fmt.Sprint("the offset of timestamp ", timestamp), func() error {
		found, err := c.listOffset(timestamp)
		if err == nil && found.Offset != want {
			err = fmt.Errorf("got %d, want %d", found.Offset, want)
		}
		return err
	})
}

func (c *tieredCluster) awaitLocalStart(want int64) {
	c.t.Helper()
	c.awaitOffset(replica.TimestampEarliestLocal, want)
}

// fetch sends a consumer's fetch with an offset for each of the first partitions.
func (c *tieredCluster) fetch(node *brokertest.Node, change func(*kmsg.FetchRequest), offsets ...int64) []kmsg.FetchResponseTopicPartition {
	c.t.Helper()
	topics, err := c.admin.ListTopics(c.ctx(), tieredTopic)
	c.must(err)
	var from []fetchrpc.From
	for i, offset := range offsets {
		from = append(from, fetchrpc.From{Topic: tieredTopic, TopicID: topics[tieredTopic].ID, Partition: int32(i), Offset: offset, MaxBytes: 1 << 20})
	}
	req := fetchrpc.Request(20*time.Second, from...)
	if change != nil {
		change(req)
	}
	began := time.Now()
	resp, err := c.request(node, req)
	c.must(err)
	if waited := time.Since(began); waited >= 20*time.Second {
		c.t.Fatalf("the fetch at %v waited for its timeout", offsets)
	}
	return resp.(*kmsg.FetchResponse).Topics[0].Partitions
}

// reassign moves the partition to the given replicas, and makes the first one its leader.
func (c *tieredCluster) reassign(replicas ...int32) {
	c.t.Helper()
	var req kadm.AlterPartitionAssignmentsReq
	req.Assign(tieredTopic, 0, replicas)
	responses, err := c.admin.AlterPartitionAssignments(c.ctx(), req)
	c.must(err)
	c.must(responses.Error())
	c.retry("the reassignment", func() error {
		if _, err := c.admin.ElectLeaders(c.ctx(), kadm.ElectPreferredReplica, kadm.TopicsSet{tieredTopic: {0: {}}}); err != nil {
			return err
		}
		return c.checkReplicas(replicas)
	})
}

// checkReplicas checks that the given replicas are in sync, and that the first one leads.
func (c *tieredCluster) checkReplicas(replicas []int32) error {
	topics, err := c.admin.ListTopics(c.ctx(), tieredTopic)
	if p := topics[tieredTopic].Partitions[0]; err == nil && (!slices.Equal(p.Replicas, replicas) || len(p.ISR) != len(replicas) || p.Leader != replicas[0]) {
		err = fmt.Errorf("the partition is %+v, want the replicas %v in sync", p, replicas)
	}
	return err
}

// awaitSegments waits until the store has the given number of segments.
func (c *tieredCluster) awaitSegments(want int) {
	c.t.Helper()
	c.retry("the segments in the store", func() error {
		got := 0
		for object, err := range c.store.List(c.ctx(), "") {
			c.must(err)
			if strings.HasSuffix(object.Key, ".log") {
				got++
			}
		}
		if got != want {
			return fmt.Errorf("got %d, want %d", got, want)
		}
		return nil
	})
}

// awaitLocalRecords waits until a node's replica is in a directory and has the size of the given
// number of records.
func (c *tieredCluster) awaitLocalRecords(node int32, dir string, want int64) {
	c.t.Helper()
	c.retry(fmt.Sprint("the size of the log on node ", node), func() error {
		dirs, err := c.admin.DescribeBrokerLogDirs(c.ctx(), node, nil)
		log, ok := dirs.Lookup(dir, tieredTopic, 0)
		if got := log.Size / int64(len(segmentFiller)); err == nil && (!ok || log.IsFuture || got != want) {
			err = fmt.Errorf("got %+v, want %d records in %s", dirs, want, dir)
		}
		return err
	})
}

// deleteRecords deletes the records before an offset, and checks the low watermark.
func (c *tieredCluster) deleteRecords(before int64) {
	c.t.Helper()
	var offsets kadm.Offsets
	offsets.AddOffset(tieredTopic, 0, before, -1)
	responses, err := c.admin.DeleteRecords(c.ctx(), offsets)
	c.must(err)
	if got := responses[tieredTopic][0]; got.Err != nil || got.LowWatermark != before {
		c.t.Fatalf("DeleteRecords returned %+v, want the low watermark %d", got, before)
	}
}

// producers returns the number of producers that the leader knows.
func (c *tieredCluster) producers() (count int) {
	c.t.Helper()
	c.retry("the producers", func() error {
		described, err := c.admin.DescribeProducers(c.ctx(), kadm.TopicsSet{tieredTopic: {0: {}}})
		p := described[tieredTopic].Partitions[0]
		count = len(p.ActiveProducers)
		return errors.Join(err, p.Err)
	})
	return count
}
