// Package aim places faults by the requests of a user's program, and paces its inputs so that it has
// work when they occur. It does no I/O and reads no clock: simulations and real processes both drive
// a [Director].
//
// A part of the inputs is spread over the calm and fault phases, and the rest is held back. Each aimed
// fault then passes through three stages:
//
//  1. It waits until the service owns all of its partitions and has handled a new record.
//  2. It releases a burst of inputs, and waits for the request that shows its moment.
//  3. It hits the instance that sent this request.
//
// An incident holds back further inputs until its faults are over; see [recovery].
package aim

import (
	"fmt"
	"slices"
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/external"
	"odradek/chaos/apps/traffic"
)

const (
	// TickInterval is the time between two calls of [Director.Tick].
	TickInterval = 20 * time.Millisecond
	// extensionMax is how long after the fault phase an aimed fault may start, apart from outages.
	extensionMax = 4 * time.Minute
	// pauseMax is the longest session timeout that a pause outlasts.
	pauseMax = 5 * time.Minute

	// progressWait, plus two session timeouts, is how long a service may take to make progress after
	// the fault phase. momentWait is how long a service that is not blocked may take to reach a moment.
	progressWait = time.Minute
	momentWait   = 12 * time.Second
	// joinWait is how long a restarted instance may take to join its group.
	joinWait = 30 * time.Second
	// cycleTime is how long a service needs from a record to its output and its commit.
	cycleTime = autoCommitInterval + 2*time.Second
	// commitLead is how long before an automatic commit the burst starts.
	commitLead = 300 * time.Millisecond
)

// Extension returns how long the aimed faults of an app can continue after the fault phase.
func Extension(app *chaos.App) (longest time.Duration) {
	for _, f := range app.AimedFaults {
		longest = max(longest, startLimit(app)+cycleTime+pauseMax+f.For.D())
	}
	if app.Incident != nil {
		longest += progressWait + 2*traffic.Deadline(app.Incident) // see recovery
	}
	return longest
}

// startLimit returns how long after the fault phase an aimed fault of an app may start.
func startLimit(app *chaos.App) time.Duration {
	limit := extensionMax
	for _, f := range app.AimedFaults {
		switch {
		case app.Incident != nil:
			limit += extensionMax + f.For.D() + 2*traffic.Deadline(app.Incident) // see waitFor
		case isOutage(f):
			limit += f.For.D()
		case f.Kind == chaos.AimedPause:
			limit += progressWait
		}
	}
	return limit
}

// A Target carries out the decisions of a director. Its methods must not block or call the director.
type Target interface {
	// Release lets a share of each input, from 0 to 1, be sent. Record i of n is due if i/n < share.
	Release(share float64)
	// Kill schedules a kill. Unless that is graceful, it suspends the instance until then.
	Kill(chaos.Kill)
	// Cut starts a network fault, or schedules a reset.
	Cut(chaos.NetworkFault)
	// SetCut starts or ends a network fault, regardless of its times.
	SetCut(f chaos.NetworkFault, active bool)
	// Pause suspends the process of an instance.
	Pause(instance string, length time.Duration)
	// Notify shows a line to the user.
	Notify(text string)
}

// A Director plays the aimed faults of a plan, and releases its inputs. It needs the same exclusive
// access as its observer.
type Director struct {
	plan        *chaos.Plan
	observer    *traffic.Observer
	target      Target
	services    []*service
	instances   map[string]*instance
	assignments int // the entries of Log.Assignments that have been applied
	inputs      inputs
	released    int
	absent      []chaos.Moment // those that have been reported as missing from the requests

	started         time.Duration
	shareUnready    time.Duration // when a share group last had a partition that it had not fetched
	awaitsConsumers bool          // an incident has not released its first input yet
	provokedSends   bool          // an outage has led the program to its retry or dead-letter topics
	recovery        recovery
	callers         []*caller // see NewExchange

	pending []chaos.AimedFault // those after the current one
	current *attempt           // nil before Start, and after the last fault
	end     time.Duration      // the latest time at which there was a current fault
}

