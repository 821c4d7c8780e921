package broker

import (
	"fmt"
	"testing"

	"odradek/broker/base/testutil"
)

// removeSegment deletes the files of a segment of t-0 from a stopped machine.
func (s *site) removeSegment(m *machine, base int) {
	for _, file := range entriesWith(m, "data/t-0", fmt.Sprintf("%020d", base)) {
		testutil.Must(s.t, m.disk.Remove("data/t-0/"+file))
	}
}

// The replica with the longest log is elected although it lacks a segment, which the other has.
func TestLeaderRepairsItsMissingSegmentFromAShorterLog(t *testing.T) {
	for name, base := range map[string]int{"oldest": 0, "middle": 5} {
		for _, behind := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/the other was stopped earlier=%v", name, behind), func(t *testing.T) {
				onSite(t, []int{9}, func(s *site) {
					s.settings["min.insync.replicas"] = "1"
					a, b := s.add(1, "broker"), s.add(2, "broker")
					s.up(s.add(9, "controller"), a, b)
					s.create("t", 1, 2)
					for first := 0; first < 15; first += 5 {
						s.write("t", first, first+5)
					}
					if behind {
						s.down(b)
					}
					s.write("t", 15, 20)
					s.down(a)
					if !behind { // b is then the last leader
						s.down(b)
						s.removeSegment(b, 15)
					}
					s.removeSegment(a, base)

					s.up(a, b)
					s.awaitInSync(a, "t")
					s.wantValues("t", 0, 20)
					s.down(a)
					s.wantValues("t", 0, 20)
				})
			})
		}
	}
}
