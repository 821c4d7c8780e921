package tier

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"odradek/broker/tier/format"
)

// separateHistories reviews a listing, marks an abandoned history that it finds, and removes those that
// are marked from the listing. It returns the objects and marks that an operator has given up. kept
// explains why no object of the partition may be deleted, or is nil.
func (l *Leader) separateHistories(st Status, stored listing, committed *format.Manifest) (discarded []string, kept, err error) {
	all := maps.Clone(stored.sizes)
	marks, err := format.OmitAbandoned(l.ctx, l.node.store, l.partition, stored.sizes)
	if err != nil {
		return nil, nil, err
	}
	for _, mark := range marks {
		if isCommitted(mark, committed) { // the disks have returned to that history
			if !l.deleteObjects([]string{mark.Name}) {
				return nil, nil, errors.Join(fmt.Errorf("the outdated mark %s%s is not deleted yet", stored.prefix, mark.Name), l.schedule.deletions.failure)
			}
			return nil, nil, errListingOutdated
		}
		if !mark.Discarded {
			kept = l.abandonedError(mark)
			continue
		}
		left := slices.DeleteFunc(mark.Own, func(name string) bool { _, listed := all[stored.prefix+name]; return !listed })
		if discarded = append(discarded, left...); len(left) == 0 {
			discarded = append(discarded, mark.Name) // last, or its objects would be marked again
		}
	}
	r := &reviewer{Leader: l, st: st, stored: stored, committed: committed}
	if err := r.run(); err != nil {
		return nil, nil, err
	}
	switch name, v := r.worst(); {
	case v == abandoned:
		// Records that were deleted during the review are missing from the log, but not lost.
		if now, err := l.currentStatus(); err != nil || now.Tier.Start != st.Tier.Start {
			return nil, nil, cmp.Or(err, errListingOutdated)
		}
		mark, err := r.describeAbandoned()
		if err == nil {
			l.node.cfg.Logger.Error("the object store has records that the partition lacks", "partition", l.String(), "object", name)
			err = mark.Save(l.ctx, l.node.store, l.partition)
		}
		if kept = l.abandonedError(mark); err != nil {
			kept = fmt.Errorf("%s%s has records that the partition lacks, and marking it has failed: %w", stored.prefix, name, err)
		}
	case v > garbage && kept == nil:
		kept = fmt.Errorf("%s%s is from a later leader epoch than %d, as after a rollback of the cluster's disks, so no object of the partition is deleted. "+
			"To adopt it, keep producers stopped, and restart the partition's leader until it has reached the epoch in that name. "+
			"To get its records as another topic, use `odradek restore --topic %s --as NAME`",
			stored.prefix, name, l.epoch, l.topic)
	}
	return discarded, kept, nil
}

// markWithoutManifest is separateHistories for a partition that can't be swept, because its manifest is
// lost. A rollback may be the reason. It reports whether it has adopted another manifest.
func (l *Leader) markWithoutManifest(st Status) (adopted bool, err error) {
	if err := l.node.sweepers.acquire(l.ctx); err != nil {
		return false, err
	}
	defer l.node.sweepers.release()
	stored, err := l.node.list(l.ctx, l.partition)
	if err != nil {
		return false, err
	}
	_, kept, err := l.separateHistories(st, stored, &format.Manifest{Version: st.Tier.Version})
	if errors.Is(err, errListingOutdated) {
		return true, nil
	}
	return false, errors.Join(err, l.setDisplaced(kept))
}

// isCommitted reports whether the committed manifest uses one of a mark's own objects.
func isCommitted(mark format.Abandoned, committed *format.Manifest) bool {
	return slices.ContainsFunc(committed.Objects(), func(name string) bool {
		_, found := slices.BinarySearch(mark.Own, name)
		return found
	})
}

// describeAbandoned returns the mark for the objects that a review has found to be abandoned.
func (r *reviewer) describeAbandoned() (mark format.Abandoned, err error) {
	isOwn := map[string]bool{}
	add := func(s format.Segment, own bool) {
		isOwn[s.Stem+format.LogSuffix], isOwn[s.Stem+format.IndexSuffix] = own, own
	}
	others := r.stored.segmentsExcept(r.committed)
	first := slices.IndexFunc(others, func(s format.Segment) bool { return r.reviews[s.Stem+format.LogSuffix].verdict == abandoned })
	for i, s := range others {
		if own := r.reviews[s.Stem+format.LogSuffix].verdict == abandoned; own || i < first && len(r.manifests) == 0 {
			add(s, own)
		}
	}
	if len(r.manifests) == 0 { // only the offsets show which committed segments precede the history's own
		for _, s := range r.committed.Segments[:r.committed.SegmentAt(others[first].Base)] {
			add(s, false)
			mark.SharedEnd = s.Next
		}
	}
	for i, m := range r.manifests {
		for _, name := range m.Documents() {
			isOwn[name] = !slices.Contains(r.committed.Documents(), name)
		}
		// A segment from before the histories diverge can replace a lost one of either.
		outcome, sharedEnd := format.Equal, int64(0)
		for _, s := range m.Segments {
			if outcome == format.Equal && !r.isShared(s) {
				if outcome, err = r.compareAt(r.st, r.committed, m, s.Next-1); err == nil && outcome == format.Equal {
					outcome, err = r.compareWithin(m, s.Base, s.Next)
				} else if !r.stored.has(s.Stem+format.LogSuffix) && s.Next <= r.reviews[m.Name].seenEnd {
					outcome = format.Equal // it is lost, and its offsets were tiered before the rollback
				}
				if err != nil {
					return mark, err
				}
			}
			if add(s, outcome != format.Equal && !r.isShared(s)); outcome == format.Equal {
				sharedEnd = s.Next
			}
		}
		if i == 0 || sharedEnd < mark.SharedEnd {
			mark.SharedEnd = sharedEnd
		}
	}
	for _, name := range slices.Sorted(maps.Keys(isOwn)) {
		if isOwn[name] {
			mark.Own = append(mark.Own, name)
		} else {
			mark.Shared = append(mark.Shared, name)
		}
	}
	return mark, nil
}

// abandonedError explains what to do about a mark.
func (l *Leader) abandonedError(mark format.Abandoned) error {
	return fmt.Errorf("%s%s marks records that the partition lacks, as after a rollback of the cluster's disks, so no object of the partition is deleted. "+
		"Save them with `odradek restore --topic %s --as NAME --backup BACKUP --allow-missing`, with a backup from before the rollback or the one that a plan without --backup names. "+
		"Then rename the mark to %s, which deletes them",
		l.partition.Prefix(), mark.Name, l.topic, mark.DiscardedName())
}
