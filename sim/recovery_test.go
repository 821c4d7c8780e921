package sim

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"odradek/chaos"
	"odradek/linearizability/verdict"
	"odradek/sim/guest"
)

// operatorPlan is smallPlan with a fault phase from 3s to 17s and small segments. All nodes have a
// replica of every partition.
func operatorPlan(nodes, minInsync int, schedule ...chaos.Fault) chaos.Plan {
	p := smallPlan(schedule...)
	p.Phases = chaos.Phases{Calm: seconds(3), Faults: seconds(14), Heal: seconds(10), Read: seconds(5)}
	p.Cluster.Nodes = nodes
	topic := &p.Cluster.Topics[0]
	topic.ReplicationFactor = nodes
	topic.Config["min.insync.replicas"], topic.Config["internal.segment.bytes"] = strconv.Itoa(minInsync), "2048"
	p.Producers[0].BatchBytes = 1024
	return p
}

// timed returns a fault from one second of the run to another, with parameters or without.
func timed(from, to float64, kind chaos.Kind, target chaos.Selector, params ...chaos.Params) chaos.Fault {
	f := chaos.Fault{At: seconds(from), For: seconds(to) - seconds(from), Kind: kind, Target: target}
	for _, p := range params {
		f.Params = p
	}
	return f
}

func withQuorum(quorum chaos.Quorum, p chaos.Plan) chaos.Plan {
	p.Cluster.Quorum = quorum
	return p
}

func withDirs(dirs int, p chaos.Plan) chaos.Plan {
	p.Cluster.Dirs = dirs
	return p
}

// An operatorCase is a plan with operator faults that must lose no acknowledged record.
type operatorCase struct {
	name string
	plan chaos.Plan
	// exits has an exit code by machine, with which one of the machine's processes must end.
	exits map[string]int
}

// staggeredOutage takes three nodes down one after the other, so that node 1 is the last leader and
// node 3 lacks acknowledged records. These two start at 11s, and node 2 two seconds later.
func staggeredOutage(kind chaos.Kind) []chaos.Fault {
	return []chaos.Fault{timed(6, 11, kind, chaos.Node(3)), timed(8, 13, kind, chaos.Node(2)), timed(8.5, 11, kind, chaos.Node(1))}
}

func restoreCases() []operatorCase {
	one, voters, single := chaos.Node(1), chaos.Nodes(1, 2, 3), chaos.Quorum{Single: true}
	backup := func(target chaos.Selector) chaos.Fault { return timed(4, 4, chaos.Backup, target) }
	restore := timed(10, 11, chaos.Restore, one)
	// An election between the backup and the restore puts the brokers ahead of the backup.
	election := timed(5, 6, chaos.Stop, chaos.Node(3))
	latePeer := withQuorum(single, operatorPlan(3, 2, backup(chaos.Node(2)), timed(6, 16, chaos.Stop, chaos.Node(3)), timed(7, 7.5, chaos.Restore, chaos.Node(2))))
	latePeer.Cluster.Topics[0].ReplicationFactor, latePeer.Cluster.Topics[0].Partitions = 2, 3
	return []operatorCase{
		{name: "restore-in-place-late-peer", plan: latePeer},
		{name: "restore-running", plan: operatorPlan(3, 2, backup(one), timed(8, 8.01, chaos.Restore, one))},
		{name: "restore-after-stop", plan: operatorPlan(3, 2, append(staggeredOutage(chaos.Stop), backup(one), restore)...)},
		{name: "restore-after-crash", plan: operatorPlan(3, 2, append(staggeredOutage(chaos.Crash), backup(one), restore)...)},
		{name: "restore-new-files", plan: operatorPlan(3, 2, append(staggeredOutage(chaos.Crash), backup(one),
			timed(10, 11, chaos.Restore, one, chaos.Params{NewFiles: true}))...)},
		{name: "restore-minority", plan: operatorPlan(5, 3, backup(chaos.Everyone),
			timed(8, 10, chaos.Crash, chaos.Everyone), timed(9, 10, chaos.Restore, chaos.Nodes(1, 4)), timed(9, 12, chaos.Crash, chaos.Nodes(3, 5)))},
		{name: "restore-only-voter", plan: withQuorum(single, operatorPlan(3, 2, backup(one), election, restore)),
			exits: map[string]int{"node-2": guest.ExitSuperseded}},
		{name: "restore-all-voters", plan: operatorPlan(5, 4, backup(voters), election, timed(10, 11, chaos.Restore, voters)),
			exits: map[string]int{"node-4": guest.ExitSuperseded, "node-5": guest.ExitSuperseded}},
		{name: "restore-all-voters-brokers-restarted", plan: operatorPlan(5, 4, backup(voters), election,
			timed(10, 11, chaos.Restore, voters), timed(10, 12, chaos.Crash, chaos.Nodes(4, 5)))},
	}
}

