package controller

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
)

// Raft's timeout is controller.quorum.fetch.timeout.ms while a member has a leader, and
// controller.quorum.election.timeout.ms while it has none.
func TestRaftTimeoutDependsOnWhetherLeaderIsKnown(t *testing.T) {
	for _, times := range []struct{ fetch, election time.Duration }{
		{2 * time.Second, time.Second}, {300 * time.Millisecond, 3 * time.Second}, {time.Nanosecond, time.Nanosecond},
	} {
		t.Run(fmt.Sprint(times.fetch, times.election), func(t *testing.T) {
			c := newCluster(t, 1, 2)
			set := func(cfg *Config) { cfg.QuorumFetchTimeout, cfg.QuorumElectionTimeout = times.fetch, times.election }
			c.start(1, nil, set)
			c.start(2, nil, set)
			waitTimeout := func(want time.Duration, ids ...int32) {
				t.Helper()
				c.wait(20*time.Second, func() string {
					for _, id := range ids {
						if config := c.nodes[id].raft.ReloadableConfig(); config.HeartbeatTimeout != want || config.ElectionTimeout != want {
							return fmt.Sprintf("node %d has heartbeat timeout %v and election timeout %v, want %v", id, config.HeartbeatTimeout, config.ElectionTimeout, want)
						}
					}
					return ""
				})
			}
			waitTimeout(max(times.fetch, 10*time.Millisecond), 1, 2)
			c.kill(1)
			waitTimeout(max(times.election, 10*time.Millisecond), 2) // node 2 alone is not a majority
		})
	}
}

// A node outside the quorum is not notified of elections, so it must soon query another node.
func TestHungNodeThatMayNotLeadIsGivenUpEarly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		hung, err := c.net.Listen(address(1))
		testutil.Must(t, err)
		defer hung.Close()
		joining := c.start(4, nil)
		for _, hint := range []string{"", address(1)} {
			start := time.Now()
			_, _, _, err := joining.try(t.Context(), kmsg.NewPtrBrokerRegistrationRequest(), hint, true)
			if took := time.Since(start); err == nil || took > guessTimeout {
				t.Errorf("with the hint %q, the attempt returned %v after %v, want an error within %v", hint, err, took, guessTimeout)
			}
		}
	})
}
