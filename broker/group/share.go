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
	"odradek/broker/metadata"
)

// The share group protocol (KIP-932)
//
// A share group uses the same heartbeats and epochs as a consumer group (consumer.go), but several
// members may be assigned the same partition. The partition's leader hands out individual records
// (package share), and the share coordinator stores their delivery state (package share/state).
// This file handles only membership and assignment.
//
// Invariants:
//
//   - member epoch <= assignment epoch <= group epoch.
//   - Nothing has to be revoked before another member gets it, so a member reaches its target
//     assignment with its next heartbeat.
//   - A partition is recorded as initialized before it is assigned. The group therefore knows all
//     share-partitions for which the share coordinator may have state.
//   - A share group has no committed offsets, and is never converted to or from another group type.

// TypeShare is the group type and the protocol type of share groups in ListGroups.
const TypeShare = "share"

// AssignorSimple is the assignor of share groups.
const AssignorSimple = "simple"

// ShareConfig holds the settings of share groups.
type ShareConfig struct {
	SizeMax int // group.share.max.size
	// Times returns a group's timing settings, which default to the broker's.
	Times func(group string) config.ConsumerTimes
}

// shareMember is a member of a share group. It is immutable: an update replaces it.
type shareMember struct {
	baseMember
	topics   []string // sorted
	assigned assign.Partitions
}

// shareGroup is a KIP-932 group. All fields except seen are derived from the group's records.
type shareGroup struct {
	baseGroup[*shareMember, assign.Partitions]
	// initialized holds the topics and partitions that the group has ever used. The share
	// coordinator may have state for them.
	initialized map[metadata.UUID]initializedTopic
	// topics counts the members that subscribe to each topic.
	topics counts[string]

	// seen is the last version of Machine.changes that the group has processed. Invariant: hash and
	// initialized reflect the current subscribed topics, unless one of them has changed after that
	// version.
	seen uint64
}

type initializedTopic struct {
	name       string
	partitions []int32
}

func newShareGroup() *shareGroup {
	return &shareGroup{baseGroup: newBaseGroup[*shareMember, assign.Partitions](), initialized: map[metadata.UUID]initializedTopic{}, topics: counts[string]{}}
}

func newShareMember(id string) *shareMember {
	return &shareMember{baseMember: baseMember{id: id}, assigned: assign.Partitions{}}
}

func (s *shareGroup) groupType() *groupType { return shareType }
func (s *shareGroup) invalidateTopics()     { s.seen = 0 }

func (s *shareGroup) state() State {
	if len(s.members) == 0 {
		return Empty
	}
	return Stable
}

func (s *shareGroup) remove(id string) {
	if m := s.members[id]; m != nil {
		s.topics.replace(m.topics, nil)
		delete(s.members, id)
	}
}

func (s *shareGroup) setAssignment(id string, epoch, previous int32, assigned assign.Partitions) {
	next := copyOrNew(s.members, id, newShareMember)
	next.epoch, next.previous, next.assigned = epoch, previous, assigned
	s.members[id] = next
}

func (s *shareGroup) clearAssignment(id string) { s.setAssignment(id, 0, 0, assign.Partitions{}) }

// shareOf returns the share group with an ID, or nil.
func (m *Machine) shareOf(id string) *shareGroup {
	if g := m.groups[id]; g != nil {
		return g.share
	}
	return nil
}

// shareBeat is the state of one share heartbeat while it is processed.
type shareBeat struct {
	baseBeat
	s      *shareGroup
	member *shareMember
	topics pendingCounts // the group's topics, with this member's new subscription
	target assign.Partitions
}

// ShareHeartbeat handles ShareGroupHeartbeat, with which a member joins, subscribes, receives its
// assignment, or leaves. The response is a *kmsg.ShareGroupHeartbeatResponse.
func (m *Machine) ShareHeartbeat(to coord.Caller, client Client, req *kmsg.ShareGroupHeartbeatRequest, now time.Time) coord.Effects {
	e := m.shareHeartbeat(to, client, req, now)
	m.checkShareResult(req, &e)
	return e
}

