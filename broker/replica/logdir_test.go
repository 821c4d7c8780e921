package replica

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/env/memenv"
	"odradek/broker/metadata"
	"odradek/broker/metadata/metadatatest"
)

var threeDirs = []LogDir{{Path: "a", ID: metadata.UUID{0xa}, Vital: true}, {Path: "b", ID: metadata.UUID{0xb}}, {Path: "c", ID: metadata.UUID{0xc}}}

// withDirs restarts the nodes with the given data directories.
func (c *cluster) withDirs(dirs ...LogDir) {
	c.logDirs = dirs
	for id := int32(1); id <= int32(len(c.nodes)); id++ {
		c.nodes[id].stop()
		c.nodes[id].start()
	}
}

// topics creates n topics t0, t1 and so on, each with one partition on all nodes.
func (c *cluster) topics(n int) {
	c.change(func(img *metadata.Image) {
		for range n {
			i := img.TopicCount()
			replicas := []int32{}
			for id := int32(1); id <= int32(len(c.nodes)); id++ {
				replicas = append(replicas, id)
			}
			topic := &metadata.Topic{ID: metadata.UUID{0xff, byte(i)}, Name: fmt.Sprintf("t%d", i), Partitions: []*metadata.Partition{{
				Replicas: replicas, ISR: replicas, Leader: 1, LastKnownLeader: -1,
			}}}
			metadatatest.SetTopic(img, topic)
		}
	})
	c.settle()
}

// withTopics starts the nodes with three directories and n topics. The last topic gets three records.
func (c *cluster) withTopics(n int) {
	c.t.Helper()
	c.withDirs(threeDirs...)
	c.topics(n)
	c.writeTo(1, n-1, -1, "x", 3).want(c.t, nil)
}

// restartWithoutB restarts node 1 while the second of its three directories is missing.
func (c *cluster) restartWithoutB() {
	c.nodes[1].stop()
	c.logDirs, c.missing = []LogDir{threeDirs[0], threeDirs[2]}, []string{"b"}
	c.nodes[1].start()
}

// wantEnd checks the end offset of a topic's log on node 1.
func (c *cluster) wantEnd(topic int, want int64) {
	c.t.Helper()
	if got := c.of(1, topic).Log().EndOffset(); got != want {
		c.t.Errorf("the log ends at %d, want %d", got, want)
	}
}

func (c *cluster) of(id int32, topic int) *Partition {
	c.t.Helper()
	p, err := c.nodes[id].manager.PartitionByName(fmt.Sprintf("t%d", topic), 0)
	if err != nil {
		c.t.Fatal(err)
	}
	return p
}

// layout describes which replicas a node has in each directory, as in "a: t0 t3 | b: t1 | c
// failed".
func (c *cluster) layout(id int32) string {
	var parts []string
	for _, d := range c.nodes[id].manager.Dirs() {
		part := d.Path + ":"
		if d.Failed {
			part = d.Path + " failed"
		}
		for _, r := range d.Replicas {
			part += " " + r.Topic
		}
		parts = append(parts, part)
	}
	return strings.Join(parts, " | ")
}

func (c *cluster) wantLayout(id int32, want string) {
	c.t.Helper()
	if got := c.layout(id); got != want {
		c.t.Errorf("node %d has %s\nwant %s", id, got, want)
	}
}

// breakDir makes all of a node's operations in a directory fail.
func (n *node) breakDir(dir string) {
	n.disk.SetHook(func(op memenv.Op) error {
		if strings.HasPrefix(op.Name, dir+"/") {
			return errIO
		}
		return nil
	})
}

func TestNewReplicasGoToEmptiestDirectory(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.withDirs(threeDirs...)
		c.topics(5)
		c.wantLayout(1, "a: t0 t3 | b: t1 t4 | c: t2")
		c.delete(metadata.UUID{0xff, 1})
		c.delete(metadata.UUID{0xff, 4})
		c.settle()
		c.change(func(img *metadata.Image) {}) // publish an image without changes
		c.wantLayout(1, "a: t0 t3 | b: | c: t2")
		// Existing replicas are found in their directories, regardless of the counts.
		c.withDirs(threeDirs[2], threeDirs[1], threeDirs[0])
		c.settle()
		c.wantLayout(1, "c: t2 | b: | a: t0 t3")
		if _, err := c.nodes[1].disk.Stat("b/t1-0"); err == nil {
			t.Error("a deleted replica's directory still exists")
		}
	})
}

