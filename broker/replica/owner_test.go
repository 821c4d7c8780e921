package replica

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/commitlog"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/metadata"
	"odradek/broker/metadata/metadatatest"
)

const ownerFile = "data/t-0/" + metadataFile

// randomID looks like a real, randomly generated topic ID.
var randomID = metadata.UUID{0x3c, 0x51, 0xf0, 0x9e, 0x77, 0x08, 0x4d, 0xb2, 0x8a, 0x16, 0xe5, 0x2b, 0xc4, 0x90, 0x6d, 0xf3}

// setOwner overwrites a partition's partition.metadata, or removes it if content is nil.
func (n *node) setOwner(content []byte) {
	n.cluster.t.Helper()
	err := n.disk.Remove(ownerFile)
	if err == nil && content != nil {
		err = env.WriteFileAtomic(n.disk, ownerFile, content)
	}
	if err != nil {
		n.cluster.t.Fatal(err)
	}
}

// removeEpochChecksums leaves the log as release 0.3.0 wrote it, with no other file that names its topic.
func (n *node) removeEpochChecksums() {
	names, err := n.disk.List("data/t-0")
	for _, name := range names {
		if kind, _ := commitlog.KindOf(name); kind == commitlog.FileEpochChecksum {
			err = errors.Join(err, n.disk.Remove("data/t-0/"+name))
		}
	}
	if err != nil {
		n.cluster.t.Fatal(err)
	}
}

func TestLogWithoutItsTopicIDIsRecognizedByItsEpochChecksum(t *testing.T) {
	for _, content := range [][]byte{nil, formatPartitionMetadata(randomID)} {
		testCluster(t, 2, func(c *cluster) {
			c.create(topicID, 1, 2)
			c.produce(1, -1, "a", 5).want(t, nil)
			c.nodes[1].stop()
			c.nodes[1].setOwner(content)
			c.nodes[1].start()
			time.Sleep(time.Minute)
			c.wantISR(1, 2)
			names, err := c.nodes[1].disk.List("data")
			if err != nil || slices.ContainsFunc(names, func(name string) bool { return strings.HasSuffix(name, "-stray") }) {
				t.Errorf("with %q the data directory has %v (%v), want no stray log", content, names, err)
			}
		})
	}
}

// A power loss can keep the records of a new log, but not the content of its partition.metadata.
func TestNewLogWithoutItsTopicIDIsRecognizedByItsSegments(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.create(topicID, 1, 2)
		c.produce(1, -1, "a", 5).want(t, nil)
		n := c.nodes[2]
		n.crash(false)
		n.setOwner([]byte{})
		c.intact = false
		n.start()
		time.Sleep(time.Minute)
		c.wantISR(1, 2)
		n.wantEntries("data/t-0", "data")
	})
}

// A flipped bit in partition.metadata is harmless, because the rest of the ID identifies the topic.
func TestSlightlyDamagedTopicIDIsRecognized(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.create(topicID, 1)
		c.produce(1, -1, "a", 5).want(t, nil)
		whole := formatPartitionMetadata(topicID)
		for at := range whole {
			c.nodes[1].stop()
			damaged := slices.Clone(whole)
			damaged[at] ^= 4
			c.nodes[1].setOwner(damaged)
			c.nodes[1].start()
			c.settle()
			if log := c.partition(1).Log(); log == nil || log.EndOffset() != 5 {
				t.Fatalf("with %q the log is %v, want it open and ending at 5", damaged, log)
			}
			got, err := env.ReadFile(c.nodes[1].disk, ownerFile, 1<<10)
			if err == nil {
				_, err = parsePartitionMetadata(got)
			}
			if err != nil {
				t.Errorf("%q was not rewritten: the file has %q, error %v", damaged, got, err)
			}
		}
	})
}

// unclaimed returns contents of partition.metadata that don't identify the log's topic. nil stands
// for a missing file.
func unclaimed(c *cluster) map[string][]byte {
	other := randomID
	c.change(func(img *metadata.Image) {
		metadatatest.SetTopic(img, &metadata.Topic{ID: other, Name: "other"})
	})
	return map[string][]byte{
		"missing": nil, "empty": {}, "garbage": []byte(strings.Repeat("\x93", 44)), "another topic's": formatPartitionMetadata(other),
		"too large": make([]byte, 2*metadataBytesMax),
	}
}

