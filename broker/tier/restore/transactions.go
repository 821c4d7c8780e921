package restore

import (
	"cmp"
	"maps"
	"slices"
	"sort"

	"odradek/broker/commitlog"
	"odradek/broker/record"
	"odradek/broker/tier/format"
)

// transactions makes the transactions of a salvaged partition consistent.
//
// Consumers skip a producer's records from the start of an aborted transaction until they read its
// marker, and a salvage without indexes has only the markers. So the restored log must show each
// outcome by itself, and its list of aborted transactions is derived from it. The source's lists
// only serve as evidence of the outcomes.
//
// A gap may have had a marker of any producer, so it splits each open transaction into parts. When
// the producer's next marker or the end of the log arrives, each part that needs a marker of its own
// gets one at a lost offset. If none is free, it shares the outcome of the next part, and both are
// aborted unless both are known to have committed.
type transactions struct {
	// listed holds the aborted transactions of the source, by producer ID and first offset.
	listed map[int64][]format.AbortedTxn
	// open holds the parts since each producer's last marker.
	open      map[int64][]txnPart
	producers map[int64]bool
	// gaps holds the ranges in which markers can be added. reserved holds the offsets of the listed
	// transactions' markers, and used those of the added ones.
	gaps           []gap
	reserved, used map[int64]bool
	joined         []joinedPart

	// added holds the markers that the source's objects lack, and aborted the aborted transactions
	// of the restored log. finish sorts both.
	added   []*txnEnd
	aborted []format.AbortedTxn
	// uncertain holds the offsets of the parts that are aborted after a gap, without evidence for that.
	uncertain []gap
}

// txnPart is a sequence of a producer's batches without a marker or a gap between them.
type txnPart struct {
	commitlog.SnapshotProducer
	// gaps counts the gaps before it.
	gaps int
	// committed is set if an index covers one of its batches, and no list has it as aborted.
	committed bool
	// next is the offset after its last batch.
	next int64
	// abortOffset is the offset of its marker if it is listed as aborted, or else -1.
	abortOffset int64
}

// joinedPart is a committed part that shares end, a commit marker after its gaps. It gets its own
// marker only if an offset is left over. A later salvage without indexes needs that one, because
// it can't tell the gaps from a new loss.
type joinedPart struct {
	commitlog.SnapshotProducer
	gaps []gap
	end  *txnEnd
}

// txnEnd is a marker. TxnFirstOffset is that of the first part that it ends, or -1.
type txnEnd struct {
	commitlog.SnapshotProducer
	offset int64
	commit bool
}

// newTransactions starts with the aborted transactions of the source's manifest and indexes.
func newTransactions(listed []format.AbortedTxn) *transactions {
	t := &transactions{
		listed: map[int64][]format.AbortedTxn{}, open: map[int64][]txnPart{},
		producers: map[int64]bool{}, reserved: map[int64]bool{}, used: map[int64]bool{},
	}
	for _, a := range slices.SortedFunc(slices.Values(listed), abortedByFirstOffset) {
		t.listed[a.ProducerID], t.reserved[a.LastOffset] = append(t.listed[a.ProducerID], a), true
	}
	return t
}

// interrupt records a gap before the next batch.
func (t *transactions) interrupt(g gap) { t.gaps = append(t.gaps, g) }

// add processes the partition's next batch. It returns false for a marker that an added one replaces.
func (t *transactions) add(batch record.Batch, indexLost bool) (keep bool) {
	id, offset := batch.ProducerID(), batch.BaseOffset()
	if id >= 0 {
		t.producers[id] = true
	}
	if !batch.IsTransactional() {
		return true
	}
	producer := commitlog.SnapshotProducer{ID: id, Epoch: batch.ProducerEpoch(), LastTimestamp: batch.MaxTimestamp(), TxnFirstOffset: -1}
	if batch.IsControl() {
		return t.addMarker(&txnEnd{producer, offset, !format.IsAbort(batch)})
	}
	parts := t.open[id]
	if len(parts) == 0 || parts[len(parts)-1].gaps < len(t.gaps) {
		producer.TxnFirstOffset = offset
		parts = append(parts, txnPart{SnapshotProducer: producer, gaps: len(t.gaps), abortOffset: t.listedAbort(id, offset)})
		t.open[id] = parts
	}
	part := &parts[len(parts)-1]
	part.Epoch, part.LastTimestamp, part.next = producer.Epoch, producer.LastTimestamp, batch.NextOffset()
	part.committed = part.committed || !indexLost && part.abortOffset < 0
	return true
}

func (t *transactions) addMarker(end *txnEnd) (keep bool) {
	parts, commit := t.open[end.ID], end.commit
	if len(parts) == 0 {
		return true
	}
	delete(t.open, end.ID)
	if last := &parts[len(parts)-1]; last.gaps == len(t.gaps) {
		last.committed = commit && last.abortOffset < 0
	}
	t.resolve(parts, end)
	t.list(end)
	if end.commit != commit {
		t.added = append(t.added, end)
	}
	return end.commit == commit
}