func segmentCases() []operatorCase {
	deleted := func(which string, outage chaos.Kind) operatorCase {
		deletion := timed(10, 11, chaos.DeleteSegments, chaos.Node(1), chaos.Params{Segments: which})
		return operatorCase{name: "delete-" + which, plan: operatorPlan(3, 2, append(staggeredOutage(outage), deletion)...)}
	}
	// After a clean stop, no recovery reads the segments before the last. After a crash, nothing
	// records where the log ended.
	return []operatorCase{
		deleted(chaos.OldestSegment, chaos.Stop), deleted(chaos.MiddleSegment, chaos.Stop),
		deleted(chaos.NewestSegment, chaos.Crash), deleted(chaos.AllSegments, chaos.Crash),
	}
}

func duplicateCases() []operatorCase {
	replaced := func(number int) chaos.Plan {
		return operatorPlan(4, 2, timed(4, 10, chaos.ReplaceHung, chaos.Node(number)), timed(10, 13, chaos.Stop, chaos.Node(number)))
	}
	return []operatorCase{
		{name: "clone-voter", plan: operatorPlan(3, 2, timed(5, 12, chaos.Clone, chaos.Node(2))),
			exits: map[string]int{"node-2-clone-0": guest.ExitReplaced}},
		{name: "clone-controller", plan: operatorPlan(3, 2, timed(5, 12, chaos.Clone, chaos.ActiveController))},
		{name: "clone-broker", plan: operatorPlan(4, 2, timed(5, 12, chaos.Clone, chaos.Node(4))),
			exits: map[string]int{"node-4-clone-0": guest.ExitReplaced}},
		{name: "replace-voter", plan: replaced(2), exits: map[string]int{"node-2-replaced-0": guest.ExitReplaced}},
		{name: "replace-broker", plan: replaced(4), exits: map[string]int{"node-4-replaced-0": guest.ExitReplaced}},
	}
}

func configurationCases() []operatorCase {
	bootstrap := chaos.Quorum{Bootstrap: true}
	readdress := func(swap bool) chaos.Plan {
		return operatorPlan(4, 2, timed(8, 9, chaos.Readdress, chaos.Everyone, chaos.Params{Swap: swap}))
	}
	change := func(order string) chaos.Plan {
		return operatorPlan(3, 2, timed(8, 9, chaos.ChangeLogDirs, chaos.Everyone, chaos.Params{Order: order}))
	}
	return []operatorCase{
		{name: "new-addresses", plan: readdress(false)},
		{name: "swapped-addresses", plan: readdress(true)},
		{name: "new-addresses-bootstrap", plan: withQuorum(bootstrap, readdress(false))},
		{name: "swapped-addresses-bootstrap", plan: withQuorum(bootstrap, readdress(true))},
		{name: "new-first-dir", plan: change(chaos.NewDirFirst)},
		{name: "reversed-dirs", plan: withDirs(2, change(chaos.DirsReversed))},
	}
}

func lostQuorumCases() []operatorCase {
	majority := func(disks string, more ...chaos.Fault) chaos.Plan {
		lost := timed(8, 15, chaos.LoseQuorum, chaos.Nodes(1, 3), chaos.Params{Survivor: 2, Disks: disks})
		return operatorPlan(5, 3, append(more, lost)...)
	}
	only := timed(8, 15, chaos.LoseQuorum, chaos.Node(1), chaos.Params{Survivor: 2, Disks: chaos.EmptyDisksEarly})
	return []operatorCase{
		{name: "lost-majority", plan: majority(chaos.EmptyDisks)},
		{name: "lost-majority-starts-early", plan: majority(chaos.EmptyDisksEarly)},
		{name: "lost-majority-returns", plan: majority(chaos.OldDisks)},
		{name: "lost-majority-survivor-lags", plan: majority(chaos.EmptyDisks, timed(4, 8.5, chaos.Isolate, chaos.Node(2)))},
		{name: "lost-only-voter", plan: withQuorum(chaos.Quorum{Single: true}, operatorPlan(3, 2, only))},
	}
}

func operatorCases() []operatorCase {
	return slices.Concat(restoreCases(), segmentCases(), duplicateCases(), configurationCases(), lostQuorumCases())
}

func TestOperatorFaultsLoseNoRecords(t *testing.T) {
	for _, c := range operatorCases() {
		t.Run(c.name, func(t *testing.T) {
			if promises := c.plan.Promises(); !promises.Progress || promises.MayLoseAcksAll != nil {
				t.Fatalf("want a plan that promises progress and all acknowledged records, got %+v", promises)
			}
			if testing.Short() && c.name != "restore-after-stop" {
				t.Skip("slow")
			}
			t.Parallel()
			o := observe(t, c.plan)
			if result := o.execute(); result.Verdict != verdict.Pass {
				var explanation strings.Builder
				result.Explain(&explanation)
				t.Errorf("want the verdict pass, got %s\n%s", result.Verdict, &explanation)
			}
			for machine, code := range c.exits {
				exits := o.exits(machine)
				if !slices.ContainsFunc(exits, func(e exitOf) bool { return strings.HasSuffix(e.how, "code "+strconv.Itoa(code)) }) {
					t.Errorf("want %s to exit with code %d, got the exits %v", machine, code, exits)
				}
			}
		})
	}
}
