package replica

import (
	"slices"

	"odradek/broker/metadata"
)

// preferredReadReplica returns the follower to which a consumer should be redirected, or -1 if it
// should read from this node. A follower never redirects, because the leader sent the consumer to
// it. p.mu is held.
func (p *Partition) preferredReadReplica(req *FetchRequest) int32 {
	if !p.manager.cfg.RackAwareReads || !req.AllowFollower || req.Rack == "" || req.fromFollower() || p.lead == nil {
		return metadata.NoLeader
	}
	for _, s := range p.readers.parked.followers {
		s.creditFollower() // the choice depends on which follower caught up last
	}
	brokers := p.manager.image.Load().Brokers
	return p.lead.nearest(req.Offset, func(id int32) bool {
		b := brokers[id]
		return b != nil && !b.Fenced && b.Rack == req.Rack
	})
}

// nearest chooses like Kafka's RackAwareReplicaSelector. It prefers the leader if that is in the
// consumer's rack. Among the followers in the rack, it prefers the longest log, then the most
// recently caught up, then the highest ID.
//
// Only in-sync followers that have the offset qualify. A lagging follower would make the consumer
// lag too, and the consumer would return to the leader only to be redirected again.
func (l *leaderState) nearest(offset int64, near func(id int32) bool) int32 {
	if near(l.self) {
		return metadata.NoLeader
	}
	var best *progress
	for _, f := range l.followers {
		if !slices.Contains(l.isr.committed, f.id) || f.logEndOffset < offset || f.logStartOffset > offset || !near(f.id) {
			continue
		}
		if best == nil || f.ahead(best) {
			best = f
		}
	}
	if best == nil {
		return metadata.NoLeader
	}
	return best.id
}

// ahead reports whether p is a better read replica than other.
func (p *progress) ahead(other *progress) bool {
	switch {
	case p.logEndOffset != other.logEndOffset:
		return p.logEndOffset > other.logEndOffset
	case !p.caughtUpAt.Equal(other.caughtUpAt):
		return p.caughtUpAt.After(other.caughtUpAt)
	}
	return p.id > other.id
}
