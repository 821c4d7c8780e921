package broker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/config"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/protocol/health"
	"odradek/broker/record"
	"odradek/broker/server"
	"odradek/broker/wire"
)

// firewalledCluster has nodes with default timeouts, whose connections a rule can fail.
type firewalledCluster struct {
	*testCluster
	disks        map[int]*memenv.Disk
	rejectsPings atomic.Bool // applies to node 3

	mu    sync.Mutex
	rule  func(from int, to string) error
	conns []*forgettableConn
}

// forgettableConn is a connection that a firewall can forget. Nothing passes then, not even the peer's close.
type forgettableConn struct {
	net.Conn
	node      int
	forgotten atomic.Bool
	delay     atomic.Int64 // of the next write, in nanoseconds
	closed    context.Context
	cancel    context.CancelFunc
}

func (c *forgettableConn) Read(p []byte) (int, error) {
	for {
		n, err := c.Conn.Read(p)
		if !c.forgotten.Load() || errors.Is(err, os.ErrDeadlineExceeded) {
			return n, err
		}
		if err != nil {
			<-c.closed.Done()
			return 0, net.ErrClosed
		}
	}
}

func (c *forgettableConn) Write(p []byte) (int, error) {
	time.Sleep(time.Duration(c.delay.Swap(0)))
	if c.forgotten.Load() {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

func (c *forgettableConn) Close() error {
	c.cancel()
	return c.Conn.Close()
}

type firewalledNet struct {
	env.Net
	cluster *firewalledCluster
	node    int
}

func (n firewalledNet) Dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := n.Net.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	c := n.cluster
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.rule(n.node, address); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	tracked := &forgettableConn{Conn: conn, node: n.node}
	tracked.closed, tracked.cancel = context.WithCancel(context.Background())
	c.conns = append(c.conns, tracked)
	return tracked, nil
}

type pingFilter struct {
	server.Handler
	cluster *firewalledCluster
	node    int
}

func (f pingFilter) Handle(ctx context.Context, c *server.Call) {
	if f.node == 3 && f.cluster.rejectsPings.Load() && c.Header.Key == kmsg.ApiVersions.Int16() {
		c.Disconnect(net.ErrClosed)
		return
	}
	f.Handler.Handle(ctx, c)
}

// block resets all connections, and makes the new ones that match fail with err.
func (c *firewalledCluster) block(err error, match func(from int, to string) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.rule = func(from int, to string) error {
		if err != nil && match(from, to) {
			return err
		}
		return nil
	}
	for _, conn := range c.conns {
		conn.Close()
	}
}

// startFirewalled starts a node for each list of additional settings, and at least three.
func startFirewalled(t *testing.T, settings ...[]config.Property) *firewalledCluster {
	c := &firewalledCluster{testCluster: &testCluster{t: t, network: memenv.NewNet(), brokers: map[int]*Broker{}}, disks: map[int]*memenv.Disk{}}
	c.block(nil, nil)
	for id := 1; id <= max(3, len(settings)); id++ {
		properties := []config.Property{
			{Key: "node.id", Value: fmt.Sprint(id)}, {Key: "log.dirs", Value: "data"},
			{Key: "listeners", Value: fmt.Sprintf("PLAINTEXT://node%d:9092,CONTROLLER://node%[1]d:9093", id)},
			{Key: "controller.quorum.voters", Value: "1@node1:9093,2@node2:9093,3@node3:9093"},
		}
		if id <= len(settings) {
			properties = append(properties, settings[id-1]...)
		}
		static, _, err := config.Load(properties)
		testutil.Must(t, err)
		c.disks[id] = memenv.NewDisk()
		b, err := Start(Options{
			Env: env.Env{Net: firewalledNet{c.network, c, id}, Disk: c.disks[id]}, Static: static, Logger: slog.New(slog.DiscardHandler),
			Intercept: func(h server.Handler) server.Handler { return pingFilter{h, c, id} },
			OnFailure: func(err error) {
				if !errors.Is(err, memenv.ErrDead) {
					t.Errorf("node %d has failed: %v", id, err)
				}
			},
		})
		testutil.Must(t, err)
		t.Cleanup(func() { b.Close() })
		c.brokers[id] = b
	}
	c.waitReady()
	return c
}

func (c *firewalledCluster) servesMetadata(node int, clientID string) bool {
	conn, err := wire.Dial(c.t.Context(), c.network, fmt.Sprintf("node%d:9092", node), clientID)
	testutil.Must(c.t, err)
	defer conn.Close()
	_, err = conn.Do(c.t.Context(), kmsg.NewPtrMetadataRequest())
	return err == nil
}

func TestNodeSendsClientsAwayOnlyIfOthersContinueWithoutIt(t *testing.T) {
	ofNode3 := func(from int, to string) bool { return from == 3 || strings.HasPrefix(to, "node3:") }
	ofQuorum := func(_ int, to string) bool { return strings.HasSuffix(to, ":9093") }
	for name, test := range map[string]struct {
		err            error
		match          func(from int, to string) bool
		unready        string
		clients, tools bool
	}{
		"isolated":          {syscall.EHOSTUNREACH, ofNode3, "isolated", false, true},
		"fenced unawares":   {syscall.EHOSTUNREACH, func(from int, to string) bool { return ofNode3(from, to) && ofQuorum(from, to) }, "outdated", false, false},
		"data port blocked": {syscall.ECONNREFUSED, func(_ int, to string) bool { return to == "node3:9092" }, "demoted", true, true},
		"quorum down":       {syscall.EHOSTUNREACH, ofQuorum, "<nil>", true, true},
		"other nodes down":  {syscall.ECONNREFUSED, ofNode3, "<nil>", true, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				t.Cleanup(func() { time.Sleep(time.Minute) }) // for Raft's goroutines that are backing off
				c := startFirewalled(t)
				c.block(test.err, test.match)
				time.Sleep(30 * time.Second)
				unready, clients, tools := fmt.Sprint(c.brokers[3].Unready()), c.servesMetadata(3, "app"), c.servesMetadata(3, "odradek-cli")
				if !strings.HasPrefix(unready, test.unready) || clients != test.clients || tools != test.tools {
					t.Errorf("got %q, serving clients %t and tools %t, want %q, %t and %t", unready, clients, tools, test.unready, test.clients, test.tools)
				}
				if got := c.sum("odradek_node_unhealthy 3 unreachable true"); got != boolValue(test.unready == "demoted") {
					t.Errorf("odradek_node_unhealthy is %v for a node that is %s", got, unready)
				}
				c.block(nil, nil)
				time.Sleep(30 * time.Second)
				if err := c.brokers[3].Unready(); err != nil || !c.servesMetadata(3, "app") {
					t.Errorf("the node does not serve after the repair: %v", err)
				}
			})
		})
	}
}

