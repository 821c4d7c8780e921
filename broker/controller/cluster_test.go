package controller

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/metadata"
	"odradek/broker/protocol/admintest"
	"odradek/broker/protocol/logreport"
)

// cluster is a set of nodes in one process, with an in-memory network and disks.
type cluster struct {
	t           *testing.T
	net         *memenv.Net
	controllers map[int32]string
	nodes       map[int32]*testNode
}

type testNode struct {
	*Controller
	disk *memenv.Disk
	net  *killableNet
	// previousEpoch is the broker epoch that the node found on its disk.
	previousEpoch int64
}

func address(id int32) string { return fmt.Sprintf("node%d:9093", id) }

func newCluster(t *testing.T, voters ...int32) *cluster {
	c := &cluster{t: t, net: memenv.NewNet(), controllers: map[int32]string{}, nodes: map[int32]*testNode{}}
	for _, id := range voters {
		c.controllers[id] = address(id)
	}
	t.Cleanup(c.close)
	return c
}

// startCluster starts voters on empty disks and waits until all are alive.
func startCluster(t *testing.T, voters ...int32) *cluster {
	c := newCluster(t, voters...)
	for id := range c.controllers {
		c.start(id, nil)
	}
	c.waitAlive(time.Minute)
	return c
}

func (c *cluster) close() {
	for id, n := range c.nodes {
		n.Close(false)
		delete(c.nodes, id)
	}
}

func (c *cluster) config(id int32, disk *memenv.Disk, network *killableNet) Config {
	return Config{
		NodeID: id, Net: network, Disk: disk, Dir: "data", Listen: address(id), Controllers: c.controllers,
		Host: fmt.Sprintf("node%d", id), Port: 9092, Control: config.Defaults().Control,
		Logger: testLogger(id),
		OnFailure: func(err error) {
			if !errors.Is(err, memenv.ErrDead) { // a killed node's goroutines may still use its disk
				c.t.Errorf("node %d failed: %v", id, err)
			}
		},
	}
}

// start starts a node on a disk, or on a new one if disk is nil.
func (c *cluster) start(id int32, disk *memenv.Disk, change ...func(*Config)) *testNode {
	c.t.Helper()
	if disk == nil {
		disk = memenv.NewDisk()
	}
	network := &killableNet{Net: c.net}
	cfg := c.config(id, disk, network)
	for _, fn := range change {
		fn(&cfg)
	}
	logs := &emptyLogs{}
	if cfg.Host != "" {
		cfg.Logs = logs
	}
	n, err := Open(cfg)
	if err != nil {
		c.t.Fatalf("node %d: %v", id, err)
	}
	logs.node = n
	c.nodes[id] = &testNode{Controller: n, disk: disk, net: network, previousEpoch: n.state.BrokerEpoch}
	n.Start()
	return c.nodes[id]
}

// emptyLogs reports an empty log for each of a node's replicas of leaderless partitions.
type emptyLogs struct{ node *Controller }

func (l *emptyLogs) LogReports() (reports []logreport.Report) {
	for topic := range l.node.Image().AllTopics() {
		for index, p := range topic.Partitions {
			if p.Leader == metadata.NoLeader && slices.Contains(p.Replicas, l.node.cfg.NodeID) {
				reports = append(reports, logreport.Report{TopicID: topic.ID, Partition: int32(index), LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch, LatestEpoch: -1})
			}
		}
	}
	return reports
}

func (*emptyLogs) LogReportsChanged() <-chan struct{} { return nil }

// testLogger writes to standard error when ODRADEK_TEST_LOG is set.
func testLogger(id int32) *slog.Logger {
	if os.Getenv("ODRADEK_TEST_LOG") == "" {
		return slog.New(slog.DiscardHandler)
	}
	return slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug})).With("node", id)
}

// kill stops a node like kill -9: its sockets are closed, and its disk keeps what was written.
func (c *cluster) kill(id int32) *memenv.Disk {
	n := c.nodes[id]
	delete(c.nodes, id)
	n.net.kill()
	disk := n.disk.AfterKill() // copy first: Raft panics if it can't store a term
	n.Close(false)
	return disk
}

// wait polls ok until it returns "". Otherwise ok describes the unmet condition.
func (c *cluster) wait(limit time.Duration, ok func() string) {
	c.t.Helper()
	deadline := time.Now().Add(limit)
	for {
		missing := ok()
		if missing == "" {
			return
		}
		if time.Now().After(deadline) {
			c.t.Fatalf("timed out after %v: %s", limit, missing)
		}
		time.Sleep(time.Millisecond)
	}
}

