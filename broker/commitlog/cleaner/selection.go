package cleaner

import (
	"fmt"

	"odradek/broker/record"
)

// selection is a subset of a batch's records. It keeps them encoded, because small records need
// more than ten times their size when they are decoded. The zero value is empty.
type selection struct {
	batch    record.Batch
	body     []byte
	selected []bool // by the record's index
	count    int    // selected records
}

// selectRecords returns the records of a batch for which keep returns true.
func selectRecords(batch record.Batch, keep func(record.Record) bool) (selection, error) {
	body, err := batch.Body(decompressedMax)
	if err != nil {
		return selection{}, fmt.Errorf("batch at %d: %w", batch.BaseOffset(), err)
	}
	s, before := selection{batch: batch, body: body}, int64(-1)
	for each, err := range batch.SkimIn(body) {
		if err == nil && each.Offset <= before {
			err = fmt.Errorf("%w: offset %d after %d", record.ErrCorrupt, each.Offset, before)
		}
		if err != nil {
			return selection{}, fmt.Errorf("batch at %d: %w", batch.BaseOffset(), err)
		}
		before = each.Offset
		stays := keep(each)
		if s.selected = append(s.selected, stays); stays {
			s.count++
		}
	}
	return s, nil
}

// records yields the selected records in order.
func (s selection) records(yield func(record.Record) bool) {
	if s.count == 0 {
		return
	}
	index := 0
	for each := range s.batch.SkimIn(s.body) { // selectRecords has found no error
		if s.selected[index] && !yield(each) {
			return
		}
		index++
	}
}
