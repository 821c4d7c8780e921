package replica

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
)

// restartUnopenable restarts a node with a directory in the place of a segment.
func (c *cluster) restartUnopenable(id int32) {
	n := c.nodes[id]
	n.stop()
	if err := n.disk.MkdirAll("data/t-0/00000000000000000099.log"); err != nil {
		c.t.Fatal(err)
	}
	n.start()
	time.Sleep(time.Minute)
	c.settle()
}

// wantSetAside checks how many replaced logs a node keeps.
func (c *cluster) wantSetAside(id int32, want int) {
	c.t.Helper()
	if got := c.nodes[id].manager.dirs[0].truncatedProblems(); len(got) != want {
		c.t.Errorf("node %d has set aside %v, want %d logs", id, got, want)
	}
}

func TestUnopenableLogIsFetchedAgain(t *testing.T) {
	for role, id := range map[string]int32{"leader": 1, "follower": 2} {
		t.Run(role, func(t *testing.T) {
			testCluster(t, 3, func(c *cluster) {
				c.create(topicID, 1, 2, 3)
				c.write("key", "value")
				c.restartUnopenable(id)
				c.wantSetAside(id, 1)
				c.wantISR(1, 2, 3)
				c.wantSame(1, 2, 3)
			})
		})
	}
}

func TestUnopenableLastCopyStaysInPlace(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.create(topicID, 1, 2)
		c.write("key", "value")
		c.nodes[2].stop()
		c.elect(1, 1)
		c.restartUnopenable(1)
		c.wantSetAside(1, 0)
		if offline := c.partition(1).status().Offline; !offline || c.losses > 0 {
			t.Errorf("offline: %t after %d losses, want an offline replica and no loss", offline, c.losses)
		}
	})
}

func TestReplacedLogYieldsItsSpaceUnlessItIsTheLastCopy(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.create(topicID, 1, 2)
		c.write("key", "value")
		c.restartUnopenable(2)
		d := c.nodes[2].manager.dirs[0]
		c.elect(metadata.NoLeader, 1)
		d.expireTruncated(time.Now().AddDate(1, 0, 0), true)
		c.wantSetAside(2, 1)
		c.nodes[1].stop() // so that node 2 stays out of sync
		c.elect(1, 1)
		d.expireTruncated(time.Now().AddDate(1, 0, 0), false)
		c.wantSetAside(2, 1)
		d.expireTruncated(time.Now(), true)
		time.Sleep(time.Minute)
		c.wantSetAside(2, 1) // the leader can't show that it has the records
		if found := d.truncatedProblems(); len(found) > 0 && !strings.HasPrefix(found[0].Detail, "keep ") {
			t.Errorf("the directory is reported as %q, want the advice to keep it", found[0].Detail)
		}
		c.mu.Lock()
		c.rejectAlter = func(*kmsg.AlterPartitionRequest) int16 { return kerr.IneligibleReplica.Code }
		c.mu.Unlock()
		c.nodes[1].start()
		c.settle()
		c.elect(1, 1)
		c.wantISR(1)
		d.expireTruncated(time.Now(), true)
		time.Sleep(time.Second)
		c.wantSetAside(2, 0)
	})
}
