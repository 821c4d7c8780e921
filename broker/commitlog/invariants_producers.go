package commitlog

import (
	"maps"
	"math"
	"slices"

	"odradek/broker/base/invariant"
	"odradek/broker/record"
)

const (
	abortedInvariant  = "commitlog/aborted-transactions"
	producerInvariant = "commitlog/producer-state"
	openInvariant     = "commitlog/open-transactions"
)

// noOffset is above all offsets. It stands for the start of a transaction that does not exist.
const noOffset = math.MaxInt64

// replayModel is the reference model for the assertions on producers and transactions. It is
// derived from the batches that are in the log now. The log's own state also reflects batches that
// retention, compaction or a repair has removed, so the two must agree only for offsets at or after
// intactFrom.
type replayModel struct {
	intactFrom int64
	producers  map[int64]*modelProducer
	open       []int64    // first offsets, increasing
	ends       []modelEnd // one for each marker
}

type modelProducer struct {
	last       *batchInfo // its last batch or marker
	lastMarker int64      // -1 if there is none
	txnFirst   int64      // or noOffset
	// batches lists the producer's batches of its current epoch, at or after intactFrom. required
	// is how many of the newest ones the log must still remember; it may have forgotten older ones
	// when the producer expired.
	batches  []producerBatch
	required int
	// fencing is the producer's last marker, whose coordinator epoch the log must remember. It is
	// nil if the producer may have expired since.
	fencing       *batchInfo
	mayBeExpired  bool
	lastTimestamp int64
}

// modelEnd is a marker with the transaction that it ends.
type modelEnd struct {
	marker         *batchInfo
	first          int64 // or noOffset
	previousMarker int64 // of the same producer, or -1
	stable         int64 // the last stable offset just after it
}

// replayCatalogs builds the model. The caller holds writer and mu.
func (au *audit) replayCatalogs() *replayModel {
	next := au.segments[0].base
	m := &replayModel{intactFrom: max(next, au.repairedEnd), producers: map[int64]*modelProducer{}}
	for b := range au.eachCataloged {
		recreated := b.isMarker && b.markerMs == record.NoTimestamp // by a repair
		if int64(b.records) != b.next-b.base || recreated {
			m.intactFrom = max(m.intactFrom, b.next)
		} else if b.base > next {
			m.intactFrom = max(m.intactFrom, b.base)
		}
		next = b.next
	}
	for b := range au.eachCataloged {
		if b.producerID != record.NoProducerID && (b.isMarker || !b.control) {
			p := m.apply(b)
			p.mayBeExpired = b.base < au.inheritedEnd || p.lastTimestamp <= max(au.expiredUpToMs, 0)
			if p.mayBeExpired {
				p.required, p.fencing = 0, nil
			}
		}
	}
	return m
}

// apply processes a producer's batch or marker.
func (m *replayModel) apply(b *batchInfo) *modelProducer {
	p := m.producers[b.producerID]
	if p == nil {
		p = &modelProducer{lastMarker: -1, txnFirst: noOffset}
		m.producers[b.producerID] = p
	} else if p.last.producerEpoch != b.producerEpoch {
		p.batches, p.required = nil, 0
	}
	p.last = b
	if b.isMarker {
		m.open = slices.DeleteFunc(m.open, func(first int64) bool { return first == p.txnFirst })
		m.ends = append(m.ends, modelEnd{b, p.txnFirst, p.lastMarker, min(m.firstOpen(), b.next)})
		p.txnFirst, p.lastMarker, p.fencing, p.lastTimestamp = noOffset, b.last(), b, b.markerMs
		return p
	}
	p.lastTimestamp = b.latestMs
	if b.base >= m.intactFrom {
		p.batches = append(p.batches, producerBatch{b.lastSequence, int32(b.last() - b.base), b.last(), b.latestMs})
		p.required = min(p.required+1, batchesKept)
	}
	if b.transactional && p.txnFirst == noOffset {
		p.txnFirst, m.open = b.base, append(m.open, b.base)
	}
	return p
}

func (m *replayModel) firstOpen() int64 {
	if len(m.open) == 0 {
		return noOffset
	}
	return m.open[0]
}

// agrees reports whether got, a transaction's first offset according to the log, is compatible with
// want, the model's value. They may differ if either is before intactFrom.
func (m *replayModel) agrees(got, want int64) bool {
	return got == want || min(got, want) < m.intactFrom
}

