//go:build e2e

package e2e

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/broker/protocol/admintest"
)

// sessionTimeout is the brokers' session timeout. It is long enough that, even on a busy machine, a
// gap of less than half of it proves that the controller detected the failure from the closed
// connection. The benchmarks measure how long detection takes.
const (
	sessionTimeout = 2 * time.Minute
	gapMax         = sessionTimeout / 2
)

// eventTimeout is the timeout for events that must eventually happen.
const eventTimeout = 2 * time.Minute

// metadataMinAge is the minimum interval between a client's metadata requests. With franz-go's
// default of five seconds, the tests would measure only that interval.
const metadataMinAge = 100 * time.Millisecond

// TestLeaderKilled kills the leader of the only partition with SIGKILL while the input is produced
// and consumed, and restarts it under the same load. Every line must be acknowledged, and read
// exactly once and in order, both by the consumer that ran during the failover and afterwards from
// the restarted node. The test runs twice: the victim is first only the partition leader, and then
// also the active controller.
func TestLeaderKilled(t *testing.T) { onClusters(t, killLeaders) }

func killLeaders(t *testing.T, c *cluster) {
	in := testInput(t)
	admin := kadm.NewClient(client(t, c))
	for _, name := range []string{"leader", "leader-and-controller"} {
		t.Run(name, func(t *testing.T) {
			victim := activeController(t, admin)
			if name == "leader" {
				victim = victim%clusterNodes + 1
			}
			killLeader(t, in, c, admin, createTopicLedBy(t, c, "killed-"+name, victim), victim)
		})
	}
}

func killLeader(t *testing.T, in *input, c *cluster, admin *kadm.Client, topic string, victim int32) {
	read := make(chan error, 1)
	go func() { read <- franzConsume(t, c, topic, newCollector(in)) }()
	acked := writeThroughKill(t, in, c, topic, victim)
	leader := leaderOf(t, admin, topic)
	t.Logf("node %d killed, leader now %d: longest wait for an acknowledgement %v, ended %v after the kill; %d of %d acknowledged, %d failed",
		victim, leader, acked.gap.Round(time.Millisecond), acked.gapEnd.Round(time.Millisecond), acked.count, len(in.index), len(acked.failures))
	if acked.count != len(in.index) || len(acked.failures) > 0 {
		t.Errorf("%d of %d lines acknowledged, want all; failures: %v", acked.count, len(in.index), acked.failures)
	}
	if acked.gap > gapMax {
		t.Errorf("no acknowledgement for %v after the kill, want at most %v", acked.gap, gapMax)
	}
	if leader == victim {
		t.Errorf("node %d is still the leader after it was killed", victim)
	}
	if err := <-read; err != nil {
		t.Errorf("consuming during the failover: %v", err)
	}
	restoreLeader(t, client(t, c), topic, victim)
	if err := franzConsume(t, c, topic, newCollector(in)); err != nil {
		t.Errorf("consuming from the restarted node: %v", err)
	}
}

// TestLeaderKilledUnderKcat repeats the failover with kcat, which exits successfully only if every
// record was acknowledged.
func TestLeaderKilledUnderKcat(t *testing.T) { onClusters(t, killLeaderUnderKcat) }

func killLeaderUnderKcat(t *testing.T, c *cluster) {
	in := testInput(t)
	admin := kadm.NewClient(client(t, c))
	victim := activeController(t, admin)
	topic := createTopicLedBy(t, c, "killed-kcat", victim)
	written := make(chan error, 1)
	go func() { written <- kcatProduce(c, in, topic, "none") }()
	// The node restarts only once kcat writes to the new leader. If the old leader rejects a retry
	// just as librdkafka switches, the next batch can overtake that retry. The new leader rejects the
	// gap, which is fatal before librdkafka 2.3.0 (confluentinc/librdkafka#4438).
	quarter := int64(len(in.index) / 4)
	stored := awaitEndOffset(t, admin, topic, quarter, written)
	c.kill(t, victim)
	t.Logf("node %d killed after %d of %d lines", victim, stored, len(in.index))
	awaitEndOffset(t, admin, topic, stored+quarter, written)
	if err := c.up(); err != nil {
		t.Fatal(err)
	}
	if err := <-written; err != nil {
		t.Fatal(err)
	}
	restoreLeader(t, client(t, c), topic, victim)
	collected := newCollector(in)
	kcatConsume(t, c, topic, 0, collected)
	if collected.left != 0 {
		t.Errorf("%d of %d lines were not consumed", collected.left, len(in.index))
	}
}

