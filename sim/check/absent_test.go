package check

import (
	"testing"
	"time"

	"odradek/chaos"
	"odradek/sim/clock"
	"odradek/sim/guest"
)

func TestAbsentNodesLeaveTheISR(t *testing.T) {
	at := func(seconds int) clock.Time { return clock.Time(time.Duration(seconds) * time.Second) }
	for _, c := range []struct {
		name  string
		until int // the session is of three seconds
		isr   []int32
		other bool
		found int
	}{
		{"it is out", 30, []int32{2, 3}, false, 0},
		{"there was no time", 17, []int32{1, 2, 3}, false, 0},
		{"it stays", 18, []int32{1, 2, 3}, false, 1},
		{"alone", 30, []int32{1}, false, 0},
		{"another node has a fault", 30, []int32{1, 2, 3}, true, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			var found reported
			plan := onePlan()
			plan.Cluster.Config = map[string]string{"broker.session.timeout.ms": "3000"}
			plan.Cluster.Buggify = &chaos.Buggify{Points: []string{"roll-early"}}
			v := NewView(3, &found)
			a := NewAbsent(plan, v, &found)
			v.Take("node-2", 1, []byte(said(0, 0, 2, 0, c.isr...)))
			a.Took(at(10), step(1, chaos.Crash, false, 1))
			if c.other {
				a.Took(at(10), step(2, chaos.SlowDisk, false, 2))
			}
			a.Took(at(c.until), step(1, chaos.Crash, true, 1))
			if len(found) != c.found {
				t.Errorf("got violations %v, want %d", found, c.found)
			}
		})
	}
}

func TestAbsentNodeMayStayInTheISROfADeletedTopic(t *testing.T) {
	for restored, want := range map[bool]int{false: 0, true: 1} {
		var found reported
		v := NewView(3, &found)
		a := NewAbsent(onePlan(), v, &found)
		v.Take("node-2", 1, []byte(said(0, 0, 2, 0, 1, 2, 3)))
		v.Take("node-2", 2, []byte(`{"event":"`+guest.EventDeleted+`","topic":"t0","leader":-1}`))
		if restored {
			v.Take("node-2", 3, []byte(said(0, 2, 2, 2, 1, 2, 3)))
		}
		a.Took(4, step(1, chaos.Crash, false, 1))
		if a.Took(clock.Time(time.Minute), step(1, chaos.Crash, true, 1)); len(found) != want {
			t.Errorf("restored = %t: got the violations %v, want %d", restored, found, want)
		}
	}
}
