package cleaner

import (
	"slices"

	"odradek/broker/base/invariant"
	"odradek/broker/commitlog"
)

// checkPlan checks that a plan covers all segments that may be compacted now, and no others.
func checkPlan(p Plan, segments []commitlog.SegmentInfo, startOffset int64, policy Policy, nowMs int64) error {
	if !invariant.Expensive() {
		return nil
	}
	n := slices.IndexFunc(segments, func(s commitlog.SegmentInfo) bool {
		oldEnough := policy.LagMsMin <= 0 || nowMs-s.NewestMs >= policy.LagMsMin
		return s.Active || !s.Settled || s.Base >= p.Stable || !oldEnough
	})
	if n < 0 {
		n = len(segments)
	}
	end, clean, dirty, overdue := p.FirstDirty, int64(0), int64(0), false
	for _, s := range segments[:n] {
		if s.Next > p.FirstDirty {
			end, dirty, overdue = min(s.Next, p.Stable), dirty+s.Size, overdue || nowMs-s.FirstMs > policy.LagMsMax
		} else {
			clean += s.Size
		}
	}
	if end <= p.FirstDirty {
		dirty = 0
	}
	want := Plan{FirstDirty: max(p.FirstDirty, startOffset), End: end, Stable: p.Stable, CleanBytes: clean, DirtyBytes: dirty, Overdue: overdue && dirty > 0}
	if p != want {
		return invariant.Violated("cleaner/plan", "plan is %+v at time %d with %+v, want %+v", p, nowMs, policy, want)
	}
	return nil
}

// checkStart checks that start, a new log start offset, is past exactly the segments that retention
// may delete. Retention may delete a segment and all earlier ones if the segment is below the high
// watermark, and either all of them have expired or at least r.Bytes would remain.
func (r Retention) checkStart(start int64, segments []commitlog.SegmentInfo, startOffset, highWatermark, nowMs int64) error {
	if !invariant.Expensive() {
		return nil
	}
	var following int64
	for _, s := range segments {
		following += s.Size
	}
	want, expired := startOffset, r.Ms >= 0
	for _, s := range segments {
		following -= s.Size
		expired = expired && nowMs-s.NewestMs > r.Ms
		if s.Size == 0 || s.Next > highWatermark || !expired && (r.Bytes < 0 || following < r.Bytes) {
			break
		}
		want = max(want, s.Next)
	}
	if start != want {
		return invariant.Violated("cleaner/retention", "%+v at time %d and high watermark %d moves the start from %d to %d, want %d", r, nowMs, highWatermark, startOffset, start, want)
	}
	return nil
}
