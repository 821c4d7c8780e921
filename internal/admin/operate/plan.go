package operate

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/balance"
)

// Plan lists everything that an operation changes, in the order in which it does so. It is computed
// with a read-only client, before the first change.
type Plan struct {
	// Cluster is the state from which the plan was computed.
	Cluster *Cluster
	// Node is the node that is drained, removed or undrained. It is noNode for Balance.
	Node int32
	// NewVoter is the node that joins the quorum's voters in place of Node, or nil.
	NewVoter *int32
	// Cordon keeps all new replicas away from Node. Pin only keeps the automatic balancer from
	// moving replicas to it. Pin is used for a node that is down, because only a running node can
	// be cordoned.
	Cordon, Pin bool
	// Uncordon removes both the cordon and the pin of Node.
	Uncordon bool
	// Moves lists the reassignments that the operation starts. InProgress lists the reassignments
	// that are already running, which it only waits for. If the cluster changes in the meantime,
	// the operation plans further moves.
	Moves, InProgress []balance.Move
	// Stuck lists the replicas that no other node can host. A drain moves the others, and then fails.
	Stuck []balance.Stuck
	// Throttles lists the throttles that earlier commands have set. The operation removes them once
	// no reassignment needs them.
	Throttles []Throttle
	// RemoveVoter and Unregister take Node out of the quorum's voters and out of the cluster.
	RemoveVoter, Unregister bool

	// replan computes the moves that are still needed in a later state of the cluster. It is nil
	// for an operation that moves no replicas.
	replan func(*Cluster) (balance.Plan, error)
}

// noNode is the Node of a plan that is about the whole cluster.
const noNode = -1

// NeedsConfirmation reports whether the plan moves replicas or changes the cluster's members.
func (p *Plan) NeedsConfirmation() bool {
	return len(p.Moves) > 0 || p.NewVoter != nil || p.RemoveVoter || p.Unregister
}

// Steps describes the changes other than moves, one sentence each.
func (p *Plan) Steps() (steps []string) {
	add := func(applies bool, format string, args ...any) {
		if applies {
			steps = append(steps, fmt.Sprintf(format, args...))
		}
	}
	if p.NewVoter != nil {
		add(true, "node %d becomes a voter of the metadata quorum", *p.NewVoter)
	}
	add(p.Cordon, "node %d is cordoned, so that it gets no new replicas", p.Node)
	add(p.Pin, "node %d is pinned, so that the balancer does not refill it when it returns", p.Node)
	add(p.Uncordon, "node %d is uncordoned and unpinned, so that it can get replicas", p.Node)
	add(len(p.InProgress) > 0, "%d reassignments in progress are waited for", len(p.InProgress))
	add(len(p.Throttles) > 0, "%d throttle settings of earlier commands are removed once their reassignments are complete", len(p.Throttles))
	add(len(p.Stuck) > 0, "%d replicas stay on node %d, so the command will fail: %s", len(p.Stuck), p.Node, reasons(p.Stuck))
	add(p.RemoveVoter, "node %d is removed from the voters of the metadata quorum", p.Node)
	add(p.Unregister, "node %d is unregistered", p.Node)
	return steps
}

// Overrides returns the pins that the plan ignores: the pinned topics whose replicas it moves, and
// the pinned nodes that receive replicas.
func (p *Plan) Overrides() (topics []string, nodes []int32) {
	for _, move := range p.Moves {
		if _, pinned := slices.BinarySearch(p.Cluster.PinnedTopics, move.Topic); pinned {
			topics = append(topics, move.Topic)
		}
		for _, id := range move.Added() {
			if p.Cluster.Node(id).Pinned {
				nodes = append(nodes, id)
			}
		}
	}
	slices.Sort(topics)
	slices.Sort(nodes)
	return slices.Compact(topics), slices.Compact(nodes)
}

// planner computes plans. Its client is read-only.
type planner struct{ Operation }

