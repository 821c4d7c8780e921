package tier

import (
	"time"

	"odradek/broker/commitlog"
	"odradek/broker/record"
)

// recordLag updates the leader's statistics.
func (l *Leader) recordLag(st Status) {
	if l.schedule.inheritedEnd < 0 {
		l.schedule.inheritedEnd = st.Log.EndOffset()
	}
	var bytes int64
	now, from := time.Now(), st.Tier.Next()
	since := now
	if st.Policy.Tiered && !st.Policy.CopyDisabled {
		due, segments := l.dueEnd(st, now), st.Log.Segments()
		for i, s := range segments {
			offsets := min(s.Next, due) - max(s.Base, from)
			if offsets <= 0 {
				continue
			}
			if bytes == 0 && l.inheritsLag(st) {
				since = l.dueSince(st, max(s.Base, from), segments[i:], now)
			}
			// This estimates the part of a segment that is due from its share of the offsets.
			bytes += int64(float64(s.Size) * float64(offsets) / float64(s.Next-s.Base))
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.lagBytes == 0 || since.Before(l.lagSince) {
		l.lagSince = since
	}
	l.lagBytes, l.tieredBytes = bytes, st.Tier.Bytes
}

// inheritsLag reports whether the lag of earlier leaders continues. The old records of a topic that
// has just been tiered are not late, so they count only once an upload has failed.
func (l *Leader) inheritsLag(st Status) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.schedule.uploaded && (st.Tier.Active || l.failure != nil)
}

// resetLag notes that an upload of new records was committed.
func (l *Leader) resetLag() {
	l.schedule.uploaded = true
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lagSince = time.Now()
}

// dueSince returns when the records at an offset in the first of the segments became due: when
// they had waited long enough, or when that segment was sealed.
func (l *Leader) dueSince(st Status, offset int64, segments []commitlog.SegmentInfo, now time.Time) time.Time {
	written, known := l.inheritedTime(st.Log, offset, now)
	if !known {
		return now
	}
	wait := min(l.waitMax(st), now.Sub(written))
	if len(segments) > 1 {
		wait = min(wait, time.UnixMilli(segments[1].FirstMs).Sub(written))
	}
	return written.Add(max(wait, 0))
}

// arrivalOf returns since when the records at an offset have waited. An earlier leader's records
// keep their age, so that frequent elections can't postpone an upload. If that age is unknown, they
// have waited long enough.
func (l *Leader) arrivalOf(st Status, offset int64, now time.Time) time.Time {
	if offset >= l.schedule.inheritedEnd {
		return now
	}
	if written, known := l.inheritedTime(st.Log, offset, now); known {
		return written
	}
	return now.Add(-l.waitMax(st))
}

// inheritedTime returns the timestamp of the batch at an offset, if it was in the log when the
// leader started, and its timestamp is in the past.
func (l *Leader) inheritedTime(log *commitlog.Log, offset int64, now time.Time) (written time.Time, known bool) {
	if offset >= l.schedule.inheritedEnd {
		return time.Time{}, false
	}
	// The upload reports a log that can't be read.
	_ = log.EachBatch(offset, func(batch record.Batch) bool {
		written = time.UnixMilli(batch.MaxTimestamp())
		known = batch.MaxTimestamp() >= 0 && !written.After(now)
		return false
	})
	return written, known
}
