package group

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/broker/coord"
	"odradek/broker/group/assign"
	"odradek/broker/group/streams"
)

// StreamsAnswer is the response to StreamsHeartbeat, together with the internal topics that the
// caller must create.
type StreamsAnswer struct {
	*kmsg.StreamsGroupHeartbeatResponse
	Missing []streams.InternalTopic
}

// StreamsHeartbeat handles StreamsGroupHeartbeat, with which a member joins with its topology,
// reports its tasks, receives its assignment, or leaves. The response is a StreamsAnswer.
//
// It follows the steps of ConsumerHeartbeat, but first validates the topology against the existing
// topics, because the tasks depend on both. The topology is validated again whenever those topics
// change, and the group epoch is bumped if the result differs.
func (m *Machine) StreamsHeartbeat(to coord.Caller, client Client, req *kmsg.StreamsGroupHeartbeatRequest, now time.Time) coord.Effects {
	e := m.streamsHeartbeat(to, client, req, now)
	m.checkStreamsResult(req, &e)
	return e
}

func (m *Machine) streamsHeartbeat(to coord.Caller, client Client, req *kmsg.StreamsGroupHeartbeatRequest, now time.Time) coord.Effects {
	if err := checkStreamsHeartbeat(req); err != nil {
		return rejectStreams(to, err)
	}
	if req.MemberEpoch == epochLeave || req.MemberEpoch == epochLeaveStatic {
		return m.streamsLeave(to, req, now)
	}
	b, err := m.newStreamsBeat(client, req, now)
	if err == nil {
		err = b.findOrAddMember()
	}
	if err == nil {
		err = b.configure()
	}
	if err != nil {
		if b != nil {
			m.dropIfUnused(b.g)
		}
		return rejectStreams(to, err)
	}
	before := b.member
	b.removeReplaced()
	b.updateMember()
	b.maybeBumpEpoch()
	b.updateTarget()
	b.reconcile()
	e := coord.Effects{Records: b.records, Replies: []coord.Reply{{To: to, Response: b.response(before)}}}
	b.g.extendSession(b.member.id, now.Add(b.times.SessionTimeout))
	b.g.updateRevocation(b.member.base(), now)
	e.Postcondition = b.check(before, e.Replies[0].Response)
	if len(b.records) > 0 {
		e.Refused = m.undo(b.g, to, rejectStreams)
	}
	return m.reschedule(b.g, e, now)
}

func (m *Machine) streamsLeave(to coord.Caller, req *kmsg.StreamsGroupHeartbeatRequest, now time.Time) coord.Effects {
	g, err := m.findGroup(streamsType, req.Group)
	if err == nil && req.InstanceID != nil {
		err = g.streams.checkInstance(req.MemberID, *req.InstanceID)
	}
	if err != nil {
		return rejectStreams(to, err)
	}
	if req.ShutdownApplication && g.streams.members[req.MemberID] != nil {
		g.streams.shutdownMember = req.MemberID
	}
	resp := kmsg.NewPtrStreamsGroupHeartbeatResponse()
	resp.MemberID, resp.MemberEpoch, resp.Status = req.MemberID, req.MemberEpoch, []kmsg.StreamsGroupHeartbeatResponseStatus{}
	answer := StreamsAnswer{StreamsGroupHeartbeatResponse: resp}
	if req.MemberEpoch == epochLeave {
		return m.leaveHeartbeatGroup(to, g, req.MemberID, answer, rejectStreams, now)
	}
	g.endRevocation(req.MemberID)
	e := coord.Effects{Replies: []coord.Reply{{To: to, Response: answer}}, Refused: m.undo(g, to, rejectStreams)}
	e.Records = []coord.Record{g.streams.members[req.MemberID].absent().currentAssignmentRecord(g.id)}
	return m.reschedule(g, e, now)
}

func rejectStreams(to coord.Caller, err *requestError) coord.Effects {
	resp := kmsg.NewPtrStreamsGroupHeartbeatResponse()
	resp.ErrorCode, resp.ErrorMessage, resp.Status = err.code.Code, &err.text, []kmsg.StreamsGroupHeartbeatResponseStatus{}
	return coord.Effects{Prompt: []coord.Reply{{To: to, Response: StreamsAnswer{StreamsGroupHeartbeatResponse: resp}}}}
}

