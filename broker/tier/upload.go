package tier

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"odradek/broker/base/clamp"
	"odradek/broker/commitlog"
	"odradek/broker/tier/format"
)

// An upload of new records is committed after the segment that reaches either limit, so that a
// failure repeats little work, and a backlog of small segments needs few manifests.
const (
	commitBytes    = 256 << 20
	commitSegments = 32
)

// errLogChanged means that compaction, retention or a truncation interfered with the start of an upload.
var errLogChanged = errors.New("the log changed while its segments were being opened")

// upload describes the copying of the offsets in [from, to), which replace a manifest's segments
// with indexes in [at, end). It extends the manifest if there are none.
type upload struct {
	at, end  int
	from, to int64
}

// chooseUpload returns the upload that is due for the manifest m, or nil. New records take
// precedence over compacted ones, and damaged ones over both.
func (l *Leader) chooseUpload(st Status, m *format.Manifest) (*upload, error) {
	if !st.Policy.limitsLocalLog() || len(m.Segments) == 0 {
		l.setCompactionUploaded(st.Policy.limitsLocalLog())
	}
	if st.Policy.CopyDisabled {
		return nil, nil
	}
	if repair, err := l.chooseRepair(st, m); repair != nil || err != nil {
		return repair, err
	}
	now := time.Now()
	from := max(m.Start, m.End)
	if due := l.dueEnd(st, now); due > from {
		return &upload{len(m.Segments), len(m.Segments), from, min(due, commitLimit(st.Log.Segments(), from))}, nil
	}
	if !st.Policy.Compacted {
		return nil, nil
	}
	recopy := chooseRecopy(st, m)
	if recopy == nil || l.blocksLocalRetention(st, now) {
		return recopy, nil
	}
	if now.Before(l.schedule.recopyAt) {
		return nil, nil
	}
	// Compaction can also enlarge a log, because a delete horizon lengthens a batch's timestamps.
	growth, err := localBytes(st.Log, recopy.from, recopy.to)
	for _, s := range m.Segments[recopy.at:] {
		growth -= s.Size
	}
	if err != nil || growth == 0 {
		return nil, err
	}
	return recopy, nil
}

// blocksLocalRetention reports whether a complete log waits for CompactionUploaded to delete its
// first records. It is then uploaded again in any case, because equal sizes prove nothing.
func (l *Leader) blocksLocalRetention(st Status, now time.Time) bool {
	start := st.Tier.Start
	if !st.Policy.limitsLocalLog() || st.Log.StartOffset() > start || l.CompactionUploaded() {
		return false
	}
	return st.Policy.LocalRetention.NewStart(st.Log.SegmentsByArrival(), start, st.Tier.Next(), now.UnixMilli()) > start
}

// CompactionUploaded reports whether this leader has uploaded the whole local log, as compacted,
// since the topic has a local limit. Only then may a complete log start to delete local records. It
// may have removed a tombstone together with its value while the tier still has both, and a reader
// could otherwise get the value from the tier and continue in the log, without the tombstone.
func (l *Leader) CompactionUploaded() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.compactionUploaded
}

func (l *Leader) setCompactionUploaded(uploaded bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.compactionUploaded = uploaded
}

// dueEnd returns the offset up to which records should be in the tier by now. That is the end of
// the last sealed segment below the last stable offset, or the last stable offset itself if the
// records before it should not wait any longer.
func (l *Leader) dueEnd(st Status, now time.Time) int64 {
	segments := st.Log.SegmentsByArrival()
	end := st.untieredStart()
	for _, s := range segments {
		if !s.Active && s.Next <= st.LastStableOffset {
			end = max(end, s.Next)
		}
	}
	if end >= st.LastStableOffset {
		return end
	}
	l.mu.Lock()
	flushing := l.flushTo > end
	l.mu.Unlock()
	waited := now.Sub(l.arrivalOf(st, end, now))
	overdue := waited >= l.waitMax(st)
	expired := st.Policy.LocalRetention.NewStart(segments, 0, st.LastStableOffset, now.UnixMilli()) > end
	// The minimum wait keeps records with old timestamps from becoming one object each.
	if flushing || (overdue || expired) && waited >= l.node.cfg.TaskInterval/2 {
		return st.LastStableOffset
	}
	return end
}