// waitAlive waits until every node sees all nodes unfenced.
func (c *cluster) waitAlive(limit time.Duration) {
	c.t.Helper()
	c.wait(limit, func() string {
		for id, n := range c.nodes {
			for other, on := range c.nodes {
				b := n.Image().Brokers[other]
				if b == nil || b.Fenced || b.Epoch != on.BrokerEpoch() {
					return fmt.Sprintf("node %d sees node %d as %+v, want it unfenced in its current epoch", id, other, b)
				}
			}
		}
		return ""
	})
}

func (c *cluster) leader() int32 {
	for _, n := range c.nodes {
		if id, ok := n.Leader(); ok && c.nodes[id] != nil {
			return id
		}
	}
	return -1
}

func (c *cluster) any() *testNode {
	for _, n := range c.nodes {
		return n
	}
	return nil
}

func createTopic(t *testing.T, n *testNode, name string, partitions int32, factor int16) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	if err := admintest.CreateTopicOnController(ctx, n, admintest.Topic(name, partitions, factor)); err != nil {
		t.Fatalf("creating topic %s failed: %v", name, err)
	}
	if n.Image().Topic(name) == nil {
		t.Fatal("the local image lacks the topic after the request")
	}
}

func TestSingleNodeClusterFormsWithoutElectionTimeout(t *testing.T) {
	synctest.Test(t, testSingleNodeClusterFormsWithoutElectionTimeout)
}

func testSingleNodeClusterFormsWithoutElectionTimeout(t *testing.T) {
	c := newCluster(t)
	started := time.Now()
	n := c.start(1, nil)
	c.waitAlive(5 * time.Second)
	if took, limit := time.Since(started), n.cfg.QuorumElectionTimeout/2; took > limit {
		t.Errorf("forming the cluster took %v of virtual time, want at most %v", took, limit)
	}
	createTopic(t, n, "t", 3, 1)
	if content, err := env.ReadFile(n.disk, path.Join("data", "meta.properties"), 1<<10); err != nil || n.Image().ClusterID == "" {
		t.Fatalf("meta.properties = %q, %v; want the file and a cluster ID in the image", content, err)
	}

	// A restart on the same disk keeps the cluster ID and the topic, and gets a new epoch.
	image := n.Image()
	disk := c.kill(1)
	started = time.Now()
	n = c.start(1, disk)
	c.waitAlive(5 * time.Second)
	t.Logf("unfenced %v after the restart", time.Since(started))
	if n.Image().ClusterID != image.ClusterID || n.Image().Topic("t") == nil || n.Image().Brokers[1].Epoch <= image.Brokers[1].Epoch {
		t.Fatalf("image after the restart = %+v, want the cluster ID and topic of %+v with a higher epoch", n.Image(), image)
	}
	c.wait(time.Second, func() string {
		for i, p := range n.Image().Topic("t").Partitions {
			if p.Leader != 1 {
				return fmt.Sprintf("partition %d = %+v, want leader 1", i, p)
			}
		}
		return ""
	})
}

func TestPartitionsFailOverWhenActiveControllerDies(t *testing.T) {
	synctest.Test(t, testPartitionsFailOverWhenActiveControllerDies)
}

func testPartitionsFailOverWhenActiveControllerDies(t *testing.T) {
	c := newCluster(t, 1, 2, 3)
	started := time.Now()
	for _, id := range []int32{1, 2, 3} {
		c.start(id, nil)
	}
	c.waitAlive(10 * time.Second)
	t.Logf("formed in %v", time.Since(started))
	createTopic(t, c.nodes[1], "a", 6, 3)
	createTopic(t, c.nodes[2], "b", 6, 3)
	createTopic(t, c.nodes[3], "c", 6, 3)

	for round := range 3 {
		old := c.leader()
		started = time.Now()
		disk := c.kill(old)
		// The crash must be detected by a probe: this wait is shorter than the session timeout.
		c.wait(5*time.Second, func() string {
			for id, n := range c.nodes {
				for topic := range n.Image().AllTopics() {
					name := topic.Name
					for i, p := range topic.Partitions {
						if p.Leader == old || p.Leader < 0 {
							return fmt.Sprintf("node %d: %s-%d has leader %d, want a surviving node", id, name, i, p.Leader)
						}
					}
				}
			}
			return ""
		})
		t.Logf("round %d: all leaderships moved %v after the kill of %d", round, time.Since(started), old)
		createTopic(t, c.any(), fmt.Sprintf("after-%d", round), 3, 2)
		c.start(old, disk)
		c.waitAlive(10 * time.Second)
		c.growISRs()
	}
	c.sameImages()
}

