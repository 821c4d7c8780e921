package group

import (
	"fmt"
	"strconv"

	"odradek/broker/coord"
	"odradek/broker/group/streams"
)

// streamsOrNew returns the streams group with an ID, and creates it if necessary.
func (m *Machine) streamsOrNew(id string) *streamsGroup {
	g := m.groupOrNew(id)
	if g.streams == nil {
		g.reset() // an empty classic group may have pending member IDs, which would never expire
		g.streams = newStreamsGroup()
	}
	return g.streams
}

func (m *Machine) replayStreams(kind int16, r coord.Record) error {
	n := 2
	if kind == keyStreamsGroup || kind == keyStreamsTargetEpoch || kind == keyStreamsTopology {
		n = 1
	}
	names, err := keyNames(r.Key, n)
	if err != nil {
		return err
	}
	if r.Value == nil {
		m.replayStreamsTombstone(kind, names)
		return nil
	}
	f, err := readFields(r.Value)
	if err != nil {
		return err
	}
	switch kind {
	case keyStreamsGroup:
		epoch, hash, validated, standbys := f.Int32(), f.Int64(), notValidated, 0
		f.tags(func(number uint32, content *fields) {
			switch number {
			case tagValidatedEpoch:
				validated = content.Int32()
			case tagAssignmentSetup:
				for _, c := range content.configs() {
					if c.Key == standbySetting {
						standbys, _ = strconv.Atoi(c.Value)
					}
				}
			}
		})
		return m.applyStreams(f, "streams group", names[0], func(s *streamsGroup) {
			s.epoch, s.hash, s.validated, s.standbys = epoch, hash, validated, standbys
		})
	case keyStreamsTargetEpoch:
		epoch, atMs := f.Int32(), int64(0)
		f.tags(func(number uint32, content *fields) {
			if number == tagAssignmentTime {
				atMs = content.Int64()
			}
		})
		return m.applyStreams(f, "target assignment epoch", names[0], func(s *streamsGroup) { s.assignmentEpoch, s.assignedMs = epoch, atMs })
	case keyStreamsTopology:
		topology := f.topology()
		f.tags(nil)
		return m.applyStreams(f, "topology", names[0], func(s *streamsGroup) { s.setTopology(topology) })
	case keyStreamsTarget:
		target := streams.Roles{Active: f.tasks(nil), Standby: f.tasks(nil), Warmup: f.tasks(nil)}
		f.tags(nil)
		return m.applyStreams(f, "target", names[0], func(s *streamsGroup) { s.target[names[1]] = target })
	case keyStreamsMember:
		return m.replayStreamsMember(f, names[0], names[1])
	}
	return m.replayStreamsCurrent(f, names[0], names[1])
}

func (m *Machine) replayStreamsMember(f *fields, id, member string) error {
	f.CompactNullableString() // instance ID
	decoded := streamsMember{rack: f.CompactNullableString(), client: Client{f.CompactString(), f.CompactString()}}
	decoded.rebalanceTimeout, decoded.topologyEpoch, decoded.process = duration(f.Int32()), f.Int32(), f.CompactString()
	if f.Int8() > 0 {
		decoded.endpoint = &streamsEndpoint{f.CompactString(), f.Uint16()}
		f.tags(nil)
	}
	decoded.tags = f.configs()
	f.tags(nil)
	return m.applyStreams(f, "member", id, func(s *streamsGroup) {
		next := s.memberOrNew(member)
		next.rack, next.client, next.rebalanceTimeout, next.topologyEpoch = decoded.rack, decoded.client, decoded.rebalanceTimeout, decoded.topologyEpoch
		next.process, next.endpoint, next.tags = decoded.process, decoded.endpoint, decoded.tags
		s.put(next)
	})
}

func (m *Machine) replayStreamsCurrent(f *fields, id, member string) error {
	epoch, previous, state := f.Int32(), f.Int32(), memberState(f.Int8()-streamsStateBase)
	since := map[streamsTask]int32{}
	assigned := streams.Roles{Active: f.tasks(since), Standby: f.tasks(nil), Warmup: f.tasks(nil)}
	revoking := streams.Roles{Active: f.tasks(since), Standby: f.tasks(nil), Warmup: f.tasks(nil)}
	f.tags(nil)
	if f.Ok() && (state < memberStable || state > memberUnreleased) {
		return fmt.Errorf("%w: unknown member state %d", errMalformed, state)
	}
	return m.applyStreams(f, "assignment", id, func(s *streamsGroup) {
		next := s.memberOrNew(member)
		next.epoch, next.previous, next.state, next.assigned, next.revoking, next.assignedEpochs = epoch, previous, state, assigned, revoking, since
		s.put(next)
	})
}

// applyStreams applies change to a group if the record was decoded without error.
func (m *Machine) applyStreams(f *fields, what, id string, change func(*streamsGroup)) error {
	if err := f.done(what); err != nil {
		return err
	}
	change(m.streamsOrNew(id))
	return nil
}

func (s *streamsGroup) memberOrNew(id string) *streamsMember {
	if before := s.members[id]; before != nil {
		next := *before
		return &next
	}
	return newStreamsMember(id)
}

func (m *Machine) replayStreamsTombstone(kind int16, names []string) {
	s := m.streamsOf(names[0])
	if s == nil {
		return
	}
	switch kind {
	case keyStreamsGroup:
		g := m.groups[names[0]]
		g.reset()
		m.dropIfUnused(g)
	case keyStreamsTargetEpoch:
		s.assignmentEpoch, s.assignedMs = 0, 0
	case keyStreamsTopology:
		s.setTopology(nil)
	case keyStreamsTarget:
		delete(s.target, names[1])
	case keyStreamsMember:
		s.remove(names[1])
	case keyStreamsCurrent:
		if before := s.members[names[1]]; before != nil {
			next := *before
			fresh := newStreamsMember(next.id)
			next.epoch, next.previous, next.state, next.assigned, next.revoking, next.assignedEpochs = 0, 0, memberStable, fresh.assigned, fresh.revoking, fresh.assignedEpochs
			s.put(&next)
		}
	}
}
