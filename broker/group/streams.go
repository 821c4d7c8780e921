package group

import (
	"odradek/broker/config"
	"odradek/broker/group/streams"
	"odradek/broker/metadata"
)

// The streams group protocol (KIP-1071)
//
// A streams group uses the same heartbeats, epochs and reconciliation as a consumer group
// (consumer.go), but assigns tasks instead of partitions. Members send the application's topology
// when they join. Package streams derives the tasks and the internal topics from the topology and
// the existing topics, and computes the assignment. While topics are missing or have the wrong
// partition counts, the group is NotReady and its target assignment is empty.
//
// Invariants:
//
//   - member epoch <= assignment epoch <= group epoch, except that members are at epoch 1 during
//     the initial rebalance delay, before there is an assignment.
//   - A task is active on at most one member, and a process has it in at most one role (active,
//     standby or warm-up). A task counts until its revocation is confirmed.
//   - The topology changes only while the group has no members.

// TypeStreams is the group type and the protocol type of streams groups in ListGroups.
const TypeStreams = "streams"

// NotReady is the state of a streams group whose topology cannot run, because topics are missing or
// have incompatible partition counts.
const NotReady State = "NotReady"

// StreamsConfig holds the settings of streams groups.
type StreamsConfig struct {
	SizeMax int // group.streams.max.size
	// Times returns a group's settings, which default to the broker's.
	Times func(group string) config.StreamsGroup
}

// streamsTask identifies a task.
type streamsTask struct {
	subtopology string
	index       int32
}

// streamsMember is a member of a streams group, which is one thread of an application. It is
// immutable: an update replaces it.
type streamsMember struct {
	baseMember
	instance      *string // nil unless the member is static
	topologyEpoch int32
	// process is the ID of the application process that runs the thread.
	process string
	// endpoint is where the process serves interactive queries, or nil.
	endpoint *streamsEndpoint
	tags     []streams.Config

	// The remaining fields are like those of consumerMember, with tasks instead of partitions.
	assigned, revoking streams.Roles
	assignedEpochs     map[streamsTask]int32 // active tasks only
}

type streamsEndpoint struct {
	host string
	port uint16
}

// streamsGroup is a KIP-1071 group. The fields declared before seen are derived from the group's
// records.
type streamsGroup struct {
	baseGroup[*streamsMember, streams.Roles]
	// validated and standbys describe the group when its epoch was last bumped. validated is the
	// topology epoch if the topology was ready, and -1 otherwise. standbys is the configured number
	// of standby replicas.
	validated    int32
	standbys     int
	topology     *streams.Topology // nil until the first member sends it
	holdings     holdings          // of all members
	withEndpoint int               // number of members that have an endpoint
	static       map[string]string // member IDs by instance ID
	// readers holds the IDs of the subtopologies that read each topic.
	readers map[string][]string

	// These fields cache the validation of the topology against the existing topics. configured is
	// the result, or nil if it must be recomputed. seen is the version of Machine.changes for which
	// it is valid. topics holds the topology's topic names, and topicsHash is the hash of those
	// topics at that version.
	seen       uint64
	configured *streams.Configuration
	topics     counts[string]
	topicsHash int64
	// endpointEpoch counts the changes to the endpoint information that members receive.
	endpointEpoch int32
	// shutdownMember is the member that requested a shutdown of the whole application.
	shutdownMember string
}

// notValidated is the validated epoch of a group whose topology is not ready.
const notValidated int32 = -1

func newStreamsGroup() *streamsGroup {
	return &streamsGroup{baseGroup: newBaseGroup[*streamsMember, streams.Roles](), validated: notValidated, holdings: newHoldings(), static: map[string]string{}}
}

func (s *streamsGroup) groupType() *groupType { return streamsType }
func (s *streamsGroup) invalidateTopics()     { s.configured = nil }

// put adds a member, or replaces the one with the same ID.
func (s *streamsGroup) put(m *streamsMember) {
	s.remove(m.id)
	s.count(m, 1)
	s.members[m.id] = m
	if m.instance != nil {
		s.static[*m.instance] = m.id
	}
}

func (s *streamsGroup) remove(id string) {
	m := s.members[id]
	if m != nil && m.instance != nil && s.static[*m.instance] == id {
		delete(s.static, *m.instance)
	}
	s.count(m, -1)
	delete(s.members, id)
}

func (s *streamsGroup) clearAssignment(id string) { s.put(s.members[id].unassigned()) }

// unassigned returns a copy of the member without its epochs and tasks.
func (m *streamsMember) unassigned() *streamsMember {
	next := *m
	next.epoch, next.previous, next.state = 0, 0, memberStable
	next.assigned, next.revoking, next.assignedEpochs = streams.NoRoles(), streams.NoRoles(), map[streamsTask]int32{}
	return &next
}

// count updates s.holdings and s.withEndpoint for a member that is added (n = 1) or removed (n =
// -1). The member may be nil.
func (s *streamsGroup) count(m *streamsMember, n int) {
	s.holdings.add(m, n)
	if m != nil && m.endpoint != nil {
		s.withEndpoint += n
	}
}

func newStreamsMember(id string) *streamsMember {
	return &streamsMember{baseMember: baseMember{id: id}, assigned: streams.NoRoles(), revoking: streams.NoRoles(), assignedEpochs: map[streamsTask]int32{}}
}

// state returns the group's state, using Kafka's names.
func (s *streamsGroup) state() State {
	if len(s.members) > 0 && s.validated == notValidated {
		return NotReady
	}
	return s.baseGroup.state()
}

// reads reports whether any of the group's tasks reads a topic.
func (s *streamsGroup) reads(topic string) bool { return len(s.readers[topic]) > 0 }

// setTopology replaces the topology, which may be nil.
func (s *streamsGroup) setTopology(t *streams.Topology) {
	s.topology, s.configured, s.readers = t, nil, nil
	if t == nil {
		return
	}
	s.readers = map[string][]string{}
	for _, sub := range t.Subtopologies {
		for _, topic := range sortedTopics(sub.Reads()) {
			s.readers[topic] = append(s.readers[topic], sub.ID)
		}
	}
}

// streamsOf returns the streams group with an ID, or nil.
func (m *Machine) streamsOf(id string) *streamsGroup {
	if g := m.groups[id]; g != nil {
		return g.streams
	}
	return nil
}

// partitionCounts returns a function that gives the partition count of a topic, or 0 if it does not
// exist.
func partitionCounts(img *metadata.Image) func(topic string) int32 {
	return func(name string) int32 {
		if topic := img.Topic(name); topic != nil {
			return int32(len(topic.Partitions))
		}
		return 0
	}
}
