package restore_test

import (
	"errors"
	"flag"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/brokertest"
	"odradek/broker/protocol/admintest"
	"odradek/broker/tier/backup"
	"odradek/broker/tier/restore"
	"odradek/broker/tier/store"
	"odradek/broker/tier/tiertest"
)

var newBucket = flag.String("new-bucket", "", "write the sample cluster's store to this new directory")

// withACLs enables authorization, with the test's clients as super users.
var withACLs = []brokertest.Option{
	brokertest.Set("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
	brokertest.Set("super.users", "User:ANONYMOUS"),
}

// writeSample runs a cluster of three that has some of everything, and backs it up to s.
func writeSample(t *testing.T, s store.Store) {
	ctx := t.Context()
	c := tiertest.Start(t, s, append(slices.Clone(withACLs), brokertest.Nodes(3),
		brokertest.Topic("orders", 2, tiertest.Tiered, "retention.ms=-1", "min.insync.replicas=2", "leader.replication.throttled.replicas=0:3"),
		brokertest.Topic("payments", 1, tiertest.Tiered, "retention.ms=-1"),
		brokertest.Topic("gone", 1, tiertest.Tiered, "retention.ms=-1"),
		brokertest.Topic("plain", 1),
		brokertest.Topic("_schemas", 1, "cleanup.policy=compact"))...)
	c.Produce(nil, "orders", 0, "deleted", "a", "b")
	c.Produce(nil, "orders", 1, "x")
	c.Produce(nil, "plain", 0, "lost")
	c.Produce(nil, "gone", 0, "kept")
	c.Produce(nil, "_schemas", 0, "first", "second", "removed", "first")
	must(t, c.Client.ProduceSync(ctx, &kgo.Record{Topic: "_schemas", Key: []byte("removed")}).FirstErr())
	c.Commit("billing", "gone", 0, 1)
	c.Backup()

	c.Produce(nil, "orders", 0, "c")
	deleteRecords(t, c, "orders", 1)
	err := admintest.DeleteTopic(ctx, c.Client, "gone")
	must(t, err)
	must(t, c.Begin("committed", "payments", 0, "paid").EndTransaction(ctx, kgo.TryCommit)) // offsets 0 and 1
	synctest.Wait()
	must(t, c.Begin("aborted", "payments", 0, "refused").EndTransaction(ctx, kgo.TryAbort)) // 2 and 3
	synctest.Wait()
	cut := c.Begin("cut", "payments", 0, "first half") // 4
	c.Begin("open", "payments", 0, "pending")          // 5, the last stable offset
	c.Produce(cut, "payments", 0, "second half")
	must(t, cut.EndTransaction(ctx, kgo.TryCommit))
	synctest.Wait()
	c.Commit("billing", "orders", 0, 3)
	c.Commit("billing", "payments", 0, 8)
	c.Commit("billing", "plain", 0, 1)
	setShareStart(t, c, "workers", "orders", 2)
	writeAccess(t, c)
	_, err = c.Admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Name: "message.max.bytes", Value: new("2000000")}})
	must(t, err)

	report := c.Backup()
	want := []backup.Coverage{{Topic: "orders", Start: 1, End: 4}, {Topic: "orders", Partition: 1, End: 1}, {Topic: "payments", End: 5, Unstable: 3}}
	for i := range report.Partitions {
		report.Partitions[i].Bytes = 0
	}
	if !slices.Equal(report.Partitions, want) || !slices.Equal(report.NotTiered, []string{"plain"}) {
		t.Errorf("the backup covers %+v and not %v, want %+v and not plain", report.Partitions, report.NotTiered, want)
	}
	must(t, c.Close())
}

func setShareStart(t *testing.T, c *tiertest.Cluster, group, topic string, offset int64) {
	req := kmsg.NewPtrAlterShareGroupOffsetsRequest()
	req.GroupID = group
	req.Topics = []kmsg.AlterShareGroupOffsetsRequestTopic{{Topic: topic, Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: offset}}}}
	resp, err := req.RequestWith(t.Context(), c.Client)
	if must(t, err); resp.ErrorCode != 0 || resp.Topics[0].Partitions[0].ErrorCode != 0 {
		t.Fatalf("setting the share group's offset failed: %+v", resp)
	}
}

func writeAccess(t *testing.T, c *tiertest.Cluster) {
	ctx := t.Context()
	for _, mechanism := range []kadm.ScramMechanism{kadm.ScramSha256, kadm.ScramSha512} {
		users, err := c.Admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: "ann", Mechanism: mechanism, Iterations: 4096, Password: "secret"}})
		must(t, errors.Join(err, users.Error()))
	}
	_, err := c.Admin.CreateACLs(ctx, kadm.NewACLs().Topics("orders").ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:ann").Operations(kadm.OpRead))
	must(t, err)
	_, err = c.Admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("ann")}, {Type: "client-id"}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "consumer_byte_rate", Value: 1e6}},
	}})
	must(t, err)
}