// An attempt is the state of one aimed fault.
type attempt struct {
	chaos.AimedFault
	planned   chaos.Moment  // see replaceMoment
	since     time.Duration // progress counts from this time on
	nextProbe time.Duration
	working   time.Duration // when the service had made progress

	service  *service      // set when the fault is armed
	armed    time.Duration // when the burst starts
	deadline time.Duration
	burst    int       // the number of records for this fault
	expected *instance // the instance at which the burst is aimed, or nil

	strike *strike // set when the moment has come
}

// NewDirector returns the director of a plan with an app.
func NewDirector(plan *chaos.Plan, observer *traffic.Observer) *Director {
	d := &Director{plan: plan, observer: observer, instances: map[string]*instance{}, pending: plan.App.AimedFaults}
	for _, in := range plan.App.AllInstances() {
		if in.Number == 1 {
			d.services = append(d.services, newService(in.Service.Name))
		}
		d.instances[in.Name] = &instance{Instance: in, service: d.services[len(d.services)-1]}
	}
	observer.Subscribe(d.observe)
	return d
}

// Start must precede the first Tick.
func (d *Director) Start(now time.Duration, target Target, config external.Config) {
	total := config.LongestRequests()
	for _, input := range d.plan.App.Inputs {
		total = max(total, input.Len())
	}
	d.target, d.inputs = target, inputs{total: total, reserve: total}
	if d.started, d.awaitsConsumers = now, d.isIncident(); d.awaitsConsumers {
		d.holdFreshInputs(config.Requests)
		return
	}
	if len(d.pending) > 0 {
		d.inputs.schedule((total+2)/3, now, d.faultsEnd())
	}
	d.advance(now)
}

// Done reports whether all faults are over, and all inputs have been released.
func (d *Director) Done() bool {
	return !d.awaitsConsumers && d.current == nil && d.released == d.inputs.total && (!d.isIncident() || d.observer.Log().Ending != nil)
}

// Phases returns the plan's phases, with a fault phase that includes the aimed faults so far.
func (d *Director) Phases() chaos.Phases {
	phases := d.plan.Phases
	phases.Faults = max(phases.Faults, chaos.Duration(d.end)-phases.Calm)
	return phases
}

// Healed reports whether all faults were over at a time.
func (d *Director) Healed(at time.Duration) bool {
	return !d.awaitsConsumers && d.current == nil && at >= d.Phases().FaultsEnd().D()
}

// Tick makes the decisions that depend on time.
func (d *Director) Tick(now time.Duration) {
	for log := d.observer.Log(); d.assignments < len(log.Assignments); d.assignments++ {
		if a := log.Assignments[d.assignments]; d.instances[a.Client] != nil {
			d.instances[a.Client].service.assign(a)
		}
	}
	if d.awaitsConsumers {
		d.awaitConsumers(now)
	}
	if a := d.current; a != nil {
		switch d.end = now; {
		case a.strike != nil:
			d.continueStrike(now)
		case d.branched(now):
			d.abandon(now, "the branch has started")
		case now > d.faultsEnd()+startLimit(d.plan.App):
			d.abandon(now, fmt.Sprintf("the limit of %v after the fault phase is reached", startLimit(d.plan.App)))
		case now > max(a.since, a.armed, d.faultsEnd())+d.patience(now):
			d.abandon(now, "the program makes no progress")
		case a.service == nil:
			d.awaitProgress(now)
		case a.Instance != 0 && now > a.armed+time.Second:
			d.startStrike(traffic.Event{At: now, Instance: a.expected.Name})
		case a.service.blocked():
			a.deadline = max(a.deadline, now+momentWait)
		case now > a.deadline && d.awaitsDeadLetter():
			d.skipForLackOfDeadLetters(now)
		case now > a.deadline:
			d.skip(now, "its moment did not come", false)
		}
	}
	if d.isIncident() && !d.awaitsConsumers && d.current == nil {
		d.releaseFreshInputs(now)
	}
	if due := d.inputs.due(now); due > d.released {
		d.released = due
		d.target.Release(float64(due) / float64(d.inputs.total))
	}
}

