package proc

import (
	"sync/atomic"
	"testing"
	"testing/synctest"

	"odradek/chaos"
)

func TestFirewallHoldsOnlyTheAffectedConnections(t *testing.T) {
	for name, c := range map[string]struct {
		kind      chaos.Kind
		conn      relayed
		old, held bool
	}{
		"old connection":  {chaos.LoseConns, relayed{from: 1, to: 2}, true, true},
		"new connection":  {chaos.LoseConns, relayed{from: 1, to: 2}, false, false},
		"follower":        {chaos.BlockPort, relayed{from: 1, to: 2, brokerPort: true}, false, true},
		"outbound":        {chaos.BlockPort, relayed{from: 2, to: 1, brokerPort: true}, true, false},
		"client":          {chaos.BlockPort, relayed{from: chaos.Clients, to: 2, brokerPort: true}, true, false},
		"controller port": {chaos.BlockPort, relayed{from: 1, to: 2}, true, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			target, act := &cluster{links: newLinks(3, nil)}, chaos.Act{Fault: chaos.Fault{Kind: c.kind, For: 1}, Nodes: []int{2}}
			if c.old {
				target.links.add(&c.conn)
			}
			err := target.Apply(act)
			var passed atomic.Bool
			go func() { target.links.awaitFirewall(&c.conn); passed.Store(true) }()
			if synctest.Wait(); err != nil || passed.Load() == c.held {
				t.Errorf("%s: passed %t with error %v, want it held: %t", name, passed.Load(), err, c.held)
			}
			if err := target.Undo(act); err != nil { // The bubble fails if the connection stays held.
				t.Error(err)
			}
		})
	}
}
