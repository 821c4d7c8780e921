// Package operate does what an operator does with the nodes of a running cluster, over Kafka's protocol: it describes the cluster, drains,
// replaces and removes nodes, and evens out replicas and leaders. Package balance makes the plans.
//
// An operation first computes its complete [Plan] with a client that can't write, and changes the
// cluster only after the plan was approved.
//
// Every operation can be interrupted and started again: it always begins from what the cluster says.
package operate

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/balance"
	"odradek/broker/metadata"
)

// Cluster is a cluster as its nodes describe it.
type Cluster struct {
	ID         string      `json:"id"`
	Controller int32       `json:"controller"` // -1 when there is none
	Nodes      []Node      `json:"nodes"`      // by id
	Partitions []Partition `json:"partitions"` // by topic and index
	// Voters are set by Inspect, if a node reports which of them it can reach.
	Voters []Voter `json:"voters,omitempty"`
	// PinnedTopics are the topics that the balancer does not move, by name. LoadPins sets them.
	PinnedTopics []string `json:"pinned_topics,omitempty"`
	// Quorum is the active controller's description of the metadata quorum, or nil.
	Quorum *QuorumState `json:"-"`
	// QuorumAt is when Inspect received Quorum.
	QuorumAt time.Time `json:"-"`
	// QuorumErr and MovesErr are the reasons why Inspect could not get the quorum or the
	// reassignments, other than that there is no active controller.
	QuorumErr, MovesErr error `json:"-"`

	source       kmsg.Requestor // the node with the most recent metadata
	members      *QuorumState   // Quorum, or else the source's own view
	supportsPins bool
}

// QuorumState describes the metadata quorum.
type QuorumState = kmsg.DescribeQuorumResponseTopicPartition

// Node is a broker, or another node to which replicas are assigned.
type Node struct {
	ID       int32  `json:"id"`
	Rack     string `json:"rack"`
	Up       bool   `json:"up"`
	Cordoned bool   `json:"cordoned"` // it takes no new replicas
	// Address is where clients reach it, as host:port.
	Address string `json:"address,omitempty"`
	// Unreachable nodes are registered as running, but did not respond to Inspect. They are not Up.
	Unreachable bool `json:"unreachable,omitempty"`
	// NoBroker nodes have replicas but are not registered as brokers. They are only controllers if
	// they have a part in the Quorum, and unregistered otherwise.
	NoBroker bool `json:"no_broker,omitempty"`
	// Pinned nodes are left alone by the balancer. LoadPins sets it.
	Pinned bool `json:"pinned,omitempty"`
	// Quorum is the node's part in the metadata quorum: leader, voter, observer, or empty when unknown.
	Quorum   string `json:"quorum"`
	Leaders  int    `json:"leaders"`
	Replicas int    `json:"replicas"`
	// Total and Used are of its disks, in bytes; a Total of 0 is unknown.
	Total int64 `json:"disk_bytes"`
	Used  int64 `json:"disk_used_bytes"`
}

// Partition is a partition's state.
type Partition struct {
	Topic  string `json:"topic"`
	Index  int32  `json:"partition"`
	Leader int32  `json:"leader"` // -1 when there is none
	// Replicas are those that the partition has, or will have when its move is complete.
	Replicas []int32 `json:"replicas"`
	ISR      []int32 `json:"isr"`
	Adding   []int32 `json:"adding,omitempty"`
	Removing []int32 `json:"removing,omitempty"`
	Bytes    int64   `json:"bytes"` // of one replica
}

// Moving reports whether replicas are being added or removed.
func (p *Partition) Moving() bool { return len(p.Adding)+len(p.Removing) > 0 }

// Name is the partition's name, TOPIC-INDEX.
func (p *Partition) Name() string { return fmt.Sprintf("%s-%d", p.Topic, p.Index) }

// nodeTimeout bounds a question to a single node.
const nodeTimeout = 5 * time.Second

// Survey asks a cluster for its nodes and partitions. What a node that doesn't answer would have said is left out.
func Survey(ctx context.Context, client *kgo.Client) (*Cluster, error) {
	c := &Cluster{}
	if err := c.askNodes(ctx, client); err != nil {
		return nil, err
	}
	if err := c.askPartitions(ctx, client); err != nil {
		return nil, err
	}
	if err := c.LoadDisks(ctx, client); err != nil {
		return nil, err
	}
	c.Quorum, _ = DescribeQuorum(ctx, client) // Without it, only the nodes' parts are unknown.
	c.members = c.Quorum
	c.summarize()
	return c, nil
}

