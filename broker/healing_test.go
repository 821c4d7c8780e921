package broker

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/broker/commitlog"
	"odradek/broker/config"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/protocol/problem"
)

func TestChangedEpochCheckpointIsRebuilt(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		a, b := s.add(1, "broker"), s.add(2, "broker")
		s.up(s.add(9, "controller"), a, b)
		s.create("t", 1, 2)
		s.write("t", 0, 5)
		s.down(b, a)
		const file = "data/t-0/leader-epoch-checkpoint"
		content, err := env.ReadFile(a.disk, file, 1<<10)
		testutil.Must(s.t, err)
		testutil.Must(s.t, env.WriteFileAtomic(a.disk, file, bytes.Replace(content, []byte("\n0 0\n"), []byte("\n8 0\n"), 1)))

		s.up(a)
		s.await("node 1 leads", func() bool { return a.partition("t").Leader == 1 })
		s.up(b)
		s.awaitInSync(a, "t")
		s.wantValues("t", 0, 5)
		if aside := entriesWith(b, "data", "-truncated"); len(aside) > 0 || !strings.Contains(a.logged(), "CRC mismatch") {
			s.t.Errorf("node 2 has set aside %v; want nothing, and a warning of node 1", aside)
		}
	})
}

// Without its checkpoint, nothing contradicts the epoch. The others crash before they store a high watermark.
func TestRaisedEpochInARebuiltHistoryWinsNoElection(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		s.settings["replica.high.watermark.checkpoint.interval.ms"] = "3600000"
		a, b, c := s.add(1, "broker"), s.add(2, "broker"), s.add(3, "broker")
		s.up(s.add(9, "controller"), a, b, c)
		s.create("t", 2, 3, 1)
		s.write("t", 0, 5)
		s.write("t", 5, 6)
		time.Sleep(time.Second)
		s.down(a)
		s.write("t", 6, 20)
		s.kill(b, c)
		f, err := a.disk.Open(fmt.Sprintf("data/t-0/%020d.log", 5), 0)
		testutil.Must(s.t, err)
		_, err = f.WriteAt([]byte{1}, 14)
		testutil.Must(s.t, errors.Join(err, f.Close(), a.disk.Remove("data/t-0/leader-epoch-checkpoint")))
		s.up(a, b, c)
		s.awaitInSync(b, "t")
		s.wantValues("t", 0, 20)
	})
}

// The replica is stale, so it must neither win the election nor stay out of the ISR.
func TestChangedHeaderOfTheLastBatchIsHealed(t *testing.T) {
	for field, position := range map[string]int64{"base offset": 6, "leader epoch": 14} {
		for _, othersRestart := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/the others restart=%v", field, othersRestart), func(t *testing.T) {
				onSite(t, []int{9}, func(s *site) {
					a, b, c := s.add(1, "broker"), s.add(2, "broker"), s.add(3, "broker")
					s.up(s.add(9, "controller"), a, b, c)
					s.create("t", 2, 3, 1)
					s.write("t", 0, 5)
					s.write("t", 5, 6)
					time.Sleep(10 * time.Second) // for the high watermark checkpoint
					crashed := a.backUp()
					s.down(a)
					s.write("t", 6, 300)
					a.disk = crashed
					f, err := crashed.Open(fmt.Sprintf("data/t-0/%020d.log", 5), 0)
					testutil.Must(s.t, err)
					_, err = f.WriteAt([]byte{1}, position)
					testutil.Must(s.t, errors.Join(err, f.Close()))
					if othersRestart {
						s.down(b, c)
						s.up(a, b, c)
					} else {
						s.up(a)
					}
					s.awaitInSync(b, "t")
					time.Sleep(time.Second) // node 1 learns the high watermark
					s.down(b, c)
					s.wantValues("t", 0, 300)
				})
			})
		}
	}
}