// growISRs expands all ISRs, as partition leaders do when their followers have caught up.
func (c *cluster) growISRs() {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	image := c.any().Image()
	for topic := range image.AllTopics() {
		name := topic.Name
		for i, p := range topic.Partitions {
			req := kmsg.NewPtrAlterPartitionRequest()
			req.BrokerID, req.BrokerEpoch = p.Leader, image.Brokers[p.Leader].Epoch
			rt, rp := kmsg.NewAlterPartitionRequestTopic(), kmsg.NewAlterPartitionRequestTopicPartition()
			rt.TopicID = topic.ID
			rp.Partition, rp.LeaderEpoch, rp.PartitionEpoch = int32(i), p.LeaderEpoch, p.PartitionEpoch
			for _, id := range p.Replicas {
				member := kmsg.NewAlterPartitionRequestTopicPartitionNewEpochISR()
				member.BrokerID, member.BrokerEpoch = id, image.Brokers[id].Epoch
				rp.NewEpochISR = append(rp.NewEpochISR, member)
			}
			rt.Partitions = append(rt.Partitions, rp)
			req.Topics = append(req.Topics, rt)
			resp, err := c.nodes[p.Leader].Request(ctx, req)
			if err != nil {
				c.t.Fatal(err)
			}
			if got := resp.(*kmsg.AlterPartitionResponse).Topics[0].Partitions[0]; got.ErrorCode != 0 || len(got.ISR) != len(p.Replicas) {
				c.t.Fatalf("AlterPartition of %s-%d = %+v, want all replicas in the ISR", name, i, got)
			}
		}
	}
}

// sameImages waits until all nodes hold the same metadata.
func (c *cluster) sameImages() {
	c.t.Helper()
	c.wait(5*time.Second, func() string {
		var first []byte
		for id, n := range c.nodes {
			encoded := metadata.AppendSnapshot(nil, n.Image())
			if first == nil {
				first = encoded
			} else if string(first) != string(encoded) {
				return fmt.Sprintf("the image of node %d differs from another node's", id)
			}
		}
		return ""
	})
}

func TestNodeThatLostItsDiskRejoinsAsNewMember(t *testing.T) {
	for _, lost := range []int32{1, 3} {
		t.Run(fmt.Sprintf("node %d", lost), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, 1, 2, 3)
				for _, id := range []int32{1, 2, 3} {
					c.start(id, nil)
				}
				c.waitAlive(10 * time.Second)
				createTopic(t, c.nodes[2], "t", 4, 3)
				old := c.nodes[lost].DirectoryID()
				cluster := c.nodes[2].Image().ClusterID
				c.kill(lost)
				n := c.start(lost, nil)
				c.waitAlive(20 * time.Second)
				if n.DirectoryID() == old || n.Image().ClusterID != cluster {
					t.Fatalf("cluster ID = %s, want %s and a new directory ID", n.Image().ClusterID, cluster)
				}
				for i, p := range n.Image().Topic("t").Partitions {
					if p.Leader == lost || len(p.ISR) != 2 || len(p.ELR) != 0 {
						t.Errorf("partition %d = %+v, want another leader, two ISR members and no ELR", i, p)
					}
				}
				// The node becomes a voter again, and its old member is removed.
				c.wait(5*time.Second, func() string {
					members := n.Quorum().Members
					if len(members) != 3 {
						return fmt.Sprintf("members = %+v, want three registered voters without the old disk", members)
					}
					for _, m := range members {
						if !m.Voter || m.DirectoryID == old.String() || m.NodeID < 0 {
							return fmt.Sprintf("members = %+v, want three registered voters without the old disk", members)
						}
					}
					return ""
				})
				c.sameImages()
			})
		})
	}
}

func TestUnlistedNodeJoinsAsNonVoter(t *testing.T) {
	synctest.Test(t, testUnlistedNodeJoinsAsNonVoter)
}

