package raftnode

import (
	"cmp"
	"context"
	"slices"
	"uuid"

	"github.com/hashicorp/raft"
)

// ServerID returns the Raft ID of the member that has a metadata directory.
func ServerID(directory uuid.UUID) raft.ServerID { return raft.ServerID(directory.String()) }

// Servers returns the members in the latest Raft configuration, which may be uncommitted.
func (n *Node) Servers() []raft.Server { return n.GetConfiguration().Configuration().Servers }

// Voters returns the voters among Servers.
func (n *Node) Voters() []raft.Server { return n.votersExcept("") }

// OtherVoters returns the voters except this node.
func (n *Node) OtherVoters() []raft.Server { return n.votersExcept(n.ID) }

func (n *Node) votersExcept(id raft.ServerID) []raft.Server {
	return slices.DeleteFunc(slices.Clone(n.Servers()), func(s raft.Server) bool { return s.Suffrage != raft.Voter || s.ID == id })
}

// VoterRank returns this node's position among the voters other than leader, sorted by ID, or -1 if
// it is not one of them.
func (n *Node) VoterRank(leader raft.ServerID) int {
	voters := n.votersExcept(leader)
	slices.SortFunc(voters, func(a, b raft.Server) int { return cmp.Compare(a.ID, b.ID) })
	return slices.IndexFunc(voters, func(s raft.Server) bool { return s.ID == n.ID })
}

// IsVoter reports whether this node is a voter.
func (n *Node) IsVoter() bool { return n.VoterRank("") >= 0 }

// IsOnlyVoter reports whether this node is a voter, and no other member is.
func (n *Node) IsOnlyVoter() bool { return n.IsVoter() && len(n.OtherVoters()) == 0 }

// RemoveMember removes a member, and waits until that is committed.
func (n *Node) RemoveMember(id raft.ServerID) error {
	n.transport.forget(id)
	return n.Await(n.RemoveServer(id, 0, 0))
}

// SetMember adds a member, promotes it or changes its address, and waits until that is committed. It
// never demotes a voter.
func (n *Node) SetMember(ctx context.Context, id raft.ServerID, address raft.ServerAddress, votes bool) error {
	add := n.AddNonvoter
	if votes {
		add = n.AddVoter
	}
	n.transport.expect(id)
	moves := slices.ContainsFunc(n.Servers(), func(s raft.Server) bool { return s.ID == id && s.Address != address })
	if !moves || id == n.ID {
		return n.Await(add(id, address, 0, 0))
	}
	var change raft.Future
	err := n.transport.whileHeld(ctx, id, func() error {
		change = add(id, address, 0, 0)
		// The change may need the held member to commit, so it is awaited later. Raft's main loop
		// has the new address by the time that it handles another request.
		return n.Await(n.VerifyLeader())
	})
	if err == nil {
		err = n.Await(change)
	}
	if err == nil {
		n.listener.book.forget(n.Servers())
	}
	return err
}
