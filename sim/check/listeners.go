package check

import (
	"fmt"

	"odradek/chaos/result"
	"odradek/sim/clock"
	"odradek/sim/netsim"
)

// Listeners checks clusters that have separate listeners for clients and for brokers: each side
// must be given the addresses of its own listener.
type Listeners struct {
	clients, nodes uint16 // ports
	report         Reporter
	reported       map[string]bool // machines
}

// NewListeners returns the check. clients and nodes are the ports of the two listeners.
func NewListeners(clients, nodes uint16, report Reporter) *Listeners {
	return &Listeners{clients: clients, nodes: nodes, report: report, reported: map[string]bool{}}
}

// Sent is called with the two ends of a connection on which something was sent. A machine that uses
// the wrong listener is reported once.
func (l *Listeners) Sent(at clock.Time, from, to netsim.End) {
	wrong := l.nodes
	if result.IsNode(from.Host) {
		wrong = l.clients
	}
	if to.Port != wrong || l.reported[from.Host] {
		return
	}
	l.reported[from.Host] = true
	l.report.Violate(result.Violation{Kind: "wrong-listener", At: at.Sub(0), Words: fmt.Sprintf("%s connected to %s on port %d, which is the wrong listener", from.Host, to.Host, to.Port)})
}