// LoadDisks adds the disk use of the nodes that respond, and the sizes of partitions.
func (c *Cluster) LoadDisks(ctx context.Context, client *kgo.Client) error {
	for i := range c.Nodes {
		n := &c.Nodes[i]
		if !n.Up {
			continue
		}
		disks, err := askDisks(ctx, client, n.ID)
		if err != nil {
			if ctx.Err() != nil {
				return err
			}
			continue
		}
		n.Total, n.Used, n.Cordoned = disks.Total, disks.Used, disks.Cordoned
		for j := range c.Partitions {
			p := &c.Partitions[j]
			p.Bytes = max(p.Bytes, disks.Replica(p.Topic, p.Index))
		}
	}
	return nil
}

// summarize adds the nodes that have replicas without being brokers, and sets each node's numbers
// of replicas and leaders and its part in the quorum.
func (c *Cluster) summarize() {
	assigned, inSync := map[int32]bool{}, map[int32]bool{}
	for _, p := range c.Partitions {
		for _, id := range slices.Concat(p.Replicas, p.Removing) {
			assigned[id] = true
			inSync[id] = inSync[id] || slices.Contains(p.ISR, id)
		}
	}
	// An unlisted node that is in sync is a broker without the listener that this client uses.
	maps.DeleteFunc(assigned, func(id int32, _ bool) bool { return inSync[id] || c.Node(id) != nil })
	for id := range assigned {
		c.Nodes = append(c.Nodes, Node{ID: id, NoBroker: true})
	}
	c.sortNodes()
	for _, p := range c.Partitions {
		for _, id := range p.Replicas {
			if n := c.Node(id); n != nil {
				n.Replicas++
			}
		}
		if n := c.Node(p.Leader); n != nil {
			n.Leaders++
		}
	}
	if c.members == nil {
		return
	}
	for i := range c.Nodes {
		switch n := &c.Nodes[i]; {
		case c.Quorum != nil && n.ID == c.Quorum.LeaderID:
			n.Quorum = "leader"
		case memberOf(c.members.CurrentVoters, n.ID) != nil:
			n.Quorum = "voter"
		case memberOf(c.members.Observers, n.ID) != nil:
			n.Quorum = "observer"
		}
	}
}

// Source returns the node that described the cluster, which has the most recent metadata.
func (c *Cluster) Source() kmsg.Requestor { return c.source }

// Node returns a node by its id, or nil.
func (c *Cluster) Node(id int32) *Node {
	at, found := slices.BinarySearchFunc(c.Nodes, id, func(n Node, id int32) int { return cmp.Compare(n.ID, id) })
	if !found {
		return nil
	}
	return &c.Nodes[at]
}

// singleNode sends requests to one node. It repeats a failed request once, because the connection
// may be left from before the node's last restart.
type singleNode struct{ broker *kgo.Broker }

func nodeOf(client *kgo.Client, id int32) singleNode { return singleNode{client.Broker(int(id))} }

// Request implements kmsg.Requestor.
func (n singleNode) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	resp, err := n.broker.Request(ctx, req)
	if err != nil && ctx.Err() == nil {
		return n.broker.Request(ctx, req)
	}
	return resp, err
}

func describeCluster(ctx context.Context, node kmsg.Requestor) (*kmsg.DescribeClusterResponse, error) {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeFencedBrokers = true
	resp, err := req.RequestWith(ctx, node)
	if err != nil {
		return nil, err
	}
	return resp, kerr.ErrorForCode(resp.ErrorCode)
}

func (c *Cluster) askNodes(ctx context.Context, client *kgo.Client) error {
	resp, err := describeCluster(ctx, client)
	if err != nil {
		return err
	}
	c.setNodes(resp)
	if c.source = client; c.Controller >= 0 {
		c.source = nodeOf(client, c.Controller)
	}
	return nil
}

func (c *Cluster) setNodes(resp *kmsg.DescribeClusterResponse) {
	c.ID, c.Controller = resp.ClusterID, resp.ControllerID
	for _, b := range resp.Brokers {
		n := Node{ID: b.NodeID, Up: !b.IsFenced, Address: net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))}
		if b.Rack != nil {
			n.Rack = *b.Rack
		}
		c.Nodes = append(c.Nodes, n)
	}
	c.sortNodes()
}

func (c *Cluster) sortNodes() {
	slices.SortFunc(c.Nodes, func(a, b Node) int { return cmp.Compare(a.ID, b.ID) })
}

// askPartitions asks before and after for the partitions that are being moved: the metadata lists both their old and their new replicas.
func (c *Cluster) askPartitions(ctx context.Context, client *kgo.Client) error {
	moving, err := reassignments(ctx, client)
	if err != nil {
		return err
	}
	resp, err := c.askMetadata(ctx, client)
	if err != nil {
		return err
	}
	since, err := reassignments(ctx, client)
	if err != nil {
		return err
	}
	maps.Copy(moving, since)
	c.setPartitions(resp, moving)
	return nil
}

