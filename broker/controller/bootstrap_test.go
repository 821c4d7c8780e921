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

	"pgregory.net/rapid"

	_ "odradek/broker/base/steady"
	"odradek/broker/env"
	"odradek/broker/metadata"
)

// withBootstrapServers configures a node with the addresses of the given nodes as bootstrap
// servers.
func withBootstrapServers(nodes ...int32) func(*Config) {
	return func(cfg *Config) {
		cfg.Controllers, cfg.Controls = nil, true
		for _, id := range nodes {
			cfg.Bootstrap = append(cfg.Bootstrap, address(id))
		}
	}
}

// TestBootstrapServers covers the bootstrap, which waits for all listed controllers, the loss of a
// disk, and nodes that are not listed.
func TestBootstrapServers(t *testing.T) { synctest.Test(t, testBootstrapServers) }

func testBootstrapServers(t *testing.T) {
	c := newCluster(t)
	c.start(2, nil, withBootstrapServers(1, 2, 3))
	c.start(3, nil, withBootstrapServers(3, 2, 1))
	time.Sleep(time.Minute)
	for id, n := range c.nodes {
		if n.raft.LastIndex() > 0 {
			t.Fatalf("node %d has joined a cluster, want no bootstrap while node 1 is down", id)
		}
	}
	c.start(1, nil, withBootstrapServers(1, 2, 3))
	c.waitAlive(30 * time.Second)
	c.waitVoters(1, 2, 3)

	c.kill(1)
	c.start(1, nil, withBootstrapServers(1, 2, 3)) // on an empty disk
	c.waitAlive(30 * time.Second)
	c.waitVoters(1, 2, 3)

	c.start(4, nil, withBootstrapServers(1))
	c.start(5, nil, withBootstrapServers(3), func(cfg *Config) { cfg.JoinsVoters = true })
	c.start(6, nil, withBootstrapServers(2), func(cfg *Config) { cfg.Controls = false })
	c.waitAlive(30 * time.Second)
	c.waitVoters(1, 2, 3, 5)

	disk := c.kill(5)
	c.start(5, disk, withBootstrapServers(3))
	c.waitAlive(30 * time.Second)
	c.waitVoters(1, 2, 3, 5)
}

func TestReplacedVoterThatRestartsBeforeItsPromotionIsPromoted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, servers := newCluster(t), withBootstrapServers(1, 2, 3)
		for id := range int32(3) {
			c.start(id+1, nil, servers)
		}
		c.waitAlive(time.Minute)
		c.kill(3)
		c.start(3, nil, servers, func(cfg *Config) { cfg.Ready = make(chan struct{}) }) // stays fenced
		c.waitVoters(1, 2)
		c.start(3, c.kill(3), servers)
		c.waitAlive(time.Minute)
		c.waitVoters(1, 2, 3)
	})
}

// The test generates bootstrap lists that have one node in common, in any order, with or without
// the node itself.
func TestOverlappingBootstrapListsFormOneCluster(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		all := []int32{1, 2, 3}
		common := rapid.SampledFrom(all).Draw(r, "common")
		order := rapid.Permutation(all).Draw(r, "order")
		lists, pauses := map[int32][]int32{}, map[int32]int{}
		for _, id := range order {
			lists[id] = append(rapid.SliceOfNDistinct(rapid.SampledFrom(all), 0, 2, rapid.ID[int32]).Draw(r, fmt.Sprint("others of ", id)), common)
			pauses[id] = rapid.IntRange(0, 1000).Draw(r, "milliseconds")
		}
		clusters := map[string]bool{}
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t)
			for _, id := range order {
				c.start(id, nil, withBootstrapServers(lists[id]...))
				time.Sleep(time.Duration(pauses[id]) * time.Millisecond)
			}
			time.Sleep(5 * time.Second)
			for _, n := range c.nodes {
				if cluster := n.Image().ClusterID; cluster != "" {
					clusters[cluster] = true
				}
			}
		})
		if len(clusters) > 1 {
			r.Errorf("got %d clusters, want at most 1", len(clusters))
		}
	})
}

// balancedNet is a network with a host name that resolves to each node in turn.
type balancedNet struct {
	env.Net
	turn *atomic.Int32
}

func (n balancedNet) Dial(ctx context.Context, to string) (net.Conn, error) {
	if strings.HasPrefix(to, "any:") {
		to = address(n.turn.Add(1)%3 + 1)
	}
	return n.Net.Dial(ctx, to)
}

// Through a load balancer, a node sometimes reaches only itself.
func TestLoadBalancedBootstrapAddressFormsAtMostOneCluster(t *testing.T) {
	synctest.Test(t, testLoadBalancedAddress)
}

func testLoadBalancedAddress(t *testing.T) {
	c := newCluster(t)
	turn := new(atomic.Int32)
	for id := int32(1); id <= 3; id++ {
		c.start(id, nil, func(cfg *Config) {
			cfg.Controllers, cfg.Controls, cfg.Bootstrap, cfg.Net = nil, true, []string{"any:9093"}, balancedNet{cfg.Net, turn}
		})
	}
	time.Sleep(time.Minute)
	clusters := map[string]bool{}
	for _, n := range c.nodes {
		if n.raft.LastIndex() > 0 {
			clusters[n.Image().ClusterID] = true
		}
	}
	if len(clusters) > 1 {
		t.Errorf("got %d clusters, want at most 1", len(clusters))
	}
}

func FuzzBootstrapView(f *testing.F) {
	view := bootstrapView{hello: hello{nodeID: 1, clusterID: "c"}, address: "a:1", peers: []metadata.UUID{{1}, {2}}}
	f.Add(view.append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		view, err := parseBootstrapView(b)
		if err != nil {
			return
		}
		if again, err := parseBootstrapView(view.append(nil)); err != nil || again.address != view.address || !slices.Equal(again.peers, view.peers) || again.hello != view.hello {
			t.Errorf("round trip = %+v, %v; want %+v", again, err, view)
		}
	})
}
