package faults

import (
	"errors"

	"odradek/chaos"
	"odradek/chaos/workload"
	"odradek/sim/netsim"
)

// SetBlockedPorts implements chaos.Firewalls.
func (t *Target) SetBlockedPorts(chaos.Act) error {
	for i, to := range t.Brokers {
		only := uint16(0)
		for f := range t.active.On(i + 1) {
			if f.Kind == chaos.BlockPort {
				only = workload.ControllerPort
			}
		}
		for _, from := range t.Brokers {
			if from != to {
				t.Simulation.Network().AllowOnly(from.Host(), to.Host(), only)
			}
		}
	}
	return nil
}

// RejectConnections implements chaos.Rejections.
func (t *Target) RejectConnections(act chaos.Act) error {
	return errors.Join(t.SetLinks(act), t.ResetConnections(act))
}

// SetNameServers implements chaos.NameServers.
func (t *Target) SetNameServers(chaos.Act) error {
	for i, n := range t.Brokers {
		var server netsim.NameServer
		for f := range t.active.On(i + 1) {
			if f.Kind != chaos.NameServer {
				continue
			}
			server.Fails = server.Fails || f.Params.Refuse
			if f.Params.Delay != nil {
				server.Delay += f.Params.Delay.Mean.D()
			}
		}
		n.Host().NameServer = server
	}
	return nil
}
