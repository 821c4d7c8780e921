package tier

import (
	"slices"
	"time"

	"odradek/broker/commitlog"
	"odradek/broker/record"
)

// backlog describes the records that are not tiered yet.
type backlog struct {
	// stable has the times at which they were first seen to be stable, and due those at which they
	// were first seen to be due for upload.
	stable, due timeline
	// inheritedEnd is the log's end offset when the leader started, or -1 before its first round.
	inheritedEnd int64
	// wasActive is set if the partition was tiered before that.
	wasActive bool
	// inherited is the last result of inheritedTime.
	inherited inheritedBatch
}

// inheritedBatch has the timestamp of the batch at the offset before end, or zero if that is unknown.
type inheritedBatch struct {
	end     int64
	written time.Time
}

// timeline records when an offset has advanced.
type timeline []milestone

// milestone is the time at which the offset has reached end.
type milestone struct {
	end int64
	at  time.Time
}

// milestonesMax limits the length of a timeline while uploads are behind.
const milestonesMax = 256

// advance notes that the offset has reached end, and forgets the offsets before from.
func (t *timeline) advance(from, end int64, now time.Time) {
	all := slices.DeleteFunc(*t, func(m milestone) bool { return m.end <= from })
	if end > from && (len(all) == 0 || all[len(all)-1].end < end) {
		all = append(all, milestone{end, now})
	}
	if len(all) > milestonesMax {
		// The two that are closest in time become one, with the earlier time.
		closest := 0
		for i := range len(all) - 1 {
			if all[i+1].at.Sub(all[i].at) < all[closest+1].at.Sub(all[closest].at) {
				closest = i
			}
		}
		all[closest].end = all[closest+1].end
		all = slices.Delete(all, closest+1, closest+2)
	}
	*t = all
}

// passed returns when the timeline has passed an offset, or now if it has not.
func (t timeline) passed(offset int64, now time.Time) time.Time {
	if i := slices.IndexFunc(t, func(m milestone) bool { return m.end > offset }); i >= 0 {
		return t[i].at
	}
	return now
}

// untieredStart returns the offset from which uploads continue.
func (st Status) untieredStart() int64 {
	return max(st.Tier.Next(), st.Tier.LogStart(st.Log.StartOffset()))
}

// hasBacklog reports whether stable records wait for an upload.
func (st Status) hasBacklog() bool {
	return st.Policy.Tiered && !st.Policy.CopyDisabled && st.untieredStart() < st.LastStableOffset
}

// recordLag updates the backlog and the leader's statistics. It may be called during a round.
func (l *Leader) recordLag(st Status) {
	b, now, from := &l.backlog, time.Now(), st.untieredStart()
	waits, logEnd := st.hasBacklog(), st.Log.EndOffset()
	l.mu.Lock()
	if b.inheritedEnd < 0 {
		b.inheritedEnd, b.wasActive = logEnd, st.Tier.Active
	}
	if l.tieredBytes = st.Tier.Bytes; !waits {
		b.stable, b.due, l.lagBytes = b.stable[:0], b.due[:0], 0
		l.mu.Unlock()
		return
	}
	b.stable.advance(from, st.LastStableOffset, now)
	// The lag of earlier leaders continues. The old records of a topic that has just been tiered are
	// not late, so their age counts only while uploads fail.
	inherits := b.wasActive || l.failure != nil
	l.mu.Unlock()

	var bytes int64
	since, due, segments := now, l.dueEnd(st, now), st.Log.Segments()
	for i, s := range segments {
		offsets := min(s.Next, due) - max(s.Base, from)
		if offsets <= 0 {
			continue
		}
		if bytes == 0 && inherits {
			since = l.dueSince(st, max(s.Base, from), segments[i:], now)
		}
		// This estimates the part of a segment that is due from its share of the offsets.
		bytes += int64(float64(s.Size) * float64(offsets) / float64(s.Next-s.Base))
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	b.due.advance(from, due, now)
	l.lagBytes, l.lagSince = bytes, earlier(since, b.due.passed(from, now))
}

// recordLagDuringRound calls recordLag if a round is running, which an upload can hold up for hours.
func (l *Leader) recordLagDuringRound() {
	l.mu.Lock()
	running := l.maintaining
	l.mu.Unlock()
	if !running {
		return
	}
	if st, err := l.currentStatus(); err == nil {
		l.recordLag(st)
	}
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

// dueSince returns when an earlier leader's records at an offset in the first of the segments became
// due: when they had waited long enough, or when that segment was sealed. Otherwise it returns now.
func (l *Leader) dueSince(st Status, offset int64, segments []commitlog.SegmentInfo, now time.Time) time.Time {
	written, _ := l.inheritedTime(st.Log, offset, now)
	if written.IsZero() {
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
	l.mu.Lock()
	seen := l.backlog.stable.passed(offset, now)
	l.mu.Unlock()
	switch written, inherited := l.inheritedTime(st.Log, offset, now); {
	case !inherited:
		return seen
	case written.IsZero():
		return seen.Add(-l.waitMax(st))
	default:
		return earlier(written, seen)
	}
}

// inheritedTime reports whether the batch at an offset was in the log when the leader started. If
// so, it returns its timestamp, unless that is missing or in the future.
func (l *Leader) inheritedTime(log *commitlog.Log, offset int64, now time.Time) (written time.Time, inherited bool) {
	l.mu.Lock()
	inherited, last := offset < l.backlog.inheritedEnd, l.backlog.inherited
	l.mu.Unlock()
	if !inherited {
		return time.Time{}, false
	}
	if last.end == offset+1 {
		return last.written, true
	}
	// The upload reports a log that can't be read.
	_ = log.EachBatch(offset, func(batch record.Batch) bool {
		if ms := batch.MaxTimestamp(); 0 <= ms && ms <= now.UnixMilli() {
			written = time.UnixMilli(ms)
		}
		return false
	})
	l.mu.Lock()
	defer l.mu.Unlock()
	l.backlog.inherited = inheritedBatch{offset + 1, written}
	return written, true
}
