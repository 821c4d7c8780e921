// Package operate administers the nodes of a running cluster over Kafka's protocol: it describes
// the cluster, drains, replaces and removes nodes, and balances replicas and leaders. Package
// balance computes the moves.
//
// An operation first computes its complete [Plan] with a read-only client, and changes the cluster
// only after the plan is approved.
//
// Every operation can be interrupted and run again, because it always starts from the cluster's
// current state.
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
	"odradek/broker/protocol/health"
	"odradek/broker/protocol/permission"
)

// Cluster is a cluster as its nodes describe it.
type Cluster struct {
	ID         string      `json:"id"`
	Controller int32       `json:"controller"` // -1 when there is none
	Nodes      []Node      `json:"nodes"`      // sorted by ID
	Partitions []Partition `json:"partitions"` // sorted by topic and index
	// Voters lists the voters of the metadata quorum. Only Inspect sets it, and only if the queried
	// node reports which voters it can reach.
	Voters []Voter `json:"voters,omitempty"`
	// PinnedTopics are the topics that the balancer does not move, by name. LoadMarks sets them.
	PinnedTopics []string `json:"pinned_topics,omitempty"`
	// Quorum is the active controller's description of the metadata quorum, or nil.
	Quorum *QuorumState `json:"-"`
	// ProbedAt is when Inspect requested the probes of the voters, and QuorumAt when it received Quorum.
	ProbedAt, QuorumAt time.Time `json:"-"`
	// Prober is the node that has probed the voters, if Inspect has found an active controller. It is -1 if unknown.
	Prober int32 `json:"-"`
	// QuorumErr and MovesErr are the errors of Inspect's queries for the quorum and for the
	// reassignments. The absence of an active controller is not reported here.
	QuorumErr, MovesErr error `json:"-"`

	source kmsg.Requestor // the node with the most recent metadata
	// members is Quorum or, without an active controller, the quorum as the queried node knows it.
	members      *QuorumState
	supportsPins bool
}

// QuorumState describes the metadata quorum.
type QuorumState = kmsg.DescribeQuorumResponseTopicPartition

// Node is a broker, or another node to which replicas are assigned.
type Node struct {
	ID       int32  `json:"id"`
	Rack     string `json:"rack"`
	Up       bool   `json:"up"`
	Cordoned bool   `json:"cordoned"` // it accepts no new replicas
	// Address is where clients reach it, as host:port.
	Address string `json:"address,omitempty"`
	// Unreachable is set if the node is registered as running but did not respond to Inspect. Up is
	// then false.
	Unreachable bool `json:"unreachable,omitempty"`
	// Unhealthy is why the node makes no progress although it runs. Only Inspect sets it.
	Unhealthy health.Reason `json:"unhealthy,omitempty"`
	// NoBroker is set if the node is assigned replicas but is not registered as a broker. It is a
	// controller-only node if Quorum is set, and unregistered otherwise.
	NoBroker bool `json:"no_broker,omitempty"`
	// Pinned is set if the node is excluded from automatic balancing. LoadMarks sets it.
	Pinned bool `json:"pinned,omitempty"`
	// Maintenance is set if the node leads only where no other node can. LoadMarks sets it.
	Maintenance bool `json:"maintenance,omitempty"`
	// Quorum is the node's role in the metadata quorum: leader, voter, observer, or empty if
	// unknown.
	Quorum   string `json:"quorum"`
	Leaders  int    `json:"leaders"`
	Replicas int    `json:"replicas"`
	// Total and Used are the capacity and usage of its disks in bytes. Total is 0 if unknown.
	Total int64 `json:"disk_bytes"`
	Used  int64 `json:"disk_used_bytes"`
}

