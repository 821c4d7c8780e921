package raftnode

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"odradek/broker/base/testutil"
	"odradek/broker/env/memenv"
)

// firstEntry returns a call that replicates the first entry of the sender's log.
func firstEntry(sender *Node) *raft.AppendEntriesRequest {
	return &raft.AppendEntriesRequest{RPCHeader: sender.header(), Term: 1, Entries: []*raft.Log{{Index: 1, Term: 1}}}
}

func TestHeartbeatChangesNoStateWhileTheMainLoopIsBlocked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memenv.NewNet()
		sender, member := startNode(t, network, "sender:9093"), startNode(t, network, "member:9093")
		member.cfg.Log.(*monotonicLog).slow.Store(true)
		results := make(chan error, 2)
		for _, req := range []*raft.AppendEntriesRequest{firstEntry(sender), {RPCHeader: sender.header(), Term: 2}} {
			go func() {
				results <- sender.transport.appendNow(member.ID, "member:9093", req, new(raft.AppendEntriesResponse))
			}()
			synctest.Wait()
		}
		during := member.CurrentTerm()
		testutil.Must(t, errors.Join(<-results, <-results))
		if after := member.CurrentTerm(); during != 1 || after != 2 {
			t.Errorf("the term is %d during the write and %d after it, want 1 and 2", during, after)
		}
	})
}

// Raft stops reading a pipeline's responses when it loses the leadership.
func TestEndOfLeadershipUnblocksAFullPipeline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memenv.NewNet()
		sender, member := startNode(t, network, "sender:9093"), startNode(t, network, "member:9093")
		pipe, err := sender.transport.AppendEntriesPipeline(member.ID, "member:9093")
		testutil.Must(t, err)
		defer pipe.Close()
		failed := make(chan error, 1)
		go func() {
			var err error
			for err == nil {
				_, err = pipe.AppendEntries(firstEntry(sender), new(raft.AppendEntriesResponse))
			}
			failed <- err
		}()
		if synctest.Wait(); len(failed) > 0 {
			t.Fatalf("the pipeline failed with %v, want it to fill up", <-failed)
		}
		sender.ResetReplication()
		if synctest.Wait(); len(failed) == 0 {
			t.Error("the append is still blocked, want it to fail")
		}
	})
}
