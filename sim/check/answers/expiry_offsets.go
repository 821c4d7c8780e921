package answers

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/chaos"
	"odradek/sim/requests"
)

// groupUse is what is known about the members of an idler's group.
type groupUse struct {
	// protected lists, by their start, the periods in which the offsets of the subscribed topic can't
	// expire. current holds each member's latest one.
	protected []*period
	current   map[string]*period
	// active is the time of the last response to a member, and rebalanced that of the last one that
	// may have started a rebalance of a classic group, during which no offset expires.
	active, rebalanced int64
}

type period struct{ from, to int64 }

// vanishedOffset is an offset that has expired. It may have done so only during a period.
type vanishedOffset struct {
	position
	period
	node string
}

func (x *expiry) onGroupResponse(e *requests.Exchange, resp kmsg.Response) {
	switch resp := resp.(type) {
	case *kmsg.JoinGroupResponse:
		use := entry(x.groups, e.Kept.(*kmsg.JoinGroupRequest).Group)
		use.active, use.rebalanced = e.Answered, e.Answered
	case *kmsg.HeartbeatResponse:
		// The retention of a classic group's offsets starts when the group becomes empty (KIP-211).
		req, isMember := e.Kept.(*kmsg.HeartbeatRequest), resp.ErrorCode == 0 || resp.ErrorCode == kerr.RebalanceInProgress.Code
		x.heartbeat(e, req.Group, req.MemberID, isMember, int64(x.Plan.Cluster.OffsetsRetention())-expiryEarlyMax)
	case *kmsg.ConsumerGroupHeartbeatResponse:
		req := e.Kept.(*kmsg.ConsumerGroupHeartbeatRequest)
		if req.MemberEpoch <= 0 {
			delete(entry(x.groups, req.Group).current, req.MemberID)
		}
		x.heartbeat(e, req.Group, req.MemberID, resp.ErrorCode == 0 && req.MemberEpoch > 0, 0)
	}
}

// heartbeat records a response to a member. One that is in the group at two heartbeats has protected
// the offsets in between, and does so for a further time.
func (x *expiry) heartbeat(e *requests.Exchange, group, member string, isMember bool, further int64) {
	use := entry(x.groups, group)
	use.active = e.Answered
	if !isMember || !x.coordinates(e.Server.Host, offsetsTopic, group, e.Sent) {
		return
	}
	if use.current == nil {
		use.current = map[string]*period{}
	}
	if use.current[member] == nil {
		use.current[member] = &period{from: e.Answered}
		use.protected = append(use.protected, use.current[member])
	}
	use.current[member].to = e.Sent + further
}

func (x *expiry) isSubscribed(at position) bool {
	return x.names[at.topic] == x.Plan.Side.Idlers[0].Topics[0]
}

// offsetVanished records that a request found no offset after the given commit. Whether a member
// protected it is known only after that member's next heartbeat.
func (x *expiry) offsetVanished(e *requests.Exchange, at position, last *commit) {
	earliest := max(last.sent+int64(x.Plan.Cluster.OffsetsRetention())-expiryEarlyMax, x.offsetSeen[at])
	x.vanished = append(x.vanished, vanishedOffset{at, period{earliest, e.Answered}, e.Server.Host})
}

func (x *expiry) ended() {
	if !x.applies() {
		return
	}
	for _, v := range x.vanished {
		for _, p := range entry(x.groups, v.group).protected {
			if x.isSubscribed(v.position) && p.from <= v.from {
				v.from = max(v.from, p.to)
			}
		}
		if v.from > v.to {
			x.violate("expired-in-use", v.to, "%s has no offset of group %s in %s, which must not expire before %v", v.node, v.group, x.String(v.partitionID), sinceStart(v.from))
		}
	}
}

// offsetFound checks that an offset is not overdue. A fault can postpone its expiry only if the group
// has had members, whose sessions start over, or a commit has an unknown outcome.
func (x *expiry) offsetFound(e *requests.Exchange, at position) {
	if !x.applies() {
		return
	}
	x.offsetSeen[at] = max(x.offsetSeen[at], e.Sent)
	use, grace := entry(x.groups, at.group), expiryLateMax+x.setting("offsets.retention.check.interval.ms")
	used, wait, certain := int64(0), int64(x.Plan.Cluster.OffsetsRetention())+grace, use.active == 0
	for _, c := range x.commits.of[at] {
		if c.offset != deletedOffset {
			used, certain = max(used, c.sent, c.done), certain && c.done > 0
		}
		if c.done == 0 { // It may be in a transaction, which keeps the offset.
			used = max(used, c.sent+int64(x.TransactionMax()))
		}
	}
	if use.active > 0 {
		wait += int64(chaos.IdlerSession)
	}
	if x.isSubscribed(at) {
		used = max(used, use.active)
	} else if use.rebalanced > 0 {
		// It expires at the first check that finds the group stable, unless the group is empty by then.
		used = max(used, use.rebalanced)
		if use.active < used+wait {
			used = max(used, use.active)
		}
	}
	if !certain {
		grace = wait
	}
	if e.Sent > used+wait && x.calmSince(e.Sent-grace) && x.coordinates(e.Server.Host, offsetsTopic, at.group, e.Sent-grace) {
		x.violate("never-expires", e.Answered, "%s still has the offset of group %s in %s, which was last used at %v", e.Server.Host, at.group, x.String(at.partitionID), sinceStart(used))
	}
}
