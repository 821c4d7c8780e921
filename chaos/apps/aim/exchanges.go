package aim

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"
	"strings"
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

// A cut at a fixed time nearly always finds a service idle, and so loses the response to the first
// request of its next transaction, which then has no effect. The response that matters is a later one,
// such as that to COMMIT. So an incident with flaky dependencies also loses one response at each
// position in the exchange between a service and a dependency.
//
// Positions are told apart by the sizes of messages, which works for any protocol, and through TLS.

const (
	// exactBytes is the size below which a message, such as BEGIN or COMMIT, is assumed to have no data.
	exactBytes = 48
	// responsesBetweenLosses lets a service reconnect and repeat its work before it is hit again.
	responsesBetweenLosses = 6
	// lossesMax limits the lost responses of one caller.
	lossesMax = 24
)

// A position holds the size classes of a request and of the messages before it on its connection. Those
// distinguish the COMMIT of one transaction from that of another.
type position struct {
	requests [3]int // the latest is first
	response int
}

// sizeClass gives similar sizes one class, because they usually differ only in a statement's values.
func sizeClass(bytes int) int {
	if bytes < exactBytes {
		return bytes
	}
	return exactBytes + bits.Len(uint(bytes))
}

// A caller is a service in its relation to one dependency.
type caller struct {
	service, peer string
	seen, hit     map[position]bool // during the faults
	spare         int               // the responses that pass before the next loss
	calledLate    bool              // it got a response after the faults
}

// An Exchange follows one connection from an instance to a dependency. It needs the same exclusive
// access as its director.
type Exchange struct {
	director *Director
	caller   *caller
	instance string
	last     position // of the last request that got a response
	// The bytes of the request that awaits its response, and of the response before it.
	sent, received int
}

// NewExchange returns the exchange of a new connection, or nil if the plan loses none of its responses.
func (d *Director) NewExchange(instance, peer string) *Exchange {
	in := d.instances[instance]
	if in == nil || !d.isIncident() || !d.plan.App.Incident.FlakyEndpoints {
		return nil
	}
	i := slices.IndexFunc(d.callers, func(c *caller) bool { return c.service == in.Service.Name && c.peer == peer })
	if i < 0 {
		i = len(d.callers)
		d.callers = append(d.callers, &caller{service: in.Service.Name, peer: peer, seen: map[position]bool{}, hit: map[position]bool{}})
	}
	return &Exchange{director: d, caller: d.callers[i], instance: instance}
}

// Sent counts data that the instance has sent.
func (e *Exchange) Sent(bytes int) { e.sent += bytes }

// LosesResponse is called when the dependency has sent data. If it returns true, that data must be
// dropped, and the connection reset.
func (e *Exchange) LosesResponse(now time.Duration, bytes int) bool {
	if e.sent == 0 { // a greeting, or the rest of a response
		e.received += bytes
		return false
	}
	d, c, sent := e.director, e.caller, e.sent
	at := position{[3]int{sizeClass(sent), e.last.requests[0], e.last.requests[1]}, sizeClass(e.received)}
	e.last, e.sent, e.received = at, 0, bytes
	switch end := d.recovery.since; {
	case now < d.plan.Phases.Calm.D() || end == 0:
		return false
	case now >= end:
		c.calledLate = true
		return false
	}
	c.seen[at] = true
	if c.hit[at] || c.spare > 0 || len(c.hit) == lossesMax {
		c.spare = max(c.spare-1, 0)
		return false
	}
	c.hit[at], c.spare = true, responsesBetweenLosses
	text := fmt.Sprintf("lose the response of %s to a request of %d bytes from %s", c.peer, sent, e.instance)
	d.observer.AddFault(traffic.Fault{From: now, To: now, Kind: string(chaos.AimedLostResponses), Machines: []string{e.instance}, Text: text, BeyondCluster: true, Aimed: true})
	d.target.Notify(fmt.Sprintf("fault %v %s", now.Round(time.Millisecond), text))
	return true
}

// Hits returns a line for each service that has connected to a dependency. spared holds the reasons why
// the incident proves nothing about some of them.
func (d *Director) Hits() (lines, spared []string) {
	for _, c := range d.callers {
		switch cause := d.describeInterruption(c); {
		case len(c.hit) > 0:
			lines = append(lines, fmt.Sprintf("hits: %s lost a response of %s at %d of the %d positions in their exchange", c.service, c.peer, len(c.hit), len(c.seen)))
		case c.calledLate:
			lines = append(lines, fmt.Sprintf("hits: %s lost no response of %s: not reached", c.service, c.peer))
			spared = append(spared, fmt.Sprintf("no position in the calls of %s to %s was hit, because it got no response during the faults%s",
				c.service, c.peer, cmp.Or(cause, "; use more inputs, or a shorter batch interval")))
		default:
			lines = append(lines, fmt.Sprintf("hits: %s got no response of %s during or after the faults%s", c.service, c.peer, cause))
		}
	}
	slices.Sort(lines)
	slices.Sort(spared)
	return lines, spared
}

// describeInterruption returns a clause if an instance of a caller has exited since the faults began,
// or "". A call on a connection that a timed fault has reset fails without any traffic.
func (d *Director) describeInterruption(c *caller) string {
	log := d.observer.Log()
	for _, p := range log.Processes {
		if p.Service != c.service || !strings.HasPrefix(p.End, "exited") || p.To < d.plan.Phases.Calm.D() || log.Stopped > 0 && p.To >= log.Stopped {
			continue
		}
		exit := fmt.Sprintf("%s %s at %v", p.Instance, p.End, p.To.Round(time.Millisecond))
		for _, f := range d.plan.App.NetworkFaults {
			if at := f.At.D(); f.Kind == chaos.NetworkReset && f.Peer == c.peer && slices.Contains(f.Machines(d.plan.App), p.Instance) && p.From <= at && at <= p.To {
				return fmt.Sprintf("; a fault reset its connections at %v, and %s", at.Round(time.Millisecond), exit)
			}
		}
		return "; " + exit
	}
	return ""
}
