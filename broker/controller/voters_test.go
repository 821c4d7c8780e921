package controller

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/env"
)

// withVoters sets the static voter list of a node.
func withVoters(ids ...int32) func(*Config) {
	return func(cfg *Config) {
		cfg.Controllers = map[int32]string{}
		for _, id := range ids {
			cfg.Controllers[id] = address(id)
		}
	}
}

// votersOf returns the voters in a node's latest Raft configuration.
func votersOf(n *testNode) (ids map[int32]bool) {
	ids = map[int32]bool{}
	for _, m := range n.Quorum().Members {
		if m.Voter {
			ids[m.NodeID] = true
		}
	}
	return ids
}

func (c *cluster) waitVoters(ids ...int32) {
	c.t.Helper()
	c.wait(time.Minute, func() string {
		leader := c.nodes[c.leader()]
		if leader == nil {
			return "no leader"
		}
		voters := votersOf(leader)
		for _, id := range ids {
			if !voters[id] {
				return fmt.Sprintf("voters = %v, want %v", voters, ids)
			}
		}
		if len(voters) != len(ids) {
			return fmt.Sprintf("voters = %v, want only %v", voters, ids)
		}
		return ""
	})
}

// The test replaces a permanently lost voter with a rolling restart.
func TestVoterIsRemovedOnceConfigurationsAgree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 1, 2, 3)
		defer c.close()
		c.kill(3)
		c.start(1, c.kill(1), withVoters(1, 2, 4))
		c.waitAlive(time.Minute)
		time.Sleep(10 * time.Second)
		c.waitVoters(1, 2, 3) // node 2 still lists node 3
		c.start(4, nil, withVoters(1, 2, 4))
		c.start(2, c.kill(2), withVoters(1, 2, 4))
		c.waitAlive(time.Minute)
		c.waitVoters(1, 2, 4)
		c.kill(1)
		c.waitAlive(time.Minute) // two of three voters are a majority again
		createTopic(t, c.nodes[2], "t", 1, 1)
	})
}

// Each node in turn restarts with a voter list that was truncated by mistake.
func TestSingleTruncatedVoterListRemovesNoVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 1, 2, 3)
		defer c.close()
		for id := range c.controllers {
			c.start(id, c.kill(id), withVoters(id))
			c.waitAlive(time.Minute)
			time.Sleep(10 * time.Second)
			c.waitVoters(1, 2, 3)
			c.start(id, c.kill(id))
			c.waitAlive(time.Minute)
		}
	})
}

// changeVoter sends a request through a node to add voter id, or to remove voter -id if id is
// negative. It retries on REQUEST_TIMED_OUT.
func (c *cluster) changeVoter(by *testNode, id int32, directory [16]byte) error {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	add, remove := kmsg.NewPtrAddRaftVoterRequest(), kmsg.NewPtrRemoveRaftVoterRequest()
	add.VoterID, add.VoterDirectoryID = id, directory
	remove.VoterID, remove.VoterDirectoryID = -id, directory
	for {
		var code int16
		if id > 0 {
			resp, err := by.Request(ctx, add)
			if err != nil {
				c.t.Fatal(err)
			}
			code = resp.(*kmsg.AddRaftVoterResponse).ErrorCode
		} else {
			resp, err := by.Request(ctx, remove)
			if err != nil {
				c.t.Fatal(err)
			}
			code = resp.(*kmsg.RemoveRaftVoterResponse).ErrorCode
		}
		if err := kerr.ErrorForCode(code); err != kerr.RequestTimedOut {
			return err
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// change calls changeVoter for a running node, and fails the test on an error.
func (c *cluster) change(by *testNode, id int32) {
	c.t.Helper()
	if err := c.changeVoter(by, id, c.nodes[max(id, -id)].DirectoryID()); err != nil {
		c.t.Fatalf("changing voter %d: %v", id, err)
	}
}

func TestRemoveRaftVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 1, 2, 3)
		defer c.close()
		directory := c.nodes[3].DirectoryID()
		disk := c.kill(3)
		c.wait(time.Minute, func() string {
			if c.nodes[1].Image().Alive(3) {
				return "node 3 is not fenced"
			}
			return ""
		})
		if err := c.changeVoter(c.nodes[2], -3, directory); err != nil {
			t.Fatal(err)
		}
		c.waitVoters(1, 2)
		if err := c.changeVoter(c.nodes[2], -3, directory); err != kerr.VoterNotFound {
			t.Errorf("second removal = %v, want VOTER_NOT_FOUND", err)
		}
		c.start(3, disk)
		c.waitAlive(time.Minute)
		time.Sleep(10 * time.Second)
		c.waitVoters(1, 2) // although node 3 is still in the configuration
	})
}

