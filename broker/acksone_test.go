package broker

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/broker/config"
)

// acksOneWriter writes numbered records to the first partition of topic t, with acks=1.
type acksOneWriter struct {
	stop func()

	mu           sync.Mutex
	acknowledged []string
}

func (c *firewalledCluster) startAcksOneWriter() *acksOneWriter {
	client := c.client(kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite(), kgo.ProducerLinger(0))
	ctx, cancel := context.WithCancel(context.Background())
	var writing sync.WaitGroup
	w := &acksOneWriter{stop: func() { cancel(); writing.Wait(); client.Close() }}
	writing.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			client.Produce(ctx, &kgo.Record{Topic: "t", Value: fmt.Append(nil, i)}, func(r *kgo.Record, err error) {
				w.mu.Lock()
				defer w.mu.Unlock()
				if err == nil {
					w.acknowledged = append(w.acknowledged, string(r.Value))
				}
			})
			time.Sleep(50 * time.Millisecond)
		}
	})
	return w
}

func (w *acksOneWriter) count() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.acknowledged)
}

// copiesInTopic returns how often topic t has each value.
func (c *firewalledCluster) copiesInTopic() map[string]int {
	client, copies := c.client(kgo.ConsumeTopics("t")), map[string]int{}
	for {
		ctx, cancel := context.WithTimeout(c.t.Context(), 5*time.Second)
		records := client.PollFetches(ctx).Records()
		cancel()
		if len(records) == 0 {
			return copies
		}
		for _, r := range records {
			copies[string(r.Value)]++
		}
	}
}

// longestGap watches the writer for some time, and returns the longest wait for an acknowledgement.
func (w *acksOneWriter) longestGap(watch time.Duration) (longest time.Duration) {
	count, since := w.count(), time.Now()
	for end := since.Add(watch); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		if longest = max(longest, time.Since(since)); w.count() > count {
			count, since = w.count(), time.Now()
		}
	}
	return longest
}

func (c *firewalledCluster) wantAcknowledgedRecords(w *acksOneWriter, copiesMax int) {
	c.t.Helper()
	copies := c.copiesInTopic()
	for _, value := range w.acknowledged {
		if copies[value] == 0 || copies[value] > copiesMax {
			c.t.Fatalf("the topic has %d copies of the acknowledged record %s, want 1 to %d", copies[value], value, copiesMax)
		}
	}
}

func setMinInsync(t *testing.T, admin *kadm.Client, value string) {
	responses, err := admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "min.insync.replicas", Value: &value}}, "t")
	testutil.Must(t, err)
	testutil.Must(t, responses[0].Err)
}

func TestAcksOneContinuesWithoutQuorumAndFollowers(t *testing.T) {
	for name, fault := range map[string]func(t *testing.T, c *firewalledCluster){
		"both crash": func(_ *testing.T, c *firewalledCluster) {
			c.block(syscall.ECONNREFUSED, func(int, string) bool { return true })
		},
		"one is stopped, and the other vanishes": func(t *testing.T, c *firewalledCluster) {
			testutil.Must(t, c.brokers[1].Shutdown(t.Context()))
			time.Sleep(2 * time.Second)
			c.silence(3, 2)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, nil, func(t *testing.T, c *firewalledCluster) {
				create(t.Context(), t, c.client(), "t", []int32{3, 1, 2})
				w := c.startAcksOneWriter()
				time.Sleep(2 * time.Second)
				fault(t, c)
				if gap := w.longestGap(30 * time.Second); gap > 3*time.Second {
					t.Errorf("no write was acknowledged for %v of simulated time, although the leader runs", gap)
				}
				w.stop()
				c.block(nil, nil)
				time.Sleep(20 * time.Second)
				c.wantAcknowledgedRecords(w, 1)
			})
		})
	}
}

func TestCleanStopWaitsOnlyForASuccessor(t *testing.T) {
	for name, test := range map[string]struct {
		replicas     []int32
		want, within int
	}{
		"another follower is healthy": {[]int32{1, 4, 5}, 5, 1},
		"the only follower returns":   {[]int32{1, 4}, 4, 9},
	} {
		t.Run(name, func(t *testing.T) {
			withTwoBrokers(t, func(t *testing.T, c *firewalledCluster) {
				create(t.Context(), t, c.client(), "t", test.replicas)
				setMinInsync(t, kadm.NewClient(c.client()), "1")
				w := c.startAcksOneWriter()
				defer w.stop()
				time.Sleep(2 * time.Second)
				c.silence(4, 1, 2, 3, 5)
				time.AfterFunc(6*time.Second, func() { c.block(nil, nil) })
				time.Sleep(500 * time.Millisecond)
				stopped := make(chan error, 1)
				go func() { stopped <- c.brokers[1].Shutdown(t.Context()) }()
				gap, leader := w.longestGap(15*time.Second), c.brokers[2].controller.Image().Topic("t").Partition(0).Leader
				if gap > time.Duration(test.within)*time.Second || int(leader) != test.want {
					t.Errorf("got leader %d and a gap of %v of simulated time, want %d and at most %d s", leader, gap, test.want, test.within)
				}
				testutil.Must(t, <-stopped)
				w.stop()
				c.wantAcknowledgedRecords(w, 2)
			})
		})
	}
}

