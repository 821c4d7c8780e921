package format

import "odradek/broker/record"

// Comparison is the result of Compare.
type Comparison int

// The results of Compare. A copy lacks an offset that is lost, deleted or compacted away.
const (
	Equal Comparison = iota
	Differs
	FirstLacks // and possibly the second
	SecondLacks
)

// Compare reports whether two copies of a partition have the same record at an offset. Leader epochs
// can't show that, because a rollback repeats them. Each argument is at least the header of a copy's
// first batch that ends after offset, or nil.
func Compare(a, b record.Batch, offset int64) Comparison {
	switch {
	case a == nil || a.BaseOffset() > offset:
		return FirstLacks
	case b == nil || b.BaseOffset() > offset:
		return SecondLacks
	case a.BaseOffset() == b.BaseOffset() && (a.CRC() == b.CRC() || a.ProducerID() == b.ProducerID() && isRewritten(a, b)):
		return Equal
	}
	return Differs
}

// FirstDifference returns an offset at which two runs of batches have different records. It ignores
// markers and empty batches, because restores and repairs write their own.
func FirstDifference(a, b []record.Batch) (offset int64, found bool) {
	isIrrelevant := func(batch record.Batch) bool {
		return batch.NextOffset() <= offset || batch.IsControl() || batch.NumRecords() == 0
	}
	for len(a) > 0 && len(b) > 0 {
		switch offset = max(a[0].BaseOffset(), b[0].BaseOffset()); {
		case isIrrelevant(a[0]):
			a = a[1:]
		case isIrrelevant(b[0]):
			b = b[1:]
		case Compare(a[0], b[0], offset) == Differs:
			return offset, true
		default:
			a, b = a[1:], b[1:]
		}
	}
	return 0, false
}

// BatchesFrom returns the batches of a verified chunk that end after offset.
func BatchesFrom(chunk []byte, offset int64) (batches []record.Batch) {
	for batch, rest, err := record.Split(chunk); err == nil; batch, rest, err = record.Split(rest) {
		if batch.NextOffset() > offset {
			batches = append(batches, batch)
		}
	}
	return batches
}

// isRewritten reports whether compaction can explain that two batches differ.
func isRewritten(a, b record.Batch) bool {
	_, horizonA := a.DeleteHorizonMs()
	_, horizonB := b.DeleteHorizonMs()
	return a.LastOffsetDelta() == b.LastOffsetDelta() && (horizonA || horizonB || min(a.NumRecords(), b.NumRecords()) <= a.LastOffsetDelta())
}