// compareProducers compares the producers, the transactions and the last stable offset with the
// catalogs, which must be complete. The caller holds writer and mu.
func (au *audit) compareProducers() *discrepancy {
	if au.producers.damaged || slices.ContainsFunc(au.segments, func(s *segment) bool { return len(s.damage) > 0 }) {
		return nil
	}
	if len(au.unknownSegments) > 0 {
		return nil // the batches may be another log's, whereas the snapshots are this one's
	}
	m := au.replayCatalogs()
	ids := slices.AppendSeq(slices.Collect(maps.Keys(m.producers)), maps.Keys(au.producers.producers))
	slices.Sort(ids)
	var open []txn
	for _, id := range slices.Compact(ids) {
		p := au.producers.producers[id]
		if d := m.compareProducer(id, p); d != nil {
			return d
		}
		if p != nil && p.txnFirstOffset >= 0 {
			open = append(open, txn{id, p.txnFirstOffset, -1})
		}
	}
	if d := compareOngoing(&au.producers.ongoing, open); d != nil {
		return d
	}
	if d := m.compareStable(&au.producers.producerState, au.stableFrom, au.active().nextOffset); d != nil || au.distrusted {
		return d
	}
	return m.compareAborted(au.segments)
}

// compareProducer checks the state of a producer. got is nil if the log does not know it.
func (m *replayModel) compareProducer(id int64, got *producer) *discrepancy {
	want := m.producers[id]
	if want == nil {
		want = &modelProducer{lastMarker: -1, txnFirst: noOffset}
	}
	first := int64(noOffset)
	if got != nil && got.txnFirstOffset >= 0 {
		first = got.txnFirstOffset
	}
	if !m.agrees(first, want.txnFirst) || first <= want.lastMarker {
		return differs(openInvariant, "producer %d has state %+v, but its last marker is at %d and its open transaction starts at %d", id, got, want.lastMarker, want.txnFirst)
	}
	exact := want.last != nil && want.last.base >= m.intactFrom
	if got == nil {
		if exact && !want.mayBeExpired {
			return differs(producerInvariant, "producer %d is unknown, but wrote offset %d at time %d", id, want.last.base, want.lastTimestamp)
		}
		return nil
	}
	remembered := got.batches[:got.count]
	for len(remembered) > 0 && remembered[0].lastOffset < m.intactFrom {
		remembered = remembered[1:]
	}
	newest := want.batches[max(len(want.batches)-len(remembered), 0):]
	switch {
	case len(remembered) < want.required || !slices.Equal(remembered, newest):
		return differs(producerInvariant, "producer %d has batches %+v, want at least the last %d of %+v", id, remembered, want.required, want.batches[max(len(want.batches)-batchesKept, 0):])
	case exact && (got.epoch != want.last.producerEpoch || got.lastTimestamp != want.lastTimestamp):
		return differs(producerInvariant, "producer %d has epoch %d and time %d, want %d and %d", id, got.epoch, got.lastTimestamp, want.last.producerEpoch, want.lastTimestamp)
	case want.fencing != nil && want.fencing.base >= m.intactFrom && got.coordinatorEpoch != want.fencing.marker.CoordinatorEpoch:
		return differs(producerInvariant, "producer %d has coordinator epoch %d, want %d", id, got.coordinatorEpoch, want.fencing.marker.CoordinatorEpoch)
	}
	return nil
}

// compareOngoing checks the list of open transactions against those of the producers.
func compareOngoing(o *ongoingTxns, open []txn) *discrepancy {
	listed, previous, ordered := 0, int64(-1), true
	for _, t := range o.list {
		ordered, previous = ordered && t.first > previous, t.first
		if slices.Contains(open, t) {
			listed++
		}
	}
	if !ordered || listed != len(open) || o.ended != len(o.list)-listed || len(o.list) > 0 && o.list[0].ended() {
		return differs(openInvariant, "producers have open transactions %v, but the list is %+v", open, *o)
	}
	return nil
}

// compareStable compares the log's first unstable offset with the model's. It tries each high
// watermark between the offsets from and end at which the value can change.
func (m *replayModel) compareStable(s *producerState, from, end int64) *discrepancy {
	want := m.firstOpen()
	probe := func(highWatermark int64) *discrepancy {
		if got, _ := s.firstUnstable(highWatermark); !m.agrees(got, want) {
			return differs("commitlog/last-stable-offset", "first unstable offset at high watermark %d is %d, want %d", highWatermark, got, want)
		}
		return nil
	}
	d := probe(end)
	for i := len(m.ends) - 1; d == nil && i >= 0 && m.ends[i].marker.base >= max(from, m.intactFrom); i-- {
		if d = probe(m.ends[i].marker.next); d == nil {
			want = min(want, m.ends[i].first)
			d = probe(m.ends[i].marker.base)
		}
	}
	return d
}

// compareAborted checks that the transaction indexes hide all aborted records, and no others.
func (m *replayModel) compareAborted(segments []*segment) *discrepancy {
	ends := m.ends
	for _, s := range segments {
		entries, known := s.knownAborted()
		for ; len(ends) > 0 && ends[0].marker.base < s.nextOffset; ends = ends[1:] {
			e := ends[0]
			if !known || e.marker.marker.Type != record.ControlAbort {
				continue
			}
			if len(entries) == 0 || entries[0].LastOffset != e.marker.last() {
				if e.first != noOffset {
					return differsAt(e.marker.base, abortedInvariant, "the transaction of producer %d from %d to %d is not in the index", e.marker.producerID, e.first, e.marker.base)
				}
				continue
			}
			a := entries[0]
			entries = entries[1:]
			if a.ProducerID != e.marker.producerID || a.FirstOffset > e.first || a.FirstOffset <= e.previousMarker ||
				!m.agrees(a.FirstOffset, e.first) || !m.agrees(a.LastStableOffset, e.stable) {
				return differsAt(e.marker.base, abortedInvariant, "the index has %+v, want producer %d from offset %d, after its marker at %d, with last stable offset %d",
					a, e.marker.producerID, e.first, e.previousMarker, e.stable)
			}
		}
		if len(entries) > 0 {
			return differsAt(s.base, abortedInvariant, "the index of segment %d has %+v, which has no abort marker", s.base, entries[0])
		}
	}
	return nil
}

