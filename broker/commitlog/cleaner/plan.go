package cleaner

import (
	"math"

	"odradek/broker/base/aging"
	"odradek/broker/commitlog"
)

// Policy holds a topic's compaction settings. The comments give Kafka's names.
type Policy struct {
	LagMsMin          int64   // min.compaction.lag.ms: younger records are not compacted
	LagMsMax          int64   // max.compaction.lag.ms: older records are, at any dirty ratio
	DirtyRatioMin     float64 // min.cleanable.dirty.ratio: fraction of bytes that must be dirty
	DeleteRetentionMs int64   // delete.retention.ms: how long tombstones stay
	SegmentBytes      int64   // segment.bytes: maximum size of a merged segment
}

// Plan describes a round of compaction.
type Plan struct {
	// FirstDirty is where the dirty part begins; End is where it ends for this round, exclusive.
	FirstDirty, End int64
	// Stable is the last stable offset, before which the outcome of every transaction is known.
	// Invariant: End <= Stable.
	Stable     int64
	CleanBytes int64
	DirtyBytes int64
	// Overdue means that some dirty records are older than max.compaction.lag.ms.
	Overdue bool
	// KeepDeletes makes the round keep the tombstones and transaction markers at or after
	// KeepDeletesFrom, even past their delete horizon. They may apply to records that exist outside
	// this log, in tiered storage or on a follower.
	KeepDeletes     bool
	KeepDeletesFrom int64
}

// DirtyRatio returns the fraction of the bytes before End that are dirty.
func (p Plan) DirtyRatio() float64 {
	if p.DirtyBytes == 0 {
		return 0
	}
	return float64(p.DirtyBytes) / float64(p.CleanBytes+p.DirtyBytes)
}

// Due reports whether the policy requires this round.
func (p Plan) Due(policy Policy) bool {
	return p.DirtyBytes > 0 && (p.Overdue || p.DirtyRatio() > policy.DirtyRatioMin)
}

// Consider plans a compaction round. firstDirty is the offset up to which earlier rounds have
// cleaned, and startOffset is the log start offset. stable is the last stable offset; records at or
// after it are not compacted.
func Consider(segments []commitlog.SegmentInfo, firstDirty, startOffset, stable int64, policy Policy, nowMs int64) Plan {
	p := Plan{FirstDirty: max(firstDirty, startOffset), Stable: stable}
	if len(segments) == 0 {
		return p
	}
	if p.FirstDirty > segments[len(segments)-1].Next {
		p.FirstDirty = startOffset // the log has been truncated since
	}
	p.End = p.FirstDirty
	oldestMs := int64(math.MaxInt64)
	for _, s := range segments {
		if s.Active || !s.Settled || s.Base >= stable || policy.LagMsMin > 0 && s.NewestMs > nowMs-policy.LagMsMin {
			break
		}
		if s.Next <= p.FirstDirty {
			p.CleanBytes += s.Size
			continue
		}
		p.DirtyBytes += s.Size
		p.End = min(s.Next, stable)
		oldestMs = min(oldestMs, s.FirstMs)
	}
	if p.End <= p.FirstDirty {
		p.DirtyBytes = 0
	}
	p.Overdue = p.DirtyBytes > 0 && policy.LagMsMax < math.MaxInt64 && nowMs-oldestMs > policy.LagMsMax
	if checkPlan(p, segments, startOffset, policy, nowMs) != nil {
		return Plan{FirstDirty: p.FirstDirty, End: p.FirstDirty, Stable: stable}
	}
	return p
}

// span is a run of adjacent segments that are merged into one: their base offset, end offset, and
// number.
type span struct {
	base, next int64
	segments   int
}

// group divides the segments before offset end into runs of adjacent segments to merge. At its size
// before compaction, each run fits into one segment.
func group(segments []commitlog.SegmentInfo, end, bytesMax int64) []span {
	var groups []span
	size := int64(0)
	for _, s := range segments {
		if s.Base >= end || s.Active || !s.Settled {
			break
		}
		last := len(groups) - 1
		// A segment's index stores offsets and positions in 31 bits.
		if last >= 0 && !aging.MergedSegmentsMax.ReachedBy(groups[last].segments) &&
			size+s.Size <= min(bytesMax, math.MaxInt32) && s.Next-1-groups[last].base <= math.MaxInt32 {
			groups[last].next = s.Next
			groups[last].segments++
			size += s.Size
			continue
		}
		groups = append(groups, span{s.Base, s.Next, 1})
		size = s.Size
	}
	return groups
}
