package broker

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"odradek/broker/base/testutil"
)

// removeSegment deletes a segment file of t-0 on a stopped machine.
func (m *machine) removeSegment(base int64) {
	testutil.Must(m.site.t, m.disk.Remove(fmt.Sprintf("data/t-0/%020d.log", base)))
}

func TestLeaderIsRepairedFromLogWithMissingSegment(t *testing.T) {
	for name, spoil := range map[string]func(*machine){
		"a damaged batch":   func(m *machine) { m.damageBatch(1) },
		"a missing segment": func(m *machine) { m.removeSegment(3) },
	} {
		t.Run(name, func(t *testing.T) {
			onSite(t, []int{9}, func(s *site) {
				s.settings["min.insync.replicas"] = "2"
				a, b := s.add(1, "broker"), s.add(2, "broker")
				s.up(s.add(9, "controller"), a, b)
				s.create("t", 1, 2)
				for first := 0; first < 12; first += 3 {
					s.write("t", first, first+3)
				}
				s.down(a, b)
				spoil(a)
				b.removeSegment(6)
				s.up(a, b)
				s.awaitInSync(a, "t")
				s.wantValues("t", 0, 12)
			})
		})
	}
}

// replaceFollowersLog has node 2 replace a log with the only intact copy of offset 0, because it has
// missed a tombstone.
func replaceFollowersLog(s *site, deleted string, whileDown func(follower *machine)) (leader *machine) {
	s.compactEagerly()
	s.settings["min.insync.replicas"] = "1"
	a, b := s.add(1, "broker"), s.add(2, "broker")
	s.up(s.add(9, "controller"), a, b)
	s.create("t", 1, 2)
	s.writePairs("a=1,b=1")
	s.writePairs("c=1")
	s.down(b)
	for _, pairs := range []string{deleted, "z=1", "z=2", "z=3"} {
		s.writePairs(pairs)
	}
	a.damageBatch(0)
	whileDown(b)
	s.up(b)
	s.await("node 2 replaces its log", func() bool { return strings.Contains(b.logged(), "set aside a log") })
	time.Sleep(2 * repairRetryMax)
	return a
}

// repairRetryMax is the longest pause between two attempts to repair a log.
const repairRetryMax = time.Minute

// makeUnopenable puts a directory with the name of a segment file into t-0.
func (m *machine) makeUnopenable() {
	testutil.Must(m.site.t, m.disk.MkdirAll(fmt.Sprintf("data/t-0/%020d.log", 99)))
}

func TestLeaderIsRepairedFromReplacedLog(t *testing.T) {
	for name, whileDown := range map[string]func(*machine){"it missed a tombstone": func(*machine) {}, "it could not be opened": (*machine).makeUnopenable} {
		t.Run(name, func(t *testing.T) {
			onSite(t, []int{9}, func(s *site) {
				leader := replaceFollowersLog(s, "c", whileDown)
				if got, want := leader.latestValues(), []string{"a=1", "b=1", "z=3"}; !slices.Equal(got, want) {
					s.t.Errorf("the leader has %v, want %v", got, want)
				}
				s.awaitInSync(leader, "t")
			})
		})
	}
}

func TestUnusableCopyInReplacedLogIsReported(t *testing.T) {
	for _, c := range []struct {
		name, deleted, want string
		whileDown           func(*machine)
	}{
		{"it has a deleted key", "b", "needed for comparison", func(*machine) {}},
		{"its owner is unknown", "c", "could not be opened", func(m *machine) {
			m.makeUnopenable()
			for _, note := range entriesWith(m, "data/t-0", ".first") {
				testutil.Must(m.site.t, m.disk.Remove("data/t-0/"+note))
			}
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			onSite(t, []int{9}, func(s *site) {
				logged := replaceFollowersLog(s, c.deleted, c.whileDown).logged()
				last := logged[strings.LastIndex(logged, "repairing a segment failed")+1:]
				if !strings.Contains(last, "-truncated") || !strings.Contains(last, c.want) || strings.Contains(last, "have no intact copy") || strings.Contains(logged, "segment repaired") {
					s.t.Errorf("want no repair, and a last failure that names the directory and %q; the leader has logged:\n%s", c.want, logged)
				}
			})
		})
	}
}
