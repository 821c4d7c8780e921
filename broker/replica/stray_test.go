package replica

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"odradek/broker/commitlog"
	"odradek/broker/env"
	"odradek/broker/metadata"
	"odradek/broker/metadata/metadatatest"
	"odradek/broker/protocol/problem"
)

// put creates files and their directories.
func (n *node) put(files ...string) {
	n.cluster.t.Helper()
	for _, name := range files {
		err := n.disk.MkdirAll(name[:strings.LastIndexByte(name, '/')])
		if err == nil {
			err = env.WriteFileAtomic(n.disk, name, []byte("mine"))
		}
		if err != nil {
			n.cluster.t.Fatal(err)
		}
	}
}

// copyTree copies a directory of a disk.
func (n *node) copyTree(from, to string) {
	n.cluster.t.Helper()
	names, err := n.disk.List(from)
	if err == nil {
		err = n.disk.MkdirAll(to)
	}
	for _, name := range names {
		var content []byte
		if err == nil {
			content, err = env.ReadFile(n.disk, from+"/"+name, 1<<20)
		}
		if err == nil {
			err = env.WriteFileAtomic(n.disk, to+"/"+name, content)
		}
	}
	if err != nil {
		n.cluster.t.Fatal(err)
	}
}

// entries returns the names in directories, with "ID" in place of their unique parts.
func (n *node) entries(dirs ...string) string {
	n.cluster.t.Helper()
	var all []string
	for _, dir := range dirs {
		names, err := n.disk.List(dir)
		if err != nil {
			n.cluster.t.Fatal(err)
		}
		for _, name := range names {
			if strings.HasSuffix(name, "-checkpoint") || name == closedEndsFile {
				continue
			}
			if kind, topic, index := commitlog.ParseDirName(name); kind != commitlog.DirOther && kind != commitlog.DirCurrent {
				name = fmt.Sprintf("%s-%d.ID%s", topic, index, name[strings.LastIndexByte(name, '-'):])
			}
			all = append(all, dir+"/"+name)
		}
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

func (n *node) wantEntries(want string, dirs ...string) {
	n.cluster.t.Helper()
	if got := n.entries(dirs...); got != want {
		n.cluster.t.Errorf("node %d has\n%s\nwant\n%s", n.id, got, want)
	}
}

// forget makes a node replay no metadata at its next start, as if it had lost the metadata log.
func (c *cluster) forget(id int32) { c.nodes[id].known = nil }

// An entry that is not a log is left unchanged, regardless of its name.
func TestNonLogDirectoriesAreLeftUnchanged(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.create(topicID, 1)
		c.nodes[1].stop()
		c.nodes[1].put("data/backup-2024/notes.txt", "data/backup-2024/old/notes.txt", "data/report-1", "data/lost+found/x", "data/old-3-delete/x",
			"data/t-0.copy-stray/x")
		if err := c.nodes[1].disk.MkdirAll("data/empty-7"); err != nil {
			t.Fatal(err)
		}
		before := c.nodes[1].entries("data", "data/backup-2024")
		for range 2 {
			c.nodes[1].start()
			c.settle()
			c.nodes[1].stop()
		}
		c.nodes[1].wantEntries(before, "data", "data/backup-2024")
		c.nodes[1].start()
	})
}

// A directory or file with the name that a new partition needs is renamed and kept.
func TestNonLogEntryWithPartitionNameIsRenamed(t *testing.T) {
	for name, file := range map[string]string{"folder": "data/t-0/notes.txt", "file": "data/t-0"} {
		t.Run(name, func(t *testing.T) {
			testCluster(t, 1, func(c *cluster) {
				c.nodes[1].put(file)
				c.create(topicID, 1)
				c.produce(1, -1, "a", 5).want(t, nil)
				c.nodes[1].wantEntries("data/t-0 data/t-0.ID-stray", "data")
			})
		})
	}
}

