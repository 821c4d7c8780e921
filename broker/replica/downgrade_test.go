package replica

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"odradek/broker/base/testutil"
	"odradek/broker/commitlog"
	"odradek/broker/env"
)

// newerFiles returns the files of the node's log that release 0.3.0 neither writes nor deletes.
func (n *node) newerFiles() map[string][]byte {
	names, err := n.disk.List("data/t-0")
	testutil.Must(n.cluster.t, err)
	files := map[string][]byte{}
	for _, name := range names {
		if kind, _ := commitlog.KindOf(name); kind > commitlog.FileLeftover || name == commitlog.PurgedFile {
			files["data/t-0/"+name], err = env.ReadFile(n.disk, "data/t-0/"+name, 1<<20)
			testutil.Must(n.cluster.t, err)
		}
	}
	return files
}

// runAsOldRelease restarts the node, calls work, and stops the node. It leaves the files as if
// release 0.3.0 had run.
func (n *node) runAsOldRelease(work func()) {
	t := n.cluster.t
	n.stop()
	files := n.newerFiles()
	n.start()
	work()
	n.stop()
	for name := range n.newerFiles() {
		testutil.Must(t, n.disk.Remove(name))
	}
	checkpoint, err := env.ReadFile(n.disk, "data/"+checkpointFile, 1<<20)
	testutil.Must(t, err)
	files["data/"+checkpointFile] = bytes.Replace(checkpoint, []byte("+"), nil, 1)
	for name, content := range files {
		testutil.Must(t, env.WriteFileAtomic(n.disk, name, content))
	}
}

func TestSecondUpgradeKeepsCompactedLog(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.createWithValue(1, 2)
		c.churn()
		n := c.nodes[2]
		n.runAsOldRelease(func() {
			c.elect(1, 1, 2)
			c.write("erased", "")
			c.churn()
		})
		var logged strings.Builder
		c.logTo = &logged
		n.start()
		if content, err := env.ReadFile(n.disk, "data/"+checkpointFile, 1<<20); err != nil || showsDowngrade(content) {
			t.Errorf("got the checkpoint %q and error %v, want one with a checksum", content, err)
		}
		time.Sleep(time.Minute)
		c.wantISR(1, 2)
		c.wantErased(2)
		c.wantSetAside(2, 0)
		n.stop()
		for line := range strings.Lines(logged.String()) {
			if strings.Contains(line, "level=WARN") || strings.Contains(line, "level=ERROR") {
				t.Errorf("unexpected log message: %s", line)
			}
		}
	})
}

func TestTombstonePurgedDuringDowngradeDoesNotReviveKey(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.createWithValue(1, 2)
		c.churn()
		c.nodes[2].stop()
		c.nodes[1].runAsOldRelease(func() {
			c.elect(1, 1)
			c.write("erased", "")
			c.churn()
		})
		c.nodes[1].start()
		c.elect(1, 1)
		c.nodes[2].start()
		time.Sleep(time.Minute)
		c.wantISR(1, 2)
		c.wantErased(2)
	})
}

func TestFlippedBitInCheckpointDoesNotShowDowngrade(t *testing.T) {
	original := formatCheckpoint(map[partitionName]int64{{"t", 0}: 5})
	for bit := range 8 * len(original) {
		content := bytes.Clone(original)
		content[bit/8] ^= 1 << (bit % 8)
		if _, err := parseCheckpoint(content); err == nil && showsDowngrade(content) {
			t.Errorf("%q is accepted as evidence of a downgrade", content)
		}
	}
}
