package controller

import (
	"strings"
	"sync"

	"github.com/hashicorp/raft"
)

// addressBook redirects Raft's connections to voters that have moved.
//
// The quorum's log has its members' addresses, and only a leader can change them. If most voters
// get new addresses at once, they could never elect one. So a voter that responds at an address in
// this node's configuration is dialed where it says it is, until the log has another address for it.
type addressBook struct {
	mu    sync.Mutex
	moved map[raft.ServerAddress]string // by memberAddress
}

// lookup returns where to dial a memberAddress.
func (b *addressBook) lookup(member raft.ServerAddress) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if address, ok := b.moved[member]; ok {
		return address
	}
	_, where := splitMemberAddress(member)
	return dialable(raft.ServerAddress(where))
}

// set records where a member is, and reports whether that is news.
func (b *addressBook) set(server raft.Server, address string) bool {
	member := memberAddress(server.ID, server.Address)
	if b.lookup(member) == address {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.moved == nil {
		b.moved = map[raft.ServerAddress]string{}
	}
	b.moved[member] = address
	return true
}

// forget removes the redirections that a configuration of the quorum has outdated, so that they
// don't apply if a member returns to an earlier address.
func (b *addressBook) forget(configuration raft.Configuration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for member := range b.moved {
		id, where := splitMemberAddress(member)
		for _, server := range configuration.Servers {
			if server.ID == id && string(server.Address) != where {
				delete(b.moved, member)
			}
		}
	}
}

// locate records the address of a peer that responded at a configured address.
func (c *Controller) locate(peer peerState) {
	for _, server := range c.raft.GetConfiguration().Configuration().Servers {
		if server.ID == serverID(peer.directoryID) && peer.directoryID != c.identity.directoryID && c.listener.book.set(server, peer.address) {
			c.cfg.Logger.Info("a member of the metadata quorum has moved", "node", peer.nodeID, "from", server.Address, "to", peer.address)
		}
	}
}

// Raft rejects a configuration with one address twice, and changes one member at a time. Members
// that exchange addresses therefore pass through an alias: the address, a slash and the member's ID.

func alias(id raft.ServerID, address string) raft.ServerAddress {
	return raft.ServerAddress(address + "/" + string(id))
}

// dialable returns an address of the quorum's configuration without the suffix of an alias.
func dialable(address raft.ServerAddress) string {
	where, _, _ := strings.Cut(string(address), "/")
	return where
}