func checkStreamsHeartbeat(req *kmsg.StreamsGroupHeartbeatRequest) *requestError {
	invalid := func(text string) *requestError { return &requestError{kerr.InvalidRequest, text} }
	blank := func(s *string) bool { return s != nil && strings.TrimSpace(*s) == "" }
	if req.Topology != nil && slices.ContainsFunc(req.Topology.Subtopologies, func(s kmsg.StreamsGroupHeartbeatRequestTopologySubtopology) bool { return len(s.SourceTopicRegex) > 0 }) {
		return invalid("Regular expressions for source topics are not supported yet.")
	}
	present := 0
	for _, tasks := range [][]kmsg.TaskIDs{req.ActiveTasks, req.StandbyTasks, req.WarmupTasks} {
		if tasks != nil {
			present++
		}
	}
	switch {
	case blank(&req.MemberID):
		return invalid("MemberId can't be empty.")
	case blank(&req.Group):
		return invalid("GroupId can't be empty.")
	case blank(req.InstanceID):
		return invalid("InstanceId can't be empty.")
	case blank(req.RackID):
		return invalid("RackId can't be empty.")
	case req.MemberEpoch < epochLeaveStatic:
		return requestErrorf(kerr.InvalidRequest, "MemberEpoch is %d, but must be greater than or equal to -2.", req.MemberEpoch)
	case req.MemberEpoch == epochLeaveStatic && req.InstanceID == nil:
		return invalid("InstanceId can't be null.")
	case req.MemberEpoch == epochJoin && req.RebalanceTimeoutMillis == -1:
		return invalid("RebalanceTimeoutMs must be provided in first request.")
	case req.MemberEpoch == epochJoin && (req.ActiveTasks == nil || len(req.ActiveTasks) > 0):
		return invalid("ActiveTasks must be empty when (re-)joining.")
	case req.MemberEpoch == epochJoin && (req.StandbyTasks == nil || len(req.StandbyTasks) > 0):
		return invalid("StandbyTasks must be empty when (re-)joining.")
	case req.MemberEpoch == epochJoin && (req.WarmupTasks == nil || len(req.WarmupTasks) > 0):
		return invalid("WarmupTasks must be empty when (re-)joining.")
	case req.MemberEpoch == epochJoin && req.Topology == nil:
		return invalid("Topology must be non-null when (re-)joining.")
	case present != 0 && present != 3:
		return invalid("If one task-type is non-null, all must be non-null.")
	case req.MemberEpoch != epochJoin && req.Topology != nil:
		return invalid("Topology can only be provided when (re-)joining.")
	}
	return checkChangelogs(req.Topology)
}

func checkChangelogs(t *kmsg.StreamsGroupHeartbeatRequestTopology) *requestError {
	if t == nil {
		return nil
	}
	for _, s := range t.Subtopologies {
		for _, topic := range s.StateChangelogTopics {
			if topic.NumPartitions != 0 {
				return requestErrorf(kerr.StreamsInvalidTopology, "Changelog topic %s must have an undefined partition count, but it is set to %d.", topic.Topic, topic.NumPartitions)
			}
		}
	}
	return nil
}

// streamsBeat is the state of one streams heartbeat while it is processed. It describes the group
// as it will be once the heartbeat's records are applied.
type streamsBeat struct {
	baseBeat
	s      *streamsGroup
	req    *kmsg.StreamsGroupHeartbeatRequest
	client Client
	times  config.StreamsGroup

	member     *streamsMember
	topology   *streams.Topology
	configured *streams.Configuration
	// replaced is the absent static member whose place the member takes, or nil.
	replaced *streamsMember
	// changed is set if the group epoch must be bumped.
	changed bool
	// delayed is the reason why the target assignment is delayed, or "" if it is not.
	delayed string
	hash    int64
	target  streams.Roles
}

// newStreamsBeat looks up or creates the group. It replaces an empty classic or consumer group.
func (m *Machine) newStreamsBeat(client Client, req *kmsg.StreamsGroupHeartbeatRequest, now time.Time) (*streamsBeat, *requestError) {
	joining := req.MemberEpoch == epochJoin
	g := m.groups[req.Group]
	b := &streamsBeat{baseBeat: baseBeat{m: m, now: now, img: m.cfg.Image()}, req: req, client: client, times: m.cfg.Streams.Times(req.Group)}
	switch {
	case g == nil && !joining:
		return nil, requestErrorf(kerr.GroupIDNotFound, "Streams group %s not found.", req.Group)
	case g != nil && g.streams != nil:
		b.s = g.streams
	case g != nil && (!joining || !g.empty() || g.share != nil):
		return nil, streamsType.wrongType(req.Group)
	default:
		if g != nil && (g.persisted || g.isHeartbeatGroup()) {
			b.records = g.tombstones()
		}
		b.s = newStreamsGroup()
	}
	b.g = m.groupOrNew(req.Group)
	b.startFrom(&b.s.groupEpochs, len(b.s.members))
	b.topology = b.s.topology
	return b, nil
}

