package broker

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/broker/controller"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/metadata"
	"odradek/broker/protocol/problem"
	"odradek/broker/record"
)

func TestRestoredReplicaIsNotElected(t *testing.T) {
	for _, minISR := range []string{"1", "2"} {
		t.Run("min.insync.replicas="+minISR, func(t *testing.T) {
			onSite(t, []int{9}, func(s *site) {
				s.settings["min.insync.replicas"] = minISR
				a, b, c := s.add(1, "broker"), s.add(2, "broker"), s.add(3, "broker")
				s.up(s.add(9, "controller"), a, b, c)
				s.create("t", 1, 2, 3)
				s.write("t", 0, 5)
				backup := a.backUp()
				s.write("t", 5, 10)
				s.down(c, b, a)

				a.disk = backup
				s.up(a)
				if minISR != "1" { // otherwise the others are stale, and awaited only briefly
					time.Sleep(time.Minute)
				}
				if p := a.partition("t"); p.Leader != metadata.NoLeader {
					s.t.Fatalf("node %d was elected before the wait for the other replicas had ended", p.Leader)
				}
				s.up(c, b) // node 3 is not eligible, but has everything
				s.awaitInSync(a, "t")
				s.write("t", 10, 12)
				s.wantValues("t", 0, 12)
			})
		})
	}
}

func TestRestoredReplicaWaitsForAnotherMemberOfTheISR(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		s.settings["unclean.recovery.timeout.ms"] = "5000"
		a, b, c := s.add(1, "broker"), s.add(2, "broker"), s.add(3, "broker")
		s.up(s.add(9, "controller"), a, b, c)
		s.create("t", 1, 2, 3)
		s.create("alone", 1)
		s.write("alone", 0, 5)
		s.write("t", 0, 5)
		backup := a.backUp()
		s.down(c)
		s.write("t", 5, 10)
		s.down(b, a)

		a.disk = backup
		s.up(c)
		for _, after := range []string{"the restore", "a clean restart"} {
			s.up(a)
			time.Sleep(time.Minute)
			if p := a.partition("t"); p.Leader != metadata.NoLeader {
				s.t.Fatalf("after %s, node %d was elected although only node 2 has all records", after, p.Leader)
			}
			s.wantValues("alone", 0, 5)
			s.down(a)
		}
		s.up(a, b)
		s.awaitInSync(a, "t")

		// Once it has been in sync, a clean stop is enough again.
		s.down(c, b, a)
		s.up(a)
		s.await("node 1 leads", func() bool { return a.partition("t").Leader == 1 })
	})
}

// The last ISR has only the restored replica, and the replica that left it last is absent.
func TestEmptyDiskDoesNotConfirmARestoredReplica(t *testing.T) {
	for _, outcome := range []string{"the volume returns", "the operator accepts the loss"} {
		t.Run(outcome, func(t *testing.T) {
			onSite(t, []int{9}, func(s *site) {
				voter, a, b, c := s.add(9, "controller"), s.add(1, "broker"), s.add(2, "broker"), s.add(3, "broker")
				s.up(voter, a, b, c)
				s.create("t", 1, 2, 3)
				s.write("t", 0, 5)
				backup := a.backUp()
				if outcome == "the volume returns" {
					s.kill(c) // it then looks like a member of the last ISR
					s.await("node 3 has left the ISR", func() bool { return len(a.partition("t").ISR) == 2 })
				} else {
					s.down(c)
				}
				s.write("t", 5, 10)
				for _, m := range []*machine{voter, a, b} {
					m.close()
				}
				volume := b.disk
				a.restore(backup)
				b.disk = memenv.NewDisk()
				s.up(voter, b) // while the metadata still names node 1 as the leader
				s.up(a, c)
				s.down(b)
				s.up(b)
				time.Sleep(time.Minute)
				if p := a.partition("t"); p.Leader != metadata.NoLeader {
					s.t.Fatalf("node %d was elected although only the volume of node 2 has all records", p.Leader)
				}
				if outcome != "the volume returns" {
					s.electUnclean("t")
					s.wantValues("t", 0, 5)
					return
				}
				s.down(b)
				b.disk = volume
				b.start()
				b.awaitFailure(controller.ErrReplaced)
				testutil.Must(s.t, b.disk.Remove("data/replaced"))
				s.up(b)
				s.wantValues("t", 0, 10)
			})
		})
	}
}

