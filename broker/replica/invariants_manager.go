package replica

import (
	"slices"

	"odradek/broker/base/invariant"
	"odradek/broker/metadata"
)

// imageScanPartitions limits the cost of verifyImage: on average, it compares this many partitions
// per metadata image.
const imageScanPartitions = 64

func (m *Manager) isClosed() bool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.closed
}

// verifyImage compares the manager's state with the image that it has just applied, to detect
// changes that the delta handling has missed. A partition that differs from the image goes offline.
func (m *Manager) verifyImage(img *metadata.Image, delta *metadata.Delta) {
	if !invariant.Expensive() {
		return
	}
	m.mu.RLock()
	hosted := len(m.partitions)
	m.mu.RUnlock()
	if m.unscannedImages++; m.unscannedImages*imageScanPartitions < hosted {
		return
	}
	m.unscannedImages = 0
	err := m.scanImage(img, delta)
	if err == nil {
		err = m.scanDirs()
	}
	if err == nil {
		err = m.fetchers.scan()
	}
	if err != nil {
		m.cfg.Logger.Error("assertion failed in the replica manager", "error", err)
	}
}

func (m *Manager) scanImage(img *metadata.Image, delta *metadata.Delta) error {
	assigned, led := 0, 0
	for topic := range img.AllTopics() {
		// Resolving settings is slow, so they are compared only if they may have changed.
		var settings func() TopicSettings
		if slices.ContainsFunc(delta.Configs, func(r metadata.ConfigResource) bool {
			return r.Type == metadata.ResourceBroker || r.Type == metadata.ResourceTopic && r.Name == topic.Name
		}) {
			settings = m.lazySettings(img, topic.Name)
		}
		for index, reg := range topic.Partitions {
			if reg == nil || !slices.Contains(reg.Replicas, m.cfg.NodeID) {
				continue
			}
			assigned++
			p := m.hosted(topic.ID, int32(index))
			if p == nil {
				return invariant.Violated("replica/partitions-match-image", "%s-%d is assigned to this node, which has no replica of it", topic.Name, index)
			}
			if reg.Leader == m.cfg.NodeID {
				for _, id := range reg.Replicas {
					if _, listed := m.led[id][p]; !listed {
						return invariant.Violated("replica/led-index-matches-image", "%s is not listed under its replica %d", p, id)
					}
					led++
				}
			}
			p.tryUpdate(func() { p.require(p.verifyRegistration(reg, settings)) })
		}
	}
	for _, partitions := range m.led {
		led -= len(partitions)
	}
	if led != 0 {
		return invariant.Violated("replica/led-index-matches-image", "it has %d entries too many", -led)
	}
	if sorted := m.sortedPartitions(); len(sorted) != assigned {
		return invariant.Violated("replica/partitions-match-image", "this node has %d replicas, but %d are assigned to it", len(sorted), assigned)
	}
	return nil
}

// verifyRegistration compares a partition with its metadata in the newest image. settings is nil if
// the configuration has not changed.
func (p *Partition) verifyRegistration(reg *metadata.Partition, settings func() TopicSettings) error {
	m, own := p.manager, p.registration
	if p.audit.contained || m.isClosed() {
		return nil
	}
	if p.life.Retired() || own == nil || own.PartitionEpoch <= reg.PartitionEpoch && !own.Equal(reg) {
		return invariant.Violated("replica/partitions-match-image", "%s: state %q with metadata %+v, but the image has %+v", p, p.life.State(), own, *reg)
	}
	if settings != nil && p.settings != settings().of(own) {
		return invariant.Violated("replica/settings-match-image", "%s: settings %+v, but the image has %+v", p, p.settings, settings().of(own))
	}
	m.cleaner.mu.Lock()
	_, cleaned := m.cleaner.logs[&p.compactor]
	m.cleaner.mu.Unlock()
	if p.life.Online() && p.settings.Log.Compacted && !cleaned {
		return invariant.Violated("replica/compacted-is-cleaned", "%s: the cleaner does not know the log", p)
	}
	return p.quotas.verify()
}

// scanDirs checks each data directory's partition count, and that dirOwners maps each log directory
// to its partition.
func (m *Manager) scanDirs() error {
	sorted := m.sortedPartitions()
	m.mu.RLock()
	defer m.mu.RUnlock()
	for _, d := range m.dirs {
		n := 0
		for _, p := range sorted {
			if p.dataDir != d {
				continue
			}
			if n++; m.dirOwners[p.dir] != &p.location {
				return invariant.Violated("replica/directories-track-partitions", "%s is not the owner of %s", p, p.dir)
			}
		}
		if n != d.hosted {
			return invariant.Violated("replica/directories-track-partitions", "%s has %d replicas, counted as %d", d.path, n, d.hosted)
		}
	}
	return nil
}

// scan verifies that each fetcher has partitions, and counts them correctly.
func (s *fetchers) scan() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	sizes := make(map[*fetcher]int, len(s.bySource))
	for _, f := range s.assigned {
		sizes[f]++
	}
	ok := len(sizes) == len(s.bySource)
	for source, f := range s.bySource {
		ok = ok && f.source == source && f.size == sizes[f] && f.size > 0
	}
	if !ok {
		return invariant.Violated("replica/fetchers-count-partitions", "%d partitions are assigned to %d fetchers, which differs from the counts of the %d running ones",
			len(s.assigned), len(sizes), len(s.bySource))
	}
	return nil
}
