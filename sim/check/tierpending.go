package check

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"odradek/broker/tier/format"
	"odradek/chaos"
	"odradek/chaos/oracle"
	"odradek/sim/host"
)

// scanTiers finds the unfinished uploads and deletions of tiered partitions.
func (s *storageScan) scanTiers() {
	for _, p := range s.View.order {
		line := s.View.partitions[p].line
		if !s.configured(p.Topic).Uploads(p.Topic) || line.Leader < 1 || s.unstable[p] || s.View.isDeleted(p) {
			continue
		}
		t := s.tierOf(p)
		if t == nil {
			t = &tieredPartition{Partition: p, states: []tierState{{}}, manifest: &format.Manifest{}}
		}
		leader := s.localSegments(s.Brokers[line.Leader-1], p)
		s.scanUploads(t, leader)
		s.scanTierRetention(t)
		for _, number := range line.ISR {
			s.scanLocalRetention(t, s.Brokers[number-1], number == line.Leader, leader)
		}
	}
	s.scanOrphans()
}

// uploadDelayMax is how long a leader may postpone an upload in a plan for which Plan.Uploads holds.
const uploadDelayMax = 6 * time.Second

// scanUploads finds records that are not tiered, and needed objects that a fault has lost. A damaged
// object may remain, because the broker need not have read it.
func (s *storageScan) scanUploads(t *tieredPartition, leader []namedFile) {
	state := t.current()
	for _, name := range t.needs() {
		if o := s.tiers.objects[t.location.Prefix()+name]; o != nil && o.lost {
			s.add(oracle.Item{Check: "not-uploaded-again", Partition: t.Partition, Progress: state.Version, Wait: s.Plan.SweepDelay(false)},
				"%s: the committed manifest %s needs %s, which a fault has lost", t.Partition, state.Manifest, name)
			break
		}
	}
	for _, segment := range leader {
		_, untiered := splitAt(segment.content, max(state.Start, state.End))
		for base, batch := range batches(untiered) {
			if written := newestRecord(batch); written >= 0 && written < s.horizon {
				s.add(oracle.Item{Check: "not-uploaded", Partition: t.Partition, Progress: state.End, Wait: uploadDelayMax},
					"%s: the tier ends at offset %d, although the batch at offset %d was written at %v", t.Partition, state.End, base, written)
			}
			return
		}
	}
}

// scanTierRetention finds a tiered segment that retention covers.
func (s *storageScan) scanTierRetention(t *tieredPartition) {
	limits, ok := s.configured(t.Topic).Retains(t.Topic)
	first := t.manifest.SegmentAt(t.current().Start)
	if !ok || first == len(t.manifest.Segments) {
		return
	}
	segment := t.manifest.Segments[first]
	if reason := s.exceeded(limits, t.log, segment.Next); reason != "" {
		s.add(oracle.Item{Check: "not-deleted", Partition: t.Partition, Subject: segment.Stem, Wait: s.Plan.TierDelay()},
			"%s: the tier still has the segment %s: %s", t.Partition, segment.Stem, reason)
	}
}

// scanLocalRetention finds a replica's first segment if it is tiered and exceeds local retention. A
// follower must delete a segment only once its leader has deleted the same offsets.
func (s *storageScan) scanLocalRetention(t *tieredPartition, n *host.Node, leads bool, leader []namedFile) {
	segments := s.localSegments(n, t.Partition)
	limits, ok := s.configured(t.Topic).RetainsLocally(t.Topic)
	if !ok || len(segments) < 2 || len(leader) == 0 || len(segments[1].content) == 0 {
		return
	}
	next := baseOffset(segments[1])
	if next > t.current().End || !leads && next > baseOffset(leader[0]) {
		return
	}
	var log []byte
	for _, segment := range segments {
		log = append(log, segment.content...)
	}
	if reason := s.exceeded(limits, log, next); reason != "" {
		s.add(oracle.Item{Check: "not-deleted", Partition: t.Partition, Subject: n.Name() + segments[0].name, Wait: limits.Interval},
			"%s: %s still has the segment %s, which is tiered: %s", t.Partition, n.Name(), segments[0].name, reason)
	}
}

// exceeded describes the limit that requires the deletion of a log's offsets before next, or returns "".
func (s *storageScan) exceeded(limits chaos.Limits, log []byte, next int64) string {
	oldest, rest := splitAt(log, next)
	switch newest := newestRecord(oldest); {
	case limits.Bytes >= 0 && int64(len(rest)) > limits.Bytes:
		return fmt.Sprintf("without it, there are %d bytes, and the limit is %d", len(rest), limits.Bytes)
	case limits.Age >= 0 && newest >= 0 && newest+limits.Age < s.horizon:
		return fmt.Sprintf("its newest record is %v old, and the limit is %v", s.now.Sub(0)-newest, limits.Age)
	}
	return ""
}

// scanOrphans finds objects whose sweep was due by the horizon.
func (s *storageScan) scanOrphans() {
	for _, key := range slices.Sorted(maps.Keys(s.tiers.objects)) {
		o := s.tiers.objects[key]
		if o.deleted || o.lost {
			continue
		}
		t, name := s.ownerOf(key)
		if _, ours := format.ParseName(name); !ours || t == nil || slices.Contains(t.needs(), name) {
			continue
		}
		since, delay := o.unusedSince, s.Plan.SweepDelay(t.current().Deleted)
		if t.current().Deleted && s.Calm != nil { // The retention starts at the time on the controller's clock.
			delay += s.Calm.ClockError(since)
		}
		if slices.Contains(t.manifest.Objects(), name) { // the log start offset has passed it
			since = max(since, t.states[len(t.states)-1].at)
		}
		if since.Sub(0)+delay > s.horizon {
			continue
		}
		if excuse := s.orphanExcuse(t); excuse != "" {
			s.View.Ledger.Excuse("object-orphaned", excuse, t.Partition.String())
		} else {
			s.add(oracle.Item{Check: "object-orphaned", Partition: t.Partition, Wait: delay}, "%s: %s still exists, but has been unused since %v", t.Partition, name, since.Sub(0))
		}
	}
}

// orphanExcuse returns the reason why a leader was right to mark objects as the last copy of records, or "".
// After that mark, it deletes no object until an operator has saved them.
func (c *Cluster) orphanExcuse(t *tieredPartition) oracle.Excuse {
	marked, unverifiable := false, false
	for _, key := range slices.Sorted(maps.Keys(c.tiers.objects)) {
		name, ours := strings.CutPrefix(key, t.location.Prefix())
		o := c.tiers.objects[key]
		if !ours || o.deleted || o.lost {
			continue
		}
		if _, isMark := format.ParseAbandoned(name); isMark {
			marked = true
		} else if stem, isLog := strings.CutSuffix(key, format.LogSuffix); isLog && o.destroyed && !slices.Contains(t.needs(), name) {
			index := c.tiers.objects[stem+format.IndexSuffix]
			unverifiable = unverifiable || index == nil || index.destroyed
		}
	}
	switch {
	case !marked || t.current().Deleted:
	case slices.Contains(c.Plan.Promises().MayLoseAcksAll, t.Topic):
		return oracle.LastCopyKept
	case unverifiable && c.Plan.Compacts(t.Topic):
		return oracle.UnverifiableCopy
	}
	return ""
}