// The only replica's log is kept offline until an operator identifies its topic.
func TestOnlyReplicaWithUnknownTopicIsKeptOffline(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.create(topicID, 1)
		c.produce(1, -1, "a", 5).want(t, nil)
		for what, content := range unclaimed(c) {
			c.nodes[1].stop()
			c.nodes[1].setOwner(content)
			c.nodes[1].removeEpochChecksums()
			c.nodes[1].start()
			time.Sleep(time.Minute)
			c.settle()
			if log := c.partition(1).Log(); log != nil {
				t.Fatalf("%s: the log is open and ends at %d, want it offline", what, log.EndOffset())
			}
			c.produce(1, -1, "b", 1).want(t, kerr.KafkaStorageError)
			if err := env.WriteFileAtomic(c.nodes[1].disk, ownerFile, formatPartitionMetadata(topicID)); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Minute)
			c.settle()
			if got := len(c.values(1)); got != 5 || c.registration().Leader != 1 {
				t.Errorf("%s: %d records and partition %+v after the file was fixed, want 5 and leader 1", what, got, c.registration())
			}
		}
	})
}

// A log that stays under its partition's name is not reported to the operator, and takes disk space.
func TestRemovedReplicaWithUnknownTopicIsSetAside(t *testing.T) {
	for what, content := range map[string][]byte{"missing": nil, "empty": {}, "kept": nil} {
		t.Run(what, func(t *testing.T) {
			testCluster(t, 1, func(c *cluster) {
				c.create(topicID, 1)
				c.produce(1, -1, "a", 5).want(t, nil)
				c.nodes[1].stop()
				c.nodes[1].setOwner(content)
				c.nodes[1].removeEpochChecksums()
				c.nodes[1].start()
				time.Sleep(time.Minute)
				c.settle() // an attempt to open the log is probing the disk
				c.nodes[1].wantEntries("data/t-0", "data")
				if what == "kept" {
					c.deleteAndKeep(topicID)
				} else {
					c.delete(topicID)
				}
				c.settle()
				c.nodes[1].wantEntries("data/t-0.ID-stray", "data")
			})
		})
	}
}

// The sweep at startup skips a directory whose name a replica has. If that replica is removed before
// it has replaced another topic's log, its removal must do the sweep's work.
func TestRemovedReplicaSweepsAnotherTopicsLog(t *testing.T) {
	for name, test := range map[string]struct {
		knewTopic bool
		remove    func(*cluster, metadata.UUID)
		want      string
	}{
		"deleted":       {true, (*cluster).delete, ""},
		"kept":          {true, (*cluster).deleteAndKeep, ""},
		"unknown topic": {false, (*cluster).delete, "data/t-0.ID-stray"},
	} {
		t.Run(name, func(t *testing.T) {
			testCluster(t, 1, func(c *cluster) {
				n := c.nodes[1]
				c.create(topicID, 1)
				c.produce(1, -1, "a", 5).want(t, nil)
				n.stop()
				c.delete(topicID)
				c.create(randomID, 1)
				if !test.knewTopic {
					c.forget(1)
				}
				n.disk.SetHook(func(op memenv.Op) error {
					if op.Kind == memenv.OpRename && op.Name == "data/t-0" {
						return errors.New("injected")
					}
					return nil
				})
				n.start()
				c.settle()
				n.wantEntries("data/t-0", "data")
				n.disk.SetHook(nil)
				test.remove(c, randomID)
				c.settle()
				n.wantEntries(test.want, "data")
			})
		})
	}
}