func (d *Director) faultsEnd() time.Duration { return d.plan.Phases.FaultsEnd().D() }

func (d *Director) branched(now time.Duration) bool {
	return d.plan.Branch != nil && now >= d.plan.Branch.At.D()
}

// patience returns how long the current fault waits for progress. That is short if no instance runs,
// or if the program is able to work and there is no input left to give it.
func (d *Director) patience(now time.Duration) time.Duration {
	running := slices.ContainsFunc(d.observer.Log().Processes, func(p traffic.Process) bool { return p.To == 0 || p.To > now-cycleTime })
	recovering := func(s *service) bool { return s.rebalanced > now-momentWait || s.blocked() }
	if running && d.awaitsBatch() {
		return progressWait + 2*d.observer.SessionTimeout() + d.waitFor()
	}
	if !running || d.inputs.reserve == 0 && d.firstWork() > 0 && !slices.ContainsFunc(d.services, recovering) {
		return momentWait + cycleTime
	}
	return progressWait + 2*d.observer.SessionTimeout()
}

// firstWork returns when the last of the services that handle records started to do so, or 0.
func (d *Director) firstWork() (at time.Duration) {
	for _, s := range d.services {
		at = max(at, s.firstWork)
	}
	return at
}

// advance starts the next fault. After the last one, it schedules the remaining inputs.
func (d *Director) advance(now time.Duration) {
	if len(d.pending) == 0 {
		end := d.faultsEnd()
		if d.current = nil; d.isIncident() {
			end = max(end, now+flowTime)
			d.recovery.since = end
		}
		d.inputs.schedule(d.inputs.reserve, now, end)
		return
	}
	a := &attempt{AimedFault: d.pending[0], planned: d.pending[0].Moment, since: max(now, d.plan.Phases.Calm.D())}
	if !onConnections(a.Kind) { // it must neither overlap the plan's kills, nor hide the service from other faults
		a.since = max(now, d.faultsEnd())
	}
	d.current, d.pending = a, d.pending[1:]
}

func (d *Director) skip(now time.Duration, reason string, inapplicable bool) {
	d.recordSkip(reason, inapplicable)
	d.target.Notify(fmt.Sprintf("at %v: the aimed fault %q is skipped, because %s", now.Round(time.Millisecond), d.current.AimedFault, reason))
	d.advance(now)
}

func (d *Director) abandon(now time.Duration, reason string) {
	d.target.Notify(fmt.Sprintf("at %v: the remaining aimed faults are skipped, because %s", now.Round(time.Millisecond), reason))
	d.recordSkip(reason, false)
	d.pending = nil
	d.advance(now)
}

// serviceFor returns a service that has shown the moment of a fault, or nil. Consecutive seeds take turns.
func (d *Director) serviceFor(f chaos.AimedFault) *service {
	candidates := slices.DeleteFunc(slices.Clone(d.services), func(s *service) bool { return !s.isTargetOf(f) || !s.seen[s.eventFor(f)] })
	if len(candidates) == 0 {
		return nil
	}
	return candidates[d.plan.Seed%uint64(len(candidates))]
}

