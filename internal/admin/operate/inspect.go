package operate

import (
	"context"
	"errors"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/pause"
	"odradek/broker/metadata"
	"odradek/broker/protocol/health"
	"odradek/internal/admin/readonly"
)

// Voter is a voter of the metadata quorum.
type Voter struct {
	ID      int32  `json:"id"`      // -1 if it has not registered
	Address string `json:"address"` // address of its controller listener
	// Reachable is set if the voter responded to a probe from the node that described the cluster.
	Reachable bool `json:"reachable"`
}

// QuorumLost reports whether there is no active controller, and too few voters to elect one.
func (c *Cluster) QuorumLost() bool {
	reachable := 0
	for _, v := range c.Voters {
		if v.Reachable {
			reachable++
		}
	}
	return c.Controller < 0 && len(c.Voters) > 0 && reachable <= len(c.Voters)/2
}

// UnreachableOf returns the unreachable nodes among ids.
func (c *Cluster) UnreachableOf(ids []int32) (unreachable []int32) {
	for _, id := range ids {
		if n := c.Node(id); n != nil && n.Unreachable {
			unreachable = append(unreachable, id)
		}
	}
	return unreachable
}

const (
	// probeTimeout is how long a node may take to respond before it counts as unreachable.
	probeTimeout = 3 * time.Second
	// electionPause is the interval between probes while the cluster elects a controller.
	electionPause = 200 * time.Millisecond
)

// Inspect describes the nodes, quorum and partitions of a cluster that may be broken. Unlike
// Survey, it needs only one responsive node, and it probes all nodes. It waits up to
// electionTimeout for a controller election, unless too few voters are reachable to hold one.
func Inspect(ctx context.Context, client *kgo.Client, electionTimeout time.Duration) (*Cluster, error) {
	for start := time.Now(); ; {
		c, err := probeNodes(ctx, client)
		if err != nil {
			return nil, err
		}
		c.probeQuorum(ctx, client)
		if c.Controller >= 0 || c.QuorumLost() || time.Since(start) >= electionTimeout {
			return c, c.inspectPartitions(ctx)
		}
		if !pause.For(ctx, electionPause) {
			return nil, context.Cause(ctx)
		}
	}
}

// ProbeBrokers returns the brokers that don't respond, although the metadata lists them as running.
// Without an active controller, a dead broker stays in the metadata indefinitely.
func ProbeBrokers(ctx context.Context, client *kgo.Client) (unreachable []int32, err error) {
	c, err := probeNodes(ctx, client)
	if err != nil {
		return nil, err
	}
	for _, n := range c.Nodes {
		if n.Unreachable {
			unreachable = append(unreachable, n.ID)
		}
	}
	return unreachable, nil
}

// view is the cluster as one node describes it.
type view struct {
	*kmsg.DescribeClusterResponse
	node kmsg.Requestor
	err  error
}

func viewOf(ctx context.Context, node kmsg.Requestor) view {
	resp, err := describeCluster(ctx, node)
	return view{resp, node, err}
}

// firstView queries all known brokers concurrently and returns the first successful response, so
// that a hung broker causes no delay.
func firstView(ctx context.Context, client *kgo.Client) (first view) {
	ctx, cancel := context.WithTimeout(ctx, attemptMax)
	brokers := append(client.SeedBrokers(), client.DiscoveredBrokers()...)
	views := make(chan view, len(brokers))
	var requests sync.WaitGroup
	for _, broker := range brokers {
		requests.Go(func() { views <- viewOf(ctx, singleNode{broker}) })
	}
	// The slower requests are left to finish, because cancelling one would close its connection.
	go func() { requests.Wait(); cancel() }()
	for range brokers {
		if first = <-views; first.err == nil {
			break
		}
	}
	return first
}

