package tier

import (
	"math"
	"time"

	"odradek/broker/commitlog"
	"odradek/broker/record"
	"odradek/broker/tier/format"
)

// retainedStart returns the log start offset after applying retention. Each record counts once: as
// part of the committed manifest m, or else as part of the local log. The result stays the same
// until expiryMs, unless the log, the tier or the policy changes.
func retainedStart(st Status, m *format.Manifest, now time.Time) (start, expiryMs int64, err error) {
	start, limits := st.Tier.LogStart(st.Log.StartOffset()), st.Policy.Retention
	if !st.Policy.Delete {
		return start, math.MaxInt64, nil
	}
	local, err := untieredSegments(st, start)
	if err != nil {
		return 0, 0, err
	}
	// Retention seldom gets past the first segment, so the others are listed only if it does.
	for count := 1; ; count *= 8 {
		tiered, complete := oldestSegments(m, start, count, now)
		segments := append(tiered, local...)
		retained := limits.NewStart(segments, start, st.HighWatermark, now.UnixMilli())
		if !complete && retained >= tiered[count].Base {
			continue
		}
		if len(segments) == 0 || limits.Ms < 0 || segments[0].NewestMs > math.MaxInt64-limits.Ms {
			return retained, math.MaxInt64, nil
		}
		return retained, segments[0].NewestMs + limits.Ms, nil
	}
}

func (l *Leader) setExtending(m *format.Manifest) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.extending = m
}

// retainDuringUpload applies retention while an upload holds up the round, which a low rate limit
// can make it do for hours. The round deletes the objects afterwards.
func (l *Leader) retainDuringUpload() {
	l.mu.Lock()
	m := l.extending
	l.mu.Unlock()
	if m == nil {
		return
	}
	st, err := l.currentStatus()
	if err != nil || !st.Policy.Tiered || st.Tier.Manifest != m.Name {
		return
	}
	// The round's next step meets and reports any error too.
	if start, _, err := retainedStart(st, m, time.Now()); err == nil && start > st.Tier.Start {
		l.AdvanceStart(start)
	}
}

// retainWithoutManifest applies retention while the manifest can't be downloaded, as far as the local
// log proves it: tiered records only add to the size, but their timestamps may be later than any
// local one.
func (l *Leader) retainWithoutManifest() {
	l.mu.Lock()
	unavailable := l.manifests.committed == nil && l.manifests.err != nil
	l.mu.Unlock()
	if !unavailable {
		return
	}
	st, err := l.currentStatus()
	if err != nil || !st.Policy.Tiered || !st.Policy.Delete {
		return
	}
	segments := st.Log.Segments() // before the local start, which can only advance
	localStart, limits := st.Log.StartOffset(), st.Policy.Retention
	start := st.Tier.LogStart(localStart)
	if localStart > start {
		limits.Ms = -1
	}
	if retained := limits.NewStart(segments, start, st.HighWatermark, time.Now().UnixMilli()); retained > start {
		l.AdvanceStart(retained)
	}
}

// oldestSegments describes the first count segments of m that have records from start on. Unless
// that is complete, one more element stands for all the others.
func oldestSegments(m *format.Manifest, start int64, count int, now time.Time) (segments []commitlog.SegmentInfo, complete bool) {
	rest := m.Bytes()
	for _, s := range m.Segments {
		if len(segments) == count {
			return append(segments, commitlog.SegmentInfo{Base: s.Base, Next: m.End, Size: rest, NewestMs: now.UnixMilli()}), false
		}
		newest := s.MaxTimestamp
		if newest == record.NoTimestamp {
			newest = s.CreatedMs
		}
		if rest -= s.Size; s.Size > 0 && s.Next > start {
			segments = append(segments, commitlog.SegmentInfo{Base: s.Base, Next: s.Next, Size: s.Size, NewestMs: newest})
		}
	}
	return segments, true
}

// untieredSegments describes the local records from start on that are not tiered.
func untieredSegments(st Status, start int64) (segments []commitlog.SegmentInfo, err error) {
	untiered := max(start, st.Tier.End)
	for _, s := range st.Log.Segments() {
		if s.Next <= untiered {
			continue
		}
		if s.Base < st.Tier.End && !st.Tier.Empty() {
			if s.Size, err = localBytes(st.Log, max(untiered, st.Log.StartOffset()), s.Next); err != nil {
				return nil, err
			}
		}
		if s.Size > 0 {
			segments = append(segments, s)
		}
	}
	return segments, nil
}