// A failed directory takes only its own replicas offline.
func TestFailedDirectoryTakesOnlyItsReplicasOffline(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.settings.Log.FlushMessages = 1
		c.withDirs(threeDirs...)
		c.topics(3)
		c.nodes[1].breakDir("b")
		var appendErr error
		done := make(chan struct{})
		produce(c.of(1, 1), batch("x", 1), -1, func(r AppendResult) { appendErr = r.Err; close(done) })
		<-done
		if !errors.Is(appendErr, kerr.KafkaStorageError) {
			t.Fatalf("append error = %v, want KAFKA_STORAGE_ERROR", appendErr)
		}
		time.Sleep(time.Minute)
		c.settle()
		c.wantLayout(1, "a: t0 | b failed | c: t2")
		if got := c.nodes[1].manager.FailedDirs(); got != 1 {
			t.Errorf("%d directories have failed, want 1", got)
		}
		for topic, leader := range []int32{1, 2, 1} {
			reg := c.image.Topic(fmt.Sprintf("t%d", topic)).Partitions[0]
			if reg.Leader != leader || len(reg.ISR) != map[int32]int{1: 2, 2: 1}[leader] {
				t.Errorf("t%d = %+v, want leader %d with only the online replicas in sync", topic, reg, leader)
			}
		}
		if len(c.nodes[1].failed()) > 0 {
			t.Errorf("the node reported fatal failures %v, want none", c.nodes[1].failed())
		}
		// New replicas go to the other directories.
		c.topics(1)
		c.wantLayout(1, "a: t0 t3 | b failed | c: t2")
		// Once the disk works again, its replicas come back.
		c.nodes[1].disk.SetHook(nil)
		c.nodes[1].stop()
		c.nodes[1].start()
		time.Sleep(10 * time.Second)
		c.settle()
		c.wantLayout(1, "a: t0 t3 | b: t1 | c: t2")
		if reg := c.image.Topic("t1").Partitions[0]; len(reg.ISR) != 2 {
			t.Errorf("t1 = %+v, want two in-sync replicas", reg)
		}
	})
}

// A node that starts with a failed directory does not recreate its replicas empty.
func TestReplicasOfFailedDirectoryAreNotRecreated(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.withDirs(threeDirs...)
		c.topics(3)
		produce(c.of(1, 1), batch("x", 1), -1, func(AppendResult) {})
		c.settle()
		failed := []LogDir{threeDirs[0], threeDirs[1], threeDirs[2]}
		failed[1].Err = errIO
		c.withDirs(failed...)
		time.Sleep(10 * time.Second)
		c.settle()
		c.wantLayout(1, "a: t0 | b failed | c: t2")
		if p := c.of(1, 1); p.Log() != nil {
			t.Error("a lost replica was opened")
		}
		if c.losses == 0 {
			t.Error("the loss was not reported to the controller")
		}
		c.topics(1)
		c.wantLayout(1, "a: t0 t3 | b failed | c: t2")
		if len(c.nodes[1].failed()) > 0 {
			t.Errorf("the node reported fatal failures %v, want none", c.nodes[1].failed())
		}
	})
}

// The node must stop if the vital directory or the last directory fails.
func TestVitalDirectoryFailureStopsNode(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.settings.Log.FlushMessages = 1
		c.withDirs(threeDirs...)
		c.topics(2)
		c.nodes[1].breakDir("a")
		produce(c.of(1, 0), batch("x", 1), -1, func(AppendResult) {})
		c.settle()
		if len(c.nodes[1].failed()) != 1 {
			t.Errorf("fatal failures = %v, want one", c.nodes[1].failed())
		}
		c.nodes[1].disk.SetHook(nil)
		two := []LogDir{threeDirs[1], threeDirs[2]} // the metadata directory is not among them
		c.nodes[1].clearFailures()
		c.withDirs(two...)
		c.topics(1)
		for i, topic := range []int{1, 2} {
			c.nodes[1].breakDir(c.of(1, topic).dataDir.path)
			produce(c.of(1, topic), batch("x", 1), -1, func(AppendResult) {})
			c.settle()
			if len(c.nodes[1].failed()) != i {
				t.Errorf("after %d failed directories, fatal failures = %v, want %d", i+1, c.nodes[1].failed(), i)
			}
		}
		c.nodes[1].disk.SetHook(nil)
	})
}

// If a failed directory can't be reported to the controller, the node stops after a timeout,
// because the cluster still relies on the lost replicas.
func TestUnreportedDirectoryFailureStopsNode(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.settings.Log.FlushMessages = 1
		c.withDirs(threeDirs...)
		c.topics(2)
		c.unreachable.Store(true)
		c.nodes[1].breakDir("b")
		produce(c.of(1, 1), batch("x", 1), -1, func(AppendResult) {})
		time.Sleep(20 * time.Second)
		if len(c.nodes[1].failed()) > 0 {
			t.Fatalf("fatal failures after 20 s = %v, want none yet", c.nodes[1].failed())
		}
		time.Sleep(20 * time.Second)
		if len(c.nodes[1].failed()) == 0 {
			t.Error("the node is still running after the timeout")
		}
		c.nodes[1].disk.SetHook(nil)
	})
}

// wantHosted compares each directory's partition count, which guides placement, with its actual
// partitions.
func (c *cluster) wantHosted(id int32) {
	c.t.Helper()
	m := c.nodes[id].manager
	counts := map[*logDir]int{}
	for _, p := range m.Partitions() {
		counts[p.currentDataDir()]++
	}
	for _, d := range m.dirs {
		if d.hosted != counts[d] {
			c.t.Errorf("%s has %d replicas, but its counter is %d", d.path, counts[d], d.hosted)
		}
	}
}

func TestReplicasAreCountedByDirectory(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.withDirs(threeDirs...)
		c.topics(7)
		c.wantHosted(1)
		for topic := range 2 {
			if err := c.nodes[1].move(topic, "c"); err != nil {
				t.Fatal(err)
			}
		}
		c.settle()
		c.wantLayout(1, "a: t3 t6 | b: t4 | c: t0 t1 t2 t5")
		c.wantHosted(1)
		for _, topic := range []byte{0, 2, 3} {
			c.delete(metadata.UUID{0xff, topic})
		}
		c.settle()
		c.wantHosted(1)
		c.withDirs(threeDirs...)
		c.settle()
		c.wantHosted(1)
	})
}