func TestSuccessorOfAStoppedLeaderAcknowledgesWithoutTheQuorum(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, c *firewalledCluster) {
		successor := c.activeController()
		leader, silent := successor%3+1, (successor+1)%3+1
		create(t.Context(), t, c.client(), "t", []int32{int32(leader), int32(successor), int32(silent)})
		w := c.startAcksOneWriter()
		time.Sleep(2 * time.Second)
		w.stop() // A retry within milliseconds would request the lease in time.
		c.silence(silent, leader, successor)
		defer c.block(nil, nil)
		testutil.Must(t, c.brokers[leader].Shutdown(t.Context()))
		w = c.startAcksOneWriter()
		defer w.stop()
		if gap := w.longestGap(8 * time.Second); gap > 3*time.Second {
			t.Errorf("no write was acknowledged for %v of simulated time, although the new leader runs", gap)
		}
	})
}

func TestStopWithoutFollowersStoresNoUnacknowledgedRecords(t *testing.T) {
	for name, test := range map[string]struct {
		failure syscall.Errno
		within  time.Duration
	}{"crashed": {syscall.ECONNREFUSED, 2 * time.Second}, "vanished": {syscall.EHOSTUNREACH, time.Minute}} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, nil, func(t *testing.T, c *firewalledCluster) {
				create(t.Context(), t, c.client(), "t", []int32{3, 1, 2})
				w := c.startAcksOneWriter()
				defer w.stop()
				time.Sleep(2 * time.Second)
				p, err := c.brokers[3].replicas.PartitionByName("t", 0)
				testutil.Must(t, err)
				log := p.Log()
				c.block(test.failure, func(int, string) bool { return true })
				defer c.block(nil, nil)
				time.Sleep(2 * time.Second)
				start := time.Now()
				testutil.Must(t, c.brokers[3].Shutdown(t.Context()))
				if took, extra := time.Since(start), int(log.EndOffset())-w.count(); took > test.within || extra > 0 {
					t.Errorf("got %d unacknowledged records after %v of simulated time, want none within %v", extra, took, test.within)
				}
			})
		})
	}
}

func TestIsolatedLeaderDoesNotTakeTheLeaseItself(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, c *firewalledCluster) {
		defer c.block(nil, nil)
		c.block(syscall.EHOSTUNREACH, func(from int, to string) bool { return from == 3 || strings.HasPrefix(to, "node3:") })
		for i := range 300 {
			time.Sleep(100 * time.Millisecond)
			if c.brokers[3].vitals.Orphaned() {
				t.Fatalf("the node is orphaned %d ms after its isolation, although the others have replaced it", 100*i)
			}
		}
	})
}

// delayFetches keeps the followers of node 1 behind it until ctx is done.
func (c *firewalledCluster) delayFetches(ctx context.Context) {
	for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
		c.mu.Lock()
		for _, conn := range c.conns {
			if conn.RemoteAddr().String() == "node1:9092" {
				conn.delay.Store(int64(200 * time.Millisecond))
			}
		}
		c.mu.Unlock()
	}
}

func TestPlannedChangeOfLeaderKeepsRecordsWithAcksOne(t *testing.T) {
	for name, test := range map[string]struct {
		settings []config.Property
		change   func(t *testing.T, c *firewalledCluster, admin *kadm.Client)
	}{
		"clean stop": {change: func(t *testing.T, c *firewalledCluster, _ *kadm.Client) {
			testutil.Must(t, c.brokers[1].Shutdown(t.Context()))
		}},
		"preferred election": {change: func(t *testing.T, c *firewalledCluster, admin *kadm.Client) {
			move(t.Context(), t, admin, []int32{2, 1, 3})
			results, err := admin.ElectLeaders(t.Context(), kadm.ElectPreferredReplica, kadm.TopicsSet{"t": {0: {}}})
			testutil.Must(t, err)
			testutil.Must(t, results["t"][0].Err)
		}},
		"leader balance": {
			settings: []config.Property{{Key: "leader.imbalance.check.interval.seconds", Value: "5"}},
			change: func(t *testing.T, _ *firewalledCluster, admin *kadm.Client) {
				move(t.Context(), t, admin, []int32{2, 1, 3})
			},
		},
		"election below min.insync.replicas": {
			settings: []config.Property{{Key: "min.insync.replicas", Value: "3"}},
			change: func(t *testing.T, c *firewalledCluster, admin *kadm.Client) {
				move(t.Context(), t, admin, []int32{2, 1, 3})
				testutil.Must(t, c.brokers[3].Shutdown(t.Context()))
				time.Sleep(2 * time.Second)
				results, err := admin.ElectLeaders(t.Context(), kadm.ElectPreferredReplica, kadm.TopicsSet{"t": {0: {}}})
				testutil.Must(t, err)
				testutil.Must(t, results["t"][0].Err)
				time.Sleep(time.Second)
				setMinInsync(t, admin, "2")
			},
		},
		"maintenance": {change: func(t *testing.T, _ *firewalledCluster, admin *kadm.Client) {
			responses, err := admin.AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{{Name: config.MaintenanceNodes, Value: new("1,3")}})
			testutil.Must(t, err)
			testutil.Must(t, responses[0].Err)
		}},
		"reassignment": {change: func(t *testing.T, _ *firewalledCluster, admin *kadm.Client) {
			move(t.Context(), t, admin, []int32{2, 3})
		}},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, test.settings, func(t *testing.T, c *firewalledCluster) {
				client := c.client()
				create(t.Context(), t, client, "t", []int32{1, 2, 3})
				w := c.startAcksOneWriter()
				defer w.stop()
				go c.delayFetches(t.Context())
				time.Sleep(3100 * time.Millisecond)
				test.change(t, c, kadm.NewClient(client))
				time.Sleep(8 * time.Second)
				w.stop()
				if p := c.brokers[2].controller.Image().Topic("t").Partition(0); p.Leader != 2 || w.count() < 200 {
					t.Errorf("got %+v and %d acknowledged records, want leader 2 and at least 200", p, w.count())
				}
				c.wantAcknowledgedRecords(w, 2)
			})
		})
	}
}
