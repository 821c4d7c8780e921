package controller

import (
	"context"
	"fmt"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"odradek/broker/env"
	"odradek/broker/env/memenv"
)

// The broker must stay in the cluster across controller failovers, although all dials to it are
// refused.
func TestUnreachableBrokerUsesReverseConnections(t *testing.T) {
	c := newCluster(t, 1, 2, 3)
	refuse := func(cfg *Config) { cfg.Net = oneWay{cfg.Net} }
	for id := range int32(3) {
		c.start(id+1, nil, refuse)
	}
	broker := c.start(4, nil, func(cfg *Config) { cfg.DialsOut = true })
	c.waitAlive(30 * time.Second)
	for range 2 {
		leader := c.leader()
		disk := c.kill(leader)
		c.wait(30*time.Second, func() string {
			if now := c.leader(); now < 0 || broker.Image().Alive(leader) {
				return fmt.Sprintf("node 4 has not seen node %d fenced", leader)
			}
			return ""
		})
		if !broker.Image().Alive(4) {
			t.Error("node 4 was fenced, want it alive")
		}
		c.start(leader, disk, refuse)
		c.waitAlive(30 * time.Second)
	}
}

func TestReverseConnectionsOfSuccessorDoNotKeepSessionAlive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		longSession := func(cfg *Config) { cfg.SessionTimeout = time.Minute }
		dialsOut := func(cfg *Config) { cfg.DialsOut = true }
		c.start(1, nil, longSession, func(cfg *Config) { cfg.Net = oneWay{cfg.Net} })
		c.start(4, nil, longSession, dialsOut)
		c.waitAlive(30 * time.Second)
		c.start(4, c.kill(4).PowerLoss(memenv.Loss{}), longSession, dialsOut)
		c.waitAlive(2 * offerGrace)
	})
}

// oneWay is a network on which node 4 refuses all connections.
type oneWay struct{ env.Net }

func (n oneWay) Dial(ctx context.Context, address string) (net.Conn, error) {
	if address == "node4:9093" {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
	}
	return n.Net.Dial(ctx, address)
}
