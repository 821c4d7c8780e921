package tier

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"odradek/broker/tier/format"
)

// isSweepDue reports whether to sweep. That is at the start of an epoch, after a failure, for
// Flush, and periodically, because a request may take effect long after it has failed, a listing
// may be stale, and the store may lose objects at any time.
func (l *Leader) isSweepDue(st Status) bool {
	disabled := !st.Policy.Tiered && !l.schedule.sweptDisabled
	return disabled || !time.Now().Before(l.schedule.sweepAt) || l.isCheckRequested()
}

// isCheckRequested reports whether Flush or a reader that has met damage waits for a sweep.
func (l *Leader) isCheckRequested() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.checksDone < l.checksRequested
}

// sweep lists the partition's objects. It notes those that the committed manifest lacks in the
// store, and deletes those that can never be committed. After a failure, it stays due.
func (l *Leader) sweep(st Status, committed *format.Manifest) error {
	if err := l.node.sweepers.acquire(l.ctx); err != nil {
		return err
	}
	defer l.node.sweepers.release()
	l.mu.Lock()
	check := l.checksRequested
	l.mu.Unlock()
	l.schedule.sweepAt = time.Time{}
	stored, err := l.node.list(l.ctx, l.partition)
	if err != nil {
		return err
	}
	discarded, kept, err := l.separateHistories(st, stored, committed)
	if errors.Is(err, errListingOutdated) {
		l.Wake()
		return nil
	} else if err != nil {
		return err
	}
	displaced := l.setDisplaced(cmp.Or(kept, l.checkOutranked(st, stored)))
	intact, err := l.findMissing(stored, committed, st.Tier.Start, check)
	var obsoleteMarks []string
	if err == nil { // otherwise, some marks may not have been verified
		obsoleteMarks, err = l.updateMarks(stored)
	}
	if displaced != nil {
		return errors.Join(err, displaced)
	}
	garbage, garbageErr := l.findGarbage(st, stored, committed)
	if garbageErr != nil {
		return errors.Join(err, garbageErr)
	}
	if !l.deleteObjects(slices.Concat(garbage, obsoleteMarks, discarded)) {
		return errors.Join(err, l.schedule.deletions.failure)
	}
	if l.schedule.deletions.failure = nil; err != nil {
		return err
	}
	interval := l.node.cfg.SweepInterval
	if !intact || len(discarded) > 0 { // an operator may put the objects back, and a mark is deleted last
		interval = min(interval, l.node.cfg.TaskInterval)
	}
	l.schedule.sweepAt = time.Now().Add(interval)
	l.schedule.sweptDisabled = !st.Policy.Tiered && !st.Tier.Active
	return nil
}

// setDisplaced notes for Flush why no object may be deleted, and returns that.
func (l *Leader) setDisplaced(err error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.displaced = err
	return err
}

// checkOutranked returns an error if a manifest outranks all that this leader can write next, because a
// restore would then ignore its uploads.
func (l *Leader) checkOutranked(st Status, stored listing) error {
	if names := format.ManifestsAmong(stored.sizes, l.partition); len(names) > 0 {
		newest, _ := format.ParseName(names[0])
		if newest.LeaderEpoch > l.epoch || newest.LeaderEpoch == l.epoch && newest.Number > st.Tier.Version+1 {
			return fmt.Errorf("%s%s is newer than the committed version %d in leader epoch %d, so a restore would ignore this leader's uploads, and no object of the partition is deleted. "+
				"If `odradek backup verify` reports it as corrupt, delete it. If the cluster's disks were rolled back, save that manifest's records with `odradek restore --topic %s --as NAME`, and then delete it",
				stored.prefix, names[0], st.Tier.Version, l.epoch, l.topic)
		}
	}
	return nil
}

// findGarbage returns the names of the listed objects of failed uploads and of earlier leaders. It
// consumes the listing.
func (l *Leader) findGarbage(st Status, stored listing, committed *format.Manifest) (garbage []string, err error) {
	for _, name := range committed.Objects() {
		delete(stored.sizes, stored.prefix+name)
	}
	for _, key := range slices.Sorted(maps.Keys(stored.sizes)) {
		name := strings.TrimPrefix(key, stored.prefix)
		parsed, ok := format.ParseName(name)
		switch {
		case !ok || parsed.LeaderEpoch > l.epoch: // not ours, or a successor's
		case parsed.Suffix == format.ManifestSuffix && parsed.Number > st.Tier.Version+1:
			return nil, fmt.Errorf("%s is newer than the committed version %d, so the cluster's metadata may have been restored from an older copy: no object of the partition is deleted", key, st.Tier.Version)
		default:
			garbage = append(garbage, name)
		}
	}
	return garbage, nil
}
