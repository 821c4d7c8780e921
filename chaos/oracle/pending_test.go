package oracle

import (
	"slices"
	"strings"
	"testing"
	"time"

	"odradek/chaos"
	"odradek/linearizability/history"
	"odradek/linearizability/historytest"
)

func TestTrackerReportsAnItemWhenItStopsAdvancing(t *testing.T) {
	for name, test := range map[string]struct {
		item                Item
		tight               bool
		advancesUntil, want int64 // seconds
	}{
		"never advances":               {Item{}, false, 0, 7},
		"advances for a while":         {Item{}, false, 20, 27},
		"is postponed by a setting":    {Item{Wait: 5 * time.Second}, false, 0, 12},
		"misses a tight deadline":      {Item{}, true, 20, 7},
		"is a backlog in a tight plan": {Item{Backlog: true}, true, 20, 27},
		"never finishes":               {Item{}, false, 1000, 121},
	} {
		tracker := Tracker{StallMax: StallMax, Tight: test.tight}
		for second := range int64(200) {
			test.item.Progress = min(second, test.advancesUntil)
			stalled, settled := tracker.Observe(time.Duration(second)*time.Second, []Item{test.item})
			if len(stalled) > 0 != (second == test.want) || settled != (second >= test.want) {
				t.Fatalf("an item that %s: at %ds, got %d stalled and settled = %t, want one report at %ds", name, second, len(stalled), settled, test.want)
			}
		}
	}
}

func TestResumedItemMustFinish(t *testing.T) {
	tracker, items := Tracker{}, []Item{{}}
	for round := range time.Duration(2) {
		tracker.Observe(2*round, items)
		if stalled, _ := tracker.Observe(2*round+1, items); len(stalled) != 1 {
			t.Fatalf("round %d: got %d stalled items, want 1", round, len(stalled))
		}
		tracker.Resume(items[0])
	}
}

var t0 = history.Partition{Topic: "t"}

func smallPlan() *chaos.Plan {
	return &chaos.Plan{Cluster: chaos.Cluster{Nodes: 3, Topics: []chaos.Topic{{Name: "t", Partitions: 1, ReplicationFactor: 3}}}}
}

// expect requires exactly one item that contains want, or none if want is empty.
func expect(t *testing.T, name string, items []Item, want string) {
	t.Helper()
	if got := Details(items); len(got) != min(len(want), 1) || want != "" && !strings.Contains(got[0], want) {
		t.Errorf("%s: got %q, want %q", name, got, want)
	}
}

func TestPendingPartitions(t *testing.T) {
	down, moved, rotated := smallPlan(), smallPlan(), smallPlan()
	down.Schedule = chaos.Schedule{{Kind: chaos.Crash, Target: chaos.Node(3), Stays: true}}
	moved.Reassignments = []chaos.Reassignment{{Topic: "t", Replicas: []int{3, 2, 1}}}
	rotated.Reassignments, rotated.Succession = moved.Reassignments, true
	all := []int32{1, 2, 3}
	for name, test := range map[string]struct {
		plan  *chaos.Plan
		state PartitionState
		want  string
	}{
		"healthy":                        {smallPlan(), PartitionState{Leader: 1, Replicas: all, ISR: all}, ""},
		"offline":                        {smallPlan(), PartitionState{Leader: -1, Replicas: all}, "no leader"},
		"lagging":                        {smallPlan(), PartitionState{Leader: 1, Replicas: all, ISR: all[:2]}, "not in sync"},
		"shrunk":                         {smallPlan(), PartitionState{Leader: 1, Replicas: all[:2], ISR: all[:2]}, "replication factor is 3"},
		"moving":                         {smallPlan(), PartitionState{Leader: 1, Replicas: all, ISR: all, Reassigning: true}, "reassignment"},
		"without the down node":          {down, PartitionState{Leader: 1, Replicas: all, ISR: all[:2]}, ""},
		"down node in sync":              {down, PartitionState{Leader: 1, Replicas: all, ISR: all}, "a node in the ISR stays down"},
		"down node leads":                {down, PartitionState{Leader: 3, Replicas: all, ISR: all}, "the leader stays down"},
		"other order":                    {moved, PartitionState{Leader: 1, Replicas: all, ISR: all}, "[3 2 1] were requested"},
		"other order after a succession": {rotated, PartitionState{Leader: 1, Replicas: all, ISR: all}, ""},
		"other nodes after a succession": {rotated, PartitionState{Leader: 1, Replicas: all[:2], ISR: all[:2]}, "were requested"},
	} {
		expect(t, name, PendingPartitions(test.plan, map[history.Partition]PartitionState{t0: test.state}), test.want)
	}
	expect(t, "unknown", PendingPartitions(smallPlan(), nil), "no broker ever reported")
}

