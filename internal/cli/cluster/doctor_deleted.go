package cluster

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"odradek/broker/metadata"
	"odradek/internal/admin/doctor"
	"odradek/internal/protocol/changes"
)

// deletedTopics adds the kept topics to the snapshot, except those that undo or a mirror has replaced.
// It also adds the displaced topics that can be appended.
func (e *examination) deletedTopics(ctx context.Context) error {
	byID := map[string]doctor.Deleted{}
	for _, node := range e.snapshot.Nodes {
		if node.Down || e.isStalled(node.ID) {
			continue
		}
		topics, err := changes.Call[[]changes.KeptTopic](ctx, e.client.Broker(int(node.ID)), changes.OpKept, changes.KeptQuery{Live: true, Sizes: true})
		if err != nil && !changes.IsUnsupported(err) {
			return err
		}
		for _, t := range topics {
			if t.LiveAs != "" {
				e.addDisplaced(t)
			} else if t.DisplacedFrom == "" && (!t.Mirror || t.Name != metadata.SchemasTopic) {
				byID[t.ID] = doctor.Deleted{Name: t.Name, Expires: time.UnixMilli(t.ExpiresMs), Bytes: byID[t.ID].Bytes + t.Bytes}
			}
		}
	}
	e.snapshot.Deleted = slices.SortedFunc(maps.Values(byID), func(a, b doctor.Deleted) int { return cmp.Compare(a.Name, b.Name) })
	return nil
}

func (e *examination) addDisplaced(t changes.KeptTopic) {
	displaced := doctor.Displaced{Name: t.LiveAs, FormerName: t.DisplacedFrom}
	internal := metadata.HoldsGroupState(t.DisplacedFrom) || t.DisplacedFrom == metadata.SchemasTopic
	if t.DisplacedFrom != "" && !internal && !t.Mirror && !slices.Contains(e.snapshot.Displaced, displaced) {
		e.snapshot.Displaced = append(e.snapshot.Displaced, displaced)
	}
}
