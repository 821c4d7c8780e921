package vitals

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/protocol/link"
	"odradek/broker/wire"
)

// An expired certificate or a new firewall rule can go unnoticed for as long as the open connections
// work. A new leader needs new connections, so the controller must know of such a fault before it moves a
// leadership that it could leave in place.

// startDial tries a new connection to those peers where the last one has failed, and to only one other in
// turn, so that the cost does not grow with the cluster. m.mu is held.
func (m *Monitor) startDial(ctx context.Context, active []int32) {
	own, _ := slices.BinarySearch(active, m.cfg.NodeID) // so that the nodes choose different peers
	for i, id := range active {
		p := m.peers[id]
		if p.dialing || p.dialErr == nil && i != (own+m.ticks/patienceTicks)%len(active) {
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
