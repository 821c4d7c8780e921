package aim

import (
	"fmt"
	"slices"
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

// An incident has one chance, and must not fail for another reason. So its inputs wait for the
// consumers, and its faults wait longer for their moments than those of a seed.
const (
	// stableTime is how long the assignments must be unchanged before the first input.
	stableTime = 2 * time.Second
	// flowTime is how long the inputs before the first fault take, and those after the last.
	flowTime = 3 * time.Second
)

func (d *Director) isIncident() bool { return d.plan.App.Incident != nil }

// awaitConsumers starts the inputs and faults of an incident once the groups are stable.
func (d *Director) awaitConsumers(now time.Duration) {
	if slices.ContainsFunc(d.plan.App.Topics, d.observer.AwaitsShareFetch) {
		d.shareUnready = now
	}
	unstable := func(s *service) bool {
		return s.blocked() || d.expectsMember(s, now) || now < max(s.rebalanced, d.started, d.shareUnready)+stableTime
	}
	absent := len(d.plan.App.Inputs) > 0 && len(d.observer.Log().Polls) == 0
	if d.end = now; now < d.started+progressWait && (absent || slices.ContainsFunc(d.services, unstable)) {
		return
	}
	if d.awaitsConsumers = false; len(d.pending) == 0 {
		d.releaseFaultyInputs(now)
		d.advance(max(now, d.plan.Phases.Calm.D()-cycleTime))
		return
	}
	d.inputs.schedule((d.inputs.total+4)/5, now, now+flowTime)
	d.advance(now + cycleTime)
}

// releaseFaultyInputs starts an incident whose fault is in its inputs. They are sent together, so that
// the fault is in the middle of a batch.
func (d *Director) releaseFaultyInputs(now time.Duration) {
	f := traffic.Fault{From: now, Kind: "input", Aimed: true}
	switch incident := d.plan.App.Incident; {
	case incident.Poison != nil:
		f.Text = "send a record that cannot be processed"
	case incident.RepeatsInputs:
		f.Text = "send some inputs twice"
	default:
		return
	}
	for _, in := range d.plan.App.AllInstances() {
		f.Machines = append(f.Machines, in.Name)
	}
	d.inputs.schedule(d.inputs.reserve, now, now)
	d.observer.AddFault(f)
	d.target.Notify(fmt.Sprintf("fault %v %s", now.Round(time.Millisecond), f.Text))
}

// waitFor returns how long a working service may take to reach the moment of the current fault.
func (d *Director) waitFor() time.Duration {
	if d.awaitsBatch() {
		return traffic.Deadline(d.plan.App.Incident)
	}
	return momentWait
}

// awaitsBatch reports whether the current fault of an incident needs a commit or a send that is likely
// to come, but that the service may put off until the end of its batch interval.
func (d *Director) awaitsBatch() bool {
	f := d.current.AimedFault
	produces := func(s *service) bool { return s.seen[traffic.Producing] }
	return d.isIncident() && slices.ContainsFunc(d.services, func(s *service) bool {
		switch event := s.eventFor(f); {
		case !s.isTargetOf(f):
			return false
		case event == traffic.Producing:
			return d.endsInTopic() && (produces(s) || s.firstWork > 0 && !slices.ContainsFunc(d.services, produces))
		case event == traffic.SendingOffsets && len(d.observer.Log().Acknowledgements) > 0: // a share group has none
			return s.seen[event]
		default:
			return (event == traffic.Committing || event == traffic.SendingOffsets) && s.seen[traffic.Rebalancing]
		}
	})
}

func (d *Director) isTopic(name string) bool {
	return slices.ContainsFunc(d.plan.App.Topics, func(t chaos.AppTopic) bool { return t.Name == name })
}

// endsInTopic reports whether the target of any pipeline is a topic.
func (d *Director) endsInTopic() bool {
	return slices.ContainsFunc(d.plan.App.Pipelines, func(p chaos.Pipeline) bool { return d.isTopic(p.To) })
}

// absenceTime returns when it is clear that no service shows the moment of the current fault. The
// faults of a seed can delay a first request, but nothing suggests one if all outputs go to sinks.
func (d *Director) absenceTime() time.Duration {
	switch {
	case d.isIncident():
		return d.firstWork() + d.waitFor()
	case d.current.Moment == chaos.WhileProducing && !d.endsInTopic():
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
		if s.Reason == noSuchRequest && !d.provokedSends && d.serviceFor(s.Fault) != nil {
			skips[i] = traffic.Skip{Fault: s.Fault, Reason: "its moment came too late"}
		}
	}
}