func TestUnusableDirectoryIsFetchedAgain(t *testing.T) {
	for name, spoil := range map[string]func(t *testing.T, disk *memenv.Disk){
		"a directory instead of the segment": func(t *testing.T, disk *memenv.Disk) {
			segment := fmt.Sprintf("data/t-0/%020d.log", 0)
			testutil.Must(t, errors.Join(disk.Remove(segment), disk.MkdirAll(segment)))
		},
		"a copy in another data directory": func(t *testing.T, disk *memenv.Disk) {
			names, err := disk.List("data/t-0")
			testutil.Must(t, errors.Join(err, disk.MkdirAll("second/t-0")))
			for _, name := range names {
				content, err := env.ReadFile(disk, "data/t-0/"+name, 1<<20)
				testutil.Must(t, errors.Join(err, env.WriteFileAtomic(disk, "second/t-0/"+name, content)))
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			onSite(t, []int{9}, func(s *site) {
				s.settings["min.insync.replicas"] = "1"
				a, b := s.add(1, "broker"), s.add(2, "broker")
				s.up(s.add(9, "controller"), a, b)
				s.create("t", 1, 2)
				s.write("t", 0, 5)
				a.settings["log.dirs"] = "data,second"
				s.down(a)
				s.up(a)
				s.down(a)
				spoil(s.t, a.disk)
				s.up(a)
				s.awaitInSync(b, "t")
				s.down(b, a)
				s.up(a)
				s.wantValues("t", 0, 5)
			})
		})
	}
}

func TestRecordsOfADeletedTopicDoNotReturnWithACopy(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		a, b := s.add(1, "broker"), s.add(2, "broker")
		s.up(s.add(9, "controller"), a, b)
		s.create("t", 1, 2)
		s.create("alone", 1)
		for _, topic := range []string{"t", "alone"} {
			for n := 901; n <= 903; n++ {
				s.write(topic, n, n+1)
			}
		}
		firstPass := a.backUp()
		s.withClient(func(ctx context.Context, client *kgo.Client) {
			deleted, err := kadm.NewClient(client).DeleteTopics(ctx, "t", "alone")
			testutil.Must(s.t, errors.Join(err, deleted.Error()))
		})
		s.create("t", 1, 2)
		s.create("alone", 1)
		s.write("t", 0, 1)
		s.write("alone", 0, 1)
		s.down(b, a)
		copyTree(s.t, a.disk, firstPass, "data")

		a.disk = firstPass
		s.up(a, b)
		s.awaitInSync(b, "t")
		s.write("t", 1, 2)
		time.Sleep(time.Second) // node 1 learns the high watermark
		s.down(b)
		s.wantValues("t", 0, 2)
		time.Sleep(time.Minute)
		problems := fmt.Sprint(a.broker.replicas.Problems())
		if !strings.Contains(problems, commitlog.ErrMixed.Error()) {
			s.t.Errorf("the only replica of a mixed log reports %s; want it offline", problems)
		}
	})
}

func TestFollowerThatCannotRollLeavesTheISR(t *testing.T) {
	onSite(t, []int{1, 2, 3}, func(s *site) {
		a, b, _ := s.three()
		s.create("t", 1, 2, 3)
		s.write("t", 0, 1)
		b.disk.SetHook(func(op memenv.Op) error {
			if op.Kind == memenv.OpOpen && op.Name == fmt.Sprintf("data/t-0/%020d.log", 1) {
				return &fs.PathError{Op: "open", Path: op.Name, Err: fs.ErrPermission}
			}
			return nil
		})
		start := time.Now()
		s.write("t", 1, 2)
		if waited := time.Since(start); waited > 5*time.Second {
			s.t.Errorf("the write took %v of virtual time", waited)
		}
		time.Sleep(10 * time.Second)
		epoch := a.partition("t").LeaderEpoch
		time.Sleep(time.Minute)
		if found := b.broker.replicas.Problems(); len(found) != 1 || found[0].Kind != problem.ReplicationFailed || a.partition("t").LeaderEpoch != epoch {
			s.t.Errorf("node 2 reports %+v in %+v, want a failed replication in epoch %d", found, a.partition("t"), epoch)
		}
		b.disk.SetHook(nil)
		s.awaitInSync(a, "t")
		if found := b.broker.replicas.Problems(); len(found) > 0 {
			s.t.Errorf("node 2 still reports %+v", found)
		}
	})
}

