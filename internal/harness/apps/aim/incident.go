package aim

import (
	"slices"
	"time"

	"odradek/chaos"
	"odradek/internal/harness/apps/traffic"
)

// An incident has one chance, and must not fail for another reason. So its inputs wait for the
// consumers, and its faults wait longer for their moments than those of a seed.
const (
	// stableTime is how long the assignments must be unchanged before the first input.
	stableTime = 2 * time.Second
	// flowTime is how long the inputs before the first fault take, and those after the last.
	flowTime = 3 * time.Second
	// slowCommitWait covers the commit interval of Kafka Streams, which is 30 seconds.
	slowCommitWait = 40 * time.Second
)

func (d *Director) isIncident() bool { return d.plan.App.Incident != nil }

// awaitConsumers starts the inputs and faults of an incident once the groups are stable.
func (d *Director) awaitConsumers(now time.Duration) {
	unstable := func(s *service) bool {
		return s.blocked() || d.expectsMember(s, now) || now < max(s.rebalanced, d.started)+stableTime
	}
	absent := len(d.plan.App.Inputs) > 0 && len(d.observer.Log().Polls) == 0
	if d.end = now; now < d.started+progressWait && (absent || slices.ContainsFunc(d.services, unstable)) {
		return
	}
	if d.awaitsConsumers = false; len(d.pending) == 0 {
		d.advance(max(now, d.plan.Phases.Calm.D()-cycleTime))
		return
	}
	d.inputs.schedule((d.inputs.total+4)/5, now, now+flowTime)
	d.advance(now + cycleTime)
}

// waitFor returns how long a working service may take to reach the moment of the current fault.
func (d *Director) waitFor() time.Duration {
	event := moments[d.current.Moment].event
	inGroup := func(s *service) bool { return s.isTargetOf(d.current.AimedFault) && s.seen[traffic.Rebalancing] }
	if d.isIncident() && (event == traffic.Committing || event == traffic.SendingOffsets) && slices.ContainsFunc(d.services, inGroup) {
		return slowCommitWait
	}
	return momentWait
}

// absenceTime returns when it is clear that no service shows the moment of the current fault. The
// faults of a seed can delay a first request, but nothing suggests one if all outputs go to sinks.
func (d *Director) absenceTime() time.Duration {
	app := d.plan.App
	endsInTopic := func(p chaos.Pipeline) bool {
		return slices.ContainsFunc(app.Topics, func(t chaos.AppTopic) bool { return t.Name == p.To })
	}
	switch {
	case d.isIncident():
		return d.firstWork() + d.waitFor()
	case d.current.Moment == chaos.WhileProducing && !slices.ContainsFunc(app.Pipelines, endsInTopic):
		return d.firstWork() + cycleTime
	}
	return max(d.firstWork()+cycleTime, d.faultsEnd())
}

// recordSkip logs that the current fault does not occur.
func (d *Director) recordSkip(reason string, inapplicable bool) {
	log := d.observer.Log()
	log.Skips = append(log.Skips, traffic.Skip{Fault: d.current.AimedFault, Reason: reason, Inapplicable: inapplicable})
}

// noSuchRequest is the reason to skip a fault whose moment no service has shown.
const noSuchRequest = "the program sends no such request"

// reviseSkips corrects the skipped faults whose moments have come after all.
func (d *Director) reviseSkips() {
	skips := d.observer.Log().Skips
	for i, s := range skips {
		if s.Reason == noSuchRequest && d.serviceFor(s.Fault) != nil {
			skips[i] = traffic.Skip{Fault: s.Fault, Reason: "its moment came too late"}
		}
	}
}
