package replica

import (
	"context"
	"errors"

	"odradek/broker/metadata"
	"odradek/broker/tier"
	"odradek/broker/tier/format"
)

// errTierNotAsked interrupts a copy that would discard records which the object store may have.
var errTierNotAsked = errors.New("the object store may have an intact copy")

// tierSource is the object store as a copySource.
type tierSource struct {
	node      *tier.Node // nil if the node has no store
	partition format.Partition
	tier      metadata.Tier
}

func (s *tierSource) String() string { return "the object store" }

func (s *tierSource) read(ctx context.Context, offset int64) (batches []byte, resume int64, err error) {
	if s.node == nil {
		return nil, 0, errNoStore
	}
	return s.node.Salvage(ctx, s.partition, s.tier, offset)
}

// addTier makes the object store the last source if it has offsets from start on, and reports whether
// it did so now. Only a discard needs that: otherwise, retention deletes the damaged local copy.
func (r *repair) addTier(start int64) (added bool) {
	p := r.repairer
	img := p.manager.image.Load()
	t := img.Tier(p.topicID, p.index)
	if r.asksTier || t.Empty() || t.End <= start {
		return false
	}
	source := &tierSource{p.manager.cfg.Tiers, format.Partition{ClusterID: img.ClusterID, TopicID: p.topicID, Index: p.index}, t}
	r.asksTier, r.copier.sources = true, append(r.copier.sources, source)
	return true
}
