package decide

import (
	"slices"

	"odradek/broker/metadata"
	"odradek/broker/protocol/health"
)

// Kafka replaces a running leader only when its session expires, so until then it loses no record that the
// leader has acknowledged alone. A broker that does that therefore needs a lease, which is the mark
// metadata.AcksAlone. It is not fenced early, and a demotion waits until it has handed over.

// AcksAloneTag is an empty tagged field of BrokerHeartbeat. It requests or keeps the lease.
const AcksAloneTag = 1<<20 + 6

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

// tails maps a leader's partitions that have a tail to the followers that have copied it.
type tails map[tailKey]nodeSet

type tailKey struct {
	topic string
	index int32
}

func tailsOf(handover *health.Handover) tails {
	t := tails{}
	for _, tail := range handover.Tails {
		t[tailKey{tail.Topic, tail.Index}] = tail.CopiedBy
	}
	return t
}

// heirs returns the candidates that may replace a demoted leader with a lease. Those have every record that
// it has acknowledged. If none has, the partition waits as in Kafka, even for as long as the fault lasts.
func (d Diagnosis) heirs(leader int32, key tailKey, candidates nodeSet) nodeSet {
	reported, handsOver := d.handovers[leader]
	if !handsOver {
		return nil
	}
	if copiedBy, hasTail := reported[key]; hasTail {
		return candidates.where(copiedBy.has)
	}
	return candidates
}

// isUncopied reports whether a demoted leader has reported a tail that no healthy follower has.
func (d Diagnosis) isUncopied(leader int32, key tailKey) bool {
	copiedBy, hasTail := d.handovers[leader][key]
	return hasTail && !overlaps(copiedBy, d.healthy)
}
