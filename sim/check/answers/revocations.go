package answers

import (
	"cmp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/sim/requests"
)

// revocations checks that a group does not wait forever for a member to release revoked partitions
// or tasks. After its rebalance timeout, the member must be removed, even if it keeps sending
// heartbeats (KIP-848, KIP-1071).
type revocations struct {
	*Answers
	of map[member]*memberState
	// reloaded holds the time at which each shard last returned NOT_COORDINATOR. A shard whose append
	// has failed does so and loads its log again, which restarts the timeouts of its groups. So does
	// COORDINATOR_NOT_AVAILABLE: a shard that can't append can't remove a member, and tries again
	// after another timeout.
	reloaded map[shard]int64
}

// shard is a partition of __consumer_offsets on a node.
type shard struct {
	node  string
	index int
}

type member struct{ group, id string }

// task is a partition, or a partition of a subtopology.
type task struct {
	of    string
	index int32
}

// memberState holds the tasks that a member owns and those assigned to it.
type memberState struct {
	owned, assigned []task
	timeout         time.Duration
	epoch           int32
	since           int64 // when it was asked to release a task that it still owns, or 0
	late            int64 // time of the first response after its deadline
}

const (
	// revokeMargin is how long a member may keep a task beyond its timeout.
	revokeMargin = 500 * time.Millisecond
	// lateFor is how long a coordinator must keep responding to an overdue member before that is a
	// violation. A broker that was paused may send one response before it checks its timers.
	lateFor = int64(500 * time.Millisecond)
)

func newRevocations(a *Answers) revocations {
	return revocations{a, map[member]*memberState{}, map[shard]int64{}}
}

func (r *revocations) shardOf(e *requests.Exchange, group string) shard {
	return shard{e.Server.Host, partitionFor(group, max(r.View.Partitions(offsetsTopic), 1))}
}

func (r *revocations) noteReload(e *requests.Exchange, group string, code int16) {
	if code == kerr.NotCoordinator.Code || code == kerr.CoordinatorNotAvailable.Code {
		r.reloaded[r.shardOf(e, group)] = e.Answered
	}
}

func (r *revocations) committed(e *requests.Exchange, resp *kmsg.OffsetCommitResponse) {
	for _, topic := range resp.Topics {
		for _, part := range topic.Partitions {
			r.noteReload(e, e.Kept.(keptCommit).group, part.ErrorCode)
		}
	}
}

func (r *revocations) consumer(e *requests.Exchange, resp *kmsg.ConsumerGroupHeartbeatResponse) {
	req := e.Kept.(*kmsg.ConsumerGroupHeartbeatRequest)
	var owned, assigned []task
	if req.Topics != nil {
		owned = []task{}
		for i := range req.Topics {
			owned = tasks(owned, string(req.Topics[i].TopicID[:]), req.Topics[i].Partitions)
		}
	}
	if resp.Assignment != nil {
		assigned = []task{}
		for i := range resp.Assignment.Topics {
			assigned = tasks(assigned, string(resp.Assignment.Topics[i].TopicID[:]), resp.Assignment.Topics[i].Partitions)
		}
	}
	r.onHeartbeat(e, member{req.Group, req.MemberID}, req.RebalanceTimeoutMillis, owned, assigned, resp.MemberEpoch, resp.ErrorCode)
}

func (r *revocations) streams(e *requests.Exchange, resp *kmsg.StreamsGroupHeartbeatResponse) {
	req := e.Kept.(*kmsg.StreamsGroupHeartbeatRequest)
	of := func(ids []kmsg.TaskIDs) (all []task) {
		if ids == nil {
			return nil
		}
		all = []task{}
		for _, id := range ids {
			all = tasks(all, id.SubtopologyID, id.Partitions)
		}
		return all
	}
	r.onHeartbeat(e, member{req.Group, req.MemberID}, req.RebalanceTimeoutMillis, of(req.ActiveTasks), of(resp.ActiveTasks), resp.MemberEpoch, resp.ErrorCode)
}

func tasks(all []task, of string, indexes []int32) []task {
	for _, index := range indexes {
		all = append(all, task{of, index})
	}
	return all
}

// onHeartbeat checks the response to a heartbeat. owned and assigned are nil, and timeout is -1, if
// the request or response omits them because they have not changed.
func (r *revocations) onHeartbeat(e *requests.Exchange, who member, timeout int32, owned, assigned []task, epoch int32, code int16) {
	r.noteReload(e, who.group, code)
	m := r.of[who]
	if code != 0 || epoch < 0 {
		if m != nil { // later responses need not repeat an unchanged assignment
			*m = memberState{assigned: m.assigned}
		}
		return
	}
	if m == nil {
		m = &memberState{}
		r.of[who] = m
	}
	if timeout >= 0 {
		m.timeout = time.Duration(timeout) * time.Millisecond
	}
	if owned != nil {
		m.owned = owned
	}
	if assigned != nil && !slices.Equal(assigned, m.assigned) || epoch != m.epoch || r.reloaded[r.shardOf(e, who.group)] > m.since {
		m.since, m.late = 0, 0 // the timeout restarts
	}
	if assigned != nil {
		m.assigned = assigned
	}
	m.epoch = epoch
	at := slices.IndexFunc(m.owned, func(one task) bool { return !slices.Contains(m.assigned, one) })
	switch {
	case at < 0 || !r.coordinates(e.Server.Host, offsetsTopic, who.group, cmp.Or(m.since, e.Sent)):
		m.since, m.late = 0, 0
	case m.since == 0:
		m.since = e.Answered
	case m.timeout == 0 || e.Answered-m.since <= int64(m.timeout+revokeMargin):
	case m.late == 0:
		m.late = e.Answered
	case e.Answered-m.late >= lateFor:
		r.violate("kept-too-long", e.Answered, "%s lets member %s of group %s keep partition %d, which was revoked at %v with a timeout of %v",
			e.Server.Host, who.id, who.group, m.owned[at].index, sinceStart(m.since), m.timeout)
		delete(r.of, who)
	}
}
