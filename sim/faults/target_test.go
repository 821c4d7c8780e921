package faults

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"odradek/broker/base/testutil"
	"odradek/chaos"
	"odradek/sim/disksim"
	"odradek/sim/host"
	"odradek/sim/netsim"
)

// The end of a stop fault does not restart a node that another fault keeps down.
func TestRestartWaitsForOtherFaults(t *testing.T) {
	n := &host.Node{}
	target := New(Config{Simulation: host.New(host.Config{})})
	target.Brokers, target.stopping[n] = []*host.Node{n}, true
	if err := target.start(1); err != nil || !target.restart[n] {
		t.Fatalf("got error %v and restarts %v, want a pending restart", err, target.restart)
	}
	if err := target.Apply(chaos.Act{Index: 1, Nodes: []int{1}, Fault: chaos.Fault{Kind: chaos.Stop, For: chaos.Duration(time.Second)}}); err != nil {
		t.Fatal(err)
	}
	if err := target.Ended(n, false); err != nil || target.restart[n] {
		t.Errorf("got error %v and restarts %v, want no pending restart", err, target.restart)
	}
}

// A slow link adds delays from the distribution in the plan to its normal latency.
func TestSlowLinksHaveTheirDistribution(t *testing.T) {
	const own = 100 * time.Microsecond
	mean, slowest := chaos.Duration(10*time.Millisecond), chaos.Duration(200*time.Millisecond)
	for _, c := range []struct {
		delay                  chaos.Delay
		least, half, nearly    time.Duration // the shortest, the median, and what one of a hundred is above
		leastOf, halfOf, topOf time.Duration // how far these may be off
	}{
		{chaos.Delay{Distribution: "constant", Mean: mean}, 10 * time.Millisecond, 10 * time.Millisecond, 10 * time.Millisecond, 0, 0, 0},
		{chaos.Delay{Distribution: "exponential", Mean: mean}, 0, 7 * time.Millisecond, 46 * time.Millisecond, time.Millisecond, time.Millisecond, 8 * time.Millisecond},
		{chaos.Delay{Distribution: "bimodal", Mean: mean, Slow: slowest, SlowShare: 0.05}, 10 * time.Millisecond, 10 * time.Millisecond, 205 * time.Millisecond, 0, 0, 10 * time.Millisecond},
	} {
		link := netsim.LinkParams{Latency: netsim.Constant(own)}
		slow(&link, chaos.Params{Delay: &c.delay})
		rng := rand.New(rand.NewPCG(1, 1))
		delays := make([]time.Duration, 10_000)
		for i := range delays {
			delays[i] = link.Latency.Sample(rng) - own
		}
		slices.Sort(delays)
		for _, at := range []struct {
			index     int
			want, off time.Duration
		}{{0, c.least, c.leastOf}, {5000, c.half, c.halfOf}, {9900, c.nearly, c.topOf}} {
			if got := delays[at.index]; got < at.want-at.off || got > at.want+at.off {
				t.Errorf("%s: of 10,000 delays, number %d is %v, want about %v", c.delay.Distribution, at.index, got, at.want)
			}
		}
	}
	link := netsim.LinkParams{BytesPerSecond: 1000}
	for _, rate := range []int64{2000, 500, 700} {
		slow(&link, chaos.Params{BytesPerSecond: rate})
	}
	if link.BytesPerSecond != 500 {
		t.Errorf("of several caps the link has %d", link.BytesPerSecond)
	}
}

// diskTarget is a target with one broker, which never runs.
func diskTarget(t *testing.T) *Target {
	t.Helper()
	simulation := host.New(host.Config{})
	t.Cleanup(func() { simulation.Close() })
	n, err := simulation.AddNode(host.NodeConfig{Name: "node-1", IP: "10.0.0.1"})
	if err != nil {
		t.Fatal(err)
	}
	target := New(Config{Simulation: simulation, Dirs: []string{"/data", "/data-2"}})
	target.Brokers = []*host.Node{n}
	return target
}

func TestOnlyADirectoryAddedToAFullDiskNeedsARestart(t *testing.T) {
	for _, c := range []struct{ added, full bool }{{true, true}, {true, false}, {false, true}} {
		target := diskTarget(t)
		n := target.node(1)
		if c.added {
			target.layout.logDirs[1] = []string{"/data-0", "/data"}
		}
		if c.full {
			n.Disk().SetFaults(disksim.Faults{Capacity: 1})
		}
		if target.Started(n); target.disks.addedFullDir[n] != (c.added && c.full) {
			t.Errorf("%+v: got a restart %t, want the opposite", c, target.disks.addedFullDir[n])
		}
	}
}

func TestNodeWithoutMetadataMayExitIfItsNewFirstDirectoryIsFull(t *testing.T) {
	for _, hasLog := range []bool{false, true} {
		target := diskTarget(t)
		n := target.node(1)
		write := func(name string) error {
			return target.writeSynced(n.Disk(), name, disksim.OpenFlags{Create: true}, "content")
		}
		err := errors.Join(n.Disk().Mkdir("/data"), n.Disk().Mkdir("/data/__cluster_metadata"), n.Disk().Mkdir("/data/__cluster_metadata/log"), write("/data/meta.properties"))
		if hasLog {
			err = errors.Join(err, write("/data/__cluster_metadata/log/segment"))
		}
		testutil.Must(t, err)
		target.layout.logDirs[1] = []string{"/data-0", "/data"}
		n.Disk().SetFaults(disksim.Faults{Capacity: 1})
		if write("/data-0") == nil {
			t.Fatal("the disk is not full")
		}
		if got := target.Excused(n); got == hasLog {
			t.Errorf("with a metadata log: %t; got an excuse: %t, want the opposite", hasLog, got)
		}
	}
}

