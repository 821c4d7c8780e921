package raftnode

import (
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"odradek/broker/base/testutil"
	"odradek/broker/env/memenv"
)

// A follower has installed a snapshot and appended entries. It must accept both again, keep its
// log, and continue to replicate.
func TestFollowerAcceptsResentRequestsAfterSnapshot(t *testing.T) {
	for _, tc := range []struct {
		name      string
		snapshot  bool
		overlap   uint64 // the number of resent entries that the snapshot covers
		otherTerm bool
	}{
		{name: "entries after the snapshot"},
		{name: "entries that overlap the snapshot", overlap: 1},
		{name: "previous entry of another term", otherTerm: true},
		{name: "snapshot", snapshot: true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := memenv.NewNet()
				leader := startLeader(t, network)
				replicate(t, leader, leader)
				config := leader.ReloadableConfig()
				config.TrailingLogs = 1
				testutil.Must(t, leader.ReloadConfig(config))
				future := leader.Snapshot()
				testutil.Must(t, future.Error())
				meta, content, err := future.Open()
				testutil.Must(t, err)
				defer content.Close()
				follower := startNode(t, network, "follower:9093")
				id, target := follower.ID, raft.ServerAddress(follower.listener.Advertised)
				testutil.Must(t, leader.SetMember(t.Context(), id, target, false))
				replicate(t, leader, follower)
				if index, _ := follower.lastSnapshot(); index != meta.Index {
					t.Fatalf("the follower's snapshot ends at entry %d, want %d", index, meta.Index)
				}

				var accepted bool
				if tc.snapshot {
					var resp raft.InstallSnapshotResponse
					testutil.Must(t, leader.transport.InstallSnapshot(id, target, &raft.InstallSnapshotRequest{
						RPCHeader: leader.header(), SnapshotVersion: meta.Version, Term: meta.Term,
						LastLogIndex: meta.Index, LastLogTerm: meta.Term, Size: meta.Size,
						Configuration: raft.EncodeConfiguration(meta.Configuration), ConfigurationIndex: meta.ConfigurationIndex,
					}, &resp, content))
					accepted = resp.Success
				} else {
					req := &raft.AppendEntriesRequest{
						RPCHeader: leader.header(), Term: meta.Term, PrevLogEntry: meta.Index - tc.overlap, PrevLogTerm: meta.Term,
					}
					if tc.otherTerm {
						req.PrevLogTerm--
					}
					for index := req.PrevLogEntry + 1; index <= meta.Index+1; index++ {
						entry := &raft.Log{}
						testutil.Must(t, leader.log.GetLog(index, entry))
						req.Entries = append(req.Entries, entry)
					}
					var resp raft.AppendEntriesResponse
					testutil.Must(t, leader.transport.appendNow(id, target, req, &resp))
					accepted = resp.Success
				}
				if accepted == tc.otherTerm {
					t.Fatalf("accepted = %v, want %v", accepted, !tc.otherTerm)
				}
				if !follower.hasEntry(meta.Index + 1) {
					t.Fatal("the follower deleted the entries after the snapshot, want it to keep them")
				}
				replicate(t, leader, follower)
			})
		})
	}
}

// A request can arrive long after the leader has given it up, and sent a newer snapshot.
func TestFollowerIgnoresAnOutdatedSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memenv.NewNet()
		leader, follower := startLeader(t, network), startNode(t, network, "follower:9093")
		var sends []func()
		var newest uint64
		for range 2 {
			replicate(t, leader, leader)
			future := leader.Snapshot()
			testutil.Must(t, future.Error())
			meta, content, err := future.Open()
			testutil.Must(t, err)
			defer content.Close()
			newest = meta.Index
			sends = append(sends, func() {
				err := leader.transport.InstallSnapshot(follower.ID, "follower:9093", &raft.InstallSnapshotRequest{
					RPCHeader: leader.header(), SnapshotVersion: meta.Version, Term: meta.Term,
					LastLogIndex: meta.Index, LastLogTerm: meta.Term, Size: meta.Size,
					Configuration: raft.EncodeConfiguration(meta.Configuration), ConfigurationIndex: meta.ConfigurationIndex,
				}, &raft.InstallSnapshotResponse{}, content)
				if err != nil {
					t.Error(err)
				}
			})
		}
		sends[1]()
		sends[0]()
		if got := follower.AppliedIndex(); got != newest {
			t.Errorf("the follower has applied entry %d, want %d", got, newest)
		}
	})
}
