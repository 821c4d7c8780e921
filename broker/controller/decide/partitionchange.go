package decide

import (
	"slices"

	"odradek/broker/env/sometimes"
	"odradek/broker/metadata"
)

// election selects how a leader is chosen.
type election int8

const (
	// electAny keeps the current leader if it is still eligible. Otherwise it picks the first
	// acceptable replica from the ISR, then from the ELR, and then the last known leader.
	electAny election = iota
	// electPreferred picks the first replica if it is eligible, and otherwise behaves like
	// electAny.
	electPreferred
	// electUnclean behaves like electAny, but falls back to any acceptable replica, which may lose
	// records.
	electUnclean
)

// partitionChange computes a partition's next state, including leader elections. Every ordinary
// change to a partition goes through it, so that these invariants are enforced in one place:
//
//   - The leader is in the ISR. The ISR and the ELR are disjoint subsets of the replicas.
//   - Members of the ISR and the ELR have every record below the high watermark.
//   - The ELR is empty while the ISR has at least min.insync.replicas members.
//   - Every change increments the partition epoch. Every leader change increments the leader epoch.
//
// The algorithm is Kafka's PartitionChangeBuilder with eligible leader replicas (KIP-966):
//
//  1. The ISR becomes targetISR. If it is now smaller than min.insync.replicas, the replicas that
//     left it join the ELR, unless their logs may have lost records. The high watermark can't
//     advance while the ISR is that small, so these replicas still have every record below it.
//  2. A leader is elected. A leader from the ELR becomes the only member of the ISR. If the ISR and
//     the ELR are both empty, the last known leader is elected as soon as it can lead, because no
//     replica had more records. Electing the last known leader empties the ELR, as does an unclean
//     election. If the ISR is empty, the replicas' logs are compared first (see recovery.go).
//  3. When the ISR becomes empty, the previous leader is recorded as the last known leader, until
//     the partition has a leader again.
//  4. A reassignment completes when all added replicas are in the ISR, and enough replicas remain
//     without the removed ones. Removed replicas also leave the ISR and the ELR.
//
// It differs from Kafka in these ways:
//
//   - An ISR member is preferred to an ELR member regardless of the replica order. Electing the ELR
//     member would shrink the ISR to one member, which is less safe.
//   - A last known leader that lost its disk is forgotten. Electing it would discard records that
//     another replica may still hold. An operator can still request an unclean election.
//   - A reassignment doesn't complete while fewer than min.insync.replicas replicas would remain in
//     the ISR and ELR. Kafka requires only one, so it can reduce a record that min.insync.replicas
//     replicas had acknowledged to a single copy.
//   - A reassignment removes replicas of a tiered partition only with the leader's consent (see
//     awaitsConsent), and of any partition only once a remaining one is verified (see verifies).
//   - A reassignment removes a leader with a lease only once it has handed over (see lease.go).
//   - The leader epoch also increases for some changes of followers (see endsEpoch).
type partitionChange struct {
	old *metadata.Partition
	// minISR is the topic's min.insync.replicas.
	minISR int
	// noELR is set if eligible leader replicas are disabled in the cluster.
	noELR bool
	// acceptable reports whether a node may lead.
	acceptable func(node int32) bool
	// full reports whether a node's replica is out of disk space. Such a replica leads only if no
	// other ISR member can.
	full func(node int32) bool
	// resting lists the nodes in maintenance, apart from the current leader. They come after the other
	// ISR members that have disk space.
	resting  []int32
	election election
	// targetISR is the requested ISR, in any order. It must be a subset of replicas.
	targetISR []int32
	// replicas, adding and removing are the requested assignment.
	replicas, adding, removing []int32
	// leftInBatch lists the nodes that have left the ISR earlier in this batch with all their
	// records. A batch is atomic, so nothing was committed without them, and they may join the ELR.
	// After a crash of the whole cluster, any two members of the ISR can then elect a leader.
	leftInBatch []int32
	// lastLeader is the current leader, unless the one from before this batch is in leftInBatch. Its
	// successors in the batch have never led, and so may lack records that it has acknowledged alone.
	lastLeader int32
	// lostData lists the nodes that may have lost records. They leave the ELR.
	lostData []int32
	// lostDisk lists the nodes that have lost all records. Such a node can't be the last known
	// leader.
	lostDisk []int32
	// byLeader is set if the leader requested the change with AlterPartition.
	byLeader bool
	// awaitsConsent keeps a reassignment from removing the original replicas. An in-sync replica may
	// lack tiered records, so they may have the last copy of some that the object store has lost. The
	// leader checks that, and consents with an AlterPartition request that leaves the ISR as it is.
	awaitsConsent bool
	// verifies reports whether a node verifies its replica before a reassignment removes others. Those
	// are kept for repairs until an added replica is in verified, or any remaining one if none is added.
	// It may be nil.
	verifies func(node int32) bool
	verified []int32
	// awaitsHandover keeps a reassignment from removing the leader. It is set by Plan.commit.
	awaitsHandover bool
	// endsEpoch starts a new leader epoch even if the leader stays. A follower normally leaves the
	// ISR within the epoch, because it either keeps its records or returns with a new broker epoch
	// (KIP-903). There are two exceptions:
	//
	//   - A running node has lost its replica. The leader could add it to the ISR because of a fetch
	//     from before the loss, so this also applies to a replica outside the ISR.
	//   - Consumers may be reading from a follower that has stopped. Without a new epoch, franz-go
	//     keeps retrying that follower for 30 minutes.
	endsEpoch bool
	// requested is set if an operator requested the election.
	requested bool
	// recovery holds the replicas' log reports if targetISR is empty and logs can be compared. It
	// is nil otherwise.
	recovery *recovery

	isr, elr []int32 // working state of build
	// abandonsAbsent is set by build if an unclean election has given up the records of the absent
	// replicas, so that later elections don't wait for them.
	abandonsAbsent bool
	// risksLoss is set by build if the new leader may lack acknowledged records.
	risksLoss bool
	// postponed is set by build if only awaitsHandover has kept a reassignment from completing.
	postponed bool
}

