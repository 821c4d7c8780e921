package group

import (
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/pattern"
	"odradek/broker/coord"
	"odradek/broker/group/assign"
)

// consumerHeartbeat handles ConsumerGroupHeartbeat, with which a member joins, reports its
// subscription and owned partitions, receives its assignment, or leaves. The response is a
// *kmsg.ConsumerGroupHeartbeatResponse.
//
// A heartbeat has three steps, each of which may write records:
//
//  1. Update the member's subscription, which may bump the group epoch.
//  2. Compute the target assignment of all members, if it is older than the group epoch.
//  3. Move this member towards its target (consumerMember.reconcile).
func (m *Machine) consumerHeartbeat(to coord.Caller, client Client, authorized func(topic string) bool, scanned map[string]scanResult, req *kmsg.ConsumerGroupHeartbeatRequest, now time.Time) coord.Effects {
	if err := m.checkConsumerHeartbeat(req); err != nil {
		return rejectConsumer(to, err)
	}
	if req.MemberEpoch == epochLeave || req.MemberEpoch == epochLeaveStatic {
		return m.consumerLeave(to, req, now)
	}
	b, err := m.newBeat(client, req, now)
	if err != nil {
		return rejectConsumer(to, err)
	}
	if err = b.findOrAddMember(); err == nil {
		err = checkExpression(req)
	}
	if err != nil {
		m.dropIfUnused(b.g)
		return rejectConsumer(to, err)
	}
	before := b.member
	b.authorized, b.scanned = authorized, scanned
	b.subscribe()
	b.updateTarget()
	b.reconcile()
	resp := b.response(before)
	e := coord.Effects{Records: b.records, Replies: []coord.Reply{{To: to, Response: resp}}}
	if b.upgrades {
		e.Prompt = m.interrupt(b.g, now)
		if b.replaced != nil {
			b.g.dropSession(b.replaced.id)
		}
	}
	b.schedule()
	e.Postcondition = b.check()
	b.checkResponse(before, resp)
	if len(b.records) > 0 {
		prompt := e.Prompt
		e.Refused = func(err *kerr.Error, now time.Time) coord.Effects {
			undone := m.undo(b.g, to, rejectConsumer)(err, now)
			undone.Prompt = append(undone.Prompt, prompt...)
			return undone
		}
	}
	return m.reschedule(b.g, e, now)
}

func rejectConsumer(to coord.Caller, err *requestError) coord.Effects {
	resp := kmsg.NewPtrConsumerGroupHeartbeatResponse()
	resp.ErrorCode, resp.ErrorMessage = err.code.Code, &err.text
	return coord.Effects{Prompt: []coord.Reply{{To: to, Response: resp}}}
}

// versionMemberID is the first heartbeat version in which members generate their own IDs.
const versionMemberID = 1

func (m *Machine) checkConsumerHeartbeat(req *kmsg.ConsumerGroupHeartbeatRequest) *requestError {
	invalid := func(text string) *requestError { return &requestError{kerr.InvalidRequest, text} }
	blank := func(s *string) bool { return s != nil && strings.TrimSpace(*s) == "" }
	switch {
	case (req.Version >= versionMemberID || req.MemberEpoch != epochJoin) && strings.TrimSpace(req.MemberID) == "":
		return invalid("MemberId can't be empty.")
	case strings.TrimSpace(req.Group) == "":
		return invalid("GroupId can't be empty.")
	case blank(req.InstanceID):
		return invalid("InstanceId can't be empty.")
	case blank(req.RackID):
		return invalid("RackId can't be empty.")
	case req.MemberEpoch == epochLeaveStatic && req.InstanceID == nil:
		return invalid("InstanceId can't be null.")
	case req.MemberEpoch < epochLeaveStatic:
		return invalid("MemberEpoch is invalid.")
	}
	if req.MemberEpoch == epochJoin {
		switch {
		case req.RebalanceTimeoutMillis == -1:
			return invalid("RebalanceTimeoutMs must be provided in first request.")
		case req.Topics == nil || len(req.Topics) > 0:
			return invalid("TopicPartitions must be empty when (re-)joining.")
		case req.Version < 1 && req.SubscribedTopicNames == nil:
			return invalid("SubscribedTopicNames must be set in first request.")
		case req.SubscribedTopicNames == nil && req.SubscribedTopicRegex == nil:
			return invalid("Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.")
		}
	}
	if a := req.ServerAssignor; a != nil && m.assignor(*a) == nil {
		return requestErrorf(kerr.UnsupportedAssignor, "ServerAssignor %s is not supported. Supported assignors: %s.", *a, strings.Join(m.cfg.Consumer.Assignors, ", "))
	}
	return nil
}

// checkExpression validates the subscription's regular expression. As in Kafka, it runs after the
// member has been validated, so member errors take precedence.
func checkExpression(req *kmsg.ConsumerGroupHeartbeatRequest) *requestError {
	if r := req.SubscribedTopicRegex; r != nil && *r != "" {
		if _, err := pattern.Check(*r); err != nil {
			return requestErrorf(kerr.InvalidRegularExpression, "SubscribedTopicRegex `%s` is not a valid regular expression: %s.", *r, regexErrorText(err))
		}
	}
	return nil
}

