package tier

import (
	"errors"
	"math"
	"time"

	"odradek/broker/env/sometimes"
	"odradek/broker/tier/format"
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
	// rewriteAt is the earliest time to replace a damaged manifest. While downloads are corrupted,
	// each replacement appears to be damaged too.
	rewriteAt time.Time
	// steppedAt is when the last step started.
	steppedAt time.Time
	// expiryMs is when retention deletes the oldest segment.
	expiryMs int64
	// rebuilt holds the progress of rebuildManifest, or is nil.
	rebuilt *format.Manifest
	// recovery holds the progress of recoverManifest, or is nil.
	recovery     *recovery
	scanFailures scanFailures
	deletions    deletions
	// reviews holds the listed manifests and segments that are not committed, by name. reviewed is set
	// once a sweep has judged them all.
	reviews  map[string]review
	reviewed bool
}

// maintain runs rounds of maintenance for as long as Wake requests them.
func (l *Leader) maintain() {
	for l.startRound() {
		err := l.round()
		if l.ctx.Err() == nil && !errors.Is(err, ErrStopped) {
			l.recordOutcome(err)
			if l.damaged != nil && len(l.Losses()) > 0 {
				l.damaged()
			}
		}
		l.progressed.Send()
	}
}

func (l *Leader) startRound() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.maintaining, l.again = l.again && l.ctx.Err() == nil, false
	if l.maintaining {
		l.rest = rest{}
	}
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

// round commits new manifests until the tier is up to date. Sweeps run between the commits, because
// a round never ends while producers outpace the uploads. The first one precedes them, so that it marks
// an abandoned history before the store has segments of another.
func (l *Leader) round() error {
	var sweepErr error
	for maySweep, swept := !l.schedule.reviewed, false; ; {
		st, err := l.currentStatus()
		if err != nil {
			return err
		}
		logStart, logBytes := st.Log.StartOffset(), st.Log.Size()
		l.recordLag(st)
		current, err := l.committedManifest(st)
		if err != nil {
			return err
		}
		if current == nil {
			continue
		}
		l.forgetDamage(st, current)
		if maySweep && !swept && l.isSweepDue(st) && (sweepErr == nil || l.isCheckRequested()) {
			sweepErr, swept = l.sweep(st, current), true
			continue
		}
		changed, err := l.step(st, current)
		switch {
		case err != nil:
			return errors.Join(err, sweepErr)
		case changed:
			// Only an upload with nothing left to sweep shows that an earlier failure is over.
			if swept = false; sweepErr != nil || l.status().Tier.End > st.Tier.End && !l.isSweepDue(st) {
				l.recordOutcome(sweepErr)
			}
			l.progressed.Send()
		case maySweep || !l.isSweepDue(st):
			if err = errors.Join(sweepErr, l.recheckDamage()); err == nil {
				l.startResting(st, logStart, logBytes)
			}
			return err
		}
		maySweep = true
	}
}

// step makes at most one change to the tier, and reports whether it did.
func (l *Leader) step(st Status, current *format.Manifest) (changed bool, err error) {
	if !st.Policy.Tiered {
		l.schedule.expiryMs = math.MaxInt64
		return false, nil
	}
	l.schedule.sweptDisabled, l.schedule.steppedAt = false, time.Now()
	start, expiryMs, err := retainedStart(st, current, time.Now())
	if err != nil {
		return false, err
	}
	l.schedule.expiryMs = expiryMs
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
	trimmed := len(current.Segments) > 0 && next.Start > current.Start
	if loss := l.manifestLoss(); loss != nil {
		if time.Now().Before(l.schedule.rewriteAt) {
			return false, loss
		}
		l.schedule.rewriteAt = time.Now().Add(l.node.cfg.TaskInterval / 2)
		next.DetachPages()
	} else if !trimmed && !l.rebuildSegments(st, next) {
		if edit, err = l.chooseUpload(st, next); edit == nil {
			return false, err
		}
	}
	if edit != nil {
		l.setExtending(current)
	}
	err = l.write(st, next, edit)
	if l.setExtending(nil); err != nil {
		l.schedule.sweepAt = time.Time{} // some objects may have been written
		return false, errors.Join(err, l.sweep(st, current))
	}
	sometimes.Reached(sometimes.ManifestSaved)
	if err := l.commitManifest(st.Tier, next); err != nil {
		return false, err
	}
	sometimes.Reached(sometimes.ManifestCommitted)
	if edit != nil && edit.from < current.End && st.Policy.Compacted {
		l.setCompactionUploaded(st.Policy.limitsLocalLog())
	}
	l.deleteReplaced(current, next)
	return true, nil
}

// write uploads segments as edit describes, if it is not nil, and then saves the manifest m.
func (l *Leader) write(st Status, m *format.Manifest, edit *upload) error {
	slots := l.node.uploaders
	if edit == nil {
		slots = l.node.sweepers
	}
	if err := slots.acquire(l.ctx); err != nil {
		return err
	}
	defer slots.release()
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
	m.Retention = st.Policy.retention()
	return m.Save(l.ctx, l.node.store, l.partition)
}
