package raftnode

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"uuid"

	"github.com/hashicorp/raft"

	"odradek/broker/base/testutil"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
)

// startNode starts a node with empty stores, which stops at the end of the test.
func startNode(t *testing.T, network env.Net, address string, changes ...func(*Config)) *Node {
	listener, err := Listen(network, address, address, uuid.New())
	testutil.Must(t, err)
	var n *Node
	store := raft.NewInmemStore()
	cfg := Config{
		FSM: &raft.MockFSM{}, Log: &monotonicLog{LogStore: store}, Stable: store, Snapshots: raft.NewInmemSnapshotStore(),
		FetchTimeout: 2 * time.Second, ElectionTimeout: time.Second, RequestTimeout: 2 * time.Second,
		Closing: make(chan struct{}), Logger: slog.New(slog.DiscardHandler),
		CheckCandidate: func(uint64, uint64) error { return nil },
		Check: func(call *raft.RPC) error {
			if req, ok := call.Command.(*raft.InstallSnapshotRequest); ok && n.ExtendsSnapshot(req) {
				return ErrRedundantSnapshot
			}
			return nil
		},
	}
	for _, change := range changes {
		change(&cfg)
	}
	n, err = Start(cfg, listener)
	testutil.Must(t, err)
	listener.Start(func(net.Conn) {}, func() {})
	t.Cleanup(func() {
		close(n.cfg.Closing)
		testutil.Must(t, n.Stop()())
		time.Sleep(time.Minute) // for timers and connections that outlive the node
	})
	return n
}

// monotonicLog makes Raft delete the whole log when it installs a snapshot, as the real store does.
type monotonicLog struct {
	raft.LogStore
	full atomic.Bool // the disk is full
	slow atomic.Bool // the next write takes a second
}

func (*monotonicLog) IsMonotonic() bool { return true }

func (l *monotonicLog) Seal() uint64 {
	last, _ := l.LastIndex()
	return last
}

func (l *monotonicLog) StoreLogs(logs []*raft.Log) error {
	if l.slow.Swap(false) {
		time.Sleep(time.Second)
	}
	if l.full.Load() {
		return env.ErrNoSpace
	}
	return l.LogStore.StoreLogs(logs)
}

// startLeader starts the only voter of a new quorum.
func startLeader(t *testing.T, network env.Net) *Node {
	n := startNode(t, network, "leader:9093")
	testutil.Must(t, n.BootstrapCluster(raft.Configuration{Servers: []raft.Server{{ID: n.ID, Address: "leader:9093"}}}).Error())
	n.Campaign()
	synctest.Wait()
	return n
}

// startQuorum starts three voters.
func startQuorum(t *testing.T, network env.Net) (leader, a, b *Node) {
	leader, a, b = startLeader(t, network), startNode(t, network, "a:9093"), startNode(t, network, "b:9093")
	testutil.Must(t, leader.SetMember(t.Context(), a.ID, "a:9093", true))
	testutil.Must(t, leader.SetMember(t.Context(), b.ID, "b:9093", true))
	replicate(t, leader, a)
	replicate(t, leader, b)
	return leader, a, b
}

// replicate commits an entry, and waits until a member has applied it.
func replicate(t *testing.T, leader, member *Node) {
	t.Helper()
	entry := leader.Apply([]byte("entry"), 0)
	testutil.Must(t, leader.Await(entry))
	testutil.EventuallyWithin(t, time.Minute, "the member to apply the entry", func() bool { return member.AppliedIndex() >= entry.Index() })
}

func TestMemberIsReachedAtItsNewAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memenv.NewNet()
		leader, member := startLeader(t, network), startNode(t, network, "new:9093")
		testutil.Must(t, leader.SetMember(t.Context(), member.ID, "old:9093", false))
		if first, second := leader.Redirect(member.ID, "new:9093"), leader.Redirect(member.ID, "new:9093"); !first || second {
			t.Errorf("Redirect reported the changes %t and %t, want only the first", first, second)
		}
		replicate(t, leader, member)

		testutil.Must(t, leader.SetMember(t.Context(), member.ID, "new:9093", true))
		if voters := leader.OtherVoters(); len(voters) != 1 || voters[0].Address != "new:9093" {
			t.Errorf("the other voters are %v, want the member at its new address", voters)
		}
		if testutil.Must(t, leader.RemoveMember(member.ID)); !leader.IsOnlyVoter() {
			t.Errorf("the voters are %v after the removal, want only the leader", leader.Voters())
		}
	})
}

func TestConnectionForAnotherMemberIsClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memenv.NewNet()
		dialer, member := startNode(t, network, "dialer:9093"), startNode(t, network, "member:9093")
		for _, id := range []raft.ServerID{member.ID, ServerID(uuid.New())} {
			conn, err := dialer.listener.Dial(memberAddress(id, "member:9093"), time.Second)
			testutil.Must(t, err)
			conn.SetReadDeadline(time.Now().Add(time.Second))
			if _, err = conn.Read(make([]byte, 1)); errors.Is(err, os.ErrDeadlineExceeded) != (id == member.ID) {
				t.Errorf("reading from a connection for %s at %s returned %v, want it open only if the IDs match", id, member.ID, err)
			}
			conn.Close()
		}
	})
}

// slowNet dials connections that send 100 kB per second.
type slowNet struct{ env.Net }

type slowConn struct{ net.Conn }

func (n slowNet) Dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := n.Net.Dial(ctx, address)
	return slowConn{conn}, err
}

func (c slowConn) Write(p []byte) (int, error) {
	time.Sleep(time.Duration(len(p)/1000) * 10 * time.Millisecond)
	return c.Conn.Write(p)
}

func TestMemberCatchesUpOverASlowLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memenv.NewNet()
		leader, member := startLeader(t, slowNet{network}), startNode(t, network, "member:9093")
		testutil.Must(t, leader.Await(leader.Apply(make([]byte, 1<<20), 0)))
		testutil.Must(t, leader.SetMember(t.Context(), member.ID, "member:9093", false))
		replicate(t, leader, member)
	})
}