const (
	// evenTolerance is how far a node's load may differ from the average after Balance, as a
	// fraction of the average.
	evenTolerance = 0.1
	// stuckShown is the maximum number of replicas that an error lists.
	stuckShown = 5
)

func (pl *planner) balance(ctx context.Context) (*Plan, error) {
	c, err := pl.survey(ctx)
	if err != nil {
		return nil, err
	}
	plan := &Plan{Cluster: c, Node: noNode, replan: func(c *Cluster) (balance.Plan, error) {
		nodes, partitions := c.planned()
		return balance.Balance(nodes, partitions, evenTolerance), nil
	}}
	return plan, pl.addMoves(ctx, plan)
}

func (pl *planner) undrain(ctx context.Context, node int32) (*Plan, error) {
	c, err := pl.survey(ctx, node)
	return &Plan{Cluster: c, Node: node, Uncordon: true}, err
}

func (pl *planner) drain(ctx context.Context, node int32) (*Plan, error) {
	c, err := pl.survey(ctx, node)
	if err != nil {
		return nil, err
	}
	plan := drainPlan(c, node, nil)
	return plan, pl.addMoves(ctx, plan)
}

// remove plans the removal of a node. If successor is not nil, that node takes over the replicas
// and the voter status of the removed node.
func (pl *planner) remove(ctx context.Context, node int32, successor *int32) (*Plan, error) {
	c, err := pl.survey(ctx, node)
	if err != nil {
		return nil, err
	}
	successors := map[int32]int32{}
	if successor != nil {
		if err := c.require(*successor); err != nil {
			return nil, err
		}
		if n := c.Node(*successor); !n.Up || n.Cordoned || node == *successor {
			return nil, refuse("node %d can't take the place of node %d: it is down, cordoned, or the same node", *successor, node)
		}
		successors[node] = *successor
	}
	plan := drainPlan(c, node, successors)
	plan.Unregister = true
	if err := pl.retry(ctx, func(ctx context.Context) error { return pl.addVoters(ctx, plan, successor) }); err != nil {
		return nil, err
	}
	return plan, pl.addMoves(ctx, plan)
}

func drainPlan(c *Cluster, node int32, successors map[int32]int32) *Plan {
	n := c.Node(node)
	return &Plan{Cluster: c, Node: node, Cordon: n.Up, Pin: !n.Up && !n.NoBroker && c.supportsPins, replan: func(c *Cluster) (balance.Plan, error) {
		nodes, partitions := c.planned(node)
		return balance.Drain(nodes, partitions, successors), c.checkLastCopies(node)
	}}
}

// addVoters adds to a plan the changes to the quorum's voters that are needed to remove plan.Node.
func (pl *planner) addVoters(ctx context.Context, plan *Plan, successor *int32) error {
	quorum, err := DescribeQuorum(ctx, pl.Client)
	if err != nil {
		return err
	}
	plan.RemoveVoter = memberOf(quorum.CurrentVoters, plan.Node) != nil
	switch {
	case !plan.RemoveVoter:
	case successor != nil && memberOf(quorum.CurrentVoters, *successor) == nil:
		plan.NewVoter = successor
		return pl.checkControllerRole(ctx, plan.Node, *successor)
	case len(quorum.CurrentVoters) == 1:
		return refuse("node %d is the only voter of the metadata quorum; make another node a voter first", plan.Node)
	}
	return nil
}

// checkControllerRole rejects a successor that can't become a voter because it lacks the controller
// role. If the successor's roles can't be read, the check passes. The controller then makes the
// same check when the voter is added, which is the operation's first change.
func (pl *planner) checkControllerRole(ctx context.Context, old, successor int32) error {
	const key = "process.roles"
	node := brokerResource(successor)
	described, _ := describeConfigs(ctx, pl.Client.Broker(int(successor)), []resource{node}, key)
	if c, known := described[node][key]; known && c.Source == kmsg.ConfigSourceStaticBrokerConfig && c.Value != nil && !strings.Contains(*c.Value, "controller") {
		return cannotBecomeVoter(old, successor, "its process.roles does not include controller")
	}
	return nil
}

