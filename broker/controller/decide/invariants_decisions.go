package decide

import (
	"fmt"
	"slices"
	"strconv"

	"odradek/broker/balance"
	"odradek/broker/base/invariant"
	"odradek/broker/config"
	"odradek/broker/metadata"
)

// This file has the postconditions of the decisions that have no response. The reference model
// checks each partition change against its inputs; these check that the right changes were made.

// expect returns a function that checks a postcondition of the decision that starts now. It does
// nothing unless the expensive assertions are enabled.
func (p *Plan) expect(postcondition func(effect) string) (check func()) {
	if !invariant.Expensive() {
		return func() {}
	}
	before, skipped := p.replay().Image(), len(p.skipped)
	return func() {
		if p.violation != nil || len(p.skipped) > skipped {
			return
		}
		if defect := postcondition(effect{before, p.Image(), &p.settings}); defect != "" {
			p.violation = invariant.Violated("controller/postcondition", "%s", defect)
		}
	}
}

// partitionEffect is a partition before and after a decision.
type partitionEffect struct {
	topic     *metadata.Topic
	index     int32
	old, next *metadata.Partition
}

func (c partitionEffect) unchanged() bool { return c.old.Equal(c.next) }

func (c partitionEffect) String() string {
	return fmt.Sprintf("%s-%d from %+v to %+v", c.topic.Name, c.index, *c.old, *c.next)
}

// partition returns the change of a partition. ok is false unless it is well-formed before the
// decision and exists afterwards.
func (e effect) partition(topic *metadata.Topic, index int32) (c partitionEffect, ok bool) {
	if c = (partitionEffect{topic: topic, index: index, old: topic.Partition(index)}); c.old == nil {
		return c, false
	}
	c.next = e.after.TopicByID(topic.ID).Partition(index)
	return c, c.next != nil && partitionDefect(c.old) == ""
}

// everyPartition describes the first partition whose change is not correct, or returns "".
func (e effect) everyPartition(decision string, isCorrect func(partitionEffect) bool) string {
	for topic := range e.before.AllTopics() {
		for index := range topic.Partitions {
			if c, ok := e.partition(topic, int32(index)); ok && !isCorrect(c) {
				return fmt.Sprintf("%s changes %v", decision, c)
			}
		}
	}
	return ""
}

// targetOf returns the replicas that a partition has once its reassignment is complete.
func targetOf(p *metadata.Partition) nodeSet { return nodeSet(p.Replicas).minus(p.Removing) }

// canLead reports whether an election has no reason to pass over a node.
func (e effect) canLead(c partitionEffect, node int32) bool {
	return slices.Contains(c.old.ISR, node) && e.before.Active(node) && (e.settings.Full == nil || !e.settings.Full(node, c.topic.ID, c.index))
}

// canPrefer reports whether a preferred election must succeed.
func (e effect) canPrefer(c partitionEffect) bool {
	return e.canLead(c, c.old.Replicas[0]) && !inMaintenance(e.after).has(c.old.Replicas[0]) &&
		!e.settings.awaitsHandover(e.before, c.topic, c.index, c.old.Replicas[:1])
}

// keepsOthersInSync reports whether all ISR members but node are still in the ISR, unless they are
// no longer replicas or were not active.
func (e effect) keepsOthersInSync(c partitionEffect, node int32) bool {
	return len(nodeSet(c.old.ISR).minus(nodeSet{node}).where(e.after.Active).where(nodeSet(c.next.Replicas).has).minus(c.next.ISR)) == 0
}

// departed is the postcondition of Plan.leave.
func departed(node int32) func(effect) string {
	return func(e effect) string {
		return e.everyPartition(fmt.Sprintf("the departure of node %d", node), func(c partitionEffect) bool {
			return c.unchanged() || slices.Contains(c.old.Replicas, node) && e.keepsOthersInSync(c, node)
		})
	}
}

// rebalanced is the postcondition of Plan.Rebalance.
func (e effect) rebalanced() string {
	return e.everyPartition("the leader balance", func(c partitionEffect) bool {
		if e.canPrefer(c) {
			return c.next.Leader == c.old.Replicas[0] || c.old.Reassigning()
		}
		return c.unchanged()
	})
}

// raisedTo is the postcondition of Plan.RaiseTo.
func raisedTo(floor Floor) func(effect) string {
	return func(e effect) string {
		if want := max(e.before.NextProducerID, min(floor.ProducerID, producerIDFloorMax)); e.after.NextProducerID != want {
			return fmt.Sprintf("the next producer ID is %d after the floor %+v, want %d", e.after.NextProducerID, floor, want)
		}
		return e.everyPartition(fmt.Sprintf("the floor %+v", floor), func(c partitionEffect) bool {
			return c.next.LeaderEpoch == max(c.old.LeaderEpoch, min(floor.LeaderEpoch, leaderEpochMax))
		})
	}
}

