package raftnode

import (
	"errors"
	"io"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"odradek/broker/base/testutil"
)

// synctest fails the test if a goroutine is still waiting at its end.
func TestAbandonedFutureLeavesNoGoroutine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config, store := raft.DefaultConfig(), raft.NewInmemStore()
		config.LocalID, config.LogOutput, config.BatchApplyCh = "1", io.Discard, true
		_, transport := raft.NewInmemTransport("")
		r, err := raft.NewRaft(config, &raft.MockFSM{}, store, store, raft.NewInmemSnapshotStore(), transport)
		testutil.Must(t, err)
		testutil.Must(t, r.Shutdown().Error())
		n := &Node{cfg: Config{Closing: make(chan struct{})}}
		close(n.cfg.Closing)
		for range 64 { // Raft chooses at random between rejecting an operation and queuing it forever
			if err := n.Await(r.Barrier(0)); !errors.Is(err, raft.ErrRaftShutdown) {
				t.Fatalf("Await = %v, want %v", err, raft.ErrRaftShutdown)
			}
		}
	})
}
