package replica

import (
	"math"
	"testing"
	"time"
)

func TestLeaderAndFollowerReportLag(t *testing.T) {
	testCluster(t, 3, func(c *cluster) {
		leader, follower := c.nodes[1].manager, c.nodes[3].manager
		check := func(lag int64) {
			t.Helper()
			// The leader learns of a follower's progress only at its next fetch.
			if got := leader.FollowerLags(); len(got) != 2 || got[2] != 0 || got[3] < lag || lag == 0 && got[3] != 0 {
				t.Errorf("the leader reports the lags %v, want none for node 2 and %d, plus at most one fetch, for node 3", got, lag)
			}
			if got := c.partition(3).status().Lag; got != lag {
				t.Errorf("the follower reports a lag of %d, want %d", got, lag)
			}
		}
		c.settings.FollowerThrottled = "*"
		follower.SetLimits(math.MaxInt64, 1, math.MaxInt64)
		c.addLateReplica()
		time.Sleep(time.Minute)
		c.settle()
		lag := c.partition(1).Log().EndOffset() - c.partition(3).Log().EndOffset()
		if lag == 0 {
			t.Fatal("the throttled follower has caught up, want it to be behind")
		}
		check(lag)
		follower.SetLimits(math.MaxInt64, math.MaxInt64, math.MaxInt64)
		c.awaitCatchUp()
		c.settle()
		check(0)
	})
}
