package decide

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/aging"
	"odradek/broker/base/invariant"
	"odradek/broker/metadata"
	"odradek/broker/protocol/kept"
)

// The checks in this file apply only to new records. The existing image may come from an earlier
// release with other rules. So a partition that is already malformed is not checked until a change
// has repaired it.

// checkRecord checks a record against the image to which it is about to be applied.
func (p *Plan) checkRecord(record metadata.Record) error {
	image := p.Image()
	if level := metadata.RecordLevel(record); level > image.Level() {
		return invariant.Violated("controller/record-level", "%T requires metadata.version %s, but the cluster has %s",
			record, metadata.LevelName(level), metadata.LevelName(image.Level()))
	}
	switch r := record.(type) {
	case *metadata.PartitionRecord:
		topic := image.TopicByID(r.TopicID)
		if topic == nil {
			return nil // the builder rejects it
		}
		old := topic.Partition(r.Index)
		left := p.leftISR[metadata.PartitionID{TopicID: r.TopicID, Index: r.Index}]
		defect := transitionDefect(image, old, &r.Partition, left)
		if old == nil && r.Partition.Leader == metadata.NoLeader && kept.Find(image, r.TopicID).IsKept() {
			defect = partitionDefect(&r.Partition) // it is being restored, and so has a history
		}
		if defect != "" {
			return invariant.Violated("controller/partition-transition", "%s-%d: %s: from %+v to %+v", topic.Name, r.Index, defect, old, r.Partition)
		}
	case *metadata.TierRecord:
		topic, old := image.TopicByID(r.TopicID), image.Tier(r.TopicID, r.Index)
		if topic == nil {
			return nil // the builder rejects it
		}
		// A restored partition may have had no upload since tiering was enabled again.
		tiered := p.topicConfig(topic.Name).Tiered && (r.Tier.Active || !kept.Find(image, r.TopicID).IsKept())
		if defect := tierTransitionDefect(old, r.Tier, tiered); defect != "" {
			return invariant.Violated("controller/tier-transition", "%s-%d: %s: from %+v to %+v", topic.Name, r.Index, defect, old, r.Tier)
		}
	case *metadata.BrokerRecord:
		if defect := p.registrationDefect(&r.Broker); defect != "" {
			return invariant.Violated("controller/registration", "%s: from %+v to %+v", defect, image.Brokers[r.Broker.ID], r.Broker)
		}
	case *metadata.BrokerStateRecord:
		if old := image.Brokers[r.ID]; old != nil && !isLegalStateChange(old, r) {
			return invariant.Violated("controller/broker-state", "from fenced %t and shutting down %t to %+v", old.Fenced, old.ShuttingDown, *r)
		}
	case *metadata.ConfigRecord:
		if r.Resource.Type == metadata.ResourceTopic && image.Topic(r.Resource.Name) == nil {
			return invariant.Violated("controller/config-of-existing-topic", "%s is changed for the unknown topic %q", r.Key, r.Resource.Name)
		}
	case *metadata.FeatureRecord:
		if r.Name == metadata.MetadataVersion && r.Level < image.Level() {
			return invariant.Violated("controller/record-level", "metadata.version decreases from %d to %d", image.Level(), r.Level)
		}
	}
	return nil
}

// registrationDefect returns the rule that a new registration breaks, or "".
func (p *Plan) registrationDefect(next *metadata.Broker) string {
	for id, other := range p.Image().Brokers {
		if id != next.ID && other.DirectoryID == next.DirectoryID {
			return "the directory belongs to another node"
		}
	}
	switch old := p.Image().Brokers[next.ID]; {
	case changesOnlyLease(old, next):
	case !next.Fenced || next.ShuttingDown:
		return "the process does not start fenced"
	case next.Epoch <= int64(p.base.Version) || old != nil && next.Epoch <= old.Epoch:
		return "the broker epoch may have been used before"
	case old != nil && old.IncarnationID == next.IncarnationID:
		return "the process is already registered"
	}
	return ""
}

// isLegalStateChange reports whether a registered node may change from its state in old to the
// fenced and shutting-down state in next. A controlled shutdown can't be canceled before the node
// is fenced. Unfencing a node always clears its ShuttingDown flag.
func isLegalStateChange(old *metadata.Broker, next *metadata.BrokerStateRecord) bool {
	switch {
	case !next.Fenced && !next.ShuttingDown:
		return old.Fenced
	case next.Fenced && next.ShuttingDown:
		return old.Fenced != old.ShuttingDown
	}
	return !old.Fenced && !old.ShuttingDown
}