// checkSample verifies a store that writeSample has filled, and restores it into a single node.
func checkSample(t *testing.T, s store.Store) {
	ctx := t.Context()
	series, err := backup.FindSeries(ctx, s)
	must(t, err)
	v, err := backup.Verify(ctx, s, backup.VerifyOptions{Series: series, Records: true, WithoutRecords: []string{"plain"}})
	if must(t, err); len(v.Problems) > 0 || v.Partitions != 4 || v.Records != 11 {
		t.Errorf("Verify = %+v, want 4 partitions with 11 records, and no problems", v)
	}
	saved := newestBackup(t, s, series[0])

	c := tiertest.Start(t, s, withACLs...)
	plan := mustRestore(t, s, c, restore.Options{WithoutRecords: []string{"plain"}, KeepOffsets: true})
	wantText(t, plan.Missing, "created empty: plain", "The deleted topic gone", "payments: transactions that were not completely uploaded are aborted: 1")
	wantText(t, plan.Changes, "orders: the replication factor drops from 3 to 1", "orders: min.insync.replicas drops from 2 to 1",
		"dropped: leader.replication.throttled.replicas", "payments: offsets after the restored records move back to their end, for the groups billing")

	c.Produce(nil, "orders", 0, "new")
	c.Produce(nil, "payments", 0, "new")
	c.WantRecords("orders", 0, "1:a", "2:b", "3:c", "4:new")
	c.WantRecords("orders", 1, "0:x")
	c.WantRecords("payments", 0, "0:paid", "6:new")
	c.WantRecords("plain", 0)
	c.WantRecords("_schemas", 0, "0:second", "1:first")
	wantOffsets(t, c, "billing", "orders-0:3", "payments-0:5", "plain-0:0")
	if id, _, err := c.Client.ProducerID(ctx); err != nil || id < saved.NextProducerID {
		t.Errorf("a new producer has ID %d (error %v), want at least %d", id, err, saved.NextProducerID)
	}

	now := newestBackup(t, s, c.Backup().Series)
	for what, pair := range map[string][2]any{"users": {now.Users, saved.Users}, "ACLs": {now.ACLs, saved.ACLs}, "quotas": {now.Quotas, saved.Quotas}} {
		if !reflect.DeepEqual(pair[0], pair[1]) || reflect.ValueOf(pair[0]).Len() == 0 {
			t.Errorf("the restored %s are %+v, want %+v", what, pair[0], pair[1])
		}
	}
	if got := now.Settings[0].Values["message.max.bytes"]; got != "2000000" {
		t.Errorf("the cluster's message.max.bytes is %q, want 2000000", got)
	}
	orders := now.Topics[1]
	if want := (backup.Offset{Group: "workers", Share: true, Offset: 2, LeaderEpoch: -1}); !reflect.DeepEqual(orders.Offsets[1], want) {
		t.Errorf("the offsets of %s are %+v, want %+v among them", orders.Name, orders.Offsets, want)
	}
	if old := saved.Topics[1].Partitions[0].LeaderEpoch; orders.Partitions[0].LeaderEpoch < old+1000 {
		t.Errorf("the leader epoch is %d, want it far above the source's %d", orders.Partitions[0].LeaderEpoch, old)
	}

	mustRestore(t, s, c, restore.Options{Topics: []string{"gone"}, KeepOffsets: true})
	c.WantRecords("gone", 0, "0:kept")
	wantOffsets(t, c, "billing", "gone-0:1", "orders-0:3", "payments-0:5", "plain-0:0")
	v, err = backup.Verify(ctx, s, backup.VerifyOptions{Series: []backup.Series{c.Backup().Series}, Records: true})
	if must(t, err); len(v.Problems) > 0 || v.Partitions != 4 {
		t.Errorf("Verify of the restored cluster = %+v, want 4 partitions and no problems", v)
	}
}

func TestRestoreWholeCluster(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		writeSample(t, s)
		if *newBucket != "" {
			saveBucket(t, s, *newBucket)
		}
		checkSample(t, s)
	})
}

// Each directory in testdata is a store that an earlier version wrote with -new-bucket. They must
// never change.
func TestRestoreStoredBuckets(t *testing.T) {
	buckets, err := filepath.Glob("testdata/bucket-*")
	if must(t, err); len(buckets) == 0 {
		t.Fatal("testdata has no bucket")
	}
	for _, dir := range buckets {
		t.Run(filepath.Base(dir), func(t *testing.T) {
			inBubble(t, func(t *testing.T) { checkSample(t, tiertest.Load(t, dir)) })
		})
	}
}

func saveBucket(t *testing.T, s store.Store, dir string) {
	must(t, os.Mkdir(dir, 0o755))
	for _, key := range tiertest.Keys(t, s, "", "") {
		content, err := store.GetBytes(t.Context(), s, key, 1<<20)
		must(t, err)
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, key)), 0o755))
		must(t, os.WriteFile(filepath.Join(dir, key), content, 0o644))
	}
}