// After the cluster's metadata is lost, all logs are unknown and are kept as strays. When it is
// restored, they are used again.
func TestUnknownLogsAreKeptAsStraysAndRestored(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.intact = true
		c.create(topicID, 1)
		c.produce(1, -1, "a", 5).want(t, nil)
		c.nodes[1].stop()
		lost := c.image
		c.image = metadata.NewImage()
		c.forget(1)
		c.nodes[1].start()
		c.settle()
		c.nodes[1].wantEntries("data/t-0.ID-stray", "data")
		c.create(randomID, 1) // with the same name
		c.delete(randomID)
		c.settle()
		c.nodes[1].stop()
		c.nodes[1].wantEntries("data/t-0.ID-stray", "data")
		c.image = lost
		c.forget(1)
		c.nodes[1].start()
		time.Sleep(10 * time.Second)
		c.settle()
		if got := len(c.values(1)); got != 5 || c.registration().Leader != 1 {
			t.Errorf("got %d records and partition %+v, want 5 and leader 1", got, c.registration())
		}
		c.nodes[1].wantEntries("data/t-0", "data")
	})
}

// Replicas that were deleted or reassigned while the node was down are deleted, because the
// replayed metadata shows their removal.
func TestReplicasRemovedWhileDownAreDeleted(t *testing.T) {
	for name, giveUp := range map[string]func(c *cluster){
		"deleted": func(c *cluster) { c.delete(topicID) },
		"reassigned": func(c *cluster) {
			c.update(func(p *metadata.Partition) { p.Replicas, p.ISR, p.Leader = []int32{2}, []int32{2}, 2 })
		},
	} {
		t.Run(name, func(t *testing.T) {
			testCluster(t, 2, func(c *cluster) {
				c.create(topicID, 1, 2)
				c.produce(1, -1, "a", 5).want(t, nil)
				c.nodes[1].stop()
				// The replica was about to move to another directory.
				c.nodes[1].copyTree("data/t-0", "data/t-0.a1491500b8eb4d8db798ee7d64261f1c-future")
				giveUp(c)
				c.nodes[1].start()
				c.settle()
				c.nodes[1].wantEntries("", "data")
				c.nodes[1].stop()
				c.nodes[1].start()
				c.settle()
			})
		})
	}
}

// A log that the metadata never assigned to this node was copied from elsewhere. It is kept, even
// if another node has the partition.
func TestLogOfAnotherNodeIsKept(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.create(topicID, 2)
		c.produce(2, -1, "a", 5).want(t, nil)
		c.nodes[1].stop()
		c.nodes[2].copyTree("data/t-0", "data/copy")
		names, _ := c.nodes[2].disk.List("data/copy")
		if err := c.nodes[1].disk.MkdirAll("data/t-0"); err != nil {
			t.Fatal(err)
		}
		for _, name := range names {
			content, err := env.ReadFile(c.nodes[2].disk, "data/copy/"+name, 1<<20)
			if err == nil {
				err = env.WriteFileAtomic(c.nodes[1].disk, "data/t-0/"+name, content)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		c.nodes[1].start()
		c.settle()
		c.nodes[1].wantEntries("data/t-0.ID-stray", "data")
	})
}

// A replica whose log has vanished must not lead with an empty one, so it reports the loss first.
func TestVanishedLogIsReportedAsLost(t *testing.T) {
	testCluster(t, 3, func(c *cluster) {
		c.intact = true
		c.create(topicID, 1, 2, 3)
		c.produce(1, -1, "a", 5).want(t, nil)
		c.nodes[1].stop()
		if err := env.RemoveAll(c.nodes[1].disk, "data/t-0"); err != nil {
			t.Fatal(err)
		}
		c.nodes[1].start()
		time.Sleep(10 * time.Second)
		c.settle()
		if reg := c.registration(); reg.Leader == 1 || len(reg.ISR) != 3 || c.losses != 1 {
			t.Errorf("partition %+v and %d reported losses, want a new leader, three in sync and one loss", reg, c.losses)
		}
		c.wantSame(1, 2, 3)
		if got := len(c.values(1)); got != 5 {
			t.Errorf("got %d records, want 5", got)
		}
	})
}

