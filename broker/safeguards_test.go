package broker

import (
	"context"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/broker/config"
	"odradek/broker/env/memenv"
	"odradek/broker/protocol/admintest"
)

// inBubble runs a test on three nodes with the same settings, in the simulated time of synctest.
func inBubble(t *testing.T, settings []config.Property, test func(t *testing.T, c *firewalledCluster)) {
	runInBubble(t, test, settings, settings, settings)
}

// withTwoBrokers is like inBubble, with min.insync.replicas=2 and nodes 4 and 5 that are not voters.
func withTwoBrokers(t *testing.T, test func(t *testing.T, c *firewalledCluster)) {
	voter, broker := []config.Property{{Key: "min.insync.replicas", Value: "2"}}, []config.Property{{Key: "process.roles", Value: "broker"}}
	runInBubble(t, test, voter, voter, voter, broker, broker)
}

func runInBubble(t *testing.T, test func(t *testing.T, c *firewalledCluster), nodes ...[]config.Property) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // for Raft's goroutines that are backing off
		test(t, startFirewalled(t, nodes...))
	})
}

// activeController returns 0 if there is none.
func (c *firewalledCluster) activeController() int {
	for id, b := range c.brokers {
		if _, active := b.controller.Reign(); active {
			return id
		}
	}
	return 0
}

// mustWrite requires that a record is committed to the first partition of a topic in time.
func mustWrite(t *testing.T, client *kgo.Client, topic string, within time.Duration) {
	t.Helper()
	done := make(chan error, 1)
	client.Produce(context.Background(), &kgo.Record{Topic: topic}, func(_ *kgo.Record, err error) { done <- err })
	select {
	case err := <-done:
		if err != nil {
			t.Fatalf("writing to %s: %v", topic, err)
		}
	case <-time.After(within):
		t.Fatalf("a write to %s was not acknowledged within %v", topic, within)
	}
}

// slowDownSyncs delays a node's syncs, other than those of the metadata log: Raft waits for a mutex
// during those, which would stop the bubble's clock.
func (c *firewalledCluster) slowDownSyncs(node int) {
	c.disks[node].SetHook(func(op memenv.Op) error {
		if op.Kind == memenv.OpSync && (strings.Count(op.Name, "/") == 1 || strings.HasPrefix(op.Name, "data/t-0/") && strings.HasSuffix(op.Name, ".log")) {
			select {
			case <-time.After(12 * time.Second):
			case <-c.t.Context().Done():
			}
		}
		return nil
	})
}

func TestSlowSyncTakesRolesOnlyIfThatHelps(t *testing.T) {
	for name, test := range map[string]struct{ allSlow, maintenance, handsOver bool }{
		"one node": {handsOver: true}, "all nodes": {allSlow: true}, "during maintenance": {maintenance: true},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, []config.Property{{Key: "min.insync.replicas", Value: "2"}}, func(t *testing.T, c *firewalledCluster) {
				slow, client := c.activeController(), c.client()
				second, third := slow%3+1, (slow+1)%3+1
				create(t.Context(), t, client, "t", []int32{int32(slow), int32(second), int32(third)})
				if test.maintenance {
					c.brokers[third].Close()
				}
				time.Sleep(10 * time.Second)
				mustWrite(t, client, "t", time.Minute)
				for id := range c.disks {
					if id == slow || test.allSlow {
						c.slowDownSyncs(id)
					}
				}
				for range 30 {
					time.Sleep(time.Second)
					mustWrite(t, client, "t", time.Second)
					if active := c.activeController(); active != slow && !test.handsOver {
						t.Fatalf("the active controller is %d, want %d", active, slow)
					}
					if err := c.brokers[slow].Unready(); err != nil {
						t.Fatalf("a node that serves all of its clients is not ready: %v", err)
					}
				}
				if active := c.activeController(); test.handsOver && active != second && active != third {
					t.Errorf("the active controller is %d, want one with a fast disk", active)
				}
			})
		})
	}
}

func TestControllerStaysWhenACommonSlowdownEnds(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, c *firewalledCluster) {
		active, client := c.activeController(), c.client()
		create(t.Context(), t, client, "t", []int32{1, 2, 3})
		for id := range c.disks {
			c.slowDownSyncs(id)
		}
		mustWrite(t, client, "t", time.Minute)
		time.Sleep(12 * time.Second) // The checkpoint's fsync has made each node probe its disk.
		for _, disk := range c.disks {
			disk.SetHook(nil)
		}
		for range 40 {
			time.Sleep(100 * time.Millisecond)
			if now := c.activeController(); now != active {
				t.Fatalf("the active controller is %d, want %d while no node's slow fsync has returned", now, active)
			}
		}
	})
}

