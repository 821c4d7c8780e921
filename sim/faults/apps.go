package faults

import (
	"slices"
	"time"

	"odradek/chaos"
	"odradek/sim/host"
	"odradek/sim/netsim"
)

// BeginNetworkFault starts a fault of an app's network.
func (t *Target) BeginNetworkFault(f chaos.NetworkFault) error {
	if f.Kind != chaos.NetworkReset {
		t.appFaults = append(t.appFaults, f)
		if err := t.SetLinks(chaos.Act{}); err != nil || f.Kind != chaos.NetworkRefuse {
			return err
		}
	}
	instance := t.Simulation.Node(f.Instance)
	for _, peer := range t.Simulation.Nodes() {
		if f.Affects(f.Instance, peer.Name()) {
			t.Simulation.Network().ResetLink(instance.Host(), peer.Host())
		}
	}
	return nil
}

// EndNetworkFault ends a fault of an app's network. Its links stay affected by other active faults.
func (t *Target) EndNetworkFault(f chaos.NetworkFault) error {
	if i := slices.Index(t.appFaults, f); i >= 0 {
		t.appFaults = slices.Delete(t.appFaults, i, i+1)
	}
	return t.SetLinks(chaos.Act{})
}

// refusalLatency limits the cost of a program that reconnects without a pause.
const refusalLatency = 25 * time.Millisecond

// applyAppFaults adds the delays of the app's active faults to a link, and reports whether one of
// those faults blocks it.
func (t *Target) applyAppFaults(from, to *host.Node, link *netsim.LinkParams) (blocked bool) {
	for _, f := range t.appFaults {
		switch {
		case !f.Affects(from.Name(), to.Name()):
		case f.Kind == chaos.NetworkRefuse:
			link.Refuses, link.Latency.Base = true, link.Latency.Base+refusalLatency
		default:
			link.Latency.Base += f.Delay.D()
			blocked = blocked || f.Kind != chaos.NetworkDelay
		}
	}
	return blocked
}
