package broker

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/broker/config"
	"odradek/broker/env/memenv"
)

// silence cuts the links between a node and its peers without closing a connection.
func (c *firewalledCluster) silence(node int, peers ...int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.rule = func(from int, to string) error {
		for _, peer := range peers {
			if from == node && strings.HasPrefix(to, fmt.Sprint("node", peer)) || from == peer && strings.HasPrefix(to, fmt.Sprint("node", node)) {
				return syscall.EHOSTUNREACH
			}
		}
		return nil
	}
	for _, conn := range c.conns {
		if c.rule(conn.node, conn.RemoteAddr().String()) != nil {
			conn.forgotten.Store(true)
		}
	}
}

// isFencedWithin also requires that the node stops relying on its session before it is fenced.
func (c *firewalledCluster) isFencedWithin(node, observer int, limit time.Duration) bool {
	for start := time.Now(); time.Since(start) < limit; time.Sleep(10 * time.Millisecond) {
		if !c.brokers[observer].controller.Image().Alive(int32(node)) {
			if c.brokers[node].controller.InSession() {
				c.t.Errorf("node %d is fenced, but is certain of its session", node)
			}
			return true
		}
	}
	return false
}

func TestSilentNodeIsFencedEarlyOnlyIfThatHelps(t *testing.T) {
	for name, test := range map[string]struct {
		settings                                            []config.Property
		oneLink, again, lastInSync, undialable, full, early bool
		acksOneAgo                                          time.Duration
	}{
		"default settings":     {early: true},
		"configured session":   {settings: []config.Property{{Key: "broker.session.timeout.ms", Value: "9000"}}},
		"safeguards off":       {settings: []config.Property{{Key: "broker.demotion.enable", Value: "false"}}},
		"a witness reaches it": {oneLink: true},
		"new connections fail": {undialable: true},
		"a listener is full":   {full: true, settings: []config.Property{{Key: "max.connections", Value: "40"}}},
		"holds a lease":        {acksOneAgo: 10 * time.Second},
		"has given it up":      {acksOneAgo: 70 * time.Second, early: true},
		"after a false alarm":  {again: true},
		"last in-sync replica": {lastInSync: true, settings: []config.Property{{Key: "min.insync.replicas", Value: "1"}}},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, test.settings, func(t *testing.T, c *firewalledCluster) {
				defer c.block(nil, nil)
				active := c.activeController()
				silent, witness := active%3+1, (active+1)%3+1
				if test.lastInSync {
					c.failLog(witness, "t-0")
				}
				create(t.Context(), t, c.client(), "t", []int32{int32(silent), int32(witness)})
				time.Sleep(time.Minute)
				if test.acksOneAgo > 0 {
					producer := c.client(kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
					testutil.Must(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr())
					time.Sleep(test.acksOneAgo)
				}
				if test.undialable {
					c.rejectDials(fmt.Sprintf("node%d:9092", silent))
					time.Sleep(20 * time.Second)
				}
				if test.full {
					for range 40 {
						conn, err := c.network.Dial(t.Context(), fmt.Sprintf("node%d:9092", witness))
						testutil.Must(t, err)
						defer conn.Close()
						time.Sleep(time.Second)
					}
					time.Sleep(10 * time.Second)
				}
				peers := []int{active, witness}
				if test.oneLink {
					peers = peers[:1]
				}
				if test.again {
					c.silence(silent, peers...)
					time.Sleep(5 * time.Second)
					c.block(nil, nil)
					time.Sleep(20 * time.Second)
				}
				c.silence(silent, peers...)
				if early := c.isFencedWithin(silent, active, 6*time.Second); early != test.early {
					t.Errorf("fenced before the session expired: %t, want %t", early, test.early)
				}
				if !c.isFencedWithin(silent, active, 4*time.Second) {
					t.Error("the node is not fenced, although its session has expired")
				}
			})
		})
	}
}

func TestLargerSiteThatVanishesIsFencedEarly(t *testing.T) {
	withTwoBrokers(t, func(t *testing.T, c *firewalledCluster) {
		defer c.block(nil, nil)
		active := c.activeController()
		site := []int{active%3 + 1, 4, 5}
		create(t.Context(), t, c.client(), "t", []int32{4, 5, int32(active)})
		c.block(syscall.EHOSTUNREACH, func(from int, to string) bool {
			return slices.ContainsFunc(site, func(node int) bool { return from == node || strings.HasPrefix(to, fmt.Sprint("node", node)) })
		})
		time.Sleep(5 * time.Second)
		for _, node := range site {
			if c.brokers[active].controller.Image().Alive(int32(node)) {
				t.Errorf("node %d is not fenced after 5 s", node)
			}
		}
		time.Sleep(30 * time.Second)
		if now, verdicts := c.activeController(), c.brokers[active].controller.Standing().Verdicts; now != active || len(verdicts) > 0 {
			t.Errorf("got the controller %d and the verdicts %+v, want %d and none", now, verdicts, active)
		}
	})
}

// failLog keeps a node from creating or opening a log.
func (c *firewalledCluster) failLog(node int, partition string) {
	c.disks[node].SetHook(func(op memenv.Op) error {
		if strings.HasPrefix(op.Name, "data/"+partition) {
			return syscall.EACCES
		}
		return nil
	})
}

// rejectDials makes new connections to an address fail, and leaves the open ones.
func (c *firewalledCluster) rejectDials(address string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.rule = func(_ int, to string) error {
		if to == address {
			return syscall.ECONNRESET
		}
		return nil
	}
}