func TestEmptyMountPointIsReported(t *testing.T) {
	onSite(t, []int{1}, func(s *site) {
		a := s.add(1, "broker,controller")
		a.settings["log.dirs"] = "data,second"
		for start, want := range []int{0, 1, 0} {
			s.up(a)
			if found := a.broker.replicas.Problems(); len(found) != want || want > 0 && found[0].Kind != problem.DirectoryReplaced {
				s.t.Errorf("at start %d the node reports %+v, want %d replaced directories", start, found, want)
			}
			if s.down(a); start == 0 {
				testutil.Must(s.t, env.RemoveAll(a.disk, "second"))
			}
		}
	})
}

func TestOutdatedLogOnAReturningVolumeDoesNotLead(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		a, b := s.add(1, "broker"), s.add(2, "broker")
		a.settings["metadata.log.dir"], s.settings["min.insync.replicas"] = "metadata", "1"
		s.up(s.add(9, "controller"), a, b)
		s.create("alone", 1, 2)
		s.create("shared", 1, 2)
		s.write("alone", 0, 5)
		s.write("shared", 0, 5)
		s.down(a)
		testutil.Must(s.t, a.disk.Rename("data", "volume"))
		s.up(a)
		s.awaitInSync(b, "alone")
		s.awaitInSync(b, "shared")
		s.reassign("alone", 1)
		s.write("alone", 5, 10)
		s.write("shared", 5, 10)

		s.down(a)
		testutil.Must(s.t, errors.Join(a.disk.Rename("data", "hidden"), a.disk.Rename("volume", "data")))
		var mark string
		for range 2 { // the node no longer knows at the second start that the volume was missing
			s.up(a)
			s.awaitInSync(b, "shared")
			time.Sleep(time.Minute)
			problems := fmt.Sprint(a.broker.replicas.Problems())
			_, mark, _ = strings.Cut(problems, "and delete ")
			if mark, _, _ = strings.Cut(mark, ". "); mark == "" || strings.Contains(problems, "shared") {
				s.t.Fatalf("node 1 reports %s; want only the outdated log of the topic without another replica", problems)
			}
			s.down(a)
		}
		testutil.Must(s.t, errors.Join(env.RemoveAll(a.disk, "data/alone-0"), a.disk.Rename("hidden/alone-0", "data/alone-0"), a.disk.Remove(mark)))
		s.up(a)
		s.wantValues("alone", 0, 10)
		s.wantValues("shared", 0, 10)
	})
}

// Node 1 alone has the last records, and the others have the damaged one.
func TestOnlyCopyOfLaterRecordsSurvivesDamage(t *testing.T) {
	for _, crashed := range []bool{false, true} {
		onSite(t, []int{9}, func(s *site) {
			s.settings["min.insync.replicas"] = "1"
			a, b := s.add(1, "broker"), s.add(2, "broker")
			s.up(s.add(9, "controller"), a, b)
			s.withClient(func(ctx context.Context, client *kgo.Client) { create(ctx, s.t, client, "t", []int32{1, 2}) })
			s.write("t", 0, 5)
			s.down(b)
			s.write("t", 5, 10)
			time.Sleep(10 * time.Second) // for the high watermark checkpoint
			if crashed {
				disk := a.disk.Kill()
				a.close()
				a.disk = disk
			} else {
				s.down(a)
			}
			f, err := a.disk.Open(fmt.Sprintf("data/t-0/%020d.log", 0), 0)
			testutil.Must(s.t, err)
			_, err = f.WriteAt([]byte{7}, 16) // the first batch's magic byte
			testutil.Must(s.t, errors.Join(err, f.Close()))
			s.up(a, b)
			s.wantValues("t", 0, 10)
		})
	}
}

