package broker

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"odradek/broker/base/testutil"
	"odradek/broker/config"
	"odradek/broker/protocol/admintest"
)

var fewTransactionPartitions = []config.Property{
	{Key: "transaction.state.log.num.partitions", Value: "3"}, {Key: "transaction.state.log.min.isr", Value: "1"},
}

// createTopic creates a topic with a replica on every node.
func (c *testCluster) createTopic(ctx context.Context, topic string, partitions int32) {
	c.t.Helper()
	testutil.Must(c.t, admintest.CreateTopic(ctx, c.client(), admintest.Topic(topic, partitions, int16(len(c.brokers)), "min.insync.replicas=1")))
}

// read waits until no transaction is open, and counts the topic's records by value at the given
// isolation level.
func (c *testCluster) read(ctx context.Context, topic string, isolation kgo.IsolationLevel) map[string]int {
	c.t.Helper()
	client := c.client(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(isolation), kgo.FetchMaxWait(50*time.Millisecond), kgo.KeepControlRecords())
	defer client.Close()
	admin, left := kadm.NewClient(client), map[int32]int64{}
	eventually(c.t, "no transaction is open in "+topic, func() bool {
		stable, err := admin.ListCommittedOffsets(ctx, topic)
		ends, endsErr := admin.ListEndOffsets(ctx, topic)
		clear(left)
		over := errors.Join(err, endsErr, stable.Error(), ends.Error()) == nil
		ends.Each(func(end kadm.ListedOffset) {
			last, _ := stable.Lookup(topic, end.Partition)
			over = over && last.Offset == end.Offset
			if end.Offset > 0 {
				left[end.Partition] = end.Offset
			}
		})
		return over
	})
	times := map[string]int{}
	for len(left) > 0 {
		fetches := client.PollFetches(ctx)
		if ctx.Err() != nil {
			c.t.Fatalf("timed out reading %s; remaining: %v", topic, left)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if !r.Attrs.IsControl() {
				times[string(r.Value)]++
			}
			if r.Offset+1 >= left[r.Partition] {
				delete(left, r.Partition)
			}
		})
	}
	return times
}

// With both transaction protocol versions, read_committed consumers see exactly the committed
// records.
func TestReadCommittedSeesOnlyCommittedTransactions(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.Background(), testMax)
	defer cancel()
	c := startCluster(t, 3, fewTransactionPartitions...)
	c.createTopic(ctx, "t", 6)
	want := map[string]int{}
	for _, version := range []string{"v1", "v2"} {
		opts := []kgo.Opt{kgo.TransactionalID("id-" + version), kgo.DefaultProduceTopic("t"), kgo.RecordPartitioner(kgo.RoundRobinPartitioner())}
		if version == "v1" {
			opts = append(opts, kgo.MaxVersions(kversion.V3_8_0()))
		}
		client := c.client(opts...)
		for i := range 20 {
			if err := client.BeginTransaction(); err != nil {
				t.Fatal(err)
			}
			for j := range 10 {
				value := fmt.Sprintf("%s/%d/%d", version, i, j)
				client.Produce(ctx, &kgo.Record{Value: []byte(value)}, func(_ *kgo.Record, err error) {
					if err != nil {
						t.Errorf("producing %s: %v", value, err)
					}
				})
				if i%3 != 0 {
					want[value] = 1
				}
			}
			if err := client.Flush(ctx); err != nil {
				t.Fatal(err)
			}
			if err := client.EndTransaction(ctx, kgo.TransactionEndTry(i%3 != 0)); err != nil {
				t.Fatalf("%s, transaction %d: %v", version, i, err)
			}
		}
	}
	wantSame(t, c.read(ctx, "t", kgo.ReadCommitted()), want)
	if all := c.read(ctx, "t", kgo.ReadUncommitted()); len(all) != 400 {
		t.Errorf("read_uncommitted returned %d records, want 400", len(all))
	}
}

