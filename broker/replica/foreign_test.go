package replica

import (
	"testing"
	"time"

	"odradek/broker/base/testutil"
	"odradek/broker/env"
	"odradek/broker/metadata"
	"odradek/broker/record"
)

// The election waits for the replica's report.
func TestReplicaWithAForeignSegmentReportsItsLog(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.create(topicID, 1, 2)
		c.produceEach(1, "a", "b")
		c.settle()
		n := c.nodes[2]
		n.stop()
		const segment = "data/t-0/00000000000000000000.log"
		content, err := env.ReadFile(n.disk, segment, 1<<20)
		testutil.Must(c.t, err)
		_, second, err := record.Split(content)
		testutil.Must(c.t, err)
		record.Batch(second).SetBaseOffset(0)
		testutil.Must(c.t, env.WriteFileAtomic(n.disk, segment, second))
		c.change(func(img *metadata.Image) {
			updatePartition(img, topicID, func(p *metadata.Partition) {
				p.Leader, p.ISR, p.ELR, p.LeaderEpoch = metadata.NoLeader, nil, []int32{1}, p.LeaderEpoch+1
			})
		})
		n.start()
		time.Sleep(5 * time.Second)
		if reports := n.manager.LogReports(); len(reports) != 1 || reports[0].EndOffset != 0 {
			t.Errorf("got the log reports %+v, want one without records", reports)
		}
	})
}