// admissionModel is the reference model for checkAdmission: the producer state that determines
// whether the producer's next batch may be appended.
type admissionModel struct {
	epoch            int16
	coordinatorEpoch int32
	nextSequence     int32
	anySequence      bool // the log does not know the producer, or its latest batches
	inTransaction    bool
}

func admissionOf(p *producer, resumedAt int64) admissionModel {
	if p == nil {
		return admissionModel{epoch: record.NoProducerEpoch, coordinatorEpoch: -1, anySequence: true}
	}
	m := admissionModel{p.epoch, p.coordinatorEpoch, 0, p.epoch == record.NoProducerEpoch, p.txnFirstOffset >= 0}
	if p.count > 0 {
		m.nextSequence = (p.batches[p.count-1].lastSequence + 1) & math.MaxInt32
		m.anySequence = m.anySequence || p.batches[p.count-1].lastOffset < resumedAt
	}
	return m
}

// admits applies a batch and reports whether the producer may append it.
func (m *admissionModel) admits(b batchInfo, from Origin) bool {
	allowed := b.producerEpoch >= m.epoch
	if b.control && !b.isMarker {
		return allowed
	}
	if b.producerEpoch != m.epoch {
		m.epoch, m.nextSequence = b.producerEpoch, 0
	}
	if b.isMarker {
		allowed = allowed && b.marker.CoordinatorEpoch >= m.coordinatorEpoch
		m.coordinatorEpoch, m.inTransaction = b.marker.CoordinatorEpoch, false
		return allowed
	}
	allowed = allowed && (b.transactional || !m.inTransaction) && (from != OriginClient || m.anySequence || b.firstSequence == m.nextSequence)
	m.nextSequence, m.inTransaction = (b.lastSequence+1)&math.MaxInt32, b.transactional
	return allowed
}

// checkAdmission checks the batches that validation and checkBatches have accepted, if the
// expensive assertions are on. The caller holds writer.
func (au *audit) checkAdmission(a Admitted, resumedAt int64) error {
	if !invariant.Expensive() {
		return nil
	}
	producers := map[int64]admissionModel{}
	validated := a.from == OriginClient && !a.cfg.TrustProducers && a.cfg.MessageTimestampType == record.CreateTime
	for batch := range eachBatch(a.batches) {
		b := describeBatch(batch, 0)
		if b.end > a.cfg.MaxMessageBytes && !b.control || a.from == OriginClient && b.control || validated && b.recordsLatestMs > 0 && b.latestMs != b.recordsLatestMs {
			return au.violated("commitlog/admission", "invalid batch %+v was accepted", b)
		}
		if b.producerID == record.NoProducerID {
			continue
		}
		m, ok := producers[b.producerID]
		if !ok {
			m = admissionOf(au.producers.producers[b.producerID], resumedAt)
		}
		if before := m; !m.admits(b, a.from) {
			return au.violated("commitlog/admission", "batch %+v was accepted from a producer with state %+v", b, before)
		}
		producers[b.producerID] = m
	}
	return nil
}

// checkDuplicate checks that the offsets returned for a retried batch are those of the original
// batch. It does nothing unless the expensive assertions are on and the original is still in the
// log. The caller holds writer.
func (au *audit) checkDuplicate(a Admitted, known AppendInfo) error {
	if !invariant.Expensive() || au.producers.damaged {
		return nil
	}
	batch, rest, _ := record.Split(a.batches)
	originals, _ := au.segments[au.segmentAt(known.FirstOffset)].catalog.list()
	for i := range originals {
		b := &originals[i]
		if b.base > known.FirstOffset || b.next <= known.FirstOffset || b.records == 0 || b.control {
			continue
		}
		same := b.base == known.FirstOffset && b.producerID == batch.ProducerID() && b.producerEpoch == batch.ProducerEpoch() &&
			b.firstSequence == batch.BaseSequence() && b.lastSequence == batch.LastSequence() && (len(rest) > 0 || b.last() == known.LastOffset)
		if !same && au.filesMatchCatalogs() {
			return au.violated("commitlog/duplicate", "batch %+v counts as a duplicate of offsets %d to %d, which have %+v", describeBatch(batch, 0), known.FirstOffset, known.LastOffset, *b)
		}
	}
	return nil
}
