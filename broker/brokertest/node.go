package brokertest

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"odradek/broker"
	"odradek/broker/base/broadcast"
	"odradek/broker/config"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/metadata"
	"odradek/broker/server"
)

// dataDir is the data directory on a node's disk.
const dataDir = "data"

// Node is one broker and its machine. The disk and the address persist across restarts.
type Node struct {
	ID      int
	cluster *Cluster
	network *network
	// metadata is signalled when the process gets new metadata or stops.
	metadata broadcast.Signal

	// lifecycle serializes starting and stopping the process. It is a channel, because waiting for a
	// sync.Mutex stops the clock of a synctest bubble.
	lifecycle chan struct{}

	mu           sync.Mutex
	broker       *broker.Broker // nil if the process is not running
	killed       bool           // the process is being killed, so its errors are ignored
	disk         *memenv.Disk   // used by the running process, or by the next one
	hook         memenv.Hook
	diskFailed   bool   // FailDisk was used
	address      string // "host:port"; without a lease, the port is 0 until the first start
	failure      error  // why the process stopped on its own
	pendingKills sync.WaitGroup
}

func newNode(c *Cluster, id int) *Node {
	n := &Node{ID: id, cluster: c, disk: memenv.NewDisk(), address: "127.0.0.1:0", lifecycle: make(chan struct{}, 1)}
	if c.options.inMemory {
		n.address = fmt.Sprintf("%s:9092", hostName(id))
	} else if leased, err := c.ports.Address(); err == nil {
		n.address = leased // unlike an ephemeral port, it can't be taken while the node is down
	}
	n.network = newNetwork(c.shared)
	return n
}

// Address returns the node's address for clients, "host:port".
func (n *Node) Address() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.address
}

// running returns the running broker, or nil.
func (n *Node) running() *broker.Broker {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.broker
}

func (n *Node) lockLifecycle() (unlock func()) {
	n.lifecycle <- struct{}{}
	return func() { <-n.lifecycle }
}

// Start restarts the process after Kill, PowerLoss or Shutdown, at the same address and with the
// data that its disk kept. It returns once the process is listening; use AwaitReady to wait until
// it can lead. It does nothing if the node is running.
func (n *Node) Start() error {
	defer n.lockLifecycle()()
	if n.running() != nil {
		return nil
	}
	static, _, err := config.Load(n.properties())
	if err != nil {
		return err
	}
	n.network.revive()
	n.mu.Lock()
	n.failure, n.killed = nil, false
	n.disk.SetHook(n.hook)
	disk := n.disk
	n.mu.Unlock()
	b, err := broker.Start(broker.Options{
		Env: env.Env{Net: n.network, Disk: disk}, Static: static,
		Logger:       n.cluster.options.logger.With("node", n.ID),
		Store:        n.cluster.options.store,
		OnFailure:    n.onFailure,
		PanicIsFatal: true,
		Intercept: func(next server.Handler) server.Handler {
			return &interceptor{next: next, node: n}
		},
	})
	if err != nil {
		return fmt.Errorf("node %d: %w", n.ID, err)
	}
	b.Controller().Subscribe(func(*metadata.Image, *metadata.Delta) { n.metadata.Send() })
	n.mu.Lock()
	defer n.mu.Unlock()
	n.broker, n.address = b, b.Addresses()[0]
	if n.cluster.options.inMemory {
		n.address = fmt.Sprintf("%s:9092", hostName(n.ID))
	}
	return nil
}

// properties returns the node's configuration: its identity, then this package's defaults, then the
// test's settings.
func (n *Node) properties() []config.Property {
	var voters []string
	for id := 1; id <= n.cluster.options.nodes; id++ {
		voters = append(voters, fmt.Sprintf("%d@%s:9093", id, hostName(id)))
	}
	if len(voters) == 1 {
		// Leave the voters unset, because a single explicit voter would wait for the brokers of an
		// earlier cluster.
		voters = nil
	}
	replicas := strconv.Itoa(min(n.cluster.options.nodes, replicationMax))
	own := []config.Property{
		{Key: "node.id", Value: strconv.Itoa(n.ID)},
		{Key: "log.dirs", Value: dataDir},
		{Key: "listeners", Value: fmt.Sprintf("PLAINTEXT://%s,CONTROLLER://%s:9093", n.Address(), hostName(n.ID))},
		{Key: "controller.quorum.voters", Value: strings.Join(voters, ",")},
		{Key: "default.replication.factor", Value: replicas},
	}
	if n.cluster.options.nodes >= replicationMax {
		// Tests stop nodes at will, and expect Kafka's default.
		own = append(own, config.Property{Key: "min.insync.replicas", Value: "1"})
	}
	return append(own, n.cluster.options.properties...)
}

// AwaitReady waits until the node has joined the cluster and can lead partitions. It returns an
// error if ctx is done first.
func (n *Node) AwaitReady(ctx context.Context) error {
	b := n.running()
	if b == nil {
		return fmt.Errorf("node %d is not running: %w", n.ID, n.Err())
	}
	select {
	case <-b.Ready():
		return nil
	case <-ctx.Done():
		return fmt.Errorf("node %d is not ready: %w", n.ID, ctx.Err())
	}
}

// Kill stops the process like kill -9: its connections close, and its disk keeps everything that
// was written.
func (n *Node) Kill() { n.crash((*memenv.Disk).AfterKill) }

// PowerLoss stops the process and discards all data that it had not synced.
func (n *Node) PowerLoss() {
	n.crash(func(d *memenv.Disk) *memenv.Disk { return d.AfterPowerLoss(memenv.Loss{}) })
}

// crash stops the process immediately. remains takes a snapshot of the disk, which the next process
// will use. The old broker is then closed normally to stop its goroutines. That has no visible
// effect, because its connections are closed and its disk is discarded.
func (n *Node) crash(remains func(*memenv.Disk) *memenv.Disk) {
	defer n.lockLifecycle()()
	n.mu.Lock()
	b := n.broker
	n.broker, n.killed = nil, true
	if b != nil {
		n.network.kill()
		n.disk.SetHook(nil)
		n.disk = remains(n.disk)
	}
	n.mu.Unlock()
	if b != nil {
		n.metadata.Send()
		b.Close()
	}
}

// shutdownMax limits how long a node tries to transfer its leaderships.
const shutdownMax = 10 * time.Second

// Shutdown stops the node gracefully: it transfers its leaderships, if another node can take them,
// and closes its logs.
func (n *Node) Shutdown() error {
	defer n.lockLifecycle()()
	b := n.running()
	if b == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), shutdownMax)
	defer cancel()
	err := b.Shutdown(ctx)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.broker = nil
	n.disk.SetHook(nil)
	n.disk = n.disk.NewProcess()
	return err
}

// onFailure is called by one of the broker's goroutines after a fatal error. A real process would
// exit, so this one is killed.
func (n *Node) onFailure(err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.killed || n.failure != nil {
		return
	}
	n.failure = err
	n.pendingKills.Go(n.Kill)
}

// Err returns the error that made the process stop on its own, such as a disk failure, or nil.
func (n *Node) Err() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.failure
}

// close stops the node permanently.
func (n *Node) close() error {
	n.network.heal()
	n.Kill()
	n.pendingKills.Wait()
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.failure != nil && !n.diskFailed {
		return fmt.Errorf("node %d stopped unexpectedly: %w", n.ID, n.failure)
	}
	return nil
}
