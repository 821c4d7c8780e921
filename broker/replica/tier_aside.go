package replica

import (
	"odradek/broker/metadata"
	"odradek/internal/tier/format"
)

// Records that are set aside (truncated.go) may be tiered. No replica fetches those again, so the
// directory is deleted only after they were read back from the store.

// asideCheck is the state of the confirmation of a directory's records.
type asideCheck struct {
	running bool
	// stoppedAt is the offset at which the last attempt has failed.
	stoppedAt int64
}

// tierOf returns the tier of records that are set aside. tiered is false if it has none of them.
func (m *Manager) tierOf(kept truncation) (p format.Partition, t metadata.Tier, tiered bool) {
	img := m.image.Load()
	topic := img.Topic(kept.Topic)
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
			if found, err := m.cfg.Tiers.Inspect(m.ctx, p, t, from, kept.EndOffset); err != nil || found.Lost {
				m.cfg.Logger.Warn("keeping records that were set aside, because the object store may lack them", "dir", dir, "fromOffset", found.IntactEnd, "error", err)
				d.truncations.swapCheck(dir, asideCheck{stoppedAt: found.IntactEnd})
				return
			}
		}
		d.truncations.swapCheck(dir, asideCheck{})
		remove()
	})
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
