package proc

import (
	"errors"
	"fmt"
	"slices"
	"syscall"
	"testing"

	"odradek/chaos"
)

// recordingNodes implements Nodes by recording each call.
type recordingNodes []string

func (n *recordingNodes) note(format string, args ...any) error {
	*n = append(*n, fmt.Sprintf(format, args...))
	return nil
}

func (n *recordingNodes) Signal(node int, s syscall.Signal) error { return n.note("%d %v", node, s) }
func (n *recordingNodes) Stop(node int) error                     { return n.note("%d stop", node) }
func (n *recordingNodes) Start(node int) error                    { return n.note("%d start", node) }
func (n *recordingNodes) SetDisk(node int, d Disk) error          { return n.note("%d %+v", node, d) }

// Overlapping faults combine, and ending one leaves the others active.
func TestProcessesUnderOverlappingFaults(t *testing.T) {
	var n recordingNodes
	p := Processes{Nodes: &n}
	fault := func(index int, kind chaos.Kind, factor float64, nodes ...int) chaos.Act {
		return chaos.Act{Index: index, Nodes: nodes, Fault: chaos.Fault{Kind: kind, For: 1, Params: chaos.Params{Factor: factor}}}
	}
	begin := []chaos.Act{fault(0, chaos.SlowDisk, 9, 1), fault(1, chaos.SlowDisk, 5, 1), fault(2, chaos.StallDisk, 0, 1), fault(3, chaos.Pause, 0, 1, 2), fault(4, chaos.Pause, 0, 2)}
	for _, act := range begin {
		if err := p.Apply(act); err != nil {
			t.Fatal(err)
		}
	}
	n = nil
	for _, i := range []int{0, 2, 3, 4, 1} {
		if err := p.Undo(begin[i]); err != nil {
			t.Fatal(err)
		}
	}
	if want := []string{"1 {Factor:5 Stall:true}", "1 {Factor:5 Stall:false}", "1 continued", "2 continued", "1 {Factor:0 Stall:false}"}; !slices.Equal(n, want) {
		t.Errorf("got calls %q, want %q", n, want)
	}
	if err := p.Apply(fault(5, chaos.PowerLoss, 0, 1)); !errors.Is(err, chaos.ErrUnsupported) {
		t.Errorf("a power loss returned %v, want ErrUnsupported", err)
	}
}

// The supported kinds depend on whether connections can be attributed to nodes, and on what the
// kernel's network can do.
func TestKindsDependOnTheNetworkMode(t *testing.T) {
	always, partitions := []chaos.Kind{chaos.Crash, chaos.Stop, chaos.Pause, chaos.SlowDisk, chaos.StallDisk, chaos.HungDisk, chaos.LateStart}, []chaos.Kind{chaos.Isolate, chaos.Split, chaos.OneWay, chaos.Bridge, chaos.Ring}
	for onHosts, links := range map[bool][]chaos.Kind{true: partitions, false: append(partitions, chaos.Reset, chaos.SlowLink, chaos.LateRequests, chaos.LoseConns, chaos.BlockPort, chaos.NameServer)} {
		if !onHosts && !canIdentifyOwners {
			links = nil
		}
		if got, want := slices.Sorted(slices.Values(Kinds(onHosts))), slices.Sorted(slices.Values(slices.Concat(always, links))); !slices.Equal(got, want) {
			t.Errorf("onHosts=%v: got %v, want %v", onHosts, got, want)
		}
	}
}
