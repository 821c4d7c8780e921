package chaos

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A NodeOperation is a command of `odradek cluster` for a node, or for all of them. The operator repeats it until it succeeds.
type NodeOperation struct {
	At   Duration `json:"at"`
	Do   string   `json:"do"`             // one of NodeOperations
	Node int      `json:"node,omitempty"` // for all but balance
	With int      `json:"with,omitempty"` // for replace: the node that gets the replicas
}

// The operations on nodes.
const (
	DrainNode        = "drain"
	UndrainNode      = "undrain"
	DecommissionNode = "decommission"
	ReplaceNode      = "replace"
	BalanceNodes     = "balance"
)

// NodeOperations lists the values of Do.
var NodeOperations = []string{DrainNode, UndrainNode, DecommissionNode, ReplaceNode, BalanceNodes}

// String is a line for people.
func (o NodeOperation) String() string {
	words := []string{o.At.String(), o.Do}
	for _, node := range []int{o.Node, o.With} {
		if node > 0 {
			words = append(words, "node/"+strconv.Itoa(node))
		}
	}
	return strings.Join(words, " ")
}

// operationsMax bounds a plan's operations.
const operationsMax = 100

func (o *NodeOperation) check(cluster *Cluster, phases Phases) error {
	isNode := func(number int) bool { return number >= 1 && number <= cluster.Nodes }
	switch {
	case !slices.Contains(NodeOperations, o.Do):
		return fmt.Errorf("do %q: allowed are %s", o.Do, strings.Join(NodeOperations, ", "))
	case o.At < phases.Calm || o.At > phases.FaultsEnd():
		return fmt.Errorf("at %s: allowed is the fault phase, from %s to %s", o.At, phases.Calm, phases.FaultsEnd())
	case o.Do == BalanceNodes && o.Node != 0 || o.Do != BalanceNodes && !isNode(o.Node):
		return fmt.Errorf("node %d: allowed are 1 to %d, and none for %s", o.Node, cluster.Nodes, BalanceNodes)
	case (o.With != 0) != (o.Do == ReplaceNode) || o.With != 0 && (!isNode(o.With) || o.With == o.Node):
		return fmt.Errorf("with %d: needed for %s, and allowed for nothing else, is another node, 1 to %d", o.With, ReplaceNode, cluster.Nodes)
	}
	return nil
}

// Removed lists the nodes that are taken out of the cluster. They may come back when they are started again.
func (p *Plan) Removed() (nodes []int) {
	for _, o := range p.Operations {
		if o.Do == DecommissionNode || o.Do == ReplaceNode {
			nodes = append(nodes, o.Node)
		}
	}
	return nodes
}

// The keys of the balancer, which moves replicas by itself. Older builds don't know them.
const (
	balancerEnabled = "auto.replica.rebalance.enable"
	balancerDelay   = "replica.rebalance.delay.ms"
)

// Balances says that brokers move replicas by themselves, soon after the cluster is healthy, until all nodes have about as many.
func (p *Plan) Balances() bool {
	return p.Cluster.Config[balancerDelay] != "" && p.Cluster.Config[balancerEnabled] != "false" && p.Cluster.Racks == 0 && len(p.Left()) == 0
}

const (
	// operatedSeeds is the share of seeds whose cluster gets further nodes, loses some, or is balanced.
	operatedSeeds = 0.3
	// settling is how much longer the heal phase of these is: replicas may still have to be copied.
	settling = Duration(8 * time.Second)
)

// drawOperations adds nodes to the cluster, which may start when it has topics already, and has an operator drain, replace or remove them, or
// balance the cluster; or replicas move by themselves. Faults strike meanwhile.
func drawOperations(p *Plan) {
	r := Stream(p.Seed, "operations")
	if r.Float64() >= operatedSeeds || p.Cluster.Nodes < 3 || p.Cluster.Nodes+2 > nodesMax || len(p.Left()) > 0 ||
		slices.ContainsFunc(p.Cluster.Topics, func(t Topic) bool { return t.ReplicationFactor < 2 }) {
		return
	}
	with := p.clone()
	with.Reassignments, with.ReplicaMoves = nil, nil // which would undo each other
	c, joined := &with.Cluster, with.grow(r)
	if r.IntN(3) == 0 {
		c.Config[balancerEnabled] = "false"
	}
	late := with.Phases.Calm + millis(between(r, 0, 8000))
	if r.IntN(3) > 0 {
		with.Schedule = append(with.Schedule, Fault{For: late, Kind: LateStart, Target: Node(joined)})
	}
	at := late + millis(between(r, 500, 5000))
	if r.IntN(3) == 0 { // nobody but the brokers help the new node to its replicas
		delete(c.Config, balancerEnabled)
	} else {
		with.operate(r, at, joined)
	}
	with.Schedule = with.Schedule.until(with.Phases.FaultsEnd())
	alone := with
	for range between(r, 1, 3) {
		with.addAmid(r, at)
	}
	for _, each := range []Plan{with, alone} {
		each.Schedule.sort()
		now, then := each.Promises(), p.Promises()
		if reflect.DeepEqual(now.MayLoseAcksAll, then.MayLoseAcksAll) && now.Progress == then.Progress && each.Validate() == nil {
			*p = each
			return
		}
	}
}

// grow adds a node to the cluster and returns its number. The balancer begins soon, and has the time to end.
func (p *Plan) grow(r *rand.Rand) (joined int) {
	p.Cluster.Nodes++
	p.Cluster.Config[balancerDelay] = strconv.Itoa(between(r, 1000, 4000))
	p.Phases.Faults -= settling
	p.Phases.Heal += settling
	return p.Cluster.Nodes
}

// operate has an operator change the cluster from a moment on, soon after a node has joined.
func (p *Plan) operate(r *rand.Rand, at Duration, joined int) {
	operation := NodeOperation{At: at, Node: joined, Do: DecommissionNode}
	switch r.IntN(5) {
	case 0:
		operation = NodeOperation{At: at, Do: BalanceNodes}
	case 1:
		operation.Do, operation.Node = DrainNode, between(r, 1, joined)
		p.Operations = append(p.Operations, operation)
		operation.Do, operation.At = UndrainNode, at+millis(between(r, 4000, 12_000))
	case 2:
		p.Cluster.Nodes++
		operation.Do, operation.With = ReplaceNode, p.Cluster.Nodes
	}
	if operation.Do == DecommissionNode || operation.Do == ReplaceNode { // of a node that has replicas, even if it has just joined
		p.Operations = append(p.Operations, NodeOperation{At: at, Do: BalanceNodes})
		operation.At += millis(between(r, 1000, 6000))
	}
	p.Operations = append(p.Operations, operation)
}

// addAmid adds a fault that strikes a node shortly before a moment or after it.
func (p *Plan) addAmid(r *rand.Rand, at Duration) {
	kinds := []Kind{Isolate, Crash, StallDisk, Pause, NoConnects}
	f := Fault{At: max(p.Phases.Calm, at+millis(between(r, -4000, 4000))), For: millis(between(r, 200, 4000)), Kind: kinds[r.IntN(len(kinds))], Target: Node(between(r, 1, p.Cluster.Nodes))}
	p.Schedule = append(slices.Clip(p.Schedule), Schedule{f}.until(p.Phases.FaultsEnd())...)
}

// until returns the faults that begin before a moment, each ending then at the latest.
func (s Schedule) until(end Duration) (left Schedule) {
	for _, f := range s {
		if f.At < end {
			f.For = min(f.For, end-f.At)
			left = append(left, f)
		}
	}
	return left
}