// While a data directory is missing, a partition's only replica that may be in it stays offline. It
// comes back with the directory.
func TestOnlyReplicaWaitsForMissingDirectory(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.intact = true
		c.withDirs(threeDirs...)
		c.topics(3)
		c.writeTo(1, 1, -1, "x", 3).want(t, nil)
		c.missing = []string{"b"}
		c.withDirs(threeDirs[0], threeDirs[2])
		time.Sleep(10 * time.Second)
		c.settle()
		c.wantLayout(1, "a: t0 | c: t2")
		c.topics(1) // new partitions are still created
		c.wantLayout(1, "a: t0 t3 | c: t2")
		c.missing = nil
		returned := threeDirs[1]
		returned.Returned = true
		c.withDirs(threeDirs[0], returned, threeDirs[2])
		time.Sleep(10 * time.Second)
		c.settle()
		c.wantLayout(1, "a: t0 t3 | b: t1 | c: t2")
		c.wantEnd(1, 3)
	})
}

// A replica that waits for its directory is recreated as soon as another node leads, however long
// it has waited.
func TestReplicaInMissingDirectoryIsRecreatedOnceAnotherLeads(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.withTopics(2)
		leadT1 := func(leader int32) {
			c.change(func(img *metadata.Image) {
				updatePartition(img, metadata.UUID{0xff, 1}, func(p *metadata.Partition) { p.Leader, p.ISR, p.LeaderEpoch = leader, []int32{2}, p.LeaderEpoch+1 })
			})
		}
		leadT1(metadata.NoLeader)
		c.restartWithoutB()
		time.Sleep(5 * time.Minute)
		c.settle()
		c.wantLayout(1, "a: t0 | c:")
		leadT1(2)
		time.Sleep(time.Second)
		c.settle()
		c.wantLayout(1, "a: t0 | c: t1")
	})
}

// The election of an eligible leader replica may wait for this replica's report without a limit.
func TestReplicaInMissingDirectoryReportsOnceEligibleReplicaRuns(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.metadataDir = "metadata"
		c.withTopics(2)
		c.broker(metadata.Broker{ID: 2, Epoch: c.nodes[2].BrokerEpoch(), Fenced: true})
		c.change(func(img *metadata.Image) {
			updatePartition(img, metadata.UUID{0xff, 1}, func(p *metadata.Partition) {
				p.Leader, p.ISR, p.ELR, p.LeaderEpoch = metadata.NoLeader, nil, []int32{2}, p.LeaderEpoch+1
			})
		})
		c.restartWithoutB()
		time.Sleep(5*time.Minute + 10*time.Second)
		c.settle()
		c.wantLayout(1, "a: t0 | c:")
		c.broker(metadata.Broker{ID: 2, Epoch: c.nodes[2].BrokerEpoch()})
		time.Sleep(time.Second)
		c.settle()
		if reports := c.nodes[1].manager.LogReports(); len(reports) != 1 || !reports[0].Substitute {
			t.Errorf("got log reports %+v, want one of a substitute", reports)
		}
	})
}

// Replicas that another node has are recreated while their directory is missing. When it returns,
// its logs are outdated and are set aside.
func TestOutdatedCopiesAreSetAside(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.intact = true
		c.withTopics(2)
		c.restartWithoutB()
		time.Sleep(10 * time.Second)
		c.settle()
		c.wantLayout(1, "a: t0 | c: t1")
		c.writeTo(2, 1, -1, "y", 2).want(t, nil)
		c.nodes[1].stop()
		returned := threeDirs[1]
		returned.Returned = true
		c.logDirs, c.missing = []LogDir{returned, threeDirs[0], threeDirs[2]}, nil
		c.nodes[1].start()
		time.Sleep(10 * time.Second)
		c.settle()
		c.wantLayout(1, "b: | a: t0 | c: t1")
		c.nodes[1].wantEntries("b/t1-0.ID-stray", "b")
		if found := c.nodes[1].manager.Problems(); len(found) != 1 || found[0].Kind != problem.StrayLog {
			t.Errorf("got the problems %+v, want the stray log", found)
		}
		c.wantEnd(1, 5)
	})
}