func TestSlowSyncDemotesANodeIfWritesWaitForIt(t *testing.T) {
	inBubble(t, []config.Property{{Key: "log.flush.interval.messages", Value: "1"}}, func(t *testing.T, c *firewalledCluster) {
		client := c.client()
		create(t.Context(), t, client, "t", []int32{1, 2, 3})
		mustWrite(t, client, "t", time.Minute)
		c.slowDownSyncs(3)
		mustWrite(t, client, "t", 11*time.Second)
	})
}

func TestDemotedNodeStaysInSyncWhereOnlyItCanReplaceTheLeader(t *testing.T) {
	inBubble(t, []config.Property{{Key: "min.insync.replicas", Value: "1"}}, func(t *testing.T, c *firewalledCluster) {
		client := c.client()
		create(t.Context(), t, client, "pair", []int32{1, 3})
		create(t.Context(), t, client, "triple", []int32{1, 2, 3})
		c.block(syscall.ECONNREFUSED, func(_ int, to string) bool { return to == "node3:9092" })
		time.Sleep(30 * time.Second)
		image := c.brokers[1].controller.Image()
		pair, triple := image.Topic("pair").Partition(0), image.Topic("triple").Partition(0)
		if !slices.Contains(pair.ISR, 3) || pair.PartitionEpoch > 2 || slices.Contains(triple.ISR, 3) {
			t.Errorf("got %+v and %+v, want node 3 to have rejoined only the first ISR, once", pair, triple)
		}
	})
}

func TestDeletionFreesThePartitionBudgetImmediately(t *testing.T) {
	inBubble(t, []config.Property{{Key: "max.broker.partitions", Value: "20"}}, func(t *testing.T, c *firewalledCluster) {
		client := c.client()
		for _, topic := range []string{"a", "b", "c"} {
			testutil.Must(t, admintest.CreateTopic(t.Context(), client.Broker(1), admintest.Topic(topic, 15, 3)))
			time.Sleep(5 * time.Second)
			testutil.Must(t, admintest.DeleteTopic(t.Context(), client.Broker(1), topic))
		}
	})
}

func TestMissingLogIsALossOnlyIfItMayHaveExisted(t *testing.T) {
	for _, existed := range []bool{false, true} {
		withTwoBrokers(t, func(t *testing.T, c *firewalledCluster) {
			if !existed {
				c.block(syscall.EHOSTUNREACH, func(from int, to string) bool { return from == 5 || to == "node5:9093" })
			}
			client := c.client(kgo.SeedBrokers("node1:9092"))
			create(t.Context(), t, client, "t", []int32{4, 5})
			if existed {
				mustWrite(t, client, "t", time.Minute)
			}
			client.Close()
			for _, node := range []int{5, 4} {
				time.Sleep(3 * time.Second)
				c.brokers[node].Close()
				time.Sleep(10 * time.Second)
			}
			if existed {
				testutil.Must(t, c.disks[5].Rename("data/t-0", "elsewhere"))
			}
			c.block(nil, nil)
			c.restart(5, c.disks[5])
			c.restart(4, memenv.NewDisk())
			time.Sleep(40 * time.Second)
			if p := c.brokers[1].controller.Image().Topic("t").Partition(0); (p.Leader < 0) != existed {
				t.Errorf("the log existed: %t; got %+v, want a leader only if no record was lost", existed, p)
			}
		})
	}
}

func TestCrashWhileLogsAreCreatedLosesNoReplica(t *testing.T) {
	for _, created := range []bool{false, true} {
		withTwoBrokers(t, func(t *testing.T, c *firewalledCluster) {
			crashed := make(chan struct{})
			c.disks[5].SetHook(func(op memenv.Op) error {
				if !created && strings.HasPrefix(op.Name, "data/t-0") {
					<-crashed
					return memenv.ErrDead
				}
				return nil
			})
			create(t.Context(), t, c.client(kgo.SeedBrokers("node1:9092")), "t", []int32{4, 5})
			time.Sleep(time.Second)
			c.block(syscall.EHOSTUNREACH, func(from int, to string) bool { return from == 5 || to == "node5:9093" })
			disk := c.disks[5].Kill()
			close(crashed)
			for _, node := range []int{5, 4} {
				c.brokers[node].Close()
				time.Sleep(10 * time.Second)
			}
			if created {
				testutil.Must(t, disk.Rename("data/t-0", "elsewhere"))
			}
			c.block(nil, nil)
			c.restart(5, disk)
			c.restart(4, memenv.NewDisk())
			time.Sleep(40 * time.Second)
			if p := c.brokers[1].controller.Image().Topic("t").Partition(0); (p.Leader < 0) != created {
				t.Errorf("the logs were created: %t; got %+v, want a leader only if no log was lost", created, p)
			}
		})
	}
}
