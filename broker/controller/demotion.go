package controller

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/controller/decide"
	"odradek/broker/metadata"
	"odradek/internal/protocol/health"
)

// reviewInterval is the time between two reviews while any node reports a problem or is demoted.
const reviewInterval = 500 * time.Millisecond

// yieldIntervalSessions is longer, in session timeouts, than it takes all voters to yield in turn.
const yieldIntervalSessions = 10

// demotions is the active controller's state for nodes that run but make no progress.
type demotions struct {
	decide.Diagnosis
	reviewedAt time.Time
	troubled   bool // the last review saw a problem
	yielded    bool // see yieldIfUnreachable
}

// decideDemotions evaluates the nodes' reports if that is due, and adds the resulting changes to the plan.
func (a *active) decideDemotions(plan *decide.Plan, now time.Time) {
	d := &a.demotions
	if now.Sub(d.reviewedAt) < reviewInterval {
		return
	}
	image, reports, troubled := plan.Image(), map[int32]decide.HealthReport{}, len(d.Verdicts.Demoted()) > 0
	for id, s := range a.sessions.nodes {
		if broker := image.Brokers[id]; broker != nil && broker.Epoch == s.epoch && s.deadline.After(now) {
			reports[id] = decide.HealthReport{Report: s.health, At: s.heardAt}
			troubled = troubled || !s.health.Equal(health.Report{})
		}
	}
	if !troubled && !d.troubled && len(d.Verdicts) == 0 {
		return
	}
	if d.reviewedAt, d.troubled = now, troubled; troubled {
		time.AfterFunc(reviewInterval, a.queue.signal)
	}
	before := d.Verdicts
	d.Diagnosis = d.Next(decide.Evidence{
		Image: image, Heartbeats: reports, Now: now, Confirmation: health.Patience(a.c.cfg.SessionTimeout) / 2, MayDemote: a.c.mayDemote(),
	})
	a.guard(plan, func() { d.Verdicts = plan.Demote(d.Diagnosis) })
	for _, v := range d.Verdicts {
		switch old := before.Of(v.Node); {
		case v.Demoted && !old.Demoted:
			a.c.cfg.Logger.Warn("node demoted", "node", v.Node, "reason", v.Detail, "demotions", v.Demotions)
		case old.Demoted && !v.Demoted:
			a.c.cfg.Logger.Info("node is no longer demoted", "node", v.Node)
			a.scheduleRebalance()
		case v.Reason != "" && old.Reason == "":
			a.c.cfg.Logger.Warn("node is unhealthy, but keeps its roles", "node", v.Node, "reason", v.Detail)
		}
	}
}

// attachVerdicts adds the verdicts to the responses that carry them.
func (a *active) attachVerdicts(resp kmsg.Response) {
	switch resp := resp.(type) {
	case *kmsg.BrokerHeartbeatResponse:
		a.demotions.Verdicts.Attach(&resp.UnknownTags)
	case *kmsg.DescribeQuorumResponse:
		if len(resp.Topics) == 1 && len(resp.Topics[0].Partitions) == 1 {
			a.demotions.Verdicts.Attach(&resp.Topics[0].Partitions[0].UnknownTags)
		}
	}
}

// yieldIfUnreachable transfers the leadership when a session expires and all others, or those of most
// brokers, are about to. A majority still responds to Raft, whose connections this node opens, so it is
// probably this node that can't be reached. If the transfer fails, the sessions expire one timeout later.
func (a *active) yieldIfUnreachable(plan *decide.Plan, now time.Time) {
	self, timeout := a.c.cfg.NodeID, a.sessions.timeout
	renew := func() {
		for id, s := range a.sessions.nodes {
			if plan.Image().Alive(id) {
				s.deadline = now.Add(timeout)
			}
		}
	}
	if a.c.raft.Stalled() { // It rejects all heartbeats, and is yielding already.
		renew()
		return
	}
	image, anyHeard := plan.Image(), false
	var brokers, silent int
	for id, s := range a.sessions.nodes {
		heard := s.deadline.Sub(now) > timeout/2
		if id != self && heard {
			anyHeard = true
			a.demotions.yielded = a.demotions.yielded && now.Sub(s.heardAt) > timeout/2
		}
		if image.Active(id) && image.Brokers[id].Serves() {
			if brokers++; id != self && !heard {
				silent++
			}
		}
	}
	// Most brokers may really be down, so each voter yields for them only once in a while.
	mostSilent := silent >= 2 && 2*silent > brokers && now.Sub(time.Unix(0, a.c.health.yieldedAt.Load())) > yieldIntervalSessions*timeout
	if !mostSilent && (anyHeard || a.demotions.yielded) {
		return
	}
	expired, _ := a.sessions.expired(image, now)
	if !slices.ContainsFunc(expired, func(id int32) bool { return id != self }) || !a.c.Dispensable() || !a.c.mayDemote() {
		return
	}
	a.demotions.yielded = true
	a.c.health.yieldedAt.Store(now.UnixNano())
	renew()
	a.c.cfg.Logger.Warn("most nodes' heartbeats do not arrive: handing over leadership of the metadata quorum")
	if to, ok := a.lastHeardVoter(image); ok {
		a.c.raft.LeadershipTransferToServer(to.ID, to.Address)
	} else {
		a.c.raft.LeadershipTransfer()
	}
}

// lastHeardVoter returns the other voter with the latest heartbeat. Raft's own choice may be down.
func (a *active) lastHeardVoter(image *metadata.Image) (last raft.Server, ok bool) {
	var at time.Time
	for _, voter := range a.c.raft.OtherVoters() {
		if s := a.sessions.nodes[nodeOf(image, voter.ID)]; s != nil && s.heardAt.After(at) {
			last, at, ok = voter, s.heardAt, true
		}
	}
	return last, ok
}
