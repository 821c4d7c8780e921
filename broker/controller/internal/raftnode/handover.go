package raftnode

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"odradek/broker/env/sometimes"
)

// This file replaces Raft's leadership transfer, which must not be used. Raft (v1.7.3,
// leadershipTransfer) rejects all changes until the transfer has finished, and waits without a deadline
// for the goroutine that replicates to the successor. That goroutine is blocked for as long as the
// successor is unreachable or has a full disk (see transport), and exits when the leadership ends.
// After two failed transfers, the node could never commit an entry again.

// handoverPollMax is the longest pause between two checks of a handover's progress.
const handoverPollMax = 100 * time.Millisecond

var (
	errHandingOver = errors.New("the leadership is being handed over")
	errNoSuccessor = errors.New("no other voter has confirmed the leader's last entry in time")
)

// Propose commits an entry, and returns its index and the state machine's response. It fails during
// the last step of a handover. Calls must not overlap.
func (n *Node) Propose(entry raft.Log) (index uint64, response any, err error) {
	select {
	case n.appending <- struct{}{}:
		defer func() { <-n.appending }()
	default:
		return 0, nil, errHandingOver
	}
	future := n.ApplyLog(entry, 0)
	if err := n.Await(future); err != nil {
		return 0, nil, err
	}
	return future.Index(), future.Response(), nil
}

// HandOver transfers the leadership to the first of some other voters that has the complete log. It
// returns nil once this node has stepped down, and gives up after the fetch timeout. Proposals
// continue until a successor has responded, so that an unavailable voter delays no change.
func (n *Node) HandOver(voters ...raft.Server) error {
	term, leads := n.Reign()
	if !leads {
		return raft.ErrNotLeader
	}
	ctx, cancel := context.WithTimeout(context.Background(), n.cfg.electionTimeout(true))
	defer cancel()
	caughtUp := func(ctx context.Context, voter raft.Server) bool { return n.awaitCatchUp(ctx, voter, term) }
	successor, found := firstVoter(ctx, voters, caughtUp)
	if !found {
		return errNoSuccessor
	}
	select {
	case n.appending <- struct{}{}:
		defer func() { <-n.appending }()
	case <-ctx.Done():
		return errNoSuccessor
	}
	if !caughtUp(ctx, successor) { // with the entries that were proposed in the meantime
		return errNoSuccessor
	}
	sometimes.Reached(sometimes.QuorumHandingOver)
	if err := n.startElectionOn(successor); err != nil {
		return err
	}
	if !n.poll(ctx, func() bool { return !n.leadsIn(term) }) {
		return fmt.Errorf("the voter at %s has not started an election in time", successor.Address)
	}
	return nil
}

// awaitCatchUp reports whether a voter has the entry that is now the last, before ctx is done or the
// leadership in a term ends. It only runs Raft's consistency check, and leaves sending entries to Raft.
func (n *Node) awaitCatchUp(ctx context.Context, voter raft.Server, term uint64) (stored bool) {
	req := &raft.AppendEntriesRequest{RPCHeader: n.header(), Term: term, PrevLogEntry: n.LastIndex(), PrevLogTerm: term}
	n.poll(ctx, func() bool {
		if !n.leadsIn(term) {
			return true
		}
		var resp raft.AppendEntriesResponse
		stored = n.transport.appendNow(voter.ID, voter.Address, req, &resp) == nil && resp.Success
		return stored
	})
	return stored
}

func (n *Node) leadsIn(term uint64) bool {
	current, leads := n.Reign()
	return leads && current == term
}

// firstVoter tests all voters concurrently, and returns the first that passes before ctx is done.
func firstVoter(ctx context.Context, voters []raft.Server, test func(context.Context, raft.Server) bool) (first raft.Server, found bool) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan *raft.Server, len(voters)) // nil for a voter that fails
	for _, voter := range voters {
		go func() {
			if test(ctx, voter) {
				results <- &voter
			} else {
				results <- nil
			}
		}()
	}
	for range voters {
		select {
		case voter := <-results:
			if voter != nil {
				return *voter, true
			}
		case <-ctx.Done():
			return first, false
		}
	}
	return first, false
}

// poll reports whether a condition holds before ctx is done or the node stops.
func (n *Node) poll(ctx context.Context, condition func() bool) bool {
	for pause := time.Millisecond; !condition(); pause = min(2*pause, handoverPollMax) {
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return false
		case <-n.cfg.Closing:
			return false
		}
	}
	return true
}
