package vectors

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The limits of classic groups in groupSettings.
const (
	classicSizeMax    = 3
	classicSessionMin = 500 * time.Millisecond
	classicSessionMax = 50 * time.Second
	initialDelay      = 300 * time.Millisecond
	offsetMetadataMax = 100
)

func classicBoundaries(p *player) {
	p.createTopic("groups-t", 2)
	p.awaitGroupCoordinator()
	membership{p, "sessions"}.sessionLimits()
	membership{p, "full"}.fillAndExpire()
	membership{p, "unsynced"}.missingSync()
	membership{p, "connect"}.otherProtocolType()
	membership{p, "active"}.extendSession()
	offsetLimits(p)
}

// timedJoin returns a join request with the given timeouts.
func (m membership) timedJoin(session, rebalance time.Duration) *kmsg.JoinGroupRequest {
	req := m.joinRequest("")
	req.SessionTimeoutMillis, req.RebalanceTimeoutMillis = millis(session), millis(rebalance)
	return req
}

func (m membership) size() any { return len(m.p.classicGroupState(m.group).Members) }

// syncRequest returns a request that assigns to each of members its own ID.
func (m membership) syncRequest(joined *kmsg.JoinGroupResponse) *kmsg.SyncGroupRequest {
	req := kmsg.NewPtrSyncGroupRequest()
	req.Group, req.MemberID, req.Generation = m.group, joined.MemberID, joined.Generation
	for _, each := range joined.Members {
		req.GroupAssignment = append(req.GroupAssignment, kmsg.SyncGroupRequestGroupAssignment{MemberID: each.MemberID, MemberAssignment: []byte(each.MemberID)})
	}
	return req
}

// joinAlone makes the group stable with one member.
func (m membership) joinAlone(req *kmsg.JoinGroupRequest) *kmsg.JoinGroupResponse {
	joined := call[*kmsg.JoinGroupResponse](m.p, 3, req)
	m.p.expectCode("join "+m.group, joined.ErrorCode, nil)
	m.p.expectCode("sync "+m.group, call[*kmsg.SyncGroupResponse](m.p, 3, m.syncRequest(joined)).ErrorCode, nil)
	return joined
}

func (m membership) sessionLimits() {
	join := func(session time.Duration, want error) *kmsg.JoinGroupResponse {
		resp := call[*kmsg.JoinGroupResponse](m.p, 5, m.timedJoin(session, time.Second))
		m.p.expectCode(fmt.Sprintf("join with a session timeout of %v", session), resp.ErrorCode, want)
		return resp
	}
	join(classicSessionMin-time.Millisecond, kerr.InvalidSessionTimeout)
	join(classicSessionMax+time.Millisecond, kerr.InvalidSessionTimeout)
	join(classicSessionMax, kerr.MemberIDRequired)
	pending := join(classicSessionMin, kerr.MemberIDRequired).MemberID
	time.Sleep(classicSessionMin + timingMargin)
	m.p.expectCode("join with an expired member ID", call[*kmsg.JoinGroupResponse](m.p, 5, m.joinRequest(pending)).ErrorCode, kerr.UnknownMemberID)
}

// fillAndExpire fills the group during its first rebalance. Then two members' sessions expire, and
// the third misses the resulting rebalance.
func (m membership) fillAndExpire() {
	const rebalance = 1200 * time.Millisecond
	p, start := m.p, time.Now()
	sessions := [classicSizeMax]time.Duration{classicSessionMax, 800 * time.Millisecond, 1400 * time.Millisecond}
	var joins []func() *kmsg.JoinGroupResponse
	for i, session := range sessions {
		req := m.timedJoin(session, rebalance/time.Duration(classicSizeMax-i)) // the longest applies
		if i == 0 {
			req.RebalanceTimeoutMillis = millis(3 * initialDelay)
		} else {
			slices.Reverse(req.Protocols)
		}
		joins = append(joins, begin[*kmsg.JoinGroupResponse](p, 3, req))
	}
	joinExtra := func(when string) {
		p.expectCode("join a full group "+when, call[*kmsg.JoinGroupResponse](p, 3, m.joinRequest("")).ErrorCode, kerr.GroupMaxSizeReached)
	}
	joinExtra("during its rebalance")
	state := func() any { return p.classicGroupState(m.group).State }
	p.expectChange("the end of the extended initial delay", start.Add(2*initialDelay), state, "PreparingRebalance", "CompletingRebalance")
	var joined []*kmsg.JoinGroupResponse
	for _, response := range joins {
		each := response()
		joined = append(joined, each)
		p.expectCode("join", each.ErrorCode, nil)
		p.expect("the leader", each.LeaderID, joined[0].MemberID)
		p.expect("whether a member gets the list of members", len(each.Members) == classicSizeMax, each == joined[0])
	}
	var syncs []func() *kmsg.SyncGroupResponse
	for _, each := range slices.Backward(joined) {
		syncs = append(syncs, begin[*kmsg.SyncGroupResponse](p, 3, m.syncRequest(each)))
	}
	start = time.Now()
	for i, response := range syncs {
		p.expect("a member's assignment", string(response().MemberAssignment), joined[len(joined)-1-i].MemberID)
	}
	p.expect("the protocol that most members prefer", p.classicGroupState(m.group).Protocol, "roundrobin")
	joinExtra("that is stable")
	p.expectChange("the shortest session expires", start.Add(sessions[1]), m.size, 3, 2)
	p.expectChange("the next session expires", start.Add(sessions[2]), m.size, 2, 1)
	p.expectChange("the rebalance times out", start.Add(sessions[1]+rebalance), m.size, 1, 0)
}