func TestEmptyLogDoesNotConfirmARestoredReplica(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		s.settings["replica.high.watermark.checkpoint.interval.ms"] = "3600000"
		voter, a, b, c := s.add(9, "controller"), s.add(1, "broker"), s.add(2, "broker"), s.add(3, "broker")
		s.up(voter, a, b, c)
		s.create("t", 1, 2, 3)
		s.write("t", 0, 5)
		backup := a.backUp()
		s.write("t", 5, 10)
		crashed := c.backUp()
		for _, m := range []*machine{voter, a, b, c} {
			m.close()
		}
		a.disk, c.disk = backup, crashed
		c.removeSegment(0)
		s.up(voter)
		time.Sleep(time.Minute)
		s.up(a, c)
		time.Sleep(time.Minute)
		s.up(b)
		s.wantValues("t", 0, 10)
	})
}

func TestOnlyReplicaDoesNotWaitForTheTargetOfAReassignment(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		a, b := s.add(1, "broker"), s.add(2, "broker")
		s.up(s.add(9, "controller"), a, b)
		s.create("t", 1)
		s.write("t", 0, 5)
		time.Sleep(10 * time.Second) // for the high watermark's checkpoint
		s.down(b)
		s.reassign("t", 1, 2)
		crashed := a.backUp()
		a.close()
		a.disk = crashed
		s.up(a)
		s.await("node 1 leads", func() bool { return a.partition("t").Leader == 1 })
	})
}

func TestDamageInUncommittedRecordsOfTheOnlyInSyncReplicaIsReported(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		a, b := s.add(1, "broker"), s.add(2, "broker")
		s.up(s.add(9, "controller"), a, b)
		s.create("t", 1, 2)
		s.write("t", 0, 5)
		s.down(b)
		s.withClient(func(ctx context.Context, client *kgo.Client) {
			for range 3 {
				testutil.Must(s.t, client.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: []byte("uncommitted")}).FirstErr())
			}
		}, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
		s.down(a)
		a.damageBatch(6)
		s.up(a, b)
		s.await("node 1 reports that no replica has offset 6", func() bool {
			return slices.ContainsFunc(a.broker.replicas.Problems(), func(p problem.Problem) bool { return p.Kind == problem.RecordsLost && p.StartOffset == 6 })
		})
	})
}

func TestOldLogInAnotherDataDirectoryIsNotElected(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		a, b := s.add(1, "broker"), s.add(2, "broker")
		a.settings["log.dirs"] = "data,more"
		s.up(s.add(9, "controller"), a, b)
		s.create("t", 1, 2)
		s.write("t", 0, 5)
		s.down(a)
		backup := a.backUp()
		s.rejoin(a)
		s.write("t", 5, 10)
		s.down(b, a)
		testutil.Must(s.t, env.RemoveAll(a.disk, "data/t-0"))
		copyTree(s.t, backup, a.disk, "data/t-0")
		testutil.Must(s.t, a.disk.Rename("data/t-0", "more/t-0"))
		s.up(a)
		time.Sleep(time.Minute)
		s.up(b)
		s.wantValues("t", 0, 10)
	})
}

func TestReplicaInALostDirectoryStartsEmptyOnRequest(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		a := s.add(1, "broker")
		a.settings["log.dirs"] = "data,more"
		s.up(s.add(9, "controller"), a)
		s.create("first", 1)
		s.create("t", 1)
		s.write("t", 100, 105)
		s.down(a)
		testutil.Must(s.t, env.RemoveAll(a.disk, "more"))
		s.up(a)
		time.Sleep(time.Minute)
		problems := a.broker.replicas.Problems()
		i := slices.IndexFunc(problems, func(p problem.Problem) bool { return p.Kind == problem.ReplicaFailed })
		if i < 0 {
			s.t.Fatalf("node 1 reports %+v, want an offline replica", problems)
		}
		_, mark, _ := strings.Cut(problems[i].Detail, " && touch ")
		testutil.Must(s.t, errors.Join(a.disk.MkdirAll(path.Dir(mark)), env.WriteFileAtomic(a.disk, mark, nil)))
		s.await("node 1 leads", func() bool { return a.partition("t").Leader == 1 })
		s.write("t", 0, 5)
		s.wantValues("t", 0, 5)
	})
}