func (s *site) reassign(topic string, replicas ...int32) {
	s.t.Helper()
	s.withClient(func(ctx context.Context, client *kgo.Client) {
		var move kadm.AlterPartitionAssignmentsReq
		move.Assign(topic, 0, replicas)
		results, err := kadm.NewClient(client).AlterPartitionAssignments(ctx, move)
		testutil.Must(s.t, errors.Join(err, results.Error()))
	})
}

func TestReplicaThatWasGivenUpKeepsItsRecords(t *testing.T) {
	for _, cause := range []string{"node down", "unreadable log", "no permission"} {
		onSite(t, []int{9}, func(s *site) {
			s.settings["min.insync.replicas"] = "1"
			a, b := s.add(1, "broker"), s.add(2, "broker")
			s.up(s.add(9, "controller"), a, b)
			s.create("t", 1)
			s.create("moved", 1, 2)
			s.write("t", 0, 5)
			s.write("moved", 0, 5)
			s.down(a)
			switch cause {
			case "unreadable log":
				testutil.Must(s.t, a.disk.MkdirAll(fmt.Sprintf("data/t-0/%020d.log", 5)))
				s.up(a)
			case "no permission":
				a.disk.SetHook(func(op memenv.Op) error {
					if strings.HasPrefix(op.Name, "data/t-0/") || op.Kind == memenv.OpList && op.Name == "data/t-0" {
						return fs.ErrPermission
					}
					return nil
				})
				s.up(a)
			}
			s.reassign("moved", 2)
			s.reassign("t", 2)
			time.Sleep(10 * time.Second) // node 2 creates its log
			s.electUnclean("t")
			if cause == "node down" {
				s.up(a)
			}
			time.Sleep(10 * time.Second)
			found := a.broker.replicas.Problems()
			if len(found) != 1 || found[0].Kind != problem.StrayLog || !strings.HasPrefix(found[0].Detail, "t-0.") {
				s.t.Fatalf("%s: the node reports %+v, want only a stray log of t-0", cause, found)
			}
			if info, err := a.disk.Stat(fmt.Sprintf("data/%s/%020d.log", found[0].Detail, 0)); err != nil || info.Size == 0 {
				s.t.Errorf("%s: the kept segment has %d bytes, error %v", cause, info.Size, err)
			}
		})
	}
}

func TestLogsOnTheSecondDiskLeadAfterTheFirstIsReplaced(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		a := s.add(1, "broker")
		a.settings["log.dirs"] = "data,second"
		s.up(s.add(9, "controller"), a)
		for _, topic := range []string{"lost", "kept"} {
			s.create(topic, 1)
			s.write(topic, 0, 5)
		}
		s.down(a)
		_, err := a.disk.Stat("second/kept-0")
		testutil.Must(s.t, errors.Join(err, env.RemoveAll(a.disk, "data")))
		s.up(a)
		s.wantValues("kept", 0, 5)
		if p := a.partition("lost"); p.Leader != -1 {
			s.t.Errorf("the partition of the replaced disk is %+v, want no leader", p)
		}
	})
}

func TestLastCopyIsRepairedBeforeTheOthersAreRemoved(t *testing.T) {
	remove := func(base int) func(*site, *machine) {
		return func(s *site, m *machine) { testutil.Must(s.t, m.disk.Remove(fmt.Sprintf("data/t-0/%020d.log", base))) }
	}
	for name, spoil := range map[string]func(*site, *machine){
		"damaged batch": func(_ *site, m *machine) { m.damageBatch(1) }, "oldest segment deleted": remove(0), "newest segment deleted": remove(6),
		"segment replaced by a rename": func(s *site, m *machine) {
			name := fmt.Sprintf("data/t-0/%020d.log", 3)
			content, err := env.ReadFile(m.disk, name, 1<<20)
			testutil.Must(s.t, err)
			content[len(content)-1]++
			testutil.Must(s.t, env.WriteFileAtomic(m.disk, name, content))
		},
	} {
		for kept := range 2 { // the leader, and the follower
			t.Run(fmt.Sprint(name, " on node ", kept+1), func(t *testing.T) {
				onSite(t, []int{9}, func(s *site) {
					s.settings["min.insync.replicas"] = "1"
					brokers := []*machine{s.add(1, "broker"), s.add(2, "broker")}
					s.up(s.add(9, "controller"), brokers[0], brokers[1])
					s.create("t", 1, 2)
					for n := 0; n < 9; n += 3 {
						s.write("t", n, n+3)
					}
					time.Sleep(time.Minute)
					m := brokers[kept]
					spoil(s, m)
					s.reassign("t", int32(m.id))
					s.await("the reassignment has completed", func() bool { return len(m.partition("t").Replicas) == 1 })
					s.down(brokers...)
					s.up(m)
					s.wantValues("t", 0, 9)
				})
			})
		}
	}
}

