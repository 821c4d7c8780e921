package broker

import (
	"cmp"
	"fmt"
	"slices"
	"sync"

	"odradek/broker/metadata"
)

// CatchingUp returns an error while a rolling restart must not stop the next node yet. That is the
// case while [Broker.Unready] returns an error, and while any of this node's replicas has not
// joined its ISR since the node started.
func (b *Broker) CatchingUp() error {
	if err := b.Unready(); err != nil {
		return err
	}
	return b.catchUp.check(b.controller.Image(), b.node.ID)
}

// catchUp tracks this node's replicas that have not been seen in their ISR since the node started
// (see [Broker.CatchingUp]).
//
// A replica that was in sync once is not checked again. Otherwise a load peak could make all nodes
// unready together, and a load balancer would have no address left for clients.
//
// A replica of a leaderless partition stays in the list, but doesn't make the node unready. It has
// no leader to catch up with, and the election may depend on nodes that an orchestrator starts only
// after this node is ready. Replicas that a reassignment is adding are ignored, because the
// partition does not rely on them yet.
type catchUp struct {
	mu      sync.Mutex
	started bool
	pending []pendingReplica // ordered by topic name and index
}

type pendingReplica struct {
	topic *metadata.Topic // as of the first check; only the ID and the name are used
	index int32
}

// check removes the replicas that have caught up from the pending list, and returns an error if any
// are still behind their leader. The node's current process must be unfenced in img.
func (c *catchUp) check(img *metadata.Image, node int32) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.started {
		c.started, c.pending = true, replicasOf(img, node)
	}
	var behind []pendingReplica
	c.pending = slices.DeleteFunc(c.pending, func(r pendingReplica) bool {
		p := img.TopicByID(r.topic.ID).Partition(r.index)
		if p == nil || !slices.Contains(p.Replicas, node) || slices.Contains(p.Adding, node) || slices.Contains(p.ISR, node) {
			return true
		}
		if p.Leader != metadata.NoLeader {
			behind = append(behind, r)
		}
		return false
	})
	if len(behind) == 0 {
		return nil
	}
	return fmt.Errorf("catching up: %d of this node's replicas are not in sync yet, such as %s-%d", len(behind), behind[0].topic.Name, behind[0].index)
}

func replicasOf(img *metadata.Image, node int32) (all []pendingReplica) {
	for topic := range img.AllTopics() {
		for index, p := range topic.Partitions {
			if slices.Contains(p.Replicas, node) {
				all = append(all, pendingReplica{topic, int32(index)})
			}
		}
	}
	slices.SortFunc(all, func(a, b pendingReplica) int {
		return cmp.Or(cmp.Compare(a.topic.Name, b.topic.Name), cmp.Compare(a.index, b.index))
	})
	return all
}
