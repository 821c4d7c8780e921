package replica

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/testutil"
	"odradek/broker/metadata"
	"odradek/broker/record"
)

func TestProducerContinuesItsSequenceOnlyInARecreatedTopic(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		createAndContinue := func(id metadata.UUID) *appendOutcome {
			c.create(id, 1)
			p, err := c.nodes[1].manager.Partition(id, 0)
			testutil.Must(t, err)
			b := record.NewBuilder()
			b.ProducerID, b.ProducerEpoch, b.BaseSequence = 7, 0, 5
			b.Append(record.Record{Timestamp: time.Now().UnixMilli()})
			built, err := b.Build()
			testutil.Must(t, err)
			return c.await(func(done func(AppendResult)) *PendingAppend { return produce(p, built, 1, done) })
		}
		createAndContinue(topicID).want(t, kerr.OutOfOrderSequenceNumber)
		c.delete(topicID)
		createAndContinue(metadata.UUID{9}).want(t, nil)
	})
}

func TestRecreatedTopicDoesNotInheritACheckpoint(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		stored := func() int64 {
			offsets, err := readCheckpoint(c.nodes[1].disk, "data/"+checkpointFile)
			testutil.Must(t, err)
			return offsets[partitionName{"t", 0}]
		}
		c.create(topicID, 1)
		c.produce(1, -1, "old", 5).want(t, nil)
		time.Sleep(time.Minute)
		before := stored()
		c.delete(topicID)
		c.create(metadata.UUID{9}, 1)
		if after := stored(); before != 5 || after != 0 {
			t.Errorf("the stored high watermark went from %d to %d, want from 5 to 0", before, after)
		}
	})
}
