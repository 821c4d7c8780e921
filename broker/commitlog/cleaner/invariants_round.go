package cleaner

import (
	"bytes"
	"fmt"
	"math"
	"reflect"
	"slices"

	"odradek/broker/base/invariant"
	"odradek/broker/commitlog"
	"odradek/broker/record"
)

// roundModel is the reference model for the assertions on a compaction round: it determines which
// records must be kept and which must be removed. It works on copies of the log's batches, compares
// whole keys instead of hashes, and ignores segment boundaries.
type roundModel struct {
	plan        Plan
	policy      Policy
	nowMs       int64
	truncations int64
	known       map[int64]commitlog.KnownBatches
	// hidesBatches means that the first segment has batches before the start offset.
	hidesBatches bool
	before       []modelBatch

	// start is the log's start offset after the round, and end is the offset up to which the round
	// has cleaned. newest maps each key to its last offset before end, ignoring aborted records.
	start, end int64
	newest     map[string]int64
	// rewrote means that the dirty part contained at least one batch. Otherwise the round changes
	// nothing.
	rewrote bool
}

// modelBatch is a batch as it was before the round.
type modelBatch struct {
	record.Batch
	records     []record.Record // only before the plan's end
	aborted     bool
	isMarker    bool
	txnEnd      int64 // for a marker, the offset after the last batch of its transaction, or 0
	startsEpoch bool
}

// readBatches returns copies of a log's batches. ok is false if some can't be read.
func readBatches(log *commitlog.Log) (batches []record.Batch, ok bool) {
	err := log.EachBatch(log.StartOffset(), func(batch record.Batch) bool {
		batches = append(batches, slices.Clone(batch))
		return true
	})
	return batches, err == nil
}

func recordsOf(batch record.Batch) (records []record.Record, ok bool) {
	for each, err := range batch.Records(decompressedMax) {
		if err != nil {
			return nil, false
		}
		records = append(records, each)
	}
	return records, true
}

// newRoundModel reads the log before a round. It returns nil if the expensive assertions are off,
// if the log can't be read, or if a truncation has outdated the plan.
func newRoundModel(log *commitlog.Log, plan Plan, policy Policy, nowMs int64) *roundModel {
	if !invariant.Expensive() {
		return nil
	}
	m := &roundModel{plan: plan, policy: policy, nowMs: nowMs, truncations: log.Truncations(), known: log.KnownBatches()}
	segments := log.Segments()
	batches, ok := readBatches(log)
	if !ok || len(batches) == 0 || len(segments) == 0 || !isSettledUpTo(segments, plan.End) {
		return nil
	}
	m.hidesBatches = segments[0].Base < log.StartOffset()
	open := map[int64][]int{} // indexes of the batches of each producer's transaction
	for i, batch := range batches {
		b := modelBatch{Batch: batch, startsEpoch: i > 0 && batch.PartitionLeaderEpoch() != batches[i-1].PartitionLeaderEpoch()}
		if batch.BaseOffset() < plan.End || batch.IsControl() {
			if b.records, ok = recordsOf(batch); !ok {
				return nil
			}
		}
		id := batch.ProducerID()
		if batch.IsControl() && len(b.records) > 0 {
			var marker record.Marker
			if marker, b.isMarker, _ = record.ParseMarker(b.records[0]); b.isMarker {
				for _, j := range open[id] {
					m.before[j].aborted, b.txnEnd = marker.Type == record.ControlAbort, batches[j].NextOffset()
				}
				delete(open, id)
			}
		} else if batch.IsTransactional() && !batch.IsControl() {
			open[id] = append(open[id], i)
		}
		m.before = append(m.before, b)
	}
	for _, indexes := range open {
		if batches[indexes[0]].BaseOffset() < plan.End {
			return nil
		}
	}
	return m
}

func isSettledUpTo(segments []commitlog.SegmentInfo, end int64) bool {
	return !slices.ContainsFunc(segments, func(s commitlog.SegmentInfo) bool { return s.Base < end && !s.Settled })
}

// check compares the log with the model after a successful round. A nil model checks nothing.
func (m *roundModel) check(log *commitlog.Log, result Result) error {
	if m == nil {
		return nil
	}
	problem := ""
	for range 2 { // retry once: a transient read error can go unnoticed in the search for the first batch
		after, ok := readBatches(log)
		if !ok || log.Truncations() != m.truncations {
			return nil
		}
		if problem = m.compare(after, log.StartOffset(), log.KnownBatches(), result); problem == "" {
			return nil
		}
	}
	return invariant.Violated("cleaner/compaction", "%s: round %+v at time %d up to %d: %s", log.Dir(), m.plan, m.nowMs, result.NextDirty, problem)
}

// compare returns a description of the first difference between the model and after, the log's
// batches after the round, or "" if there is none. start and known are the log's StartOffset and
// KnownBatches after the round.
func (m *roundModel) compare(after []record.Batch, start int64, known map[int64]commitlog.KnownBatches, result Result) string {
	m.start, m.end, m.newest = start, result.NextDirty, map[string]int64{}
	for _, b := range m.before {
		m.rewrote = m.rewrote || b.LastOffset() >= m.plan.FirstDirty && b.LastOffset() < m.plan.End
		for _, r := range b.records {
			if r.Offset < m.end && r.Key != nil && !b.aborted && !b.IsControl() {
				m.newest[string(r.Key)] = r.Offset
			}
		}
	}
	if m.end > max(m.plan.End, m.plan.FirstDirty) || m.end <= m.plan.FirstDirty && m.rewrote {
		return "it ends outside the dirty part"
	}
	for _, b := range m.before {
		if b.NextOffset() <= start {
			continue
		}
		for len(after) > 0 && after[0].BaseOffset() < b.BaseOffset() {
			if after[0].NextOffset() > max(start, m.before[0].BaseOffset()) {
				return fmt.Sprintf("the batch at %d is new", after[0].BaseOffset())
			}
			after = after[1:]
		}
		var left record.Batch
		if len(after) > 0 && after[0].BaseOffset() == b.BaseOffset() {
			left, after = after[0], after[1:]
		}
		if problem := m.compareBatch(b, left, known); problem != "" {
			return fmt.Sprintf("the batch at %d %s", b.BaseOffset(), problem)
		}
	}
	return ""
}