func TestRestoredReplicaLeadsWithoutStaleReplicasIfItWasTheWholeISR(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		s.settings["min.insync.replicas"] = "1"
		a, b, c := s.add(1, "broker"), s.add(2, "broker"), s.add(3, "broker")
		s.up(s.add(9, "controller"), a, b, c)
		s.create("t", 1, 2, 3)
		s.write("t", 0, 5)
		backup := a.backUp()
		s.down(c)
		s.write("t", 5, 10)
		s.down(b, a)

		a.disk = backup
		s.up(a, c)
		s.wantValues("t", 0, 5)
		s.up(b)
		s.awaitInSync(a, "t")
		if found := b.broker.replicas.Problems(); len(found) != 1 || found[0].Kind != problem.RecordsSetAside || found[0].StartOffset != 5 || found[0].EndOffset != 10 {
			s.t.Errorf("node 2 reports %+v, want offsets 5 to 9 as set aside", found)
		}
	})
}

func TestDeclaredRestoreUndoesACleanStop(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		a, b := s.add(1, "broker"), s.add(2, "broker")
		a.settings["metadata.log.dir"] = "metadata"
		s.up(s.add(9, "controller"), a, b)
		s.create("t", 1, 2)
		s.write("t", 0, 5)
		s.down(a)
		s.up(a)
		s.awaitInSync(b, "t")
		backup := a.backUp()
		s.write("t", 5, 10)
		s.down(b, a)

		copyTree(s.t, a.disk, backup, "metadata")
		testutil.Must(s.t, controller.DeclareRestored(backup, "metadata"))
		a.disk = backup
		s.up(a)
		time.Sleep(time.Minute)
		s.up(b)
		s.awaitInSync(b, "t")
		s.wantValues("t", 0, 10)

		s.down(b, a)
		s.up(a)
		s.await("node 1 leads after a clean stop", func() bool { return a.partition("t").Leader == 1 })
	})
}

// truncateNode1 writes the records 0 to 9 to two brokers. It returns a backup of node 1 that has other
// records after the first five, which an unclean election has removed since.
func (s *site) truncateNode1() (a, b, voter *machine, backup *memenv.Disk) {
	s.settings["min.insync.replicas"] = "1"
	a, b, voter = s.add(1, "broker"), s.add(2, "broker"), s.add(9, "controller")
	s.up(voter, a, b)
	s.create("t", 1, 2)
	s.write("t", 0, 5)
	s.down(b)
	s.write("t", 100, 120)
	s.down(a)
	backup = a.backUp()
	s.up(b)
	s.electUnclean("t")
	s.up(a)
	s.awaitInSync(b, "t")
	s.write("t", 5, 10)
	return a, b, voter, backup
}

func TestRestoredLogWithRecordsThatWereTruncatedSinceDoesNotLead(t *testing.T) {
	for name, end := range map[string]func(s *site, a, b, voter *machine){
		"both are in sync": func(s *site, a, b, voter *machine) {
			// Node 2 then stays eligible even if the next controller fences it before node 1.
			s.withClient(func(ctx context.Context, client *kgo.Client) {
				altered, err := kadm.NewClient(client).AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "min.insync.replicas", Value: new("2")}}, "t")
				testutil.Must(s.t, err)
				testutil.Must(s.t, altered[0].Err)
			})
			s.close(voter, b, a)
			a.start() // it opens no log without the controller
			time.Sleep(time.Second)
			s.close(a)
		},
		"it was the whole ISR": func(s *site, a, b, voter *machine) { s.down(b, a, voter) },
		"the other crashed before its checkpoint": func(s *site, a, b, voter *machine) {
			s.kill(b)
			s.await("node 2 has left the ISR", func() bool { return slices.Equal(a.partition("t").ISR, []int32{1}) })
			s.kill(a, voter)
		},
		"it crashed as the whole ISR": func(s *site, a, b, voter *machine) {
			s.down(b)
			s.kill(a, voter)
		},
	} {
		for _, restored := range []string{"data", "data/t-0"} {
			t.Run(name+"/"+path.Base(restored), func(t *testing.T) {
				onSite(t, []int{9}, func(s *site) {
					a, b, voter, backup := s.truncateNode1()
					end(s, a, b, voter)
					a.restoreTree(backup, restored)
					if name == "both are in sync" {
						s.up(voter, a)
						time.Sleep(time.Minute)
						s.up(b)
					} else { // the logs conflict, and no eligible replica decides
						s.up(voter, b) // it is stale, so node 1 would not wait for it
						s.up(a)
						if restored != "data" && strings.Contains(name, "crashed") {
							// Nothing reveals that one log was replaced after a crash, so node 1 is eligible.
							s.awaitInSync(b, "t")
							if aside := entriesWith(b, "data", "-truncated"); len(aside) != 1 {
								s.t.Errorf("node 2 has set aside %v, want one directory", aside)
							}
							return
						}
						time.Sleep(time.Minute)
						if leader := voter.partition("t").Leader; leader != metadata.NoLeader {
							s.t.Fatalf("node %d leads, want no leader", leader)
						}
						s.electUnclean("t")
					}
					s.awaitInSync(b, "t")
					s.wantValues("t", 0, 10)
				})
			})
		}
	}
}

