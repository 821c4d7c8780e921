// Package finished carries the offsets after a share-partition's start offset whose records are
// acknowledged or archived. Kafka's protocol has only the start offset, so a tool that moves or
// copies a position would have these records delivered again.
//
// The ranges travel in a tagged field, which other brokers ignore:
//
//	DescribeShareGroupOffsets request, in a group        empty; requests the ranges
//	DescribeShareGroupOffsets response, in a partition   the ranges
//	AlterShareGroupOffsets request, in a partition       the ranges to set
//
// The field holds two INT64 for each range.
package finished

import (
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const tag = 0x66696e

// RangesMax limits the ranges of a partition, which the share coordinator merges in quadratic time.
// It suffices for the default of group.share.max.partition.max.record.locks.
const RangesMax = 2000

// Range is the offsets from First to Last, inclusive.
type Range struct{ First, Last int64 }

// Ranges are in ascending order, and do not overlap.
type Ranges []Range

// Attach adds the ranges to a part of a request or response.
func (rs Ranges) Attach(tags *kmsg.Tags) {
	var content []byte
	for _, r := range rs {
		content = kbin.AppendInt64(kbin.AppendInt64(content, r.First), r.Last)
	}
	tags.Set(tag, content)
}

// Attached returns the ranges that Attach added, without validating them. The result is nil only if
// the field is absent.
func Attached(tags *kmsg.Tags) (rs Ranges) {
	tags.Each(func(key uint32, content []byte) {
		if key != tag {
			return
		}
		rs = Ranges{}
		for field := (kbin.Reader{Src: content}); len(field.Src) >= 16; {
			rs = append(rs, Range{field.Int64(), field.Int64()})
		}
	})
	return rs
}

// ValidFrom reports whether a share-partition with this start offset can have the ranges. Its state
// counts their offsets in an int32.
func (rs Ranges) ValidFrom(start int64) bool {
	next := start
	for _, r := range rs {
		if start < 0 || r.First < next || r.Last < r.First || r.Last-start >= math.MaxInt32 || r.Last == math.MaxInt64 {
			return false
		}
		next = r.Last + 1
	}
	return len(rs) <= RangesMax
}

// Count returns the number of offsets in the ranges.
func (rs Ranges) Count() (n int64) {
	for _, r := range rs {
		n += r.Last - r.First + 1
	}
	return n
}

// Within returns the parts of the ranges from start up to, but not including, end. It is never nil.
func (rs Ranges) Within(start, end int64) Ranges {
	parts := Ranges{}
	for _, r := range rs {
		if r = (Range{max(r.First, start), min(r.Last, end-1)}); r.First <= r.Last {
			parts = append(parts, r)
		}
	}
	return parts
}

// Contains reports whether all offsets of others are in the ranges.
func (rs Ranges) Contains(others Ranges) bool {
	return !slices.ContainsFunc(others, func(r Range) bool { return rs.Within(r.First, r.Last+1).Count() <= r.Last-r.First })
}
