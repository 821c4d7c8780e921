package check

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"odradek/chaos/oracle"
	"odradek/sim/clock"
	"odradek/sim/guest"
)

// said returns a broker's report with the fields that matter here.
func said(index, epoch, leader, leaderEpoch int32, isr ...int32) string {
	text, err := json.Marshal(guest.Line{
		Event: guest.EventPartition, Topic: "t0", Partition: index, PartitionEpoch: epoch, Leader: leader, LeaderEpoch: leaderEpoch,
		Replicas: []int32{1, 2, 3}, ISR: isr,
	})
	if err != nil {
		panic(err)
	}
	return string(text)
}

// moved returns a report of a partition led by node 2, whose reassignment removes node 1 and adds
// others.
func moved(epoch int32, replicas, isr []int32, adding ...int32) string {
	line := guest.Line{Event: guest.EventPartition, Topic: "t0", PartitionEpoch: epoch, Leader: 2, LeaderEpoch: 1, Replicas: replicas, ISR: isr, Adding: adding}
	if adding != nil {
		line.Removing = []int32{1}
	}
	text, err := json.Marshal(line)
	if err != nil {
		panic(err)
	}
	return string(text)
}

func digest(version int, of string) string {
	return fmt.Sprintf(`{"event":"metadata","leader":-1,"entry":%d,"point":%q}`, version, of)
}

func reign(term int) string {
	return fmt.Sprintf(`{"event":"reign","leader":-1,"leader_epoch":%d}`, term)
}

func TestViewRejectsInconsistentReports(t *testing.T) {
	type line struct{ node, text string }
	for _, c := range []struct {
		name  string
		lines []line
		kinds []string
	}{
		{"two tell the same", []line{{"node-1", said(0, 0, 1, 0, 1, 2, 3)}, {"node-2", said(0, 0, 1, 0, 1, 2, 3)}}, nil},
		{"one lags", []line{{"node-1", said(0, 1, 2, 1, 2, 3)}, {"node-2", said(0, 0, 1, 0, 1, 2, 3)}}, nil},
		{"an epoch has two leaders", []line{{"node-1", said(0, 1, 1, 5, 1)}, {"node-2", said(0, 2, 2, 5, 1)}}, []string{"two-leaders"}},
		{"nobody leads, twice", []line{{"node-1", said(0, 1, -1, 5, 1)}, {"node-2", said(0, 2, 2, 5, 1)}}, nil},
		{"an epoch has two ISRs", []line{{"node-1", said(0, 1, 1, 1, 1, 2)}, {"node-2", said(0, 1, 1, 1, 1, 3)}}, []string{"metadata-differs"}},
		{"an epoch has two leader epochs", []line{{"node-1", said(0, 1, 1, 1, 1)}, {"node-2", said(0, 1, 1, 2, 1)}}, []string{"metadata-differs"}},
		{"other partitions, other epochs", []line{{"node-1", said(0, 1, 1, 1, 1)}, {"node-1", said(1, 1, 2, 1, 2)}}, nil},
		{"a node forgets", []line{{"node-1", `{"event":"serving"}`}, {"node-1", said(0, 2, 1, 1, 1)}, {"node-1", said(0, 1, 1, 1, 1, 2)}}, []string{"metadata-went-back"}},
		{"another process lags", []line{{"node-1", said(0, 2, 1, 1, 1)}, {"node-1", `{"event":"serving"}`}, {"node-1", said(0, 1, 1, 1, 1, 2)}}, nil},
		{"a version of all metadata", []line{{"node-1", digest(8, "a")}, {"node-2", digest(8, "a")}, {"node-2", digest(16, "b")}}, nil},
		{"another after a snapshot", []line{{"node-1", digest(8, "a")}, {"node-2", digest(8, "b")}}, []string{"metadata-differs"}},
		{"no JSON", []line{{"node-1", "hello"}}, []string{"bad-line"}},
		{"a leader of another cluster", []line{{"node-1", said(0, 1, 4, 1, 1)}}, []string{"bad-line"}},
		{"an ISR of another cluster", []line{{"node-1", said(0, 1, 1, 1, 0)}}, []string{"bad-line"}},
		{"a controller", []line{{"node-1", `{"event":"controller","leader":3}`}, {"node-1", `{"event":"serving"}`}}, nil},
		{"a controller of another cluster", []line{{"node-1", `{"event":"controller","leader":9}`}}, []string{"bad-line"}},
		{"every term has its leader", []line{{"node-1", reign(3)}, {"node-2", reign(4)}, {"node-1", reign(5)}}, nil},
		{"a move waits for what it adds", []line{{"node-1", moved(1, []int32{1, 2, 3}, []int32{1, 2}, 3)}, {"node-1", moved(2, []int32{2, 3}, []int32{2, 3})}}, nil},
		{"a move is taken back", []line{{"node-1", moved(1, []int32{1, 2, 3}, []int32{1, 2}, 3)}, {"node-1", moved(2, []int32{1, 2}, []int32{1, 2})}}, nil},
		{"a move does not wait", []line{{"node-1", moved(1, []int32{1, 2, 3}, []int32{1, 2}, 3)}, {"node-1", moved(2, []int32{2, 3}, []int32{2})}}, []string{"replica-dropped-early"}},
		{"a move in one step", []line{{"node-1", moved(1, []int32{1, 2}, []int32{1, 2})}, {"node-1", moved(2, []int32{3, 2}, []int32{2})}}, []string{"replica-dropped-early"}},
		{"a node leaves with a replica", []line{{"node-1", `{"event":"orphan","topic":"t0","leader":2,"replicas":[1,2]}`}}, []string{"unregistered-with-replicas"}},
		{"a term has two leaders", []line{{"node-1", reign(3)}, {"node-2", reign(3)}}, []string{"two-controllers"}},
		{"a leader forgot its term", []line{{"node-1", reign(3)}, {"node-1", reign(3)}}, []string{"two-controllers"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			var found reported
			v := NewView(3, &found)
			for i, each := range c.lines {
				v.Take(each.node, clock.Time(i), []byte(each.text))
			}
			var kinds []string
			for _, violation := range found {
				kinds = append(kinds, violation.Kind)
			}
			if !slices.Equal(kinds, c.kinds) {
				t.Errorf("got violations %v, want %v", found, c.kinds)
			}
		})
	}
}