// listedAbort returns the offset of the marker if a producer's batch is listed as aborted, or else -1.
func (t *transactions) listedAbort(id, offset int64) int64 {
	listed := t.listed[id]
	if i := sort.Search(len(listed), func(i int) bool { return listed[i].FirstOffset > offset }); i > 0 && listed[i-1].LastOffset > offset {
		return listed[i-1].LastOffset
	}
	return -1
}

// resolve assigns each of a producer's parts to last, the marker that follows them, or to a marker
// that it adds. It may turn last into an abort.
func (t *transactions) resolve(parts []txnPart, last *txnEnd) {
	end, added := last, len(t.added)
	ends := make([]*txnEnd, len(parts))
	for i, part := range slices.Backward(parts) {
		gaps, next := t.gaps[part.gaps:], last.offset
		if i+1 < len(parts) {
			gaps, next = t.gaps[part.gaps:parts[i+1].gaps], parts[i+1].TxnFirstOffset
		}
		if part.committed != end.commit || 0 <= part.abortOffset && part.abortOffset < next {
			if offset, ok := t.allocate(gaps, part.abortOffset); ok {
				end = &txnEnd{part.SnapshotProducer, offset, part.committed}
				t.added = append(t.added, end)
			}
		} else if part.committed && len(gaps) > 0 {
			t.joined = append(t.joined, joinedPart{part.SnapshotProducer, gaps, end})
		}
		end.TxnFirstOffset, end.commit = part.TxnFirstOffset, end.commit && part.committed
		ends[i] = end
	}
	for i, part := range parts {
		if !ends[i].commit && part.abortOffset < 0 && (part.gaps < len(t.gaps) || part.committed && i > 0) {
			t.uncertain = append(t.uncertain, gap{part.TxnFirstOffset, part.next})
		}
	}
	for _, end := range t.added[added:] {
		t.list(end)
	}
}

// allocate returns an offset in the gaps for a marker: original, if they have it.
func (t *transactions) allocate(gaps []gap, original int64) (offset int64, ok bool) {
	if !t.used[original] && slices.ContainsFunc(gaps, func(g gap) bool { return g.from <= original && original < g.end }) {
		t.used[original] = true
		return original, true
	}
	for _, g := range gaps {
		for offset := g.from; offset < g.end; offset++ {
			if !t.used[offset] && !t.reserved[offset] {
				t.used[offset] = true
				return offset, true
			}
		}
	}
	return 0, false
}

// list adds the transaction that a marker ends to t.aborted, if it is aborted and has records.
func (t *transactions) list(end *txnEnd) {
	if !end.commit && end.TxnFirstOffset >= 0 {
		t.aborted = append(t.aborted, format.AbortedTxn{ProducerID: end.ID, FirstOffset: end.TxnFirstOffset, LastOffset: end.offset})
	}
}

// finish resolves the transactions that have no marker before the log's end. It returns, by first
// offset, the producers of those whose abort markers must follow it. cut holds the transactions
// that the manifest shows as open: they may have records that were never uploaded.
func (t *transactions) finish(logEnd int64, cut []commitlog.SnapshotProducer) (open []commitlog.SnapshotProducer) {
	for _, producer := range cut {
		for i, part := range t.open[producer.ID] {
			t.open[producer.ID][i].committed = part.committed && part.TxnFirstOffset < producer.TxnFirstOffset
		}
	}
	for _, id := range slices.Sorted(maps.Keys(t.open)) {
		parts := t.open[id]
		end := &txnEnd{SnapshotProducer: parts[len(parts)-1].SnapshotProducer, offset: logEnd}
		end.TxnFirstOffset = -1
		if t.resolve(parts, end); end.TxnFirstOffset >= 0 {
			open = append(open, end.SnapshotProducer)
		}
	}
	for _, part := range t.joined {
		if !part.end.commit {
			continue // an earlier part has turned it into an abort
		}
		if offset, ok := t.allocate(part.gaps, -1); ok {
			t.added = append(t.added, &txnEnd{part.SnapshotProducer, offset, true})
		}
	}
	slices.SortFunc(open, byFirstOffset)
	for i, producer := range open {
		t.list(&txnEnd{SnapshotProducer: producer, offset: logEnd + int64(i)})
	}
	slices.SortFunc(t.aborted, abortedByFirstOffset)
	slices.SortFunc(t.uncertain, func(a, b gap) int { return cmp.Compare(a.from, b.from) })
	slices.SortFunc(t.added, func(a, b *txnEnd) int { return cmp.Compare(a.offset, b.offset) })
	return open
}

// appendTo adds the marker to a segment, whose content it returns.
func (e *txnEnd) appendTo(b *format.Builder, content []byte, leaderEpoch int32) ([]byte, error) {
	outcome := record.ControlAbort
	if e.commit {
		outcome = record.ControlCommit
	}
	return b.AddMarker(content, outcome, e.SnapshotProducer, e.offset, leaderEpoch)
}

func byFirstOffset(a, b commitlog.SnapshotProducer) int {
	return cmp.Compare(a.TxnFirstOffset, b.TxnFirstOffset)
}

func abortedByFirstOffset(a, b format.AbortedTxn) int {
	return cmp.Compare(a.FirstOffset, b.FirstOffset)
}