// build returns the next state, and reports whether it differs from the current one.
func (c *partitionChange) build() (metadata.Partition, bool) {
	c.isr = slices.Clone(c.targetISR)
	c.elr = c.eligible()
	c.finishReassignment()
	next := *c.old
	if slices.Contains(c.lostDisk, next.LastKnownLeader) || !slices.Contains(c.replicas, next.LastKnownLeader) {
		next.LastKnownLeader = metadata.NoLeader
	}

	leader, unclean := c.elect(next.LastKnownLeader)
	c.risksLoss = c.mayLackRecords(leader, next.LastKnownLeader, unclean)
	switch {
	case unclean:
		c.isr, c.elr = []int32{leader}, nil
		c.abandonsAbsent = c.election == electUnclean
	case leader != metadata.NoLeader && !slices.Contains(c.isr, leader):
		sometimes.Reached(sometimes.ELRElection)
		c.elr = slices.DeleteFunc(append(c.elr, c.isr...), func(n int32) bool { return n == leader })
		c.isr = []int32{leader}
		c.elr = c.elrIfUnderMinISR(c.elr)
	}

	c.finishReassignment() // the election may have completed the ISR; the leader stays

	next.Replicas, next.Adding, next.Removing = c.replicas, c.adding, c.removing
	next.ISR = c.inOrder(c.isr)
	next.ELR = c.inOrder(c.elr)
	next.Leader = leader
	switch {
	case leader != metadata.NoLeader:
		next.LastKnownLeader = metadata.NoLeader
	case len(next.ISR) == 0 && slices.Contains(c.replicas, c.lastLeader) && !slices.Contains(c.lostDisk, c.lastLeader):
		next.LastKnownLeader = c.lastLeader
	}
	if leader != c.old.Leader || c.endsEpoch && leader != metadata.NoLeader || lacks(c.replicas, c.old.Replicas) {
		next.LeaderEpoch++
	}
	if next.Equal(c.old) {
		return next, false
	}
	if c.recovery != nil && leader != metadata.NoLeader {
		next.LeaderEpoch = max(next.LeaderEpoch, c.recovery.nextEpoch())
	}
	next.PartitionEpoch++
	return next, true
}