func (m membership) missingSync() {
	const rebalance = 700 * time.Millisecond
	m.p.expectCode("join", call[*kmsg.JoinGroupResponse](m.p, 3, m.timedJoin(classicSessionMax, rebalance)).ErrorCode, nil)
	m.p.expectChange("SyncGroup is overdue", time.Now().Add(rebalance), m.size, 1, 0)
}

// otherProtocolType checks that the metadata of members that are not consumers is opaque, even if it
// could be decoded as a subscription.
func (m membership) otherProtocolType() {
	p, req := m.p, m.joinRequest("")
	p.createTopic("unsubscribed", 1)
	req.ProtocolType = "connect"
	joined := m.joinAlone(req)
	p.expectCommit(commitRequest(p, m.group, joined.MemberID, joined.Generation, "unsubscribed", 0), 8, nil)
	remove := kmsg.NewPtrOffsetDeleteRequest()
	remove.Group, remove.Topics = m.group, []kmsg.OffsetDeleteRequestTopic{{Topic: "unsubscribed", Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{}}}}
	p.expectCode("delete an offset of a connect group", call[*kmsg.OffsetDeleteResponse](p, 0, remove).ErrorCode, kerr.NonEmptyGroup)
	p.expectCode("join a connect group as a consumer", call[*kmsg.JoinGroupResponse](p, 3, m.joinRequest("")).ErrorCode, kerr.InconsistentGroupProtocol)
}

// extendSession checks that heartbeats and commits extend a session, and that a session still
// expires after a restart.
func (m membership) extendSession() {
	const session = 900 * time.Millisecond
	p, joined := m.p, m.joinAlone(m.timedJoin(session, time.Second))
	heartbeat := func(what string) {
		req := kmsg.NewPtrHeartbeatRequest()
		req.Group, req.MemberID, req.Generation = m.group, joined.MemberID, joined.Generation
		p.expectCode(what, call[*kmsg.HeartbeatResponse](p, 3, req).ErrorCode, nil)
	}
	time.Sleep(session - timingMargin)
	heartbeat("a heartbeat at the end of the session")
	time.Sleep(session - timingMargin)
	p.expectCommit(commitRequest(p, m.group, joined.MemberID, joined.Generation, "groups-t", 0), 8, nil)
	time.Sleep(session - timingMargin)
	heartbeat("a heartbeat after a commit has extended the session")
	p.restart()
	p.expect("the members after a restart", m.size(), 1)
	time.Sleep(session + timingMargin)
	p.expect("the members one session after a restart", m.size(), 0)
	p.expect("the topics with offsets of an empty group", len(p.committedOffsets(m.group)), 1)
}

func (p *player) expectCommit(req *kmsg.OffsetCommitRequest, version int16, want error) {
	p.expectCode("commit to "+req.Group, first(first(call[*kmsg.OffsetCommitResponse](p, version, req).Topics).Partitions).ErrorCode, want)
}

func offsetLimits(p *player) {
	req := commitRequest(p, "metadata", "", -1, "groups-t", 0)
	req.Topics[0].Partitions[0].Metadata = text(strings.Repeat("x", offsetMetadataMax))
	p.expectCommit(req, 8, nil)
	req.Topics[0].Partitions[0].Metadata = text(strings.Repeat("x", offsetMetadataMax+1))
	p.expectCommit(req, 8, kerr.OffsetMetadataTooLarge)

	const retention = 600 * time.Millisecond
	topics := func() any { return len(p.committedOffsets("retention")) }
	p.expectCommit(commitRequest(p, "retention", "", -1, "unsubscribed", 0), 8, nil)
	req = commitRequest(p, "retention", "", -1, "groups-t", 0)
	req.RetentionTimeMillis = retention.Milliseconds()
	p.expectCommit(req, 4, nil)
	p.expectChange("an offset with its own retention time expires", time.Now().Add(retention), topics, 2, 1)
	p.deleteTopic("unsubscribed")
	p.expectSoon("the topics with offsets after the last was deleted", topics, 0)
	p.expectSoon("the state of a group without members and offsets", func() any { return p.classicGroupState("retention").State }, "Dead")
}
