package chaos

import (
	"slices"
	"strings"
	"testing"
)

// during returns a fault from one second of the run to another.
func during(from, to float64, kind Kind, target Selector) Fault {
	return Fault{At: seconds(from), For: seconds(to) - seconds(from), Kind: kind, Target: target}
}

func lostQuorum(target Selector, survivor int) Fault {
	f := during(10, 20, LoseQuorum, target)
	f.Params = Params{Survivor: survivor, Disks: EmptyDisks}
	return f
}

func TestOperatorFaultPromises(t *testing.T) {
	restore := func(target Selector) Fault { return during(10, 12, Restore, target) }
	for _, c := range []struct {
		name              string
		minInsync         string
		schedule          Schedule
		mayLose, rollback bool
	}{
		{"a broker is restored", "2", Schedule{restore(Node(4)), during(8, 15, Crash, Everyone)}, false, false},
		{"a voter is restored", "2", Schedule{during(6, 6, Backup, Everyone), restore(Node(1))}, false, false},
		{"a voter is restored in an outage", "2", Schedule{restore(Node(1)), during(8, 15, Stop, Everyone)}, false, true},
		{"the intact replicas return late", "2", Schedule{restore(Node(4)), during(8, 16, Crash, Node(2))}, false, false},
		{"a restored voter waits for the others", "2", Schedule{restore(Node(1)), during(8, 16, Crash, Node(2))}, false, true},
		{"too late for a restored voter", "2", Schedule{restore(Node(1)), during(8, 16, Crash, Node(2)), during(9, 11, PowerLoss, Node(1))}, true, true},
		{"too late for two victims", "3", Schedule{restore(Nodes(4, 5)), during(8, 16, Crash, Node(2))}, true, false},
		{"a fault after the victim has caught up", "2", Schedule{restore(Node(4)), during(22, 39, Crash, Node(2))}, false, false},
		{"a voter is restored while a replica may lag", "2", Schedule{restore(Node(1)), during(6, 11, Pause, Node(2))}, false, true},
		{"and the node that is ahead is down", "2", Schedule{restore(Node(1)), during(6, 11, Pause, Node(2)), during(11, 13, Crash, Node(3))}, false, true},
		{"and the voter has lost power", "2", Schedule{restore(Node(1)), during(6, 11, Pause, Node(2)), during(9, 13, PowerLoss, Node(1))}, true, true},
		{"a node is absent after a recovery", "3", Schedule{lostQuorum(Nodes(1, 2), 3), during(12, 19, Crash, Node(4))}, true, true},
		{"the only in-sync replica is restored", "1", Schedule{restore(Node(4))}, true, false},
		{"as many victims as in-sync replicas", "2", Schedule{restore(Nodes(1, 2))}, true, true},
		{"fewer victims than in-sync replicas", "3", Schedule{restore(Nodes(1, 2))}, false, true},
		{"a role is restored", "3", Schedule{restore(ActiveController)}, true, true},
		{"another node loses power", "2", Schedule{restore(Node(4)), during(30, 31, PowerLoss, Node(5))}, true, false},
		{"another disk is wiped", "3", Schedule{restore(Node(4)), during(30, 31, WipeDisk, Node(5))}, true, false},
		{"a lost majority", "3", Schedule{lostQuorum(Nodes(1, 2), 3)}, false, true},
		{"a lost majority with all in-sync replicas", "2", Schedule{lostQuorum(Nodes(1, 2), 3)}, true, true},
		{"a replaced node", "2", Schedule{during(10, 30, ReplaceHung, Node(1))}, false, false},
		{"a clone and new addresses", "1", Schedule{during(6, 20, Clone, Node(1)), during(20, 21, Readdress, Everyone)}, false, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := basePlan()
			p.Cluster.Topics[0].Config["min.insync.replicas"], p.Schedule = c.minInsync, c.schedule
			if err := p.Validate(); err != nil {
				t.Fatal(err)
			}
			if got := p.Promises().MayForget("t0"); got != c.mayLose {
				t.Errorf("acknowledged records may be lost: got %v, want %v", got, c.mayLose)
			}
			if _, got := p.MetadataRollback(); got != c.rollback {
				t.Errorf("metadata may be rolled back: got %v, want %v", got, c.rollback)
			}
		})
	}
}