// beat is the state of one consumer heartbeat while it is processed. It describes the group as it
// will be once the heartbeat's records are applied.
type beat struct {
	baseBeat
	c          *consumerGroup
	req        *kmsg.ConsumerGroupHeartbeatRequest
	client     Client
	authorized func(topic string) bool // nil allows all topics
	scanned    map[string]scanResult   // see RegexScan
	// classic is the member's classic protocol metadata, or nil if it uses the consumer protocol.
	classic *classicMetadata
	// upgrades is set if this heartbeat converts a non-empty classic group.
	upgrades bool

	id string
	// member is the sender's state, including the changes in b.records.
	member *consumerMember
	// target is the member's target assignment. replaced is the previous incarnation of a static
	// member that rejoins with this heartbeat, or nil.
	target   assign.Partitions
	replaced *consumerMember
	// topics and regexUsers are the group's subscription counts, including the changes in
	// b.records. regexChanges holds the regular expressions that b.records changes; a nil value
	// marks a deletion.
	topics, regexUsers pendingCounts
	regexChanges       map[string]*regularExpression
	// changed is set if the member's subscription has changed.
	changed bool
	hash    int64
}

// newBeat starts processing a heartbeat, and looks up or creates its group. An empty classic group
// with the same ID is replaced, and a non-empty one is upgraded.
func (m *Machine) newBeat(client Client, req *kmsg.ConsumerGroupHeartbeatRequest, now time.Time) (*beat, *requestError) {
	joining := req.MemberEpoch == epochJoin
	g := m.groups[req.Group]
	b := &beat{baseBeat: baseBeat{m: m, now: now, img: m.cfg.Image()}, req: req, client: client, id: req.MemberID}
	switch {
	case g == nil && !joining:
		return nil, requestErrorf(kerr.GroupIDNotFound, "Consumer group %s not found.", req.Group)
	case g != nil && g.consumer != nil:
		b.c = g.consumer
	case g != nil && (!joining || g.isHeartbeatGroup()):
		return nil, consumerType.wrongType(req.Group)
	case g != nil && !g.empty():
		upgraded, err := m.upgraded(g)
		if err != nil {
			return nil, err
		}
		b.c, b.upgrades = upgraded, true
		// The tombstone also removes the classic group from memory, so it is needed even if the
		// group was never persisted.
		b.records = append(append(b.records, groupTombstone(req.Group)), upgraded.records(req.Group)...)
	default:
		if g != nil {
			clear(g.pendingIDs) // clients with a pending member ID may join the new group
		}
		if g != nil && g.persisted {
			b.records = append(b.records, groupTombstone(req.Group))
		}
		b.c = newConsumerGroup()
	}
	b.g = m.groupOrNew(req.Group)
	if b.id == "" {
		b.id = m.cfg.NewID()
	}
	b.start()
	return b, nil
}

// start initializes the beat's view of the group.
func (b *beat) start() {
	b.startFrom(&b.c.groupEpochs, len(b.c.members))
	b.hash, b.target, b.topics.stored, b.regexUsers.stored = b.c.hash, b.c.target[b.id], b.c.topics, b.c.regexUsers
}

// replaceMember updates the beat's member count and subscription counts when the member before is
// replaced by after. before is nil for a new member, and after is nil for a removed one.
func (b *beat) replaceMember(before, after *consumerMember) {
	if before != nil {
		b.size--
	}
	if after != nil {
		b.size++
	}
	b.topics.replace(before.names(), after.names())
	b.regexUsers.replace(before.expressions(), after.expressions())
}

// findOrAddMember looks up and validates the member, or creates it.
func (b *beat) findOrAddMember() *requestError {
	joining := b.req.MemberEpoch == epochJoin
	known := b.c.members[b.id]
	if known == nil && len(b.c.members) >= b.m.cfg.Consumer.SizeMax {
		return consumerType.full(b.m.cfg.Consumer.SizeMax)
	}
	if b.req.InstanceID != nil {
		return b.findOrAddStaticMember(joining)
	}
	switch {
	case known == nil && !joining:
		return unknownMember(b.id, b.g.id)
	case known == nil:
		b.member = newConsumerMember(b.id)
		return nil
	}
	b.member = known
	if joining {
		// A known member rejoins if it lost a response or its state, or if it uses the classic
		// protocol.
		return nil
	}
	return b.checkEpoch()
}

