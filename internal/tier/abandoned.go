package tier

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"odradek/internal/tier/format"
)

// A manifest other than the committed one is normally garbage: its commit has failed, or a successor
// has replaced it. After a rollback of the cluster's disks or an unclean election, it may instead list
// the only copy of some records. Its name does not show which, so a sweep compares its records with
// the partition's before it deletes anything.

// review is what a leader has learned about a manifest that is not the committed one.
type review struct {
	// garbage is set if the manifest has no record that the partition lacks.
	garbage bool
	// seenAt is the committed version when the manifest was first listed.
	seenAt int64
}

// errAdopted means that a sweep has committed another manifest, so that its listing is outdated.
var errAdopted = errors.New("a manifest was adopted")

// reviewManifests returns the name of a listed manifest whose objects must be kept, or "". It adopts
// one that continues the log instead, and then returns errAdopted.
func (l *Leader) reviewManifests(st Status, stored listing, committed *format.Manifest) (kept string, err error) {
	before := l.schedule.reviews
	if l.schedule.reviews = nil; !st.Policy.Tiered {
		return "", nil // the operator has asked for the deletion of all objects
	}
	marks := format.AbandonedAmong(stored.sizes, l.partition)
	for _, name := range format.ManifestsAmong(stored.sizes, l.partition) {
		if name == committed.Name {
			continue
		}
		r, known := before[name]
		if !known {
			r.seenAt = committed.Version
		}
		if !r.garbage && !slices.ContainsFunc(marks, func(a format.Abandoned) bool { return a.Manifest == name }) {
			if r.garbage, err = l.reviewManifest(st, stored, committed, name, r.seenAt); err != nil {
				return "", err
			}
		}
		if l.schedule.reviews == nil {
			l.schedule.reviews = map[string]review{}
		}
		if l.schedule.reviews[name] = r; !r.garbage {
			kept = cmp.Or(kept, name)
		}
	}
	return kept, nil
}

// reviewManifest reports whether a manifest is garbage. Otherwise it adopts or marks it, if it can.
func (l *Leader) reviewManifest(st Status, stored listing, committed *format.Manifest, name string, seenAt int64) (garbage bool, err error) {
	m, err := format.UnlessDamaged(func() (*format.Manifest, error) { return format.Load(l.ctx, l.node.store, l.partition, name) })
	if m == nil {
		return err == nil, err
	}
	if m.Version == 1 && m.Restored != nil {
		return true, nil // an interrupted restore has left it
	}
	var end int64 // of the records that only m lists
	for _, s := range m.Segments {
		if indexOf(committed, s) < 0 && stored.has(s.Stem+format.LogSuffix) {
			end = s.Next
		}
	}
	// A later epoch shows a successor or another history, even if no record is left to compare.
	isLater := m.LeaderEpoch > l.epoch
	if end == 0 || end <= st.Tier.Start && !isLater {
		return true, nil
	}
	if end > partitionEnd(st) && !isLater {
		if adopted, err := l.adoptContinuation(st, stored, committed, m); err != nil || adopted {
			return false, cmp.Or(err, errAdopted)
		}
	}
	if st, err = l.currentStatus(); err != nil {
		return false, err
	}
	offset := min(end, max(st.HighWatermark, st.Tier.End)) - 1
	own, err := l.ownBatchAt(st, committed, offset)
	if err != nil {
		return false, err
	}
	switch outcome, err := l.compare(own, m, offset); {
	case err != nil:
		return false, err
	case end <= partitionEnd(st) && (outcome == equal || outcome == incomparable && !isLater):
		return true, nil
	case isLater && committed.Version == seenAt:
		return false, nil // it may be a successor's, until this leader has committed another manifest
	case isLater && outcome == equal:
		return false, nil // a later leader can adopt it
	}
	l.node.cfg.Logger.Error("a manifest has records that the partition lacks", "partition", l.String(), "manifest", name)
	return false, format.MarkAbandoned(l.ctx, l.node.store, l.partition, name)
}

func partitionEnd(st Status) int64 { return max(st.Log.EndOffset(), st.Tier.End) }

// checkSegmentsBeyondEnd returns an error if a listed segment starts at an offset that the partition
// has not reached. Its manifest may be lost, so it is not garbage.
func (l *Leader) checkSegmentsBeyondEnd(st Status, stored listing) error {
	var first string
	end := partitionEnd(st)
	for key := range stored.sizes {
		if !strings.HasSuffix(key, format.LogSuffix) || first != "" && key > first {
			continue
		}
		if name, ok := format.ParseName(strings.TrimPrefix(key, stored.prefix)); ok && name.LeaderEpoch <= l.epoch && name.Number >= end {
			first = key
		}
	}
	if first == "" {
		return nil
	}
	return fmt.Errorf("%s has records after the partition's end, as after a rollback of the cluster's disks, so no object of the partition is deleted until producers reach that offset. "+
		"Save them with `odradek restore --topic %s --as NAME --allow-missing`", first, l.topic)
}

// abandonedError explains what to do about a manifest that reviewManifests keeps.
func (l *Leader) abandonedError(name string) error {
	return fmt.Errorf("%s%s has records that the partition lacks, as after a rollback of the cluster's disks, so no object of the partition is deleted. "+
		"Save them with `odradek restore --topic %s --as NAME --backup BACKUP`, with a backup from before the rollback or the one that a plan without --backup names, and then delete that manifest",
		l.partition.Prefix(), name, l.topic)
}
