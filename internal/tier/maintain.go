package tier

import (
	"errors"
	"fmt"
	"time"

	"odradek/broker/env/sometimes"
	"odradek/internal/tier/format"
	"odradek/internal/tier/store"
)

// schedule records when a leader's periodic tasks are due.
type schedule struct {
	// sweepAt is when the partition's objects are listed next. The zero time means immediately.
	sweepAt time.Time
	// sweptDisabled is set once the objects of a topic that is no longer tiered are all deleted.
	sweptDisabled bool
	// searched is set once the store has been searched for a manifest that the metadata lacks.
	searched bool
	// recopyAt is the earliest time for the next upload of compacted segments.
	recopyAt time.Time
	// waitingSince is when stable records were first seen waiting in the active segment, or zero.
	waitingSince time.Time
}

// maintain runs rounds of maintenance for as long as Wake requests them.
func (l *Leader) maintain() {
	for l.startRound() {
		err := l.round()
		if l.ctx.Err() == nil && !errors.Is(err, ErrStopped) {
			l.recordOutcome(err)
		}
		l.progressed.Send()
	}
}

func (l *Leader) startRound() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.maintaining, l.again = l.again && l.ctx.Err() == nil, false
	return l.maintaining
}

func (l *Leader) recordOutcome(err error) {
	l.mu.Lock()
	before := l.failure
	if l.failure = err; before == nil {
		l.failingSince = time.Now()
	}
	l.mu.Unlock()
	switch {
	case err != nil && before == nil:
		l.node.cfg.Logger.Warn("tiering failed and will be retried", "partition", l.String(), "error", err)
	case err == nil && before != nil:
		l.node.cfg.Logger.Info("tiering has resumed", "partition", l.String())
	}
}

// round commits new manifests until the tier is up to date, and then deletes garbage if that is
// due. It also fails for as long as a segment is known to be damaged.
func (l *Leader) round() error {
	for {
		st, err := l.currentStatus()
		if err != nil {
			return err
		}
		l.recordLag(st)
		current, err := l.awaitManifest(l.ctx, st.Tier)
		if errors.Is(err, store.ErrNotFound) || err == nil && hasGap(st) && !l.schedule.searched {
			adopted, adoptErr := l.adoptNewest(st)
			l.schedule.searched = adoptErr == nil
			if adopted {
				continue
			}
			if err = errors.Join(err, adoptErr); errors.Is(err, store.ErrNotFound) {
				err = fmt.Errorf("%w; if the store has lost its objects permanently, disable tiering for the topic and enable it again", err)
			}
		}
		if err != nil {
			return err
		}
		changed, err := l.step(st, current)
		if err != nil {
			return err
		}
		if !changed {
			return errors.Join(l.sweepIfDue(st, current), l.recheckDamage(current))
		}
		l.progressed.Send()
	}
}

// step makes at most one change to the tier, and reports whether it did.
func (l *Leader) step(st Status, current *format.Manifest) (changed bool, err error) {
	if !st.Policy.Tiered {
		return false, nil
	}
	l.schedule.sweptDisabled = false
	start, err := retainedStart(st, current, time.Now())
	if err != nil {
		return false, err
	}
	// A log that starts above 0 commits its start before its first upload. A later leader would
	// otherwise see a gap, and adopt a manifest that this one considers garbage.
	if start > st.Tier.Start {
		l.node.cfg.Logger.Info("advancing the log start offset", "partition", l.String(), "to", start)
		return true, l.commitStart(start)
	}
	next := current.Successor(st.Tier.Version+1, l.epoch)
	next.Topic, next.Origin = l.topic, st.Origin
	next.AdvanceStart(start)
	// Deleted records are dropped in a commit of their own, because uploads fail in a full store.
	var edit *upload
	if trimmed := len(current.Segments) > 0 && next.Start > current.Start; !trimmed {
		if edit, err = l.chooseUpload(st, next); edit == nil {
			return false, err
		}
	}
	if err := l.write(st, next, edit); err != nil {
		l.schedule.sweepAt = time.Time{} // some objects may have been written
		_ = l.sweepIfDue(st, current)    // after a failure, it stays due
		return false, err
	}
	sometimes.Reached(sometimes.ManifestSaved)
	if err := l.commitManifest(st.Tier, next); err != nil {
		return false, err
	}
	sometimes.Reached(sometimes.ManifestCommitted)
	if edit != nil && edit.from < current.End {
		l.setCompactionUploaded(st.Policy.limitsLocalLog())
	}
	l.deleteReplaced(current, next)
	return true, nil
}

// write uploads segments as edit describes, if it is not nil, and then saves the manifest m.
func (l *Leader) write(st Status, m *format.Manifest, edit *upload) error {
	if err := l.node.uploaders.acquire(l.ctx); err != nil {
		return err
	}
	defer l.node.uploaders.release()
	if edit != nil {
		if err := l.upload(st.Log, m, *edit); err != nil {
			return err
		}
	}
	// A replica that has stepped down may have been truncated during the upload. The controller
	// would reject the manifest, but a restore could still use it.
	if _, err := l.currentStatus(); err != nil {
		return err
	}
	return m.Save(l.ctx, l.node.store, l.partition)
}

// recordLag updates the leader's statistics.
func (l *Leader) recordLag(st Status) {
	var bytes int64
	if st.Policy.Tiered && !st.Policy.CopyDisabled {
		due := l.dueEnd(st, time.Now())
		for _, s := range st.Log.Segments() {
			// This estimates the part of a segment that is due from its share of the offsets.
			if offsets := min(s.Next, due) - max(s.Base, st.Tier.Next()); offsets > 0 {
				bytes += int64(float64(s.Size) * float64(offsets) / float64(s.Next-s.Base))
			}
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.lagBytes == 0 {
		l.lagSince = time.Now()
	}
	l.lagBytes, l.tieredBytes = bytes, st.Tier.Bytes
}