// findOrAddMember looks up and validates the member, or creates it. Unlike in consumer and share
// groups, an unknown member takes precedence over a full group.
func (b *streamsBeat) findOrAddMember() *requestError {
	joining := b.req.MemberEpoch == epochJoin
	if err := b.claimInstance(); err != nil {
		return err
	}
	switch b.member = b.s.members[b.req.MemberID]; {
	case b.replaced != nil:
		b.member = b.replaced.successor(b.req.MemberID)
	case b.member == nil && !joining:
		return unknownMember(b.req.MemberID, b.g.id)
	case b.member == nil && b.size >= b.m.cfg.Streams.SizeMax:
		return streamsType.full(b.m.cfg.Streams.SizeMax)
	case b.member == nil:
		b.member = newStreamsMember(b.req.MemberID)
		b.size++
	case !joining:
		return streamsType.checkEpoch(b.member.base(), b.req.MemberEpoch, func() bool {
			owned := b.owned()
			return owned != nil && within(*owned, b.member.assigned)
		})
	}
	return nil
}

// within reports whether r is a subset of all, role by role.
func within(r, all streams.Roles) bool {
	_, rest := r.Split(all)
	return rest.Empty()
}

// owned returns the tasks that the member reports, or nil if the request omits them.
func (b *streamsBeat) owned() *streams.Roles {
	if b.req.ActiveTasks == nil {
		return nil
	}
	return &streams.Roles{Active: tasksOf(b.req.ActiveTasks), Standby: tasksOf(b.req.StandbyTasks), Warmup: tasksOf(b.req.WarmupTasks)}
}

func tasksOf(reported []kmsg.TaskIDs) streams.Tasks {
	tasks := streams.Tasks{}
	for _, of := range reported {
		tasks[of.SubtopologyID] = append(tasks[of.SubtopologyID], of.Partitions...)
	}
	return assign.SetOf(tasks)
}

func taskIDs(tasks streams.Tasks) []kmsg.TaskIDs {
	ids := []kmsg.TaskIDs{}
	for _, id := range sortedKeys(tasks) {
		ids = append(ids, kmsg.TaskIDs{SubtopologyID: id, Partitions: tasks[id]})
	}
	return ids
}

// configure stores the request's topology if the group has none yet, and validates the topology
// against the existing topics.
func (b *streamsBeat) configure() *requestError {
	if b.req.Topology != nil {
		reported := topologyOf(b.req.Topology)
		switch known := b.topology; {
		case known == nil || len(b.s.members) == 0 && !sameTopology(known, reported):
			b.topology, b.changed = reported, true
			b.write(streamsTopologyRecord(b.g.id, reported))
		case known.Epoch <= reported.Epoch && !sameTopology(known, reported):
			return requestErrorf(kerr.InvalidRequest, "Topology updates are not supported yet.")
		}
	}
	if b.topology == nil { // its record was deleted or never written
		return unknownMember(b.req.MemberID, b.g.id)
	}
	if s := b.s; b.changed || s.configured == nil || b.m.changes.affects(s.seen, s.topics) {
		configured, names := streams.Configure(b.topology, partitionCounts(b.img)), b.topology.Topics()
		s.configured, s.topics, s.topicsHash = &configured, counts[string]{}, hashTopics(existingTopics(b.img, names))
		s.topics.replace(nil, names)
	}
	b.s.seen = b.m.changes.version
	b.configured, b.hash = b.s.configured, b.s.topicsHash
	if owned := b.owned(); owned != nil && b.configured.Ready {
		for _, tasks := range []streams.Tasks{owned.Active, owned.Standby, owned.Warmup} {
			for _, id := range sortedKeys(tasks) {
				n, known := b.configured.Tasks[id]
				if !known {
					return requestErrorf(kerr.InvalidRequest, "Subtopology %s does not exist in the topology.", id)
				}
				if last := tasks[id][len(tasks[id])-1]; tasks[id][0] < 0 || last >= n {
					return requestErrorf(kerr.InvalidRequest, "Task %d for subtopology %s is invalid. Number of tasks for this subtopology: %d", last, id, n)
				}
			}
		}
	}
	return nil
}

