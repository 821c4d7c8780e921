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
	result.Slice = withoutEmptyBatches(result.Slice, plan.end)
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

// withoutEmptyBatches takes ownership of a slice, and returns what a consumer that can read up to
// offset end gets of it, or nil. It copies no records. A slice with an unreadable header is returned
// as it is, so that the damage is reported as for any other topic.
func withoutEmptyBatches(slice wire.Slice, end int64) wire.Slice {
	filter := emptyBatchFilter{end: end}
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
	end      int64    // the offset up to which the consumer can read
	position int      // of the next batch
	from     int      // the position after the last omitted batch
	ranges   [][2]int // those before from
}

func (f *emptyBatchFilter) add(header record.Batch) {
	if header.IsEmpty() && header.NextOffset() < f.end {
		f.closeRange()
		f.from = f.position + header.Size()
	}
	f.position += header.Size()
}

func (f *emptyBatchFilter) closeRange() {
	if f.from < f.position {
		f.ranges = append(f.ranges, [2]int{f.from, f.position})
	}
}

// apply replaces whole with its remaining parts, after all of its batches have been added.
func (f *emptyBatchFilter) apply(whole wire.Slice, part func(from, to int) wire.Slice) wire.Slice {
	if f.from == 0 {
		return whole
	}
	defer whole.Release()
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