// The quorum grows from one voter to five, and shrinks to a different single voter by always
// removing the leader.
func TestQuorumGrowsAndShrinks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		defer c.close()
		c.start(1, nil)
		c.waitAlive(time.Minute)
		for id := int32(2); id <= 5; id++ {
			c.start(id, nil, withBootstrapServers(1))
		}
		c.waitAlive(time.Minute)
		c.waitVoters(1)
		voters := []int32{1}
		for id := int32(2); id <= 5; id++ {
			c.change(c.nodes[id], id)
			voters = append(voters, id)
			c.waitVoters(voters...)
			createTopic(t, c.nodes[id], fmt.Sprint("grown-", id), 1, 1)
		}
		for len(voters) > 1 {
			var leader int32
			c.wait(time.Minute, func() string {
				if leader = c.leader(); !slices.Contains(voters, leader) {
					return "a node does not know the new leader yet"
				}
				return ""
			})
			c.change(c.nodes[5], -leader)
			voters = slices.DeleteFunc(voters, func(id int32) bool { return id == leader })
			c.waitVoters(voters...)
			createTopic(t, c.nodes[leader], fmt.Sprint("shrunk-", leader), 1, 1)
		}
		// A non-voter stays a non-voter across a restart.
		for id := int32(1); id <= 5; id++ {
			if id != voters[0] {
				c.start(id, c.kill(id), withBootstrapServers(1))
			}
		}
		c.waitAlive(time.Minute)
		time.Sleep(10 * time.Second)
		c.waitVoters(voters...)
	})
}

// Nodes follow the voter list in the metadata, even a leader whose configuration differs. A voter
// that lost its disk becomes a voter again.
func TestMetadataVoterListOverridesConfiguration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 1, 2, 3)
		defer c.close()
		for id := int32(4); id <= 5; id++ {
			c.start(id, nil, withBootstrapServers(1, 2, 3))
		}
		c.waitAlive(time.Minute)
		c.change(c.nodes[1], 4)
		c.change(c.nodes[1], 5)
		c.change(c.nodes[1], -1)
		c.change(c.nodes[2], -2)
		c.waitVoters(3, 4, 5)
		for _, id := range []int32{1, 2, 3} {
			c.start(id, c.kill(id))
			c.waitAlive(time.Minute)
		}
		c.waitVoters(3, 4, 5)
		c.kill(4)
		c.start(4, nil, withBootstrapServers(1, 2, 3)) // on an empty disk
		c.waitAlive(time.Minute)
		c.waitVoters(3, 4, 5)
		c.kill(1)
		c.kill(2)
		c.start(3, c.kill(3)) // the other nodes in its configuration are down
		c.waitAlive(time.Minute)
		createTopic(t, c.nodes[3], "t", 1, 1)
	})
}

// A voter that was down while another one was added is needed for a majority, and only the new
// voter has the latest metadata.
func TestLaggingVoterVotesForNewlyAddedVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 1, 2, 3)
		defer c.close()
		c.start(4, nil, withBootstrapServers(1, 2, 3))
		c.waitAlive(time.Minute)
		disk := c.kill(3)
		c.change(c.nodes[1], 4)
		c.change(c.nodes[2], -1)
		c.waitVoters(2, 3, 4)
		c.kill(1)
		c.kill(2)
		c.start(3, disk)
		c.waitAlive(time.Minute)
		c.waitVoters(2, 3, 4)
		createTopic(t, c.nodes[3], "t", 1, 1)
	})
}

func TestAutoJoinAddsVoterOncePerProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 1)
		defer c.close()
		joins := func(cfg *Config) { cfg.JoinsVoters = true }
		c.start(2, nil, withBootstrapServers(1))
		c.start(3, nil, withBootstrapServers(1), joins)
		c.waitAlive(time.Minute)
		c.change(c.nodes[1], 2)
		c.start(3, c.kill(3), withBootstrapServers(1), joins)
		c.waitAlive(time.Minute)
		c.waitVoters(1, 2, 3)
		c.change(c.nodes[1], -3)
		time.Sleep(10 * time.Second)
		c.waitVoters(1, 2)
	})
}

func TestAutoJoinDoesNotUndoRemovalRightAfterStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 1)
		defer c.close()
		c.start(2, nil, withBootstrapServers(1))
		c.waitAlive(time.Minute)
		c.change(c.nodes[1], 2)
		c.start(3, nil, withBootstrapServers(1), func(cfg *Config) { cfg.JoinsVoters = true })
		c.waitAlive(time.Minute)
		c.change(c.nodes[1], 3)
		c.change(c.nodes[1], -3)
		time.Sleep(10 * time.Second)
		c.waitVoters(1, 2)
	})
}

// A controller-only node is never unfenced, so it is promoted once it reports that it has caught
// up.
func TestControllerOnlyNodeCanBecomeVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 1)
		defer c.close()
		n := c.start(2, nil, withBootstrapServers(1), func(cfg *Config) { cfg.Host, cfg.Port = "", 0 })
		c.wait(time.Minute, func() string {
			if n.BrokerEpoch() < 0 {
				return "node 2 is not registered"
			}
			return ""
		})
		c.change(c.nodes[1], 2)
		c.waitVoters(1, 2)
	})
}

// countingNet counts the dials to an address.
type countingNet struct {
	env.Net
	address string
	dials   *atomic.Int64
}

func (n countingNet) Dial(ctx context.Context, address string) (net.Conn, error) {
	if strings.HasSuffix(address, n.address) {
		n.dials.Add(1)
	}
	return n.Net.Dial(ctx, address)
}

// The test unregisters a non-voter that is down.
func TestRemovedMemberIsNotDialled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, 2, 3)
		defer c.close()
		var dials atomic.Int64
		for _, id := range []int32{1, 2, 3, 4} {
			c.start(id, nil, func(cfg *Config) { cfg.Net = countingNet{cfg.Net, address(4), &dials} })
		}
		c.waitAlive(time.Minute)
		c.kill(4)
		createTopic(t, c.nodes[1], "t", 1, 1) // replication to node 4 now blocks
		time.Sleep(10 * time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		req := kmsg.NewPtrUnregisterBrokerRequest()
		req.BrokerID = 4
		// After a controller change, node 1 repeats the request. The members verify the removal.
		accepted := []int16{0, kerr.BrokerIDNotRegistered.Code}
		if resp, err := c.nodes[1].Request(ctx, req); err != nil || !slices.Contains(accepted, resp.(*kmsg.UnregisterBrokerResponse).ErrorCode) {
			t.Fatalf("UnregisterBroker = %+v, %v; want success", resp, err)
		}
		time.Sleep(30 * time.Second)
		if members := c.nodes[c.leader()].Quorum().Members; len(members) != 3 {
			t.Errorf("members = %+v, want 3", members)
		}
		before := dials.Load()
		if before == 0 {
			t.Fatal("node 4 was never dialed, so the test proves nothing")
		}
		time.Sleep(5 * time.Minute)
		if again := dials.Load() - before; again > 0 {
			t.Errorf("node 4 was dialed %d times in the five minutes after its removal, want 0", again)
		}
	})
}

func FuzzParseVoters(f *testing.F) {
	f.Add(appendVoters(nil, []int32{1, 2, 3}))
	f.Fuzz(func(t *testing.T, b []byte) {
		ids, err := parseVoters(b)
		if err == nil && string(appendVoters(nil, ids)) != string(b) {
			t.Errorf("voters %v do not encode back to %x", ids, b)
		}
	})
}