// finishReassignment completes a reassignment once all added replicas are in the ISR, and the
// replicas to remove can be dropped safely (see dispensable).
func (c *partitionChange) finishReassignment() {
	if len(c.adding)+len(c.removing) == 0 || lacks(c.isr, c.adding) || !c.dispensable(c.removing) {
		return
	}
	if (c.awaitsConsent || c.awaitsVerification()) && c.mayServeRepair(c.removing) {
		return
	}
	if c.awaitsHandover {
		c.postponed = true
		return
	}
	sometimes.Reached(sometimes.ReassignmentDecided)
	c.isr = without(c.isr, c.removing)
	c.replicas = without(c.replicas, c.removing)
	c.elr = c.elrIfUnderMinISR(without(c.elr, c.removing))
	c.adding, c.removing = nil, nil
}

func (c *partitionChange) awaitsVerification() bool {
	verifiers := c.adding
	if len(verifiers) == 0 {
		verifiers = without(c.replicas, c.removing)
	}
	return c.verifies != nil && slices.ContainsFunc(verifiers, c.verifies) && !overlaps(verifiers, c.verified)
}

// mayServeRepair reports whether the replicas on nodes may have the last intact copy of some records.
// Those that a reassignment is still copying count only if another replica has reported a problem.
func (c *partitionChange) mayServeRepair(nodes []int32) bool {
	if lacks(c.old.Adding, nodes) || overlaps(nodes, slices.Concat(c.old.ISR, c.old.ELR)) {
		return true
	}
	return len(nodes) > 0 && slices.ContainsFunc(c.old.ISR, c.full)
}

// dispensable reports whether the replicas on nodes can be removed safely. At least one other
// replica must remain in the ISR. In addition, if any of the nodes is in the ISR or ELR, enough
// other replicas must remain there: min.insync.replicas of them, or all that the partition keeps.
func (c *partitionChange) dispensable(nodes []int32) bool {
	complete := slices.Concat(c.isr, c.elr)
	stay := len(without(complete, nodes))
	return len(without(c.isr, nodes)) > 0 && (stay == len(complete) || stay >= min(c.minISR, len(without(c.replicas, nodes))))
}

// lacks reports whether any of nodes is missing from list.
func lacks(list, nodes []int32) bool {
	return slices.ContainsFunc(nodes, func(n int32) bool { return !slices.Contains(list, n) })
}

// without returns a copy of list without the given nodes.
func without(list, nodes []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(list), func(n int32) bool { return slices.Contains(nodes, n) })
}

// eligible returns the ELR that results from the ISR change, before a leader is elected.
func (c *partitionChange) eligible() []int32 {
	var elr []int32
	for _, node := range slices.Concat(c.old.ELR, c.old.ISR, c.leftInBatch) {
		if slices.Contains(c.replicas, node) && !slices.Contains(c.isr, node) && !slices.Contains(c.lostData, node) && !slices.Contains(elr, node) {
			elr = append(elr, node)
		}
	}
	return c.elrIfUnderMinISR(elr)
}

// elrIfUnderMinISR returns elr if the ISR is too small for the high watermark to advance, and nil
// otherwise.
func (c *partitionChange) elrIfUnderMinISR(elr []int32) []int32 {
	if c.noELR || len(c.isr) >= min(c.minISR, len(c.replicas)) {
		return nil
	}
	return elr
}

// elect chooses a leader. unclean is set if the leader comes from neither the ISR nor the ELR.
func (c *partitionChange) elect(lastKnown int32) (leader int32, unclean bool) {
	candidates := append([]int32{c.old.Leader}, c.replicas...)
	if c.election == electPreferred {
		candidates[0], candidates[1] = candidates[1], candidates[0]
	}
	withSpace := c.withDiskSpace(c.isr)
	for _, isr := range [][]int32{without(withSpace, c.resting), withSpace, c.isr} {
		for _, node := range candidates {
			if slices.Contains(isr, node) && c.acceptable(node) {
				return node, false
			}
		}
	}
	if c.recovery != nil {
		return c.recover(c.recovery, lastKnown)
	}
	for _, node := range c.replicas {
		if slices.Contains(c.elr, node) && c.acceptable(node) {
			return node, false
		}
	}
	if len(c.isr) == 0 && len(c.elr) == 0 && lastKnown != metadata.NoLeader && c.acceptable(lastKnown) {
		sometimes.Reached(sometimes.LastLeaderElection)
		return lastKnown, true
	}
	if c.election == electUnclean {
		for _, node := range c.replicas {
			if c.acceptable(node) {
				return node, true
			}
		}
	}
	return metadata.NoLeader, false
}