// Only the high watermark of node 3 proves that the restored log is outdated, but node 2 has more records.
func TestLogThatSupersedesARestoredOneIsComparedWithTheRest(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		s.settings["min.insync.replicas"], s.settings["replica.high.watermark.checkpoint.interval.ms"] = "1", "3600000"
		a, b, c := s.add(1, "broker"), s.add(2, "broker"), s.add(3, "broker")
		s.up(s.add(9, "controller"), a, b, c)
		s.create("t", 1, 2, 3)
		s.write("t", 0, 5)
		s.down(c, b)
		s.write("t", 100, 105)
		backup := a.backUp()
		s.down(a)
		s.up(b, c)
		s.electUnclean("t")
		s.up(a)
		s.awaitInSync(b, "t")
		s.write("t", 5, 20)
		time.Sleep(time.Second)
		s.down(c)
		s.write("t", 20, 30)
		s.kill(b)
		s.await("node 1 is the whole ISR", func() bool { return slices.Equal(a.partition("t").ISR, []int32{1}) })
		s.kill(a)
		a.restoreTree(backup, "data/t-0")
		s.up(a, b, c)
		s.awaitInSync(b, "t")
		s.wantValues("t", 0, 30)
	})
}

// The backup has records of the same sizes at the same offsets, so only their leader epoch reveals them.
func TestSegmentWithRecordsThatWereTruncatedSinceIsRepaired(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		s.settings["min.insync.replicas"] = "1"
		a, b := s.add(1, "broker"), s.add(2, "broker")
		s.up(s.add(9, "controller"), a, b)
		s.withClient(func(ctx context.Context, client *kgo.Client) { create(ctx, s.t, client, "t", []int32{1, 2}) })
		s.write("t", 0, 10)
		s.down(b)
		s.write("t", 50, 90)
		s.down(a)
		backup := a.backUp()
		s.up(b)
		s.electUnclean("t")
		s.up(a)
		s.awaitInSync(b, "t")
		s.write("t", 10, 50)
		s.down(a)
		copyTree(s.t, backup, a.disk, fmt.Sprintf("data/t-0/%020d.log", 0))
		s.up(a)
		s.awaitInSync(b, "t")
		s.reassign("t", 1)
		s.wantValues("t", 0, 50)
	})
}

// The records that node 1 has truncated since its backup are from a later leader epoch than the ones
// that replaced them.
func TestRestoredLogWithALaterEpochWaitsForAnUncleanElection(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		s.settings["min.insync.replicas"] = "1"
		a, b, voter := s.add(1, "broker"), s.add(2, "broker"), s.add(9, "controller")
		s.up(voter, a, b)
		s.create("t", 1, 2)
		s.write("t", 0, 5)
		s.down(a)
		s.write("t", 5, 10)
		s.down(b)
		s.up(a)
		s.electUnclean("t")
		s.write("t", 100, 102)
		s.kill(a) // before its checkpoint covers these records
		backup := a.backUp()
		s.up(b)
		s.electUnclean("t")
		s.up(a)
		s.awaitInSync(b, "t")
		s.kill(b)
		s.await("node 2 has left the ISR", func() bool { return len(a.partition("t").ISR) == 1 && a.partition("t").Leader == 1 })
		s.kill(a)
		a.restoreTree(backup, "data")
		s.up(a, b)
		time.Sleep(time.Minute)
		if leader := voter.partition("t").Leader; leader >= 0 {
			s.t.Fatalf("node %d leads, want no leader", leader)
		}
		s.electUnclean("t")
		s.awaitInSync(b, "t")
		s.wantValues("t", 0, 10)
	})
}

