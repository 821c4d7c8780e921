package replica

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestCutOffLeaderFailsWritesOnlyWhileAnUnreachableFollowerDoesNotFetch(t *testing.T) {
	const patience = 3 * time.Second
	testCluster(t, 3, func(c *cluster) {
		c.create(topicID, 1, 2, 3)
		c.settle()
		c.nodes[1].sessionExpired.Store(true)
		cutOffFrom := func(brokers ...int32) {
			time.Sleep(patience + time.Second)
			c.nodes[1].manager.SetCutOff(brokers, patience)
			c.settle()
		}
		cutOffFrom(2)
		fetched := c.produce(1, -1, "the follower still fetches", 1)
		c.settle()
		fetched.want(t, nil)

		c.stall(3)
		c.settle()
		all, one := c.produce(1, -1, "waits", 1), c.produce(1, 1, "waits", 1)
		cutOffFrom(2)
		all.wantNone(t) // The follower responds, so it is only slow.
		one.wantNone(t)

		cutOffFrom(3)
		all.want(t, kerr.NotEnoughReplicasAfterAppend)
		c.produce(1, -1, "rejected", 1).want(t, kerr.NotEnoughReplicas)
		another := c.produce(1, 1, "waits for the lease", 1)
		one.wantNone(t)

		c.unstall(3)
		c.settle()
		resumed := c.produce(1, -1, "resumed", 1)
		c.settle()
		resumed.want(t, nil)
		one.want(t, nil)
		another.want(t, nil)
		if offset := resumed.get().FirstOffset; offset != 4 {
			t.Errorf("got the offset %d, want 4: rejected writes must not be appended", offset)
		}
	})
}
