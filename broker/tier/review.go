package tier

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"sort"
	"strings"

	"odradek/broker/record"
	"odradek/broker/tier/format"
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
	// seenAt and seenEnd are the committed version and end when the object was first listed.
	seenAt, seenEnd int64
	// equalTo is the offset before which a manifest is known to have no other records than the partition.
	equalTo int64
}

// errListingOutdated means that a sweep must start again, because it has adopted a manifest or deleted a
// mark, or because the log start offset has moved.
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
			if err := r.record(name, func(state *review) (verdict, error) { return r.reviewManifest(name, state) }); err != nil {
				return err
			}
		}
	}
	for _, s := range r.stored.segmentsExcept(r.committed) {
		if name := s.Stem + format.LogSuffix; r.reviews[name].verdict == unreviewed {
			if err := r.record(name, func(state *review) (verdict, error) { return r.reviewSegment(s, state) }); err != nil {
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
func (r *reviewer) record(name string, judge func(*review) (verdict, error)) (err error) {
	each, known := r.schedule.reviews[name]
	if !known {
		each.seenAt, each.seenEnd = r.committed.Version, r.st.Tier.End
	}
	if each.verdict != garbage {
		each.verdict, err = judge(&each)
	}
	r.reviews[name] = each
	return err
}

// isContested reports whether an object that is being reviewed may be a successor's.
func (r *reviewer) isContested(name string, state *review) bool {
	parsed, _ := format.ParseName(name)
	return parsed.LeaderEpoch > r.epoch && state.seenAt == r.committed.Version
}

// isShared reports whether the committed manifest has a segment. If that is lost, the offsets decide.
func (r *reviewer) isShared(s format.Segment) bool {
	return indexOf(r.committed, s) >= 0 || r.committed.Name == "" && s.Next <= r.st.Tier.End
}

// wasDisabled reports whether tiering is disabled, or has committed nothing since it was. The log may
// then have deleted records that the earlier objects have, without a change of Tier.Start.
func (r *reviewer) wasDisabled() bool {
	return !r.st.Policy.Tiered || !r.st.Tier.Active && r.st.Tier.Version > 0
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
func (r *reviewer) reviewManifest(name string, state *review) (v verdict, err error) {
	if parsed, _ := format.ParseName(name); r.wasDisabled() && parsed.Number <= r.st.Tier.Version {
		return garbage, nil // the operator has asked for its deletion
	}
	m, err := format.UnlessDamaged(func() (*format.Manifest, error) { return format.Load(r.ctx, r.node.store, r.partition, name) })
	if m == nil {
		return garbage, err
	}
	own := slices.DeleteFunc(slices.Clone(m.Segments), func(s format.Segment) bool {
		return r.isShared(s) || !r.stored.has(s.Stem+format.LogSuffix)
	})
	if len(own) == 0 || m.Version == 1 && m.Restored != nil { // an interrupted restore leaves the latter
		v = garbage
	} else if v, err = r.compareManifest(m, own[len(own)-1].Next, state); err != nil || v == unreviewed {
		return garbage, err
	}
	if v == abandoned {
		r.manifests = append(r.manifests, m)
	}
	for _, s := range own {
		name := s.Stem + format.LogSuffix
		r.reviews[name] = review{verdict: max(v, r.reviews[name].verdict), seenAt: state.seenAt}
	}
	return v, nil
}

// compareManifest judges a manifest whose own segments reach up to end, or adopts it. The result is
// unreviewed if each segment has to be judged by itself.
func (r *reviewer) compareManifest(m *format.Manifest, end int64, state *review) (_ verdict, err error) {
	// A later epoch shows a successor or another history, even if no record is left to compare.
	isLater := m.LeaderEpoch > r.epoch
	if end <= r.st.Tier.Start && !isLater {
		return garbage, nil
	}
	if end > partitionEnd(r.st) && !isLater && r.st.Policy.Tiered {
		if adopted, err := r.adoptContinuation(r.st, r.stored, r.committed, m); err != nil || adopted {
			return unreviewed, cmp.Or(err, errListingOutdated)
		}
	}
	if r.st, err = r.currentStatus(); err != nil {
		return unreviewed, err
	}
	common := min(end, max(r.st.HighWatermark, r.st.Tier.End))
	outcome, err := r.compareAt(r.st, r.committed, m, common-1)
	// A predecessor of the committed manifest may list a whole generation of a compacted partition.
	if mayPrecede := !isLater && m.Version <= r.st.Tier.Version && end <= r.st.Tier.End; err == nil && outcome == format.Equal && !mayPrecede {
		if outcome, err = r.compareWithin(m, state.equalTo, common); err == nil && outcome == format.Equal {
			state.equalTo = common
		}
	}
	switch isCovered := end <= r.st.Tier.End || end <= partitionEnd(r.st) && !hasGap(r.st); {
	case err != nil:
		return unreviewed, err
	case isCovered && (outcome == format.Equal || outcome == format.FirstLacks && !isLater):
		return garbage, nil
	case isCovered && outcome == format.SecondLacks && !isLater:
		return unreviewed, nil
	case r.isContested(m.Name, state):
		return contested, nil
	case isLater && outcome == format.Equal:
		return adoptable, nil
	}
	return abandoned, nil
}

// compareWithin returns format.Differs if m has other records among the offsets in [from, end).
func (r *reviewer) compareWithin(m *format.Manifest, from, end int64) (format.Comparison, error) {
	if differs, err := r.differsWithin(r.st, r.committed, m, from, end); err != nil || !differs {
		return format.Equal, err
	}
	return format.Differs, nil
}

// reviewSegment judges a segment that no intact manifest vouches for.
func (r *reviewer) reviewSegment(s format.Segment, state *review) (verdict, error) {
	switch {
	case s.Next <= r.st.Tier.Start,
		r.committed.Name == "" && s.Base < r.st.Tier.End, // the lost manifest may list it
		r.wasDisabled() && s.Base < partitionEnd(r.st):
		return garbage, nil
	case r.isContested(s.Stem+format.LogSuffix, state):
		return contested, nil
	}
	// A download may be corrupted in transit, so only an intact one without a difference decides alone.
	for found, missed := 0, 0; found < 2 && s.Base < partitionEnd(r.st); {
		switch lacks, intact, err := r.lacksRecordsOf(s, found > 0); {
		case err != nil:
			return unreviewed, err
		case lacks:
			found++
		case intact || missed > 0:
			return garbage, nil
		default:
			missed++
		}
	}
	return abandoned, nil
}

// comparedBatches is the number of a segment's batch headers that are compared at a time.
const comparedBatches = 10000

// lacksRecordsOf downloads a segment, and reports whether the partition lacks some of the records before
// the first damage, and whether there is no damage.
//
// A batch's CRC does not cover its offset, so a gap is due either to compaction or to damage. With
// checkGaps, which can cost another download, the two are told apart.
func (r *reviewer) lacksRecordsOf(s format.Segment, checkGaps bool) (lacks, intact bool, err error) {
	if err := r.node.confirmRate.wait(r.ctx, s.Size); err != nil {
		return false, false, err
	}
	damagedFrom, indexed := int64(math.MaxInt64), true
	if checkGaps {
		if damagedFrom, indexed, err = r.firstDamagedChunk(s); err != nil {
			return false, false, err
		}
	}
	var run []record.Batch
	compare := func() {
		if len(run) > 0 && !lacks && err == nil {
			lacks, err = r.differsFrom(r.st, r.committed, run)
		}
		run = run[:0]
	}
	next, position, misplaced := s.Base, int64(0), false
	visit := func(batch record.Batch) {
		if batch.BaseOffset() != next && !misplaced && !lacks && err == nil {
			if misplaced = position >= damagedFrom; !indexed {
				var own record.Batch
				own, err = r.ownBatchAt(r.st, r.committed, next)
				misplaced = own != nil && own.CRC() == batch.CRC() && own.BaseOffset() != batch.BaseOffset()
			}
		}
		if next, position = batch.NextOffset(), position+int64(len(batch)); misplaced {
			return
		}
		lacks = lacks || !batch.IsControl() && batch.LastOffset() >= partitionEnd(r.st)
		if run = append(run, bytes.Clone(batch[:record.HeaderSize])); len(run) == comparedBatches {
			compare()
		}
	}
	key := r.partition.Prefix() + s.Stem + format.LogSuffix
	body, readErr := r.node.store.Get(r.ctx, key, 0, -1)
	if readErr == nil {
		defer body.Close()
		readErr = format.NewBuilder(s.Base, math.MaxInt64, r.epoch, math.MaxInt64).AddAll(body, s.Size, visit)
	}
	if readErr != nil && !format.IsDamage(readErr) {
		return false, false, fmt.Errorf("read %s: %w", key, readErr)
	}
	compare()
	return lacks, readErr == nil && !misplaced, err
}

// firstDamagedChunk returns the position of the first chunk of a segment that does not match its index, or
// math.MaxInt64. indexed is false if the index can't decide that, because it is lost or a chunk is truncated.
func (r *reviewer) firstDamagedChunk(s format.Segment) (position int64, indexed bool, err error) {
	x, err := format.UnlessDamaged(func() (*format.Index, error) { return format.LoadAnyIndex(r.ctx, r.node.store, r.partition, s.Stem) })
	if x == nil {
		return math.MaxInt64, false, err
	}
	// The chunks of a truncated object can't be requested.
	complete := sort.Search(len(x.Chunks), func(i int) bool { return x.Chunks[i].Position+x.Chunks[i].Size > s.Size })
	var intact int
	for attempt := 0; attempt < 2 && intact < complete; attempt++ {
		more, err := format.VerifyChunks(r.ctx, r.node.store, r.partition, s, x.Chunks[intact:complete])
		if intact += more; err != nil && !format.IsDamage(err) {
			return 0, true, err
		}
	}
	if intact == complete {
		return math.MaxInt64, complete == len(x.Chunks), nil
	}
	return x.Chunks[intact].Position, true, nil
}
