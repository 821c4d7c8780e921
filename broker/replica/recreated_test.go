package replica

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/testutil"
	"odradek/broker/metadata"
)

func TestProducerContinuesItsSequenceOnlyInARecreatedTopic(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		batch := batchWithSequence(t, 5)
		send := func(id metadata.UUID) *appendOutcome {
			p, err := c.nodes[1].manager.Partition(id, 0)
			testutil.Must(t, err)
			return c.await(func(done func(AppendResult)) *PendingAppend { return produce(p, batch, 1, done) })
		}
		c.create(topicID, 1)
		send(topicID).want(t, kerr.OutOfOrderSequenceNumber)
		c.delete(topicID)
		newer := metadata.UUID{9}
		c.create(newer, 1)
		send(newer).want(t, kerr.NotEnoughReplicas)
		c.nodes[1].manager.NoteRejection(SequencesOf("t", 0, batch))
		send(newer).want(t, nil)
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