// Partition is a partition's state.
type Partition struct {
	Topic  string `json:"topic"`
	Index  int32  `json:"partition"`
	Leader int32  `json:"leader"` // -1 when there is none
	// Replicas lists the partition's replicas. During a reassignment, it lists the target replicas.
	Replicas []int32 `json:"replicas"`
	ISR      []int32 `json:"isr"`
	Adding   []int32 `json:"adding,omitempty"`
	Removing []int32 `json:"removing,omitempty"`
	Bytes    int64   `json:"bytes"` // size of one replica
}

// Moving reports whether replicas are being added or removed.
func (p *Partition) Moving() bool { return len(p.Adding)+len(p.Removing) > 0 }

// Name is the partition's name, TOPIC-INDEX.
func (p *Partition) Name() string { return fmt.Sprintf("%s-%d", p.Topic, p.Index) }

// nodeTimeout is the timeout of a request to a single node.
const nodeTimeout = 5 * time.Second

// Survey describes a cluster's nodes and partitions. It omits the disk usage of nodes that don't
// respond.
func Survey(ctx context.Context, client *kgo.Client) (*Cluster, error) {
	c := &Cluster{}
	if err := c.loadNodes(ctx, client); err != nil {
		return nil, err
	}
	if err := c.loadPartitions(ctx, client); err != nil {
		return nil, err
	}
	if err := c.LoadDisks(ctx, client); err != nil {
		return nil, err
	}
	c.Quorum, _ = DescribeQuorum(ctx, client) // On failure, only the quorum roles are unknown.
	c.members = c.Quorum
	c.summarize()
	return c, nil
}

// LoadDisks adds the disk use of the nodes that respond, and the sizes of partitions.
func (c *Cluster) LoadDisks(ctx context.Context, client *kgo.Client) error {
	for i := range c.Nodes {
		n := &c.Nodes[i]
		if !n.Up || n.Unhealthy == health.DiskStalled {
			continue
		}
		disks, err := describeDisks(ctx, client, n.ID)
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

// summarize completes the list of nodes from the partitions and the quorum. It adds the nodes that
// are assigned replicas but are not brokers. It then sets each node's replica count, leader count
// and quorum role.
func (c *Cluster) summarize() {
	assigned, inSync := map[int32]bool{}, map[int32]bool{}
	for _, p := range c.Partitions {
		for _, id := range slices.Concat(p.Replicas, p.Removing) {
			assigned[id] = true
			inSync[id] = inSync[id] || slices.Contains(p.ISR, id)
		}
	}
	// A node that DescribeCluster did not list, but that is in an ISR, is still a broker. It only
	// lacks the listener that this client uses.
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

// Node returns the node with the given ID, or nil.
func (c *Cluster) Node(id int32) *Node {
	at, found := slices.BinarySearchFunc(c.Nodes, id, func(n Node, id int32) int { return cmp.Compare(n.ID, id) })
	if !found {
		return nil
	}
	return &c.Nodes[at]
}

// singleNode sends requests to one node. It retries a failed request once, because the cached
// connection may be stale if the node has restarted.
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

// loadNodes loads the nodes that the active controller lists, or those of any node if it does not
// respond. Another node may not know yet that a node is down, and a plan would then move replicas to
// it. The first request finds the controller.
func (c *Cluster) loadNodes(ctx context.Context, client *kgo.Client) error {
	resp, err := describeCluster(ctx, client)
	if err != nil {
		return err
	}
	if c.source = client; resp.ControllerID >= 0 {
		c.source = nodeOf(client, resp.ControllerID)
		ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
		defer cancel()
		if latest, err := describeCluster(ctx, c.source); err == nil {
			resp = latest
		}
	}
	c.setNodes(resp)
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

// loadPartitions loads the partitions and their reassignments. Metadata lists both the old and the
// new replicas of a partition that is being reassigned, and only the reassignment tells them apart.
// Reassignments are therefore listed both before and after the Metadata request.
func (c *Cluster) loadPartitions(ctx context.Context, client *kgo.Client) error {
	moving, err := reassignments(ctx, client)
	if err != nil {
		return err
	}
	resp, err := c.fetchMetadata(ctx, client)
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
			if move, found := moving[partitionKey{p.Topic, p.Index}]; found {
				p.Replicas, p.Adding, p.Removing = without(move.Replicas, move.RemovingReplicas), move.AddingReplicas, move.RemovingReplicas
			}
			c.Partitions = append(c.Partitions, p)
		}
	}
	slices.SortFunc(c.Partitions, func(a, b Partition) int { return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Index, b.Index)) })
}