func TestLastCopyOfRecordsThatAreNotUploadedIsRepaired(t *testing.T) {
	for kept := range 2 { // the leader, and the follower
		onSite(t, []int{9}, func(s *site) {
			bucket := &rejectingStore{}
			s.store = bucket
			s.settings["min.insync.replicas"], s.settings[config.TierNewTopics] = "1", "true"
			s.settings["remote.log.storage.url"] = "file:///bucket"
			brokers := []*machine{s.add(1, "broker"), s.add(2, "broker")}
			s.up(s.add(9, "controller"), brokers[0], brokers[1])
			s.create("t", 1, 2)
			s.write("t", 0, 3)
			time.Sleep(time.Minute)
			bucket.rejects.Store(true)
			s.write("t", 3, 6)
			m := brokers[kept]
			m.damageBatch(4)
			s.reassign("t", int32(m.id))
			s.await("the reassignment has completed", func() bool { return len(m.partition("t").Replicas) == 1 })
			s.wantValues("t", 0, 6)
		})
	}
}

// No high watermark checkpoint covers the damage, and each replica has the other's damaged batch.
func TestDamageInTheLastRecordsBeforeACrashIsRepaired(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		a, b := s.add(1, "broker"), s.add(2, "broker")
		s.up(s.add(9, "controller"), a, b)
		s.create("t", 1, 2)
		s.write("t", 0, 9)
		a.damageBatch(2)
		b.damageBatch(5)
		diskA, diskB := a.disk.Kill(), b.disk.Kill()
		a.close()
		b.close()
		a.disk, b.disk = diskA, diskB
		s.up(a, b)
		s.awaitInSync(a, "t")
		s.wantValues("t", 0, 9)
	})
}

func TestOnlyIntactReplicaIsKeptUntilAnotherIsRepaired(t *testing.T) {
	for _, removed := range []string{"runs", "returns", "is given up"} {
		t.Run("it "+removed, func(t *testing.T) {
			onSite(t, []int{9}, func(s *site) {
				a, b, c := s.add(1, "broker"), s.add(2, "broker"), s.add(3, "broker")
				s.up(s.add(9, "controller"), a, b, c)
				s.create("t", 1, 2, 3)
				s.write("t", 0, 3)
				time.Sleep(time.Minute)
				if removed != "runs" {
					s.down(c)
				}
				a.damageBatch(0)
				b.damageBatch(0)
				s.reassign("t", 1, 2)
				time.Sleep(time.Minute)
				first := 0
				switch removed {
				case "returns":
					s.up(c)
				case "is given up":
					first = 1
					s.withClient(func(ctx context.Context, client *kgo.Client) {
						_, err := kadm.NewClient(client).AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Name: "log.repair.discard", Value: new("t-0:0-0")}})
						testutil.Must(s.t, err)
					})
				}
				s.await("the reassignment has completed", func() bool { return len(a.partition("t").Replicas) == 2 })
				time.Sleep(2 * repairRetryMax)
				s.wantValues("t", first, 3)
			})
		})
	}
}

