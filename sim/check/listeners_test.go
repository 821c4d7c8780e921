package check

import (
	"testing"

	"odradek/chaos/result"
	"odradek/sim/netsim"
)

// Clients must use the client listener, and nodes the other one. Responses and the controller
// listener are not checked.
func TestWrongListeners(t *testing.T) {
	const clients, nodes = 9092, 9094
	for _, c := range []struct {
		from, to string
		port     uint16
		astray   bool
	}{
		{"producer-1", result.NodeName(1), clients, false},
		{result.NodeName(2), result.NodeName(1), nodes, false},
		{result.NodeName(2), result.NodeName(1), 9093, false},
		{result.NodeName(1), "producer-1", 40000, false},
		{"producer-1", result.NodeName(1), nodes, true},
		{result.NodeName(2), result.NodeName(1), clients, true},
	} {
		var found reported
		listeners := NewListeners(clients, nodes, &found)
		for range 2 { // a machine is reported once
			listeners.Sent(0, netsim.End{Host: c.from, Port: 40000}, netsim.End{Host: c.to, Port: c.port})
		}
		if (len(found) == 1) != c.astray || len(found) > 1 {
			t.Errorf("case %+v: got violations %v, want one = %v", c, found, c.astray)
		}
	}
}