// compareBatch checks left, which is what the round has left of batch b. left is nil if the batch
// was removed.
func (m *roundModel) compareBatch(b modelBatch, left record.Batch, known map[int64]commitlog.KnownBatches) string {
	unchanged := bytes.Equal(left, b.Batch)
	switch {
	case b.BaseOffset() >= m.end || !m.rewrote:
		if !unchanged {
			return "was changed, although the round has not reached it"
		}
		return ""
	case left == nil && b.startsEpoch:
		return "was removed, although it starts a leader epoch"
	case left == nil && isRemembered(b.Batch, m.known) && isRemembered(b.Batch, known):
		return "was removed, although its producer's state depends on it"
	case left != nil && identityOf(left) != identityOf(b.Batch):
		return fmt.Sprintf("has header %v, want %v", identityOf(left), identityOf(b.Batch))
	}
	kept, ok := b.records, true
	if left == nil {
		kept = nil
	} else if !unchanged {
		kept, ok = recordsOf(left)
	}
	rest := kept
	for _, r := range b.records {
		stays := len(rest) > 0 && isSameRecord(rest[0], r)
		if stays {
			rest = rest[1:]
		}
		if may, must := m.removal(b, r); stays && must || !stays && !may {
			return fmt.Sprintf("(aborted %t, control %t) has record %d with key %q: kept %t, may be removed %t, must be removed %t",
				b.aborted, b.IsControl(), r.Offset, r.Key, stays, may, must)
		}
	}
	if !ok || len(rest) > 0 {
		return "has records that it did not have"
	}
	return m.compareHorizon(b, left, kept)
}

// removal reports whether the round may remove a record, and whether it must.
func (m *roundModel) removal(b modelBatch, r record.Record) (may, must bool) {
	horizon, has := b.DeleteHorizonMs()
	expired := has && horizon <= m.nowMs && (!m.plan.KeepDeletes || b.NextOffset() <= m.plan.KeepDeletesFrom)
	switch {
	case b.IsControl():
		possibly, certainly := m.isObsolete(b)
		return possibly && expired, certainly && expired
	case b.aborted:
		return true, b.LastOffset() >= m.plan.FirstDirty
	case r.Offset >= m.end:
		return false, false
	case r.Key == nil || r.Value == nil && expired:
		return true, true
	}
	newest := m.newest[string(r.Key)]
	return newest > r.Offset, newest > r.Offset && newest >= m.plan.FirstDirty
}

// isObsolete reports whether a control batch is a marker whose transaction has no batches left.
// Batches before the start offset count until their segment is deleted. That may happen at any
// time, so there are two results: possibly and certainly obsolete.
func (m *roundModel) isObsolete(b modelBatch) (possibly, certainly bool) {
	return b.isMarker && b.txnEnd <= m.start, b.isMarker && b.txnEnd == 0 && !m.hidesBatches
}

// compareHorizon checks a batch's delete horizon. The first round that finds a tombstone, or a
// marker whose transaction has no batches left, must set it to delete.retention.ms from now. Later
// rounds must not change it.
func (m *roundModel) compareHorizon(b modelBatch, left record.Batch, kept []record.Record) string {
	if len(kept) == 0 {
		return ""
	}
	got, has := left.DeleteHorizonMs()
	want, had := b.DeleteHorizonMs()
	needed := slices.ContainsFunc(kept, func(r record.Record) bool { return r.Value == nil })
	if b.IsControl() {
		possibly, certainly := m.isObsolete(b)
		needed = certainly || possibly && has
	}
	if !had && needed {
		if want = m.nowMs + m.policy.DeleteRetentionMs; want < m.nowMs {
			want = math.MaxInt64
		}
	}
	if has != (had || needed) || got != want {
		return fmt.Sprintf("has delete horizon %d, want %d", got, want)
	}
	return ""
}

// isRemembered reports whether the log's producer state gets a producer's sequence numbers or epoch
// from this batch.
func isRemembered(batch record.Batch, known map[int64]commitlog.KnownBatches) bool {
	p, ok := known[batch.ProducerID()]
	return ok && (slices.Contains(p.LastOffsets, batch.LastOffset()) || len(p.LastOffsets) == 0 && batch.IsControl() && batch.ProducerEpoch() == p.Epoch)
}

// batchIdentity holds the header fields that compaction never changes.
type batchIdentity struct {
	lastOffset, producerID    int64
	leaderEpoch, baseSequence int32
	producerEpoch             int16
	transactional, control    bool
}

func identityOf(b record.Batch) batchIdentity {
	return batchIdentity{b.LastOffset(), b.ProducerID(), b.PartitionLeaderEpoch(), b.BaseSequence(), b.ProducerEpoch(), b.IsTransactional(), b.IsControl()}
}

func isSameRecord(a, b record.Record) bool {
	return a.Offset == b.Offset && a.Timestamp == b.Timestamp && bytes.Equal(a.Key, b.Key) && bytes.Equal(a.Value, b.Value) &&
		(a.Value == nil) == (b.Value == nil) && (len(a.Headers)+len(b.Headers) == 0 || reflect.DeepEqual(a.Headers, b.Headers))
}
