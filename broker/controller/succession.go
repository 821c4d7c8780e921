package controller

import (
	"context"
	"errors"
	"os"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"odradek/broker/env"
)

const (
	// successionStep staggers the elections after the quorum's leader has exited. Each voter starts
	// its election this much later than the voter before it.
	successionStep = 100 * time.Millisecond
	// dyingTimeout is how long a connection must stay open to prove that the accepting process is
	// not exiting.
	dyingTimeout = 50 * time.Millisecond
)

// succession elects a new quorum leader as soon as the old leader's process has exited, without
// waiting for the election timeout.
//
// It probes the last leader whenever an incoming Raft connection closes or Raft loses its leader.
// If the leader's address refuses connections, and no other node can reach it either (see
// witness.go), the process has exited. The voters then start elections in the order of their IDs,
// successionStep apart. A voter with a more complete log rejects a candidate that lacks entries.
// The rejecting voter then forgets its old leader, and starts an election in its own turn.
//
// The same order applies if the leader's machine has vanished (silence.go). The elections then start
// at controller.quorum.fetch.timeout.ms, whereas Raft's own timers take up to three times as long.
//
// Safety does not depend on any of this: Raft is correct no matter which voter starts an election,
// or when. Raft's randomized timeouts only avoid split votes, and the fixed order has the same
// purpose.
type succession struct {
	c     *Controller
	check chan struct{} // has an element when a check is due

	mu   sync.Mutex
	last raft.Server // the last known leader
}

func newSuccession(c *Controller) *succession {
	return &succession{c: c, check: make(chan struct{}, 1)}
}

// connectionClosed is called when an incoming Raft connection closes.
func (s *succession) connectionClosed() {
	select {
	case s.check <- struct{}{}:
	default:
	}
}

// setLeader is called at every leader change, with an empty ID if there is no leader.
func (s *succession) setLeader(address raft.ServerAddress, id raft.ServerID) {
	if id == "" {
		s.connectionClosed()
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.last = raft.Server{ID: id, Address: address}
}

func (s *succession) run() {
	for {
		var silent <-chan time.Time
		if s.c.defaultSession {
			silent = time.After(s.untilSilenceCheck())
		}
		select {
		case <-s.check:
			s.replaceLeaderIf(s.hasExited, "leader of the metadata quorum has ended")
		case <-silent:
			s.replaceLeaderIf(s.hasVanished, "leader of the metadata quorum responds to no voter")
		case <-s.c.closing:
			return
		}
	}
}

// replaceLeaderIf starts an election in this voter's turn, if the last leader is gone and has no
// successor by then.
func (s *succession) replaceLeaderIf(isGone func(raft.Server) bool, message string) {
	s.mu.Lock()
	last := s.last
	s.mu.Unlock()
	rank := s.c.raft.VoterRank(last.ID)
	if last.ID == "" || last.ID == s.c.raft.ID || rank < 0 {
		return
	}
	term := s.c.raft.CurrentTerm()
	if !s.vacant(last, term) || !isGone(last) {
		return
	}
	s.c.cfg.Logger.Info(message, "leader", last.Address, "turn", rank)
	if s.wait(time.Duration(rank)*successionStep) && s.vacant(last, term) {
		s.c.raft.Campaign()
	}
}

// wait returns false if the controller closes first.
func (s *succession) wait(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-s.c.closing:
		return false
	}
}

func (s *succession) hasExited(leader raft.Server) bool {
	return s.c.refuses(string(leader.Address)) && !s.isSeenByWitness(leader.ID)
}

// suspectAfter returns the silence at which the leader is probed. With the default timeout, the probes
// finish when an election is allowed.
func (s *succession) suspectAfter() time.Duration { return s.c.cfg.QuorumFetchTimeout / 2 }

func (s *succession) untilSilenceCheck() time.Duration {
	if left := s.suspectAfter() - time.Since(s.c.raft.LastContact()); left > 0 {
		return left
	}
	return max(s.suspectAfter(), reprobeInterval) // this node leads, or has already checked
}

func (s *succession) hasVanished(leader raft.Server) bool {
	image, contact := s.c.Image(), s.c.raft.LastContact()
	broker := image.Brokers[nodeOf(image, leader.ID)]
	if time.Since(contact) < s.suspectAfter() || !s.c.watchesSilenceOf(broker) || !s.c.pollVoters(context.Background(), broker).silent {
		return false
	}
	return s.wait(s.c.cfg.QuorumFetchTimeout-time.Since(contact)) && s.c.raft.LastContact().Equal(contact)
}

// isSeenByWitness is called when the leader refuses this node's connections. It reports whether
// another node can reach the leader. If so, a firewall is the cause, and an election would depose a
// healthy leader.
func (s *succession) isSeenByWitness(leader raft.ServerID) bool {
	image := s.c.Image()
	broker := image.Brokers[nodeOf(image, leader)]
	return broker != nil && s.c.queryWitnesses(context.Background(), broker) == probeAlive
}

// vacant reports whether the exited leader last still has no successor: Raft knows no other leader,
// and no election has started since the given term.
func (s *succession) vacant(last raft.Server, term uint64) bool {
	_, now := s.c.raft.LeaderWithID()
	return (now == "" || now == last.ID) && s.c.raft.CurrentTerm() == term && s.c.raft.State() == raft.Follower
}

// refuses reports whether an address refuses connections. It retries if a connection is dropped,
// because an exiting process may still accept one.
func (c *Controller) refuses(address string) bool {
	for range probeTries {
		ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
		conn, err := c.cfg.Net.Dial(ctx, address)
		cancel()
		if err != nil && env.GaveUp(err) {
			continue // dropped during the TLS handshake or authentication
		}
		if err != nil {
			return refused(err)
		}
		conn.SetReadDeadline(time.Now().Add(dyingTimeout))
		_, err = conn.Read(make([]byte, 1))
		conn.Close()
		if errors.Is(err, os.ErrDeadlineExceeded) || c.isClosing() {
			return false
		}
	}
	return false
}
