package broker

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"odradek/broker/base/testutil"
	"odradek/broker/controller"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/metadata"
)

// recoverQuorum runs the offline recovery on a stopped machine.
func (m *machine) recoverQuorum() {
	m.site.t.Helper()
	recovery, err := controller.PlanRecovery(m.disk, "data")
	testutil.Must(m.site.t, err)
	testutil.Must(m.site.t, recovery.Execute())
}

// delayElections keeps a voter from becoming a candidate for ten seconds, from its next start on.
func (m *machine) delayElections() {
	m.settings["controller.quorum.election.timeout.ms"] = "10000"
	m.settings["controller.quorum.fetch.timeout.ms"] = "10000"
}

func (s *site) awaitVoters(observer *machine, want ...int32) {
	s.t.Helper()
	s.await(fmt.Sprint("the voters are ", want), func() bool { return slices.Equal(observer.voters(), want) })
}

// upSuperseded starts a node that cannot follow the quorum with its log, because the quorum was
// recovered without it or has reused one of its terms. The node must stop, and join at its next start.
func (s *site) upSuperseded(m *machine) {
	s.t.Helper()
	m.start()
	m.awaitFailure(controller.ErrSuperseded)
	s.up(m)
}

func TestBrokersAheadOfARestoredControllerRecover(t *testing.T) {
	// After a restart, the restored controller leads in a term that the lost history has too.
	for _, restarts := range []int{0, 1, 3} {
		for _, running := range []bool{true, false} {
			t.Run(fmt.Sprintf("restarts=%d/brokers running=%v", restarts, running), func(t *testing.T) {
				onSite(t, []int{9}, func(s *site) {
					voter, a, b := s.add(9, "controller"), s.add(1, "broker"), s.add(2, "broker")
					s.up(voter, a, b)
					s.create("old", 1, 2)
					s.write("old", 0, 5)
					backup := voter.backUp()
					for restart := range restarts {
						s.down(voter)
						if restart == 0 {
							backup = voter.backUp() // Both histories start the next term at the same index.
						}
						s.up(voter)
					}
					s.create("new", 1, 2)
					for _, m := range []*machine{a, b, a, b} { // for leader epochs that the backup doesn't know
						s.down(m)
						s.up(m)
						s.awaitInSync(m, "old")
					}
					s.write("old", 5, 10)
					epoch, producerID := a.partition("old").LeaderEpoch, a.image().NextProducerID
					if !running {
						s.down(a, b)
					}
					s.down(voter)

					voter.disk = backup
					s.up(voter)
					for _, m := range []*machine{a, b} {
						if !running {
							m.start()
						}
						// Raft can replace the lost entries only if they are unapplied and of another term.
						if running || restarts > 0 {
							m.awaitFailure(controller.ErrSuperseded)
							m.start()
						}
					}
					for _, m := range []*machine{a, b} {
						s.await(m.host+" is ready", m.ready)
						if kept, err := m.disk.List("data/__cluster_metadata.superseded/log"); err != nil || len(kept) == 0 {
							s.t.Errorf("%s has not kept a copy of its metadata: %v", m.host, err)
						}
					}
					s.awaitInSync(a, "old")
					if img := a.image(); img.Topic("new") != nil || img.NextProducerID < producerID || a.partition("old").LeaderEpoch <= epoch {
						s.t.Errorf("got topic %v, next producer ID %d and leader epoch %d; want no topic, at least %d and more than %d",
							img.Topic("new"), img.NextProducerID, a.partition("old").LeaderEpoch, producerID, epoch)
					}
					s.write("old", 10, 12)
					s.wantValues("old", 0, 12)
				})
			})
		}
	}
}

