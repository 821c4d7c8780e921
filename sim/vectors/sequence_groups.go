package vectors

import "github.com/twmb/franz-go/pkg/kmsg"

// The groups, members and generations that requests can name.
var (
	// The group with the empty name is shared by all sequences, so no sequence may create it.
	groupNames      = []string{"g0", "g1", ""}
	ownGroupNames   = []string{"g0", "g1"}
	memberNames     = []string{"current", "stranger", "nobody"}
	generationNames = []string{"current", "before", "after", "-1", "0"}
	instanceNames   = []string{"none", "i", "j"}
)

var groupMoves = []Kind{
	{"find coordinator", kmsg.FindCoordinator, dims("key", groupNames, "type", []string{"0", "1", "2", "9"}), (*sequencer).findCoordinator},
	{"join", kmsg.JoinGroup, dims("group", groupNames, "member", []string{"nobody", "current", "stranger"}, "instance", instanceNames, "protocols", []string{"both", "range", "other", "none"}, "type", []string{"consumer", "connect", ""}, "session", []string{"30000", "10", "2147483647"}), (*sequencer).join},
	{joinSecondMember, kmsg.JoinGroup, dims("group", ownGroupNames, "protocols", []string{"both", "range", "other"}), (*sequencer).joinSecondMember},
	{"sync", kmsg.SyncGroup, dims("group", groupNames, "member", memberNames, "generation", generationNames, "instance", instanceNames, "protocol", []string{"range", "roundrobin", "none"}, "assignments", yesNo), (*sequencer).sync},
	{"heartbeat", kmsg.Heartbeat, dims("group", groupNames, "member", memberNames, "generation", generationNames, "instance", instanceNames), (*sequencer).heartbeat},
	{"leave", kmsg.LeaveGroup, dims("group", groupNames, "member", memberNames, "instance", instanceNames), (*sequencer).leave},
	{"commit offset", kmsg.OffsetCommit, dims("group", ownGroupNames, "member", []string{"nobody", "current", "stranger"}, "generation", []string{"-1", "current", "before", "after"}, "instance", instanceNames, "topic", topicNames, "partition", partitionNames, "offset", []string{"5", "0", "-1", "-5"}, "metadata", []string{"said", "null", "long"}), (*sequencer).commitOffset},
	{"fetch offsets", kmsg.OffsetFetch, dims("group", groupNames, "topic", append([]string{"all"}, topicNames...), "partition", partitionNames, "stable", yesNo, "member", []string{"nobody", "current", "stranger"}), (*sequencer).fetchOffsets},
	{"delete offset", kmsg.OffsetDelete, dims("group", groupNames, "topic", topicNames, "partition", partitionNames), (*sequencer).deleteOffset},
	{"delete group", kmsg.DeleteGroups, dims("group", groupNames), (*sequencer).deleteGroup},
	{"describe group", kmsg.DescribeGroups, dims("group", groupNames), (*sequencer).describeClassicGroup},
}

// memberOf returns the ID of the member that a move refers to, and its generation or epoch.
func (s *sequencer) memberOf(with options, members map[string]member) (string, int32) {
	m := members[with["group"]]
	id, generation := m.id, m.generation
	switch with["member"] {
	case "stranger":
		id = "stranger"
	case "nobody":
		id = ""
	}
	switch with["generation"] {
	case "before":
		generation--
	case "after":
		generation++
	case "-1":
		generation = -1
	case "0":
		generation = 0
	}
	return id, generation
}

func (o options) instance() *string {
	if name := o["instance"]; name != "none" {
		return &name
	}
	return nil
}

func (s *sequencer) findCoordinator(version int16, with options) {
	req := kmsg.NewPtrFindCoordinatorRequest()
	key := s.group(with["key"])
	req.CoordinatorKey, req.CoordinatorKeys, req.CoordinatorType = key, []string{key}, int8(with.number("type"))
	s.sendMove(version, req)
}

