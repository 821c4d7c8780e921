package aim

import (
	"fmt"
	"slices"
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

const (
	// outageInputTime is how long inputs arrive at the start of an outage. A record that does not need
	// the missing part is committed within struggleTime, so a later commit follows failed attempts.
	outageInputTime = 2 * time.Second
	struggleTime    = outageInputTime + cycleTime + time.Second
	// backgroundTime is how long an outage lasts although its records were committed promptly, because
	// the program may still be retrying them.
	backgroundTime = 45 * time.Second
	// restartTime is how long the instance is down whose restart causes a rebalance.
	restartTime = 10 * time.Second
	// refusalDelay slows down a program that repeats a refused request without a pause.
	refusalDelay = 100 * time.Millisecond
	// reactionTime is how long after an outage, a refusal or a pause an exit may be its consequence.
	reactionTime = 30 * time.Second
)

// isOutage reports whether a fault lasts until the program gives up.
func isOutage(f chaos.AimedFault) bool {
	return f.Kind == chaos.AimedOutage || f.Kind == chaos.AimedRefusal && f.Moment == chaos.WhileProducing
}

// ProvokesExit reports whether a fault gives the program a reason to give up at a time.
func (d *Director) ProvokesExit(now time.Duration) bool {
	return slices.ContainsFunc(d.observer.Log().Faults, func(f traffic.Fault) bool {
		kind := chaos.AimedKind(f.Kind)
		return f.Aimed && now < f.To+reactionTime && (kind == chaos.AimedOutage || kind == chaos.AimedRefusal || kind == chaos.AimedPause)
	})
}

// startOutage separates all instances from the peer of the current fault.
func (d *Director) startOutage(now time.Duration) {
	a, s := d.current, d.current.strike
	s.hit, s.until, s.refusedSince = true, now+a.For.D(), map[string]time.Duration{}
	d.provokedSends = d.provokedSends || a.RefuseFallbacks
	entry := traffic.Fault{
		From: now, To: s.until, Kind: string(a.Kind), Text: "refuse all connections to " + a.Peer, Aimed: true, BeyondCluster: a.Peer != chaos.PeerBrokers,
	}
	kind := chaos.NetworkRefuse
	if a.Peer == chaos.PeerBrokers {
		// A reset would discard the fetch response that has started the outage, and leave the program
		// idle. So at first only its requests are lost, and it holds records that it can't finish.
		kind = chaos.NetworkCutOut
	}
	for _, in := range d.plan.App.AllInstances() {
		if in.Service.Name != a.Peer {
			cut := chaos.NetworkFault{At: chaos.Duration(now), For: a.For, Kind: kind, Instance: in.Name, Peer: a.Peer}
			s.cuts, entry.Machines = append(s.cuts, cut), append(entry.Machines, in.Name)
			d.target.SetCut(cut, true)
		}
	}
	s.entry = d.observer.AddFault(entry)
	d.target.Notify("fault " + entry.String())
}

// completeOutage refuses the connections that have so far only lost their requests.
func (d *Director) completeOutage() {
	cuts := d.current.strike.cuts
	for i, before := range cuts {
		if before.Kind == chaos.NetworkCutOut {
			cuts[i].Kind = chaos.NetworkRefuse
			d.target.SetCut(cuts[i], true)
			d.target.SetCut(before, false)
		}
	}
}

// watchOutage causes the rebalance of an outage that has one, and ends any other once the program has
// given up.
func (d *Director) watchOutage(now time.Duration) {
	a, s := d.current, d.current.strike
	if now >= d.entry().From+drainTime {
		d.completeOutage()
	}
	switch {
	case now < s.nextCheck || now >= s.until:
	case a.RefuseFallbacks:
		s.nextCheck = now + time.Second
		if len(d.unrefusedFallbacks(now-fallbackRefusalTime)) == 0 {
			s.until, d.entry().To = now, now
		}
	case !a.Rebalance:
		s.nextCheck = now + time.Second
		if reason := d.findSurrender(now); reason != "" {
			s.until, d.entry().To = now, now
			d.target.Notify(fmt.Sprintf("at %v: the fault ends early, because %s", now.Round(time.Millisecond), reason))
		}
	case now >= d.entry().From+min(cycleTime, a.For.D()/4):
		in, length := d.instances[s.instance], min(restartTime, a.For.D()/2)
		entry := traffic.Fault{
			From: now, To: now + length, Kind: string(chaos.AimedStop), Machines: []string{in.Name}, Text: "stop " + in.Name + " during the outage", Aimed: true,
		}
		s.nextCheck = s.until
		d.observer.AddFault(entry)
		d.target.Notify("fault " + entry.String())
		d.target.Kill(chaos.Kill{At: chaos.Duration(now), For: chaos.Duration(length), Service: in.Service.Name, Instance: in.Number, Graceful: true})
	}
}

// findSurrender returns what shows that the program has given up during the outage, or "". One
// service may not need the missing part, so each that has fetched records must have moved on.
func (d *Director) findSurrender(now time.Duration) string {
	log, from := d.observer.Log(), d.entry().From
	for _, p := range log.Processes {
		if p.To > from {
			return p.Instance + " has exited"
		}
	}
	type position struct {
		service   *service
		partition traffic.Partition
	}
	type span struct{ next, end int64 }
	open := map[position]span{} // the offsets that were fetched for the outage, and are not committed
	for _, f := range log.Fetches {
		if in := d.instances[f.Client]; in != nil && f.Answered >= d.current.armed && len(f.Records) > 0 {
			key := position{in.service, f.Partition}
			offsets, known := open[key]
			if !known {
				offsets.next = f.Records[0].Offset
			}
			open[key] = span{offsets.next, max(offsets.end, f.Records[len(f.Records)-1].Offset+1)}
		}
	}
	struggled := map[*service]bool{}
	for _, c := range log.Commits {
		if in := d.instances[c.Client]; in != nil && c.Sent >= from && c.Answered > 0 && c.Error == 0 && !c.Aborted {
			key := position{in.service, c.Partition}
			if offsets, known := open[key]; known && c.Offset > offsets.next {
				if open[key] = (span{c.Offset, offsets.end}); c.Sent > from+struggleTime {
					struggled[in.service] = true
				}
			}
		}
	}
	for key, offsets := range open {
		if offsets.next < offsets.end && !struggled[key.service] {
			return ""
		}
	}
	if len(open) == 0 || len(struggled) == 0 && now < from+backgroundTime {
		return ""
	}
	return "the program has committed records that arrived during it"
}

// canRefuse reports whether the request of an event may be refused. In a seed, one with a dead letter
// may not.
func (d *Director) canRefuse(e traffic.Event) bool {
	isAlternative := func(topic string) bool { return slices.Contains(d.alternativeTopics(), topic) }
	return e.Refuse != nil && (d.isIncident() || !slices.ContainsFunc(d.producedTopics(e), isAlternative))
}

// producedTopics returns the topics to which the request of the current event writes.
func (d *Director) producedTopics(e traffic.Event) (topics []string) {
	for _, p := range slices.Backward(d.observer.Log().Produces) {
		if p.Sent < e.At || e.Kind != traffic.Producing {
			break
		}
		if p.Client == e.Instance {
			topics = append(topics, p.Partition.Topic)
		}
	}
	return topics
}