func TestNodeWhosePeersRefuseConnectionsServesConsumersButMakesThemReconnect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) })
		c := startFirewalled(t)
		c.block(syscall.ECONNREFUSED, func(from int, to string) bool { return from == 3 || strings.HasPrefix(to, "node3:") })
		time.Sleep(30 * time.Second)
		conn, err := wire.Dial(t.Context(), c.network, "node3:9092", "app")
		testutil.Must(t, err)
		defer conn.Close()
		fetch := kmsg.NewPtrFetchRequest()
		fetch.Version = 11
		_, first := conn.Do(t.Context(), fetch)
		time.Sleep(reconnectMax)
		if _, second := conn.Do(t.Context(), fetch); first != nil || second == nil {
			t.Errorf("got the errors %v and %v, want only the later fetch to fail", first, second)
		}
	})
}

// A node at max.connections may accept no ping, while its followers keep their connections.
func TestLeaderThatRejectsOnlyPingsIsNotDemoted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) })
		c := startFirewalled(t)
		client := c.client()
		create(t.Context(), t, client, "t", []int32{3, 1, 2})
		client.Close()
		time.Sleep(5 * time.Second)
		c.rejectsPings.Store(true)
		time.Sleep(2 * time.Minute)
		if verdicts := c.brokers[3].controller.Standing().Verdicts; len(verdicts) > 0 {
			t.Errorf("got the verdicts %+v, want none", verdicts)
		}
	})
}

func TestNodeThatAdvertisesAnotherNodesAddressIsDemoted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) })
		c := startFirewalled(t, nil, nil, []config.Property{{Key: "advertised.listeners", Value: "PLAINTEXT://node2:9092"}})
		client := c.client()
		create(t.Context(), t, client, "t", []int32{3, 1, 2})
		client.Close()
		time.Sleep(time.Minute)
		if demoted := c.brokers[1].controller.Standing().Verdicts.Demoted(); !slices.Equal(demoted, []int32{3}) {
			t.Errorf("nodes %v are demoted, want node 3", demoted)
		}
	})
}