// stallReassignment starts three brokers, writes three records to topic t on node 1, and reassigns it
// to target. That must include node 3, which is stopped so that the reassignment can't complete.
func (s *site) stallReassignment(target ...int32) (a, b, c *machine) {
	s.t.Helper()
	s.settings["min.insync.replicas"] = "1"
	a, b, c = s.add(1, "broker"), s.add(2, "broker"), s.add(3, "broker")
	s.up(s.add(9, "controller"), a, b, c)
	s.create("t", 1)
	s.write("t", 0, 3)
	s.down(c)
	s.reassign("t", target...)
	return a, b, c
}

func TestAbandonedReassignmentKeepsTheOnlyIntactCopy(t *testing.T) {
	for name, target := range map[string][]int32{"cancelled": nil, "reverted": {1}, "replaced": {1, 3}} {
		t.Run(name, func(t *testing.T) {
			onSite(t, []int{9}, func(s *site) {
				a, _, c := s.stallReassignment(1, 2, 3)
				s.await("node 2 is in sync", func() bool { return len(a.partition("t").ISR) == 2 })
				time.Sleep(time.Minute)
				a.damageBatch(0)
				s.reassign("t", target...)
				s.up(c)
				s.await("node 2 is removed", func() bool { return !slices.Contains(a.partition("t").Replicas, 2) })
				time.Sleep(2 * repairRetryMax)
				s.wantValues("t", 0, 3)
			})
		})
	}
}

func TestCopyThatIsDamagedDuringAReassignmentIsRepaired(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		_, b, _ := s.stallReassignment(2, 3)
		time.Sleep(time.Minute)
		b.damageBatch(0)
		s.reassign("t", 2)
		s.await("the reassignment has completed", func() bool { return len(b.partition("t").Replicas) == 1 })
		s.wantValues("t", 0, 3)
	})
}

// Node 2 has no high watermark checkpoint that shows its later records to be committed.
func TestLogWithAMissingSegmentLeadsInsteadOfABackup(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		a, b := s.add(1, "broker"), s.add(2, "broker")
		s.up(s.add(9, "controller"), a, b)
		s.create("t", 2, 1)
		s.write("t", 0, 3)
		s.write("t", 3, 6)
		time.Sleep(time.Minute)
		backup := a.backUp()
		s.write("t", 6, 9)
		crashed := b.disk.Kill()
		a.close()
		b.close()
		a.disk, b.disk = backup, crashed
		b.removeSegment(0)
		testutil.Must(s.t, b.disk.Remove("data/replication-offset-checkpoint"))
		s.up(a, b)
		s.awaitInSync(a, "t")
		s.wantValues("t", 0, 9)
	})
}

func TestDamageWithoutACopyDoesNotBlockAReassignment(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		a, b := s.add(1, "broker"), s.add(2, "broker")
		s.up(s.add(9, "controller"), a, b)
		s.create("t", 1, 2)
		s.write("t", 0, 3)
		s.write("t", 3, 6)
		a.damageBatch(1)
		b.damageBatch(1)
		s.reassign("t", 2)
		s.await("the reassignment has completed", func() bool { return len(b.partition("t").Replicas) == 1 })
	})
}

func TestLogThatWasRestoredWithItsHighWatermarkDoesNotLead(t *testing.T) {
	const checkpoint = "data/replication-offset-checkpoint"
	for _, fate := range []string{"restored", "deleted"} {
		t.Run("the checkpoint is "+fate, func(t *testing.T) {
			onSite(t, []int{9}, func(s *site) {
				s.settings["min.insync.replicas"] = "2"
				a, b := s.add(1, "broker"), s.add(2, "broker")
				s.up(s.add(9, "controller"), a, b)
				s.create("t", 1, 2)
				s.write("t", 0, 5)
				s.down(a)
				backup := memenv.NewDisk()
				copyTree(s.t, a.disk, backup, "data")
				s.up(a)
				s.awaitInSync(b, "t")
				s.write("t", 5, 10)
				s.down(b, a)
				testutil.Must(s.t, errors.Join(env.RemoveAll(a.disk, "data/t-0"), a.disk.Remove(checkpoint)))
				copyTree(s.t, backup, a.disk, "data/t-0")
				if fate == "restored" {
					content, err := env.ReadFile(backup, checkpoint, 1<<20)
					testutil.Must(s.t, errors.Join(err, env.WriteFileAtomic(a.disk, checkpoint, content)))
				}
				s.up(a)
				time.Sleep(time.Minute)
				s.up(b)
				s.wantValues("t", 0, 10)
			})
		})
	}
}

