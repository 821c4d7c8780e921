package controller

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/env"
	"odradek/broker/metadata"
)

// Starting at other addresses than those in the metadata.
//
// A node whose configuration names none of the addresses that its disk knows has either moved with
// its cluster, or is a copy whose original still runs there. It can't tell which, and need not: in
// both cases it stops dialing these former addresses, and finds its peers by its configuration. The
// active controller fences the registrations at former addresses, so that neither replicas nor
// clients are sent there. An address is used again once its node makes contact, which a node of the
// original never does.
//
// The former addresses are stored in broker.state, because the metadata still has those of the nodes
// that were not copied. Every node adopts the active controller's list, since it may succeed it.

const (
	// formerTag is a tagged field of BrokerHeartbeat responses. It holds the active controller's
	// former addresses, separated by spaces.
	formerTag = 10_003
	// formerMax limits the number of former addresses. The oldest are dropped first.
	formerMax = 1024
)

var errFormerAddress = errors.New("the address is from before this node was moved or copied, and its configuration does not lead there")

// addressFilter is the controller's network. It rejects connections to former addresses.
type addressFilter struct {
	env.Net
	configured []string // never rejected

	mu     sync.Mutex
	former []string // replaced, never modified
}

// Dial implements env.Net.
func (f *addressFilter) Dial(ctx context.Context, address string) (net.Conn, error) {
	if f.rejects(address) {
		return nil, fmt.Errorf("%s: %w", address, errFormerAddress)
	}
	return f.Net.Dial(ctx, address)
}

func (f *addressFilter) rejects(address string) bool {
	return slices.Contains(f.list(), address) && !slices.Contains(f.configured, address)
}

func (f *addressFilter) list() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.former
}

func (f *addressFilter) set(former []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.former = former[max(len(former)-formerMax, 0):]
}

// admit allows addresses that a running node of this cluster has reported.
func (f *addressFilter) admit(addresses ...string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if overlap(f.former, addresses) {
		f.former = slices.DeleteFunc(slices.Clone(f.former), func(a string) bool { return slices.Contains(addresses, a) })
	}
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(address string) bool { return slices.Contains(b, address) })
}

// controllerAddresses returns the addresses of the controllers that the configuration names.
func (c Config) controllerAddresses() []string {
	if len(c.Controllers)+len(c.Bootstrap) == 0 {
		return []string{c.Advertise}
	}
	return append(slices.Sorted(maps.Values(c.Controllers)), c.Bootstrap...)
}

// detectRelocation sets the former addresses. It must be called before Raft starts.
func (c *Controller) detectRelocation() error {
	configured, previous, former := c.addresses.configured, c.state.Controllers, c.state.Former
	c.state.Controllers = configured
	if c.addresses.set(former); overlap(configured, previous) {
		return nil
	}
	named := append([]string{c.cfg.Advertise}, configured...)
	if overlap(named, former) {
		former = nil // the earlier configuration is back
	}
	log, _ := readLog(c.cfg.Disk, path.Join(c.cfg.Dir, quorumDir)) // openQuorum reports damage
	stored := log.addresses()
	if isPrivate := c.cfg.Advertise == "" && len(stored) == 1; len(stored) > 0 && !isPrivate && !overlap(named, stored) {
		c.cfg.Logger.Info("the configuration names none of the addresses in the metadata: they are not dialed until their nodes make contact", "addresses", stored)
		former = append(former, stored...)
	}
	c.addresses.set(former)
	return c.saveFormer()
}

// adoptFormer takes over the former addresses in the response to a heartbeat. The active controller
// may not know all of this node's, for example after a quorum recovery. Those remain until metadata
// that is as new as this node's registration has a node at them.
func (c *Controller) adoptFormer(resp *kmsg.BrokerHeartbeatResponse) error {
	if c.active.Load() == nil {
		adopted, image := strings.Fields(string(tagged(&resp.UnknownTags, formerTag))), c.Image()
		known := slices.Clone(adopted)
		if self := image.Brokers[c.cfg.NodeID]; self != nil && self.IncarnationID == c.incarnation {
			for _, broker := range image.Brokers {
				known = append(known, broker.ControllerAddress)
			}
		}
		own := slices.DeleteFunc(slices.Clone(c.addresses.list()), func(a string) bool { return slices.Contains(known, a) })
		c.addresses.set(append(own, adopted...))
		c.addresses.admit(c.raft.LeaderAddress())
	}
	return c.saveFormer()
}

func (c *Controller) saveFormer() error {
	former := c.addresses.list()
	if slices.Equal(former, c.state.Former) {
		return nil
	}
	c.state.Former = former
	return c.state.Save()
}

// attachFormer handles a heartbeat that the active controller has accepted from a node.
func (a *active) attachFormer(resp *kmsg.BrokerHeartbeatResponse, sender *metadata.Broker) {
	a.c.addresses.admit(sender.ControllerAddress)
	if former := a.c.addresses.list(); len(former) > 0 {
		resp.UnknownTags.Set(formerTag, []byte(strings.Join(former, " ")))
	}
}

// unfencedAtFormerAddresses returns the nodes that must be fenced because they may be the originals.
func (a *active) unfencedAtFormerAddresses(image *metadata.Image) (ids []int32) {
	for id, broker := range image.Brokers {
		if !broker.Fenced && a.c.addresses.rejects(broker.ControllerAddress) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}
