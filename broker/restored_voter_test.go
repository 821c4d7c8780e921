package broker

import (
	"context"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/controller"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/metadata"
)

// restoreTree replaces a directory of a stopped machine.
func (m *machine) restoreTree(backup *memenv.Disk, dir string) {
	testutil.Must(m.site.t, env.RemoveAll(m.disk, dir))
	copyTree(m.site.t, backup, m.disk, dir)
}

// restore replaces a stopped machine's data, and declares that.
func (m *machine) restore(backup *memenv.Disk) {
	m.restoreTree(backup, "data")
	testutil.Must(m.site.t, controller.DeclareRestored(m.disk, "data"))
}

// threeWithRecords starts three nodes, and writes the records 0 to 4 to the topic t on all of them.
func (s *site) threeWithRecords() (a, b, c *machine) {
	a, b, c = s.three()
	s.create("t", 1, 2, 3)
	s.write("t", 0, 5)
	return a, b, c
}

// outrunNode2 writes the records 0 to 4 to three voters, and 5 to 9 without node 2. It ends all nodes
// with stop, and returns a backup of node 1 from when node 2 was in sync. With restart, nodes 1 and 3
// are restarted in between, and the backup is taken while they are down.
func (s *site) outrunNode2(stop func(...*machine), restart bool) (backup *memenv.Disk) {
	a, b, c := s.threeWithRecords()
	if restart {
		stop(a, b, c)
		backup = a.backUp()
		s.up(a, c)
	} else {
		backup = a.backUp()
		stop(b)
	}
	s.await("node 2 has left the ISR", func() bool { return slices.Equal(a.partition("t").ISR, []int32{1, 3}) })
	s.write("t", 5, 10)
	stop(a, c)
	return backup
}

// wantNoQuorum starts a restored voter and another one, and checks that they wait for the third, also
// after a restart with stop. It leaves them running.
func (s *site) wantNoQuorum(restored, other *machine, stop func(...*machine)) {
	s.t.Helper()
	for range 2 {
		stop(restored, other)
		restored.start()
		other.start()
		time.Sleep(time.Minute)
		if restored.ready() || other.ready() || !strings.Contains(restored.logged(), "this voter was restored from a backup") {
			s.t.Fatalf("the restored voter is ready: %t, the other: %t; want them to wait, and the first to log why", restored.ready(), other.ready())
		}
	}
}

func TestRestoredVoterFormsNoQuorumWithOneThatIsBehind(t *testing.T) {
	for _, name := range []string{"crash", "crash and restart", "clean restart", "crash and loss of node 3"} {
		t.Run(name, func(t *testing.T) {
			onSite(t, []int{1, 2, 3}, func(s *site) {
				stop := s.kill
				if name == "clean restart" {
					stop = s.close
				}
				backup := s.outrunNode2(stop, strings.HasSuffix(name, "restart"))
				a, b, c := s.machines[0], s.machines[1], s.machines[2]
				a.restore(backup)
				s.wantNoQuorum(a, b, stop)
				if name != "crash and loss of node 3" {
					s.up(c)
					s.awaitInSync(c, "t")
					s.wantValues("t", 0, 10)
					return
				}
				s.close(a, b)
				b.recoverQuorum()
				s.up(b)
				s.upSuperseded(a)
				s.wantValues("t", 0, 5)
			})
		})
	}
}

func TestVotersThatWereAllRestoredElectALeader(t *testing.T) {
	onSite(t, []int{1, 2, 3}, func(s *site) {
		a, b, c := s.threeWithRecords()
		backups := []*memenv.Disk{a.backUp(), b.backUp(), c.backUp()}
		s.create("later", 1)
		s.down(a, b, c)
		for i, m := range s.machines {
			m.restore(backups[i])
		}
		s.up(a, b, c)
		s.wantValues("t", 0, 5)

		// No voter handles the same restore again when it leads after a later restart.
		rollbacks := func() int {
			return strings.Count(a.logged()+b.logged()+c.logged(), "comparing the logs of the partitions")
		}
		handled := rollbacks()
		for _, pair := range [][]*machine{{a, b}, {b, c}, {c, a}} {
			s.close(a, b, c)
			s.up(pair...)
		}
		if handled == 0 || rollbacks() != handled {
			s.t.Errorf("the restore was handled %d times, and %d more times after restarts", handled, rollbacks()-handled)
		}
	})
}