// awaitProgress arms the current fault as soon as its service is ready for it.
func (d *Director) awaitProgress(now time.Duration) {
	a := d.current
	s := d.serviceFor(a.AimedFault)
	switch {
	case now < a.since:
	case s != nil && s.firstWork > 0 && (a.Moment == chaos.DuringRebalance || a.Moment == chaos.WhileResuming): // the previous fault causes it
		d.arm(s, now)
	case slices.ContainsFunc(d.services, (*service).blocked):
		a.working = 0
	case s == nil && d.firstWork() > 0:
		d.replaceMoment(now)
	case a.Kind == chaos.AimedStall && d.expectsMember(s, now): // a rebalance suspends automatic commits
	case isOutage(a.AimedFault) && d.expectsMember(s, now): // a second owner would repeat a dropped record
	case d.isIncident() && slices.ContainsFunc(d.services, func(s *service) bool { return d.expectsMember(s, now) }):
	case a.RefuseFallbacks && s != nil && len(d.fallbackTopics()) == 0:
		d.skip(now, "the program has no retry or dead-letter topic", true)
	case s == nil || s.lastWork <= max(a.since, s.rebalanced):
		d.probe(now)
	case a.Kind == chaos.AimedStall && !s.seen[traffic.Producing] && len(d.peersOf(s)) == 0:
		d.skip(now, "the program has no output that can stall", true)
	case isOutage(a.AimedFault): // the last record must be finished by then
		d.arm(s, now+time.Second)
	case !interruptsHandler(a.AimedFault):
		d.arm(s, now)
	case s.committer.commits[0] > max(a.since, s.rebalanced):
		a.expected = s.committer
		d.arm(s, a.expected.nextCommit(now+commitLead)-commitLead)
	case a.working == 0:
		a.working = now
	case now > a.working+cycleTime:
		d.arm(s, now)
	}
}

// expectsMember reports whether a new, restarted or partitioned instance has yet to join its group.
func (d *Director) expectsMember(s *service, now time.Duration) bool {
	return slices.ContainsFunc(d.observer.Log().Processes, func(p traffic.Process) bool {
		in := d.instances[p.Instance]
		return in != nil && in.service == s && s.seen[traffic.Rebalancing] && max(p.From, p.To, in.cutUntil) > max(in.joined, now-joinWait)
	})
}

// probe releases single records at growing intervals, because an idle service shows no progress.
func (d *Director) probe(now time.Duration) {
	if a := d.current; now >= max(a.nextProbe, d.faultsEnd()) {
		d.inputs.schedule(1, now, now)
		a.nextProbe = now + min(2*time.Second+now-a.since, momentWait)
	}
}

// replaceMoment handles a fault whose moment no service has shown, once they have had the time. A
// program that never commits is still killed while it works.
func (d *Director) replaceMoment(now time.Duration) {
	switch a := d.current; {
	case now < d.absenceTime():
	case a.Moment == chaos.BeforeCommit && d.serviceFor(chaos.AimedFault{Moment: chaos.WhileProducing, Service: a.Service}) != nil:
		a.Moment = chaos.WhileProducing
	case a.Moment == chaos.BeforeCommit && !onConnections(a.Kind):
		a.Moment = chaos.AfterFetch
	case a.Service != "":
		d.skip(now, noSuchRequest, true)
	case slices.Contains(d.absent, a.Moment):
		d.advance(now)
	default:
		d.absent = append(d.absent, a.Moment)
		d.target.Notify(fmt.Sprintf("at %v: faults %s are skipped while the program sends no such request", now.Round(time.Millisecond), moments[a.Moment].text))
		d.advance(now)
	}
}

// addKillsAroundOutput adds to a kill before a commit one that loses a send, and one that follows a send. A
// service may also commit in a way that Kafka doesn't see, such as by marking the rows of an outbox. A
// generated plan, whose faults name no service, has them only for a service that commits no offsets.
func (d *Director) addKillsAroundOutput(s *service) {
	a := d.current
	if a.planned != chaos.BeforeCommit || a.Kind != chaos.AimedKill || !s.seen[traffic.Producing] {
		return
	}
	kill := func(m chaos.Moment) chaos.AimedFault {
		return chaos.AimedFault{Moment: m, Kind: a.Kind, For: a.For, Service: s.name}
	}
	switch {
	case a.Moment == chaos.WhileProducing || !s.seen[traffic.Fetched]: // The current kill loses a send.
		d.pending = slices.Insert(slices.Clone(d.pending), 0, kill(afterOutput))
	case a.Service != "":
		d.pending = slices.Insert(slices.Clone(d.pending), 0, kill(chaos.WhileProducing), kill(afterOutput))
	}
}

