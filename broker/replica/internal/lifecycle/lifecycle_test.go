package lifecycle

import (
	"errors"
	"testing"
)

func TestEveryPairOfStateAndEvent(t *testing.T) {
	const x State = -1 // the event is ignored
	want := [len(table)][Delete + 1]State{
		// Opened, Failed, Retry, Lose, Reject, Reported, SetAside, Close, Delete
		Opening:        {Online, OpenFailed, x, Lost, x, x, x, Closed, Deleted},
		OpenFailed:     {x, x, Opening, x, x, x, x, Closed, Deleted},
		Online:         {x, x, x, Lost, Rejected, x, x, Closed, Deleted},
		Lost:           {x, x, x, x, x, Recovering, x, Closed, Deleted},
		Recovering:     {Online, RecoveryFailed, x, Lost, Rejected, x, x, Closed, Deleted},
		RecoveryFailed: {x, x, Recovering, x, x, x, x, Closed, Deleted},
		Rejected:       {x, x, x, x, x, Replacing, x, Closed, Deleted},
		Replacing:      {x, ReplaceFailed, x, Rejected, x, x, Recovering, Closed, Deleted},
		ReplaceFailed:  {x, x, Replacing, x, x, x, x, Closed, Deleted},
		Closed:         {x, x, x, x, x, x, x, x, x},
		Deleted:        {x, x, x, x, x, x, x, x, x},
	}
	cause := errors.New("cause")
	for from, row := range want {
		for event, to := range row {
			m, after := Machine{state: State(from)}, Machine{to, cause}
			if to == x {
				after = m
			}
			if changed := m.Handle(Event(event), cause); m != after || changed != (to != x) {
				t.Errorf("event %d in state %q gives %+v, changed %t; want %+v", event, State(from), m, changed, after)
			}
		}
	}
}

// reaches reports whether a path that avoids one event leads to a state that satisfies goal.
func reaches(from State, avoid Event, goal func(Machine) bool) bool {
	var seen [len(table)]bool
	for queue := []State{from}; len(queue) > 0; queue = queue[1:] {
		for event, to := range table[queue[0]].next {
			if event == avoid || seen[to] {
				continue
			}
			if goal(Machine{state: to}) {
				return true
			}
			seen[to], queue = true, append(queue, to)
		}
	}
	return false
}

func TestLossIsReportedBeforeRecordsAreDiscardedOrServed(t *testing.T) {
	if reaches(Opening, Reported, Machine.MayDiscard) {
		t.Error("records can be discarded without a report")
	}
	if reaches(Online, Reported, Machine.Online) {
		t.Error("a replica can go offline and return without a report")
	}
}

func TestEveryStateIsClassifiedAndCanHeal(t *testing.T) {
	for s := range State(len(table)) {
		m, classes := Machine{state: s}, 0
		for _, is := range []bool{m.Online(), m.Busy(), m.Offline(), m.Retired()} {
			if is {
				classes++
			}
		}
		if heals := reaches(s, Delete, Machine.Online); classes != 1 || heals == m.Retired() {
			t.Errorf("state %q is in %d classes, and can heal: %t; want one class, and healing unless it is final", s, classes, heals)
		}
	}
}
