package records

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/broker/protocol/admintest"
	"odradek/internal/admin/recordtext"
)

func TestPartitionerAvoidsPartitionsWithoutLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.Start(t, brokertest.InMemory(), brokertest.Nodes(3))
		client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.Dialer(c.Dial), kgo.RecordDeliveryTimeout(time.Minute),
			kgo.RecordPartitioner(explicitPartitioner{kgo.StickyKeyPartitioner(nil)}))
		testutil.Must(t, err)
		defer client.Close()
		testutil.Must(t, admintest.CreateTopic(t.Context(), client, admintest.Topic("t", 3, 1)))
		time.Sleep(time.Second) // until every node has the topic
		c.Leader("t", 0).Kill()
		time.Sleep(time.Minute) // until the node is fenced

		produce := func(partition int32) int32 {
			r, err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Partition: partition}).First()
			testutil.Must(t, err)
			return r.Partition
		}
		var counts [3]int
		for range 10 {
			counts[produce(recordtext.AnyPartition)]++
		}
		if counts[1] == 0 || counts[2] == 0 {
			t.Errorf("got %v records per partition, want some in each of the last two", counts)
		}
		for _, want := range []int32{1, 2, 2} {
			if got := produce(want); got != want {
				t.Errorf("a record for partition %d was written to %d", want, got)
			}
		}
	})
}