// waitMax returns how long stable records may wait in the active segment.
func (l *Leader) waitMax(st Status) time.Duration {
	return min(l.node.cfg.CopyLagMax, clamp.Duration(st.Policy.SegmentMs, time.Millisecond))
}

// commitLimit returns the offset at which an upload that starts at from reaches commitBytes or
// commitSegments.
func commitLimit(segments []commitlog.SegmentInfo, from int64) int64 {
	var bytes int64
	count, limit := 0, from
	for _, s := range segments {
		if s.Next > from && bytes < commitBytes && count < commitSegments {
			bytes, count, limit = bytes+s.Size, count+1, s.Next
		}
	}
	return limit
}

// chooseRecopy returns an upload that replaces all tiered segments that the local log covers, or
// nil. They are replaced together, because a mixture of two generations could have a value without
// the tombstone that deleted it.
func chooseRecopy(st Status, m *format.Manifest) *upload {
	localStart := st.Log.StartOffset()
	at := slices.IndexFunc(m.Segments, func(s format.Segment) bool { return max(s.Base, m.Start) >= localStart })
	if at < 0 || st.LastStableOffset < m.End {
		return nil
	}
	return &upload{at, len(m.Segments), max(m.Segments[at].Base, m.Start), m.End}
}

// upload copies a range of the log to the store, and records it in m.
func (l *Leader) upload(log *commitlog.Log, m *format.Manifest, u upload) error {
	if u.to <= u.from {
		return errLogChanged
	}
	if err := log.CheckProducers(); err != nil {
		return err
	}
	extends := u.at == len(m.Segments)
	if extends {
		var err error
		if m.Producers, err = log.ProducerSnapshot(u.to); err != nil {
			return fmt.Errorf("producer state at offset %d: %w", u.to, err)
		}
	}
	sources, err := openSources(log, u.from, u.to)
	defer releaseSources(sources)
	if err != nil {
		return err
	}
	if !extends && log.StartOffset() > u.from {
		return errLogChanged // the segments to replace now have the only copy of some records
	}
	if len(m.Segments) == 0 {
		// The deleted records may have later epochs than this log, after an unclean election.
		m.Epochs = nil
	}
	var segments []format.Segment
	for _, source := range sources {
		b, err := l.uploadSegment(log, source)
		if err != nil {
			return fmt.Errorf("upload offsets %d to %d: %w", source.base, source.next-1, err)
		}
		segments, m.Epochs = append(segments, b.Segment), m.Epochs.Merge(b.Epochs...)
		if extends {
			m.LastEpoch = -1
			if b.Next == u.to {
				m.LastEpoch = b.Epochs[len(b.Epochs)-1].Epoch
			}
		}
	}
	m.ReplaceFrom(u.at, append(segments, m.Segments[u.end:]...))
	if !extends {
		l.schedule.recopyAt = time.Now().Add(l.node.cfg.RecopyInterval)
	}
	return nil
}

// uploadSegment writes the two objects of a segment.
func (l *Leader) uploadSegment(log *commitlog.Log, from source) (*format.Builder, error) {
	b := format.NewBuilder(from.base, from.next, l.epoch, int64(l.node.cfg.ChunkBytes))
	size, limiter := int64(from.slice.Len()), l.node.copyRate
	if err := limiter.wait(l.ctx, size); err != nil {
		return nil, err
	}
	l.disown(b.Segment.Stem + format.LogSuffix) // in case it is not committed
	body := newVerifiedBody(log, from.slice, b)
	key := l.partition.Prefix() + b.Segment.Stem + format.LogSuffix
	err := l.node.store.Put(l.ctx, key, &pacedBody{ctx: l.ctx, body: body, limiter: limiter}, size)
	readErr := body.finish()
	limiter.refund(size - b.Segment.Size)
	if readErr != nil {
		// Verify records any damage, so that it is repaired from another replica.
		return nil, errors.Join(readErr, log.Verify(max(b.Next, log.StartOffset()), bodyBufferBytes))
	}
	if err != nil {
		return nil, fmt.Errorf("put %s: %w", key, err)
	}
	if b.Segment.Size != size {
		return nil, fmt.Errorf("put %s: the store read only %d of %d bytes", key, b.Segment.Size, size)
	}
	b.Index.Aborted = from.aborted
	return b, format.SaveIndex(l.ctx, l.node.store, l.partition, b.Segment, &b.Index)
}