// changeMetadata creates the topic "t" through node 1.
func (c *firewalledCluster) changeMetadata() {
	client := c.client()
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "t", NumPartitions: 1, ReplicationFactor: 3}}
	_, err := req.RequestWith(c.t.Context(), client.Broker(1))
	client.Close()
	testutil.Must(c.t, err)
}

func TestDeadReverseConnectionsAreReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) })
		c := startFirewalled(t, nil, nil, nil, []config.Property{{Key: "process.roles", Value: "broker"}, {Key: "listeners", Value: "PLAINTEXT://node4:9092"}})
		c.block(syscall.EHOSTUNREACH, func(_ int, to string) bool { return strings.HasPrefix(to, "node4:") && to != "node4:9092" })
		time.Sleep(20 * time.Second)
		c.mu.Lock()
		for _, conn := range c.conns {
			conn.forgotten.Store(conn.node == 4)
		}
		c.mu.Unlock()
		c.changeMetadata()
		if time.Sleep(time.Minute); c.brokers[4].controller.Image().Topic("t") == nil {
			t.Error("node 4 receives no metadata after its connections have died")
		}
	})
}

func TestNodeWithStaleMetadataIsDemotedUnlessDisabled(t *testing.T) {
	for _, enabled := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			t.Cleanup(func() { time.Sleep(time.Minute) })
			voter := []config.Property{{Key: "broker.demotion.enable", Value: fmt.Sprint(enabled)}}
			c := startFirewalled(t, voter, voter, voter, []config.Property{{Key: "process.roles", Value: "broker"}})
			c.block(syscall.EHOSTUNREACH, func(_ int, to string) bool { return to == "node4:9093" })
			time.Sleep(10 * time.Second)
			c.changeMetadata()
			time.Sleep(time.Minute)
			if got := c.brokers[1].controller.Standing().Verdicts.Of(4); got.Reason != health.StaleMetadata || got.Demoted != enabled {
				t.Errorf("got the verdict %+v, want stale metadata and Demoted %t", got, enabled)
			}
		})
	}
}

func TestDedicatedControllerThatBrokersDoNotReachStepsDown(t *testing.T) {
	voter := func(id int) []config.Property {
		return []config.Property{{Key: "process.roles", Value: "controller"}, {Key: "listeners", Value: fmt.Sprintf("CONTROLLER://node%d:9093", id)}}
	}
	broker := []config.Property{{Key: "process.roles", Value: "broker"}}
	for name, test := range map[string]struct{ firstBlocked, stoppedStandby int }{
		"all brokers": {4, 0}, "most brokers": {5, 0}, "first standby down": {4, 1}, "second standby down": {4, 2},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				t.Cleanup(func() { time.Sleep(time.Minute) })
				c := startFirewalled(t, voter(1), voter(2), voter(3), broker, broker, broker)
				var leader int
				for id, b := range c.brokers {
					if _, active := b.controller.Reign(); active {
						leader = id
					}
				}
				alive := func() bool { image := c.brokers[leader].controller.Image(); return image.Alive(5) && image.Alive(6) }
				if test.stoppedStandby > 0 {
					c.brokers[(leader+test.stoppedStandby-1)%3+1].Close()
					time.Sleep(20 * time.Second)
				}
				c.block(syscall.EHOSTUNREACH, func(from int, to string) bool {
					return from >= test.firstBlocked && to == fmt.Sprintf("node%d:9093", leader)
				})
				for second := range 60 {
					if time.Sleep(time.Second); !alive() {
						t.Fatalf("a broker is fenced after %d s", second)
					}
				}
				c.block(syscall.EHOSTUNREACH, func(from int, _ string) bool { return from > 3 })
				if time.Sleep(time.Minute); alive() {
					t.Error("brokers that reach no controller are not fenced")
				}
			})
		})
	}
}

// This test needs real time, because waiting for a partition's lock would stop the clock of a bubble.
func TestMetricsDoNotWaitForAHungDisk(t *testing.T) {
	t.Parallel()
	c := startFirewalled(t)
	client := c.client()
	create(t.Context(), t, client, "t", []int32{3})
	produce(t.Context(), t, client, "t", 1, 1)
	hung, release := make(chan struct{}), make(chan struct{})
	defer close(release)
	hang := sync.OnceFunc(func() { close(hung) })
	c.disks[3].SetHook(func(op memenv.Op) error {
		if op.Kind == memenv.OpWrite && strings.HasPrefix(op.Name, "data/t-0/") {
			hang()
			<-release
		}
		return nil
	})
	client.Produce(t.Context(), &kgo.Record{Topic: "t"}, nil)
	<-hung
	if _, ok := measured(c.brokers[3])["odradek_ready"]; !ok {
		t.Error("the metrics lack odradek_ready")
	}
}

