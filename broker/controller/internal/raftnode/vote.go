package raftnode

import "github.com/hashicorp/raft"

// The keys under which Raft stores its vote. They are part of the on-disk format.
const (
	voteTermKey      = "LastVoteTerm"
	voteCandidateKey = "LastVoteCand"
)

// voteStore stores a vote's candidate before its term.
//
// Raft (v1.7.3, persistVote) stores the term first. A crash between the two writes would pair the
// new term with the previous candidate. Raft takes that candidate's request for a duplicate, and
// grants it without comparing the logs, so a candidate that lacks committed entries could win.
//
// In this order, a crash pairs the previous term with the new candidate. That is harmless: Raft has
// already stored the new term as its current one, and rejects all requests of earlier terms.
type voteStore struct {
	raft.StableStore
	term uint64 // of the vote that is being stored; only Raft's main loop uses it
}

// SetUint64 implements raft.StableStore. The term of a vote is stored by the Set that follows.
func (s *voteStore) SetUint64(key []byte, value uint64) error {
	if string(key) != voteTermKey {
		return s.StableStore.SetUint64(key, value)
	}
	s.term = value
	return nil
}

// Set implements raft.StableStore.
func (s *voteStore) Set(key, value []byte) error {
	if err := s.StableStore.Set(key, value); err != nil || string(key) != voteCandidateKey {
		return err
	}
	return s.StableStore.SetUint64([]byte(voteTermKey), s.term)
}