func testUnlistedNodeJoinsAsNonVoter(t *testing.T) {
	c := newCluster(t, 1, 2, 3)
	c.start(4, nil) // starts first, and waits for the cluster
	for _, id := range []int32{3, 2, 1} {
		c.start(id, nil)
	}
	c.waitAlive(10 * time.Second)
	createTopic(t, c.nodes[4], "t", 4, 4)
	members := c.nodes[4].Quorum().Members
	if len(members) != 4 {
		t.Fatalf("members = %+v, want 4", members)
	}
	checkDescribedQuorum(t, c.nodes[4])
	for _, m := range members {
		if m.Voter != (m.NodeID != 4) {
			t.Errorf("member = %+v, want only node 4 to be a non-voter", m)
		}
	}
	c.sameImages()
}

// A voter whose peers never started has nothing to hand over, and no controller to contact.
func TestShutdownBeforeRegistration(t *testing.T) {
	n := newCluster(t, 1, 2, 3).start(1, nil)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	if err := n.Shutdown(ctx); !errors.Is(err, errNotRegistered) {
		t.Errorf("Shutdown = %v, want %v", err, errNotRegistered)
	}
}

func TestControlledShutdown(t *testing.T) {
	synctest.Test(t, testControlledShutdown)
}

func testControlledShutdown(t *testing.T) {
	c := newCluster(t, 1, 2, 3)
	for _, id := range []int32{1, 2, 3} {
		c.start(id, nil)
	}
	c.waitAlive(10 * time.Second)
	createTopic(t, c.nodes[1], "t", 6, 3)
	id := c.leader()
	n := c.nodes[id]
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	started := time.Now()
	if err := n.Shutdown(ctx); err != nil {
		t.Fatal(err)
	}
	t.Logf("shut down in %v", time.Since(started))
	if n.raft.State().String() == "Leader" {
		t.Error("the node still leads the quorum after Shutdown")
	}
	if err := n.Close(true); err != nil {
		t.Fatal(err)
	}
	delete(c.nodes, id)
	c.wait(5*time.Second, func() string {
		for _, other := range c.nodes {
			for i, p := range other.Image().Topic("t").Partitions {
				if p.Leader == id || p.Leader < 0 || len(p.ISR) != 2 {
					return fmt.Sprintf("partition %d = %+v, want another leader and two ISR members", i, p)
				}
			}
		}
		return ""
	})
	epoch := c.any().Image().Brokers[id].Epoch
	// After a clean shutdown, a power failure loses nothing.
	again := c.start(id, n.disk.PowerLoss(memenv.Loss{}))
	if again.previousEpoch != epoch {
		t.Errorf("stored broker epoch = %d, want %d", again.previousEpoch, epoch)
	}
	c.waitAlive(10 * time.Second)
}

func TestPowerLossResetsStoredBrokerEpoch(t *testing.T) {
	synctest.Test(t, testPowerLossResetsStoredBrokerEpoch)
}

func testPowerLossResetsStoredBrokerEpoch(t *testing.T) {
	c := newCluster(t)
	n := c.start(1, nil)
	c.waitAlive(5 * time.Second)
	createTopic(t, n, "t", 1, 1)
	n.net.kill()
	disk := n.disk.AfterPowerLoss(memenv.Loss{})
	n.Close(false)
	again := c.start(1, disk)
	if again.previousEpoch != -1 {
		t.Errorf("stored broker epoch = %d, want -1", again.previousEpoch)
	}
	c.waitAlive(5 * time.Second)
	// The only replica leads again: it is the last known leader.
	c.wait(time.Second, func() string {
		if p := again.Image().Topic("t").Partition(0); p == nil || p.Leader != 1 || len(p.ISR) != 1 {
			return fmt.Sprintf("partition = %+v, want node 1 as leader and only ISR member", p)
		}
		return ""
	})
}

// A node that returns after it was fenced gets a response to its heartbeat before it receives the
// metadata in which it has lost its partitions.
func TestNodeWithOldMetadataIsNotInSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const timeout = 200 * time.Millisecond
		c := newCluster(t, 1, 2, 3)
		for _, id := range []int32{1, 2, 3} {
			c.start(id, nil, func(c *Config) { c.SessionTimeout, c.HeartbeatInterval = timeout, timeout/5 })
		}
		c.waitAlive(10 * time.Second)
		late, resume := c.nodes[c.leader()%3+1], make(chan struct{})
		late.Subscribe(func(img *metadata.Image, _ *metadata.Delta) {
			if img.Topic("t") != nil {
				<-resume
			}
		})
		create := kmsg.NewPtrCreateTopicsRequest()
		create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "t", NumPartitions: 1, ReplicationFactor: 1}}
		if _, err := c.nodes[c.leader()].Request(t.Context(), create); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * timeout)
		if late.InSession() {
			t.Error("InSession = true with metadata that is older than a session, want false")
		}
		close(resume)
		time.Sleep(timeout)
		if !late.InSession() {
			t.Error("InSession = false after the node has caught up, want true")
		}
	})
}