func TestReadersMustReachTheLastRecordThatRemains(t *testing.T) {
	plan := smallPlan()
	plan.Cluster.Topics[0].Config = map[string]string{"cleanup.policy": "compact,delete", "retention.bytes": "1"}
	plan.Consumers = []chaos.Consumer{{Topics: []string{"t"}, Committed: true, Pause: chaos.Duration(time.Second)}}
	plan.Groups = []chaos.Group{{Name: "g", Topics: []string{"t"}}}
	for name, test := range map[string]struct {
		change func(*history.Table)
		want   string
	}{
		"unread":  {func(*history.Table) {}, "offset 4 was acknowledged"},
		"aborted": {func(h *history.Table) { h.Txns[0].Commit = false }, ""},
		"deleted": {func(h *history.Table) { h.Ends = []history.OffsetsOp{{Partition: t0, Start: 5}} }, ""},
		"may have a tombstone": {func(h *history.Table) {
			h.Sends = append(h.Sends, history.SendOp{Asked: t0, Key: "k", Tombstone: true})
		}, ""},
		"read": {func(h *history.Table) {
			h.Reads = []history.ReadStep{{Process: "consumer-1", Partition: t0, Offset: 4, After: 5}}
			h.Committed = []history.CommitOp{{Group: "g", Positions: []history.Position{{Topic: "t", Offset: 5}}}}
		}, ""},
	} {
		table := &history.Table{
			Sends: []history.SendOp{{Asked: t0, Key: "k", Acks: history.AcksAll, Outcome: history.OK, Offset: 4}},
			Txns:  []history.TxnOp{{Commit: true, Outcome: history.OK}},
		}
		test.change(table)
		reading := Reading{Plan: plan, History: table, Offsets: table, Before: time.Second}
		expect(t, name+", consumer", reading.PendingConsumers(), test.want)
		expect(t, name+", group", reading.PendingGroups(), test.want)
	}
}

func TestGroupsAfterAnOutageOfTheirCoordinator(t *testing.T) {
	const session, stay = 7 * time.Second, chaos.Duration(4 * time.Second)
	restarting := chaos.Group{Static: true, Stay: stay}
	added, offsets := history.Partition{Topic: "t", Index: 1}, []history.Partition{{Topic: offsetsTopic}}
	for name, test := range map[string]struct {
		group     chaos.Group
		outages   []history.Partition
		partition history.Partition
		committed []history.Position
		want      []time.Duration // the Wait of each item
	}{
		"no outage":         {chaos.Group{}, nil, added, nil, []time.Duration{0}},
		"another outage":    {chaos.Group{}, []history.Partition{t0}, added, nil, []time.Duration{0}},
		"dynamic members":   {chaos.Group{}, offsets, added, nil, []time.Duration{session}},
		"consumer protocol": {chaos.Group{Static: true, Stay: stay, Protocol: chaos.ConsumerProtocol}, offsets, added, nil, []time.Duration{session}},
		"initial partition": {restarting, offsets, t0, nil, []time.Duration{session}},
		"once assigned":     {restarting, offsets, added, []history.Position{{Topic: "t", Partition: 1, Offset: 2}}, []time.Duration{session}},
		"never assigned":    {restarting, nil, added, nil, nil},
		"no restarts":       {chaos.Group{Static: true}, nil, added, nil, []time.Duration{0}},
	} {
		plan, g := smallPlan(), test.group
		g.Name, g.Topics, g.Session = "g", []string{"t"}, chaos.Duration(session)
		plan.Groups = []chaos.Group{g}
		table := &history.Table{
			Sends:     []history.SendOp{{Asked: test.partition, Partition: test.partition.Index, Acks: history.AcksAll, Outcome: history.OK, Offset: 4, Txn: -1}},
			Committed: []history.CommitOp{{Group: "g", Positions: test.committed}},
		}
		reading := Reading{Plan: plan, History: table, Offsets: table, Before: time.Second, Outages: test.outages, Ledger: &Ledger{}}
		var got []time.Duration
		for _, item := range reading.PendingGroups() {
			got = append(got, item.Wait)
		}
		if excused := reading.Ledger.Excused("group-stuck", "g"); !slices.Equal(got, test.want) || excused != (test.want == nil) {
			t.Errorf("%s: got items that may wait for %v, excused: %t, want %v", name, got, excused, test.want)
		}
	}
}

func TestOnlyPlannedMaintenanceLimitsPauses(t *testing.T) {
	for name, test := range map[string]struct {
		kind  chaos.Kind
		pause time.Duration
		want  string
	}{
		"short pause": {chaos.Stop, pauseMax, ""},
		"long pause":  {chaos.Stop, 3 * time.Second, "waited for 3s"},
		"crash":       {chaos.Crash, 3 * time.Second, ""},
	} {
		plan, script := smallPlan(), historytest.New()
		plan.Producers, plan.Schedule = make([]chaos.Producer, 1), chaos.Schedule{{Kind: test.kind, Target: chaos.Node(1)}}
		script.Put("producer-1", "a", 0)
		table := script.Table(t)
		table.Sends[0].Done = table.Sends[0].Invoked + int64(test.pause)
		expect(t, name, Overdue(plan, table), test.want)
	}
}
