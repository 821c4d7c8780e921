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

func TestAcksOneContinuesWithoutQuorumAndFollowers(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, c *firewalledCluster) {
		create(t.Context(), t, c.client(), "t", []int32{3, 1, 2})
		w := c.startAcksOneWriter()
		time.Sleep(2 * time.Second)
		c.block(syscall.ECONNREFUSED, func(int, string) bool { return true })
		time.Sleep(12 * time.Second)
		for range 6 {
			before := w.count()
			time.Sleep(3 * time.Second)
			if w.count() == before {
				t.Error("no write was acknowledged for 3 s, although the leader runs")
			}
		}
		w.stop()
		c.block(nil, nil)
		time.Sleep(20 * time.Second)
		copies := c.copiesInTopic()
		for _, value := range w.acknowledged {
			if copies[value] != 1 {
				t.Fatalf("the topic has %d copies of record %s, want 1", copies[value], value)
			}
		}
	})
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
				copies := c.copiesInTopic()
				for _, value := range w.acknowledged {
					if copies[value] == 0 {
						t.Errorf("record %s was acknowledged, and is lost", value)
					}
				}
			})
		})
	}
}