func (m *Machine) shareHeartbeat(to coord.Caller, client Client, req *kmsg.ShareGroupHeartbeatRequest, now time.Time) coord.Effects {
	if err := checkShareHeartbeat(req); err != nil {
		return rejectShare(to, err)
	}
	if req.MemberEpoch == epochLeave {
		return m.shareLeave(to, req, now)
	}
	b, err := m.newShareBeat(req, now)
	if err == nil {
		err = b.findOrAddMember(req)
	}
	if err != nil {
		if b != nil {
			m.dropIfUnused(b.g)
		}
		return rejectShare(to, err)
	}
	before := b.member
	b.subscribe(client, req)
	b.updateTarget()
	b.reconcile()
	resp := kmsg.NewPtrShareGroupHeartbeatResponse()
	resp.MemberID, resp.MemberEpoch = &b.member.id, b.member.epoch
	resp.HeartbeatIntervalMillis = millis(b.interval(m.cfg.Share.Times(b.g.id).HeartbeatInterval, false))
	// A member that sends an old epoch missed the response with its assignment, so send it again.
	// Kafka does not, because its own client sends a full request after an error. Other clients
	// just repeat the same request.
	if req.MemberEpoch == epochJoin || req.MemberEpoch < before.epoch || req.SubscribedTopicNames != nil || before != b.member && !before.assigned.Equal(b.member.assigned) {
		resp.Assignment = shareAssignment(b.member.assigned)
	}
	e := coord.Effects{Records: b.records, Replies: []coord.Reply{{To: to, Response: resp}}}
	b.g.extendSession(b.member.id, now.Add(m.cfg.Share.Times(b.g.id).SessionTimeout))
	e.Postcondition = b.check(req, before, resp)
	if len(b.records) > 0 {
		e.Refused = m.undo(b.g, to, rejectShare)
	}
	return m.reschedule(b.g, e, now)
}

func shareAssignment(p assign.Partitions) *kmsg.ShareGroupHeartbeatResponseAssignment {
	assignment := kmsg.NewShareGroupHeartbeatResponseAssignment()
	assignment.TopicPartitions = []kmsg.ShareGroupHeartbeatResponseAssignmentTopicPartition{}
	for _, id := range assign.Topics(p) {
		t := kmsg.NewShareGroupHeartbeatResponseAssignmentTopicPartition()
		t.TopicID, t.Partitions = id, p[id]
		assignment.TopicPartitions = append(assignment.TopicPartitions, t)
	}
	return &assignment
}

func rejectShare(to coord.Caller, err *requestError) coord.Effects {
	resp := kmsg.NewPtrShareGroupHeartbeatResponse()
	resp.ErrorCode, resp.ErrorMessage = err.code.Code, &err.text
	return coord.Effects{Prompt: []coord.Reply{{To: to, Response: resp}}}
}

func checkShareHeartbeat(req *kmsg.ShareGroupHeartbeatRequest) *requestError {
	invalid := func(text string) *requestError { return &requestError{kerr.InvalidRequest, text} }
	switch {
	case strings.TrimSpace(req.MemberID) == "":
		return invalid("MemberId can't be empty.")
	case strings.TrimSpace(req.GroupID) == "":
		return invalid("GroupId can't be empty.")
	case req.RackID != nil && strings.TrimSpace(*req.RackID) == "":
		return invalid("RackId can't be empty.")
	case req.MemberEpoch == epochJoin && len(req.SubscribedTopicNames) == 0:
		return invalid("SubscribedTopicNames must be set in first request.")
	case req.MemberEpoch < epochLeave:
		return invalid("MemberEpoch is invalid.")
	}
	return nil
}

func (m *Machine) newShareBeat(req *kmsg.ShareGroupHeartbeatRequest, now time.Time) (*shareBeat, *requestError) {
	joining := req.MemberEpoch == epochJoin
	g := m.groups[req.GroupID]
	b := &shareBeat{baseBeat: baseBeat{m: m, img: m.cfg.Image(), now: now}}
	switch {
	case g == nil && !joining:
		return nil, requestErrorf(kerr.GroupIDNotFound, "Share group %s not found.", req.GroupID)
	case g != nil && g.share != nil:
		b.s = g.share
	case g != nil:
		return nil, shareType.wrongType(req.GroupID)
	default:
		b.s = newShareGroup()
	}
	b.g = m.groupOrNew(req.GroupID)
	b.startFrom(&b.s.groupEpochs, len(b.s.members))
	b.topics.stored = b.s.topics
	return b, nil
}

func (b *shareBeat) findOrAddMember(req *kmsg.ShareGroupHeartbeatRequest) *requestError {
	joining := req.MemberEpoch == epochJoin
	switch b.member = b.s.members[req.MemberID]; {
	case b.member == nil && b.size >= b.m.cfg.Share.SizeMax:
		return shareType.full(b.m.cfg.Share.SizeMax)
	case b.member == nil && !joining:
		return unknownMember(req.MemberID, b.g.id)
	case b.member == nil:
		b.member = newShareMember(req.MemberID)
		b.size++
	case !joining:
		return shareType.checkEpoch(b.member.base(), req.MemberEpoch, func() bool { return true }) // it owns nothing
	}
	return nil
}

