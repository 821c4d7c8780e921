package decide

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
	"odradek/broker/protocol/health"
)

// Kafka replaces a running leader only when its session expires, so until then it loses no record that the
// leader has acknowledged alone. A broker that does that therefore needs a lease, which is the mark
// metadata.AcksAlone. It is not fenced early, and is replaced only once it has handed over: it stops
// acknowledging alone, and reports which followers have its tails. That applies to a demotion, a preferred
// election and a reassignment. A node that stops starts the handover itself.
//
// A fenced node keeps the mark, also across a restart, because elections may wait for its tails (see awaitsTail).

// AcksAloneTag is an empty tagged field of BrokerHeartbeat. In a request, it requests or keeps the lease.
// In a response, it requests a handover.
const AcksAloneTag = 1<<20 + 6

// EndsLease reports whether the response to a node's heartbeat makes it hand over.
func EndsLease(resp *kmsg.BrokerHeartbeatResponse, node int32) bool {
	return hasTag(&resp.UnknownTags, AcksAloneTag) || health.Attached[health.Verdicts](&resp.UnknownTags).Of(node).Demoted
}

// markAcksAlone grants or ends a broker's lease, and returns its resulting registration.
func (p *Plan) markAcksAlone(broker *metadata.Broker, wanted bool) *metadata.Broker {
	if broker.Is(metadata.AcksAlone) == wanted {
		return broker
	}
	next := *broker
	next.Features, next.Cordoned = withoutLease(broker), false
	if wanted {
		next.Features = append(next.Features, metadata.FeatureRange{Name: metadata.AcksAlone})
	}
	p.add(&metadata.BrokerRecord{Broker: next})
	return &next
}

func withoutLease(broker *metadata.Broker) []metadata.FeatureRange {
	return slices.DeleteFunc(slices.Clone(broker.Features), func(f metadata.FeatureRange) bool { return f.Name == metadata.AcksAlone })
}

// changesOnlyLease reports whether two registrations describe the same process in the same state, except
// for its lease.
func changesOnlyLease(old, next *metadata.Broker) bool {
	return old != nil && old.Is(metadata.AcksAlone) != next.Is(metadata.AcksAlone) &&
		old.Epoch == next.Epoch && old.IncarnationID == next.IncarnationID && old.DirectoryID == next.DirectoryID &&
		old.Fenced == next.Fenced && old.ShuttingDown == next.ShuttingDown && slices.Equal(withoutLease(old), withoutLease(next))
}

// Tails maps a leader's partitions that have a tail to the followers that have copied it. It is nil if
// the leader is not handing over.
type Tails map[tailKey]nodeSet

type tailKey struct {
	topic string
	index int32
}

// TailsOf indexes a handover, which may be nil.
func TailsOf(handover *health.Handover) Tails {
	if handover == nil {
		return nil
	}
	t := Tails{}
	for _, tail := range handover.Tails {
		t[tailKey{tail.Topic, tail.Index}] = tail.CopiedBy
	}
	return t
}

// heirs returns the candidates that may replace a leader with a lease. Those have every record that it
// has acknowledged. If none has, the partition waits as in Kafka, even for as long as a fault lasts.
func (t Tails) heirs(key tailKey, candidates nodeSet) nodeSet {
	if t == nil {
		return nil
	}
	if copiedBy, hasTail := t[key]; hasTail {
		return candidates.where(copiedBy.has)
	}
	return candidates
}

// AwaitsHeir reports whether a partition has possible successors of its leader, but none that has the tail.
func AwaitsHeir(image *metadata.Image, leader int32, tail health.Tail) bool {
	partition := image.Topic(tail.Topic).Partition(tail.Index)
	if partition == nil {
		return false
	}
	successors := nodeSet(partition.ISR).minus(nodeSet{leader}).where(image.Active)
	for _, avoided := range []nodeSet{partition.Removing, inMaintenance(image)} {
		if others := successors.minus(avoided); len(others) > 0 {
			successors = others
		}
	}
	return len(successors) > 0 && !overlaps(successors, tail.CopiedBy)
}

// awaitsHandover reports whether a planned change must keep a partition's leader, because one of the
// possible successors may lack records that it has acknowledged.
func (s *Settings) awaitsHandover(image *metadata.Image, topic *metadata.Topic, index int32, successors nodeSet) bool {
	leader := image.Brokers[topic.Partition(index).Leader]
	if leader == nil || !image.Active(leader.ID) || !leader.Is(metadata.AcksAlone) || !leader.Is(metadata.HandsOver) {
		return false
	}
	return s.Tails == nil || len(s.Tails(leader.ID).heirs(tailKey{topic.Name, index}, successors)) < len(successors)
}

// postponesPreferred reports whether the election of a partition's preferred leader waits for a
// handover, and notes that for AwaitedHandovers.
func (p *Plan) postponesPreferred(topic *metadata.Topic, index int32) bool {
	partition := topic.Partition(index)
	preferred := nodeSet(partition.Replicas[:1]).where(nodeSet(partition.ISR).has).where(p.Image().Active)
	waits := len(preferred) > 0 && p.settings.awaitsHandover(p.Image(), topic, index, preferred)
	if waits {
		p.awaited = append(p.awaited, partition.Leader)
	}
	return waits
}

// AwaitedHandovers returns the leader of each partition whose planned change the plan has left out,
// because that leader has not handed over.
func (p *Plan) AwaitedHandovers() []int32 { return p.awaited }

// isUncopied reports whether a demoted leader has reported a tail that no healthy follower has.
func (d Diagnosis) isUncopied(leader int32, key tailKey) bool {
	copiedBy, hasTail := d.handovers[leader][key]
	return hasTail && !overlaps(copiedBy, d.healthy)
}
