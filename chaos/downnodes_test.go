package chaos

import "testing"

func TestProgressIsRequiredOnlyIfSurvivorsSuffice(t *testing.T) {
	stays := func(k Kind, node int) Fault { return Fault{At: seconds(6), Kind: k, Target: Node(node), Stays: true} }
	crash := Fault{At: seconds(6), For: seconds(1), Kind: Crash, Target: Node(2)}
	for _, c := range []struct {
		name     string
		insync   string
		schedule Schedule
		move     bool
		progress bool
	}{
		{"one is left", "2", Schedule{stays(Crash, 1), crash}, false, true},
		{"the same one twice", "2", Schedule{stays(Crash, 1), stays(Isolate, 1)}, false, true},
		{"two are left", "2", Schedule{stays(Crash, 1), stays(Isolate, 2)}, false, false},
		{"the other replica may be far behind", "1", Schedule{stays(Isolate, 1)}, false, false},
		{"no replica to spare", "3", Schedule{stays(Isolate, 1)}, false, false},
		{"another's power", "2", Schedule{stays(Crash, 1), {At: seconds(6), For: seconds(1), Kind: PowerLoss, Target: Node(2)}}, false, false},
		{"another's disk", "2", Schedule{stays(Crash, 1), {At: seconds(6), For: seconds(1), Kind: FullDisk, Target: Node(2)}}, false, false},
		{"power after it was fenced", "1", Schedule{stays(Crash, 1), {At: seconds(24), For: seconds(1), Kind: PowerLoss, Target: Nodes(2, 3)}}, false, true},
		{"a move", "2", Schedule{stays(Crash, 1)}, true, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := basePlan()
			p.Cluster.Topics[0].Config["min.insync.replicas"] = c.insync
			p.Schedule = c.schedule
			if c.move {
				p.Reassignments = []Reassignment{{At: seconds(7), Topic: "t0", Replicas: []int{1, 2, 3}}}
			}
			if err := p.Validate(); err != nil {
				t.Fatal(err)
			}
			if got := p.Promises().Progress; got != c.progress {
				t.Errorf("progress is required: got %v, want %v", got, c.progress)
			}
		})
	}
}

func TestTopicChangesKeepSpareReplicaWhileNodeStaysDown(t *testing.T) {
	p := basePlan()
	p.Cluster.Topics[0].Config["min.insync.replicas"] = "2"
	p.Schedule = Schedule{{At: seconds(6), Kind: Crash, Target: Node(1), Stays: true}}
	p.Side.TopicChanges = []TopicChange{
		{At: seconds(7), Topic: "t0", Config: map[string]string{"min.insync.replicas": "3"}},
		{At: seconds(8), Topic: "t0", Config: map[string]string{"min.insync.replicas": "2"}},
	}
	if p.Promises().Progress {
		t.Error("progress is required, although a delayed request may leave min.insync.replicas at 3")
	}
}

func TestLossDuringMaintenanceMustLeaveAMajorityAndAReplica(t *testing.T) {
	for _, c := range []struct {
		name, insync string
		kind         Kind
		victim       int
		five, elects bool
	}{
		{"a broker's disk", "2", WipeDisk, 4, false, true},
		{"the only in-sync replica", "1", WipeDisk, 4, false, false},
		{"the second of three voters", "2", WipeDisk, 2, false, false},
		{"the second of five voters", "2", WipeDisk, 2, true, true},
		{"a voter's log", "2", LostLog, 2, false, true},
		{"a restore", "2", Restore, 4, false, false},
	} {
		p := basePlan()
		p.Cluster.Quorum.Five, p.Cluster.Topics[0].Config["min.insync.replicas"] = c.five, c.insync
		p.Schedule = Schedule{{At: seconds(6), Kind: Crash, Target: Node(1), Stays: true}, {At: seconds(30), For: seconds(1), Kind: c.kind, Target: Node(c.victim)}}
		if got := p.ElectsWithoutDownNode(); got != c.elects {
			t.Errorf("%s: leaders are required: got %t, want %t", c.name, got, c.elects)
		}
	}
}
