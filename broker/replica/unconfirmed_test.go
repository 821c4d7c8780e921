package replica

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/protocol/health"
)

func TestLeaderWithoutSessionDoesNotAcknowledgeAlone(t *testing.T) {
	for name, test := range map[string]struct {
		event func(c *cluster)
		want  error
	}{
		"replaced":        {func(c *cluster) { c.elect(2, 2) }, kerr.NotLeaderForPartition},
		"replicated":      {func(c *cluster) { c.unstall(2) }, nil},
		"session resumes": {func(c *cluster) { c.nodes[1].sessionExpired.Store(false) }, nil},
	} {
		for mode, flushMessages := range map[string]int64{"": 1 << 40, ", with fsync": 1} {
			t.Run(name+mode, func(t *testing.T) {
				testCluster(t, 2, func(c *cluster) {
					c.settings.Log.FlushMessages = flushMessages
					c.create(topicID, 1, 2)
					c.stall(2)
					c.settle()
					c.produce(1, 1, "in session", 1).want(t, nil)
					c.nodes[1].sessionExpired.Store(true)
					a := c.produce(1, 1, "in doubt", 1)
					time.Sleep(time.Second)
					a.wantNone(t)
					test.event(c)
					time.Sleep(time.Second)
					a.want(t, test.want)
				})
			})
		}
	}
}

func TestOnlyReplicaAcknowledgesWithoutSession(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.create(topicID, 1)
		c.nodes[1].sessionExpired.Store(true)
		c.produce(1, 1, "v", 1).want(t, nil)
	})
}

func TestDemotedLeaderAcknowledgesAloneOnceItHasWithdrawnAStuckPartition(t *testing.T) {
	testCluster(t, 3, func(c *cluster) {
		var upToDate atomic.Int64
		c.create(topicID, 1, 2, 3)
		c.stall(3)
		c.settle()
		m := c.nodes[1].manager
		m.cfg.Lease = func() health.Lease { return health.Ending }
		m.cfg.UpToDate = func() time.Time { return time.Unix(0, upToDate.Load()) }
		heartbeat := func() []health.Tail {
			time.Sleep(2 * handoverWait)
			upToDate.Store(time.Now().UnixNano())
			tails := m.Tails()
			time.Sleep(2 * leaseCheckInterval)
			return tails
		}
		a := c.produce(1, 1, "stuck", 1)
		if tails := heartbeat(); len(tails) > 0 {
			t.Errorf("got the tails %v at first, want none", tails)
		}
		a.wantNone(t) // The controller may still act on that report.
		if tails := heartbeat(); len(tails) != 1 || len(tails[0].CopiedBy) > 0 {
			t.Errorf("got the tails %v, want one without a successor", tails)
		}
		a.want(t, nil)
		c.produce(1, 1, "alone", 1).want(t, nil)

		c.unstall(3)
		if tails := heartbeat(); len(tails) > 0 {
			t.Errorf("got the tails %v after the follower has returned, want none", tails)
		}
		c.stall(3)
		c.settle()
		c.produce(1, 1, "paused again", 1).wantNone(t)
	})
}