// rebalanceMs is how long a group waits for members that do not rejoin. In a sequence, only one
// member at a time rejoins.
const rebalanceMs = 100

func (s *sequencer) join(version int16, with options) {
	id, _ := s.memberOf(with, s.classic)
	m := membership{s.player, s.group(with["group"])}
	resp := m.join(s.stepName, version, id, func(r *kmsg.JoinGroupRequest) {
		r.InstanceID, r.ProtocolType, r.SessionTimeoutMillis = with.instance(), with["type"], int32(with.number("session"))
		r.RebalanceTimeoutMillis = s.rebalanceTimeout(rebalanceMs)
		if version == 0 {
			// Version 0 uses the session timeout as its rebalance timeout.
			r.SessionTimeoutMillis = min(r.SessionTimeoutMillis, 10)
		}
		s.setProtocols(r, with)
	})
	switch {
	case resp.ErrorCode == 0:
		s.classic[with["group"]] = member{resp.MemberID, resp.Generation}
	case resp.MemberID != "" && id == "":
		s.classic[with["group"]] = member{resp.MemberID, -1}
	}
}

// joinSecondMember names the only kind of move that sends several requests. All of them are sent as
// the sequence's own user.
const joinSecondMember = "another joins and leaves"

// joinSecondMember adds a second member to a group over a separate connection, and then removes it.
// If the group already has a member, the new member's join blocks until the existing one rejoins,
// so the existing member rejoins. After the second member has left, the existing member rejoins
// again. All joins use version 3, in which joining takes only one request.
func (s *sequencer) joinSecondMember(_ int16, with options) {
	const version = 3
	m := membership{s.player, s.group(with["group"])}
	conn, err := s.dial(s.ctx)
	if err != nil {
		s.err = err
		return
	}
	defer conn.Close()
	other := newClient(conn)
	req := m.joinRequest("")
	req.Version, req.RebalanceTimeoutMillis = version, s.rebalanceTimeout(patientMs)
	s.setProtocols(req, with)
	before, err := m.members()
	if err == nil {
		err = other.send(req)
	}
	if err != nil {
		s.err = err
		return
	}
	var resp kmsg.Response
	var failed error
	responded := make(chan struct{})
	go func() {
		defer close(responded)
		resp, failed = other.receive(req, version)
	}()
	// The join has been processed once the new member is in the group or has its response.
	s.await("the other member", func() (bool, error) {
		select {
		case <-responded:
			return true, nil
		default:
		}
		if before == 0 {
			return false, nil
		}
		now, err := m.members()
		return now > before, err
	})
	s.rejoin(m, version, with)
	if <-responded; failed != nil {
		s.err = failed
		return
	}
	joined := resp.(*kmsg.JoinGroupResponse)
	s.steps = append(s.steps, Step{Name: s.stepName + ", the other", Key: req.Key(), Version: version, Request: s.symbols.tree(req), Response: s.symbols.tree(joined)})
	if joined.ErrorCode == 0 {
		m.leave(s.stepName+", leaves", version, leavingMember(joined.MemberID, nil))
		s.rejoin(m, version, with)
	}
}

// patientMs is the rebalance timeout for a member that is expected to rejoin. The group waits
// equally long for an abandoned member, which the sequence stopped using when a later member
// joined.
const patientMs = 500

// rebalanceTimeout returns the rebalance timeout, in milliseconds, for a member that asks for ms.
// If s.patient is set, it returns a much longer one. That is safe because such a sequence never
// abandons a member that the group would have to wait for.
func (s *sequencer) rebalanceTimeout(ms int32) int32 {
	if s.patient {
		return 3 * int32(responseTimeout.Milliseconds()) / 4
	}
	return ms
}

// rejoin makes the latest member rejoin, with both assignment protocols.
func (s *sequencer) rejoin(m membership, version int16, with options) {
	id, _ := s.memberOf(with, s.classic)
	resp := m.join(s.stepName+", the latest again", version, id, func(r *kmsg.JoinGroupRequest) { r.RebalanceTimeoutMillis = s.rebalanceTimeout(patientMs) })
	if resp.ErrorCode == 0 {
		s.classic[with["group"]] = member{resp.MemberID, resp.Generation}
	}
}