// If a partition has two logs and neither is known to be outdated, the node stops and keeps both.
// If the partition is not assigned to the node, they become strays.
func TestTwoCopiesOfPartitionStopNode(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.withTopics(1)
		n := c.nodes[1]
		n.stop()
		n.copyTree("a/t0-0", "b/t0-0")
		n.start()
		c.settle()
		failures := n.failed()
		if len(failures) != 1 || !errors.Is(failures[0], ErrTwoCopies) || !strings.Contains(failures[0].Error(), "a/t0-0") ||
			!strings.Contains(failures[0].Error(), "b/t0-0") || c.of(1, 0).Log() != nil {
			t.Errorf("fatal failures with two copies = %v, want ErrTwoCopies naming both, and no open log", failures)
		}
		n.stop()
		n.clearFailures()
		n.wantEntries("a/t0-0 b/t0-0", "a", "b", "c")
		if err := env.RemoveAll(n.disk, "a/t0-0"); err != nil {
			t.Fatal(err)
		}
		n.start()
		c.settle()
		c.wantLayout(1, "a: | b: t0 | c:")
		n.stop()
		n.copyTree("b/t0-0", "a/u-0")
		n.copyTree("b/t0-0", "b/u-0")
		n.start()
		c.settle()
		n.wantEntries("a/u-0.ID-stray b/t0-0 b/u-0.ID-stray", "a", "b", "c")
		if len(n.failed()) > 0 {
			t.Errorf("two strays caused the fatal failures %v, want none", n.failed())
		}
	})
}

// Of two logs with the same name, the one with the partition's topic ID is used, regardless of the
// order of the directories.
func TestTopicIDSelectsAmongLogsWithSameName(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.withTopics(1)
		n := c.nodes[1]
		for _, dir := range []string{"b", "c"} {
			n.stop()
			n.copyTree("a/t0-0", dir+"/t0-0")
			if err := env.WriteFileAtomic(n.disk, dir+"/t0-0/"+metadataFile, formatPartitionMetadata(randomID)); err != nil {
				t.Fatal(err)
			}
			c.withDirs(threeDirs[2], threeDirs[1], threeDirs[0])
			c.settle()
			c.wantLayout(1, "c: | b: | a: t0")
			c.wantEnd(0, 3)
		}
		n.wantEntries("a/t0-0 b/t0-0.ID-stray c/t0-0.ID-stray", "a", "b", "c")
	})
}

// A topic name plus partition number may reach the maximum length of a file name. Such logs can
// still be moved, set aside and deleted.
func TestLongestTopicNameCanBeMovedAndDeleted(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.withDirs(threeDirs[0], threeDirs[1])
		n, long := c.nodes[1], strings.Repeat("x", 249)
		c.change(func(img *metadata.Image) {
			topic := &metadata.Topic{ID: randomID, Name: long, Partitions: []*metadata.Partition{{Replicas: []int32{1}, ISR: []int32{1}, Leader: 1, LastKnownLeader: -1}}}
			metadatatest.SetTopic(img, topic)
		})
		c.settle()
		if err := n.manager.MoveReplica(long, 0, "b"); err != nil {
			t.Fatal(err)
		}
		c.settle()
		n.wantEntries("b/"+long+"-0", "a", "b")
		c.delete(randomID)
		c.settle()
		n.wantEntries("", "a", "b")
	})
}
