package controller

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// A follower whose disk was full for minutes must catch up as soon as it has free space.
func TestFollowerCatchesUpAfterDiskFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, 2, 3)
		defer c.close()
		for id := range c.controllers {
			c.start(id, nil)
		}
		c.waitAlive(time.Minute)
		leader := c.leader()
		full := c.nodes[leader%3+1]
		full.disk.SetCapacity(full.disk.Used())
		for i := range 20 {
			createTopic(t, c.nodes[leader], fmt.Sprint("topic", i), 100, 1)
			time.Sleep(10 * time.Second)
		}
		if n := full.Image().TopicCount(); n == 20 {
			t.Fatal("the follower stored all topics, want its full disk to reject some")
		}
		full.disk.SetCapacity(0)
		c.wait(time.Second, func() string {
			if n := full.Image().TopicCount(); n < 20 {
				return fmt.Sprintf("the follower has %d topics, want 20", n)
			}
			return ""
		})
		if c.leader() != leader {
			t.Error("the quorum's leader changed, want it to stay")
		}
	})
}

// A follower that was down for minutes, and whose missing entries were compacted, must catch up
// soon after it restarts.
func TestRestartedFollowerCatchesUpFromSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, 2, 3)
		defer c.close()
		for id := range c.controllers {
			c.start(id, nil)
		}
		c.waitAlive(time.Minute)
		leader := c.leader()
		away := leader%3 + 1
		disk := c.kill(away)
		n := c.nodes[leader]
		if err := n.raft.ReloadConfig(raft.ReloadableConfig{
			TrailingLogs: 0, SnapshotInterval: time.Hour, SnapshotThreshold: 1, HeartbeatTimeout: n.cfg.QuorumElectionTimeout, ElectionTimeout: n.cfg.QuorumElectionTimeout,
		}); err != nil {
			t.Fatal(err)
		}
		for i := range 20 {
			createTopic(t, n, fmt.Sprint("topic", i), 1, 1)
			time.Sleep(10 * time.Second)
			if err := n.raft.Snapshot().Error(); err != nil {
				t.Fatal(err)
			}
		}
		returned := c.start(away, disk)
		c.wait(3*time.Second, func() string {
			if n := returned.Image().TopicCount(); n < 20 {
				return fmt.Sprintf("the follower has %d topics, want 20", n)
			}
			return ""
		})
	})
}