func TestVoterWhoseLockWasDeletedWaitsForAllVoters(t *testing.T) {
	for _, name := range []string{"backup of a running node", "backup of a stopped node", "loss of node 3"} {
		t.Run(name, func(t *testing.T) {
			onSite(t, []int{1, 2, 3}, func(s *site) {
				backup := s.outrunNode2(s.close, name != "backup of a running node")
				a, b, c := s.machines[0], s.machines[1], s.machines[2]
				a.disk = backup
				testutil.Must(s.t, a.disk.Remove("data/.lock"))
				s.wantNoQuorum(a, b, s.close)
				s.close(a, b)
				if name != "loss of node 3" {
					s.up(a, b, c)
					s.awaitInSync(c, "t")
					s.wantValues("t", 0, 10)
					return
				}
				a.recoverQuorum()
				s.up(a)
				s.upSuperseded(b)
				s.wantValues("t", 0, 5)
			})
		})
	}
}

func TestMovedVotersServeWhileAnotherIsDown(t *testing.T) {
	for _, stop := range []func(*site, ...*machine){(*site).close, (*site).kill} {
		onSite(t, []int{1, 2, 3}, func(s *site) {
			s.outrunNode2(func(machines ...*machine) { stop(s, machines...) }, false)
			a, c := s.machines[0], s.machines[2]
			a.disk, c.disk = a.backUp(), c.backUp()
			s.up(a, c)
			s.write("t", 10, 15)
			s.wantValues("t", 0, 15)
		})
	}
}

func TestRestoredVoterDoesNotWaitForOneThatWasRemovedSince(t *testing.T) {
	onSite(t, []int{1, 2, 3}, func(s *site) {
		a, b, c := s.three()
		s.create("t", 1, 2)
		s.write("t", 0, 5)
		backup := a.backUp()
		s.withClient(func(ctx context.Context, client *kgo.Client) {
			req := kmsg.NewPtrRemoveRaftVoterRequest()
			req.VoterID, req.VoterDirectoryID = 3, a.broker.controller.Image().Brokers[3].DirectoryID
			resp, err := req.RequestWith(ctx, client)
			testutil.Must(s.t, err)
			testutil.Must(s.t, kerr.ErrorForCode(resp.ErrorCode))
		})
		s.awaitVoters(b, 1, 2)
		s.close(c, a)
		a.restore(backup)
		s.up(a)
		s.wantValues("t", 0, 5)
	})
}

func TestRestoredOnlyControllerElectsNoReplicaOfAnOutdatedISR(t *testing.T) {
	for interruptedStarts := range 3 {
		onSite(t, []int{9}, func(s *site) {
			a, b, c, voter := s.add(1, "broker"), s.add(2, "broker"), s.add(3, "broker"), s.add(9, "controller")
			s.up(voter, a, b, c)
			s.create("t", 3, 1, 2)
			s.write("t", 0, 5)
			// The lost entries have the backup's term, so Raft replaces them however many terms the
			// interrupted starts use.
			backup := voter.backUp()
			s.close(c)
			s.await("node 3 has left the ISR", func() bool { return slices.Equal(a.partition("t").ISR, []int32{1, 2}) })
			s.write("t", 5, 10)
			s.close(voter, a, b)
			voter.restore(backup)
			for range interruptedStarts {
				voter.start()
				voter.close() // usually before its first decision
			}
			s.up(voter, c)
			if time.Sleep(time.Minute); voter.partition("t").Leader != metadata.NoLeader {
				s.t.Fatalf("node %d leads, want no leader", voter.partition("t").Leader)
			}
			s.up(a)
			s.up(b)
			s.awaitInSync(c, "t")
			s.wantValues("t", 0, 10)
		})
	}
}

// The controller has lost its majority with the volume, but has not noticed that yet.
func TestVoterThatStartedWithoutItsVolumeRestoresTheMajority(t *testing.T) {
	onSite(t, []int{1, 2, 3}, func(s *site) {
		s.threeWithRecords()
		leader, _ := s.machines[0].broker.Controller().Leader()
		others := slices.DeleteFunc(slices.Clone(s.machines), func(m *machine) bool { return m.id == int(leader) })
		s.down(others[0])
		m := others[1]
		s.down(m)
		volume := m.disk
		m.disk = memenv.NewDisk()
		m.start()
		time.Sleep(time.Minute)
		s.close(m)
		m.disk = volume
		s.up(m)
		if time.Sleep(time.Minute); m.failed() != nil {
			s.t.Fatalf("the voter stopped with its own volume: %v", m.failed())
		}
		s.write("t", 5, 10)
	})
}

func TestRestoredVoterFollowsALeaderAndThenVotesAgain(t *testing.T) {
	onSite(t, []int{1, 2, 3, 4, 5}, func(s *site) {
		for id := range 5 {
			s.add(id+1, "broker,controller")
		}
		all := s.machines
		s.up(all...)
		s.create("t", 1, 2, 3)
		s.write("t", 0, 5)
		s.down(all[4], all[0])
		all[0].restore(all[0].backUp())
		s.up(all[0]) // without node 5
		s.awaitInSync(all[0], "t")

		s.close(all[:4]...)
		s.up(all[:3]...)
		s.wantValues("t", 0, 5)
	})
}