// fetchMetadata requests the metadata of all topics. It tries the active controller first, because
// other nodes may not have applied the latest changes.
func (c *Cluster) fetchMetadata(ctx context.Context, client *kgo.Client) (*kmsg.MetadataResponse, error) {
	req := kmsg.NewPtrMetadataRequest()
	if resp, err := req.RequestWith(ctx, c.source); err == nil {
		return resp, nil
	}
	c.source = client
	return req.RequestWith(ctx, client)
}

// partitionKey identifies a partition.
type partitionKey struct {
	topic string
	index int32
}

// moveSet holds the partitions that are being moved.
type moveSet map[partitionKey]kmsg.ListPartitionReassignmentsResponseTopicPartition

// reassignments lists the reassignments in progress.
func reassignments(ctx context.Context, client kmsg.Requestor) (moveSet, error) {
	req := kmsg.NewPtrListPartitionReassignmentsRequest()
	// The request can block its connection until this timeout expires.
	req.TimeoutMillis = int32(nodeTimeout.Milliseconds())
	resp, err := req.RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return nil, permission.Explain(err, permission.Describe)
	}
	moving := moveSet{}
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			moving[partitionKey{topic.Topic, p.Partition}] = p
		}
	}
	return moving, nil
}

func describeDisks(ctx context.Context, client *kgo.Client, node int32) (balance.Disks, error) {
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	resp, err := client.Broker(int(node)).RetriableRequest(ctx, kmsg.NewPtrDescribeLogDirsRequest())
	if err != nil {
		return balance.Disks{}, err
	}
	return balance.ReadDisks(resp.(*kmsg.DescribeLogDirsResponse))
}

// DescribeQuorum returns the leader, voters and observers of the metadata quorum.
func DescribeQuorum(ctx context.Context, client *kgo.Client) (*QuorumState, error) {
	resp, err := requestQuorum(ctx, client, false)
	if err != nil {
		return nil, err
	}
	return &resp.Topics[0].Partitions[0], nil
}

// requestQuorum sends DescribeQuorum, and checks that the response has exactly one partition. If
// probe is set, the node also reports which voters it can reach (metadata.ProbeQuorumTag).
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
		err = permission.Explain(kerr.ErrorForCode(resp.ErrorCode), permission.Describe)
	}
	if err != nil {
		return nil, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return nil, fmt.Errorf("the broker's response does not describe the metadata quorum")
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

// planned converts the cluster to the input of package balance, and marks the given nodes as
// leaving.
func (c *Cluster) planned(leaving ...int32) (nodes []balance.Node, partitions []balance.Partition) {
	for _, n := range c.Nodes {
		if n.NoBroker && !slices.Contains(leaving, n.ID) {
			continue // Balance moves the replicas of unknown nodes away.
		}
		nodes = append(nodes, balance.Node{
			ID: n.ID, Rack: n.Rack, Total: n.Total, Used: n.Used, Closed: !n.Up || n.Cordoned || n.Maintenance, Leaving: slices.Contains(leaving, n.ID),
			LastResort: n.Pinned,
		})
	}
	for _, p := range c.Partitions {
		partitions = append(partitions, balance.Partition{Topic: p.Topic, Index: p.Index, Replicas: p.Replicas, Bytes: p.Bytes})
	}
	return nodes, partitions
}

// without returns a copy of list with the given items removed.
func without[T comparable](list, items []T) []T {
	return slices.DeleteFunc(slices.Clone(list), func(item T) bool { return slices.Contains(items, item) })
}