// withDiskSpace returns the nodes whose disks are not full, which an election prefers. If the
// leader requested the change, it returns all nodes, so that an ISR change never moves the
// leadership. A leader reports its own full disk in a separate request.
func (c *partitionChange) withDiskSpace(nodes []int32) []int32 {
	if c.byLeader {
		return nodes
	}
	return slices.DeleteFunc(slices.Clone(nodes), c.full)
}

// inOrder returns a new slice with nodes in replica order, so that equal sets compare equal.
func (c *partitionChange) inOrder(nodes []int32) []int32 {
	var ordered []int32
	for _, node := range c.replicas {
		if slices.Contains(nodes, node) {
			ordered = append(ordered, node)
		}
	}
	return ordered
}

// change returns a partitionChange that is initialized from the image and the topic's configs. The
// caller then sets the fields that it wants to change.
func (p *Plan) change(topic *metadata.Topic, partition *metadata.Partition) *partitionChange {
	settings := p.topicConfig(topic.Name)
	c := &partitionChange{
		old:        partition,
		lastLeader: partition.Leader,
		minISR:     int(settings.MinInsyncReplicas),
		noELR:      p.Image().FeatureLevel(metadata.EligibleLeaderReplicas) == 0,
		acceptable: p.Image().Active,
		full:       p.full(topic, partition),
		resting:    without(inMaintenance(p.Image()), []int32{partition.Leader}),
		election:   electAny,
		targetISR:  partition.ISR,
		replicas:   partition.Replicas,
		adding:     partition.Adding,
		removing:   partition.Removing,
	}
	c.awaitsConsent = settings.Tiered && p.confirmsTier(topic, partition)
	c.verifies = func(node int32) bool {
		broker := p.Image().Brokers[node]
		return broker != nil && broker.Serves()
	}
	if settings.UncleanLeaderElection {
		c.election = electUnclean
	}
	return c
}

// full returns a predicate for the replicas of a partition that are out of disk space or damaged.
func (p *Plan) full(topic *metadata.Topic, partition *metadata.Partition) func(node int32) bool {
	if p.settings.Full == nil {
		return func(int32) bool { return false }
	}
	index := int32(slices.Index(topic.Partitions, partition))
	return func(node int32) bool { return p.settings.Full(node, topic.ID, index) }
}

// commit builds the change, and adds it to the batch unless it is a no-op. It returns the resulting
// partition, and reports whether it changed.
func (p *Plan) commit(topic *metadata.Topic, index int32, c *partitionChange) (*metadata.Partition, bool) {
	defer delete(p.leftISR, metadata.PartitionID{TopicID: topic.ID, Index: index})
	if len(c.targetISR) == 0 {
		c.recovery = p.recovery(topic.ID, index, c.old)
	}
	if slices.Contains(c.removing, c.old.Leader) && slices.Contains(c.targetISR, c.old.Leader) {
		c.awaitsHandover = p.settings.awaitsHandover(p.Image(), topic, index, without(c.targetISR, c.removing))
	}
	model := p.modelOf(topic, index, c)
	next, changed := c.build()
	if c.postponed {
		p.awaited = append(p.awaited, c.old.Leader)
	}
	if !changed {
		next = *c.old
	}
	if p.violation == nil {
		p.violation = checkChange(topic, index, c, &next, model)
	}
	if !changed {
		return c.old, false
	}
	lastInSync := p.lastInSync(topic, index, c.old)
	if c.abandonsAbsent {
		lastInSync = slices.DeleteFunc(lastInSync, func(node int32) bool { return !c.acceptable(node) })
	}
	p.setPartition(topic, index, &next, lastInSync)
	if c.risksLoss {
		p.unclean = append(p.unclean, UncleanElection{topic.Name, index, next.Leader, next.LeaderEpoch})
	}
	if c.recovery != nil && len(next.Replicas) > 1 {
		p.noteElected(c.recovery.logs[next.Leader])
	}
	return &next, true
}