func TestDivergentMetadataLogsWithSameTermAreNotMerged(t *testing.T) {
	onSite(t, []int{1, 2, 3}, func(s *site) {
		a, b, c := s.three()
		time.Sleep(time.Second) // All voters receive the last entry, so any of them can be elected.
		s.kill(a, b, c)
		backups := []*memenv.Disk{b.backUp(), c.backUp()}
		// Node 2 is the only candidate, so each history continues in the term after that of the backups.
		a.delayElections()
		c.delayElections()
		s.up(a, c, b)
		s.create("lost", 1)
		s.await("node 1 has the topic", func() bool { return a.partition("lost") != nil })
		lostTerm := a.broker.Controller().Quorum().Term
		s.kill(a, b, c)
		b.disk, c.disk = backups[0], backups[1]
		s.up(c, b)
		for n := range 20 {
			s.create(fmt.Sprint("after", n), 2)
		}
		if term := b.broker.Controller().Quorum().Term; term != lostTerm {
			s.t.Fatalf("the term is %d, want %d again", term, lostTerm)
		}

		a.start()
		a.awaitFailure(controller.ErrSuperseded)
		recovery, err := controller.PlanRecovery(a.disk, "data")
		testutil.Must(s.t, err)
		if topics := slices.Collect(recovery.Image.TopicNames("")); !slices.Equal(topics, []string{"lost"}) {
			s.t.Errorf("the node's own history has the topics %v, want only the one that it created", topics)
		}
	})
}

func TestRestoredISRIsNotTrusted(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		s.settings["min.insync.replicas"] = "1"
		voter, behind, ahead := s.add(9, "controller"), s.add(1, "broker"), s.add(2, "broker")
		s.up(voter, behind, ahead)
		s.create("t", 1, 2)
		s.write("t", 0, 5)
		backup := voter.backUp()
		behind.close()
		s.write("t", 5, 10)
		s.down(voter)

		voter.disk = backup
		s.up(voter)
		ahead.awaitFailure(controller.ErrSuperseded)
		s.up(behind)
		time.Sleep(time.Minute) // far longer than the wait of an eligible replica
		s.up(ahead)
		s.awaitInSync(ahead, "t")
		s.wantValues("t", 0, 10)
	})
}

func TestRecoveryFromBrokerKeepsMetadataNewerThanBackup(t *testing.T) {
	for _, emptied := range []bool{false, true} {
		t.Run(fmt.Sprint("controller emptied=", emptied), func(t *testing.T) {
			onSite(t, []int{9}, func(s *site) {
				voter, a, b := s.add(9, "controller"), s.add(1, "broker"), s.add(2, "broker")
				s.up(voter, a, b)
				backup := voter.backUp()
				s.create("t", 1, 2)
				s.write("t", 0, 5)
				cluster := a.image().ClusterID
				s.down(voter)
				// The voter's last entries may have reached only one broker. Recover from the longer
				// log, as docs/recovery.md advises, or the other broker stops with ErrSuperseded.
				synctest.Wait()
				if a.broker.Controller().Quorum().LastIndex < b.broker.Controller().Quorum().LastIndex {
					a, b = b, a
				}

				if voter.disk = backup; emptied {
					voter.disk = memenv.NewDisk()
					voter.start()
					time.Sleep(time.Minute)
					if voter.ready() || !strings.Contains(voter.logged(), "odradek quorum recover") {
						s.t.Fatalf("the empty voter is ready: %v; want it to wait and to name the recovery command", voter.ready())
					}
					a.close()
				} else {
					s.up(voter)
					a.awaitFailure(controller.ErrSuperseded)
					b.awaitFailure(controller.ErrSuperseded)
					s.down(voter)
					voter.disk = memenv.NewDisk()
				}
				a.recoverQuorum()
				s.up(a)
				if !emptied {
					s.up(b, voter)
				}
				s.awaitVoters(a, 9)
				s.awaitInSync(a, "t")
				s.write("t", 5, 10)
				s.wantValues("t", 0, 10)
				if got := voter.image().ClusterID; got != cluster || b.failed() != nil {
					s.t.Errorf("the voter is in cluster %q, want %q; node %d failed with %v", got, cluster, b.id, b.failed())
				}
			})
		})
	}
}

