package faults

import (
	"slices"

	"odradek/chaos"
	"odradek/sim/netsim"
)

// SetLinks implements chaos.Network. Also call it after adding a machine, because active faults may
// apply to its links.
func (t *Target) SetLinks(chaos.Act) error {
	network := t.Simulation.Network()
	for _, from := range t.Simulation.Nodes() {
		for _, to := range t.Simulation.Nodes() {
			if from == to {
				continue
			}
			link := chaos.Link{From: t.number(from), To: t.number(to)}
			if link.From == chaos.Clients && link.To == chaos.Clients && !slices.Contains(t.Instances, from) && !slices.Contains(t.Instances, to) {
				continue
			}
			params := network.DefaultLink()
			blocked := t.applyAppFaults(from, to, &params)
			for _, act := range t.active {
				switch {
				case t.cutsStore(act, from, to):
					blocked = true
				case !slices.Contains(chaos.Links(act.Fault, act.Nodes, len(t.Brokers)), link):
				case act.Fault.Kind == chaos.Reject:
					params.Refuses = true
				case act.Fault.Kind.Partitions():
					blocked = true
				default:
					slow(&params, act.Fault.Params)
				}
			}
			if blocked {
				network.Block(from.Host(), to.Host())
			} else {
				network.Unblock(from.Host(), to.Host())
			}
			network.SetLink(from.Host(), to.Host(), params)
		}
	}
	return nil
}

// slow adds a fault's delay to a link, and lowers its bandwidth to that of the fault.
func slow(link *netsim.LinkParams, p chaos.Params) {
	if p.BytesPerSecond > 0 && (link.BytesPerSecond == 0 || p.BytesPerSecond < link.BytesPerSecond) {
		link.BytesPerSecond = p.BytesPerSecond
	}
	if p.Delay == nil {
		return
	}
	mean := p.Delay.Mean.D()
	switch p.Delay.Distribution {
	case "exponential":
		link.Latency.Mean += mean
	case "bimodal":
		link.Latency.Base += mean
		link.Latency.Tail = p.Delay.Slow.D()
		link.Latency.TailPPM = uint32(p.Delay.SlowShare * 1e6)
	default:
		link.Latency.Base += mean
	}
}

// eachPair calls do with the two hosts of each link that a fault affects.
func (t *Target) eachPair(act chaos.Act, do func(a, b *netsim.Host)) error {
	links := chaos.Links(act.Fault, act.Nodes, len(t.Brokers))
	for _, a := range t.Simulation.Nodes() {
		for _, b := range t.Simulation.Nodes() {
			link := chaos.Link{From: t.number(a), To: t.number(b)}
			if a != b && (link.From != chaos.Clients || link.To != chaos.Clients) && slices.Contains(links, link) {
				do(a.Host(), b.Host())
			}
		}
	}
	return nil
}

// ResetConnections implements chaos.Connections.
func (t *Target) ResetConnections(act chaos.Act) error {
	return t.eachPair(act, t.Simulation.Network().ResetLink)
}

// LoseConnections implements chaos.Sockets.
func (t *Target) LoseConnections(act chaos.Act) error {
	return t.eachPair(act, func(a, b *netsim.Host) {
		t.lost[act.Index] = append(t.lost[act.Index], t.Simulation.Network().LoseConns(a, b))
	})
}

// RestoreConnections implements chaos.Sockets.
func (t *Target) RestoreConnections(act chaos.Act) error {
	for _, restore := range t.lost[act.Index] {
		restore()
	}
	delete(t.lost, act.Index)
	return nil
}

// SetSockets implements chaos.Sockets. Refusing connections takes precedence over ignoring them.
func (t *Target) SetSockets(chaos.Act) error {
	for i, n := range t.Brokers {
		connects, short := netsim.ConnectsAnswered, uint32(0)
		for f := range t.active.On(i + 1) {
			switch {
			case f.Kind == chaos.NoConnects && f.Params.Refuse:
				connects = netsim.ConnectsRefused
			case f.Kind == chaos.NoConnects && connects == netsim.ConnectsAnswered:
				connects = netsim.ConnectsHang
			case f.Kind == chaos.ShortIO:
				short = max(short, ppm(f.Params.Share))
			}
		}
		n.Host().SetConnects(connects)
		n.Host().SetShort(short)
	}
	return nil
}