func TestLossOfCommittedRecordsIsReportedUnlessTheyAreFetchedAgain(t *testing.T) {
	damages := map[string]func(*machine){
		"segment": func(m *machine) {
			testutil.Must(m.site.t, env.WriteFileAtomic(m.disk, "data/t-0/00000000000000000000.log", nil))
		},
		"directory": func(m *machine) { testutil.Must(m.site.t, env.RemoveAll(m.disk, "data/t-0")) },
	}
	for name, damage := range damages {
		for _, replicas := range [][]int32{{1}, {1, 2}} {
			t.Run(fmt.Sprint(name, replicas), func(t *testing.T) {
				onSite(t, []int{9}, func(s *site) {
					a, b := s.add(1, "broker"), s.add(2, "broker")
					s.up(s.add(9, "controller"), a, b)
					s.create("t", replicas...)
					s.write("t", 0, 5)
					s.down(b, a)
					damage(a)
					s.up(a, b)
					time.Sleep(time.Minute)
					s.awaitInSync(a, "t")
					reported := slices.ContainsFunc(a.broker.replicas.Problems(), func(p problem.Problem) bool {
						return p.Kind == problem.LogShortened && strings.Contains(p.Detail, "offsets 0-4")
					})
					if reported != (len(replicas) == 1) {
						s.t.Errorf("problems = %+v, want the lost offsets only without another replica", a.broker.replicas.Problems())
					}
				})
			})
		}
	}
}

func TestLogThatWasRestoredAloneDoesNotLead(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		s.settings["min.insync.replicas"] = "2"
		a, b := s.add(1, "broker"), s.add(2, "broker")
		s.up(s.add(9, "controller"), a, b)
		s.create("t", 1, 2)
		s.write("t", 0, 5)
		backup := a.backUp()
		s.write("t", 5, 10)
		s.down(b, a)
		testutil.Must(s.t, errors.Join(env.RemoveAll(a.disk, "data/t-0"), a.disk.Remove("data/replication-offset-checkpoint")))
		copyTree(s.t, backup, a.disk, "data/t-0")
		s.up(a)
		time.Sleep(time.Minute)
		s.up(b)
		s.wantValues("t", 0, 10)
	})
}

// A member can only release a corrupt batch, and each release counts as a delivery.
func TestCorruptBatchIsRepairedBeforeAShareGroupGetsIt(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		s.settings["share.coordinator.state.topic.replication.factor"], s.settings["share.coordinator.state.topic.min.isr"] = "1", "1"
		s.settings["share.coordinator.state.topic.num.partitions"], s.settings["offsets.topic.replication.factor"] = "1", "1"
		s.settings["log.scrub.enable"] = "false"
		a, b := s.add(1, "broker"), s.add(2, "broker")
		s.up(s.add(9, "controller"), a, b)
		s.create("t", 1, 2)
		s.write("t", 0, 3)
		s.write("t", 3, 4)
		s.withClient(func(ctx context.Context, client *kgo.Client) { fromEarliest(ctx, s.t, client, "s") })
		a.damageBatch(1)
		s.withClient(func(ctx context.Context, client *kgo.Client) {
			for received := 0; received < 4; {
				fetches := client.PollFetches(ctx)
				testutil.Must(s.t, ctx.Err())
				for _, r := range fetches.Records() {
					if received++; r.DeliveryCount() != 1 {
						s.t.Errorf("offset %d has the delivery count %d, want 1", r.Offset, r.DeliveryCount())
					}
				}
			}
		}, kgo.ShareGroup("s"), kgo.ConsumeTopics("t"))
	})
}