func TestControllerYieldsForBrokersWithoutAReachableAddress(t *testing.T) {
	broker := func(id int) []config.Property {
		return []config.Property{{Key: "process.roles", Value: "broker"}, {Key: "listeners", Value: fmt.Sprintf("PLAINTEXT://node%d:9092", id)}}
	}
	runInBubble(t, func(t *testing.T, c *firewalledCluster) {
		leader := c.activeController()
		c.block(syscall.EHOSTUNREACH, func(from int, to string) bool {
			behindFirewall := to >= "node4" && !strings.HasSuffix(to, ":9092")
			return behindFirewall || from > 3 && to == fmt.Sprintf("node%d:9093", leader)
		})
		for second := range 30 {
			time.Sleep(time.Second)
			if image := c.brokers[leader].controller.Image(); !image.Alive(4) || !image.Alive(5) || !image.Alive(6) {
				t.Fatalf("a broker is fenced after %d s", second)
			}
		}
	}, nil, nil, nil, broker(4), broker(5), broker(6))
}

func TestZoneThatIsCutOffFailsOnlyTheWritesThatCannotCommit(t *testing.T) {
	withTwoBrokers(t, func(t *testing.T, c *firewalledCluster) {
		defer c.block(nil, nil)
		create(t.Context(), t, c.client(), "spread", []int32{4, 5, 1})
		create(t.Context(), t, c.client(), "local", []int32{4, 5})
		time.Sleep(5 * time.Second)
		builder := record.NewBuilder()
		builder.Append(record.Record{Timestamp: time.Now().UnixMilli()})
		batch, err := builder.Build()
		testutil.Must(t, err)
		dial := func() *wire.Conn {
			conn, err := wire.Dial(t.Context(), c.network, "node4:9092", "app")
			testutil.Must(t, err)
			t.Cleanup(func() { conn.Close() })
			return conn
		}
		produce := func(conn *wire.Conn, topic string, acks int16, want error) {
			t.Helper()
			resp, err := conn.Do(t.Context(), &kmsg.ProduceRequest{Version: 9, Acks: acks, TimeoutMillis: 15000, Topics: []kmsg.ProduceRequestTopic{{
				Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}},
			}}})
			if err == nil {
				err = kerr.ErrorForCode(resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode)
			}
			if !errors.Is(err, want) {
				t.Errorf("topic %s with acks=%d: got the error %v, want %v", topic, acks, err, want)
			}
		}

		c.block(syscall.EHOSTUNREACH, func(from int, to string) bool { return from > 3 != (to >= "node4") })
		old := dial()
		produce(old, "spread", -1, kerr.NotEnoughReplicasAfterAppend)
		produce(dial(), "spread", -1, kerr.NotEnoughReplicas)
		produce(dial(), "spread", 1, nil) // as in Kafka: this zone may be the last that runs
		for _, acks := range []int16{-1, 1} {
			produce(old, "local", acks, nil)
		}
		produce(old, "spread", -1, io.EOF) // so that the producer refreshes its metadata
	})
}

func TestZoneThatIsCutOffMakesItsClientsReconnect(t *testing.T) {
	withTwoBrokers(t, func(t *testing.T, c *firewalledCluster) {
		defer c.block(nil, nil)
		c.block(syscall.EHOSTUNREACH, func(from int, to string) bool { return from > 3 != (to >= "node4") })
		time.Sleep(30 * time.Second)
		for node, wantClosed := range map[int]bool{1: false, 4: true} {
			conn, err := wire.Dial(t.Context(), c.network, fmt.Sprintf("node%d:9092", node), "app")
			testutil.Must(t, err)
			defer conn.Close()
			fetch := kmsg.NewPtrFetchRequest()
			fetch.Version = 11
			_, first := conn.Do(t.Context(), fetch)
			time.Sleep(reconnectMax + time.Second)
			if _, second := conn.Do(t.Context(), fetch); first != nil || (second != nil) != wantClosed {
				t.Errorf("node %d: got the errors %v and %v, want the later fetch to fail: %t", node, first, second, wantClosed)
			}
		}
	})
}