// addMoves fills in the plan's Moves, InProgress, Stuck and Throttles. A stuck replica rules out the
// removal of its node, but not a drain that can move others: any tenant can create such a topic.
func (pl *planner) addMoves(ctx context.Context, plan *Plan) error {
	moves, err := plan.replan(plan.Cluster)
	if plan.Node != noNode {
		plan.Stuck = moves.Stuck
	}
	if len(plan.Stuck) > 0 && plan.Unregister {
		return refuse("%s", reasons(plan.Stuck))
	}
	if len(plan.Stuck) > 0 && len(moves.Moves) == 0 {
		return refuse("no replica can move, but odradek cluster maintenance %d moves only the leaderships: %s", plan.Node, reasons(plan.Stuck))
	}
	if err != nil {
		return err
	}
	plan.Moves, plan.InProgress = moves.Moves, plan.Cluster.inProgress(plan.Node)
	return pl.retry(ctx, func(ctx context.Context) error {
		all, err := plan.Cluster.Throttles(ctx, pl.Client)
		plan.Throttles = slices.DeleteFunc(all, func(t Throttle) bool { return !t.ByCommand })
		return err
	})
}

// reasons formats the reasons why replicas can't be moved.
func reasons(stuck []balance.Stuck) string {
	var words []string
	for i, s := range stuck {
		if i == stuckShown {
			words = append(words, fmt.Sprintf("and %d more", len(stuck)-i))
			break
		}
		words = append(words, s.String())
	}
	return strings.Join(words, "; ")
}

// checkLastCopies rejects draining a node that is down or is not a broker, if it has a replica of a
// leaderless partition. The node may have the only complete copy of that partition, and can't serve
// it to a new replica.
func (c *Cluster) checkLastCopies(node int32) error {
	n := c.Node(node)
	var names []string
	for i := range c.Partitions {
		if p := &c.Partitions[i]; p.Leader < 0 && slices.Contains(p.Replicas, node) {
			names = append(names, p.Name())
		}
	}
	switch {
	case n.Up || len(names) == 0:
		return nil
	case n.NoBroker:
		return refuse("node %d is not a broker and may have the only complete copy of %s; start it with the broker role first", node, abbreviate(names))
	}
	return refuse("node %d is down and may have the only complete copy of %s; start it first. If it is permanently lost, "+
		"elect leaders without its records; odradek doctor prints the commands", node, abbreviate(names))
}

// abbreviate joins the first names, and counts the others.
func abbreviate(names []string) string {
	if len(names) > stuckShown {
		names = append(names[:stuckShown:stuckShown], fmt.Sprintf("%d more", len(names)-stuckShown))
	}
	return strings.Join(names, ", ")
}

// require rejects IDs of nodes that are not in the cluster.
func (c *Cluster) require(nodes ...int32) error {
	for _, node := range nodes {
		if c.Node(node) != nil {
			continue
		}
		var ids []string
		for _, n := range c.Nodes {
			ids = append(ids, strconv.Itoa(int(n.ID)))
		}
		return refuse("node %d is not in the cluster, which has the nodes %s", node, strings.Join(ids, ", "))
	}
	return nil
}

// inProgress returns the reassignments in progress that remove a replica from the leaving node. If
// leaving is noNode, it returns all reassignments in progress.
func (c *Cluster) inProgress(leaving int32) (moves []balance.Move) {
	for _, p := range c.Partitions {
		if p.Moving() && (leaving == noNode || slices.Contains(p.Removing, leaving)) {
			from := append(without(p.Replicas, p.Adding), p.Removing...)
			moves = append(moves, balance.Move{Topic: p.Topic, Index: p.Index, From: from, To: p.Replicas, Bytes: p.Bytes * int64(len(p.Adding))})
		}
	}
	return moves
}
