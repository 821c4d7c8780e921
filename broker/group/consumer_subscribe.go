package group

import (
	"maps"
	"slices"

	"odradek/broker/group/assign"
)

// subscribe applies the member's metadata from the request. It bumps the group epoch if the
// subscription or the subscribed topics have changed.
func (b *beat) subscribe() {
	before, next := b.member, *b.member
	next.update(b)
	changed := !slices.Equal(next.topics, before.topics) || next.regex != before.regex
	exists := b.c.members[b.id] != nil || b.replaced != nil
	if !exists {
		before = nil
	}
	if !exists || !next.sameMetadata(before) {
		b.write(next.record(b.g.id))
		b.replaceMember(before, &next)
		b.changed = exists && changed
		b.member = &next
	}
	b.refreshRegexes()
	if changed {
		b.dropUnusedRegexes(before.expressions())
	}
	hash := b.currentHash()
	b.c.seen = b.m.changes.version
	if changed || hash != b.hash {
		b.epoch++
		b.hash = hash
		b.write(consumerGroupRecord(b.g.id, b.epoch, hash))
		b.reportEpoch(b.id, exists, changed)
	}
}

// currentHash returns the hash of the group's subscribed topics. It recomputes the hash only if the
// set of subscribed topics, or one of those topics, has changed. Most joins and leaves change
// neither.
func (b *beat) currentHash() int64 {
	if !b.topics.keysChanged() && !b.m.changes.affects(b.c.seen, b.c.topics) {
		return b.hash
	}
	return hashTopics(existingTopics(b.img, b.topics.keys()))
}

// update applies the fields of a heartbeat. Omitted fields keep their values.
func (m *consumerMember) update(b *beat) {
	req := b.req
	m.updateBase(b.client, req.RackID, req.RebalanceTimeoutMillis)
	m.classic = b.classic
	if req.InstanceID != nil {
		m.instance = req.InstanceID
	}
	if req.ServerAssignor != nil {
		m.assignor = req.ServerAssignor
	}
	if req.SubscribedTopicNames != nil {
		m.topics = sortedTopics(req.SubscribedTopicNames)
	}
	if req.SubscribedTopicRegex != nil {
		m.regex = *req.SubscribedTopicRegex
	}
}

// sortedTopics returns the names sorted and without duplicates.
func sortedTopics(names []string) []string {
	sorted := slices.Clone(names)
	slices.Sort(sorted)
	return slices.Compact(sorted)
}

// sameMetadata reports whether two members have the same member record.
func (m *consumerMember) sameMetadata(other *consumerMember) bool {
	return m.sameBase(other.base()) && sameValue(m.instance, other.instance) && slices.Equal(m.topics, other.topics) &&
		m.regex == other.regex && sameValue(m.assignor, other.assignor) && m.classic.equal(other.classic)
}

// updateTarget computes a new target assignment if the current one is older than the group epoch,
// at most once per assignment interval.
func (b *beat) updateTarget() {
	if b.epoch <= b.assignmentEpoch || b.tooSoon(b.m.cfg.Consumer.Times(b.g.id).AssignmentInterval) {
		return
	}
	all := maps.Clone(b.c.members)
	if b.replaced != nil {
		delete(all, b.replaced.id)
	}
	all[b.id] = b.member
	ordered, ids := sortedMembers(all), newTopicIDCache(b.img, b.allRegexes())
	members := make([]assign.Member, len(ordered))
	for i, m := range ordered {
		members[i] = assign.Member{ID: m.id, Topics: ids.lookup(m.topics, m.regex), Owned: b.c.target[m.id]}
		if m.id == b.id {
			members[i].Owned = b.target
		}
		if m.instance != nil {
			members[i].Instance = *m.instance
		}
	}
	for i, target := range b.m.assignor(b.m.preferredAssignor(ordered))(members, existingTopics(b.img, b.topics.keys())) {
		id := members[i].ID
		_, had := b.c.target[id]
		if id == b.id {
			b.target, had = target, had || b.replaced != nil
		}
		if !had || !members[i].Owned.Equal(target) {
			b.write(consumerType.targetRecord(b.g.id, id, target))
		}
	}
	b.finishTarget(consumerType)
}

// assignor returns the server-side assignor with a name, or nil if it is unknown or not enabled.
func (m *Machine) assignor(name string) assign.Assignor {
	if !slices.Contains(m.cfg.Consumer.Assignors, name) {
		return nil
	}
	switch name {
	case AssignorUniform:
		return assign.Uniform
	case AssignorRange:
		return assign.Range
	}
	return nil
}

// The server-side assignors of consumer groups.
const (
	AssignorUniform = "uniform"
	AssignorRange   = "range"
)

// preferredAssignor returns the assignor that most members request, or the first configured one if
// none requests any.
func (m *Machine) preferredAssignor(members []*consumerMember) string {
	votes := map[string]int{}
	for _, each := range members {
		if each.assignor != nil {
			votes[*each.assignor]++
		}
	}
	best := m.cfg.Consumer.Assignors[0]
	for _, name := range m.cfg.Consumer.Assignors {
		if votes[name] > votes[best] {
			best = name
		}
	}
	return best
}
