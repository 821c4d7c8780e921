package controller

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/controller/decide"
	"odradek/broker/metadata"
	"odradek/broker/protocol/health"
)

// demotions is the active controller's state for nodes that run but make no progress.
type demotions struct {
	decide.Diagnosis
	reviewedAt time.Time
	troubled   bool // the last review saw a problem
}

// evidence returns the input of the failover rules.
func (a *active) evidence(image *metadata.Image, now time.Time) decide.Evidence {
	e := decide.Evidence{
		Image: image, Heartbeats: map[int32]decide.HealthReport{}, Witnesses: map[int32]int32{}, Now: now,
		Confirmation: health.Patience(a.c.cfg.SessionTimeout) / 2, MayDemote: a.c.mayDemote(),
	}
	for id, s := range a.sessions.nodes {
		broker := image.Brokers[id]
		if broker == nil || broker.Epoch != s.epoch {
			continue
		}
		if s.poll.reached {
			e.Witnesses[id] = s.poll.witness
		}
		if !s.deadline.After(now) {
			continue
		}
		e.Heartbeats[id] = decide.HealthReport{Report: s.health, At: s.heardAt}
		if s.poll.silent && a.mayFenceEarly(broker, s, now) && a.sessions.silence(s, now) >= shortLease {
			e.Silent = append(e.Silent, id)
		}
	}
	slices.Sort(e.Silent)
	return e
}

// decideFailover applies the rules of decide.Evidence, and adds the resulting changes to the plan.
func (a *active) decideFailover(plan *decide.Plan, now time.Time) {
	e := a.evidence(plan.Image(), now)
	if a.c.raft.Stalled() { // It rejects all heartbeats, and is yielding already.
		a.sessions.renew(e.Image, now)
	} else if voter, ok := e.Successor(a.c.cfg.NodeID, time.Unix(0, a.c.health.yieldedAt.Load())); ok && a.c.Dispensable() {
		a.yield(e.Image, voter, now)
	} else {
		for _, id := range e.Vanished() {
			a.c.cfg.Logger.Warn("node fenced: it responds to no voter", "node", id)
			a.sessions.nodes[id].fencedEarlyAt = now
			a.guard(plan, func() { plan.Fence(id) })
		}
	}
	a.decideFences(plan, now)
	e.Image = plan.Image()
	a.decideDemotions(plan, e)
}

// yield transfers the leadership to a voter. If the transfer fails, the sessions expire one timeout later.
func (a *active) yield(image *metadata.Image, voter int32, now time.Time) {
	for _, to := range a.c.raft.OtherVoters() {
		if nodeOf(image, to.ID) == voter {
			a.c.health.yieldedAt.Store(now.UnixNano())
			a.sessions.renew(image, now)
			a.c.cfg.Logger.Warn("most nodes' heartbeats do not arrive: handing over leadership of the metadata quorum", "successor", voter)
			go a.c.transferLeadership(to)
		}
	}
}

// decideDemotions evaluates the nodes' reports if that is due.
func (a *active) decideDemotions(plan *decide.Plan, e decide.Evidence) {
	d, now := &a.demotions, e.Now
	if now.Sub(d.reviewedAt) < health.ReviewInterval {
		return
	}
	troubled := len(d.Verdicts.Demoted()) > 0
	for _, report := range e.Heartbeats {
		troubled = troubled || !report.Equal(health.Report{})
	}
	if !troubled && !d.troubled && len(d.Verdicts) == 0 {
		return
	}
	if d.reviewedAt, d.troubled = now, troubled; troubled {
		time.AfterFunc(health.ReviewInterval, a.queue.signal)
	}
	before := d.Verdicts
	d.Diagnosis = d.Next(e)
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
