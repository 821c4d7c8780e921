package cluster

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"odradek/broker/metadata"
	"odradek/broker/protocol/changes"
	"odradek/internal/admin/doctor"
)

// deletedTopics adds the kept topics to the snapshot, except those that undo or a mirror has replaced.
// It also adds the displaced topics that await an append, even if they have been deleted.
func (e *examination) deletedTopics(ctx context.Context) error {
	byID := map[string]doctor.Deleted{}
	displaced, appended := map[string]doctor.Displaced{}, map[string]bool{}
	for _, node := range e.snapshot.Nodes {
		if node.Down || e.isStalled(node.ID) {
			continue
		}
		topics, err := changes.Call[[]changes.KeptTopic](ctx, e.client.Broker(int(node.ID)), changes.OpKept, changes.KeptQuery{Live: true, Sizes: true})
		if err != nil && !changes.IsUnsupported(err) {
			return err
		}
		for _, t := range topics {
			appended[t.ID] = appended[t.ID] || t.Appended // another node may lag
			switch {
			case t.AwaitsAppend() && t.LiveAs != "":
				displaced[t.ID] = doctor.Displaced{Name: t.LiveAs, FormerName: t.DisplacedFrom}
			case t.AwaitsAppend():
				displaced[t.ID] = doctor.Displaced{Name: t.Name, FormerName: t.DisplacedFrom, Expires: time.UnixMilli(t.ExpiresMs)}
			case t.LiveAs == "" && t.DisplacedFrom == "" && (!t.Mirror || t.Name != metadata.SchemasTopic):
				byID[t.ID] = doctor.Deleted{Name: t.Name, Expires: time.UnixMilli(t.ExpiresMs), Bytes: byID[t.ID].Bytes + t.Bytes}
			}
		}
	}
	e.snapshot.Deleted = slices.SortedFunc(maps.Values(byID), func(a, b doctor.Deleted) int { return cmp.Compare(a.Name, b.Name) })
	maps.DeleteFunc(displaced, func(id string, _ doctor.Displaced) bool { return appended[id] })
	e.snapshot.Displaced = slices.SortedFunc(maps.Values(displaced), func(a, b doctor.Displaced) int { return cmp.Compare(a.Name, b.Name) })
	return nil
}