// A running node that stops sending heartbeats is fenced when its session expires, and not earlier.
// It is unfenced when it resumes them.
func TestNodeIsFencedWhenSessionExpires(t *testing.T) {
	synctest.Test(t, testNodeIsFencedWhenSessionExpires)
}

func testNodeIsFencedWhenSessionExpires(t *testing.T) {
	const timeout, interval = 200 * time.Millisecond, 40 * time.Millisecond
	short := func(c *Config) { c.SessionTimeout, c.HeartbeatInterval = timeout, interval }
	c := newCluster(t, 1, 2, 3)
	for _, id := range []int32{1, 2, 3} {
		c.start(id, nil, short)
	}
	c.waitAlive(10 * time.Second)
	silent := (c.leader())%3 + 1
	c.wait(5*time.Second, func() string {
		if !c.nodes[silent].InSession() {
			return "the node is unfenced, but InSession is false"
		}
		return ""
	})
	c.nodes[silent].stopSession()
	started := time.Now()
	c.wait(5*time.Second, func() string {
		if c.nodes[c.leader()].Image().Alive(silent) {
			return "the node is still unfenced"
		}
		return ""
	})
	if c.nodes[silent].InSession() {
		t.Error("InSession = true after the node was fenced, want false")
	}
	// The last heartbeat was sent at most one interval before they stopped.
	if took := time.Since(started); took < timeout-interval {
		t.Errorf("fenced %v after its heartbeats stopped, before its session expired", took)
	}
	c.nodes[silent].sessionDone, c.nodes[silent].formDone = make(chan struct{}), make(chan struct{})
	c.nodes[silent].surveyed = make(chan struct{})
	c.nodes[silent].Start()
	c.waitAlive(5 * time.Second)
}

func TestNodeStaysFencedUntilReady(t *testing.T) {
	synctest.Test(t, testNodeStaysFencedUntilReady)
}

func testNodeStaysFencedUntilReady(t *testing.T) {
	c := newCluster(t)
	ready := make(chan struct{})
	n := c.start(1, nil, func(c *Config) { c.Ready = ready })
	c.wait(5*time.Second, func() string {
		if n.BrokerEpoch() < 0 || n.Image().Brokers[1] == nil {
			return "the node is not registered"
		}
		return ""
	})
	time.Sleep(3 * n.cfg.HeartbeatInterval)
	if n.Image().Alive(1) {
		t.Error("the node was unfenced before it was ready")
	}
	close(ready)
	c.waitAlive(time.Second)
}

// checkDescribedQuorum sends DescribeQuorum through a node that is not the active controller.
func checkDescribedQuorum(t *testing.T, n *testNode) {
	t.Helper()
	req := kmsg.NewPtrDescribeQuorumRequest()
	req.SetVersion(2)
	topic := kmsg.NewDescribeQuorumRequestTopic()
	topic.Topic, topic.Partitions = "__cluster_metadata", append(topic.Partitions, kmsg.NewDescribeQuorumRequestTopicPartition())
	req.Topics = append(req.Topics, topic)
	reply, err := n.Request(t.Context(), req)
	if err != nil {
		t.Fatal(err)
	}
	resp := reply.(*kmsg.DescribeQuorumResponse)
	p := resp.Topics[0].Partitions[0]
	leader, _ := n.Leader()
	if p.ErrorCode != 0 || p.LeaderID != leader || p.LeaderEpoch < 1 || p.HighWatermark < 1 || len(p.CurrentVoters) != 3 || len(p.Observers) != 1 || len(resp.Nodes) != 3 {
		t.Fatalf("DescribeQuorum = %+v, want the current leader, three voters and one observer", resp)
	}
	if resp.ErrorMessage == nil || p.ErrorMessage == nil {
		t.Errorf("DescribeQuorum = %+v, want empty error messages instead of null", resp)
	}
	for _, state := range append(p.CurrentVoters, p.Observers...) {
		if state.ReplicaDirectoryID == [16]byte{} || state.LogEndOffset > p.HighWatermark || state.ReplicaID == leader && state.LogEndOffset != p.HighWatermark {
			t.Errorf("replica state = %+v, want a directory ID and an offset consistent with high watermark %d", state, p.HighWatermark)
		}
	}
}
