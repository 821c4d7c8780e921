package group

import (
	"bytes"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
)

// checkTransition checks a state transition of a classic group. It stores an illegal one in
// g.illegalTransition, for checkChange to report. Each join phase must increment the generation.
func (g *group) checkTransition(to State) {
	var legal bool
	switch to {
	case PreparingRebalance:
		legal, g.joinGeneration = g.state != PreparingRebalance, g.generation
	case CompletingRebalance, Empty:
		legal = g.state == PreparingRebalance && g.generation == g.joinGeneration+1
	case Stable: // a downgraded group starts out Empty
		legal = g.state == CompletingRebalance || g.state == Empty
	}
	if !legal {
		g.illegalTransition = fmt.Errorf("from %s to %s in generation %d, after a join phase in %d", g.state, to, g.generation, g.joinGeneration)
	}
}

// checkClassicState checks that a classic group's members and deadlines are consistent with its
// state. It takes constant time.
func (g *group) checkClassicState() error {
	valid := (g.state == PreparingRebalance) == !g.joinDeadline.IsZero() && (!g.initial || g.state == PreparingRebalance)
	switch g.state {
	case Empty:
		valid = valid && len(g.members) == 0 && g.syncDeadline.IsZero()
	case PreparingRebalance:
		valid = valid && g.syncDeadline.IsZero()
	case CompletingRebalance:
		valid = valid && len(g.members) > 0 && !g.syncDeadline.IsZero() && g.unsynced[g.leader]
	default:
		valid = valid && len(g.members) > 0 && g.syncDeadline.IsZero() == (len(g.unsynced) == 0)
	}
	if !valid || len(g.members) > 0 && g.byID[g.leader] == nil {
		return fmt.Errorf("%s with %d members (%d unsynced), leader %q, join deadline %v and sync deadline %v",
			g.state, len(g.members), len(g.unsynced), g.leader, g.joinDeadline, g.syncDeadline)
	}
	return nil
}

func (g *group) checkClassicMembers() error {
	if err := g.checkClassicState(); err != nil {
		return err
	}
	static := map[string]string{}
	for _, each := range g.members {
		_, pending := g.pendingIDs[each.id]
		switch {
		case g.byID[each.id] != each || pending:
			return fmt.Errorf("the ID of member %s is not unique or not indexed", each.id)
		case each.joining != nil && g.state != PreparingRebalance, each.syncing != nil && g.state != CompletingRebalance, each.isNew && each.joining == nil:
			return fmt.Errorf("member %s is joining (%t), syncing (%t) or new (%t) in state %s", each.id, each.joining != nil, each.syncing != nil, each.isNew, g.state)
		case g.state != PreparingRebalance && !slices.ContainsFunc(each.protocols, func(p protocol) bool { return g.protocol != nil && p.name == *g.protocol }):
			return fmt.Errorf("member %s does not support the group's protocol", each.id)
		case each.instance != nil && static[*each.instance] != "":
			return fmt.Errorf("members %s and %s have the same instance ID", each.id, static[*each.instance])
		case each.instance != nil:
			static[*each.instance] = each.id
		}
	}
	if !maps.Equal(static, g.static) {
		return fmt.Errorf("the static members are %v, but are indexed as %v", static, g.static)
	}
	return nil
}

func (g *group) checkClassicIndexes() error {
	supporters, unsynced := counts[string]{}, 0
	for _, each := range g.members {
		for i, p := range each.protocols {
			if !slices.ContainsFunc(each.protocols[:i], func(q protocol) bool { return q.name == p.name }) {
				supporters[p.name]++
			}
		}
		if g.unsynced[each.id] {
			unsynced++
		}
	}
	if len(g.byID) != len(g.members) || unsynced != len(g.unsynced) || !maps.Equal(supporters, g.supporters) {
		return fmt.Errorf("%d members with protocols %v, but IDs %v, unsynced %v and protocols %v", len(g.members), supporters, sortedKeys(g.byID), g.unsynced, g.supporters)
	}
	if g.unrecorded > len(g.departed) {
		return fmt.Errorf("%d of %d departures are unrecorded", g.unrecorded, len(g.departed))
	}
	if g.state == CompletingRebalance {
		return g.checkGeneration()
	}
	return nil
}

