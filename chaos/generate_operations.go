package chaos

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"time"
)

const (
	// operationSeeds is the fraction of seeds whose cluster gains or loses nodes, or is balanced.
	operationSeeds = 0.3
	// extraHealTime is added to the heal phase of plans whose cluster grows, because replicas may
	// still have to be copied.
	extraHealTime = Duration(8 * time.Second)
)

// generateOperations adds nodes to the cluster, which may start after the topics exist. Then either
// an operator drains, replaces or removes nodes or balances the cluster, or the balancer moves
// replicas. Faults strike meanwhile.
func generateOperations(p *Plan) {
	r := Stream(p.Seed, "operations")
	if r.Float64() >= operationSeeds || p.Cluster.Nodes < 3 || p.Cluster.Nodes+2 > nodesMax ||
		slices.ContainsFunc(p.Cluster.Topics, func(t Topic) bool { return t.ReplicationFactor < 2 }) {
		return
	}
	candidate := p.clone()
	candidate.Reassignments, candidate.ReplicaMoves = nil, nil // they would conflict with the operations
	c, joined := &candidate.Cluster, candidate.grow(r)
	if r.IntN(3) == 0 {
		c.Config[balancerEnabled] = "false"
	}
	late := candidate.Phases.Calm + millis(between(r, 0, 8000))
	if r.IntN(3) > 0 {
		candidate.Schedule = append(candidate.Schedule, Fault{For: late, Kind: LateStart, Target: Node(joined)})
	}
	at := late + millis(between(r, 500, 5000))
	if r.IntN(3) == 0 { // only the balancer gives the new node replicas
		delete(c.Config, balancerEnabled)
	} else {
		candidate.addOperations(r, at, joined)
	}
	candidate.Schedule = candidate.Schedule.until(candidate.Phases.FaultsEnd())
	alone := candidate
	for range between(r, 1, 3) {
		candidate.addFaultNear(r, at)
	}
	for _, each := range []Plan{candidate, alone} {
		each.Schedule.sort()
		now, then := each.Promises(), p.Promises()
		if reflect.DeepEqual(now.MayLoseAcksAll, then.MayLoseAcksAll) && now.Progress == then.Progress && each.Validate() == nil {
			*p = each
			return
		}
	}
}

// grow adds a node to the cluster and returns its number. It also shortens the replica balancer's
// delay and lengthens the heal phase, so that the balancer can finish within the run.
func (p *Plan) grow(r *rand.Rand) (joined int) {
	p.Cluster.Nodes++
	p.Cluster.Config[balancerDelay] = strconv.Itoa(between(r, 1000, 4000))
	p.Phases.Faults -= extraHealTime
	p.Phases.Heal += extraHealTime
	return p.Cluster.Nodes
}

// addOperations adds operator commands from the given time on, soon after a node has joined.
func (p *Plan) addOperations(r *rand.Rand, at Duration, joined int) {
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
	// Balance first, so that even a new node has replicas to move.
	if operation.Do == DecommissionNode || operation.Do == ReplaceNode {
		p.Operations = append(p.Operations, NodeOperation{At: at, Do: BalanceNodes})
		operation.At += millis(between(r, 1000, 6000))
	}
	p.Operations = append(p.Operations, operation)
}

// addFaultNear adds a fault on a random node shortly before or after the given time.
func (p *Plan) addFaultNear(r *rand.Rand, at Duration) {
	kinds := []Kind{Isolate, Crash, StallDisk, Pause, NoConnects}
	f := Fault{At: max(p.Phases.Calm, at+millis(between(r, -4000, 4000))), For: millis(between(r, 200, 4000)), Kind: kinds[r.IntN(len(kinds))], Target: Node(between(r, 1, p.Cluster.Nodes))}
	p.Schedule = append(slices.Clip(p.Schedule), Schedule{f}.until(p.Phases.FaultsEnd())...)
}

// until returns the faults that start before end, shortened to finish by then.
func (s Schedule) until(end Duration) (left Schedule) {
	for _, f := range s {
		if f.At < end {
			f.For = min(f.For, end-f.At)
			left = append(left, f)
		}
	}
	return left
}
