package restore

import (
	"cmp"
	"maps"
	"slices"

	"odradek/broker/commitlog"
	"odradek/broker/record"
	"odradek/internal/tier/format"
)

// markerBytesMax limits the decompressed size of a control batch.
const markerBytesMax = 64 << 10

// transactions derives from a partition's batches what a lost manifest or index said about its
// transactions, so that no aborted record becomes visible.
type transactions struct {
	open      map[int64]openTxn // by producer ID
	producers map[int64]bool
	// listed holds the offsets of the abort markers that an index or the manifest lists.
	listed map[int64]bool
	// unlisted holds the aborted transactions that the indexes of their segments lack.
	unlisted []format.AbortedTxn
}

type openTxn struct {
	commitlog.SnapshotProducer
	// indexLost is set if some of its records are in a segment without an index.
	indexLost bool
}

// newTransactions starts with the aborted transactions of a manifest.
func newTransactions(aborted []format.AbortedTxn) *transactions {
	t := &transactions{open: map[int64]openTxn{}, producers: map[int64]bool{}, listed: map[int64]bool{}, unlisted: slices.Clone(aborted)}
	t.noteListed(aborted)
	return t
}

func (t *transactions) noteListed(aborted []format.AbortedTxn) {
	for _, a := range aborted {
		t.listed[a.LastOffset] = true
	}
}

// add processes the partition's next batch.
func (t *transactions) add(batch record.Batch, indexLost bool) {
	id := batch.ProducerID()
	if id >= 0 {
		t.producers[id] = true
	}
	if !batch.IsTransactional() {
		return
	}
	txn, isOpen := t.open[id]
	if !batch.IsControl() {
		if !isOpen {
			txn.ID, txn.TxnFirstOffset = id, batch.BaseOffset()
		}
		txn.Epoch, txn.LastTimestamp, txn.indexLost = batch.ProducerEpoch(), batch.MaxTimestamp(), txn.indexLost || indexLost
		t.open[id] = txn
		return
	}
	// Compaction empties a marker only after it has removed the records of an aborted transaction.
	delete(t.open, id)
	if isOpen && isAbort(batch) && (txn.indexLost || !t.listed[batch.LastOffset()]) {
		t.unlisted = append(t.unlisted, format.AbortedTxn{ProducerID: id, FirstOffset: txn.TxnFirstOffset, LastOffset: batch.LastOffset()})
	}
}

func isAbort(batch record.Batch) bool {
	for r, err := range batch.Records(markerBytesMax) {
		marker, ok, _ := record.ParseMarker(r) // ok is false after an error
		return err == nil && ok && marker.Type == record.ControlAbort
	}
	return false
}

// interrupt ends the open transactions at a gap that ends at the given offset, because their
// markers may be lost. A later marker could belong to the producer's next transaction. An index
// has the outcome of all transactions in its segment; without one, the transaction is aborted.
func (t *transactions) interrupt(end int64) {
	for _, id := range slices.Sorted(maps.Keys(t.open)) {
		if txn := t.open[id]; txn.indexLost {
			t.unlisted = append(t.unlisted, format.AbortedTxn{ProducerID: id, FirstOffset: txn.TxnFirstOffset, LastOffset: end - 1})
		}
	}
	clear(t.open)
}

// stillOpen returns the producers of the transactions without a marker, by first offset.
func (t *transactions) stillOpen() (open []commitlog.SnapshotProducer) {
	for _, txn := range t.open {
		open = append(open, txn.SnapshotProducer)
	}
	slices.SortFunc(open, byFirstOffset)
	return open
}

func byFirstOffset(a, b commitlog.SnapshotProducer) int {
	return cmp.Compare(a.TxnFirstOffset, b.TxnFirstOffset)
}