// A node that may have lost records must not rejoin as an eligible leader replica.
func TestNodeThatLostRecordsMustNotBeEligible(t *testing.T) {
	line := func(epoch int32, elr ...int32) string {
		text, err := json.Marshal(guest.Line{Event: guest.EventPartition, Topic: "t0", PartitionEpoch: epoch, Leader: 1, Replicas: []int32{1, 2}, ISR: []int32{1}, ELR: elr})
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	serving, ready := `{"event":"serving","leader":-1}`, `{"event":"ready","leader":-1}`
	inSync := strings.Replace(line(3), `"isr":[1]`, `"isr":[1,2]`, 1)
	for _, test := range []struct {
		name  string
		lines []string
		wrong bool
	}{
		{"it is not eligible", []string{serving, line(2, 2), line(3), ready}, false},
		{"it is", []string{serving, line(2, 2), ready}, true},
		{"it lost nothing since", []string{serving, line(2), ready, line(3, 2), ready}, false},
		{"it became eligible again", []string{serving, line(2), line(4, 2), ready}, false},
		{"it was ineligible only before the restart", []string{line(2), serving, line(4, 2), ready}, true},
		{"it caught up, and crashed before it was ready", []string{line(2), serving, inSync, serving, line(4, 2), ready}, false},
		{"it was ready before", []string{line(2, 2), ready}, false},
	} {
		var found reported
		v := NewView(3, &found)
		v.Take("node-2", 1, []byte(serving))
		v.Lost([]int{2})
		for i, text := range test.lines {
			v.Take("node-2", clock.Time(2+i), []byte(text))
		}
		if len(found) > 0 != test.wrong {
			t.Errorf("%s: got violations %v, want any = %v", test.name, found, test.wrong)
		}
	}
}

func TestPartitionAwaitsDownNodeOnlyAfterLogComparison(t *testing.T) {
	type state struct{ isr, elr []int32 }
	full, compared, alone, down := state{isr: []int32{1, 3}}, state{elr: []int32{1, 3}}, state{isr: []int32{3}}, state{elr: []int32{3}}
	for _, test := range []struct {
		states []state
		want   bool
	}{
		{[]state{full, compared, alone, down}, true},
		{[]state{full, compared, alone}, false},
		{[]state{full, alone, down}, false},
		{[]state{compared, alone, full, alone, down}, false},
	} {
		v := NewView(3, &reported{})
		for i, s := range test.states {
			line := guest.Line{Event: guest.EventPartition, Topic: "t0", PartitionEpoch: int32(i), LeaderEpoch: int32(i), Leader: -1, Replicas: []int32{1, 2, 3}, ISR: s.isr, ELR: s.elr}
			if len(s.isr) > 0 {
				line.Leader = 3
			}
			text, err := json.Marshal(line)
			if err != nil {
				t.Fatal(err)
			}
			v.Take("node-2", clock.Time(i), text)
		}
		if got := v.AwaitsDownNode([]int{3}); got != test.want {
			t.Errorf("after %v: got %t, want %t", test.states, got, test.want)
		}
	}
}

func TestPowerLossAfterACleanShutdownLosesNothing(t *testing.T) {
	var found reported
	v := NewView(3, &found)
	report := func(line guest.Line) { v.checkReport(nodeReport{node: "node-1", line: line}, nil) }
	report(guest.Line{Event: guest.EventPartition, Topic: "t0", Leader: 2, Replicas: []int32{1, 2}, ISR: []int32{2}, ELR: []int32{1}})
	report(guest.Line{Event: guest.EventStopped, Leader: -1})
	v.Lost([]int{1})
	report(guest.Line{Event: guest.EventServing})
	report(guest.Line{Event: guest.EventReady, Leader: -1})
	if len(found) > 0 {
		t.Errorf("got the violations %v, want none", found)
	}
}

func TestEligibilityAfterALossIgnoresOnlyDeletedTopics(t *testing.T) {
	for deleted, want := range map[string]int{"this": 0, "earlier": 1} {
		var found reported
		v := NewView(3, &found)
		v.Lost([]int{1})
		for _, line := range []guest.Line{
			{Event: guest.EventPartition, Topic: "t0", TopicID: "this", Leader: 2, Replicas: []int32{1, 2}, ISR: []int32{2}, ELR: []int32{1}},
			{Event: guest.EventDeleted, Topic: "t0", TopicID: deleted, Leader: -1},
			{Event: guest.EventServing},
			{Event: guest.EventReady, Leader: -1},
		} {
			v.checkReport(nodeReport{node: "node-1", line: line}, nil)
		}
		if len(found) != want {
			t.Errorf("after the deletion of topic ID %q: got the violations %v, want %d", deleted, found, want)
		}
	}
}

func TestViewKeepsLatestReport(t *testing.T) {
	v := NewView(3, &reported{})
	v.Take("node-1", 1, []byte(said(1, 7, 2, 3, 2)))
	v.Take("node-2", 2, []byte(said(1, 6, 1, 2, 1, 2)))
	v.Take("node-2", 3, []byte(said(0, 0, 3, 0, 3)))
	v.Take("node-3", 4, []byte(`{"event":"controller","leader":2}`))
	v.Take("node-3", 5, []byte(`{"event":"controller","leader":-1}`))
	if leader, ok := v.Leader("t0", 1); !ok || leader != 2 {
		t.Errorf("leader of partition 1 = %d (known: %v), want 2", leader, ok)
	}
	if _, ok := v.Leader("t0", 2); ok {
		t.Errorf("a partition that no broker reported has a leader")
	}
	if controller, ok := v.Controller(); !ok || controller != 2 {
		t.Errorf("controller = %d (known: %v), want 2", controller, ok)
	}
	if got := fmt.Sprint(v.order); got != "[t0-0 t0-1]" {
		t.Errorf("partitions = %s, want [t0-0 t0-1]", got)
	}
}

func TestViewListsLaggingBrokers(t *testing.T) {
	v := NewView(3, &reported{})
	v.Take("node-1", clock.Time(time.Second), []byte(said(0, 4, 1, 0, 1)))
	v.Take("node-2", clock.Time(time.Second), []byte(said(0, 4, 1, 0, 1)))
	v.Take("node-1", clock.Time(2*time.Second), []byte(said(0, 5, 2, 1, 2)))
	if found := oracle.Details(v.laggingBrokers(nil)); len(found) != 1 || !strings.Contains(found[0], "node-2 is at partition epoch 4") {
		t.Errorf("got %q, want only node-2 at partition epoch 4", found)
	}
	if found := oracle.Details(v.laggingBrokers([]int{2})); found != nil {
		t.Errorf("got the findings %q for a node that is left broken, want none", found)
	}
	v.Take("node-2", clock.Time(2*time.Second), []byte(said(0, 5, 2, 1, 2)))
	if found := oracle.Details(v.laggingBrokers(nil)); found != nil {
		t.Errorf("brokers with current metadata have the findings %q, want none", found)
	}
}