func (b *beat) findOrAddStaticMember(joining bool) *requestError {
	instance := *b.req.InstanceID
	existing := b.c.members[b.c.static[instance]]
	if b.classic != nil {
		joining = b.req.MemberID == ""
	}
	switch {
	case existing == nil && joining && b.c.members[b.id] != nil:
		// An existing dynamic member becomes static, and keeps its assignment.
		b.member = b.c.members[b.id]
		return nil
	case existing == nil && joining:
		b.member = newConsumerMember(b.id)
		return nil
	case joining && existing.epoch != epochLeaveStatic && existing.classic == nil && b.classic == nil:
		return unreleasedInstance(b.id, instance, existing.id)
	case joining:
		if err := checkExpression(b.req); err != nil {
			return err // fail before changing any state
		}
		b.replaceStatic(existing)
		return nil
	}
	if err := checkInstance(b.c.member(b.c.static[instance]), b.id, instance); err != nil {
		return err
	}
	b.member = existing
	if b.classic != nil {
		return nil
	}
	return b.checkEpoch()
}

// replaceStatic transfers the assignment of a static member that has left to its new incarnation.
func (b *beat) replaceStatic(old *consumerMember) {
	next := *old
	next.id, next.epoch, next.previous = b.id, epochJoin, epochJoin
	next.client = b.client
	if overwritten := b.c.members[b.id]; overwritten != nil && overwritten != old {
		b.replaceMember(overwritten, nil)
		b.dropUnusedRegexes(overwritten.expressions())
	}
	b.replaced, b.target = old, b.c.target[old.id]
	b.records = consumerType.appendMemberTombstones(b.records, b.g.id, old.id)
	b.write(next.record(b.g.id), consumerType.targetRecord(b.g.id, b.id, b.target), next.currentAssignmentRecord(b.g.id))
	b.member = &next
	b.g.dropSession(old.id)
}

func (b *beat) checkEpoch() *requestError {
	return consumerType.checkEpoch(b.member.base(), b.req.MemberEpoch, func() bool { return b.req.Topics != nil && b.member.assignedAll(b.req.Topics) })
}

func (m *consumerMember) assignedAll(owned []kmsg.ConsumerGroupHeartbeatRequestTopic) bool {
	return !slices.ContainsFunc(owned, func(t kmsg.ConsumerGroupHeartbeatRequestTopic) bool {
		return slices.ContainsFunc(t.Partitions, func(index int32) bool { return !m.assigned.Has(t.TopicID, index) })
	})
}

// reconcile moves the member one step towards its target assignment.
func (b *beat) reconcile() {
	if b.member.state == memberStable && b.member.epoch == b.assignmentEpoch && !b.changed {
		return
	}
	regex, _ := b.resolved(b.member.regex)
	to := goal{epoch: b.assignmentEpoch, target: b.target, changed: b.changed, subscribed: b.member.subscribedTo(b.img, regex), hasOwner: b.hasOwner}
	if b.req.Topics != nil {
		owned := assign.Partitions{}
		for _, t := range b.req.Topics {
			owned[t.TopicID] = append(owned[t.TopicID], t.Partitions...)
		}
		to.owned = new(assign.SetOf(owned))
	}
	next := b.member.reconcile(to)
	if !next.sameAssignment(b.member) {
		b.write(next.currentAssignmentRecord(b.g.id))
	}
	b.member = next
}

// hasOwner reports whether a partition has an owner, ignoring the changes of this heartbeat.
func (b *beat) hasOwner(p partition) bool {
	_, taken := b.c.owners[p]
	return taken
}

// schedule extends the member's session, and starts or cancels its revocation deadline.
func (b *beat) schedule() {
	b.g.extendSession(b.id, b.now.Add(b.m.consumerSessionTimeout(b.g, b.member)))
	if b.classic != nil { // a classic member must still send SyncGroup
		b.g.startRevocation(b.member.base(), b.now)
	} else {
		b.g.updateRevocation(b.member.base(), b.now)
	}
}

// consumerSessionTimeout returns a member's session timeout. Classic members choose their own.
func (m *Machine) consumerSessionTimeout(g *group, each *consumerMember) time.Duration {
	if each.classic != nil {
		return each.classic.sessionTimeout
	}
	return m.cfg.Consumer.Times(g.id).SessionTimeout
}

func (b *beat) response(before *consumerMember) *kmsg.ConsumerGroupHeartbeatResponse {
	resp := kmsg.NewPtrConsumerGroupHeartbeatResponse()
	resp.MemberID, resp.MemberEpoch = &b.member.id, b.member.epoch
	resp.HeartbeatIntervalMillis = millis(b.interval(b.m.cfg.Consumer.Times(b.g.id).HeartbeatInterval, b.member.state == memberUnreleased))
	fullRequest := b.req.RebalanceTimeoutMillis != -1 && (b.req.SubscribedTopicNames != nil || b.req.SubscribedTopicRegex != nil) && b.req.Topics != nil
	if b.req.MemberEpoch == epochJoin || fullRequest || before != b.member && !before.assigned.Equal(b.member.assigned) {
		assignment := kmsg.NewConsumerGroupHeartbeatResponseAssignment()
		assignment.Topics = []kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic{}
		for _, id := range assign.Topics(b.member.assigned) {
			t := kmsg.NewConsumerGroupHeartbeatResponseAssignmentTopic()
			t.TopicID, t.Partitions = id, b.member.assigned[id]
			assignment.Topics = append(assignment.Topics, t)
		}
		resp.Assignment = &assignment
	}
	return resp
}
