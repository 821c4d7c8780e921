package tier

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"odradek/broker/record"
	"odradek/internal/tier/format"
)

// A manifest or segment that is not committed is normally garbage: its commit has failed, or a successor
// has replaced it. After a rollback of the cluster's disks or an unclean election, it may instead have
// the only copy of some records. Its name does not show which, so a sweep compares its records with
// the partition's before it deletes anything.

// verdict is what a leader has concluded about an object. A higher one takes precedence.
type verdict int

const (
	unreviewed verdict = iota
	// garbage has no record that the partition lacks.
	garbage
	// adoptable continues the partition, but only a leader with a later epoch can commit it.
	adoptable
	// abandoned has records that the partition lacks.
	abandoned
	// contested has a later epoch. It may be a successor's, until this leader has committed again.
	contested
)

// review is the state of an object that the committed manifest does not use.
type review struct {
	verdict verdict
	// seenAt is the committed version when the object was first listed.
	seenAt int64
}

// errListingOutdated means that a sweep has adopted a manifest or deleted a mark, and must start again.
var errListingOutdated = errors.New("the listing is outdated")

// reviewer reviews the objects of one listing.
type reviewer struct {
	*Leader
	st        Status
	stored    listing
	committed *format.Manifest
	// reviews has the results by name, and manifests those that are abandoned.
	reviews   map[string]review
	manifests []*format.Manifest
}

// disown spares the next sweep the review of objects that this leader has written or replaced.
func (l *Leader) disown(names ...string) {
	if l.schedule.reviews == nil {
		l.schedule.reviews = map[string]review{}
	}
	for _, name := range names {
		l.schedule.reviews[name] = review{verdict: garbage}
	}
}

// run reviews the listed manifests and segments that are not committed. It returns errListingOutdated
// after it has adopted a manifest that continues the log.
func (r *reviewer) run() error {
	r.reviews = map[string]review{}
	for _, name := range format.ManifestsAmong(r.stored.sizes, r.partition) {
		if name != r.committed.Name {
			if err := r.record(name, func() (verdict, error) { return r.reviewManifest(name) }); err != nil {
				return err
			}
		}
	}
	for _, s := range r.stored.segmentsExcept(r.committed) {
		if name := s.Stem + format.LogSuffix; r.reviews[name].verdict == unreviewed {
			if err := r.record(name, func() (verdict, error) { return r.reviewSegment(s) }); err != nil {
				return err
			}
		}
	}
	if r.schedule.reviews, r.schedule.reviewed = r.reviews, true; len(r.reviews) == 0 {
		r.schedule.reviews = nil
	}
	return nil
}

// record stores the result of judge, unless an earlier sweep has found the object to be garbage.
func (r *reviewer) record(name string, judge func() (verdict, error)) (err error) {
	each, known := r.schedule.reviews[name]
	if !known {
		each.seenAt = r.committed.Version
	}
	if r.reviews[name] = each; each.verdict != garbage {
		each.verdict, err = judge()
	}
	r.reviews[name] = each
	return err
}

// isContested reports whether an object that is being reviewed may be a successor's.
func (r *reviewer) isContested(name string) bool {
	parsed, _ := format.ParseName(name)
	return parsed.LeaderEpoch > r.epoch && r.reviews[name].seenAt == r.committed.Version
}

// worst returns an object with the highest verdict, preferably a manifest.
func (r *reviewer) worst() (name string, v verdict) {
	rank := func(name string) string { return fmt.Sprint(strings.HasSuffix(name, format.ManifestSuffix), name) }
	for each, found := range r.reviews {
		if found.verdict > v || found.verdict == v && v > garbage && rank(each) > rank(name) {
			name, v = each, found.verdict
		}
	}
	return name, v
}

