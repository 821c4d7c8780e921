package raftnode

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"odradek/broker/base/testutil"
	"odradek/broker/env/memenv"
)

// lossyStable fails the writes of one key. Raft reads its vote from the store for each request, so the
// effect equals that of a crash before the write.
type lossyStable struct {
	raft.StableStore
	lostKey atomic.Value // a string
}

var errLostWrite = errors.New("the write is lost")

func (s *lossyStable) Set(key, value []byte) error {
	if s.lostKey.Load() == string(key) {
		return errLostWrite
	}
	return s.StableStore.Set(key, value)
}

func (s *lossyStable) SetUint64(key []byte, value uint64) error {
	if s.lostKey.Load() == string(key) {
		return errLostWrite
	}
	return s.StableStore.SetUint64(key, value)
}

func TestInterruptedVoteDoesNotElectAnOutdatedCandidate(t *testing.T) {
	for _, lostKey := range []string{voteTermKey, voteCandidateKey} {
		t.Run(lostKey, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network, stable := memenv.NewNet(), &lossyStable{StableStore: raft.NewInmemStore()}
				outdated, current := startNode(t, network, "outdated:9093"), startNode(t, network, "current:9093")
				voter := startNode(t, network, "voter:9093", func(cfg *Config) { cfg.Stable = stable })
				// The candidate's log is empty, or has one entry of term 1.
				expectVote := func(candidate *Node, term, entries uint64, want bool) {
					t.Helper()
					req := &raft.RequestVoteRequest{RPCHeader: candidate.header(), Term: term, LastLogTerm: entries, LastLogIndex: entries, LeadershipTransfer: true}
					var resp raft.RequestVoteResponse
					testutil.Must(t, candidate.transport.RequestVote(voter.ID, "voter:9093", req, &resp))
					if resp.Granted != want {
						t.Fatalf("%s with %d entries in term %d: granted = %t, want %t", req.Addr, entries, term, resp.Granted, want)
					}
				}
				expectVote(outdated, 1, 0, true)
				testutil.Must(t, current.transport.appendNow(voter.ID, "voter:9093", firstEntry(current), new(raft.AppendEntriesResponse)))

				stable.lostKey.Store(lostKey)
				expectVote(current, 2, 1, false)
				stable.lostKey.Store("")
				expectVote(outdated, 2, 0, false)
				expectVote(current, 1, 1, false)
				expectVote(current, 2, 1, true)
				expectVote(outdated, 2, 1, false) // the voter has voted in this term
			})
		})
	}
}
