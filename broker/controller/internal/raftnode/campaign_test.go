package raftnode

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"odradek/broker/base/testutil"
	"odradek/broker/env/memenv"
)

func TestLoserOfAnElectionKeepsTheWinnerOnlyWhileItResponds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memenv.NewNet()
		winner, other := startNode(t, network, "winner:9093"), startNode(t, network, "other:9093")
		// The loser remains a candidate throughout the test.
		loser := startNode(t, network, "loser:9093", func(cfg *Config) { cfg.ElectionTimeout = time.Hour })
		servers := []raft.Server{{ID: loser.ID, Address: "loser:9093"}, {ID: winner.ID, Address: "dead:9093"}, {ID: other.ID, Address: "dead:9094"}}
		testutil.Must(t, loser.BootstrapCluster(raft.Configuration{Servers: servers}).Error())
		loser.Campaign()
		synctest.Wait()
		term := loser.CurrentTerm()
		grantsPreVote := func() bool {
			req := &raft.RequestPreVoteRequest{RPCHeader: other.header(), Term: term + 1, LastLogTerm: term, LastLogIndex: 2}
			var resp raft.RequestPreVoteResponse
			testutil.Must(t, other.transport.RequestPreVote(loser.ID, "loser:9093", req, &resp))
			return resp.Granted
		}

		for range 5 {
			heartbeat := &raft.AppendEntriesRequest{RPCHeader: winner.header(), Term: term}
			testutil.Must(t, winner.transport.appendNow(loser.ID, "loser:9093", heartbeat, new(raft.AppendEntriesResponse)))
			if time.Sleep(loser.cfg.FetchTimeout * 3 / 4); grantsPreVote() {
				t.Fatal("the loser granted a pre-vote, want it to keep a winner that sends heartbeats")
			}
		}
		time.Sleep(loser.cfg.FetchTimeout)
		if granted := grantsPreVote(); !granted || loser.CurrentTerm() != term {
			t.Errorf("after the winner's failure, granted = %t in term %d, want a pre-vote in term %d", granted, loser.CurrentTerm(), term)
		}
	})
}
