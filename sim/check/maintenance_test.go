package check

import (
	"testing"
	"time"

	"odradek/chaos"
	"odradek/sim/clock"
	"odradek/sim/guest"
)

// Node 1 leads a partition, and its maintenance starts at 20 s.
func TestNodeInMaintenanceMustStopLeading(t *testing.T) {
	at := func(seconds int) clock.Time { return clock.Time(time.Duration(seconds) * time.Second) }
	for name, c := range map[string]struct {
		resting, isr []int32
		until        int
		faults       []chaos.Outcome // at 1 s
		want         int
	}{
		"it keeps leading":         {[]int32{1}, []int32{1, 2}, 27, nil, 1},
		"there was no time":        {[]int32{1}, []int32{1, 2}, 26, nil, 0},
		"it only follows":          {[]int32{2}, []int32{1, 2}, 40, nil, 0},
		"it is alone in the ISR":   {[]int32{1}, []int32{1}, 40, nil, 0},
		"both are in maintenance":  {[]int32{1, 2}, []int32{1, 2}, 40, nil, 0},
		"a fault is active":        {[]int32{1}, []int32{1, 2}, 40, []chaos.Outcome{step(1, chaos.Pause, false, 3)}, 0},
		"only the store is slow":   {[]int32{1}, []int32{1, 2}, 40, []chaos.Outcome{step(1, chaos.StoreSlow, false, 2)}, 1},
		"a fault has ended":        {[]int32{1}, []int32{1, 2}, 40, []chaos.Outcome{step(1, chaos.Pause, false, 2), step(1, chaos.Pause, true, 2)}, 1},
		"the follower may be full": {[]int32{1}, []int32{1, 2}, 40, []chaos.Outcome{step(1, chaos.FullDisk, false, 2), step(1, chaos.FullDisk, true, 2)}, 0},
	} {
		var found reported
		v, plan := NewView(3, &found), onePlan()
		plan.Producers = []chaos.Producer{{Acks: "1"}}
		m := NewMaintenance(plan, v)
		v.Take("node-2", 1, []byte(said(0, 0, 1, 0, c.isr...)))
		for _, o := range c.faults {
			m.Took(at(1), o)
		}
		m.Take("node-2", at(20), guest.Line{Event: guest.EventMaintenance, Entry: 5, Replicas: c.resting})
		m.Take("node-3", at(21), guest.Line{Event: guest.EventMaintenance, Entry: 4})
		m.Take("node-2", at(c.until), guest.Line{Event: guest.EventMaintenance, Entry: 6})
		if len(found) != c.want {
			t.Errorf("%s: got the violations %v, want %d", name, found, c.want)
		}
	}
}
