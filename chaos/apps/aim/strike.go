package aim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

// afterOutput is the moment at which an output takes effect, and its response never arrives. No plan
// names it; see addKillsAroundOutput.
const afterOutput chaos.Moment = "after-output"

// moments holds the event that shows each moment, and the delay from there to a fault of the instance.
var moments = map[chaos.Moment]struct {
	event traffic.EventKind
	delay time.Duration
	text  string
}{
	chaos.AfterFetch:      {traffic.Fetched, TickInterval / 2, "directly after a fetch"},
	chaos.WhileProducing:  {traffic.Producing, cycleTime, "with produce requests in flight"}, // it may commit meanwhile
	chaos.BeforeCommit:    {traffic.Committing, 0, "before its commit arrives"},
	chaos.AfterCommit:     {traffic.Committing, 0, "directly after a commit"},
	chaos.DuringRebalance: {traffic.Rebalancing, 0, "during a rebalance"},
	chaos.WhileResuming:   {traffic.Resuming, 0, "during a request for committed offsets"},
	chaos.WhileCommitting: {traffic.SendingOffsets, 0, "that commit offsets"},
	chaos.WhileWorking:    {traffic.Fetched, TickInterval / 2, "while the program works"},
	afterOutput:           {traffic.Producing, 0, "after a send, before its response arrives"},
}

// actions describes the kinds whose names do not fit in a sentence.
var actions = map[chaos.AimedKind]string{
	chaos.AimedRejection:     "reject the first requests of",
	chaos.AimedISRShrink:     "delay and fail the appended batches of",
	chaos.AimedLostRequests:  "lose the requests of",
	chaos.AimedLostResponses: "lose the responses to",
	chaos.AimedStall:         "stall the outputs of",
	chaos.AimedRefusal:       "refuse the requests of",
}

const (
	// drainTime is how long an instance is suspended before its kill, so that its last request arrives.
	// An outage of the brokers gives its last response the same time.
	drainTime = 200 * time.Millisecond
	// retryTime covers the usual backoff of a producer, during which a new record can overtake a retry.
	retryTime = 150 * time.Millisecond
	// recoveryTime is how long records follow a shrunken ISR without another fault. A producer that has
	// given up on an appended batch must not reuse its sequence numbers for them.
	recoveryTime = 2 * time.Second
)

// A strike is an aimed fault in progress.
type strike struct {
	instance string        // the one that has shown the moment
	entry    int           // the index of its latest step in Log.Faults
	until    time.Duration // when its next step is due
	hit      bool          // the fault of the instance has been scheduled
	links    []traffic.Link
	requests int // those that the links have affected

	cuts      []chaos.NetworkFault // those of an outage
	nextCheck time.Duration        // when watchOutage next acts
	// refusedSince holds when each retry or dead-letter topic was first refused.
	refusedSince map[string]time.Duration
}

func (d *Director) entry() *traffic.Fault { return &d.observer.Log().Faults[d.current.strike.entry] }

func (d *Director) startStrike(e traffic.Event) {
	a := d.current
	s := &strike{until: e.At + moments[a.Moment].delay, instance: e.Instance}
	switch a.strike = s; {
	case a.Kind == chaos.AimedOutage:
		d.startOutage(e.At)
	case a.Kind == chaos.AimedPause: // a fast program must not finish the records first
		s.until = e.At
	case onConnections(a.Kind):
		s.until = e.At + a.For.D()
		d.addEntry(e.At, a.Kind)
		d.hitLink(e)
	case a.Kind == chaos.AimedStall:
		s.until = e.At + cycleTime
		d.addEntry(e.At, a.Kind)
		d.cutPeers(e.At)
	case a.Moment == chaos.WhileProducing:
		d.addEntry(e.At, chaos.AimedLostRequests)
		d.hitLink(e)
	case a.Moment == chaos.BeforeCommit, a.Moment == afterOutput:
		d.hitLink(e)
	}
	switch {
	case isOutage(a.AimedFault):
	case a.Kind == chaos.AimedISRShrink:
		d.inputs.schedule(a.burst*3/4, s.until, s.until+recoveryTime)
	case a.Moment == chaos.WhileProducing:
		d.inputs.schedule(a.burst/2, e.At, s.until)
		d.inputs.schedule(a.burst/4, s.until-TickInterval, s.until+retryTime)
	}
	d.continueStrike(e.At)
}

// addEntry logs and announces the step of the strike that starts now.
func (d *Director) addEntry(now time.Duration, kind chaos.AimedKind) {
	s := d.current.strike
	s.entry = d.observer.AddFault(traffic.Fault{From: now, To: s.until, Kind: string(kind), Aimed: true})
	d.addMachine(now, s.instance)
}

// addMachine adds an instance to the current entry, and announces its part of the fault.
func (d *Director) addMachine(now time.Duration, name string) {
	entry := d.entry()
	entry.Machines = append(entry.Machines, name)
	entry.Text = d.describe(entry.Machines...)
	d.target.Notify("fault " + traffic.Fault{From: now, To: entry.To, Text: d.describe(name)}.String())
}

