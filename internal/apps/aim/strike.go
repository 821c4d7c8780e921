package aim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"odradek/chaos"
	"odradek/internal/apps/traffic"
)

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
}

const (
	// drainTime is how long an instance is suspended before its kill, so that its last request arrives.
	drainTime = 200 * time.Millisecond
	// retryTime covers the usual backoff of a producer, during which a new record can overtake a retry.
	retryTime = 150 * time.Millisecond
)

// A strike is an aimed fault in progress.
type strike struct {
	entry    int           // its index in Log.Faults
	until    time.Duration // when its next step is due
	hit      bool          // the fault of the instance has been scheduled
	links    []traffic.Link
	requests int // those that the links have affected
}

func (d *Director) entry() *traffic.Fault { return &d.observer.Log().Faults[d.current.strike.entry] }

func (d *Director) startStrike(e traffic.Event) {
	a := d.current
	s := &strike{until: e.At + moments[a.Moment].delay}
	if onConnections(a.Kind) {
		s.until = e.At + a.For.D()
	}
	a.strike, s.entry = s, d.observer.AddFault(traffic.Fault{From: e.At, To: s.until, Kind: string(a.Kind), Machines: []string{e.Instance}, Aimed: true})
	if onConnections(a.Kind) || a.Moment == chaos.BeforeCommit || a.Moment == chaos.WhileProducing {
		d.hitLink(e)
	}
	if a.Moment == chaos.WhileProducing {
		d.inputs.schedule(a.burst/2, e.At, s.until)
		d.inputs.schedule(a.burst/4, s.until-TickInterval, s.until+retryTime)
	}
	d.describeStrike()
	d.continueStrike(e.At)
}

// widenStrike extends a fault of produce requests to a further one, which may use another connection.
func (d *Director) widenStrike(e traffic.Event) {
	a, entry := d.current, d.entry()
	known := slices.Contains(entry.Machines, e.Instance)
	if a.Moment != chaos.WhileProducing || a.strike.hit || !known && !onConnections(a.Kind) {
		return
	}
	if !known {
		entry.Machines = append(entry.Machines, e.Instance)
	}
	d.hitLink(e)
	d.describeStrike()
}

// hitLink applies the current fault to the connection of an event, from that event's request on.
func (d *Director) hitLink(e traffic.Event) {
	s := d.current.strike
	if s.requests++; slices.Contains(s.links, e.Link) {
		return
	}
	switch kind := d.current.Kind; {
	case kind == chaos.AimedLostResponses:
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

func (d *Director) describeStrike() {
	a, entry := d.current, d.entry()
	action := string(a.Kind)
	switch a.Kind {
	case chaos.AimedRejection:
		action = "reject the first requests of"
	case chaos.AimedLostRequests:
		action = "lose the requests of"
	case chaos.AimedLostResponses:
		action = "lose the responses to"
	}
	entry.Text = fmt.Sprintf("%s %s %s", action, strings.Join(entry.Machines, ", "), moments[a.Moment].text)
	if a.Moment == chaos.WhileProducing {
		entry.Text += fmt.Sprintf(" (%d)", a.strike.requests)
	}
}

func (d *Director) continueStrike(now time.Duration) {
	switch s, entry := d.current.strike, d.entry(); {
	case now < s.until:
	case !s.hit && !onConnections(d.current.Kind):
		s.hit, s.until = true, d.hitInstance(now, entry.Machines[0]).D()
		entry.To = s.until
		if d.current.Kind == chaos.AimedStop {
			s.until -= 3 * TickInterval // the next fault must be armed before the instance rejoins
		}
	default:
		for _, link := range s.links {
			if d.current.Kind != chaos.AimedRejection {
				link.Reset()
			}
		}
		d.target.Notify("fault " + entry.String())
		d.advance(now)
	}
}

// hitInstance schedules the current fault for an instance, and returns its end.
func (d *Director) hitInstance(now time.Duration, name string) chaos.Duration {
	a, at := d.current, chaos.Duration(now)
	if a.Kind == chaos.AimedPartition {
		length := a.For + chaos.Duration(min(d.observer.SessionTimeout(), progressWait))
		f := chaos.NetworkFault{At: at, For: length, Kind: chaos.NetworkPartition, Instance: name, Peer: chaos.PeerBrokers}
		d.target.Cut(f)
		return f.End()
	}
	in := d.instances[name]
	k := chaos.Kill{At: at, For: a.For, Service: in.Service.Name, Instance: in.Number, Graceful: a.Kind == chaos.AimedStop}
	if !k.Graceful {
		k.At += chaos.Duration(drainTime)
	}
	d.target.Kill(k)
	return k.End()
}
