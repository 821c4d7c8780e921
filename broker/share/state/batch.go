package state

import (
	"cmp"
	"slices"
)

// Batch is a range of offsets that have the same state. The delivery states are Kafka's: 0
// available, 1 acquired, 2 acknowledged, 3 archiving, 4 archived.
type Batch struct {
	First, Last   int64
	State         int8
	DeliveryCount int16
}

// merge applies changes to batches. Where they overlap, the higher delivery count wins, and then
// the higher state. Offsets before start are dropped. The result is sorted, has no overlaps, and
// adjacent batches in it differ.
func merge(batches, changes []Batch, start int64) []Batch {
	for _, change := range changes {
		batches = overlay(batches, change)
	}
	var merged []Batch
	for _, b := range batches {
		b.First = max(b.First, start)
		if b.Last < b.First {
			continue
		}
		if n := len(merged); n > 0 {
			last := &merged[n-1]
			if last.Last+1 == b.First && last.State == b.State && last.DeliveryCount == b.DeliveryCount {
				last.Last = b.Last
				continue
			}
		}
		merged = append(merged, b)
	}
	return merged
}

// overlay applies one change to sorted batches.
func overlay(batches []Batch, change Batch) []Batch {
	next := make([]Batch, 0, len(batches)+2)
	rest := change.First // first offset of change that has not been placed yet
	for _, b := range batches {
		from, to := max(b.First, change.First), min(b.Last, change.Last)
		if from > to || !change.supersedes(b) {
			if from <= to && rest <= b.Last { // b wins, so split the change around it
				if rest < b.First {
					next = append(next, change.part(rest, b.First-1))
				}
				rest = b.Last + 1
			}
			next = append(next, b)
			continue
		}
		if b.First < from {
			next = append(next, b.part(b.First, from-1))
		}
		if to < b.Last {
			next = append(next, b.part(to+1, b.Last))
		}
	}
	if rest <= change.Last {
		next = append(next, change.part(rest, change.Last))
	}
	slices.SortFunc(next, func(a, b Batch) int { return cmp.Compare(a.First, b.First) })
	return next
}

func (b Batch) part(first, last int64) Batch {
	b.First, b.Last = first, last
	return b
}

func (b Batch) supersedes(other Batch) bool {
	return cmp.Or(cmp.Compare(b.DeliveryCount, other.DeliveryCount), cmp.Compare(b.State, other.State)) >= 0
}