// subscribe applies the member's metadata from the request. It bumps the group epoch if the
// subscription or the subscribed topics have changed.
func (b *shareBeat) subscribe(client Client, req *kmsg.ShareGroupHeartbeatRequest) {
	next := *b.member
	next.updateBase(client, req.RackID, -1)
	if req.SubscribedTopicNames != nil {
		next.topics = sortedTopics(req.SubscribedTopicNames)
	}
	before, changed := b.member, !slices.Equal(next.topics, b.member.topics)
	_, exists := b.s.members[next.id]
	if !exists || changed || !next.sameBase(before.base()) {
		b.topics.replace(before.topics, next.topics)
		b.member = &next
		b.write(next.record(b.g.id))
	}
	hash := b.s.hash
	var topics []assign.Topic
	if b.topics.keysChanged() || b.m.changes.affects(b.s.seen, b.s.topics) {
		topics = existingTopics(b.img, b.topics.keys())
		hash = hashTopics(topics)
	}
	b.s.seen = b.m.changes.version
	if changed || hash != b.s.hash {
		b.epoch++
		b.write(shareGroupRecord(b.g.id, b.epoch, hash))
		b.reportEpoch(next.id, exists, changed)
	}
	if len(topics) > 0 {
		b.markInitialized(topics)
	}
}

// markInitialized records that the group uses all partitions of topics from now on.
func (b *shareBeat) markInitialized(topics []assign.Topic) {
	initialized, added := maps.Clone(b.s.initialized), false
	for _, topic := range topics {
		known := initialized[topic.ID]
		for p := len(known.partitions); p < topic.Partitions; p++ {
			known.partitions, added = append(slices.Clip(known.partitions), int32(p)), true
		}
		known.name = b.img.TopicByID(topic.ID).Name
		initialized[topic.ID] = known
	}
	if added {
		b.write(initializedRecord(b.g.id, initialized))
	}
}

// updateTarget computes a new target assignment if the current one is older than the group epoch,
// at most once per assignment interval.
func (b *shareBeat) updateTarget() {
	b.target = b.s.target[b.member.id]
	if b.epoch <= b.assignmentEpoch || b.tooSoon(b.m.cfg.Share.Times(b.g.id).AssignmentInterval) {
		return
	}
	all := maps.Clone(b.s.members)
	all[b.member.id] = b.member
	ordered, ids := sortedMembers(all), newTopicIDCache(b.img, nil)
	members := make([]assign.Member, len(ordered))
	for i, m := range ordered {
		members[i] = assign.Member{ID: m.id, Topics: ids.lookup(m.topics, ""), Owned: b.s.target[m.id]}
	}
	for i, target := range assign.Simple(members, existingTopics(b.img, b.topics.keys())) {
		if before, had := b.s.target[ordered[i].id]; !had || !before.Equal(target) {
			b.write(shareType.targetRecord(b.g.id, ordered[i].id, target))
		}
		if ordered[i].id == b.member.id {
			b.target = target
		}
	}
	b.finishTarget(shareType)
}

// reconcile gives the member its target assignment.
func (b *shareBeat) reconcile() {
	if b.member.epoch == b.assignmentEpoch {
		return
	}
	next := *b.member
	next.previous, next.epoch, next.assigned = b.member.epoch, b.assignmentEpoch, b.target
	if next.assigned == nil {
		next.assigned = assign.Partitions{}
	}
	b.member = &next
	b.write(next.currentAssignmentRecord(b.g.id))
}

func (m *Machine) shareLeave(to coord.Caller, req *kmsg.ShareGroupHeartbeatRequest, now time.Time) coord.Effects {
	g, err := m.findGroup(shareType, req.GroupID)
	if err != nil {
		return rejectShare(to, err)
	}
	resp := kmsg.NewPtrShareGroupHeartbeatResponse()
	resp.MemberID, resp.MemberEpoch = &req.MemberID, req.MemberEpoch
	return m.leaveHeartbeatGroup(to, g, req.MemberID, resp, rejectShare, now)
}

// shareEpochWithout returns the record that bumps the group epoch when members leave.
func (m *Machine) shareEpochWithout(g *group, leaving []string) coord.Record {
	s := g.share
	topics, hash := pendingCounts{stored: s.topics}, s.hash
	for _, id := range leaving {
		topics.replace(s.members[id].topics, nil)
	}
	if topics.keysChanged() || m.changes.affects(s.seen, s.topics) {
		hash = hashTopics(existingTopics(m.cfg.Image(), topics.keys()))
	}
	return shareGroupRecord(g.id, s.epoch+1, hash)
}

