package chaos

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// A NodeOperation is an `odradek cluster` command for one node or for all. The operator repeats it
// until it succeeds.
type NodeOperation struct {
	At   Duration `json:"at"`
	Do   string   `json:"do"`             // one of NodeOperations
	Node int      `json:"node,omitempty"` // required, except for balance
	With int      `json:"with,omitempty"` // for replace: the node that receives the replicas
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

// String describes the operation in one line.
func (o NodeOperation) String() string {
	words := []string{o.At.String(), o.Do}
	for _, node := range []int{o.Node, o.With} {
		if node > 0 {
			words = append(words, "node/"+strconv.Itoa(node))
		}
	}
	return strings.Join(words, " ")
}

// operationsMax is the maximum number of operations in a plan.
const operationsMax = 100

func (o *NodeOperation) check(cluster *Cluster, phases Phases) error {
	isNode := func(number int) bool { return number >= 1 && number <= cluster.Nodes }
	switch {
	case !slices.Contains(NodeOperations, o.Do):
		return fmt.Errorf("do must be one of %s, got %q", strings.Join(NodeOperations, ", "), o.Do)
	case o.At < phases.Calm || o.At > phases.FaultsEnd():
		return fmt.Errorf("at must be within the fault phase, from %s to %s, got %s", phases.Calm, phases.FaultsEnd(), o.At)
	case o.Do == BalanceNodes && o.Node != 0 || o.Do != BalanceNodes && !isNode(o.Node):
		return fmt.Errorf("node must be between 1 and %d, or unset for %s, got %d", cluster.Nodes, BalanceNodes, o.Node)
	case (o.With != 0) != (o.Do == ReplaceNode) || o.With != 0 && (!isNode(o.With) || o.With == o.Node):
		return fmt.Errorf("with must be another node between 1 and %d for %s, and unset otherwise, got %d", cluster.Nodes, ReplaceNode, o.With)
	}
	return nil
}

// Removed returns the nodes that operations remove from the cluster. They may rejoin when they are
// restarted.
func (p *Plan) Removed() (nodes []int) {
	for _, o := range p.Operations {
		if o.Do == DecommissionNode || o.Do == ReplaceNode {
			nodes = append(nodes, o.Node)
		}
	}
	return nodes
}

// The settings of the balancer, which moves replicas automatically.
const (
	balancerEnabled = "auto.replica.rebalance.enable"
	balancerDelay   = "replica.rebalance.delay.ms"
)

// Balances reports whether the plan expects the brokers' automatic balancer to spread replicas
// evenly over the nodes, soon after the cluster becomes healthy.
func (p *Plan) Balances() bool {
	return p.Cluster.Config[balancerDelay] != "" && p.Cluster.Config[balancerEnabled] != "false" && p.Cluster.Racks == 0 && len(p.Left()) == 0
}