// updateMember applies the member's metadata from the request. Omitted fields keep their values.
func (b *streamsBeat) updateMember() {
	req, next := b.req, *b.member
	next.updateBase(b.client, req.RackID, req.RebalanceTimeoutMillis)
	if req.InstanceID != nil {
		next.instance = req.InstanceID
	}
	if req.Topology != nil {
		next.topologyEpoch = req.Topology.Epoch
	}
	if req.ProcessID != nil {
		next.process = *req.ProcessID
	}
	if req.UserEndpoint != nil {
		next.endpoint = &streamsEndpoint{req.UserEndpoint.Host, req.UserEndpoint.Port}
	} else if req.MemberEpoch == epochJoin {
		next.endpoint = nil
	}
	if req.ClientTags != nil {
		next.tags = nil
		for _, tag := range req.ClientTags {
			next.tags = append(next.tags, streams.Config{Key: tag.Key, Value: tag.Value})
		}
	}
	_, exists := b.s.members[b.storedID()]
	if exists && b.replaced == nil && next.sameMetadata(b.member) {
		return
	}
	// A static member may return with another client ID, host or endpoint without a rebalance.
	b.changed = b.changed || !exists || req.InstanceID == nil || !next.samePlacement(b.member)
	b.member = &next
	b.write(next.record(b.g.id))
}

// sameMetadata reports whether two members have the same member record.
func (m *streamsMember) sameMetadata(other *streamsMember) bool {
	return m.sameBase(other.base()) && m.samePlacement(other) && sameValue(m.instance, other.instance) && sameValue(m.endpoint, other.endpoint)
}

// samePlacement reports whether two members are equal in the fields on which, under KIP-1071, an
// assignment may depend.
func (m *streamsMember) samePlacement(other *streamsMember) bool {
	return m.topologyEpoch == other.topologyEpoch && m.process == other.process && sameValue(m.rack, other.rack) && slices.Equal(m.tags, other.tags)
}

// maybeBumpEpoch bumps the group epoch if anything that the assignment depends on has changed.
func (b *streamsBeat) maybeBumpEpoch() {
	validated := notValidated
	if b.configured.Ready {
		validated = b.topology.Epoch
	}
	if b.changed || b.hash != b.s.hash || validated != b.s.validated || b.times.Standbys != b.s.standbys {
		b.epoch++
		b.write(streamsGroupRecord(b.g.id, b.epoch, b.hash, validated, b.times.Standbys))
		b.reportEpoch(b.member.id, b.s.members[b.member.id] != nil, b.changed)
	}
}

// updateTarget computes a new target assignment if the current one is older than the group epoch.
// It waits for the initial rebalance delay, so that members that start together can join, and runs
// at most once per assignment interval.
func (b *streamsBeat) updateTarget() {
	if len(b.s.members) == 0 && b.times.InitialDelay > 0 && !b.g.initialDelayEnd.After(b.now) {
		b.g.initialDelayEnd = b.now.Add(b.times.InitialDelay)
	}
	b.target = b.s.target[b.storedID()]
	if b.epoch <= b.s.assignmentEpoch {
		return
	}
	switch {
	case b.g.initialDelayEnd.After(b.now):
		b.delayed = "initial rebalance delay"
		b.assignmentEpoch, b.target = max(1, b.s.assignmentEpoch), streams.NoRoles()
		return
	case b.tooSoon(b.times.AssignmentInterval):
		b.delayed = "assignment interval"
		return
	}
	ordered := b.sortedMembers()
	members := make([]streams.Member, len(ordered))
	for i, m := range ordered {
		members[i] = streams.Member{ID: m.id, Process: m.process, Had: b.s.target[m.id]}
		if m == b.member {
			members[i].Had = b.target
		}
	}
	for i, target := range streams.Assign(members, b.configured, b.times.Standbys) {
		if before, had := b.s.target[ordered[i].id]; !had || !before.Equal(target) {
			b.write(streamsTargetRecord(b.g.id, ordered[i].id, target))
		}
		if ordered[i].id == b.member.id {
			b.target = target
		}
	}
	b.finishTarget(streamsType)
}

// sortedMembers returns the members as they will be after the beat's records, ordered by ID.
func (b *streamsBeat) sortedMembers() []*streamsMember {
	all := maps.Clone(b.s.members)
	delete(all, b.storedID())
	all[b.member.id] = b.member
	return sortedMembers(all)
}