func TestEmptyVotersJoinAQuorumRecoveredFromAnObserver(t *testing.T) {
	const voters, servers = "controller.quorum.voters", "controller.quorum.bootstrap.servers"
	lists := map[string]string{voters: "1@node1:9093,2@node2:9093,3@node3:9093", servers: "node1:9093,node2:9093,node3:9093"}
	for _, test := range []struct {
		roles, key, votersKey string
		want                  []int32
	}{
		{"broker", voters, voters, []int32{1, 2, 3}},
		{"broker", servers, servers, []int32{1, 2, 3}},
		{"broker,controller", servers, servers, []int32{1, 2, 3, 4}},
		{"broker,controller", servers, voters, []int32{4}},
	} {
		t.Run(fmt.Sprintf("%s with %s, voters with %s", test.roles, test.key, test.votersKey), func(t *testing.T) {
			onSite(t, []int{1, 2, 3}, func(s *site) {
				delete(s.settings, voters)
				var lost []*machine
				for id := 1; id <= 3; id++ {
					m := s.add(id, "broker,controller")
					m.settings[test.votersKey] = lists[test.votersKey]
					lost = append(lost, m)
				}
				observer := s.add(4, test.roles)
				observer.settings[test.key] = lists[test.key]
				s.up(s.machines...)
				cluster := observer.image().ClusterID
				for _, m := range s.machines {
					m.close()
				}
				observer.recoverQuorum()
				s.up(observer)
				time.Sleep(10*time.Second + 10*time.Millisecond)
				for _, m := range lost {
					m.disk = memenv.NewDisk()
				}
				s.up(lost...)
				for _, m := range lost {
					if got := m.image().ClusterID; got != cluster {
						s.t.Fatalf("node %d is in cluster %q, want %q", m.id, got, cluster)
					}
				}
				s.awaitVoters(observer, test.want...)
			})
		})
	}
}

func TestQuorumRecoversAfterLosingMajority(t *testing.T) {
	for _, key := range []string{"voters", "bootstrap.servers"} {
		t.Run(key, func(t *testing.T) {
			onSite(t, []int{1, 2, 3}, func(s *site) {
				if key != "voters" {
					delete(s.settings, "controller.quorum.voters")
					s.settings["controller.quorum.bootstrap.servers"] = "node1:9093,node2:9093,node3:9093"
				}
				s.settings["min.insync.replicas"] = "1"
				a, b, c := s.three()
				s.create("t", 1, 2, 3)
				s.write("t", 0, 5)
				for _, m := range []*machine{a, c} {
					m.close()
					m.disk = memenv.NewDisk()
				}
				s.await("the survivor names the procedure", func() bool { return strings.Contains(b.logged(), "docs/recovery.md") })
				b.close()

				b.recoverQuorum()
				s.up(a, b, c)
				s.awaitVoters(b, 1, 2, 3)
				s.awaitInSync(b, "t")
				s.down(b)
				s.wantValues("t", 0, 5)
			})
		})
	}
}

func TestPartitionWaitsForTheDiskOfALostVoter(t *testing.T) {
	for _, emptied := range []bool{false, true} {
		t.Run(fmt.Sprint("emptied=", emptied), func(t *testing.T) {
			onSite(t, []int{1, 2, 3}, func(s *site) {
				s.settings["min.insync.replicas"] = "1"
				a, b, c := s.three()
				s.create("t", 2, 1)
				s.write("t", 0, 5)
				s.down(a)
				s.write("t", 5, 10)
				b.close()
				c.close()
				a.recoverQuorum()
				s.up(a)
				if emptied {
					b.disk = memenv.NewDisk()
				} else {
					b.start()
					b.awaitFailure(controller.ErrSuperseded)
				}
				s.up(b)
				if !emptied {
					s.wantValues("t", 0, 10)
					return
				}
				time.Sleep(time.Minute)
				if p := a.partition("t"); p.Leader != metadata.NoLeader {
					s.t.Fatalf("node %d was elected although the only replica in sync has lost its disk", p.Leader)
				}
				s.electUnclean("t")
				s.wantValues("t", 0, 5)
			})
		})
	}
}

