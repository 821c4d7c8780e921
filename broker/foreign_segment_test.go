package broker

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/broker/env"
)

var firstSegmentFile = fmt.Sprintf("data/t-0/%020d.log", 0)

// withCompactedTopic starts brokers with topic t, whose first segment starts with a compacted batch
// that has the pair a=value.
func withCompactedTopic(t *testing.T, replicas int, value string, f func(s *site, brokers []*machine)) {
	onSite(t, []int{9}, func(s *site) {
		s.compactEagerly()
		s.settings["min.insync.replicas"] = "1"
		var brokers []*machine
		for id := 1; id <= replicas; id++ {
			brokers = append(brokers, s.add(id, "broker"))
		}
		s.up(append(brokers, s.add(9, "controller"))...)
		s.create("t", []int32{1, 2}[:replicas]...)
		for _, pairs := range []string{"z=0,a=" + value, "z=1", "z=2"} {
			s.writePairs(pairs)
		}
		f(s, brokers)
	})
}

func (s *site) wantPairs(brokers []*machine, want ...string) {
	s.t.Helper()
	s.writePairs("z=3")
	s.awaitInSync(brokers[0], "t")
	for _, m := range brokers {
		if got := m.latestValues(); !slices.Equal(got, append(want, "z=3")) {
			s.t.Errorf("node %d has %v, want %v and z=3", m.id, got, want)
		}
	}
}

func TestCompactedSegmentOfAnotherLogIsFetchedAgain(t *testing.T) {
	var foreign []byte
	withCompactedTopic(t, 1, "2", func(s *site, brokers []*machine) {
		var err error
		foreign, err = env.ReadFile(brokers[0].disk, firstSegmentFile, 1<<20)
		testutil.Must(s.t, err)
	})
	for name, stopped := range map[string][]int{"the other replica runs": {0}, "it stopped first": {0, 1}, "it stopped last": {1, 0}} {
		t.Run(name, func(t *testing.T) {
			withCompactedTopic(t, 2, "1", func(s *site, brokers []*machine) {
				for _, i := range stopped {
					s.down(brokers[i])
				}
				testutil.Must(s.t, env.WriteFileAtomic(brokers[0].disk, firstSegmentFile, foreign))
				s.up(brokers[:len(stopped)]...)
				s.wantPairs(brokers, "a=1")
			})
		})
	}
}

// An earlier release compacts without notes.
func TestUnrecordedCompactionOnAllReplicasLosesNothing(t *testing.T) {
	for replicas := 1; replicas <= 2; replicas++ {
		withCompactedTopic(t, replicas, "1", func(s *site, brokers []*machine) {
			s.down(brokers...)
			for _, m := range brokers {
				names, err := m.disk.List("data/t-0")
				for _, name := range names {
					if strings.HasSuffix(name, ".rewritten.first") {
						err = errors.Join(err, m.disk.Remove("data/t-0/"+name))
					}
				}
				testutil.Must(s.t, err)
			}
			s.up(brokers...)
			s.wantPairs(brokers, "a=1")
			if !slices.ContainsFunc(brokers, func(m *machine) bool { return strings.Contains(m.logged(), "can't be verified") }) {
				s.t.Error("the leader did not warn about the segment")
			}
		})
	}
}
