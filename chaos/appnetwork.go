package chaos

import (
	"fmt"
	"slices"
	"time"
)

// A NetworkFault affects the links between an instance of an app and some of its peers.
type NetworkFault struct {
	At       Duration         `json:"at"`
	For      Duration         `json:"for,omitzero"` // zero for NetworkReset
	Kind     NetworkFaultKind `json:"kind"`
	Instance string           `json:"instance"` // for example "billing-2"
	// Peer is PeerAll, PeerBrokers, a broker such as "node-2", a service, an instance, or one of
	// App.Peers.
	Peer  string   `json:"peer"`
	Delay Duration `json:"delay,omitzero"` // for NetworkDelay, in each direction
}

// A NetworkFaultKind is what a NetworkFault does to its links.
type NetworkFaultKind string

// The kinds of network fault.
const (
	NetworkPartition NetworkFaultKind = "partition" // nothing passes in either direction
	NetworkCutOut    NetworkFaultKind = "cut-out"   // what the instance sends does not arrive
	NetworkCutIn     NetworkFaultKind = "cut-in"    // what the peers send does not arrive
	NetworkDelay     NetworkFaultKind = "delay"     // data arrives late
	NetworkReset     NetworkFaultKind = "reset"     // open connections are reset
	NetworkRefuse    NetworkFaultKind = "refuse"    // open connections are reset, and new ones fail
)

// The peers of a NetworkFault that are not machines or services.
const (
	PeerAll     = "all"
	PeerBrokers = "brokers"
)

// networkDelayMax is the longest delay of a link.
const networkDelayMax = Duration(10 * time.Second)

// End returns the time at which the links are restored.
func (f NetworkFault) End() Duration { return f.At + f.For }

// Affects reports whether the fault applies to what one machine sends to another. Brokers are named
// node-1, node-2 and so on.
func (f NetworkFault) Affects(from, to string) bool {
	return from != to &&
		(from == f.Instance && f.Kind != NetworkCutIn && f.hasPeer(to) || to == f.Instance && f.Kind != NetworkCutOut && f.hasPeer(from))
}

func (f NetworkFault) hasPeer(machine string) bool {
	service := serviceOf(machine)
	return f.Peer == PeerAll || f.Peer == machine || f.Peer == service || f.Peer == PeerBrokers && service == nodeService
}

// Machines returns the instance, followed by the other instances that the fault selects by their name
// or service.
func (f NetworkFault) Machines(a *App) []string {
	names := []string{f.Instance}
	for _, in := range a.AllInstances() {
		if in.Name != f.Instance && f.Peer != PeerAll && f.hasPeer(in.Name) {
			names = append(names, in.Name)
		}
	}
	return names
}

// Effect describes the fault without its times, such as "partition billing-2 from brokers".
func (f NetworkFault) Effect() string {
	peer := f.Peer
	if peer == PeerAll {
		peer = "all others"
	}
	switch f.Kind {
	case NetworkCutOut:
		return fmt.Sprintf("drop traffic from %s to %s", f.Instance, peer)
	case NetworkCutIn:
		return fmt.Sprintf("drop traffic from %s to %s", peer, f.Instance)
	case NetworkDelay:
		return fmt.Sprintf("delay traffic between %s and %s by %s", f.Instance, peer, f.Delay)
	case NetworkRefuse:
		return fmt.Sprintf("refuse connections between %s and %s", f.Instance, peer)
	case NetworkReset:
		return fmt.Sprintf("reset connections between %s and %s", f.Instance, peer)
	}
	return fmt.Sprintf("%s %s from %s", f.Kind, f.Instance, peer)
}

// String describes the fault in one line.
func (f NetworkFault) String() string {
	if f.For == 0 {
		return fmt.Sprintf("%s %s", f.At, f.Effect())
	}
	return fmt.Sprintf("%s %s for %s", f.At, f.Effect(), f.For)
}

// hasValidPeer reports whether the peer exists, in a cluster with the given number of nodes.
func (f NetworkFault) hasValidPeer(a *App, nodes int) bool {
	for number := 1; number <= nodes; number++ {
		if f.Peer == InstanceName(nodeService, number) {
			return true
		}
	}
	return f.Peer == PeerAll || f.Peer == PeerBrokers || a.hasService(f.Peer) || slices.Contains(a.Peers, f.Peer) ||
		f.Peer != f.Instance && a.hasInstance(f.Peer)
}

func (f NetworkFault) check(a *App, c *Cluster, phases Phases) error {
	kinds := []NetworkFaultKind{NetworkPartition, NetworkCutOut, NetworkCutIn, NetworkDelay, NetworkReset, NetworkRefuse}
	switch {
	case !slices.Contains(kinds, f.Kind):
		return fmt.Errorf("kind must be one of %v, got %q", kinds, f.Kind)
	case !a.hasInstance(f.Instance):
		return fmt.Errorf("instance %q does not exist", f.Instance)
	case !f.hasValidPeer(a, c.Nodes):
		return fmt.Errorf("peer must be %s, %s, node-1 to node-%d, a service or another instance, got %q", PeerAll, PeerBrokers, c.Nodes, f.Peer)
	case f.For < 0 || f.For > phases.Faults || (f.For == 0) != (f.Kind == NetworkReset):
		return fmt.Errorf("for must be 0 for %s, and otherwise positive and at most %s, got %s", NetworkReset, phases.Faults, f.For)
	case f.Delay < 0 || f.Delay > networkDelayMax || (f.Delay > 0) != (f.Kind == NetworkDelay):
		return fmt.Errorf("delay must be positive and at most %s for the kind %s, and otherwise 0, got %s", networkDelayMax, NetworkDelay, f.Delay)
	case f.At < phases.Calm || f.At > phases.FaultsEnd()-f.For:
		return fmt.Errorf("must be within the fault phase, from %s to %s, got %s to %s", phases.Calm, phases.FaultsEnd(), f.At, f.End())
	}
	return nil
}
