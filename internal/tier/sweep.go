package tier

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"odradek/internal/tier/format"
	"odradek/internal/tier/store"
)

// deleteReplaced deletes the objects of a manifest that its committed successor does not use. It
// leaves what it can't delete to the next sweep.
func (l *Leader) deleteReplaced(replaced, committed *format.Manifest) {
	if l.deleteUnused(replaced.Objects(), committed) != nil {
		l.schedule.sweepAt = time.Time{}
	}
}

// deleteUnused deletes the named objects that the committed manifest does not use, in order.
func (l *Leader) deleteUnused(names []string, committed *format.Manifest) error {
	used := make(map[string]bool)
	for _, name := range committed.Objects() {
		used[name] = true
	}
	for _, name := range names {
		if used[name] {
			continue
		}
		if err := l.node.store.Delete(l.ctx, l.partition.Prefix()+name); err != nil {
			return fmt.Errorf("delete %s%s: %w", l.partition.Prefix(), name, err)
		}
	}
	return nil
}

// sweepIfDue deletes the partition's objects that can never be committed: those of failed uploads
// and of earlier leaders. It runs at the start of an epoch, after a failure, and periodically,
// because a request may take effect long after it has failed, and a listing may be stale.
func (l *Leader) sweepIfDue(st Status, committed *format.Manifest) error {
	disabled := !st.Policy.Tiered && !l.schedule.sweptDisabled
	if time.Now().Before(l.schedule.sweepAt) && !disabled {
		return nil
	}
	if err := l.node.uploaders.acquire(l.ctx); err != nil {
		return err
	}
	defer l.node.uploaders.release()
	sizes, err := store.Sizes(l.ctx, l.node.store, l.partition.Prefix())
	if err != nil {
		return err
	}
	var manifests, others []string
	for _, key := range slices.Sorted(maps.Keys(sizes)) {
		name := strings.TrimPrefix(key, l.partition.Prefix())
		parsed, ok := format.ParseName(name)
		switch {
		case !ok || parsed.LeaderEpoch > l.epoch: // not ours, or a successor's
		case parsed.Suffix != format.ManifestSuffix:
			others = append(others, name)
		case parsed.Number > st.Tier.Version+1:
			return fmt.Errorf("%s is newer than the committed version %d, so the cluster's metadata may have been restored from an older copy: no object of the partition is deleted", key, st.Tier.Version)
		default:
			manifests = append(manifests, name)
		}
	}
	// Manifests go first, so that a restore never finds one whose segments are missing.
	if err := l.deleteUnused(append(manifests, others...), committed); err != nil {
		return err
	}
	l.schedule.sweepAt = time.Now().Add(l.node.cfg.SweepInterval)
	l.schedule.sweptDisabled = !st.Policy.Tiered && !st.Tier.Active
	return nil
}