// awaitEndOffset waits until consumers may read up to offset, and returns the end offset. written
// receives the result of the producer, which must still be running.
func awaitEndOffset(t *testing.T, admin *kadm.Client, topic string, offset int64, written <-chan error) int64 {
	t.Helper()
	for timeout := time.After(gapMax); ; {
		offsets, err := admin.ListEndOffsets(t.Context(), topic) // fails during a failover
		end := offsets[topic][0].Offset
		if err == nil && end >= offset {
			return end
		}
		select {
		case err := <-written:
			t.Fatalf("the producer exited before offset %d: %v", offset, err)
		case <-timeout:
			t.Fatalf("end offset is %d after %v, want at least %d; error: %v", end, gapMax, offset, err)
		case <-time.After(5 * time.Millisecond):
		}
	}
}

// acknowledgements counts acknowledged records and measures the gaps between them after the kill.
type acknowledgements struct {
	mu           sync.Mutex
	count        int
	failures     []error
	killed, last time.Time     // last is the time of the latest acknowledgement or the kill
	gap, gapEnd  time.Duration // the longest gap after the kill, and its end relative to the kill
}

func (a *acknowledgements) add(err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if err != nil {
		a.failures = append(a.failures, err)
		return
	}
	a.count++
	now := time.Now()
	if !a.killed.IsZero() {
		if gap := now.Sub(a.last); gap > a.gap {
			a.gap, a.gapEnd = gap, now.Sub(a.killed)
		}
	}
	a.last = now
}

func (a *acknowledgements) kill() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.killed = time.Now()
	a.last = a.killed
}

// writeThroughKill produces the whole input. It kills victim after half of the input and restarts
// it after three quarters.
func writeThroughKill(t *testing.T, in *input, c *cluster, topic string, victim int32) *acknowledgements {
	t.Helper()
	acked := &acknowledgements{}
	cl := client(t, c, kgo.DefaultProduceTopic(topic), kgo.MaxBufferedRecords(20000))
	file, err := os.Open(in.path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	lines := bufio.NewScanner(file)
	lines.Buffer(make([]byte, 1<<20), 16<<20)
	restarted := make(chan error, 1)
	for count := 0; lines.Scan(); count++ {
		switch count {
		case len(in.index) / 2:
			acked.kill()
			c.kill(t, victim)
		case len(in.index) * 3 / 4:
			go func() { restarted <- c.up() }()
		}
		cl.Produce(t.Context(), kgo.StringRecord(lines.Text()), func(_ *kgo.Record, err error) { acked.add(err) })
	}
	ctx, cancel := context.WithTimeout(t.Context(), eventTimeout)
	defer cancel()
	if err := errors.Join(cl.Flush(ctx), <-restarted); err != nil {
		t.Fatal(err)
	}
	return acked
}

func activeController(t *testing.T, admin *kadm.Client) int32 {
	t.Helper()
	metadata, err := admin.BrokerMetadata(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return metadata.Controller
}

func partitionOf(t *testing.T, admin *kadm.Client, topic string) kadm.PartitionDetail {
	t.Helper()
	metadata, err := admin.Metadata(t.Context(), topic)
	if err != nil {
		t.Fatal(err)
	}
	return metadata.Topics[topic].Partitions[0]
}

func leaderOf(t *testing.T, admin *kadm.Client, topic string) int32 {
	t.Helper()
	return partitionOf(t, admin, topic).Leader
}

// createTopicLedBy creates a topic of one partition whose preferred leader is node.
func createTopicLedBy(t *testing.T, c *cluster, name string, node int32) string {
	t.Helper()
	replicas := []int32{node}
	for other := range int32(clusterNodes) {
		if other+1 != node {
			replicas = append(replicas, other+1)
		}
	}
	if err := admintest.CreateTopic(t.Context(), client(t, c), admintest.AssignedTopic(name, [][]int32{replicas})); err != nil {
		t.Fatal(err)
	}
	awaitTopic(t, c, name)
	return name
}

// restoreLeader waits until the node has rejoined the ISR and then elects it as leader.
func restoreLeader(t *testing.T, cl *kgo.Client, topic string, node int32) {
	t.Helper()
	admin := kadm.NewClient(cl)
	testutil.EventuallyWithin(t, eventTimeout, fmt.Sprintf("node %d to rejoin the ISR", node), func() bool {
		return slices.Contains(partitionOf(t, admin, topic).ISR, node)
	})
	if err := admintest.ElectPreferred(t.Context(), cl, topic, 0); err != nil {
		t.Fatal(err)
	}
	testutil.EventuallyWithin(t, eventTimeout, fmt.Sprintf("node %d to become the leader", node), func() bool {
		return leaderOf(t, admin, topic) == node
	})
}