// partitionDefect returns the rule that a partition's state breaks, or "".
func partitionDefect(p *metadata.Partition) string {
	hasLeader := p.Leader != metadata.NoLeader
	switch {
	case len(p.Replicas) == 0 || !isSetWithin(p.Replicas, p.Replicas):
		return "the replicas are empty or not distinct"
	case !isSetWithin(p.ISR, p.Replicas) || !isSetWithin(p.ELR, p.Replicas) || overlaps(p.ISR, p.ELR):
		return "the ISR and the ELR are not disjoint subsets of the replicas"
	case !isSetWithin(p.Adding, p.Replicas) || !isSetWithin(p.Removing, p.Replicas) || overlaps(p.Adding, p.Removing):
		return "the added and the removed replicas are not disjoint subsets of the replicas"
	case max(len(p.Adding), len(p.Removing)) == len(p.Replicas):
		return "the reassignment has no original or no target replicas"
	case hasLeader && !slices.Contains(p.ISR, p.Leader):
		return "the leader is not in the ISR"
	case p.LastKnownLeader != metadata.NoLeader && (hasLeader || !slices.Contains(p.Replicas, p.LastKnownLeader)):
		return "the last known leader is not a replica of a leaderless partition"
	}
	return ""
}

// transitionDefect returns the rule that a partition record breaks, or "". old is nil for a new
// partition. leftInBatch is as in partitionChange.
func transitionDefect(image *metadata.Image, old, next *metadata.Partition, leftInBatch []int32) string {
	if old != nil && partitionDefect(old) != "" {
		return ""
	}
	if defect := partitionDefect(next); defect != "" {
		return defect
	}
	for _, node := range next.ISR {
		isNew := old == nil || !slices.Contains(old.ISR, node) || node == next.Leader && node != old.Leader
		if isNew && !image.Active(node) {
			return "an inactive node joins the ISR or becomes the leader"
		}
	}
	if old == nil {
		if next.Leader == metadata.NoLeader || int64(next.LeaderEpoch) != aging.LeaderEpoch.First() || next.PartitionEpoch != 0 || len(next.ELR) > 0 || next.Reassigning() {
			return "a new partition has no leader, or has a history"
		}
		return ""
	}
	for _, node := range next.ELR {
		if !slices.Contains(old.ISR, node) && !slices.Contains(old.ELR, node) && !slices.Contains(leftInBatch, node) {
			return "a replica that was not in sync joins the ELR"
		}
	}
	switch {
	case next.PartitionEpoch != old.PartitionEpoch+1:
		return "the partition epoch does not increase by one"
	case next.Leader != old.Leader && next.LeaderEpoch <= old.LeaderEpoch && old.LeaderEpoch < leaderEpochMax:
		return "the leader changes within a leader epoch"
	}
	return reassignmentDefect(old, next)
}

// reassignmentDefect returns the rule that a change of the replicas breaks, or "". The original
// replicas are those from before the reassignment.
func reassignmentDefect(old, next *metadata.Partition) string {
	isOriginal := func(node int32) bool {
		return slices.Contains(old.Replicas, node) && !slices.Contains(old.Adding, node)
	}
	for _, node := range old.Replicas {
		if isOriginal(node) && !slices.Contains(next.Replicas, node) && (next.Reassigning() || len(next.ISR) == 0) {
			return "an original replica is removed before the reassignment is complete"
		}
	}
	for _, node := range next.Replicas {
		switch adding := slices.Contains(next.Adding, node); {
		case isOriginal(node) && adding:
			return "an original replica is listed as added"
		case isOriginal(node), adding, slices.Contains(next.Removing, node):
		case next.Reassigning() || !slices.Contains(next.ISR, node):
			return "an added replica becomes permanent before all added replicas are in sync"
		}
	}
	return ""
}