func TestOldVotersDoNotFormASecondCluster(t *testing.T) {
	for _, first := range []bool{false, true} {
		t.Run(fmt.Sprint("they return first=", first), func(t *testing.T) {
			onSite(t, []int{1, 2, 3}, func(s *site) {
				s.settings["min.insync.replicas"] = "1"
				a, b, c := s.three()
				s.create("t", 1, 2, 3)
				s.write("t", 0, 5)
				for _, m := range s.machines {
					m.close()
				}
				a.recoverQuorum()
				s.up(a)
				s.create("later", 1)
				s.write("t", 5, 10)

				if first {
					s.down(a)
					s.up(b, c)
					a.start()
					a.awaitFailure(controller.ErrWrongDisk) // a working majority does not yield
					s.down(b, c)
					if err := a.tryStart(); !errors.Is(err, controller.ErrWrongDisk) {
						s.t.Fatalf("restarting the rejected node returned %v, want ErrWrongDisk", err)
					}
					a.recoverQuorum()
					s.up(a)
				}
				b.start()
				c.start()
				b.awaitFailure(controller.ErrSuperseded)
				c.awaitFailure(controller.ErrSuperseded)
				s.up(b, c)
				s.awaitVoters(a, 1, 2, 3)
				s.awaitInSync(a, "t")
				s.down(a)
				s.wantValues("t", 0, 10)
				if b.image().Topic("later") == nil {
					s.t.Error("the topic that was created after the recovery is gone")
				}
			})
		})
	}
}

func TestAllVotersChangeTheirAddresses(t *testing.T) {
	for name, hosts := range map[string][]string{"new": {"new1", "new2", "new3"}, "rotated": {"node2", "node3", "node1"}} {
		for _, key := range []string{"voters", "bootstrap.servers"} {
			t.Run(name+"/"+key, func(t *testing.T) {
				onSite(t, []int{1, 2, 3}, func(s *site) {
					configure := func(hosts ...string) {
						clear(s.settings)
						format := map[string]string{"voters": "1@%s:9093,2@%s:9093,3@%s:9093", "bootstrap.servers": "%s:9093,%s:9093,%s:9093"}[key]
						s.settings["controller.quorum."+key] = fmt.Sprintf(format, hosts[0], hosts[1], hosts[2])
					}
					configure("node1", "node2", "node3")
					a, b, c := s.three()
					broker := s.add(4, "broker")
					s.up(broker)
					s.create("t", 1, 2, 3, 4)
					s.write("t", 0, 5)
					s.down(broker, a, b, c)

					configure(hosts...)
					a.host, b.host, c.host, broker.host = hosts[0], hosts[1], hosts[2], "new4"
					s.up(a, b, c, broker)
					s.awaitInSync(a, "t")
					s.wantValues("t", 0, 5)
					s.await("the quorum has the new addresses", func() bool {
						return !slices.ContainsFunc(a.broker.Controller().Quorum().Members, func(m controller.QuorumMember) bool {
							return m.Address != a.image().Brokers[m.NodeID].ControllerAddress
						})
					})
					s.down(a)
					s.create("after", 2, 3)
					if name == "new" { // the redirection from its first address must be forgotten
						configure("node1", hosts[1], hosts[2])
						a.host = "node1"
						s.up(a)
					}
				})
			})
		}
	}
}

// Only node 1 can win the election, and its configuration lacks the new address.
func TestVoterChangesItsAddressWhileAnotherIsDown(t *testing.T) {
	onSite(t, []int{1, 2, 3}, func(s *site) {
		a, b, c := s.threeWithRecords()
		s.down(b)
		s.create("later", 1)
		s.down(c)
		b.host, b.settings["controller.quorum.voters"] = "new2", "1@node1:9093,2@new2:9093,3@node3:9093"
		s.up(b)
		s.write("t", 5, 10)
		s.up(c)
		s.awaitInSync(a, "t")
		s.wantValues("t", 0, 10)
	})
}

func TestClonedNodeCannotRegister(t *testing.T) {
	for _, id := range []int{1, 4} {
		t.Run(fmt.Sprint("node ", id), func(t *testing.T) {
			onSite(t, []int{1, 2, 3}, func(s *site) {
				a, _, _ := s.three()
				s.up(s.add(4, "broker"))
				original := s.machines[id-1]
				epoch := original.broker.Controller().BrokerEpoch()
				clone := s.add(id, original.settings["process.roles"])
				clone.host, clone.disk = "clone", original.backUp().AfterPowerLoss(memenv.Loss{})
				clone.start()
				clone.awaitFailure(controller.ErrReplaced)

				if got := a.image().Brokers[int32(id)]; got.Epoch != epoch || got.Fenced || original.failed() != nil {
					s.t.Errorf("the registration is %+v, want epoch %d; the original failed with %v", got, epoch, original.failed())
				}
				s.down(original)
				if err := clone.tryStart(); !errors.Is(err, controller.ErrReplaced) {
					s.t.Errorf("restarting the clone returned %v, want %v", err, controller.ErrReplaced)
				}
			})
		})
	}
}

