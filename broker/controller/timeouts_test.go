package controller

import (
	"fmt"
	"io"
	"path"
	"testing"
	"testing/synctest"
	"time"
	"uuid"

	"github.com/hashicorp/raft"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/controller/internal/raftnode"
	"odradek/broker/env/memenv"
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

// A vote then takes longer than the default timeouts of both a request and an election.
func TestElectionSucceedsWithSlowFsyncs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 1, 2, 3)
		createTopic(t, c.any(), "t", 1, 1)
		old := c.leader()
		for _, n := range c.nodes {
			n.disk.SetHook(func(op memenv.Op) error {
				if op.Kind == memenv.OpSync && path.Base(op.Name) == stableName {
					time.Sleep(1100 * time.Millisecond)
				}
				return nil
			})
		}
		c.kill(old)
		testutil.EventuallyWithin(t, time.Hour, "a successor to fence the old leader", func() bool { return !c.any().Image().Alive(old) })
	})
}

func TestRaftCallFailsAfterTheConfiguredRequestTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const timeout = 7 * time.Second
		c := newCluster(t, 1)
		c.start(1, nil, func(cfg *Config) { cfg.QuorumRequestTimeout = timeout })
		c.waitAlive(time.Minute)
		hung, err := c.net.Listen(address(2))
		testutil.Must(t, err)
		defer hung.Close()
		leader := c.nodes[1].raft
		testutil.Must(t, leader.SetMember(t.Context(), raftnode.ServerID(uuid.New()), raft.ServerAddress(address(2)), false))
		conn, err := hung.Accept()
		testutil.Must(t, err)
		defer conn.Close()
		start := time.Now()
		io.Copy(io.Discard, conn)
		if took := time.Since(start); took != timeout {
			t.Errorf("the leader closed the connection after %v of virtual time, want %v", took, timeout)
		}
	})
}