// reviewManifest judges a manifest, and also its segments if it can be compared with the partition.
func (r *reviewer) reviewManifest(name string) (v verdict, err error) {
	m, err := format.UnlessDamaged(func() (*format.Manifest, error) { return format.Load(r.ctx, r.node.store, r.partition, name) })
	if m == nil {
		return garbage, err
	}
	own := slices.DeleteFunc(slices.Clone(m.Segments), func(s format.Segment) bool {
		return indexOf(r.committed, s) >= 0 || !r.stored.has(s.Stem+format.LogSuffix)
	})
	if len(own) == 0 || m.Version == 1 && m.Restored != nil { // an interrupted restore leaves the latter
		v = garbage
	} else if v, err = r.compareManifest(m, own[len(own)-1].Next); err != nil || v == unreviewed {
		return garbage, err
	}
	if v == abandoned {
		r.manifests = append(r.manifests, m)
	}
	for _, s := range own {
		name := s.Stem + format.LogSuffix
		r.reviews[name] = review{max(v, r.reviews[name].verdict), r.committed.Version}
	}
	return v, nil
}

// compareManifest judges a manifest whose own segments reach up to end, or adopts it. The result is
// unreviewed if each segment has to be judged by itself.
func (r *reviewer) compareManifest(m *format.Manifest, end int64) (_ verdict, err error) {
	// A later epoch shows a successor or another history, even if no record is left to compare.
	isLater := m.LeaderEpoch > r.epoch
	if end <= r.st.Tier.Start && !isLater {
		return garbage, nil
	}
	if end > partitionEnd(r.st) && !isLater {
		if adopted, err := r.adoptContinuation(r.st, r.stored, r.committed, m); err != nil || adopted {
			return unreviewed, cmp.Or(err, errListingOutdated)
		}
	}
	if r.st, err = r.currentStatus(); err != nil {
		return unreviewed, err
	}
	outcome, err := r.compareAt(r.st, r.committed, m, min(end, max(r.st.HighWatermark, r.st.Tier.End))-1)
	switch isCovered := end <= partitionEnd(r.st); {
	case err != nil:
		return unreviewed, err
	case isCovered && (outcome == format.Equal || outcome == format.FirstLacks && !isLater):
		return garbage, nil
	case isCovered && outcome == format.SecondLacks && !isLater:
		return unreviewed, nil
	case r.isContested(m.Name):
		return contested, nil
	case isLater && outcome == format.Equal:
		return adoptable, nil
	}
	return abandoned, nil
}

// reviewSegment judges a segment that no intact manifest vouches for.
func (r *reviewer) reviewSegment(s format.Segment) (verdict, error) {
	if s.Next <= r.st.Tier.Start {
		return garbage, nil
	}
	if r.isContested(s.Stem + format.LogSuffix) {
		return contested, nil
	}
	// No checksum covers a batch's offset, so a second download must confirm a difference.
	for i := 0; i < 2 && s.Base < partitionEnd(r.st); i++ {
		if lacks, err := r.lacksRecordsOf(s); err != nil || !lacks {
			return garbage, err
		}
	}
	return abandoned, nil
}

// lacksRecordsOf downloads a segment, and reports whether the partition lacks its last intact records.
// Markers don't count, because each run of a restore writes its own.
func (r *reviewer) lacksRecordsOf(s format.Segment) (bool, error) {
	if err := r.node.confirmRate.wait(r.ctx, s.Size); err != nil {
		return false, err
	}
	key := r.partition.Prefix() + s.Stem + format.LogSuffix
	var last record.Batch
	body, err := r.node.store.Get(r.ctx, key, 0, -1)
	if err == nil {
		defer body.Close()
		err = format.NewBuilder(s.Base, math.MaxInt64, r.epoch, math.MaxInt64).AddAll(body, s.Size, func(batch record.Batch) {
			if !batch.IsControl() {
				last = append(last[:0], batch[:record.HeaderSize]...)
			}
		})
	}
	if err != nil && !format.IsDamage(err) {
		return false, fmt.Errorf("read %s: %w", key, err)
	}
	if last == nil || last.LastOffset() >= partitionEnd(r.st) {
		return last != nil, nil
	}
	own, err := r.ownBatchAt(r.st, r.committed, last.LastOffset())
	return format.Compare(own, last, last.LastOffset()) == format.Differs, err
}

func partitionEnd(st Status) int64 { return max(st.Log.EndOffset(), st.Tier.End) }
