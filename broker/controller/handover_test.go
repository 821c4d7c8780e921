package controller

import (
	"testing"
	"time"

	"odradek/broker/protocol/health"
)

func TestHandoverFromBeforeALongPauseIsVoid(t *testing.T) {
	now, handover := time.Unix(1000, 0), health.Report{Handover: &health.Handover{}}
	s := &sessions{timeout: 9 * time.Second, nodes: map[int32]*session{2: {}}, listenedAt: now}
	step := func(pause time.Duration, reports, want bool, when string) {
		t.Helper()
		now = now.Add(pause)
		if s.listen(now); reports {
			s.report(s.nodes[2], handover, now)
		}
		if got := s.nodes[2].tails != nil; got != want {
			t.Errorf("%s, the handover counts: %t, want %t", when, got, want)
		}
	}
	step(0, true, true, "at first")
	step(3*time.Second, false, true, "after a short pause")
	step(10*time.Second, false, false, "after a long pause")
	step(time.Millisecond, true, false, "if it has waited during that pause")
	step(time.Second, true, true, "once it is repeated")
}