func TestAnyTwoNodesElectALeaderAfterAllHaveCrashed(t *testing.T) {
	for absent := range 3 {
		onSite(t, []int{1, 2, 3}, func(s *site) {
			a, b, c := s.three()
			s.create("t", 1, 2, 3)
			s.write("t", 0, 5)
			s.kill(a, b, c)
			s.up(slices.Delete([]*machine{a, b, c}, absent, absent+1)...)
			s.wantValues("t", 0, 5)
		})
	}
}

func TestOnlyInSyncReplicaLeadsWhenItsVolumeReturns(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		s.settings["min.insync.replicas"] = "1"
		a, b := s.add(1, "broker"), s.add(2, "broker")
		s.up(s.add(9, "controller"), a, b)
		s.create("replicated", 1, 2)
		s.write("replicated", 0, 5)
		s.down(b)
		s.write("replicated", 5, 10)
		s.create("t", 1)
		s.create("empty", 1)
		s.write("t", 0, 5)
		s.down(a)
		volume := a.disk
		a.disk = memenv.NewDisk()
		s.up(a, b)
		time.Sleep(time.Minute)
		s.down(a)

		a.disk = volume
		a.start()
		a.awaitFailure(controller.ErrReplaced)
		testutil.Must(s.t, a.disk.Remove("data/replaced"))
		s.up(a)
		s.wantValues("t", 0, 5)
		s.wantValues("replicated", 0, 10)
		s.write("empty", 0, 1)
	})
}

func TestNodeStartsBelowAnUnreadableDirectory(t *testing.T) {
	onSite(t, []int{1}, func(s *site) {
		a := s.add(1, "broker,controller")
		a.settings["log.dirs"] = "parent/data"
		testutil.Must(s.t, a.disk.MkdirAll("parent/data"))
		a.disk.SetHook(func(op memenv.Op) error {
			if op.Name == "parent" && (op.Kind == memenv.OpSyncDir || op.Kind == memenv.OpList) {
				return fs.ErrPermission
			}
			return nil
		})
		s.up(a)
		s.create("t", 1)
		s.write("t", 0, 1)
	})
}

func TestRecordsOfALateReplicaAreSetAside(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		s.settings["log.truncated.retention.ms"], s.settings["log.retention.check.interval.ms"] = "60000", "5000"
		a, b := s.add(1, "broker"), s.add(2, "broker")
		s.up(s.add(9, "controller"), a, b)
		s.create("t", 1, 2)
		s.write("t", 0, 5)
		backup := a.backUp()
		s.write("t", 5, 10)
		s.down(b, a)

		a.disk = backup
		s.up(a)
		time.Sleep(time.Minute)
		s.electUnclean("t")
		s.up(b)
		s.awaitInSync(a, "t")
		s.down(b) // the report must survive a restart
		s.up(b)

		problems := b.broker.replicas.Problems()
		if len(problems) != 1 || problems[0].Kind != problem.RecordsSetAside || problems[0].StartOffset != 5 || problems[0].EndOffset != 10 {
			s.t.Fatalf("node 2 reports %+v, want offsets 5 to 9 as set aside", problems)
		}
		dir := "data/" + entriesWith(b, "data", "-truncated")[0]
		content, err := env.ReadFile(b.disk, fmt.Sprintf("%s/%020d.log", dir, 5), 1<<20)
		testutil.Must(s.t, err)
		for offset := int64(5); offset < 10; offset++ {
			var batch record.Batch
			if batch, content, err = record.Split(content); err != nil || batch.BaseOffset() != offset {
				s.t.Fatalf("the copy lacks offset %d: %v", offset, err)
			}
		}

		time.Sleep(70 * time.Second)
		if left, problems := entriesWith(b, "data", "-truncated"), b.broker.replicas.Problems(); len(left)+len(problems) > 0 {
			s.t.Errorf("after the retention, node 2 still has %v and reports %+v", left, problems)
		}
	})
}