func wantSame(t *testing.T, got, want map[string]int) {
	t.Helper()
	for value, n := range want {
		if got[value] != n {
			t.Errorf("%s occurs %d times, want %d", value, got[value], n)
		}
	}
	for value, n := range got {
		if want[value] == 0 {
			t.Errorf("%s occurs %d times, want 0", value, n)
		}
	}
}

// Members of a group copy records between topics in transactions. Each record is copied exactly
// once, although nodes and members stop meanwhile.
func TestTransactionalCopyIsExactlyOnceDespiteFailures(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.Background(), testMax)
	defer cancel()
	c := startCluster(t, 3, fewTransactionPartitions...)
	c.createTopic(ctx, "from", 4)
	c.createTopic(ctx, "to", 4)
	const perPartition = 100
	writer := c.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	produce(ctx, t, writer, "from", 4, perPartition)
	want := map[string]int{}
	for p := range 4 {
		for i := range perPartition {
			want[fmt.Sprintf("%d/%d", p, i)] = 1
		}
	}
	var copiers []*copier
	for i := range 3 {
		copiers = append(copiers, c.copy(ctx, i))
	}
	eventually(t, "some records are copied", func() bool {
		return copiers[0].committed.Load()+copiers[1].committed.Load()+copiers[2].committed.Load() > 20
	})
	copiers[0].stop()
	if err := c.brokers[2].Close(); err != nil {
		t.Error(err)
	}
	delete(c.brokers, 2)
	eventually(t, "all records are copied", func() bool { return len(c.read(ctx, "to", kgo.ReadCommitted())) >= len(want) })
	for _, each := range copiers[1:] {
		each.stop()
	}
	wantSame(t, c.read(ctx, "to", kgo.ReadCommitted()), want)
}

// copier copies records in transactions until it is stopped.
type copier struct {
	cancel context.CancelFunc
	done   chan struct{}
	// committed counts the records of transactions that are known to have committed.
	committed atomic.Int64
}

func (c *copier) stop() {
	c.cancel()
	<-c.done
}

func (c *testCluster) copy(ctx context.Context, i int) *copier {
	c.t.Helper()
	ctx, cancel := context.WithCancel(ctx)
	one := &copier{cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(one.done)
		for ctx.Err() == nil {
			if err := c.copySession(ctx, i, &one.committed); err != nil {
				c.t.Logf("copier %d restarts after: %v", i, err)
			}
		}
	}()
	return one
}

// copySession copies with one client, until ctx is done or a transaction's outcome is unknown.
func (c *testCluster) copySession(ctx context.Context, i int, counted *atomic.Int64) error {
	session, err := kgo.NewGroupTransactSession(
		kgo.SeedBrokers("node1:9092", "node3:9092"),
		kgo.Dialer(func(ctx context.Context, _, address string) (net.Conn, error) { return c.network.Dial(ctx, address) }),
		kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }), kgo.MetadataMinAge(20*time.Millisecond),
		kgo.TransactionalID(fmt.Sprint("copier-", i)), kgo.ConsumerGroup("copiers"), kgo.ConsumeTopics("from"),
		kgo.DefaultProduceTopic("to"), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.SessionTimeout(6*time.Second), kgo.HeartbeatInterval(200*time.Millisecond), kgo.FetchMaxWait(50*time.Millisecond),
	)
	if err != nil {
		return err
	}
	defer session.Close()
	for ctx.Err() == nil {
		fetches := session.PollRecords(ctx, 7)
		if fetches.NumRecords() == 0 {
			continue
		}
		if err := session.Begin(); err != nil {
			return err
		}
		failed := kgo.AbortingFirstErrPromise(session.Client())
		fetches.EachRecord(func(r *kgo.Record) {
			session.Produce(ctx, &kgo.Record{Key: r.Key, Value: r.Value}, failed.Promise())
		})
		committed, err := session.End(context.Background(), failed.Err() == nil)
		if err != nil {
			return err
		}
		if committed {
			counted.Add(int64(fetches.NumRecords()))
		}
	}
	return nil
}
