package tier

import (
	"errors"

	"odradek/internal/tier/format"
	"odradek/internal/tier/store"
)

// hasGap reports whether the local log starts after the offset from which uploads continue. That is
// normal before a partition's first upload. Otherwise the cluster's metadata was restored from an
// older copy, or local segments were lost.
func hasGap(st Status) bool { return st.Policy.Tiered && st.Log.StartOffset() > st.Tier.Next() }

// adoptNewest commits the store's latest manifest if that is newer than the metadata's, and reports
// whether it did. This recovers the commits that a restore of the metadata has undone. Without it,
// their segments would be deleted as garbage, although no replica has those records any more.
func (l *Leader) adoptNewest(st Status) (adopted bool, err error) {
	if err := l.node.readers.acquire(l.ctx); err != nil {
		return false, err
	}
	newest, err := format.Newest(l.ctx, l.node.store, l.partition)
	l.node.readers.release()
	if errors.Is(err, store.ErrNotFound) {
		return false, nil
	}
	if err != nil || newest.Version <= st.Tier.Version || newest.End < st.Tier.End || newest.LeaderEpoch > l.epoch {
		return false, err
	}
	l.node.cfg.Logger.Warn("adopting a manifest that is newer than the metadata", "partition", l.String(), "manifest", newest.Name, "committedVersion", st.Tier.Version)
	m := newest.Successor(newest.Version+1, l.epoch)
	if err := m.Save(l.ctx, l.node.store, l.partition); err != nil {
		return false, err
	}
	err = l.commitManifest(st.Tier, m)
	return err == nil, err
}