func TestReplacedDiskCannotRejoinWhileReplacementRestarts(t *testing.T) {
	onSite(t, []int{1}, func(s *site) {
		old, successor := s.add(2, "broker"), s.add(2, "broker")
		s.up(s.add(1, "broker,controller"), old)
		old.close()
		successor.host = "successor"
		s.up(successor)
		s.create("t", 2)
		s.write("t", 0, 5)
		s.down(successor)
		old.start()
		old.awaitFailure(controller.ErrReplaced)
		s.up(successor)
		s.wantValues("t", 0, 5)

		s.down(successor)
		testutil.Must(s.t, old.disk.Remove("data/replaced"))
		s.up(old)
	})
}

func TestSnapshotFromOlderQuorumKeepsNewerMetadata(t *testing.T) {
	for _, running := range []bool{true, false} {
		t.Run(fmt.Sprint("running=", running), func(t *testing.T) {
			onSite(t, []int{9}, func(s *site) {
				voter, lagging, ahead := s.add(9, "controller"), s.add(1, "broker"), s.add(2, "broker")
				s.up(voter, lagging, ahead)
				s.down(lagging)
				s.create("newer", 2)
				s.create("newest", 2)
				if !running {
					s.down(ahead)
				}
				s.down(voter)

				lagging.recoverQuorum()
				s.up(lagging)
				if running {
					ahead.awaitFailure(controller.ErrSuperseded)
				} else {
					voter.disk = memenv.NewDisk()
					s.up(voter, ahead)
					s.down(ahead)
					testutil.Must(s.t, env.RemoveAll(ahead.disk, "data/__cluster_metadata"))
					testutil.Must(s.t, ahead.disk.Rename("data/__cluster_metadata.superseded", "data/__cluster_metadata"))
				}
				if recovery, err := controller.PlanRecovery(ahead.disk, "data"); err != nil || recovery.Image.Topic("newest") == nil {
					s.t.Errorf("the node's own metadata lacks the newest topic; error: %v", err)
				}
			})
		})
	}
}

func TestMetadataLogIsFoundInAnyDirectory(t *testing.T) {
	onSite(t, []int{1, 2, 3}, func(s *site) {
		_, _, c := s.three()
		s.create("t", 3)
		s.write("t", 0, 5)
		directory := c.broker.Controller().DirectoryID()
		restart := func() {
			s.up(c)
			s.wantValues("t", 0, 5)
			if got := c.broker.Controller().DirectoryID(); got != directory {
				s.t.Fatalf("the node has directory ID %s, want %s", got, directory)
			}
			s.down(c)
		}
		s.down(c)

		c.settings["log.dirs"] = "new,data"
		restart()

		c.settings["metadata.log.dir"] = "meta"
		if err := c.tryStart(); !errors.Is(err, controller.ErrWrongDisk) || !strings.Contains(err.Error(), "the metadata log is in data") {
			s.t.Fatalf("starting with an empty metadata.log.dir returned %v, want an error that names the directory with the log", err)
		}
		testutil.Must(s.t, c.disk.MkdirAll("meta"))
		for _, name := range []string{"__cluster_metadata", "meta.properties", "broker.state", ".lock"} {
			testutil.Must(s.t, c.disk.Rename("data/"+name, "meta/"+name))
		}
		restart()

		// Without its metadata directory it is a new member of the quorum, and keeps its partitions.
		testutil.Must(s.t, env.RemoveAll(c.disk, "meta"))
		s.up(c)
		s.wantValues("t", 0, 5)
	})
}

// A node that rejects another node's directory must not claim an empty one, which the owner would
// then reject.
func TestWrongNodeDoesNotClaimEmptyDirectory(t *testing.T) {
	onSite(t, []int{1, 2, 3}, func(s *site) {
		_, _, c := s.three()
		s.down(c)
		c.settings["log.dirs"], c.settings["node.id"] = "new,data", "2"
		if err := c.tryStart(); !errors.Is(err, controller.ErrWrongDisk) {
			s.t.Fatalf("starting with another node.id returned %v, want ErrWrongDisk", err)
		}
		delete(c.settings, "node.id")
		s.up(c)
	})
}