// checkChange checks that next is a valid result of the partition change c. It also compares next
// with the reference model, which is nil unless the expensive assertions are enabled.
func checkChange(topic *metadata.Topic, index int32, c *partitionChange, next *metadata.Partition, model *partitionModel) error {
	if partitionDefect(c.old) != "" {
		return nil
	}
	if defect := changeDefect(c, next); defect != "" {
		return invariant.Violated("controller/partition-change", "%s-%d: %s: from %+v to %+v", topic.Name, index, defect, *c.old, *next)
	}
	if model == nil {
		return nil
	}
	if defect := model.defect(next); defect != "" {
		return invariant.Violated("controller/partition-model", "%s-%d: %s: from %+v to %+v", topic.Name, index, defect, *c.old, *next)
	}
	return nil
}

func changeDefect(c *partitionChange, next *metadata.Partition) string {
	old := c.old
	needsEpoch := next.Leader != old.Leader || !isSetWithin(old.Replicas, next.Replicas) || c.endsEpoch && old.Leader != metadata.NoLeader
	switch step := next.LeaderEpoch - old.LeaderEpoch; {
	case needsEpoch && step < 1:
		return "the change needs a new leader epoch"
	case !needsEpoch && step != 0, step > 1 && c.recovery == nil:
		return "the leader epoch increases without a reason"
	case overlaps(c.lostData, next.ELR):
		return "a replica that may have lost records is in the ELR"
	case c.byLeader:
		return ""
	}
	for _, node := range next.ISR {
		switch {
		case slices.Contains(old.ISR, node):
		case node != next.Leader:
			return "a follower joins the ISR without a request from the leader"
		case slices.Contains(old.ELR, node), node == old.LastKnownLeader, c.recovery != nil, c.election == electUnclean:
		default:
			return "an unclean election was neither enabled nor requested"
		}
	}
	return ""
}

// checkDecision checks the image after all records of one guarded decision (see Guard) have been
// added. It scans all partitions only for decisions that have already done such a scan themselves,
// such as fencing a node.
func (p *Plan) checkDecision(records []metadata.Record) error {
	for _, record := range records {
		var err error
		switch r := record.(type) {
		case *metadata.BrokerRecord:
			if old := p.base.Brokers[r.Broker.ID]; old == nil || old.Epoch != r.Broker.Epoch { // not just its lease
				err = p.checkLeftISRs(r.Broker.ID)
			}
		case *metadata.RemoveBrokerRecord:
			err = p.checkLeftISRs(r.ID)
		case *metadata.BrokerStateRecord:
			if r.Fenced != r.ShuttingDown { // it was active until now
				err = p.checkLeftISRs(r.ID)
			}
		}
		if err != nil {
			return err
		}
	}
	if invariant.Expensive() {
		return p.checkNothingIsDue(records)
	}
	return nil
}

// checkLeftISRs checks that an inactive node is in no ISR, and so leads no partition.
func (p *Plan) checkLeftISRs(node int32) error {
	if p.Image().Active(node) {
		return nil
	}
	for topic := range p.Image().AllTopics() {
		for index, partition := range topic.Partitions {
			if slices.Contains(partition.ISR, node) {
				return invariant.Violated("controller/inactive-node-in-isr", "node %d is inactive, but %s-%d is %+v", node, topic.Name, index, *partition)
			}
		}
	}
	return nil
}

// checkProducerIDs checks that a response grants exactly the producer IDs that the request's
// records have marked as allocated. first is the image's NextProducerID before the request.
func (p *Plan) checkProducerIDs(resp kmsg.Response, first int64) error {
	if _, restores := resp.(*kmsg.CreateTopicsResponse); restores {
		return nil // a restored topic skips IDs: see effect.restoredAsRequested
	}
	start, count, granted := first, int64(0), false
	if block, ok := resp.(*kmsg.AllocateProducerIDsResponse); ok && block.ErrorCode == 0 {
		start, count, granted = block.ProducerIDStart, int64(block.ProducerIDLen), true
		first = max(first, aging.ProducerID.First())
	}
	if next := p.Image().NextProducerID; start != first || start+count != next || granted && count <= 0 {
		return invariant.Violated("controller/producer-id-block", "the response has %d IDs from %d, and the next ID changes from %d to %d", count, start, first, next)
	}
	return nil
}

// isSetWithin reports whether nodes are distinct members of all.
func isSetWithin(nodes, all []int32) bool {
	for i, node := range nodes {
		if slices.Index(nodes, node) != i || slices.Index(all, node) < 0 {
			return false
		}
	}
	return true
}

func overlaps(a, b []int32) bool {
	return slices.ContainsFunc(a, func(node int32) bool { return slices.Contains(b, node) })
}
