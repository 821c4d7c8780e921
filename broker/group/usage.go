package group

import "odradek/broker/internal/budget"

// topicOffsetsBytes is the size of the smallest map that holds a group's offsets in one topic. That
// of the first topic is part of the estimate for a group.
const topicOffsetsBytes = 500

// AddUsage adds the machine's groups, members and offsets to u. It visits no single offset.
func (m *Machine) AddUsage(u *budget.Usage) {
	u[budget.Offsets].Add(len(m.pending.open), m.metadataBytes)
	for id, g := range m.groups {
		u[budget.Groups].Add(1, len(id)+max(len(g.offsets)-1, 0)*topicOffsetsBytes)
		for _, partitions := range g.offsets {
			u[budget.Offsets].Add(len(partitions), 0)
		}
		u[budget.Members].Add(len(g.pendingIDs)+len(g.sessions), 0)
		for _, each := range g.members {
			u[budget.Members].Add(1, len(each.assignment))
			for _, p := range each.protocols {
				u[budget.Members].Add(0, len(p.metadata))
			}
		}
	}
}

// HasGroup reports whether a group exists.
func (m *Machine) HasGroup(id string) bool { return m.groups[id] != nil }

// HasOffset reports whether a group has committed an offset for a partition.
func (m *Machine) HasOffset(id, topic string, partition int32) (found bool) {
	if g := m.groups[id]; g != nil {
		_, found = g.offsets[topic][partition]
	}
	return found
}
