package tier

import (
	"errors"
	"slices"
	"time"

	"odradek/broker/tier/format"
)

// chooseRepair returns an upload that replaces damaged segments of m by the local log's records, or
// nil if there is none.
func (l *Leader) chooseRepair(st Status, m *format.Manifest) (*upload, error) {
	l.mu.Lock()
	damaged := slices.Clone(l.damage.segments)
	l.mu.Unlock()
	var repair *upload
	var bytes int64
	for _, d := range damaged {
		s, i := d.segment, indexOf(m, d.segment)
		from := max(s.Base, m.Start)
		if i < 0 || from < st.Log.StartOffset() {
			continue
		}
		if st.Policy.Compacted {
			return chooseRecopy(st, m), nil
		}
		if repair != nil && (i > repair.end || i-repair.at == commitSegments || bytes >= commitBytes) {
			break
		}
		// A log that has lost records itself must not replace an object, which may be put back.
		if size, err := localBytes(st.Log, from, s.Next); err != nil {
			return nil, err
		} else if from == s.Base && size != s.Size {
			continue
		}
		if repair == nil {
			repair = &upload{at: i, from: from}
		}
		repair.end, repair.to, bytes = i+1, s.Next, bytes+s.Size
	}
	if repair != nil {
		l.node.cfg.Logger.Warn("uploading records again that the object store has lost", "partition", l.String(), "from", repair.from, "to", repair.to)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.damage.beyondRepair = repair == nil && len(damaged) == len(l.damage.segments) && l.damage.manifest == nil
	return repair, nil
}

// committedManifest returns the manifest that st names. It returns nil if it has committed another
// one, because the store has a newer manifest than the metadata, or has lost this one.
func (l *Leader) committedManifest(st Status) (*format.Manifest, error) {
	current, err := l.awaitManifest(l.ctx, st.Tier)
	if err == nil {
		l.schedule.rebuilt, l.schedule.recovery = nil, nil
	}
	lost := format.IsDamage(err)
	if !lost && (err != nil || !hasGap(st) || l.schedule.searched) {
		return current, err
	}
	adopted, adoptErr := l.adoptNewest(st)
	l.schedule.searched = adoptErr == nil
	switch {
	case adopted:
		return nil, nil
	case adoptErr != nil && !(lost && format.IsDamage(adoptErr)):
		return nil, errors.Join(err, adoptErr)
	case !lost:
		return current, nil
	}
	t := st.Tier
	complete := t.Empty() || st.Log.StartOffset() <= t.Start
	blocked := !st.Policy.Tiered || st.Policy.CopyDisabled && !t.Empty()
	l.mu.Lock()
	l.damage.manifest, l.damage.manifestName, l.damage.blocksUploads = &Loss{t.Start, t.Next(), err, true}, t.Manifest, blocked
	if !complete {
		l.damage.manifest.End = min(t.End, st.Log.StartOffset())
	}
	l.mu.Unlock()
	switch {
	case blocked:
		return nil, err
	case complete:
		return nil, l.rebuildManifest(st)
	}
	// If that fails, no object is deleted. They may be the only copy of the records that the log
	// lacks, and an operator may still put the old manifest back.
	recoverErr := l.recoverManifest(st)
	if recoverErr == nil {
		return nil, nil
	}
	if format.IsDamage(recoverErr) {
		if adopted, adoptErr = l.markWithoutManifest(st); adopted {
			return nil, nil
		}
		err = errors.Join(err, adoptErr)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.damage.blocksUploads = format.IsDamage(recoverErr)
	return nil, errors.Join(err, recoverErr)
}

// rebuildManifest uploads all tiered records again, and commits them. The controller does not let
// the tier's end move back, so the progress is kept in memory until then.
func (l *Leader) rebuildManifest(st Status) error {
	t := st.Tier
	if l.schedule.rebuilt == nil || st.Policy.Compacted { // see chooseRecopy
		l.node.cfg.Logger.Warn("uploading all records again, because the object store has lost the manifest", "partition", l.String(), "manifest", t.Manifest)
		l.schedule.rebuilt = &format.Manifest{Topic: l.topic, Origin: st.Origin, End: min(t.Start, t.End), LastEpoch: t.LastEpoch}
	}
	if err := l.node.uploaders.acquire(l.ctx); err != nil {
		return err
	}
	m, err := l.uploadRebuilt(st)
	l.node.uploaders.release()
	if err != nil {
		return err
	}
	l.schedule.rebuilt = nil
	if t.Empty() {
		m.End = t.End
	}
	if err := l.write(st, m, nil); err != nil {
		return err
	}
	l.schedule.sweepAt = time.Time{} // the old objects are garbage now
	return l.commitManifest(t, m)
}

// uploadRebuilt extends schedule.rebuilt to the tier's end, and returns the result.
func (l *Leader) uploadRebuilt(st Status) (*format.Manifest, error) {
	for {
		m := l.schedule.rebuilt.Successor(st.Tier.Version+1, l.epoch)
		m.AdvanceStart(st.Tier.Start)
		u := upload{len(m.Segments), len(m.Segments), max(m.Start, m.End), st.Tier.End}
		if u.from >= u.to {
			return m, nil
		}
		if !st.Policy.Compacted {
			u.to = min(u.to, commitLimit(st.Log.Segments(), u.from))
		}
		if err := l.upload(st.Log, m, u); err != nil {
			return nil, err
		}
		if st.Log.StartOffset() > u.from {
			return nil, errLogChanged
		}
		l.schedule.rebuilt = m
	}
}
