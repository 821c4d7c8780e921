package tier

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"odradek/broker/metadata"
	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
)

// errUnrecoverable means that a lost manifest can't be derived from the objects that are left.
var errUnrecoverable = fmt.Errorf("the segments in the store are not those of the lost manifest: %w", store.ErrNotFound)

// recovery is the progress of deriving a lost manifest. It outlasts a failed request.
type recovery struct {
	// listed holds the segments as the listing shows them, and scanned the complete descriptions of
	// the first ones.
	listed, scanned []format.Segment
	epochs          format.Epochs
	open            openTxns
	// aborted holds the transactions for format.Manifest.Aborted.
	aborted []format.AbortedTxn
}

// recoverManifest derives the lost manifest from the .log objects, and commits it. The result turns
// all other objects into garbage, so it must have all the records of the lost one.
func (l *Leader) recoverManifest(st Status) error {
	t := st.Tier
	if hasGap(st) {
		return errUnrecoverable // segments after the tier's end may have the only copy of some records
	}
	if err := l.node.uploaders.acquire(l.ctx); err != nil {
		return err
	}
	r, err := l.scanTier(t)
	l.node.uploaders.release()
	if err != nil {
		return err
	}
	slices.SortFunc(r.aborted, byFirstOffset)
	m := &format.Manifest{
		Topic: l.topic, Origin: st.Origin, Version: t.Version + 1, LeaderEpoch: l.epoch,
		LastEpoch: t.LastEpoch, Epochs: r.epochs, Aborted: slices.Clone(r.aborted),
	}
	m.ReplaceFrom(0, r.scanned)
	m.AdvanceStart(t.Start)
	if err := st.Log.CheckProducers(); err != nil {
		return err
	}
	if m.Producers, err = st.Log.ProducerSnapshot(t.End); err != nil {
		return fmt.Errorf("producer state at offset %d: %w", t.End, err)
	}
	if err := l.write(st, m, nil); err != nil {
		return err
	}
	l.schedule.sweepAt = time.Time{} // indexes may be lost too
	return l.commitManifest(t, m)
}

// scanTier scans the segments of t that an earlier call has not.
func (l *Leader) scanTier(t metadata.Tier) (*recovery, error) {
	stored, err := l.node.list(l.ctx, l.partition)
	if err == nil {
		_, err = format.OmitAbandoned(l.ctx, l.node.store, l.partition, stored.sizes)
	}
	if err != nil {
		return nil, err
	}
	listed, complete := stored.segmentsOf(t)
	if listed == nil {
		if err := l.unlessFailed(format.Segment{Stem: t.Manifest}, func() (err error) { listed, err = l.chainSegments(stored, t); return err }); err != nil {
			return nil, err
		}
	}
	// If some of the size is that of deleted records, an expired object could make up for a lost one.
	// Unless the size proves that none is lost, the offsets must.
	live := slices.IndexFunc(listed, func(s format.Segment) bool { return s.Next > t.Start })
	listed, allowsGaps := listed[live:], complete && live == 0
	r := l.schedule.recovery
	if r == nil || !slices.Equal(r.listed, listed) {
		l.node.cfg.Logger.Warn("reading all tiered records, because the object store has lost the manifest", "partition", l.String(), "manifest", t.Manifest)
		r = &recovery{listed: listed, open: openTxns{}}
		l.schedule.recovery = r
	}
	for _, s := range listed[len(r.scanned):] {
		if err := l.unlessFailed(s, func() error { return l.recoverSegment(r, s, allowsGaps) }); err != nil {
			return nil, err
		}
	}
	return r, nil
}

