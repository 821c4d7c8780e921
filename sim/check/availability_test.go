package check

import (
	"encoding/json"
	"testing"
	"time"

	"odradek/broker/base/testutil"
	"odradek/chaos"
	"odradek/linearizability/history"
	"odradek/sim/clock"
	"odradek/sim/guest"
)

// viewWithoutNode3 returns the view of a partition that has had the given ISRs. Node 3 stays down.
func viewWithoutNode3(t *testing.T, found *reported, minISR string, isrs [][]int32) *View {
	v := NewView(3, found)
	topic := chaos.Topic{Name: "t0", Config: map[string]string{"min.insync.replicas": minISR}}
	v.Plan = &chaos.Plan{
		Phases:   chaos.Phases{Heal: chaos.Duration(10 * time.Second)},
		Cluster:  chaos.Cluster{Nodes: 3, Topics: []chaos.Topic{topic}},
		Side:     chaos.SideClients{Canaries: []chaos.Canary{{Topics: []string{"t0"}}}},
		Schedule: chaos.Schedule{{Kind: chaos.Crash, Target: chaos.Node(3), Stays: true}},
	}
	for i, isr := range isrs {
		line := guest.Line{Event: guest.EventPartition, Topic: "t0", PartitionEpoch: int32(i), LeaderEpoch: int32(i), Leader: -1, Replicas: []int32{1, 2, 3}, ISR: isr}
		if len(isr) > 0 {
			line.Leader = isr[0]
		}
		text, err := json.Marshal(line)
		testutil.Must(t, err)
		v.Take("node-2", clock.Time(i), text)
	}
	return v
}

func TestPartitionMustAcceptTheWritesThatItsSettingsAllow(t *testing.T) {
	acked := func(index int32, acks history.Acks, at time.Duration) history.SendOp {
		return history.SendOp{Asked: history.Partition{Topic: "t0", Index: index}, Acks: acks, Outcome: history.OK, Done: int64(at)}
	}
	const late = 8 * time.Second
	one, all := acked(0, history.AcksOne, late), acked(0, history.AcksAll, late)
	for _, test := range []struct {
		name, minISR string
		isr          []int32
		sends        []history.SendOp
		violations   int
	}{
		{"both kinds", "2", []int32{1, 2}, []history.SendOp{one, all}, 0},
		{"a follower stays out of sync", "2", []int32{1}, []history.SendOp{one}, 1},
		{"only another partition", "2", []int32{1, 2}, []history.SendOp{one, acked(1, history.AcksAll, late)}, 1},
		{"only earlier", "2", []int32{1, 2}, []history.SendOp{one, acked(0, history.AcksAll, time.Second)}, 1},
		{"no spare replica", "3", []int32{1, 2}, []history.SendOp{one}, 0},
		{"no spare replica and no writes", "3", []int32{1, 2}, nil, 1},
		{"it waits for node 3", "3", nil, nil, 0},
	} {
		var found reported
		viewWithoutNode3(t, &found, test.minISR, [][]int32{{1, 2, 3}, test.isr}).CheckWritable(clock.Time(time.Minute), &history.Table{Sends: test.sends})
		if len(found) != test.violations {
			t.Errorf("%s: got the violations %v, want %d", test.name, found, test.violations)
		}
	}
}

func TestCoreNeedNotFormAClusterWithoutOneOfItsFirstVoters(t *testing.T) {
	var found reported
	v := viewWithoutNode3(t, &found, "2", nil)
	c := &Cluster{Plan: v.Plan, View: v}
	if c.CoreDuties([]int{3}).Metadata {
		t.Error("the core must change the metadata of a cluster that has never formed")
	}
	v.checkReport(nodeReport{"node-1", 0, guest.Line{Event: guest.EventReign, Leader: 1}}, nil)
	if !c.CoreDuties([]int{3}).Metadata {
		t.Error("the core need not change the metadata, although it has a majority of the voters")
	}
}

func TestOutageIsNeedlessOnlyIfTheLastInSyncReplicasRun(t *testing.T) {
	for _, test := range []struct {
		minISR   string
		isrs     [][]int32
		needless bool
	}{
		{"2", [][]int32{{1, 2, 3}, {1, 2}, {1}, {}}, true},
		{"2", [][]int32{{1, 2, 3}, {1, 3}, {1}, {}}, false},
		{"2", [][]int32{{1, 2}, {}, {3}, {}}, false},
		{"1", [][]int32{{1, 2, 3}, {1, 3}, {1}, {}}, true},
		{"3", [][]int32{{1, 2, 3}, {1, 2}, {1}, {}}, false},
	} {
		var found reported
		v := viewWithoutNode3(t, &found, test.minISR, test.isrs)
		v.CheckAvailable(clock.Time(time.Minute))
		if waived := v.AwaitsDownNode([]int{3}); len(found) > 0 != test.needless || waived == test.needless {
			t.Errorf("ISRs %v with min.insync.replicas=%s: got violations %v and waiver %t, want a needless outage = %t", test.isrs, test.minISR, found, waived, test.needless)
		}
	}
}

func TestWaitForALogReportIsLimited(t *testing.T) {
	v := viewWithoutNode3(t, new(reported), "2", [][]int32{{1, 2, 3}, {1, 2}, {}})
	start := v.partitions[v.order[0]].at
	end := start.Add(v.Plan.Cluster.LeaderRecoveryTimeout())
	if early, late, other := v.AwaitsReport([]int{3}, start), v.AwaitsReport([]int{3}, end), v.AwaitsReport([]int{4}, start); !early || late || other {
		t.Errorf("the wait is allowed at its start: %t, after the timeout: %t, for another node: %t; want only the first", early, late, other)
	}
	v.checkTerm(nodeReport{node: "node-2", at: end, line: guest.Line{LeaderEpoch: 99}})
	if early, late := v.AwaitsReport([]int{3}, end), v.AwaitsReport([]int{3}, end.Add(end.Sub(start))); !early || late {
		t.Errorf("the wait is allowed at the start of a new controller: %t, and a timeout later: %t; want only the first", early, late)
	}
}
