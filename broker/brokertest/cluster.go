package brokertest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/ports"
	"odradek/broker/metadata"
	"odradek/broker/protocol/admintest"
)

const (
	// readyMax limits how long New waits for the nodes to be ready, and CreateTopic for the topic.
	readyMax = 5 * time.Minute // generous, for heavily loaded machines
	// replicationMax is the replication factor of topics, if there are enough nodes.
	replicationMax = 3
)

// Cluster is a cluster of brokers in this process. Its methods, and those of its nodes, are safe
// for concurrent use.
type Cluster struct {
	options options
	shared  *sharedNet
	nodes   []*Node
	faults  faults
	ports   ports.Lease
}

// Start starts a cluster that is closed when the test finishes. It returns once every node can lead
// partitions and the topics exist. Any error fails the test immediately.
func Start(tb testing.TB, opts ...Option) *Cluster {
	tb.Helper()
	c, err := New(opts...)
	if err != nil {
		tb.Fatalf("brokertest: %v", err)
	}
	tb.Cleanup(func() {
		if err := c.Close(); err != nil {
			tb.Errorf("brokertest: %v", err)
		}
	})
	return c
}

// New starts a cluster without a testing.TB, for examples, TestMain and programs. The caller has to
// Close it.
func New(opts ...Option) (*Cluster, error) {
	c := &Cluster{options: newOptions(opts)}
	if c.options.nodes < 1 {
		return nil, fmt.Errorf("a cluster needs at least 1 node, got %d", c.options.nodes)
	}
	c.shared = newSharedNet(c.options.inMemory)
	for id := 1; id <= c.options.nodes; id++ {
		c.nodes = append(c.nodes, newNode(c, id))
	}
	ctx, cancel := context.WithTimeout(context.Background(), readyMax)
	defer cancel()
	if err := c.start(ctx); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

func (c *Cluster) start(ctx context.Context) error {
	// Start the lowest ID last: it bootstraps the cluster, and needs the others to be listening.
	for _, n := range slices.Backward(c.nodes) {
		if err := n.Start(); err != nil {
			return err
		}
	}
	for _, n := range c.nodes {
		if err := n.AwaitReady(ctx); err != nil {
			return err
		}
	}
	for _, t := range c.options.topics {
		if err := c.CreateTopic(t.name, t.partitions, t.configs...); err != nil {
			return err
		}
	}
	return nil
}

// Close stops all nodes and discards their data. It returns an error if a node had stopped because
// of a failure that FailDisk did not cause.
func (c *Cluster) Close() error {
	// Disconnect all nodes before stopping any. Otherwise the remaining nodes would keep electing
	// leaders and fencing their peers.
	for _, n := range c.nodes {
		n.network.kill()
	}
	errs := make([]error, len(c.nodes))
	var stopping sync.WaitGroup
	for i, n := range c.nodes {
		stopping.Go(func() { errs[i] = n.close() })
	}
	stopping.Wait()
	c.ports.Release()
	return errors.Join(errs...)
}

// Bootstrap returns the address of each node, "host:port". Addresses don't change when nodes are
// restarted.
func (c *Cluster) Bootstrap() []string {
	var all []string
	for _, n := range c.nodes {
		all = append(all, n.Address())
	}
	return all
}

// Dial connects to a node by its address. Clients of an InMemory cluster have to use it:
// kgo.Dialer(c.Dial) in franz-go. It works with any cluster.
func (c *Cluster) Dial(ctx context.Context, _, address string) (net.Conn, error) {
	return c.shared.Dial(ctx, address)
}

// Node returns the node with the given ID. IDs start at 1. It panics if there is no such node.
func (c *Cluster) Node(id int) *Node {
	if id < 1 || id > len(c.nodes) {
		panic(fmt.Sprintf("brokertest: no node %d in a cluster of %d", id, len(c.nodes)))
	}
	return c.nodes[id-1]
}

// Leader returns the node that leads a partition, according to the latest metadata of the running
// nodes, or nil if there is none.
func (c *Cluster) Leader(topic string, partition int) *Node {
	img := c.image()
	if t := img.Topic(topic); t != nil && partition >= 0 && partition < len(t.Partitions) {
		if leader := t.Partitions[partition].Leader; leader >= 0 {
			return c.Node(int(leader))
		}
	}
	return nil
}

// Controller returns the node that is the active controller, or nil if none is known.
func (c *Cluster) Controller() *Node {
	for _, n := range c.nodes {
		if b := n.running(); b != nil {
			if id, ok := b.Controller().Leader(); ok {
				return c.Node(int(id))
			}
		}
	}
	return nil
}

// image returns the newest metadata image of any running node.
func (c *Cluster) image() *metadata.Image {
	newest := metadata.NewImage()
	for _, n := range c.nodes {
		if b := n.running(); b != nil {
			if img := b.Controller().Image(); img.Version >= newest.Version {
				newest = img
			}
		}
	}
	return newest
}

// CreateTopic creates a topic, replicated as described at [Topic], and returns once every running
// node has it in its metadata. It fails with TOPIC_ALREADY_EXISTS if the topic existed before the
// call, but not if the active controller changes during the call.
func (c *Cluster) CreateTopic(name string, partitions int, configs ...string) error {
	for _, each := range configs {
		if !strings.Contains(each, "=") {
			return fmt.Errorf("topic %s: configuration %q is not key=value", name, each)
		}
	}
	topic := admintest.Topic(name, int32(partitions), int16(min(len(c.nodes), replicationMax)), configs...)
	ctx, cancel := context.WithTimeout(context.Background(), readyMax)
	defer cancel()
	if err := c.sendCreateTopic(ctx, topic); err != nil {
		return fmt.Errorf("topic %s: %w", name, err)
	}
	return nil
}

func (c *Cluster) sendCreateTopic(ctx context.Context, topic kmsg.CreateTopicsRequestTopic) error {
	for _, n := range c.nodes {
		b := n.running()
		if b == nil {
			continue
		}
		if err := admintest.CreateTopicOnController(ctx, b.Controller(), topic); err != nil {
			return err
		}
		return c.awaitTopic(ctx, topic.Topic)
	}
	return errors.New("no node is running")
}

// awaitTopic waits until every running node has the topic in its metadata.
func (c *Cluster) awaitTopic(ctx context.Context, name string) error {
	for _, n := range c.nodes {
		for {
			b, changed := n.running(), n.metadata.Next()
			if b == nil || b.Controller().Image().Topic(name) != nil {
				break
			}
			select {
			case <-changed:
			case <-ctx.Done():
				return fmt.Errorf("waiting for the topic to reach node %d: %w", n.ID, ctx.Err())
			}
		}
	}
	return nil
}