// If other replicas are in sync, one of them becomes the leader before the unidentified log is
// recreated.
func TestLogWithUnknownTopicIsFetchedAgain(t *testing.T) {
	testCluster(t, 3, func(c *cluster) {
		c.create(topicID, 1, 2, 3)
		c.produce(1, -1, "a", 5).want(t, nil)
		for what, content := range unclaimed(c) {
			c.elect(1, 1, 2, 3)
			c.settle()
			losses := c.losses
			c.nodes[1].stop()
			c.nodes[1].setOwner(content)
			c.nodes[1].removeEpochChecksums()
			c.nodes[1].start()
			time.Sleep(time.Minute)
			c.settle()
			if reg := c.registration(); reg.Leader == 1 || len(reg.ISR) != 3 || c.losses != losses+1 {
				t.Errorf("%s: partition %+v and %d reported losses, want a new leader, three in sync and one loss", what, reg, c.losses-losses)
			}
			if got := len(c.values(1)); got != 5 {
				t.Errorf("%s: got %d records, want 5", what, got)
			}
			c.wantSame(c.registration().Leader, 1)
		}
	})
}

// After a power loss, a log that was never synced may lack partition.metadata, which is harmless.
// After a process crash, the missing file means damage.
func TestMissingTopicIDIsAcceptedOnlyAfterPowerLoss(t *testing.T) {
	for _, intact := range []bool{false, true} {
		testCluster(t, 1, func(c *cluster) {
			c.create(topicID, 1)
			c.produce(1, -1, "a", 5).want(t, nil)
			c.nodes[1].crash(false)
			c.nodes[1].setOwner(nil)
			c.intact = intact
			c.nodes[1].start()
			time.Sleep(time.Minute)
			c.settle()
			log := c.partition(1).Log()
			if intact && log != nil || !intact && (log == nil || log.EndOffset() != 5) {
				t.Errorf("intact %t: the log is %v, want it open with 5 records only if not intact", intact, log)
			}
		})
	}
}

// A directory that was created but not used before a crash is recreated.
func TestDirectoryWithoutLogIsRecreated(t *testing.T) {
	for _, content := range [][]byte{nil, {}, formatPartitionMetadata(randomID)} {
		testCluster(t, 1, func(c *cluster) {
			c.create(topicID, 1)
			c.nodes[1].crash(false)
			c.nodes[1].setOwner(content)
			c.nodes[1].removeEpochChecksums()
			c.nodes[1].start()
			c.settle()
			c.produce(1, -1, "a", 1).want(t, nil)
		})
	}
}

// misreader is a disk on which only every third read of a file is correct.
type misreader struct {
	env.Disk
	name  string
	reads int
}

type misread struct {
	env.File
	disk *misreader
}

func (d *misreader) Open(name string, flag int) (env.File, error) {
	f, err := d.Disk.Open(name, flag)
	if err == nil && name == d.name {
		return misread{f, d}, nil
	}
	return f, err
}

func (f misread) ReadAt(p []byte, off int64) (int, error) {
	n, err := f.File.ReadAt(p, off)
	if f.disk.reads++; f.disk.reads%3 != 0 {
		for i := range p[:n] {
			p[i] ^= byte(f.disk.reads * (i + 1))
		}
	}
	return n, err
}

func TestReadOwnerRereadsAfterMisread(t *testing.T) {
	disk := memenv.NewDisk()
	if err := createLogDir(disk, "data/t-0", randomID); err != nil {
		t.Fatal(err)
	}
	owner, _, err := readOwner(&misreader{Disk: disk, name: ownerFile}, "data/t-0", randomID)
	if err != nil || owner != randomID {
		t.Errorf("readOwner = %v, %v; want the topic's ID", owner, err)
	}
}

// A deleted topic's log may reappear if its removal was not durable. It must not reappear as the
// log of a new topic with the same name.
func TestDeletedLogDoesNotReappearInRecreatedTopic(t *testing.T) {
	disk := memenv.NewDisk()
	log, err := commitlog.Open(disk, "data/t-0", commitlog.DefaultConfig(), commitlog.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := log.Append(log.Admit(batch("old", 3), commitlog.OriginClient), 0, 0); err != nil {
		t.Fatal(err)
	}
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
	if err := createLogDir(disk, "data/t-0", randomID); err != nil {
		t.Fatal(err)
	}
	disk = disk.PowerLoss(memenv.Loss{})
	f, err := disk.Open("data/t-0/00000000000000000000.log", 0)
	if !errors.Is(err, os.ErrNotExist) {
		t.Errorf("opening the old segment returned %v, %v; want it not to exist", f, err)
	}
}