func TestUncleanElectionChoosesTheLongestLog(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		s.settings["min.insync.replicas"], s.settings["unclean.recovery.timeout.ms"] = "1", "5000"
		a, b, c := s.add(1, "broker"), s.add(2, "broker"), s.add(3, "broker")
		s.up(s.add(9, "controller"), a, b, c)
		s.create("t", 1, 2, 3)
		for i, m := range []*machine{a, b, c} {
			s.write("t", 5*i, 5*i+5)
			s.down(m)
		}
		s.up(a, b)
		time.Sleep(time.Minute)
		if p := a.partition("t"); p.Leader != metadata.NoLeader {
			s.t.Fatalf("node %d was elected although only node 3 has all records", p.Leader)
		}
		s.electUnclean("t")
		s.wantValues("t", 0, 10)
	})
}

func TestDeletedSegmentsAreFetchedAgain(t *testing.T) {
	for name, deleted := range map[string][]int{"oldest": {0}, "middle": {5}, "newest": {15}, "all": {0, 5, 10, 15}} {
		for _, alone := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/the others are stopped=%v", name, alone), func(t *testing.T) {
				onSite(t, []int{9}, func(s *site) {
					s.settings["min.insync.replicas"] = "1"
					if alone && slices.Contains(deleted, 15) {
						// No repair restores the end of a log, so the election has to wait for node 2.
						s.settings["min.insync.replicas"] = "2"
					}
					a, b := s.add(1, "broker"), s.add(2, "broker")
					s.up(s.add(9, "controller"), a, b)
					s.create("t", 1, 2)
					for first := 0; first < 20; first += 5 {
						s.write("t", first, first+5)
					}
					if alone {
						s.down(b)
					}
					s.down(a)
					for _, base := range deleted {
						for _, file := range entriesWith(a, "data/t-0", fmt.Sprintf("%020d", base)) {
							testutil.Must(s.t, a.disk.Remove("data/t-0/"+file))
						}
					}

					s.up(a)
					if alone {
						time.Sleep(time.Minute) // longer than the wait of an eligible replica
						s.up(b)
					}
					s.awaitInSync(b, "t")
					time.Sleep(time.Second) // for the high watermark to reach node 1
					s.down(b)
					s.wantValues("t", 0, 20)
				})
			})
		}
	}
}

func TestOldestSegmentsDeletedOnAllReplicasStayDeleted(t *testing.T) {
	onSite(t, []int{1, 2, 3}, func(s *site) {
		a, b, c := s.three()
		s.create("t", 1, 2, 3)
		s.write("t", 0, 5)
		s.write("t", 5, 10)
		s.down(a, b, c)
		for _, m := range s.machines {
			testutil.Must(s.t, m.disk.Remove(fmt.Sprintf("data/t-0/%020d.log", 0)))
		}
		s.up(a, b, c)
		s.awaitInSync(a, "t")
		s.wantValues("t", 5, 10)
		for _, m := range s.machines {
			if aside := entriesWith(m, "data", "-truncated"); len(aside) > 0 {
				s.t.Errorf("%s fetched its log again although no replica has more: %v", m.host, aside)
			}
		}
	})
}

func TestFirstSegmentThatIsPutBackTooLateIsSetAside(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		a := s.add(1, "broker")
		s.up(s.add(9, "controller"), a)
		s.create("t", 1)
		s.write("t", 0, 5)
		s.write("t", 5, 10)
		s.down(a)
		first := fmt.Sprintf("data/t-0/%020d.log", 0)
		testutil.Must(s.t, a.disk.Rename(first, "saved"))
		for range 2 {
			s.up(a)
			s.wantValues("t", 5, 10)
			s.down(a)
		}
		testutil.Must(s.t, a.disk.Rename("saved", first))
		s.up(a)
		s.wantValues("t", 5, 10)
		aside := entriesWith(a, "data", "-truncated")
		if len(aside) != 1 {
			s.t.Fatalf("the directories %v were set aside, want one", aside)
		}
		if info, err := a.disk.Stat(fmt.Sprintf("data/%s/%020d.log", aside[0], 0)); err != nil || info.Size == 0 {
			s.t.Errorf("the segment that was set aside: %+v, %v; want its records", info, err)
		}
	})
}

