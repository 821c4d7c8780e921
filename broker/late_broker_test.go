package broker

import (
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
	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/protocol/problem"
)

func (m *machine) removeMetadata() {
	testutil.Must(m.site.t, errors.Join(env.RemoveAll(m.disk, "data/__cluster_metadata"), m.disk.Remove("data/meta.properties")))
}

// reuseEpoch makes node 1 lead the topic t twice in the same epoch. Node 2 has the records of the
// first time, and is stopped. The three functions write records: before the backup, and before and
// after the restore.
func (s *site) reuseEpoch(shared, lost, current func()) (restored, late *machine) {
	s.settings["min.insync.replicas"] = "1"
	voter, restored, late := s.add(9, "controller"), s.add(1, "broker"), s.add(2, "broker")
	s.up(voter, restored, late)
	s.create("t", 1, 2)
	shared()
	s.down(late, restored, voter)
	backups := []*memenv.Disk{voter.backUp(), restored.backUp()}
	s.up(voter, restored)
	s.up(late)
	s.awaitInSync(restored, "t")
	lost()
	lostEpoch := restored.partition("t").LeaderEpoch
	s.down(late, restored, voter)

	voter.disk, restored.disk = backups[0], backups[1]
	s.up(voter, restored)
	time.Sleep(time.Minute)
	current()
	if epoch := restored.partition("t").LeaderEpoch; epoch != lostEpoch {
		s.t.Fatalf("the leader epoch is %d, want %d again", epoch, lostEpoch)
	}
	return restored, late
}

// rejoin starts a broker, and waits until it is in sync.
func (s *site) rejoin(late *machine) {
	s.up(late)
	s.awaitInSync(late, "t")
}

func (s *site) writer(first, end int) func() { return func() { s.write("t", first, end) } }

func TestRecordsOfAReusedLeaderEpochAreSetAside(t *testing.T) {
	for name, c := range map[string]struct {
		end           int
		keepsMetadata bool
	}{"no new records": {5, true}, "fewer": {7, true}, "as many": {10, true}, "more": {13, true}, "without metadata": {13, false}} {
		t.Run(name, func(t *testing.T) {
			onSite(t, []int{9}, func(s *site) {
				restored, late := s.reuseEpoch(s.writer(0, 5), s.writer(100, 105), s.writer(5, c.end))
				if c.keepsMetadata {
					s.upSuperseded(late)
				} else {
					late.removeMetadata()
					s.up(late)
				}
				s.awaitInSync(late, "t")
				s.down(late) // its next comparison must find no difference
				s.up(late)
				s.awaitInSync(restored, "t")
				problems := late.broker.replicas.Problems()
				if len(problems) != 1 || problems[0].Kind != problem.RecordsSetAside || problems[0].StartOffset != 5 || problems[0].EndOffset != 10 {
					s.t.Errorf("node 2 reports %+v, want offsets 5 to 9 as set aside", problems)
				}
				s.down(restored)
				s.wantValues("t", 0, c.end)
			})
		})
	}
}

func TestBrokerWithoutMetadataComparesLogsAfterARestart(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		restored, late := s.reuseEpoch(s.writer(0, 5), s.writer(100, 105), s.writer(5, 13))
		s.down(restored)
		late.removeMetadata()
		for range 2 {
			s.up(late)
			s.down(late)
		}
		s.up(restored)
		s.rejoin(late)
		s.down(restored)
		s.wantValues("t", 0, 13)
		if _, err := late.disk.Stat("data/uncompared-logs"); !errors.Is(err, fs.ErrNotExist) {
			s.t.Errorf("looking for the list of uncompared logs: %v, want it deleted", err)
		}
	})
}

func TestFollowersOfABrokerWithoutMetadataCompareLogs(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		restored, late := s.reuseEpoch(s.writer(0, 5), s.writer(100, 105), s.writer(5, 10))
		s.down(restored)
		late.removeMetadata()
		s.up(late)
		s.electUnclean("t")
		s.rejoin(restored)
		s.down(late)
		s.deleteRecords(5)
		s.wantValues("t", 100, 105)
	})
}

func TestEmptyLogOfABrokerWithoutMetadataDeletesNoRecords(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		s.settings["internal.metadata.snapshot.entries"] = "4"
		restored, late := s.reuseEpoch(s.writer(0, 5), func() { s.write("t", 100, 105); s.deleteRecords(10) }, s.writer(5, 13))
		// A snapshot hides from node 2 that the partition has been without a leader.
		for i := range 20 {
			s.create(fmt.Sprint("other-", i), 1)
		}
		time.Sleep(time.Minute)
		late.removeMetadata()
		s.rejoin(late)
		s.down(restored)
		s.wantValues("t", 0, 13)
	})
}

func TestCompactedLogsAgreeAfterAReusedLeaderEpoch(t *testing.T) {
	for name, c := range map[string]struct {
		lost, current, want string
	}{
		"a later batch is in both logs":             {"x=1 y=1", "k=1 b=1 k=2 z=1", "s=1 a=1 b=1 k=2 z=1"},
		"a lost record has superseded a shared one": {"a=2 x=1 y=1", "k=1 b=1 z=1", "s=1 a=1 k=1 b=1 z=1"},
		"no batch is in both logs":                  {"x=1,y=1", "k=1,b=1 k=2,b=2 z=1 z=2", "s=1 a=1 k=2 b=2 z=2"},
	} {
		t.Run(name, func(t *testing.T) {
			onSite(t, []int{9}, func(s *site) {
				s.compactEagerly()
				write := func(batches string) func() {
					return func() {
						for _, pairs := range strings.Fields(batches) {
							s.writePairs(pairs)
						}
					}
				}
				_, late := s.reuseEpoch(write("s=1 a=1"), write(c.lost), write(c.current))
				s.upSuperseded(late)
				s.awaitInSync(late, "t")
				if got := late.latestValues(); !slices.Equal(got, strings.Fields(c.want)) {
					s.t.Errorf("node 2 has %v, want %s", got, c.want)
				}
				if problems := late.broker.replicas.Problems(); !slices.ContainsFunc(problems, func(p problem.Problem) bool { return p.Kind == problem.RecordsSetAside }) {
					s.t.Errorf("node 2 reports %+v, want records that were set aside", problems)
				}
			})
		})
	}
}

