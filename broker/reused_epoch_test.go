package broker

import (
	"slices"
	"strings"
	"testing"
	"time"

	"odradek/broker/env/memenv"
	"odradek/internal/protocol/problem"
)

// reuseEpoch makes node 1 lead the topic t twice in the same epoch. Node 2 has the records of the
// first time, and starts after the second. The three functions write records: before the backup, and
// before and after the restore.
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
	late.start()
	s.awaitRollback(late)
	s.awaitInSync(restored, "t")
	return restored, late
}

func TestRecordsOfAReusedLeaderEpochAreSetAside(t *testing.T) {
	for name, end := range map[string]int{"no new records": 5, "fewer": 7, "as many": 10, "more": 13} {
		t.Run(name, func(t *testing.T) {
			onSite(t, []int{9}, func(s *site) {
				restored, late := s.reuseEpoch(func() { s.write("t", 0, 5) }, func() { s.write("t", 100, 105) }, func() { s.write("t", 5, end) })
				s.down(late) // its next comparison must find no difference
				s.up(late)
				s.awaitInSync(restored, "t")
				problems := late.broker.replicas.Problems()
				if len(problems) != 1 || problems[0].Kind != problem.RecordsSetAside || problems[0].StartOffset != 5 || problems[0].EndOffset != 10 {
					s.t.Errorf("node 2 reports %+v, want offsets 5 to 9 as set aside", problems)
				}
				s.down(restored)
				s.wantValues("t", 0, end)
			})
		})
	}
}

func TestCompactedLogsAgreeAfterAReusedLeaderEpoch(t *testing.T) {
	for name, c := range map[string]struct {
		lost, current, want string
		report              problem.Kind
	}{
		"a later batch is in both logs": {"x=1 y=1", "k=1 b=1 k=2 z=1", "a=1 b=1 k=2 z=1", problem.RecordsSetAside},
		"no batch is in both logs":      {"x=1,y=1", "k=1,b=1 k=2,b=2 z=1 z=2", "a=1 k=2 b=2 z=2", problem.LogSetAside},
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
				_, late := s.reuseEpoch(write("a=1"), write(c.lost), write(c.current))
				if got := late.latestValues(); !slices.Equal(got, strings.Fields(c.want)) {
					s.t.Errorf("node 2 has %v, want %s", got, c.want)
				}
				if problems := late.broker.replicas.Problems(); len(problems) != 1 || problems[0].Kind != c.report {
					s.t.Errorf("node 2 reports %+v, want %s", problems, c.report)
				}
			})
		})
	}
}
