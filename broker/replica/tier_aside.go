package replica

import (
	"odradek/broker/commitlog"
	"odradek/broker/metadata"
	"odradek/broker/record"
	"odradek/broker/tier"
	"odradek/broker/tier/format"
)

// Records that are set aside (truncated.go) may be tiered. No replica fetches those again, so the
// directory is deleted only after they were read back from the store. Until then, each retention
// check puts the objects back that the store has lost.

// asideCheck is the state of the confirmation of a directory's records.
type asideCheck struct {
	running bool
	// stoppedAt is the offset at which the last attempt has failed.
	stoppedAt int64
}

// tierOf returns the tier of records that are set aside. tiered is false if it has none of them.
func (m *Manager) tierOf(kept truncation) (p format.Partition, t metadata.Tier, tiered bool) {
	img := m.image.Load()
	topic := kept.topicIn(img)
	if topic == nil {
		return p, t, false
	}
	p, t = format.Partition{ClusterID: img.ClusterID, TopicID: topic.ID, Index: kept.Partition}, img.Tier(topic.ID, kept.Partition)
	return p, t, max(kept.StartOffset, t.Start) < min(kept.EndOffset, t.End)
}

// whenTierIsIntact calls remove immediately if a directory has no tiered records. Otherwise it
// confirms them in the background, and calls remove if that succeeds.
func (d *logDir) whenTierIsIntact(dir string, kept truncation, remove func()) {
	m := d.manager
	p, t, tiered := m.tierOf(kept)
	if !tiered {
		remove()
		return
	}
	last := d.truncations.swapCheck(dir, asideCheck{running: true})
	if last.running || m.cfg.Tiers == nil {
		return
	}
	// A loss that persists must not cost another download of the records before it.
	starts := []int64{kept.StartOffset}
	if last.stoppedAt > max(kept.StartOffset, t.Start) {
		starts = []int64{last.stoppedAt, kept.StartOffset}
	}
	m.spawn(func() {
		for _, from := range starts {
			if found, err := m.cfg.Tiers.Inspect(m.ctx, p, t, from, kept.EndOffset, nil); err != nil || found.Lost {
				m.cfg.Logger.Warn("keeping records that were set aside, because the object store may lack them", "dir", dir, "fromOffset", found.IntactEnd, "error", err)
				d.truncations.swapCheck(dir, asideCheck{stoppedAt: found.IntactEnd})
				return
			}
		}
		d.truncations.swapCheck(dir, asideCheck{})
		remove()
	})
}

// putBackAside starts to put lost objects back from the directories that have their records, unless
// that is still running.
func (d *logDir) putBackAside() {
	m := d.manager
	if m.cfg.Tiers == nil || !d.truncations.puttingBack.CompareAndSwap(false, true) {
		return
	}
	m.spawn(func() {
		defer d.truncations.puttingBack.Store(false)
		d.truncations.each(func(dir string, kept truncation) {
			p, t, tiered := m.tierOf(kept)
			img := m.image.Load()
			if topic := kept.topicIn(img); !tiered || topic == nil || !m.cfg.TopicSettings(img, topic.Name).Tiering.uploads() {
				return
			}
			local := &tier.LocalCopy{
				Bounds: func() (start, end int64) { return kept.StartOffset, kept.EndOffset },
				EachBatch: func(from int64, visit func(record.Batch) bool) error {
					return m.eachBatchAside(dir, from, kept.EndOffset, visit)
				},
			}
			if err := m.cfg.Tiers.PutBack(m.ctx, p, t, local); err != nil && m.ctx.Err() == nil {
				m.cfg.Logger.Warn("comparing records that were set aside with the object store failed", "dir", dir, "error", err)
			}
		})
	})
}

// eachBatchAside is like commitlog.Log.EachBatch for a directory whose records end at end, but
// skips damaged batches. The caller notices that by the checksums or offsets of the object.
func (m *Manager) eachBatchAside(dir string, from, end int64, visit func(record.Batch) bool) error {
	var reader commitlog.ClosedReader
	for from < end {
		batches, resume, err := reader.Read(m.cfg.Disk, dir, from, end, m.copyBytes())
		if err != nil {
			return err
		} else if len(batches) == 0 {
			from = max(resume, from+1)
		}
		for len(batches) > 0 {
			var batch record.Batch
			if batch, batches, err = record.Split(batches); err != nil || !visit(batch) {
				return err
			}
			from = batch.NextOffset()
		}
	}
	return nil
}

// swapCheck replaces the state of a directory's confirmation, and returns the previous one.
func (t *truncations) swapCheck(dir string, check asideCheck) (previous asideCheck) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.checks == nil {
		t.checks = map[string]asideCheck{}
	}
	previous, t.checks[dir] = t.checks[dir], check
	return previous
}