func TestRollBackCancelsAPendingRestart(t *testing.T) {
	target := diskTarget(t)
	n, act := target.node(1), chaos.Act{Nodes: []int{1}, Fault: chaos.Fault{Kind: chaos.Crash, For: 1}}
	target.active.Begin(act) // The node has no program to start.
	target.restart[n] = true
	if err := target.RollBack(act); err != nil || target.restart[n] {
		t.Errorf("got error %v and restarts %v, want no pending restart", err, target.restart)
	}
}

// Only the worst slowdown applies. Otherwise two simultaneous faults would make a sync take
// minutes.
func TestSlownessOfDisksDoesNotMultiply(t *testing.T) {
	target := diskTarget(t)
	for i, factor := range []float64{17, 58, 24} {
		target.active.Begin(chaos.Act{Index: i, Nodes: []int{1}, Fault: chaos.Fault{Kind: chaos.SlowDisk, For: 1, Params: chaos.Params{Factor: factor}}})
	}
	if got := target.diskFaults(1).Slow; got != 58 {
		t.Errorf("slowdown factor = %d, want 58", got)
	}
}

// A disk fault that the simulated disk does not implement would silently do nothing.
func TestEveryDiskFaultHasAnEffect(t *testing.T) {
	healthy := diskTarget(t).diskFaults(1)
	for _, kind := range chaos.Kinds() {
		if !kind.OnDisk() || kind == chaos.OldDisk || kind == chaos.FailedLog { // one acts when it ends, the other needs a log
			continue
		}
		target := diskTarget(t)
		act := chaos.Act{Nodes: []int{1}, Fault: chaos.Fault{Kind: kind, For: chaos.Duration(time.Second), Params: chaos.Params{Factor: 2, Op: "read", Share: 1, Dir: 1}}}
		act.Fault.Params.Delay = &chaos.Delay{Mean: act.Fault.For}
		if err := target.Apply(act); err != nil || reflect.DeepEqual(target.diskFaults(1), healthy) {
			t.Errorf("%s: Apply left the disk unchanged or failed (error %v)", kind, err)
		}
		act.Nodes = nil // nothing is to be started
		if err := target.Undo(act); err != nil || !reflect.DeepEqual(target.diskFaults(1), healthy) {
			t.Errorf("%s: Undo did not restore the disk (error %v)", kind, err)
		}
	}
}

// Only a kind that needs an older build or relays can be unsupported. An unknown kind is an error.
func TestEveryKindIsSupported(t *testing.T) {
	target := diskTarget(t)
	for _, kind := range append(chaos.Kinds(), "nonsense") {
		if can := kind != chaos.OldVersion && kind != chaos.LateRequests && kind != "nonsense"; target.Supports(kind) != can {
			t.Errorf("Supports(%s) = %v, want %v", kind, !can, can)
		}
	}
	if err := target.Apply(chaos.Act{Fault: chaos.Fault{Kind: "nonsense"}}); !errors.Is(err, chaos.ErrUnsupported) {
		t.Errorf("got error %v, want ErrUnsupported", err)
	}
}

// An old-disk fault rolls back only the node's own, current disk. A broker rightly rejects the
// image of any other.
func TestOldDiskRestoresOnlyTheSameDisk(t *testing.T) {
	for _, c := range []struct{ swapped, wiped, want bool }{{want: true}, {swapped: true}, {wiped: true}} {
		target := diskTarget(t)
		n, act := target.node(1), chaos.Act{Nodes: []int{1}}
		target.active.Begin(chaos.Act{Index: 1, Nodes: act.Nodes, Hit: act.Nodes, Fault: chaos.Fault{Kind: chaos.Crash, For: 1}})
		target.disks.foreign[n] = c.swapped
		err := target.TakeImage(act)
		target.disks.foreign[n] = false
		if c.wiped {
			err = errors.Join(err, target.Wipe(act))
		}
		before := n.Disk()
		if err := errors.Join(err, target.RollBack(act)); err != nil {
			t.Fatal(err)
		}
		if got := n.Disk() != before; got != c.want {
			t.Errorf("swapped %v, wiped %v: rolled back = %v, want %v", c.swapped, c.wiped, got, c.want)
		}
	}
}

// The disk's owner has not rebooted, so it could not detect the loss.
func TestPowerLossSparesAnotherNodesDisk(t *testing.T) {
	for _, swapped := range []bool{false, true} {
		target := diskTarget(t)
		n := target.node(1)
		target.disks.foreign[n] = swapped
		const unsynced = 100
		for i := range unsynced {
			_, err := n.Disk().Open(fmt.Sprint("/", i), disksim.OpenFlags{Create: true})
			testutil.Must(t, err)
		}
		testutil.Must(t, target.CutPower(chaos.Act{Nodes: []int{1}}))
		if left := len(n.Disk().Files()); (left == unsynced) != swapped {
			t.Errorf("swapped %t: %d of %d unsynced files are left, want all only on a swapped disk", swapped, left, unsynced)
		}
	}
}