// checkGeneration recomputes what the join phase has derived from the members: the protocol must
// have the most votes, and the subscribed topics must be theirs.
func (g *group) checkGeneration() error {
	votes, topics := map[string]int{}, map[string]bool{}
	known := g.protocolType == consumerProtocol
	for _, each := range g.members {
		if i := slices.IndexFunc(each.protocols, func(p protocol) bool { return g.supporters[p.name] == len(g.members) }); i >= 0 {
			votes[each.protocols[i].name]++
		}
		names, ok := subscribedTopics(each.subscription(g.protocol))
		known = known && ok
		for _, topic := range names {
			topics[topic] = true
		}
	}
	if g.protocol == nil || slices.ContainsFunc(sortedKeys(votes), func(name string) bool { return votes[name] > votes[*g.protocol] }) {
		return fmt.Errorf("its protocol does not have the most of the votes %v", votes)
	}
	if known != (g.subscribed != nil) || known && !maps.Equal(topics, g.subscribed) {
		return fmt.Errorf("members of type %q subscribe to %v, but the group has %v", g.protocolType, topics, g.subscribed)
	}
	return nil
}

// checkParked checks that each request that was parked before an operation is still parked, or has
// a response in e.
func (g *group) checkParked(e coord.Effects) error {
	before := g.parked
	g.parked = nil
	for _, each := range g.members {
		for _, to := range []coord.Caller{each.joining, each.syncing} {
			if to != nil && reflect.ValueOf(to).Comparable() {
				g.parked = append(g.parked, to)
			}
		}
	}
	for _, to := range before {
		isReply := func(r coord.Reply) bool { return r.To == to }
		if !slices.Contains(g.parked, to) && !slices.ContainsFunc(e.Prompt, isReply) && !slices.ContainsFunc(e.Replies, isReply) {
			return fmt.Errorf("a parked request was dropped in state %s", g.state)
		}
	}
	return nil
}

// checkResponses compares the successful JoinGroup and SyncGroup responses in e with the group.
func (g *group) checkResponses(e coord.Effects) error {
	for i, reply := range slices.Concat(e.Prompt, e.Replies) {
		switch r := reply.Response.(type) {
		case *kmsg.JoinGroupResponse:
			if r.ErrorCode != 0 {
				continue
			}
			// The member that causes a downgrade learns of the rebalance from its SyncGroup request.
			downgrades := r.LeaderID == "" && slices.ContainsFunc(e.Records, func(r coord.Record) bool { return recordType(r) == keyConsumerGroup })
			assigns := g.state == CompletingRebalance && r.MemberID == g.leader
			if g.byID[r.MemberID] == nil || r.Generation != g.generation || (g.state == PreparingRebalance) != downgrades || !equivalent(r.Protocol, g.protocol) ||
				assigns && (len(r.Members) != len(g.members) || r.LeaderID != g.leader) || r.MemberID != g.leader && len(r.Members) > 0 {
				return fmt.Errorf("%s in generation %d with leader %s and %d members, but responded %+v", g.state, g.generation, g.leader, len(g.members), r)
			}
			for _, listed := range r.Members {
				each := g.byID[listed.MemberID]
				if each == nil || !equivalent(listed.InstanceID, each.instance) || !bytes.Equal(listed.ProtocolMetadata, each.subscription(g.protocol)) {
					return fmt.Errorf("the leader was sent %+v for the member %+v", listed, each)
				}
			}
		case *kmsg.SyncGroupResponse:
			if r.ErrorCode == 0 && (g.state != Stable || i < len(e.Prompt)) {
				return fmt.Errorf("an assignment was sent in state %s, or without waiting for its record", g.state)
			}
		}
	}
	return nil
}

// isCurrent reports whether a request comes from a member of the current generation.
func (g *group) isCurrent(id string, instance *string, generation int32) bool {
	each := g.byID[id]
	return each != nil && generation == g.generation && (instance == nil || equivalent(instance, each.instance))
}

