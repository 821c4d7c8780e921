package vitals

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/wire"
	"odradek/internal/protocol/link"
)

// An expired certificate or a new firewall rule can go unnoticed for as long as the open connections
// work. A new leader needs new connections, so the controller must know of such a fault before it moves a
// leadership that it could leave in place.

// dialTicks is the time between two trial connections. Each goes to one peer, so that their cost does not
// grow with the cluster.
const dialTicks = patienceTicks

// startDial tries a new connection to the next peer in turn, and to those where the last one has failed.
// m.mu is held.
func (m *Monitor) startDial(ctx context.Context, active []int32) {
	own, _ := slices.BinarySearch(active, m.cfg.NodeID) // so that the nodes choose different peers
	for i, id := range active {
		p := m.peers[id]
		if p.dialing || p.dialErr == nil && i != (own+m.ticks/dialTicks)%len(active) {
			continue
		}
		p.dialing = true
		m.pings.Go(func() {
			l := m.newLink(p)
			err := l.Use(ctx, p.address, func(*wire.Conn) error {
				return l.Await(ctx, link.Ping(), kmsg.NewPtrApiVersionsResponse(), l.DialTimeout, l.DialTimeout)
			})
			l.Close()
			m.mu.Lock()
			defer m.mu.Unlock()
			p.dialing = false
			p.dialed(err)
		})
	}
}

// checkListeners updates m.rejectsClients in the background.
func (m *Monitor) checkListeners() {
	if m.checkingListeners.Swap(true) {
		return
	}
	go func() {
		defer m.checkingListeners.Store(false)
		m.rejectsClients.Store(m.cfg.RejectsClients())
	}()
}
