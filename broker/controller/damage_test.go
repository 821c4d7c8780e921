package controller

import (
	"fmt"
	"path"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"odradek/broker/base/testutil"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
)

// flipBit damages the last file in a directory of the quorum. A negative offset counts from the end.
func flipBit(t *testing.T, disk env.Disk, dir string, offset int64) {
	dir = path.Join("data", quorumDir, dir)
	names, err := disk.List(dir)
	testutil.Must(t, err)
	file, err := disk.Open(path.Join(dir, names[len(names)-1]), 0)
	testutil.Must(t, err)
	defer file.Close()
	size, err := file.Size()
	testutil.Must(t, err)
	b, offset := []byte{0}, (size+offset)%size
	_, err = file.ReadAt(b, offset)
	testutil.Must(t, err)
	_, err = file.WriteAt([]byte{b[0] ^ 1}, offset)
	testutil.Must(t, err)
}

// compact makes a node take a snapshot, and keep only one entry.
func compact(t *testing.T, n *testNode) {
	config := n.raft.ReloadableConfig()
	config.TrailingLogs = 1
	testutil.Must(t, n.raft.ReloadConfig(config))
	testutil.Must(t, n.raft.Await(n.raft.Snapshot()))
}

// startWithAbsentVoter starts three voters, kills a follower, and creates topics that it lacks.
func startWithAbsentVoter(t *testing.T) (c *cluster, leader *testNode, restart func()) {
	c = startCluster(t, 1, 2, 3)
	leader = c.nodes[c.leader()]
	absent := c.leader()%3 + 1
	disk := c.kill(absent)
	time.Sleep(10 * time.Second) // until the call that waits for the voter holds none of the next entries
	for i := range 5 {
		createTopic(t, leader, fmt.Sprint("t", i), 1, 1)
	}
	return c, leader, func() { c.start(absent, disk) }
}

// damageEntry damages an entry that the absent voter lacks, and that no snapshot includes.
func damageEntry(t *testing.T, leader *testNode) {
	createTopic(t, leader, "damaged", 1, 1)
	flipBit(t, leader.disk, logDir, -1)
	for range 512 { // evicts the entry from Raft's cache
		testutil.Must(t, leader.raft.Await(leader.raft.Barrier(0)))
	}
}

func TestNodeCatchesUpWithALeaderWhoseMetadataIsDamaged(t *testing.T) {
	for name, tc := range map[string]struct {
		damage    func(*testing.T, *testNode)
		otherDies bool
	}{
		"entry":                        {damage: damageEntry},
		"entry, without a third voter": {damage: damageEntry, otherDies: true},
		"snapshot":                     {damage: func(t *testing.T, n *testNode) { compact(t, n); flipBit(t, n.disk, snapshotsDir, 0) }},
		"snapshot's footer":            {damage: func(t *testing.T, n *testNode) { compact(t, n); flipBit(t, n.disk, snapshotsDir, -1) }},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, leader, restart := startWithAbsentVoter(t)
				id := leader.cfg.NodeID
				tc.damage(t, leader)
				if tc.otherDies {
					c.kill((id+1)%3 + 1)
				}
				restart()
				c.waitAlive(time.Minute)
				testutil.EventuallyWithin(t, time.Minute, "the repair", func() bool { return leader.LogDamage() == nil })

				restarted := c.start(id, c.kill(id))
				if c.waitAlive(time.Minute); restarted.Image().Topic("t4") == nil {
					t.Error("the repaired node lacks a topic after its restart")
				}
			})
		})
	}
}

func TestDamageIsReportedUntilItCanBeRepaired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, restart := startWithAbsentVoter(t)
		damageEntry(t, leader)
		var writable atomic.Bool
		leader.disk.SetHook(func(op memenv.Op) error {
			if op.Kind == memenv.OpWrite && path.Base(path.Dir(op.Name)) == snapshotsDir && !writable.Load() {
				return env.ErrNoSpace
			}
			return nil
		})
		restart()
		if time.Sleep(20 * time.Second); leader.LogDamage() == nil {
			t.Error("no damage is reported while no snapshot can be written")
		}
		writable.Store(true)
		c.waitAlive(time.Minute)
		testutil.EventuallyWithin(t, time.Minute, "the repair", func() bool { return leader.LogDamage() == nil })
	})
}
