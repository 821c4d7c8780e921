package raftnode

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"odradek/broker/base/testutil"
	"odradek/broker/env/memenv"
)

func TestLeaderDoesNotUseAChangeThatItCannotStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old, a, b := startQuorum(t, memenv.NewNet())
		full := &old.cfg.Log.(*monotonicLog).full
		full.Store(true)
		change := old.DemoteVoter(b.ID, 0, 0)
		testutil.EventuallyWithin(t, time.Minute, "another leader", func() bool {
			a, b = b, a
			return a.State() == raft.Leader
		})
		replicate(t, a, b)
		if voters := old.Voters(); len(voters) != 3 {
			t.Errorf("the voters are %v while the disk is full, want all three", voters)
		}

		full.Store(false)
		replicate(t, a, old)
		if err, voters := old.Await(change), old.Voters(); err == nil || len(voters) != 3 {
			t.Errorf("the change returned %v and left the voters %v, want an error and all three", err, voters)
		}
	})
}
