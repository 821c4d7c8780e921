package mirror_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/internal/mirror"
	"odradek/internal/mirror/follow"
)

func TestPromotionHandlesEachPartitionAndCanBeRepeated(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		m := migration{t, startSide(t, brokertest.Topic("orders", 3)), startSide(t, brokertest.Nodes(3))}
		producer := m.source.connect(kgo.TransactionalID("lost"), kgo.TransactionTimeout(10*time.Minute), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		defer producer.Close()
		testutil.Must(t, producer.BeginTransaction())
		for index := range int32(3) {
			testutil.Must(t, producer.ProduceSync(ctx, &kgo.Record{Topic: "orders", Partition: index}).FirstErr())
		}
		m.copyOnce()
		topics, err := m.target.admin.ListTopics(ctx, "orders")
		testutil.Must(t, err)
		down := m.target.Node(int(topics["orders"].Partitions[0].Leader))
		down.Kill()
		time.Sleep(30 * time.Second)

		wantAborted := func(indexes ...int32) {
			t.Helper()
			client := m.target.connect()
			defer client.Close()
			stable, _ := kadm.NewClient(client).ListCommittedOffsets(ctx, "orders")
			for _, index := range indexes {
				if at, _ := stable.Lookup("orders", index); at.Offset != 2 {
					t.Errorf("orders-%d has the last stable offset %+v, want 2", index, at)
				}
			}
		}
		wantPromotable := func(want int) {
			t.Helper()
			if got, err := mirror.Promotable(ctx, m.target.client, selection(t, ".*")); err != nil || len(got) != want {
				t.Errorf("got the promotable topics %v and error %v, want %d", got, err, want)
			}
		}
		if listed, err := follow.ListBounds(ctx, m.target.client, []string{"orders"}); err != nil || listed.Partitions("orders") != 3 {
			t.Errorf("got %d partitions and error %v, want all three listed", listed.Partitions("orders"), err)
		}
		if err := mirror.Promote(ctx, m.target.client, "orders"); err == nil || !strings.Contains(err.Error(), "orders-0") {
			t.Errorf("the promotion returned %v, want an error that names orders-0", err)
		}
		wantAborted(1, 2)
		wantPromotable(1)

		testutil.Must(t, down.Start())
		testutil.Must(t, mirror.Promote(ctx, m.target.client, "orders"))
		wantAborted(0, 1, 2)
		time.Sleep(time.Second)
		wantPromotable(0)
	})
}
