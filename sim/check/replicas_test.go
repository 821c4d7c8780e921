package check

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/sim/clock"
	"odradek/sim/disksim"
	"odradek/sim/host"
)

// diskWith is a disk with the files of a partition's directory.
func diskWith(t *testing.T, dir string, files map[string]string) *disksim.Disk {
	t.Helper()
	d := disksim.New(rand.New(rand.NewPCG(1, 1)), disksim.Params{})
	for _, name := range []string{"/data", dir} {
		if err := d.Mkdir(name); err != nil {
			t.Fatal(err)
		}
	}
	for name, content := range files {
		file, err := d.Open(dir+"/"+name, disksim.OpenFlags{Create: true})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := file.WriteAt([]byte(content), 0); err != nil {
			t.Fatal(err)
		}
		file.Close()
	}
	return d
}

// onePlan has the topic t0, which keeps everything.
func onePlan() *chaos.Plan {
	return &chaos.Plan{Cluster: chaos.Cluster{Nodes: 3, Topics: []chaos.Topic{{Name: "t0", Partitions: 1, ReplicationFactor: 3}}}}
}

func TestReplicasAreComparedByteForByte(t *testing.T) {
	full := map[string]string{"00000000000000000000.log": "abcdef", "00000000000000000006.log": "ghi", "00000000000000000000.index": "x"}
	for _, c := range []struct {
		name   string
		other  map[string]string
		detail string // of the violation; empty: none
	}{
		{"the same", full, ""},
		{"cut into other segments", map[string]string{"00000000000000000000.log": "abc", "00000000000000000003.log": "defghi"}, ""},
		{"another index", map[string]string{"00000000000000000000.log": "abcdefghi", "00000000000000000000.index": "y"}, ""},
		{"another byte", map[string]string{"00000000000000000000.log": "abcdef", "00000000000000000006.log": "gXi"}, "differ at byte 7"},
		{"shorter", map[string]string{"00000000000000000000.log": "abcdef"}, "(6 bytes) differ at byte 6"},
		{"longer", map[string]string{"00000000000000000000.log": "abcdefghij"}, "(10 bytes) differ at byte 9"},
		{"nothing", nil, "(0 bytes) differ at byte 0"},
	} {
		t.Run(c.name, func(t *testing.T) {
			cluster, found := clusterWith(t, onePlan(), diskWith(t, "/data/t0-0", full), diskWith(t, "/data/t0-0", c.other), diskWith(t, "/data/t0-0", full))
			if err := cluster.compareReplicas(); err != nil {
				t.Fatal(err)
			}
			if c.detail == "" {
				if *found != nil {
					t.Errorf("got %v, want no violation", *found)
				}
				return
			}
			if f := *found; len(f) != 1 || f[0].Kind != "replicas-differ" || !strings.Contains(f[0].Words, c.detail) || !strings.Contains(f[0].Words, "node-2") {
				t.Errorf("got violations %v, want %q", f, c.detail)
			}
		})
	}
}

// Preallocated space is not part of a log, but zeros within the log are.
func TestPreallocatedSpaceIsIgnored(t *testing.T) {
	batch := string([]byte{0, 0, 0, 0, 0, 0, 0, 5, 0, 0, 0, 3, 'a', 0, 0}) // an offset, a length of three, and a value that ends with zeros
	zeros := strings.Repeat("\x00", 100)
	for segment, want := range map[string]string{
		batch + zeros: batch, batch + batch: batch + batch, zeros: "", "": "", batch + zeros + "x": batch + zeros + "x", batch + "\x00\x00": batch,
	} {
		if got := batchesOf([]byte(segment)); string(got) != want {
			t.Errorf("batchesOf(%q) = %q, want %q", segment, got, want)
		}
	}
}

// A replica that has no directory at all has lost its log.
func TestReplicaWithoutADirectory(t *testing.T) {
	full := map[string]string{"00000000000000000000.log": "abc"}
	cluster, found := clusterWith(t, onePlan(), diskWith(t, "/data/t0-0", full), diskWith(t, "/data/other-0", full), diskWith(t, "/data/t0-0", full))
	if err := cluster.compareReplicas(); err != nil || len(*found) != 1 {
		t.Errorf("got %v, error %v; want one violation", *found, err)
	}
}

// reported collects the violations that a test's checks find.
type reported []result.Violation

func (r *reported) Violate(v result.Violation) { *r = append(*r, v) }

// clusterWith returns a cluster of machines that have these disks and never ran. Its brokers have
// reported t0-0, with nodes 1 to 3 as replicas.
func clusterWith(t *testing.T, plan *chaos.Plan, disks ...*disksim.Disk) (*Cluster, *reported) {
	t.Helper()
	var found reported
	v := NewView(len(disks), &found)
	v.Take("node-1", clock.Time(1), []byte(said(0, 0, 1, 0, 1, 2, 3)))
	return NewCluster(Cluster{Plan: plan, Brokers: nodesWith(t, disks...), View: v, Faults: noFaults{}, Report: &found}), &found
}

// noFaults implements Faults for a cluster without faults.
type noFaults struct{}

func (noFaults) Foreign(*host.Node) bool  { return false }
func (noFaults) Stopping(*host.Node) bool { return false }

// nodesWith returns machines that have these disks and never ran.
func nodesWith(t *testing.T, disks ...*disksim.Disk) []*host.Node {
	t.Helper()
	u := host.New(host.DefaultConfig(1, nil))
	var nodes []*host.Node
	for i, d := range disks {
		n, err := u.AddNode(host.NodeConfig{Name: result.NodeName(i + 1), IP: fmt.Sprintf("10.0.0.%d", i+1)})
		if err != nil {
			t.Fatal(err)
		}
		n.SwapDisk(d)
		nodes = append(nodes, n)
	}
	return nodes
}

func TestLogIsReadDuringASegmentSwap(t *testing.T) {
	compacted, active := string(logOf(rec{0, "a", "1"}, rec{2, "b", "2"})), string(logOf(rec{3, "c", "1"}))
	disk := diskWith(t, "/data/t0-0", map[string]string{
		"00000000000000000000.log.swap": compacted, // the first segment that it replaces is already deleted
		"00000000000000000001.log":      string(logOf(rec{1, "b", "1"}, rec{2, "b", "2"})),
		"00000000000000000003.log":      active,
	})
	if got, err := readLog(disk, "/data/t0-0"); err != nil || string(got) != compacted+active {
		t.Errorf("got the log %x (error %v), want the swap file and the active segment", got, err)
	}
}
