package share

import (
	"math"
	"slices"
)

// isolate shortens a read so that a record that always fails does not take the records around it to
// the delivery limit. As in Kafka, records that have used half of their deliveries are delivered
// apart from others, in sets that halve with each attempt, and one at a time in the last attempt.
func (w *Window) isolate(read Range, batches []Range) (Range, []Range) {
	if len(batches) == 0 {
		return read, batches
	}
	last := w.lastDeliverable(batches[0].First)
	if last >= read.Last {
		return read, batches
	}
	batches = slices.DeleteFunc(slices.Clone(batches), func(b Range) bool { return b.First > last })
	for i := range batches {
		batches[i].Last = min(batches[i].Last, last)
	}
	return Range{read.First, last}, batches
}

// lastDeliverable returns the last offset that a delivery may include if it starts with the first
// available record at or after from.
func (w *Window) lastDeliverable(from int64) int64 {
	limit := int(w.limits.DeliveriesMax)
	threshold := max(2, (limit+1)/2)
	preceded := false
	for _, s := range w.spans {
		if s.state != available || s.last < from {
			continue
		}
		switch first, deliveries := max(s.first, from), int(s.deliveries); {
		case deliveries < threshold:
			preceded = true
		case preceded:
			return first - 1
		case deliveries >= limit-1:
			return first
		default:
			if !w.suspects.contains(first) {
				w.suspects = Range{first, s.last}
			}
			size := (w.suspects.Last - w.suspects.First + 1) >> (deliveries - threshold + 1)
			return min(first+max(size, 1)-1, s.last)
		}
	}
	return math.MaxInt64
}
