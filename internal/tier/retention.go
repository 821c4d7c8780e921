package tier

import (
	"time"

	"odradek/broker/commitlog"
	"odradek/broker/record"
	"odradek/internal/tier/format"
)

// retainedStart returns the log start offset after applying retention. Each record counts once: as
// part of the committed manifest m, or else as part of the local log.
func retainedStart(st Status, m *format.Manifest, now time.Time) (int64, error) {
	start := st.Tier.LogStart(st.Log.StartOffset())
	if !st.Policy.Delete {
		return start, nil
	}
	var segments []commitlog.SegmentInfo
	for _, s := range m.Segments[m.SegmentAt(start):] {
		newest := s.MaxTimestamp
		if newest == record.NoTimestamp {
			newest = s.CreatedMs
		}
		if s.Size > 0 {
			segments = append(segments, commitlog.SegmentInfo{Base: s.Base, Next: s.Next, Size: s.Size, NewestMs: newest})
		}
	}
	untiered := max(start, st.Tier.End)
	for _, s := range st.Log.Segments() {
		if s.Next <= untiered {
			continue
		}
		if s.Base < st.Tier.End && !st.Tier.Empty() {
			var err error
			if s.Size, err = localBytes(st.Log, max(untiered, st.Log.StartOffset()), s.Next); err != nil {
				return 0, err
			}
		}
		if s.Size > 0 {
			segments = append(segments, s)
		}
	}
	return st.Policy.Retention.NewStart(segments, start, st.HighWatermark, now.UnixMilli()), nil
}
