package cleaner

import (
	"errors"
	"math"
	"sort"

	"odradek/broker/record"
)

// abortedTxns holds the aborted transactions that have records in the dirty part, at 16 bytes each.
//
// None of them has records before the dirty part. An earlier round ended before the first open
// transaction. If it ended inside an aborted transaction, because its offset map was full or the
// marker was past its end, it removed the records that it had reached.
type abortedTxns struct {
	open map[int64]int64 // first offset of the open transaction, by producer ID
	done map[int64][]aborted
}

type aborted struct{ first, last int64 }

// errOutcomesKnown stops the search for markers.
var errOutcomesKnown = errors.New("all transactions of the dirty part have ended")

// findAborted fills r.aborted. It reads the log until it has seen the marker of every transaction
// in the dirty part. A marker may lie after the last stable offset, if a later transaction is still
// open.
func (r *round) findAborted() error {
	a := &abortedTxns{open: map[int64]int64{}, done: map[int64][]aborted{}}
	r.aborted = a
	err := r.each(r.plan.FirstDirty, math.MaxInt64, func(batch record.Batch) (err error) {
		if batch.BaseOffset() < r.plan.End || batch.IsControl() {
			err = a.observe(batch)
		}
		if err == nil && batch.NextOffset() >= r.plan.End && len(a.open) == 0 {
			return errOutcomesKnown
		}
		return err
	})
	if errors.Is(err, errOutcomesKnown) {
		return nil
	}
	return err
}

// observe processes the next batch.
func (a *abortedTxns) observe(batch record.Batch) error {
	id := batch.ProducerID()
	if !batch.IsControl() {
		if _, known := a.open[id]; batch.IsTransactional() && !known {
			a.open[id] = batch.BaseOffset()
		}
		return nil
	}
	marker, err := markerOf(batch)
	if err != nil || marker == nil {
		return err
	}
	if first, known := a.open[id]; known && marker.Type == record.ControlAbort {
		a.done[id] = append(a.done[id], aborted{first, batch.LastOffset()})
	}
	delete(a.open, id)
	return nil
}

// contains reports whether a batch belongs to an aborted transaction. A nil receiver contains none.
func (a *abortedTxns) contains(batch record.Batch) bool {
	if a == nil || !batch.IsTransactional() || batch.IsControl() {
		return false
	}
	txns := a.done[batch.ProducerID()]
	i := sort.Search(len(txns), func(i int) bool { return txns[i].last >= batch.LastOffset() })
	return i < len(txns) && txns[i].first <= batch.BaseOffset()
}

// canDiscard reports whether the batch's records are no longer needed: they were aborted, or it is
// the marker of a transaction with no remaining records.
func (r *round) canDiscard(batch record.Batch) (bool, error) {
	if !batch.IsTransactional() && !batch.IsControl() {
		return false, nil
	}
	id := batch.ProducerID()
	if !batch.IsControl() {
		r.open[id] = true
		return r.aborted.contains(batch), nil
	}
	if batch.NumRecords() == 0 {
		return true, nil // a marker that an earlier round has emptied
	}
	marker, err := markerOf(batch)
	if err != nil || marker == nil {
		return false, err
	}
	had := r.open[id]
	delete(r.open, id)
	return !had, nil
}

func markerOf(batch record.Batch) (*record.Marker, error) {
	for each, err := range batch.Skim(decompressedMax) {
		if err != nil {
			return nil, err
		}
		marker, ok, err := record.ParseMarker(each)
		if err != nil || !ok {
			return nil, err
		}
		return &marker, nil
	}
	return nil, nil
}
