package replica

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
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
