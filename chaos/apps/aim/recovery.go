package aim

import (
	"slices"
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/external"
	"odradek/chaos/apps/findings"
	"odradek/chaos/apps/traffic"
)

// A recovery gives every instance fresh work after the faults of an incident. It waits for the groups
// to settle, so that the instance that was hit has its partitions again.
//
// A record waits for its consumer, but a rejected HTTP request is used up. So requests are sent in
// rounds, at doubling intervals up to the deadline, until each instance has accepted one. So is an input
// that becomes a dead letter: if that is possible, half of them wait until each instance has delivered one.
type recovery struct {
	since      time.Duration // when the faults and the other inputs were over
	held       int           // the inputs that have not been scheduled
	roundSize  int           // enough of them for a request to each instance
	secondHalf int           // the inputs that wait while dead letters are in doubt
	nextCheck  time.Duration
}

const (
	roundsMax = 8
	// freshPercent is the usual share of the inputs that a recovery gets. It never gets more than a third.
	freshPercent = 16
)

// holdFreshInputs takes the inputs of the recovery from the reserve.
func (d *Director) holdFreshInputs(requests []external.Requests) {
	r, total := &d.recovery, d.inputs.total
	r.roundSize = max(1, total*freshPercent/100/roundsMax)
	for _, series := range requests {
		for _, s := range d.plan.App.AllServices() {
			if length := series.Templates.Len(); s.Name == series.Service {
				r.roundSize = max(r.roundSize, (s.Instances*total+length-1)/length)
			}
		}
	}
	r.held = min(r.roundSize*roundsMax, total/3)
	r.secondHalf = r.held / 2 / r.roundSize * r.roundSize
	d.inputs.reserve -= r.held
}

// releaseFreshInputs advances the recovery.
func (d *Director) releaseFreshInputs(now time.Duration) {
	r, log, incident := &d.recovery, d.observer.Log(), d.plan.App.Incident
	if now < max(r.since, r.nextCheck) {
		return
	}
	r.nextCheck = now + time.Second
	release := func(count int) {
		count = min(count, r.held)
		r.held -= count
		d.inputs.ramps = append(d.inputs.ramps, ramp{count, now, now})
	}
	if log.Ending == nil {
		d.end = now
		limit := min(traffic.Deadline(incident), joinWait+2*d.observer.SessionTimeout())
		if now > r.since+limit || !slices.ContainsFunc(d.services, func(s *service) bool { return d.isRegrouping(s, now) }) {
			log.Ending = &traffic.Ending{Incident: incident, From: now}
			release(r.roundSize + r.held%r.roundSize)
		}
		return
	}
	switch laterRounds := r.held/r.roundSize - 1; {
	case r.held == 0:
	case !d.acceptsRequests(now):
		if now >= log.Ending.From+traffic.Deadline(incident)>>laterRounds {
			release(r.roundSize)
		}
	case r.held > r.secondHalf && slices.ContainsFunc(d.plan.App.Pipelines, func(p chaos.Pipeline) bool { return len(p.Or) > 0 }):
		release(r.held - r.secondHalf)
	case now >= log.Ending.From+traffic.Deadline(incident),
		!slices.ContainsFunc(d.plan.App.Pipelines, func(p chaos.Pipeline) bool { return findings.MayDivertFreshWork(log, p) }):
		release(r.held)
	}
}

// isRegrouping reports whether the assignments of a service are likely to change.
func (d *Director) isRegrouping(s *service, now time.Duration) bool {
	since := d.recovery.since
	for m, partitions := range s.owned {
		// After an outage, a member learns only from its next request that its session has expired.
		silent := d.observer.Log().Polls[m.instance].At < since && now < since+joinWait
		// An incremental rebalance moves partitions to a new member in a later step.
		waiting := len(partitions) == 0 && now < d.instances[m.instance].joined+momentWait
		if silent || waiting {
			return true
		}
	}
	return s.blocked() || d.expectsMember(s, now) || now < s.rebalanced+stableTime
}

// acceptsRequests reports whether each instance that serves HTTP requests has accepted a fresh one.
func (d *Director) acceptsRequests(now time.Duration) bool {
	log := d.observer.Log()
	mayBeInFlight := now <= log.Ending.From+external.RequestTimeout+time.Second
	for _, source := range log.Sources {
		for name := range d.instances {
			all, _ := source.CallsSince(name, 0)
			fresh, accepted := source.CallsSince(name, log.Ending.From)
			if !accepted && source.HasAccepted() && (len(fresh) > 0 || len(all) > 0 && mayBeInFlight) {
				return false
			}
		}
	}
	return true
}