// setProtocols applies the move's protocols option to a join request.
func (s *sequencer) setProtocols(r *kmsg.JoinGroupRequest, with options) {
	switch with["protocols"] {
	case "range":
		r.Protocols = r.Protocols[:1]
	case "other":
		r.Protocols = r.Protocols[:1]
		r.Protocols[0].Name = "other"
	case "none":
		r.Protocols = nil
	}
}

func (s *sequencer) sync(version int16, with options) {
	id, generation := s.memberOf(with, s.classic)
	m := membership{s.player, s.group(with["group"])}
	m.sync(s.stepName, version, id, generation, func(r *kmsg.SyncGroupRequest) {
		r.InstanceID = with.instance()
		if name := with["protocol"]; name != "none" {
			r.Protocol = &name
		} else {
			r.Protocol, r.ProtocolType = nil, nil
		}
		if with["assignments"] == "no" {
			r.GroupAssignment = nil
		}
	})
}

func (s *sequencer) heartbeat(version int16, with options) {
	id, generation := s.memberOf(with, s.classic)
	membership{s.player, s.group(with["group"])}.heartbeat(s.stepName, version, id, generation, with.instance())
}

func (s *sequencer) leave(version int16, with options) {
	id, _ := s.memberOf(with, s.classic)
	if (membership{s.player, s.group(with["group"])}).leave(s.stepName, version, leavingMember(id, with.instance())) && s.patient {
		delete(s.classic, with["group"]) // the next join is by a new member
	}
}

func (s *sequencer) commitOffset(version int16, with options) {
	members := s.classic
	if _, consumes := s.consumers[with["group"]]; consumes {
		members = s.consumers
	}
	id, generation := s.memberOf(with, members)
	req := commitRequest(s.player, s.group(with["group"]), id, generation, s.topic(with["topic"]), with.partition())
	req.InstanceID = with.instance()
	p := &req.Topics[0].Partitions[0]
	p.Offset = with.number("offset")
	switch with["metadata"] {
	case "null":
		p.Metadata = nil
	case "long":
		p.Metadata = text(string(make([]byte, 4097)))
	}
	s.sendMove(version, req)
}

func (s *sequencer) fetchOffsets(version int16, with options) {
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Group, req.RequireStable = s.group(with["group"]), with["stable"] == "yes"
	one := kmsg.NewOffsetFetchRequestGroup()
	one.Group = req.Group
	if with["member"] != "nobody" {
		id, epoch := s.memberOf(with, s.consumers)
		one.MemberID, one.MemberEpoch = &id, epoch
	}
	if with["topic"] != "all" {
		name := s.topic(with["topic"])
		partitions := []int32{with.partition()}
		req.Topics = []kmsg.OffsetFetchRequestTopic{{Topic: name, Partitions: partitions}}
		one.Topics = []kmsg.OffsetFetchRequestGroupTopic{{Topic: name, TopicID: s.id(name), Partitions: partitions}}
	}
	req.Groups = append(req.Groups, one)
	s.sendMove(version, req)
}

func (s *sequencer) deleteOffset(version int16, with options) {
	req := kmsg.NewPtrOffsetDeleteRequest()
	req.Group = s.group(with["group"])
	req.Topics = []kmsg.OffsetDeleteRequestTopic{{Topic: s.topic(with["topic"]), Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: with.partition()}}}}
	s.sendMove(version, req)
}

func (s *sequencer) deleteGroup(version int16, with options) {
	req := kmsg.NewPtrDeleteGroupsRequest()
	req.Groups = []string{s.group(with["group"])}
	s.sendMove(version, req)
}

func (s *sequencer) describeClassicGroup(version int16, with options) {
	req := kmsg.NewPtrDescribeGroupsRequest()
	req.Groups = []string{s.group(with["group"])}
	s.sendMove(version, req)
}
