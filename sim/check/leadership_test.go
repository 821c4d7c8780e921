package check

import (
	"cmp"
	"testing"

	"odradek/chaos"
	"odradek/sim/clock"
	"odradek/sim/guest"
)

func TestMildFaultsMustNotChangeLeaders(t *testing.T) {
	partition := func(epoch, leader int32) guest.Line {
		return guest.Line{Event: guest.EventPartition, Topic: "t", PartitionEpoch: epoch, Leader: leader}
	}
	reign := func(term int32) guest.Line { return guest.Line{Event: guest.EventReign, LeaderEpoch: term, Leader: -1} }
	slow := chaos.Fault{Kind: chaos.SlowDisk}
	for name, test := range map[string]struct {
		fault chaos.Fault
		at    clock.Time
		lines []guest.Line
		found int
	}{
		"the ISR changes":                    {slow, 20, []guest.Line{partition(1, 1), partition(2, 1), partition(1, 2)}, 0},
		"another leads":                      {slow, 20, []guest.Line{partition(1, 1), partition(2, 2), partition(3, 3)}, 1},
		"nobody leads":                       {slow, 20, []guest.Line{partition(1, 1), partition(2, -1)}, 1},
		"while the cluster forms":            {slow, 5, []guest.Line{reign(1), reign(2), partition(1, 1), partition(2, 2)}, 0},
		"another controller":                 {slow, 20, []guest.Line{reign(2)}, 1},
		"the run is over":                    {slow, 40, []guest.Line{partition(1, 1), partition(2, 2)}, 0},
		"a node ended":                       {chaos.Fault{Kind: chaos.Crash}, 20, []guest.Line{partition(1, 1), partition(2, 2)}, 0},
		"nobody can connect to a node":       {chaos.Fault{Kind: chaos.NoConnects, Target: chaos.Node(2)}, 20, []guest.Line{partition(1, 1), partition(2, 2)}, 1},
		"nobody can connect to a controller": {chaos.Fault{Kind: chaos.NoConnects, Target: chaos.Node(1)}, 20, []guest.Line{partition(1, 1), partition(2, 2)}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			var found reported
			o := NewOffices(&chaos.Plan{Phases: chaos.Phases{Calm: 10, Heal: 20}, Schedule: chaos.Schedule{test.fault}}, &found)
			hit := 2
			if test.fault.Target == chaos.Node(1) {
				hit = 1
			}
			o.Began(test.fault, []int{hit}, 1)
			for _, line := range test.lines {
				o.Take("node-1", test.at, line)
			}
			if len(found) != test.found {
				t.Errorf("got violations %v, want %d", found, test.found)
			}
		})
	}
}

func TestRecreatedTopicMayHaveAnotherLeader(t *testing.T) {
	for id, want := range map[string]int{"old": 1, "new": 0} {
		var found reported
		o := NewOffices(&chaos.Plan{Phases: chaos.Phases{Calm: 10, Heal: 20}, Schedule: chaos.Schedule{{Kind: chaos.SlowDisk}}}, &found)
		o.Take("node-1", 20, guest.Line{Event: guest.EventPartition, Topic: "t", TopicID: "old", Leader: 1})
		o.Take("node-1", 20, guest.Line{Event: guest.EventPartition, Topic: "t", TopicID: id, PartitionEpoch: 1, Leader: 2})
		if len(found) != want {
			t.Errorf("another leader for the %s topic: got the violations %v, want %d", id, found, want)
		}
	}
}

func TestMovedReplicaMayLoseItsLeadership(t *testing.T) {
	for follower, want := range map[int32]int{1: 1, 3: 0} {
		var found reported
		o := NewOffices(&chaos.Plan{Phases: chaos.Phases{Calm: 10, Heal: 20}, Schedule: chaos.Schedule{{Kind: chaos.SlowDisk}}}, &found)
		o.Take("node-1", 20, guest.Line{Event: guest.EventPartition, Topic: "t", Leader: 1, Replicas: []int32{1, 2, 3}})
		o.Take("node-1", 20, guest.Line{Event: guest.EventPartition, Topic: "t", PartitionEpoch: 1, Leader: 2, Replicas: []int32{2, follower}})
		if len(found) != want {
			t.Errorf("with the follower %d: got the violations %v, want %d", follower, found, want)
		}
	}
}

func TestOperatorMayElectThePreferredLeader(t *testing.T) {
	for name, test := range map[string]struct {
		step   chaos.ActivityStep
		leader int32
		found  int
	}{
		"the preferred leader":    {chaos.ActivityStep{At: 20}, 1, 0},
		"another leader":          {chaos.ActivityStep{At: 20}, 2, 1},
		"before the step":         {chaos.ActivityStep{At: 21}, 1, 1},
		"another partition":       {chaos.ActivityStep{At: 20, Partition: 1}, 1, 1},
		"a drain of a replica":    {chaos.ActivityStep{At: 20, Do: chaos.ActDrain, Nodes: []int{2}}, 1, 0},
		"a drain of another node": {chaos.ActivityStep{At: 20, Do: chaos.ActDrain, Nodes: []int{4}}, 1, 1},
		"after a maintenance":     {chaos.ActivityStep{At: 20, Do: chaos.ActMaintain, Nodes: []int{1}}, 1, 0},
		"another's maintenance":   {chaos.ActivityStep{At: 20, Do: chaos.ActMaintain, Nodes: []int{2}}, 1, 1},
	} {
		var found reported
		test.step.Do, test.step.Topics = cmp.Or(test.step.Do, chaos.ActElect), []string{"t"}
		o := NewOffices(&chaos.Plan{Phases: chaos.Phases{Calm: 10, Heal: 20}, Activity: &chaos.Activity{Steps: []chaos.ActivityStep{test.step}}}, &found)
		for epoch, leader := range []int32{3, test.leader} {
			o.Take("node-1", 20, guest.Line{Event: guest.EventPartition, Topic: "t", PartitionEpoch: int32(epoch), Leader: leader, Replicas: []int32{1, 2, 3}})
		}
		if len(found) != test.found {
			t.Errorf("%s: got the violations %v, want %d", name, found, test.found)
		}
	}
}

func TestLeaderMayYieldToRepairTheObjectStore(t *testing.T) {
	for name, test := range map[string]struct {
		fault  chaos.Kind
		tiered string
		found  int
	}{
		"damaged downloads":     {chaos.StoreCorrupt, "t", 0},
		"lost objects":          {chaos.StoreLose, "t", 0},
		"a slow store":          {chaos.StoreSlow, "t", 1},
		"a topic without tiers": {chaos.StoreLose, "other", 1},
	} {
		var found reported
		fault := chaos.Fault{Kind: test.fault}
		o := NewOffices(&chaos.Plan{Phases: chaos.Phases{Calm: 10, Heal: 20}, Schedule: chaos.Schedule{fault}}, &found)
		o.Take("node-1", 20, guest.Line{Event: guest.EventTier, Topic: test.tiered})
		o.Began(fault, nil, 1)
		for epoch, leader := range []int32{1, 2} {
			o.Take("node-1", 20, guest.Line{Event: guest.EventPartition, Topic: "t", PartitionEpoch: int32(epoch), Leader: leader})
		}
		if len(found) != test.found {
			t.Errorf("%s: got the violations %v, want %d", name, found, test.found)
		}
	}
}