func TestEmptyReplicaDoesNotConfirmTheLossOfTheFirstSegment(t *testing.T) {
	for _, volume := range []string{"returns", "is given up"} {
		t.Run("its volume "+volume, func(t *testing.T) {
			onSite(t, []int{9}, func(s *site) {
				s.settings["min.insync.replicas"] = "1"
				a, b := s.add(1, "broker"), s.add(2, "broker")
				s.up(s.add(9, "controller"), a, b)
				s.create("t", 1, 2)
				s.write("t", 0, 5)
				s.write("t", 5, 10)
				s.down(b, a)
				a.removeSegment(0)
				real := b.disk
				b.disk = memenv.NewDisk()
				s.up(a, b)
				time.Sleep(time.Minute)
				first := 0
				if volume == "returns" {
					s.down(b)
					b.disk = real
					b.start()
					b.awaitFailure(controller.ErrReplaced)
					testutil.Must(s.t, b.disk.Remove("data/replaced"))
					s.up(b)
				} else {
					first = 5
					s.withClient(func(ctx context.Context, client *kgo.Client) {
						_, err := kadm.NewClient(client).AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Name: "log.repair.discard", Value: new("t-0:0-4")}})
						testutil.Must(s.t, err)
					})
				}
				s.awaitInSync(a, "t")
				s.wantValues("t", first, 10)
			})
		})
	}
}

func TestTopicIDOfADeletedTopicDoesNotDeleteItsSuccessor(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		const file = "data/t-0/partition.metadata"
		a := s.add(1, "broker")
		s.up(s.add(9, "controller"), a)
		s.create("t", 1)
		s.write("t", 0, 1)
		old, err := env.ReadFile(a.disk, file, 1<<10)
		testutil.Must(s.t, err)
		s.withClient(func(ctx context.Context, client *kgo.Client) {
			_, err := kadm.NewClient(client).DeleteTopic(ctx, "t")
			testutil.Must(s.t, err)
		})
		s.create("t", 1)
		s.write("t", 0, 5)
		s.down(a)
		testutil.Must(s.t, env.WriteFileAtomic(a.disk, file, old))
		s.up(a)
		s.wantValues("t", 0, 5)
	})
}

func TestLossIsReportedIfAStaleReplicaLeads(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		s.settings["min.insync.replicas"] = "1"
		a, b := s.add(1, "broker"), s.add(2, "broker")
		s.up(s.add(9, "controller"), a, b)
		s.create("t", 1, 2)
		s.write("t", 0, 5)
		s.down(b)
		s.write("t", 5, 10)
		s.down(a)
		testutil.Must(s.t, env.RemoveAll(a.disk, "data/t-0"))
		s.up(b, a)
		s.awaitInSync(a, "t")
		s.write("t", 10, 20)
		if found := a.broker.replicas.Problems(); len(found) != 1 || found[0].Detail != "offsets 5-9 are lost" {
			s.t.Errorf("problems = %+v, want the loss of offsets 5-9", found)
		}
	})
}

func TestLogDeletedUnderARunningNodeIsFetchedAgain(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		s.settings["log.retention.check.interval.ms"] = "5000"
		a, b := s.add(1, "broker"), s.add(2, "broker")
		s.up(s.add(9, "controller"), a, b)
		s.create("t", 1, 2)
		s.write("t", 0, 5)
		testutil.Must(s.t, env.RemoveAll(a.disk, "data/t-0"))
		s.await("leadership has moved", func() bool { return b.partition("t").Leader == 2 })
		s.awaitInSync(b, "t")
		s.down(b, a)
		s.up(a)
		s.wantValues("t", 0, 5)
	})
}

// entriesWith returns the names in a directory that contain a text.
func entriesWith(m *machine, dir, text string) []string {
	names, err := m.disk.List(dir)
	testutil.Must(m.site.t, err)
	return slices.DeleteFunc(names, func(name string) bool { return !strings.Contains(name, text) })
}
