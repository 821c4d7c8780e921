package broker

import (
	"testing"
	"time"

	"odradek/broker/base/testutil"
	"odradek/broker/config"
)

func TestOnlyAnElectionOutsideTheISRCountsAsUnclean(t *testing.T) {
	settings := []config.Property{{Key: "unclean.leader.election.enable", Value: "true"}, {Key: "min.insync.replicas", Value: "1"}}
	inBubble(t, settings, func(t *testing.T, c *firewalledCluster) {
		client := c.client()
		create(t.Context(), t, client, "t", []int32{2, 3})
		stop := func(node int) {
			testutil.Must(t, c.brokers[node].Close())
			delete(c.brokers, node)
		}
		expect := func(want float64) {
			t.Helper()
			time.Sleep(time.Minute)
			if got := c.sum("odradek_unclean_leader_elections_total"); got != want {
				t.Errorf("got %v unclean elections, want %v", got, want)
			}
		}
		outdated := c.brokers[2]
		stop(2)
		mustWrite(t, client, "t", time.Minute)
		expect(0)
		stop(3)
		c.brokers[2] = outdated
		c.restart(2, c.disks[2])
		expect(1)
	})
}