// describe returns the text of the current entry for some instances.
func (d *Director) describe(names ...string) string {
	a, kind := d.current, d.entry().Kind
	when := moments[a.Moment].text
	if a.Kind == chaos.AimedStall && a.strike.hit {
		when = "with its outputs stalled"
	} else if isOutage(a.AimedFault) {
		when = "that produce records"
	}
	return fmt.Sprintf("%s %s %s", cmp.Or(actions[chaos.AimedKind(kind)], kind), strings.Join(names, ", "), when)
}

// peersOf returns the dependencies, endpoints and other services that a service may call.
func (d *Director) peersOf(s *service) []string {
	peers := slices.Clone(d.plan.App.Peers)
	for i, other := range d.plan.App.AllServices() {
		if d.services[i] != s {
			peers = append(peers, other.Name)
		}
	}
	return peers
}

// cutPeers separates a stalled instance from its peers until it restarts. A reset while it is down
// discards what it has sent, which would otherwise arrive in the end.
func (d *Director) cutPeers(now time.Duration) {
	a := d.current
	for _, peer := range d.peersOf(a.service) {
		f := chaos.NetworkFault{At: chaos.Duration(now), For: chaos.Duration(cycleTime+drainTime) + a.For, Kind: chaos.NetworkPartition, Instance: a.strike.instance, Peer: peer}
		d.target.Cut(f)
		d.target.Cut(chaos.NetworkFault{At: f.End() - a.For/2, Kind: chaos.NetworkReset, Instance: f.Instance, Peer: peer})
		d.entry().BeyondCluster = true
	}
}

// widenStrike extends a fault of requests to a further one, which may use another connection.
func (d *Director) widenStrike(e traffic.Event) {
	a, s := d.current, d.current.strike
	switch {
	case a.Kind != chaos.AimedRefusal && (e.Kind != traffic.Producing || a.Moment != chaos.WhileProducing && a.Kind != chaos.AimedStall):
	case !onConnections(a.Kind):
		if e.Instance == s.instance && !s.hit {
			d.hitLink(e)
		}
	case e.At < s.until:
		if !slices.Contains(d.entry().Machines, e.Instance) {
			d.addMachine(e.At, e.Instance)
		}
		d.hitLink(e)
		d.entry().Text = fmt.Sprintf("%s (%d)", d.describe(d.entry().Machines...), s.requests)
	}
}

// hitLink applies the current fault to the connection of an event, from that event's request on.
func (d *Director) hitLink(e traffic.Event) {
	s := d.current.strike
	s.requests++
	switch kind := d.current.Kind; {
	case kind == chaos.AimedRefusal:
		e.Refuse()
		e.Link.HoldResponses(e.At + refusalDelay)
		return
	case kind == chaos.AimedISRShrink:
		if e.FailAfterAppend != nil {
			e.FailAfterAppend()
			e.Link.HoldResponses(s.until)
		}
		return
	case slices.Contains(s.links, e.Link):
		return
	case kind == chaos.AimedLostResponses, d.current.Moment == afterOutput:
		e.Link.DropResponses()
	case kind != chaos.AimedRejection:
		e.Link.DropRequests()
	case e.Reject == nil:
		return
	default:
		e.Reject()
		e.Link.HoldResponses(s.until)
	}
	s.links = append(s.links, e.Link)
}

func (d *Director) continueStrike(now time.Duration) {
	if isOutage(d.current.AimedFault) {
		d.watchOutage(now)
	}
	switch s, kind := d.current.strike, d.current.Kind; {
	case now < s.until, kind == chaos.AimedISRShrink && now < s.until+recoveryTime:
	case !s.hit && !onConnections(kind):
		if kind == chaos.AimedStall {
			kind = chaos.AimedKill
		}
		s.hit, s.until = true, d.hitInstance(now, s.instance).D()
		d.addEntry(now, kind)
		if kind == chaos.AimedStop {
			s.until -= 3 * TickInterval // the next fault must be armed before the instance rejoins
		}
	default:
		for _, link := range s.links {
			if !returnsErrors(kind) {
				link.Reset()
			}
		}
		for _, cut := range s.cuts {
			d.target.SetCut(cut, false)
		}
		if d.current.RefuseFallbacks {
			d.noteUnrefusedFallbacks()
		}
		d.advance(now)
	}
}

// hitInstance schedules the current fault for an instance, and returns its end.
func (d *Director) hitInstance(now time.Duration, name string) chaos.Duration {
	a, in, at := d.current, d.instances[name], chaos.Duration(now)
	if a.Kind == chaos.AimedPause {
		in.cutUntil = now + a.For.D() + min(d.observer.SessionTimeout(), pauseMax)
		d.target.Pause(name, in.cutUntil-now)
		return chaos.Duration(in.cutUntil)
	}
	if a.Kind == chaos.AimedPartition {
		length := a.For + chaos.Duration(min(d.observer.SessionTimeout(), progressWait))
		f := chaos.NetworkFault{At: at, For: length, Kind: chaos.NetworkPartition, Instance: name, Peer: chaos.PeerBrokers}
		d.target.Cut(f)
		in.cutUntil = f.End().D()
		return f.End()
	}
	k := chaos.Kill{At: at, For: a.For, Service: in.Service.Name, Instance: in.Number, Graceful: a.Kind == chaos.AimedStop}
	if !k.Graceful {
		k.At += chaos.Duration(drainTime)
	}
	d.target.Kill(k)
	return k.End()
}
