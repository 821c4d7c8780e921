package raftnode

import (
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"odradek/broker/base/testutil"
	"odradek/broker/env/memenv"
)

// The member has three uncommitted entries of term 1. The leader of term 2 resends the first one, or
// replaces the other two.
func TestAnnouncementThatOvertakesItsEntryCommitsIt(t *testing.T) {
	entry := func(index, term uint64) *raft.Log { return &raft.Log{Index: index, Term: term, Type: raft.LogNoop} }
	for _, tc := range []struct {
		name      string
		announced uint64
		term      uint64 // of the request with the entries
		entries   []*raft.Log
		want      uint64
	}{
		{"the announced entry", 2, 2, []*raft.Log{entry(1, 1), entry(2, 2)}, 2},
		{"a later entry too", 2, 2, []*raft.Log{entry(1, 1), entry(2, 2), entry(3, 2)}, 2},
		{"only an earlier entry", 3, 2, []*raft.Log{entry(1, 1)}, 1},
		{"another term", 2, 3, []*raft.Log{entry(1, 1), entry(2, 2)}, 0},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := memenv.NewNet()
				leader, member := startNode(t, network, "leader:9093"), startNode(t, network, "member:9093")
				send := func(term uint64, entries ...*raft.Log) {
					req := &raft.AppendEntriesRequest{RPCHeader: leader.header(), Term: term, Entries: entries}
					testutil.Must(t, leader.transport.appendNow(member.ID, "member:9093", req, &raft.AppendEntriesResponse{}))
				}
				send(1, entry(1, 1), entry(2, 1), entry(3, 1))
				leader.NewAnnouncer(2).Announce(raft.Server{ID: member.ID, Address: "member:9093"}, tc.announced)
				synctest.Wait()
				send(tc.term, tc.entries...)
				if got := member.CommitIndex(); got != tc.want {
					t.Errorf("the member's commit index is %d, want %d", got, tc.want)
				}
			})
		})
	}
}
