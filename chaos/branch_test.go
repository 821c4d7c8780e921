package chaos

import (
	"slices"
	"testing"

	"odradek/broker/base/testutil"
)

func TestBranchNamesRoundTrip(t *testing.T) {
	for _, name := range []string{"0s/1", "12.501s/3", "1m2.5s/14"} {
		if branch, err := ParseBranch(name); err != nil || branch.String() != name {
			t.Errorf("ParseBranch(%q) = %v, %v, want the same name", name, branch, err)
		}
	}
	for _, name := range []string{"", "12.5s", "12.5/3", "/3", "1s/0", "-1s/1", "25h/1", "1s/2/3"} {
		if branch, err := ParseBranch(name); err == nil {
			t.Errorf("ParseBranch(%q) = %v, want an error", name, branch)
		}
	}
}

func TestDropPendingOnlyLetsActiveFaultsEnd(t *testing.T) {
	triggered := func(delay float64) Fault {
		return Fault{At: seconds(5), For: seconds(1), Kind: Crash, Target: Everyone, After: Trigger{Probe: "truncated", Within: seconds(20), Delay: seconds(delay), Times: 5}}
	}
	schedule := Schedule{
		{At: seconds(5), Kind: Reset, Target: Everyone},
		{At: seconds(6), For: seconds(5), Kind: Pause, Target: Node(2)},
		triggered(0),
		triggered(3),
		{At: seconds(8), For: seconds(1), Kind: Crash, Target: Node(1)},
	}
	target := newFake(3)
	r, err := NewRunner(schedule, 3, target)
	testutil.Must(t, err)
	r.Reached(seconds(6.5), 3, "truncated", false)
	for range 3 {
		_, err := r.Step()
		testutil.Must(t, err)
	}
	if got := r.DropPending(); !slices.Equal(got, schedule[:3]) {
		t.Errorf("got the remaining faults %v, want the three that have started", got)
	}
	runAll(t, r)
	if r.Reached(seconds(12), 1, "truncated", true) {
		t.Error("a probe triggered a fault after DropPending")
	}
	if want := []string{"apply 0 [1 2 3]", "apply 1 [2]", "apply 2 [3]", "undo 2 [3]", "undo 1 [2]"}; !slices.Equal(target.log, want) {
		t.Errorf("got the steps %q, want %q", target.log, want)
	}
}

func TestBranchDropsKillsFromItsTimeOn(t *testing.T) {
	kills := []Kill{{At: seconds(5), For: seconds(3), Instance: 1}, {At: seconds(6), For: seconds(1), Instance: 2}}
	plan := Plan{App: &App{Kills: slices.Clone(kills)}, Branch: &Branch{At: seconds(6), Number: 1}}
	if got := plan.WithoutDroppedKills().App.Kills; !slices.Equal(got, kills[:1]) {
		t.Errorf("got the kills %v, want %v", got, kills[:1])
	}
	plan.App.NetworkFaults = []NetworkFault{{At: seconds(5)}, {At: seconds(6)}}
	if got, want := plan.WithoutDroppedKills().App.NetworkFaults, plan.App.NetworkFaults[:1]; !slices.Equal(got, want) {
		t.Errorf("got the network faults %v, want %v", got, want)
	}
	if !slices.Equal(plan.App.Kills, kills) {
		t.Errorf("the original plan's kills changed to %v", plan.App.Kills)
	}
}