func TestInvalidOperatorFaultsAreRejected(t *testing.T) {
	schedule := func(faults ...Fault) func(*Plan) { return func(p *Plan) { p.Schedule = faults } }
	for want, change := range map[string]func(*Plan){
		"for must be at least 12s":                schedule(during(10, 15, Clone, Node(1))),
		"but schedule[1] is":                      schedule(during(15, 35, ReplaceHung, Node(1)), during(8, 10, Crash, Node(2))),
		"at least half of the voters":             schedule(lostQuorum(Node(1), 2)),
		"survivor must be the remaining voter":    schedule(lostQuorum(Nodes(1, 2), 4)),
		"is one of the lost nodes":                schedule(lostQuorum(Nodes(1, 2, 3), 3)),
		"survivor must be between 1 and 5, got 6": schedule(lostQuorum(Nodes(1, 2, 3), 6)),
		"node 1 is the only voter": func(p *Plan) {
			p.Cluster.Quorum.Single, p.Schedule = true, Schedule{during(10, 11, WipeDisk, Node(1))}
		},
		"must not have reassignments, replica moves, operations, rights, voter changes": func(p *Plan) {
			p.Schedule, p.VoterChanges = Schedule{during(10, 12, Restore, Node(4))}, []VoterChange{{At: seconds(6), Node: 4}}
		},
		"may roll back metadata": func(p *Plan) {
			p.Schedule = Schedule{lostQuorum(Nodes(1, 2), 3)}
			p.Reassignments = []Reassignment{{At: seconds(6), Topic: "t0", Replicas: []int{1, 2, 3}}}
		},
	} {
		p := basePlan()
		change(&p)
		if err := p.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want an error with %q, got %v", want, err)
		}
	}
}

func TestOldVotersMustReachTheRecoveredQuorumWhenTheyReturn(t *testing.T) {
	for disks, survives := range map[string]bool{OldDisks: false, EmptyDisks: true} {
		p := basePlan()
		p.Schedule = Schedule{
			{At: seconds(10), For: seconds(2), Kind: LoseQuorum, Target: Nodes(1, 2), Params: Params{Survivor: 3, Disks: disks}},
			{At: seconds(11), For: seconds(2), Kind: Pause, Target: Node(3)},
		}
		if got := p.operatorSurvivable(3); got != survives {
			t.Errorf("disks=%s: records must survive: got %t, want %t", disks, got, survives)
		}
	}
}

func TestSeedsIncludeEveryOperatorFault(t *testing.T) {
	focused, mixed := map[Kind]int{}, 0
	for seed := range uint64(400) {
		p := Draw(seed)
		for _, plan := range []Plan{p, DrawFor(seed, RunMin)} {
			if err := plan.Validate(); err != nil {
				t.Fatalf("seed %d for %s: %v", seed, plan.Phases.End(), err)
			}
			if lost := lossyTopics(plan); len(lost) > 0 {
				t.Fatalf("seed %d for %s: want no loss of acknowledged records, but %v may lose some", seed, plan.Phases.End(), lost)
			}
		}
		for _, r := range operatorKinds() {
			switch {
			case !p.Schedule.has(r.kind):
			case kindOf(seed) == "recovery":
				focused[r.kind]++
			default:
				mixed++
			}
		}
	}
	if i := slices.IndexFunc(operatorKinds(), func(r kindSpec) bool { return focused[r.kind] < 2 }); i >= 0 || mixed < 10 {
		t.Errorf("want each kind in two focused plans and ten in mixed plans of 400 seeds, got %v and %d", focused, mixed)
	}
}
