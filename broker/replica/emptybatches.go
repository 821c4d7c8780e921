package replica

import (
	"odradek/broker/commitlog"
	"odradek/broker/record"
	"odradek/broker/wire"
)

// Compaction leaves batches without records, which replicas need for their producer state and
// leader epochs. Consumers do not, and some can't process them: KafkaJS and kafka-python 2.0 stop at
// a response that has no other batch, and kafka-go panics at two in a row.
//
// A consumer therefore gets an empty batch only if it is the last readable one, as on Kafka.
// Without it, the consumer's position would never reach the end of the log.
//
// A batch whose last records were removed is just as empty for a consumer that has read the others.
// kafka-go fetches a compressed one forever, so it is never the only batch of a response.

// readRecords is like read, but omits the empty batches. If it finds no others, it advances req past
// them, and returns false.
func (p *Partition) readRecords(req *FetchRequest, plan *readPlan, requested int64) (done bool) {
	if plan.tier.leader != nil && req.Offset < plan.tier.localStart {
		if next := plan.tier.leader.SkipEmpty(req.Offset); next < plan.end {
			req.skipTo(next)
		}
	}
	if !p.read(*req, plan) {
		return false
	}
	result := &plan.result
	if result.Slice == nil || result.NextOffset <= req.Offset {
		return true
	}
	result.Slice = withoutEmptyBatches(result.Slice, req.Offset, plan.end)
	if result.Slice != nil {
		return true
	}
	if result.Tiered {
		plan.tier.leader.NoteEmpty(requested, result.NextOffset)
	}
	req.skipTo(result.NextOffset)
	return false
}

// skipTo continues a validated request at a later offset, to which the consumer's last fetched epoch
// and its subscription do not apply.
func (r *FetchRequest) skipTo(offset int64) {
	r.Offset, r.LastFetchedEpoch, r.Subscription = offset, -1, nil
}

// withoutEmptyBatches takes ownership of a slice, and returns what a consumer that can read the
// offsets [start, end) gets of it, or nil. It copies no records. A slice with an unreadable header is
// returned as it is, so that the damage is reported as for any other topic.
func withoutEmptyBatches(slice wire.Slice, start, end int64) wire.Slice {
	filter := emptyBatchFilter{start: start, end: end}
	switch s := slice.(type) {
	case commitlog.Slice:
		if s.MayHaveEmptyBatches() && s.EachHeader(filter.add) == nil {
			return filter.apply(slice, func(from, to int) wire.Slice { return s.Part(from, to) })
		}
	case wire.Bytes: // The tier has verified these batches.
		for filter.position < len(s) {
			filter.add(record.Batch(s[filter.position:]))
		}
		return filter.apply(slice, func(from, to int) wire.Slice { return s[from:to] })
	}
	return slice
}

// emptyBatchFilter finds the byte ranges of a slice that lie between its empty batches.
type emptyBatchFilter struct {
	start, end int64    // the offsets that the consumer can read
	position   int      // of the next batch
	from       int      // the position after the last omitted batch
	ranges     [][2]int // those before from
	// straddling is the size of a first batch that may have no record from start on, as long as no
	// other batch is kept.
	straddling int
}

func (f *emptyBatchFilter) add(header record.Batch) {
	switch isLast := header.NextOffset() >= f.end; {
	case !isLast && header.IsEmpty():
		f.closeRange()
		f.from = f.position + header.Size()
	case !isLast && f.position == 0 && header.BaseOffset() < f.start && header.NumRecords() <= header.LastOffsetDelta():
		f.straddling = header.Size()
	default:
		f.straddling = 0
	}
	f.position += header.Size()
}

func (f *emptyBatchFilter) closeRange() {
	if f.from < f.position {
		f.ranges = append(f.ranges, [2]int{f.from, f.position})
	}
}

// apply replaces original with its remaining parts, after all of its batches have been added.
func (f *emptyBatchFilter) apply(original wire.Slice, part func(from, to int) wire.Slice) wire.Slice {
	if f.straddling > 0 && endsBefore(part(0, f.straddling), f.start) {
		original.Release()
		return nil
	}
	if f.from == 0 {
		return original
	}
	defer original.Release()
	f.closeRange()
	if len(f.ranges) == 0 {
		return nil
	}
	parts := make(wire.Parts, len(f.ranges))
	for i, r := range f.ranges {
		parts[i] = part(r[0], r[1])
	}
	return parts
}

// endsBefore releases a slice with one batch, and reports whether all of its records are known to
// precede an offset.
func endsBefore(slice wire.Slice, offset int64) bool {
	defer slice.Release()
	batch := make(record.Batch, slice.Len())
	if slice.ReadInto(batch) != nil || batch.Verify() != nil {
		return false
	}
	for stamp, err := range batch.Stamps(checkDecompressedMax) {
		if err != nil || stamp.Offset >= offset {
			return false
		}
	}
	return true
}
