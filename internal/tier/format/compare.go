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

// Compare reports whether two copies of a partition have the same record at an offset, and so the
// same history up to it. Leader epochs can't show that, because a rollback repeats them. Each argument
// is at least the header of a copy's first batch that ends after offset, or nil.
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

// isRewritten reports whether compaction can explain that two batches differ.
func isRewritten(a, b record.Batch) bool {
	_, horizonA := a.DeleteHorizonMs()
	_, horizonB := b.DeleteHorizonMs()
	return a.LastOffsetDelta() == b.LastOffsetDelta() && (horizonA || horizonB || min(a.NumRecords(), b.NumRecords()) <= a.LastOffsetDelta())
}
