package controller

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"odradek/broker/controller/internal/raftnode"
)

// controllersCheck is the interval at which a node that opens reverse connections (see
// raftnode.Listener.Offer) refreshes its list of controllers.
const controllersCheck = 5 * time.Second

// offerConnections keeps idle connections to every controller until ctx is done.
func (c *Controller) offerConnections(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	offering := map[string]context.CancelFunc{}
	withdraw := func() {
		for _, cancel := range offering {
			cancel()
		}
		clear(offering)
	}
	defer withdraw()
	for ctx.Err() == nil {
		leaderChanged := c.leaderChanged.Next()
		addresses := c.knownControllers()
		for _, address := range addresses {
			if offering[address] != nil {
				continue
			}
			to, cancel := context.WithCancel(ctx)
			offering[address] = cancel
			running.Go(func() { c.listener.Offer(to, address) })
		}
		for address, cancel := range offering {
			if !slices.Contains(addresses, address) {
				cancel()
				delete(offering, address)
			}
		}
		select {
		case <-leaderChanged:
		case <-time.After(controllersCheck):
			if c.raft.LeaderAddress() == "" { // The idle connections may have died silently.
				withdraw()
			}
		case <-ctx.Done():
		}
	}
}

// knownControllers returns the addresses of all potential quorum leaders: those from
// Controller.seeds, and those of the voters in the Raft configuration.
func (c *Controller) knownControllers() []string {
	known := map[string]bool{}
	for _, address := range c.seeds() {
		known[address] = true
	}
	for _, voter := range c.raft.Voters() {
		known[raftnode.Dialable(voter.Address)] = true
	}
	return slices.Sorted(maps.Keys(known))
}