func (c *Cluster) setPartitions(resp *kmsg.MetadataResponse, moving moveSet) {
	for _, topic := range resp.Topics {
		if topic.ErrorCode != 0 || topic.Topic == nil {
			continue // it is being deleted
		}
		for _, each := range topic.Partitions {
			p := Partition{Topic: *topic.Topic, Index: each.Partition, Leader: each.Leader, Replicas: each.Replicas, ISR: each.ISR}
			if move, is := moving[key{p.Topic, p.Index}]; is {
				p.Replicas, p.Adding, p.Removing = without(move.Replicas, move.RemovingReplicas), move.AddingReplicas, move.RemovingReplicas
			}
			c.Partitions = append(c.Partitions, p)
		}
	}
	slices.SortFunc(c.Partitions, func(a, b Partition) int { return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Index, b.Index)) })
}

// askMetadata asks the controller, because other nodes may not have heard of the last changes.
func (c *Cluster) askMetadata(ctx context.Context, client *kgo.Client) (*kmsg.MetadataResponse, error) {
	req := kmsg.NewPtrMetadataRequest()
	if resp, err := req.RequestWith(ctx, c.source); err == nil {
		return resp, nil
	}
	c.source = client
	return req.RequestWith(ctx, client)
}

// key identifies a partition.
type key struct {
	topic string
	index int32
}

// moveSet holds the partitions that are being moved.
type moveSet map[key]kmsg.ListPartitionReassignmentsResponseTopicPartition

// reassignments asks for the partitions that are being moved.
func reassignments(ctx context.Context, client kmsg.Requestor) (moveSet, error) {
	req := kmsg.NewPtrListPartitionReassignmentsRequest()
	req.TimeoutMillis = int32(nodeTimeout.Milliseconds()) // Until it ends, it blocks its connection.
	resp, err := req.RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return nil, err
	}
	moving := moveSet{}
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			moving[key{topic.Topic, p.Partition}] = p
		}
	}
	return moving, nil
}

func askDisks(ctx context.Context, client *kgo.Client, node int32) (balance.Disks, error) {
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	resp, err := client.Broker(int(node)).RetriableRequest(ctx, kmsg.NewPtrDescribeLogDirsRequest())
	if err != nil {
		return balance.Disks{}, err
	}
	return balance.ReadDisks(resp.(*kmsg.DescribeLogDirsResponse))
}

// DescribeQuorum asks for the metadata quorum: its leader, voters and observers.
func DescribeQuorum(ctx context.Context, client *kgo.Client) (*QuorumState, error) {
	resp, err := requestQuorum(ctx, client, false)
	if err != nil {
		return nil, err
	}
	return &resp.Topics[0].Partitions[0], nil
}

// requestQuorum returns a response with exactly one partition. With probe, the node also reports
// which voters it can reach (metadata.ProbeQuorumTag).
func requestQuorum(ctx context.Context, client kmsg.Requestor, probe bool) (*kmsg.DescribeQuorumResponse, error) {
	req := kmsg.NewPtrDescribeQuorumRequest()
	if probe {
		req.UnknownTags.Set(metadata.ProbeQuorumTag, nil)
	}
	topic := kmsg.NewDescribeQuorumRequestTopic()
	topic.Topic, topic.Partitions = "__cluster_metadata", []kmsg.DescribeQuorumRequestTopicPartition{kmsg.NewDescribeQuorumRequestTopicPartition()}
	req.Topics = append(req.Topics, topic)
	resp, err := req.RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return nil, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return nil, fmt.Errorf("the broker's answer does not describe the quorum")
	}
	return resp, kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}

type quorumMember = kmsg.DescribeQuorumResponseTopicPartitionReplicaState

func memberOf(members []quorumMember, id int32) *quorumMember {
	if at := slices.IndexFunc(members, func(m quorumMember) bool { return m.ReplicaID == id }); at >= 0 {
		return &members[at]
	}
	return nil
}

// planned describes the cluster for package balance. The given nodes leave it.
func (c *Cluster) planned(leaving ...int32) (nodes []balance.Node, partitions []balance.Partition) {
	for _, n := range c.Nodes {
		if n.NoBroker && !slices.Contains(leaving, n.ID) {
			continue // Balance moves the replicas of unknown nodes away.
		}
		nodes = append(nodes, balance.Node{
			ID: n.ID, Rack: n.Rack, Total: n.Total, Used: n.Used, Closed: !n.Up || n.Cordoned, Leaving: slices.Contains(leaving, n.ID),
			LastResort: n.Pinned,
		})
	}
	for _, p := range c.Partitions {
		partitions = append(partitions, balance.Partition{Topic: p.Topic, Index: p.Index, Replicas: p.Replicas, Bytes: p.Bytes})
	}
	return nodes, partitions
}

// without returns list less some items, in a new slice.
func without[T comparable](list, items []T) []T {
	return slices.DeleteFunc(slices.Clone(list), func(item T) bool { return slices.Contains(items, item) })
}
