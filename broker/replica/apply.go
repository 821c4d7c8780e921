package replica

import (
	"slices"
	"time"

	"odradek/broker/metadata"
)

// Apply follows the metadata: it adds and removes partitions and changes their roles. Call it for each image in order, one call
// at a time. It waits for the disk only where a change of role requires it. Logs open in the background, and their partitions
// answer NOT_LEADER_OR_FOLLOWER until then.
func (m *Manager) Apply(img *metadata.Image, delta *metadata.Delta) {
	before := m.image.Swap(img)
	m.mu.Lock()
	complete, closed := m.complete, m.closed
	if !complete {
		m.takeAway(before, img, delta)
		m.noteLeaderless(img, delta)
	}
	m.mu.Unlock()
	if closed {
		return
	}
	if complete {
		m.follow(img, delta)
		return
	}
	if m.cfg.Complete != nil && !m.cfg.Complete(img) {
		return
	}
	m.mu.Lock()
	m.complete = true
	m.mu.Unlock()
	m.follow(img, metadata.Diff(&metadata.Image{}, img))
	m.settle(img)
}

// follow acts on what delta says is different.
func (m *Manager) follow(img *metadata.Image, delta *metadata.Delta) {
	m.dropDeleted(delta)
	for i := range delta.Topics {
		changed := &delta.Topics[i]
		if changed.Deleted {
			continue
		}
		topic := img.TopicsByID[changed.ID]
		settings := m.cfg.TopicSettings(img, topic.Name)
		for _, index := range changed.Partitions {
			m.place(topic, index, settings)
		}
	}
	if len(delta.Configs) > 0 {
		m.reconfigure(img, delta.Configs)
	}
	if len(delta.Brokers) > 0 {
		now := time.Now()
		for _, p := range m.Partitions() {
			p.brokersChanged(now)
		}
	}
}

// place gives one partition of a topic to this node, or takes it away, as its replicas say.
func (m *Manager) place(topic *metadata.Topic, index int32, settings TopicSettings) {
	reg := topic.Partition(index)
	key := partitionKey{topic.ID, index}
	m.mu.RLock()
	p := m.partitions[key]
	m.mu.RUnlock()
	assigned := reg != nil && slices.Contains(reg.Replicas, m.cfg.NodeID)
	switch {
	case assigned && p == nil:
		p = m.host(topic, index)
		p.register(reg, settings)
		p.home.jobs.add(p.open)
		if p.twice != nil && m.cfg.OnStorageFailure != nil {
			m.cfg.OnStorageFailure(p.twice)
		}
	case assigned:
		p.register(reg, settings)
	case p != nil:
		m.drop(p)
	}
}

// host makes a partition known. Its log is not open yet.
func (m *Manager) host(topic *metadata.Topic, index int32) *Partition {
	p := &Partition{
		manager:     m,
		topic:       topic.Name,
		topicID:     topic.ID,
		index:       index,
		traffic:     m.cfg.Traffic.Of(topic.Name),
		opened:      make(chan struct{}),
		gone:        make(chan struct{}),
		leaderID:    metadata.NoLeader,
		leaderEpoch: -1,
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	p.expected = !m.settled
	p.leaderlessEpoch = m.leaderlessEpochs[partitionKey{topic.ID, index}]
	p.home = m.homeOf(p)
	p.dir = p.home.path + "/" + p.String()
	for _, d := range m.dirs {
		if before := m.latest[d.path+"/"+p.String()]; before != nil {
			p.before = append(p.before, before)
		}
	}
	m.latest[p.dir] = p
	m.partitions[partitionKey{topic.ID, index}] = p
	p.home.hosted++
	return p
}

// drop gives a partition up and has its log deleted.
func (m *Manager) drop(p *Partition) {
	m.mu.Lock()
	if key := (partitionKey{p.topicID, p.index}); m.partitions[key] == p {
		delete(m.partitions, key)
		p.home.hosted--
	}
	m.mu.Unlock()
	if p.retire(true) {
		p.home.jobs.add(p.finish)
	}
}

// dropDeleted gives up the partitions of deleted topics.
func (m *Manager) dropDeleted(delta *metadata.Delta) {
	deleted := make(map[metadata.UUID]bool)
	for i := range delta.Topics {
		if delta.Topics[i].Deleted {
			deleted[delta.Topics[i].ID] = true
		}
	}
	if len(deleted) == 0 {
		return
	}
	for _, p := range m.Partitions() {
		if deleted[p.topicID] {
			m.drop(p)
		}
	}
}

// forget is called when p's directory is gone.
func (m *Manager) forget(p *Partition) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.latest[p.dir] == p {
		delete(m.latest, p.dir)
	}
}

// reconfigure hands on changed configs. A change of a node's or the cluster's defaults concerns every topic.
func (m *Manager) reconfigure(img *metadata.Image, changed []metadata.ConfigResource) {
	topics := make(map[string]bool)
	all := false
	for _, resource := range changed {
		if resource.Type == metadata.ResourceTopic {
			topics[resource.Name] = true
		} else if resource.Type == metadata.ResourceBroker {
			all = true
		}
	}
	settings := make(map[string]TopicSettings)
	for _, p := range m.Partitions() {
		if !all && !topics[p.topic] {
			continue
		}
		s, known := settings[p.topic]
		if !known {
			s = m.cfg.TopicSettings(img, p.topic)
			settings[p.topic] = s
		}
		p.setSettings(s)
	}
}

// settle ends the start: what is left in the data directories is sorted out, and Ready is told once the logs are open.
func (m *Manager) settle(img *metadata.Image) {
	for _, doomed := range m.sortOut() {
		doomed.home.jobs.add(doomed.finish)
	}
	m.mu.Lock()
	m.settled, m.found, m.strays, m.leaderlessEpochs = true, nil, nil, nil
	m.mu.Unlock()
	partitions := m.Partitions()
	m.cfg.Logger.Info("metadata loaded", "version", img.Version, "partitions", len(partitions))
	m.spawn(func() {
		for _, p := range partitions {
			select {
			case <-p.opened:
			case <-m.ctx.Done():
				return
			}
		}
		close(m.ready)
	})
}