// arm schedules the inputs that lead to the moment of the current fault.
func (d *Director) arm(s *service, from time.Duration) {
	d.addKillsAroundOutput(s)
	a := d.current
	weights := 1 + weight(a.AimedFault) // some records follow the last fault
	for _, f := range d.pending {
		if d.serviceFor(f) != nil || from < d.firstWork()+cycleTime {
			weights += weight(f)
		} else if f.Moment == chaos.BeforeCommit && s.seen[traffic.Producing] { // see replaceMoment and addKillsAroundOutput
			weights += weight(chaos.AimedFault{Moment: chaos.WhileProducing}) + weight(chaos.AimedFault{Moment: afterOutput})
		}
	}
	a.service, a.armed, a.deadline = s, from, max(from, d.faultsEnd())+d.waitFor()
	a.burst = max(1, d.inputs.reserve*weight(a.AimedFault)/weights)
	switch {
	case isOutage(a.AimedFault): // the first batch is small, so that its commit soon shows a surrender
		d.inputs.schedule(a.burst, from, from+outageInputTime)
	case a.Instance != 0:
		a.expected = d.instances[chaos.InstanceName(a.Service, a.Instance)]
		d.inputs.schedule((a.burst+1)/2, from, from)
		d.inputs.schedule(a.burst/2, from, from+a.For.D()+cycleTime)
	case a.Kind == chaos.AimedISRShrink:
		d.inputs.schedule((a.burst+3)/4, from, from+recoveryTime)
	case a.Moment == chaos.WhileProducing: // the rest follows when the first request is in flight
		d.inputs.schedule((a.burst+3)/4, from, from)
	case interruptsHandler(a.AimedFault): // a batch occupies a slow handler, and a stream a fast one
		d.inputs.schedule((a.burst+1)/2, from, from)
		d.inputs.schedule(a.burst/2, from+commitLead/2, from+commitLead)
	default:
		d.inputs.schedule(a.burst, from, from)
	}
}

// observe handles an event, which may be the moment of the current fault.
func (d *Director) observe(e traffic.Event) {
	in, a := d.instances[e.Instance], d.current
	in.record(e)
	d.reviseSkips()
	switch {
	case a == nil || a.service == nil || e.At < a.armed:
	case a.RefuseFallbacks && a.strike != nil:
		d.refuseFallback(e)
	case a.Instance != 0 && a.expected != in, a.Instance == 0 && a.service != in.service:
	case a.Kind == chaos.AimedRefusal && (e.Kind != moments[a.Moment].event || !d.canRefuse(e)):
	case a.strike != nil:
		d.widenStrike(e)
	case e.Kind != in.service.eventFor(a.AimedFault), d.branched(e.At), a.Kind == chaos.AimedRejection && e.Reject == nil:
	case a.Kind == chaos.AimedISRShrink && e.FailAfterAppend == nil:
		d.skip(e.At, "the program does not use acks=all", true)
	case (e.Kind == traffic.Committing || e.Kind == traffic.SendingOffsets) && in.worked < a.armed: // it does not cover the burst
	case a.expected != nil && a.expected != in && e.At < a.armed+2*commitLead:
	default:
		d.startStrike(e)
	}
}

// interruptsHandler reports whether a fault needs a record that is in progress during a commit.
func interruptsHandler(f chaos.AimedFault) bool {
	return f.Moment == chaos.AfterCommit && !onConnections(f.Kind)
}

// onConnections reports whether a kind acts on connections, and not on an instance.
func onConnections(kind chaos.AimedKind) bool {
	return kind == chaos.AimedLostRequests || kind == chaos.AimedLostResponses || returnsErrors(kind)
}

// returnsErrors reports whether a kind makes requests fail, and leaves their connections intact.
func returnsErrors(kind chaos.AimedKind) bool {
	return kind == chaos.AimedRejection || kind == chaos.AimedISRShrink || kind == chaos.AimedRefusal
}
