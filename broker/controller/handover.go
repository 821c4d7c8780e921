package controller

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/controller/decide"
	"odradek/broker/protocol/health"
)

// handovers is the active controller's state for planned changes of leaders that have a lease (see
// decide/lease.go). Such a change is left out until the leader has handed over, and is tried again:
// nodes repeat the requests that complete a reassignment, the leader balance stays due, and a request
// for an election is held back.
//
// Invariant: a session has tails only until a response lets its node acknowledge alone again.
type handovers struct {
	// awaitedAt holds when a decision last waited for each leader.
	awaitedAt map[int32]time.Time
	elections []*pending
}

// await makes the next responses end the leases of the leaders for which a plan has waited.
func (h *handovers) await(plan *decide.Plan, now time.Time) {
	for _, leader := range plan.AwaitedHandovers() {
		h.awaitedAt[leader] = now
	}
}

// takeElections removes and returns the requests that were held back.
func (h *handovers) takeElections() (held []*pending) {
	held, h.elections = h.elections, nil
	return held
}

// rejectElections redirects the requests that were held back to the next active controller.
func (h *handovers) rejectElections() {
	for _, p := range h.takeElections() {
		p.done(nil, 0, errNotActive)
	}
}

// holdIfHandingOver holds back a request for elections while any of them waits for a handover, and
// reports whether it did. If that takes too long, the request proceeds, and those elections fail.
func (a *active) holdIfHandingOver(p *pending) bool {
	req, ok := p.req.(*kmsg.ElectLeadersRequest)
	if !ok {
		return false
	}
	now := time.Now()
	if p.heldSince.IsZero() {
		p.heldSince = now
	}
	trial := a.newPlan(a.c.Image(), now)
	trial.ElectLeaders(req)
	if len(trial.AwaitedHandovers()) == 0 || now.Sub(p.heldSince) >= health.Patience(a.sessions.timeout) {
		return false
	}
	a.handovers.await(trial, now)
	a.handovers.elections = append(a.handovers.elections, p)
	return true
}

// settleLease completes the response to an accepted heartbeat, which already has the verdicts.
func (a *active) settleLease(node int32, resp *kmsg.BrokerHeartbeatResponse, now time.Time) {
	if now.Sub(a.handovers.awaitedAt[node]) < health.Patience(a.sessions.timeout) {
		resp.UnknownTags.Set(decide.AcksAloneTag, nil)
	}
	if s := a.sessions.nodes[node]; !decide.EndsLease(resp, node) {
		s.health.Handover, s.tails = nil, nil
	}
	if len(a.handovers.elections) > 0 {
		a.queue.signal()
	}
}

// tailsOf implements decide.Settings.Tails.
func (a *active) tailsOf(node int32) decide.Tails {
	if s := a.sessions.nodes[node]; s != nil {
		return s.tails
	}
	return nil
}
