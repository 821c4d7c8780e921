package faults

import (
	"slices"
	"time"

	"odradek/chaos"
	"odradek/sim/clock"
	"odradek/sim/guest"
	"odradek/sim/host"
)

// yieldTime is how long a node with a full disk may keep leaderships that others could take over.
const yieldTime = 15 * time.Second

// watchFull schedules a check, shortly before the fault ends, that the node has given up the
// leaderships that others could take over.
func (t *Target) watchFull(act chaos.Act) {
	if act.Fault.For.D() < yieldTime+5*time.Second {
		return
	}
	end := t.Simulation.Now().Add(act.Fault.For.D())
	refused := make([]uint64, len(t.Brokers))
	for _, before := range []time.Duration{yieldTime + 2*time.Second, yieldTime} {
		t.Simulation.After(act.Fault.For.D()-before, func() {
			for i, n := range t.Brokers {
				// The first call stores the total of failed writes. The second replaces it with the number
				// that failed in the two seconds between the calls.
				refused[i] = n.Disk().Full() - refused[i]
			}
		})
	}
	t.Simulation.After(act.Fault.For.D()-time.Millisecond, func() { t.checkFullDisk(act, refused, end) })
}

// checkFullDisk reports partitions that a node with a full disk has led for all of yieldTime,
// although another in-sync replica had space. It reports nothing if there were other faults in that
// time, which may have prevented the takeover.
func (t *Target) checkFullDisk(act chaos.Act, refused []uint64, end clock.Time) {
	since := end.Add(-yieldTime)
	if len(t.active) == 1 && t.active[0].Index == act.Index && t.disturbed <= since {
		t.View.FullLeaders(t.Simulation.Now(), since, act.Nodes, func(node int) bool { return refused[node-1] > 0 })
	}
}

// emptyAndFull reports whether a node's disk was full before the node could write its identity. A node
// without a metadata log needs one in the first of its directories, even if that was added later.
func (t *Target) emptyAndFull(n *host.Node) bool {
	if n.Disk().Full() == 0 {
		return false
	}
	dirs := t.layout.LogDirs(t.number(n), []string{guest.DataDir})
	_, err := n.Disk().Stat(dirs[0] + "/meta.properties")
	return !hasIdentity(n) || err != nil && !slices.ContainsFunc(dirs, func(dir string) bool {
		log, _ := n.Disk().List(dir + "/__cluster_metadata/log")
		snapshots, _ := n.Disk().List(dir + "/__cluster_metadata/snapshots")
		return len(log)+len(snapshots) > 0
	})
}