// DescribeShare handles ShareGroupDescribe for one group. The response is a
// kmsg.ShareGroupDescribeResponseGroup.
func (m *Machine) DescribeShare(to coord.Caller, id string) coord.Effects {
	resp := kmsg.NewShareGroupDescribeResponseGroup()
	resp.GroupID = id
	g, err := m.findGroup(shareType, id)
	if err != nil {
		resp.ErrorCode, resp.ErrorMessage = err.code.Code, &err.text
		return coord.Effects{Replies: []coord.Reply{{To: to, Response: resp}}}
	}
	s := g.share
	resp.GroupState, resp.GroupEpoch, resp.AssignmentEpoch, resp.Assignor = string(s.state()), s.epoch, s.assignmentEpoch, AssignorSimple
	for _, each := range sortedMembers(s.members) {
		one := kmsg.NewShareGroupDescribeResponseGroupMember()
		one.MemberID, one.RackID, one.MemberEpoch = each.id, each.rack, each.epoch
		one.ClientID, one.ClientHost, one.SubscribedTopicNames = each.client.ID, each.client.Host, each.topics
		for _, part := range describedAssignment(m.cfg.Image(), each.assigned).TopicPartitions {
			t := kmsg.NewShareGroupDescribeResponseGroupMemberAssignmentTopicPartition()
			t.TopicID, t.Topic, t.Partitions = part.TopicID, part.Topic, part.Partitions
			one.Assignment.TopicPartitions = append(one.Assignment.TopicPartitions, t)
		}
		resp.Members = append(resp.Members, one)
	}
	return coord.Effects{Replies: []coord.Reply{{To: to, Response: resp}}}
}

// IsShare reports whether a share group with this ID exists.
func (m *Machine) IsShare(id string) bool { return m.shareOf(id) != nil }

// ShareTopics is the response to ShareState. It lists a group's share-partitions by topic.
type ShareTopics struct {
	// Err is nil on success.
	Err     *kerr.Error
	Message string
	Missing bool // no group of any type has this ID
	Empty   bool // the group has no members
	Topics  map[metadata.UUID]ShareTopic
}

// ShareTopic is a topic of a share group.
type ShareTopic struct {
	Name       string
	Partitions []int32
}

// ShareState returns the share-partitions of a group for which the share coordinator may have
// state. The response is a ShareTopics.
func (m *Machine) ShareState(to coord.Caller, id string) coord.Effects {
	response := ShareTopics{Topics: map[metadata.UUID]ShareTopic{}}
	if g, err := m.findGroup(shareType, id); err != nil {
		response.Err, response.Message, response.Missing = err.code, err.text, m.groups[id] == nil
	} else {
		response.Empty = g.empty()
		for topic, initialized := range g.share.initialized {
			response.Topics[topic] = ShareTopic{initialized.name, initialized.partitions}
		}
	}
	return coord.Effects{Replies: []coord.Reply{{To: to, Response: response}}}
}

// ForgetShareTopics records that the share coordinator has deleted a group's state for topics. The
// response is a ShareTopics.
func (m *Machine) ForgetShareTopics(to coord.Caller, id string, topics []metadata.UUID) coord.Effects {
	e := coord.Effects{Replies: []coord.Reply{{To: to, Response: ShareTopics{}}}}
	if s := m.shareOf(id); s != nil {
		initialized := maps.Clone(s.initialized)
		for _, topic := range topics {
			delete(initialized, topic)
		}
		s.seen = 0
		e.Records = []coord.Record{initializedRecord(id, initialized)}
	}
	return e
}

// BeginShareTopic adds a topic to the initialized topics of an empty share group, before the share
// coordinator stores state for it. It creates the group if necessary. The response is a
// ShareTopics.
func (m *Machine) BeginShareTopic(to coord.Caller, id string, topic metadata.UUID) coord.Effects {
	response := ShareTopics{}
	g, known := m.groups[id], m.cfg.Image().TopicByID(topic)
	b := &shareBeat{baseBeat: baseBeat{m: m, g: g, img: m.cfg.Image()}, s: m.shareOf(id)}
	switch {
	case g == nil:
		b.g, b.s = newGroup(id), newShareGroup()
		// The empty assignment gets timestamp 0, so that the first member does not have to wait for
		// the assignment interval.
		b.records = []coord.Record{shareGroupRecord(id, b.s.epoch, b.s.hash), shareType.targetEpochRecord(id, b.s.epoch, 0)}
	case b.s == nil:
		response.Err = kerr.GroupIDNotFound
	case len(b.s.members) > 0:
		response.Err = kerr.NonEmptyGroup
	}
	if known == nil {
		response.Err = kerr.UnknownTopicOrPartition
	}
	e := coord.Effects{Replies: []coord.Reply{{To: to, Response: response}}}
	if response.Err == nil {
		b.markInitialized([]assign.Topic{{ID: topic, Partitions: len(known.Partitions)}})
		e.Records = b.records
	}
	return e
}
