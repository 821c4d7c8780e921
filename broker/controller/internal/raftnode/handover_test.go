package raftnode

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"odradek/broker/base/testutil"
	"odradek/broker/env/memenv"
)

// vanish makes a node unreachable: its connections close, and new ones hang.
func vanish(network *memenv.Net, n *Node) {
	network.Hang(n.listener.Advertised, true)
	n.listener.Close()
}

func TestFailedHandoversDelayNoProposal(t *testing.T) {
	for name, fault := range map[string]func(*memenv.Net, *Node){
		"unreachable successor":      vanish,
		"successor with a full disk": func(_ *memenv.Net, n *Node) { n.cfg.Log.(*monotonicLog).full.Store(true) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := memenv.NewNet()
				leader, successor, other := startQuorum(t, network)
				fault(network, successor)
				replicate(t, leader, other)
				time.Sleep(5 * time.Second)
				for range 3 {
					result := make(chan error, 1)
					go func() { result <- leader.HandOver(leader.OtherVoters()[0]) }()
					synctest.Wait()
					_, _, err := leader.Propose(raft.Log{})
					testutil.Must(t, err)
					if <-result == nil {
						t.Fatal("the handover succeeded, want an error")
					}
				}
				replicate(t, leader, other)
			})
		})
	}
}

func TestUnreachableVoterDoesNotDelayTheSuccessor(t *testing.T) {
	for name, resign := range map[string]func(*Node) error{
		"handover":     func(n *Node) error { return n.HandOver(n.OtherVoters()...) },
		"stalled disk": func(n *Node) error { n.SetStalled(true); return nil },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := memenv.NewNet()
				leader, first, second := startQuorum(t, network)
				vanish(network, first)
				leader.transport.CloseStreams()
				start := time.Now()
				testutil.Must(t, resign(leader))
				testutil.EventuallyWithin(t, time.Minute, "a successor", func() bool { return second.State() == raft.Leader })
				if took := time.Since(start); took >= leader.cfg.ElectionTimeout {
					t.Errorf("the election took %v of virtual time, want less than the election timeout", took)
				}
			})
		})
	}
}

func TestSuccessorHasTheEntriesProposedDuringAHandover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader, successor, _ := startQuorum(t, memenv.NewNet())
		term := leader.CurrentTerm()
		leader.cfg.Log.(*monotonicLog).slow.Store(true)
		go func() {
			for {
				if _, _, err := leader.Propose(raft.Log{}); err != nil {
					return
				}
				time.Sleep(time.Millisecond)
			}
		}()
		synctest.Wait()
		testutil.Must(t, leader.HandOver(leader.OtherVoters()[0]))
		if synctest.Wait(); successor.State() != raft.Leader || successor.CurrentTerm() != term+1 {
			t.Errorf("the successor is a %v in term %d, want the leader in term %d", successor.State(), successor.CurrentTerm(), term+1)
		}
	})
}
