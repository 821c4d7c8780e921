package faults

import (
	"errors"
	"fmt"

	"odradek/chaos"
	"odradek/chaos/clients"
	"odradek/sim/host"
)

// HandOverClient is the name of the client that requests leader changes. Plans with hand-over
// faults need it.
const HandOverClient = clients.HandOverName

var errNoHandOverClient = errors.New("the simulation has no client named " + HandOverClient)

// HandOver implements chaos.Leaderships. It sends the node numbers to the client, one per line.
func (t *Target) HandOver(act chaos.Act) error {
	client := t.Simulation.Node(HandOverClient)
	if client == nil {
		return errNoHandOverClient
	}
	return t.each(act, func(n *host.Node) { client.Say(fmt.Sprintln(t.number(n))) })
}

// ReportsProbes implements chaos.ProbeReporter.
func (t *Target) ReportsProbes() {}
