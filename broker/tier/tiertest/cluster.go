// Package tiertest has helpers for tests that back up and restore clusters.
package tiertest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/broker/tier/backup"
	"odradek/broker/tier/store"
)

// Tiered is the topic setting that enables tiering.
const Tiered = "remote.storage.enable=true"

// Cluster is a cluster in memory, with a client. Its methods fail the test on any error.
type Cluster struct {
	*brokertest.Cluster
	Client *kgo.Client
	Admin  *kadm.Client
	t      *testing.T
}

// Start starts a cluster that uses a store. It works in a testing/synctest bubble.
func Start(t *testing.T, s store.Store, options ...brokertest.Option) *Cluster {
	t.Helper()
	defaults := []brokertest.Option{brokertest.InMemory(), brokertest.ObjectStore(s), brokertest.Set("remote.log.manager.task.interval.ms", "1000")}
	c := &Cluster{Cluster: brokertest.Start(t, append(defaults, options...)...), t: t}
	c.Client = c.NewClient()
	c.Admin = kadm.NewClient(c.Client)
	return c
}

// NewClient returns another client, which is closed with the test.
func (c *Cluster) NewClient(options ...kgo.Opt) *kgo.Client {
	c.t.Helper()
	client, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(c.Bootstrap()...), kgo.Dialer(c.Dial), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MetadataMinAge(50 * time.Millisecond), kgo.DisableClientMetrics(),
	}, options...)...)
	testutil.Must(c.t, err)
	c.t.Cleanup(client.Close)
	return client
}

// Produce writes each value as a batch, with the value as its key. client is nil for c.Client.
func (c *Cluster) Produce(client *kgo.Client, topic string, partition int32, values ...string) {
	c.t.Helper()
	if client == nil {
		client = c.Client
	}
	for _, value := range values {
		r := &kgo.Record{Topic: topic, Partition: partition, Key: []byte(value), Value: []byte(value)}
		testutil.Must(c.t, client.ProduceSync(c.t.Context(), r).FirstErr())
	}
}

// Begin writes values in a new transaction, and returns its producer.
func (c *Cluster) Begin(id, topic string, partition int32, values ...string) *kgo.Client {
	c.t.Helper()
	producer := c.NewClient(kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute))
	testutil.Must(c.t, producer.BeginTransaction())
	c.Produce(producer, topic, partition, values...)
	return producer
}

// Commit commits a group's offset.
func (c *Cluster) Commit(group, topic string, partition int32, offset int64) {
	c.t.Helper()
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: topic, Partition: partition, At: offset, LeaderEpoch: -1, Metadata: "note of " + group})
	testutil.Must(c.t, c.Admin.CommitAllOffsets(c.t.Context(), group, offsets))
}

// Backup does what `odradek backup now` does, without waiting for transactions.
func (c *Cluster) Backup() *backup.Report {
	c.t.Helper()
	report, err := backup.Now(c.t.Context(), c.Client, backup.Options{}, nil)
	testutil.Must(c.t, err)
	if report.Failures() > 0 {
		c.t.Fatalf("the backup has failures, want none: %+v", report)
	}
	return report
}

// WantRecords checks a partition's committed records, each given as "offset:value".
func (c *Cluster) WantRecords(topic string, partition int32, want ...string) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	starts, err := c.Admin.ListStartOffsets(ctx, topic)
	testutil.Must(c.t, err)
	ends, err := c.Admin.ListEndOffsets(ctx, topic)
	testutil.Must(c.t, errors.Join(err, starts.Error(), ends.Error()))
	consumer := c.NewClient(kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {partition: kgo.NewOffset().AtStart()}}))
	defer consumer.Close()
	var got []string
	for next := starts[topic][partition].Offset; next < ends[topic][partition].Offset; {
		fetches := consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			c.t.Fatalf("%s-%d: read %v, want %v: %v", topic, partition, got, want, err)
		}
		for r := range fetches.RecordsAll() {
			if next = r.Offset + 1; !r.Attrs.IsControl() {
				got = append(got, fmt.Sprintf("%d:%s", r.Offset, r.Value))
			}
		}
	}
	if !slices.Equal(got, want) {
		c.t.Errorf("%s-%d has the records %v, want %v", topic, partition, got, want)
	}
}