// chainSegments is for a listing that may have leftovers of failed uploads. It returns segments from
// t.Start to t.End, each of which ends exactly where the next starts. Of several such chains, it
// chooses one that lacks the fewest indexes.
func (l *Leader) chainSegments(stored listing, t metadata.Tier) (chain []format.Segment, err error) {
	byNext := map[int64]format.Segment{} // the last segment of a chain from t.Start, by its end
	unindexed := map[int64]int{}         // how many segments of that chain have no index
	contents := map[format.Range][]format.Chunk{}
	for _, s := range stored.segmentsExcept(&format.Manifest{}) {
		if _, follows := byNext[s.Base]; !follows && s.Base > t.Start || s.Base >= t.End || format.IsDamage(l.schedule.scanFailures.byStem[s.Stem]) {
			continue
		}
		s.Next = t.End
		index, err := format.UnlessDamaged(func() (*format.Index, error) { return l.loadOrDeriveIndex(s) })
		if err != nil {
			return nil, err
		} else if index == nil || index.End() <= t.Start {
			continue
		}
		s.Next = index.End()
		offsets := format.Range{Start: s.Base, End: s.Next}
		if other, found := contents[offsets]; found && !slices.Equal(other, index.Chunks) {
			return nil, errUnrecoverable // nothing shows which of the two is right
		}
		contents[offsets] = index.Chunks
		count := unindexed[s.Base]
		if !stored.has(s.Stem + format.IndexSuffix) {
			count++
		}
		if fewest, found := unindexed[s.Next]; !found || count <= fewest {
			byNext[s.Next], unindexed[s.Next] = s, count
		}
	}
	for next := t.End; next > t.Start || len(chain) == 0; {
		s, found := byNext[next]
		if !found {
			return nil, errUnrecoverable
		}
		chain, next = append(chain, s), s.Base
	}
	slices.Reverse(chain)
	return chain, nil
}

func (l *Leader) loadOrDeriveIndex(s format.Segment) (*format.Index, error) {
	if index, err := format.LoadIndex(l.ctx, l.node.store, l.partition, s); !format.IsDamage(err) {
		return index, err
	}
	found, err := l.scanSegment(s)
	if err != nil {
		return nil, err
	}
	return &found.Index, nil
}

// recoverSegment adds the next segment to r, or leaves r unchanged.
func (l *Leader) recoverSegment(r *recovery, s format.Segment, allowsGaps bool) error {
	found, err := l.scanSegment(s)
	if err != nil {
		return err
	}
	if found.Next < s.Next && !allowsGaps {
		return errUnrecoverable
	}
	var aborted, unlisted []format.AbortedTxn
	open := maps.Clone(r.open)
	for _, e := range found.events {
		aborted = open.apply(e, aborted)
	}
	// A restore aborts transactions with markers in a later segment, and lists them only in the
	// manifest.
	earlier := format.Manifest{Segments: r.scanned}
	for _, a := range aborted {
		if i := earlier.SegmentAt(a.FirstOffset); i < len(r.scanned) {
			index, err := format.LoadIndex(l.ctx, l.node.store, l.partition, r.scanned[i])
			if err != nil && !format.IsDamage(err) {
				return err
			}
			if index == nil || !slices.ContainsFunc(index.Aborted, func(each format.AbortedTxn) bool { return each.LastOffset == a.LastOffset }) {
				unlisted = append(unlisted, a)
			}
		}
	}
	s.MaxTimestamp, s.CreatedMs = found.Segment.MaxTimestamp, found.Segment.CreatedMs
	r.scanned, r.epochs, r.open, r.aborted = append(r.scanned, s), r.epochs.With(found.Epochs...), open, append(r.aborted, unlisted...)
	return nil
}

// segmentsOf returns the last listed segments before t.End, if they reach back to t.Start and have
// at most the size that t records. Otherwise an object is missing, or is left from a failed upload,
// and it returns nil. Unless they are complete, an object is lost, possibly one with deleted records.
func (l listing) segmentsOf(t metadata.Tier) (segments []format.Segment, complete bool) {
	next, bytes := t.End, int64(0)
	for _, key := range slices.Backward(slices.Sorted(maps.Keys(l.sizes))) {
		name := strings.TrimPrefix(key, l.prefix)
		parsed, ok := format.ParseName(name)
		if !ok || parsed.Suffix != format.LogSuffix || parsed.Number >= t.End {
			continue
		}
		if parsed.Number == next {
			return nil, false // two objects have the same first offset
		}
		if next <= t.Start && bytes >= t.Bytes {
			break
		}
		segments = append(segments, format.Segment{Stem: strings.TrimSuffix(name, format.LogSuffix), Base: parsed.Number, Next: next, Size: l.sizes[key]})
		next, bytes = parsed.Number, bytes+l.sizes[key]
	}
	if next > t.Start || bytes > t.Bytes || len(segments) == 0 {
		return nil, false
	}
	slices.Reverse(segments)
	return segments, bytes == t.Bytes
}