// restoreAllButOne returns a stopped cluster in which only the broker late has the values from 5 up to 15
// of the topic t, in later leader epochs than the other nodes know.
func (s *site) restoreAllButOne() (voter, late, a, b *machine) {
	s.settings["min.insync.replicas"] = "2"
	voter, late, a, b = s.add(9, "controller"), s.add(1, "broker"), s.add(2, "broker"), s.add(3, "broker")
	s.up(voter, late, a, b)
	s.create("t", 1, 2, 3)
	s.write("t", 0, 5)
	s.down(late, a, b, voter)
	backups := []*memenv.Disk{voter.backUp(), a.backUp(), b.backUp()}
	s.up(voter, late, a, b)
	for _, m := range []*machine{a, b, a, b, a, b} {
		s.awaitInSync(late, "t")
		s.down(m)
		s.up(m)
	}
	s.awaitInSync(late, "t")
	s.write("t", 5, 15)
	time.Sleep(10 * time.Second) // for the high watermark's checkpoint
	s.down(late, a, b, voter)
	voter.disk, a.disk, b.disk = backups[0], backups[1], backups[2]
	return voter, late, a, b
}

func TestLateBrokerDoesNotReplaceRecordsWrittenSinceTheRestore(t *testing.T) {
	for _, event := range []string{"during the probation", "after a restart", "after a crash of the brokers", "without its metadata"} {
		t.Run(event, func(t *testing.T) {
			onSite(t, []int{9}, func(s *site) {
				voter, late, a, b := s.restoreAllButOne()
				s.up(voter, a, b)
				s.write("t", 100, 103)
				switch event {
				case "after a restart":
					s.down(a, b, voter)
					voter.start()
				case "without its metadata":
					late.removeMetadata()
					fallthrough
				case "after a crash of the brokers":
					a.close()
					b.close()
				}
				if event == "without its metadata" {
					s.up(late)
				} else {
					s.upSuperseded(late)
				}
				if event != "during the probation" {
					s.up(a, b)
				}
				s.awaitInSync(a, "t")
				s.deleteRecords(5)
				s.wantValues("t", 100, 103)
			})
		})
	}
}

func TestLateBrokerLeadsIfNoOtherHasSinceTheRestore(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		voter, late, a, b := s.restoreAllButOne()
		s.up(voter)
		s.down(voter)
		s.up(voter)
		time.Sleep(time.Minute)
		a.start()
		b.start()
		s.upSuperseded(late)
		s.awaitInSync(late, "t")
		s.wantValues("t", 0, 15)
	})
}

// deleteRecords deletes the records of t-0 before an offset.
func (s *site) deleteRecords(before int64) {
	s.withClient(func(ctx context.Context, client *kgo.Client) {
		var offsets kadm.Offsets
		offsets.AddOffset("t", 0, before, -1)
		deleted, err := kadm.NewClient(client).DeleteRecords(ctx, offsets)
		testutil.Must(s.t, errors.Join(err, deleted.Error()))
	})
}

func TestPassedOverLogIsKeptIfTheLeaderHasDeletedItsOffsets(t *testing.T) {
	for name, start := range map[string]int64{"it ends within the leader's first batch": 3, "it ends before the leader's start": 4} {
		t.Run(name, func(t *testing.T) {
			onSite(t, []int{9}, func(s *site) {
				s.settings["min.insync.replicas"] = "1"
				a, b := s.add(1, "broker"), s.add(2, "broker")
				s.up(s.add(9, "controller"), a, b)
				s.create("t", 1, 2)
				s.writePairs("a=1")
				s.down(a)
				s.writePairs("b=1,b=2")
				s.down(b)
				s.up(a)
				s.electUnclean("t")
				s.writePairs("c=1,c=2,c=3,c=4")
				s.deleteRecords(start)
				s.up(b)
				s.awaitInSync(a, "t")
				if problems := b.broker.replicas.Problems(); len(problems) != 1 || problems[0].Kind != problem.LogSetAside {
					s.t.Errorf("node 2 reports %+v, want a log that was set aside", problems)
				}
			})
		})
	}
}

func TestPassedOverLogDoesNotDeleteTheLeadersRecords(t *testing.T) {
	for name, c := range map[string]struct{ deleteBefore, written int }{
		"the leader's log is shorter": {10, 3}, "the leader's log is longer": {10, 15}, "some records remain": {8, 15},
	} {
		t.Run(name, func(t *testing.T) {
			onSite(t, []int{9}, func(s *site) {
				s.settings["min.insync.replicas"] = "1"
				a, b := s.add(1, "broker"), s.add(2, "broker")
				s.up(s.add(9, "controller"), a, b)
				s.create("t", 1, 2)
				s.write("t", 0, 2)
				s.down(a)
				s.write("t", 102, 110)
				s.deleteRecords(int64(c.deleteBefore))
				s.down(b)
				s.up(a)
				s.electUnclean("t")
				s.write("t", 2, c.written)
				s.up(b)
				s.awaitInSync(a, "t")
				s.down(a)
				s.wantValues("t", 0, c.written)
			})
		})
	}
}
