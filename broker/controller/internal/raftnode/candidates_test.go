package raftnode

import (
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"odradek/broker/base/testutil"
	"odradek/broker/env/memenv"
)

// A restarted node may have the address at which another one has won this term's election.
func TestVoteIsGrantedAgainOnlyToTheSameMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memenv.NewNet()
		caller, voter := startNode(t, network, "caller:9093"), startNode(t, network, "voter:9093")
		for i, candidate := range []string{"first", "second", "first"} {
			req := &raft.RequestVoteRequest{RPCHeader: caller.header(), Term: 5}
			req.ID = []byte(candidate)
			var resp raft.RequestVoteResponse
			testutil.Must(t, caller.transport.RequestVote(voter.ID, "voter:9093", req, &resp))
			if want := candidate == "first"; resp.Granted != want {
				t.Errorf("request %d, from the %s candidate: granted = %t, want %t", i, candidate, resp.Granted, want)
			}
		}
	})
}