// growQuorum starts node 1 as the only voter and node 2 as an observer, and writes the records 0 to 4.
// It returns backups of both, and then makes nodes 2 and 3 voters.
func (s *site) growQuorum() (backups []*memenv.Disk) {
	delete(s.settings, "controller.quorum.voters")
	s.settings["controller.quorum.bootstrap.servers"] = "node1:9093"
	a, b, c := s.threeWithRecords()
	backups = []*memenv.Disk{a.backUp(), b.backUp()}
	s.settings["controller.quorum.auto.join.enable"] = "true"
	for _, m := range []*machine{b, c} {
		s.down(m)
		s.up(m)
		s.awaitInSync(a, "t")
	}
	s.awaitVoters(a, 1, 2, 3)
	s.settings["controller.quorum.bootstrap.servers"] = "node1:9093,node2:9093,node3:9093"
	return backups
}

func TestVoterThatIsRestoredAsAnObserverElectsNoOutdatedLeader(t *testing.T) {
	onSite(t, nil, func(s *site) {
		backups := s.growQuorum()
		a, b, c := s.machines[0], s.machines[1], s.machines[2]
		s.kill(c)
		s.write("t", 5, 10)
		s.kill(a, b)
		b.restore(backups[1])
		b.start()
		c.start()
		if time.Sleep(time.Minute); c.ready() {
			s.t.Fatal("node 3 is ready, want it to wait for node 1")
		}
		s.up(a)
		s.awaitInSync(a, "t")
		s.wantValues("t", 0, 10)
	})
}

// restoreFirstVoter grows the quorum, and writes the records 5 to 9 without node 1. It restores that
// node to when it was the only voter, and leaves it stopped.
func (s *site) restoreFirstVoter() (restored, running *machine) {
	backups := s.growQuorum()
	restored, running = s.machines[0], s.machines[1]
	s.kill(restored)
	s.write("t", 5, 10)
	restored.restore(backups[0])
	return restored, running
}

func TestVoterThatIsRestoredAsTheOnlyOneStops(t *testing.T) {
	onSite(t, nil, func(s *site) {
		a, b := s.restoreFirstVoter()
		s.network.Hang("node1:9093", true) // the leader's entries must not precede the survey
		a.start()
		a.awaitFailure(controller.ErrWrongDisk)
		s.network.Hang("node1:9093", false)
		a.removeMetadata()
		s.up(a)
		s.awaitInSync(b, "t")
		s.wantValues("t", 0, 10)
	})
}

// The leader's entries arrive before any survey, so the node has the quorum's log and need not stop.
func TestVoterThatIsRestoredAsTheOnlyOneRunsIfItCatchesUpFirst(t *testing.T) {
	onSite(t, nil, func(s *site) {
		a, b := s.restoreFirstVoter()
		held, release := context.WithCancel(s.t.Context())
		defer release()
		a.network = raftOnlyNet{s.network, held.Done()}
		// The node must not elect itself while the leader backs off between heartbeats.
		a.delayElections()
		a.start()
		s.await("node 1 knows of all voters", func() bool { return len(a.voters()) == 3 })
		release()
		s.await("node 1 is ready", a.ready)
		s.awaitInSync(b, "t")
		s.wantValues("t", 0, 10)
		if err := a.failed(); err != nil {
			s.t.Errorf("node 1 failed with %q, want it to keep running", err)
		}
	})
}

// raftOnlyNet delays all of a node's connections except incoming Raft connections, until released
// is closed.
type raftOnlyNet struct {
	env.Net
	released <-chan struct{}
}

type raftOnlyListener struct {
	net.Listener
	released <-chan struct{}
}

type raftOnlyConn struct {
	net.Conn
	released <-chan struct{}
	admitted bool
}

func (n raftOnlyNet) Dial(ctx context.Context, address string) (net.Conn, error) {
	<-n.released
	return n.Net.Dial(ctx, address)
}

func (n raftOnlyNet) Listen(address string) (net.Listener, error) {
	l, err := n.Net.Listen(address)
	return raftOnlyListener{l, n.released}, err
}

func (l raftOnlyListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return &raftOnlyConn{Conn: conn, released: l.released}, err
}

func (c *raftOnlyConn) Read(p []byte) (int, error) {
	const raftPreamble = 'R'
	n, err := c.Conn.Read(p)
	if n > 0 && !c.admitted {
		if p[0] != raftPreamble {
			<-c.released
		}
		c.admitted = true
	}
	return n, err
}