func (b *streamsBeat) response(before *streamsMember) StreamsAnswer {
	resp := kmsg.NewPtrStreamsGroupHeartbeatResponse()
	interval := b.interval(b.times.HeartbeatInterval, b.member.state == memberUnreleased || len(b.configured.Missing) > 0)
	resp.MemberID, resp.MemberEpoch, resp.HeartbeatIntervalMillis = b.member.id, b.member.epoch, millis(interval)
	if b.req.MemberEpoch == epochJoin || b.missedAssignment() || before != b.member && !before.assigned.Equal(b.member.assigned) {
		resp.ActiveTasks, resp.StandbyTasks, resp.WarmupTasks = taskIDs(b.member.assigned.Active), taskIDs(b.member.assigned.Standby), taskIDs(b.member.assigned.Warmup)
	}
	if resp.ActiveTasks != nil && b.member.endpoint != nil || !sameValue(before.endpoint, b.member.endpoint) {
		b.s.endpointEpoch++
	}
	if b.s.endpointEpoch != b.req.EndpointInformationEpoch {
		resp.PartitionsByUserEndpoint = b.partitionsByEndpoint()
	}
	resp.EndpointInformationEpoch = b.s.endpointEpoch
	resp.Status = b.statuses()
	return StreamsAnswer{resp, b.configured.Missing}
}

// missedAssignment reports whether the member may have lost the response with its tasks: it sends a
// full request, as clients do after an error, with an outdated epoch or other tasks. Kafka sends
// tasks only when they change, so such a member never receives them.
func (b *streamsBeat) missedAssignment() bool {
	fullRequest := b.req.RebalanceTimeoutMillis != -1 && b.req.ActiveTasks != nil
	return fullRequest && (b.req.MemberEpoch != b.member.epoch || !b.owned().Equal(b.member.assigned))
}

// statuses returns the status entries of the response.
func (b *streamsBeat) statuses() []kmsg.StreamsGroupHeartbeatResponseStatus {
	all := []kmsg.StreamsGroupHeartbeatResponseStatus{}
	addStatus := func(code streams.Status, format string, args ...any) {
		all = append(all, kmsg.StreamsGroupHeartbeatResponseStatus{StatusCode: int8(code), StatusDetail: requestErrorf(nil, format, args...).text})
	}
	if b.member.topologyEpoch < b.topology.Epoch {
		addStatus(streams.StaleTopology, "The member's topology epoch %d is behind the group's topology epoch %d.", b.member.topologyEpoch, b.topology.Epoch)
	}
	if b.delayed != "" {
		addStatus(streams.AssignmentDelayed, "Assignment delayed due to the configured %s.", b.delayed)
	}
	if !b.configured.Ready {
		addStatus(b.configured.Status, "%s", b.configured.Detail)
	}
	if b.req.ShutdownApplication {
		b.s.shutdownMember = b.member.id
	}
	if b.s.shutdownMember != "" {
		addStatus(streams.ShutdownApplication, "Streams group member %s encountered a fatal error and requested a shutdown for the entire application.", b.s.shutdownMember)
	}
	return all
}

// partitionsByEndpoint returns the partitions for which each endpoint can serve queries.
func (b *streamsBeat) partitionsByEndpoint() []kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpoint {
	all := []kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpoint{}
	if b.s.withEndpoint == 0 && b.member.endpoint == nil {
		return all
	}
	for _, m := range b.sortedMembers() {
		if m.endpoint == nil {
			continue
		}
		one := kmsg.NewStreamsGroupHeartbeatResponsePartitionsByUserEndpoint()
		one.UserEndpoint.Host, one.UserEndpoint.Port = m.endpoint.host, m.endpoint.port
		b.eachRead(m.assigned.Active, func(topic string, partitions []int32) {
			one.ActivePartitions = append(one.ActivePartitions, kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpointActivePartition{Topic: topic, Partitions: partitions})
		})
		b.eachRead(m.assigned.Standby, func(topic string, partitions []int32) {
			one.StandbyPartitions = append(one.StandbyPartitions, kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpointStandbyPartition{Topic: topic, Partitions: partitions})
		})
		all = append(all, one)
	}
	return all
}

// eachRead visits the partitions that tasks read, by topic. If a topic has fewer partitions than
// its subtopology has tasks, the last tasks read nothing from it.
func (b *streamsBeat) eachRead(tasks streams.Tasks, visit func(topic string, partitions []int32)) {
	size := partitionCounts(b.img)
	for i := range b.topology.Subtopologies {
		s := &b.topology.Subtopologies[i]
		for _, topic := range s.Reads() {
			n := size(topic)
			partitions := slices.DeleteFunc(slices.Clone(tasks[s.ID]), func(index int32) bool { return index >= n })
			if len(partitions) > 0 {
				visit(topic, partitions)
			}
		}
	}
}