// checkSyncAccepted checks that an accepted SyncGroup request came from a member of the current
// generation.
func (m *Machine) checkSyncAccepted(g *group, req *kmsg.SyncGroupRequest) {
	if m.audits(g.id) && !g.isCurrent(req.MemberID, req.InstanceID, req.Generation) {
		m.violate("group/member-current", "group %q in generation %d accepted SyncGroup of %s in generation %d", g.id, g.generation, req.MemberID, req.Generation)
	}
}

// checkAssigned checks that each member has the assignment that the leader sent for it.
func (m *Machine) checkAssigned(g *group, assignments []kmsg.SyncGroupRequestGroupAssignment) {
	if !m.audits(g.id) {
		return
	}
	want := map[string][]byte{}
	for _, a := range assignments {
		want[a.MemberID] = a.MemberAssignment
	}
	for _, each := range g.members {
		if !bytes.Equal(each.assignment, want[each.id]) {
			m.violate("group/classic-assignment", "member %s of group %q has assignment %x, but the leader sent %x", each.id, g.id, each.assignment, want[each.id])
		}
	}
}

// checkHeartbeatResult checks that a classic heartbeat got the right error code, and that a valid
// one extended the member's session.
func (m *Machine) checkHeartbeatResult(req *kmsg.HeartbeatRequest, code int16, now time.Time) {
	if !m.audits(req.Group) {
		return
	}
	g := m.groups[req.Group]
	if g == nil || g.isHeartbeatGroup() || req.Group == "" {
		return
	}
	valid := code != 0 && code != kerr.RebalanceInProgress.Code
	if g.isCurrent(req.MemberID, req.InstanceID, req.Generation) {
		each := g.byID[req.MemberID]
		extended := each.joining != nil || each.syncing != nil || each.expires.Equal(now.Add(each.sessionTimeout))
		valid = extended && (g.state == PreparingRebalance && code == kerr.RebalanceInProgress.Code || g.state != PreparingRebalance && code == 0)
	}
	if !valid {
		m.violate("group/member-current", "group %q is %s in generation %d; the heartbeat of %s in generation %d got error code %d or did not extend its session",
			g.id, g.state, g.generation, req.MemberID, req.Generation, code)
	}
}

// compareClassic compares a classic group with stored, the same group as replayed from the log.
// During a rebalance, the in-memory group is newer than its record, so only bounds are checked.
func (g *group) compareClassic(stored *group) error {
	if g.persisted != stored.persisted {
		return fmt.Errorf("persisted is %t, but %t according to the log", g.persisted, stored.persisted)
	}
	if g.persisted && (g.state == Stable || g.state == Empty) {
		if got, want := g.classicRecordFields(), stored.classicRecordFields(); !equivalent(got, want) {
			return fmt.Errorf("it is %+v, but the log has %+v", got, want)
		}
		return nil
	}
	departed := 0
	for _, each := range stored.members {
		if each.sessionTimeout > 0 && each.instance == nil && g.byID[each.id] == nil {
			departed++
		}
	}
	// The stored generation may be one ahead, because a downgrade stores the next generation.
	if departed > g.unrecorded || stored.generation > g.generation+1 {
		return fmt.Errorf("generation %d with %d unrecorded departures, but the log has generation %d with %d", g.generation, g.unrecorded, stored.generation, departed)
	}
	return nil
}

// classicRecordFields returns the fields of a classic group that survive a failover.
func (g *group) classicRecordFields() []any {
	fields := []any{g.state, g.stateSinceMs, g.generation, g.protocolType, g.protocol, g.leader}
	for _, each := range g.members {
		rebalanceTimeout := each.rebalanceTimeout
		if rebalanceTimeout <= 0 {
			rebalanceTimeout = each.sessionTimeout
		}
		fields = append(fields, each.id, each.instance, each.client, each.sessionTimeout, rebalanceTimeout, each.subscription(g.protocol), each.assignment)
	}
	return fields
}