// probeNodes queries every unfenced broker, and marks those that don't respond as unreachable. A
// node that is cut off from the cluster has stale metadata, so the list of nodes is taken from the
// active controller if possible, or else from a broker that knows of an active controller.
func probeNodes(ctx context.Context, client *kgo.Client) (*Cluster, error) {
	best := firstView(ctx, client)
	if best.err != nil {
		return nil, best.err
	}
	brokers := slices.DeleteFunc(slices.Clone(best.Brokers), func(b kmsg.DescribeClusterResponseBroker) bool { return b.IsFenced })
	views := make([]view, len(brokers))
	probeCtx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	var probes sync.WaitGroup
	for i, b := range brokers {
		probes.Go(func() { views[i] = viewOf(probeCtx, nodeOf(client, b.NodeID)) })
	}
	probes.Wait()
	prober := int32(-1)
	for i, v := range views {
		if v.err == nil && (v.ControllerID == brokers[i].NodeID || v.ControllerID >= 0 && (best.ControllerID < 0 || prober < 0 && v.ControllerID == best.ControllerID)) {
			best, prober = v, brokers[i].NodeID
		}
	}
	c := &Cluster{source: best.node, Prober: prober}
	c.setNodes(best.DescribeClusterResponse)
	for i, v := range views {
		if n := c.Node(brokers[i].NodeID); n != nil && n.Up && v.err != nil {
			n.Up, n.Unreachable = false, true
			client.ForceMetadataRefresh() // A long-lived client may have an outdated address.
		}
	}
	return c, ctx.Err()
}

// probeQuorum adds the quorum's voters to c. It sets c.Controller to -1 if no active controller
// responds.
func (c *Cluster) probeQuorum(ctx context.Context, client *kgo.Client) {
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	node := c.source
	if c.Controller < 0 {
		// Without an active controller, a Kafka broker waits for one before it
		// responds, which blocks the connection. Use a separate client for this request.
		if separate, err := readonly.Clone(client); err == nil {
			defer separate.Close()
			node = firstView(ctx, separate).node
		}
	}
	c.ProbedAt = time.Now()
	resp, err := requestQuorum(ctx, node, true)
	switch {
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, kerr.RequestTimedOut):
		c.Controller = -1
		return
	case err != nil:
		c.QuorumErr = err
		return
	}
	c.members = &resp.Topics[0].Partitions[0]
	if c.Controller = c.members.LeaderID; c.Controller >= 0 {
		c.Quorum, c.QuorumAt = c.members, time.Now()
	}
	for _, v := range health.Attached[health.Verdicts](&c.members.UnknownTags) {
		if n := c.Node(v.Node); n != nil {
			n.Unhealthy = v.Reason
		}
	}
	resp.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag != metadata.ProbeQuorumTag {
			return
		}
		reachable := map[string]bool{}
		for directory := range slices.Chunk(value, len(metadata.UUID{})) {
			reachable[string(directory)] = true
		}
		for _, m := range c.members.CurrentVoters {
			c.Voters = append(c.Voters, Voter{ID: m.ReplicaID, Address: addressOf(resp, m.ReplicaID), Reachable: reachable[string(m.ReplicaDirectoryID[:])]})
		}
	})
}

func addressOf(resp *kmsg.DescribeQuorumResponse, voter int32) string {
	for _, n := range resp.Nodes {
		if n.NodeID == voter && len(n.Listeners) > 0 {
			return net.JoinHostPort(n.Listeners[0].Host, strconv.Itoa(int(n.Listeners[0].Port)))
		}
	}
	return ""
}

// inspectPartitions adds the partitions, with their reassignments if a controller can list them.
func (c *Cluster) inspectPartitions(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, attemptMax)
	defer cancel()
	var moving moveSet
	if c.Controller >= 0 {
		moving, c.MovesErr = reassignments(ctx, c.source)
	}
	resp, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, c.source)
	if err != nil {
		return err
	}
	c.setPartitions(resp, moving)
	c.summarize()
	return nil
}
