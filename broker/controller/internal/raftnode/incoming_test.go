package raftnode

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"odradek/broker/base/testutil"
	"odradek/broker/env/memenv"
)

// startSnapshot starts to send a snapshot of 4 MiB, whose content the caller writes.
func startSnapshot(sender, receiver *Node) *io.PipeWriter {
	content, writer := io.Pipe()
	req := &raft.InstallSnapshotRequest{
		RPCHeader: sender.header(), SnapshotVersion: 1, Term: 1, LastLogIndex: 9, LastLogTerm: 1, Size: 4 << 20,
		Configuration: raft.EncodeConfiguration(raft.Configuration{}),
	}
	go func() {
		defer content.Close()
		sender.transport.InstallSnapshot(receiver.ID, raft.ServerAddress(receiver.listener.Advertised), req, new(raft.InstallSnapshotResponse), content)
	}()
	return writer
}

func TestVoterRespondsWhileASnapshotIsIncomplete(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memenv.NewNet()
		sender, candidate := startNode(t, network, "sender:9093"), startNode(t, network, "candidate:9093")
		voter := startNode(t, network, "voter:9093", func(cfg *Config) { cfg.RequestTimeout = time.Hour })
		content := startSnapshot(sender, voter)
		defer content.Close()
		content.Write(make([]byte, 1<<20))
		synctest.Wait()

		var resp raft.RequestVoteResponse
		err := candidate.transport.RequestVote(voter.ID, "voter:9093", &raft.RequestVoteRequest{RPCHeader: candidate.header(), Term: 2}, &resp)
		if err != nil || !resp.Granted {
			t.Errorf("the vote request returned %v and granted = %t, want a vote", err, resp.Granted)
		}
	})
}

func TestOnlySilenceWithinACallClosesAnIncomingConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memenv.NewNet()
		sender, receiver := startNode(t, network, "sender:9093"), startNode(t, network, "receiver:9093")
		connections := func() int {
			synctest.Wait()
			receiver.listener.mu.Lock()
			defer receiver.listener.mu.Unlock()
			return len(receiver.listener.conns)
		}
		testutil.Must(t, sender.transport.appendNow(receiver.ID, "receiver:9093", firstEntry(sender), new(raft.AppendEntriesResponse)))
		if time.Sleep(time.Minute); connections() != 1 {
			t.Fatal("the idle connection was closed, want it open")
		}

		content := startSnapshot(sender, receiver)
		defer content.Close()
		for range 3 {
			content.Write(make([]byte, 1<<20))
			time.Sleep(receiver.cfg.RequestTimeout * 3 / 4)
		}
		if connections() != 1 {
			t.Fatal("the connection was closed during a slow transfer, want it open")
		}
		if time.Sleep(receiver.cfg.RequestTimeout); connections() != 0 {
			t.Error("the connection is open although the transfer has stopped, want it closed")
		}
	})
}