// distrusted is the postcondition of Plan.DistrustISRsOf.
func distrusted(selected func(metadata.UUID, int32, *metadata.Partition) bool) func(effect) string {
	return func(e effect) string {
		return e.everyPartition("a metadata rollback", func(c partitionEffect) bool {
			if !selected(c.topic.ID, c.index, c.old) {
				return c.unchanged()
			}
			last := nodeSet{c.old.LastKnownLeader}
			if c.old.Leader != metadata.NoLeader {
				last = nodeSet{c.old.Leader}
			} else if len(c.old.ELR) > 0 {
				last = c.old.ELR
			}
			return c.next.Leader == metadata.NoLeader && len(c.next.ISR)+len(c.next.ELR) == 0 && last.has(c.next.LastKnownLeader) &&
				len(e.after.StaleReplicas(c.topic.ID, c.index, c.next.PartitionEpoch)) == 0 &&
				(c.next.LeaderEpoch-c.old.LeaderEpoch >= lostElectionsMax || c.old.LeaderEpoch > leaderEpochMax)
		})
	}
}

// grown is the postcondition of Plan.growTopic.
func grown(name string, goal int) func(effect) string {
	return func(e effect) string {
		usable, reached := placeable(e.before).where(inService(e.before)), true
		defect := e.everyPartition(fmt.Sprintf("the replication goal %d of %s", goal, name), func(c partitionEffect) bool {
			if c.topic.Name != name {
				return c.unchanged()
			}
			old, next := targetOf(c.old), targetOf(c.next)
			return len(old.minus(next)) == 0 && len(next.minus(old).minus(usable)) == 0 &&
				len(next) == max(len(old), min(goal, len(old)+len(usable.minus(old))))
		})
		for _, partition := range e.after.Topic(name).Partitions {
			reached = reached && len(targetOf(partition)) >= goal
		}
		if _, remains := e.after.TopicConfig(name)[config.ReplicationGoal]; defect == "" && remains == reached {
			return fmt.Sprintf("topic %s has reached its replication goal: %t; the goal remains: %t", name, reached, remains)
		}
		return defect
	}
}

// isMoving reports whether an image lists a replica as being copied by the balancer.
func isMoving(image *metadata.Image, c partitionEffect, node int32) bool {
	pair := strconv.Itoa(int(c.index)) + ":" + strconv.Itoa(int(node))
	return slices.Contains(splitList(image.TopicConfig(c.topic.Name)[config.MovingReplicas]), pair)
}

// movesStarted is the postcondition of Plan.StartMoves.
func movesStarted(moves []balance.Move) func(effect) string {
	return func(e effect) string {
		return e.everyPartition("the start of automatic moves", func(c partitionEffect) bool {
			i := slices.IndexFunc(moves, func(m balance.Move) bool {
				return m.Topic == c.topic.Name && m.Index == c.index && slices.Equal(m.From, c.old.Replicas)
			})
			if i < 0 {
				return c.unchanged()
			}
			added := nodeSet(moves[i].To).minus(moves[i].From)
			if isTopicPinned(e.before, c.topic.Name) || overlaps(added, pinnedNodes(e.before)) {
				return c.unchanged()
			}
			return slices.Equal(targetOf(c.next), moves[i].To) && added.equals(added.where(func(node int32) bool { return isMoving(e.after, c, node) }))
		})
	}
}

// movesSettled is the postcondition of Plan.SettleMoves.
func movesSettled(name string, canceled bool) func(effect) string {
	return func(e effect) string {
		return e.everyPartition("settling the automatic moves of "+name, func(c partitionEffect) bool {
			if c.topic.Name != name {
				return c.unchanged()
			}
			moving := nodeSet(c.old.Adding).where(func(node int32) bool { return isMoving(e.before, c, node) })
			listed := nodeSet(c.old.Replicas).where(func(node int32) bool { return isMoving(e.after, c, node) })
			if !canceled || len(moving) == 0 {
				return c.unchanged() && listed.equals(moving)
			}
			onlyAddedAreComplete := len(nodeSet(slices.Concat(c.old.ISR, c.old.ELR)).minus(c.old.Adding)) == 0
			return len(listed) == 0 && (onlyAddedAreComplete || targetOf(c.next).equals(nodeSet(c.old.Replicas).minus(c.old.Adding)))
		})
	}
}
