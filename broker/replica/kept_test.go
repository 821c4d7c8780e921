package replica

import (
	"math"
	"slices"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/broker/metadata"
	"odradek/broker/metadata/metadatatest"
	"odradek/broker/protocol/kept"
)

// deleteAndKeep deletes a topic with one partition so that it can be restored.
func (c *cluster) deleteAndKeep(id metadata.UUID) {
	var topic *metadata.Topic
	c.change(func(img *metadata.Image) { topic = img.TopicByID(id) })
	c.keep(topic)
	c.delete(id)
}

// keep adds the records of a kept topic with one partition to the metadata.
func (c *cluster) keep(topic *metadata.Topic, replicas ...int32) {
	partitions := []kept.Partition{{Replicas: replicas}}
	c.change(func(img *metadata.Image) {
		metadatatest.Apply(img, kept.KeepRecords(topic, nil, partitions, 0, math.MaxInt64)...)
	})
}

// On a slow disk, the deletion of a new topic can arrive while its logs still wait to be created.
func TestLogIsKeptIfItsTopicIsDeletedBeforeItIsCreated(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		n, busy := c.nodes[1], make(chan struct{})
		jobs := n.manager.dirs[0].jobs
		for range jobs.limit {
			jobs.add(func() { <-busy })
		}
		c.create(topicID, 1)
		c.deleteAndKeep(topicID)
		n.wantEntries("", "data")
		close(busy)
		c.settle()
		n.wantEntries("data/t-0.ID-kept", "data")

		c.create(topicID, 1)
		n.wantEntries("data/t-0", "data")
		c.produce(1, -1, "a", 1).want(t, nil)
	})
}

// If a log counts as erased although it was not, a partition that the node was to lead can stay offline.
func TestMissingLogCountsAsErasedOnlyIfItMayHaveBeen(t *testing.T) {
	for name, test := range map[string]struct {
		created            int32 // partitions whose logs an earlier process had created
		intact, torn, want bool
	}{
		"stopped before it had created the log":            {0, true, false, false},
		"lost power":                                       {1, false, false, false},
		"lost power, and the next start was interrupted":   {1, true, true, false},
		"lost the log while it was down, without a reboot": {1, true, false, true},
	} {
		testCluster(t, 1, func(c *cluster) {
			cfg := &c.nodes[1].manager.cfg
			cfg.KnownPartitions, cfg.Intact = map[metadata.UUID]int32{topicID: test.created}, test.intact
			cfg.Dirs[0].Torn = test.torn
			c.nodes[1].manager.kept.atStart = map[metadata.UUID]int32{topicID: 1}
			c.keep(&metadata.Topic{ID: topicID, Name: "t", Partitions: []*metadata.Partition{{Replicas: []int32{1}}}})
			c.create(topicID, 1)
			if got := c.nodes[1].manager.hosted(topicID, 0).restored; got != test.want {
				t.Errorf("%s: the log counts as erased: %t, want %t", name, got, test.want)
			}
		})
	}
}

func TestErasureOfALogSurvivesAPowerLoss(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		n := c.nodes[1]
		c.create(topicID, 1)
		c.produce(1, -1, "a", 1).want(t, nil)
		c.deleteAndKeep(topicID)
		c.settle()
		key := partitionKey{topicID, 0}
		log, _ := n.manager.kept.take(key)
		testutil.Must(t, n.manager.eraseForSpace(key, log))
		n.crash(true)
		n.start()
		c.settle()
		n.wantEntries("data/t-0.ID-erased", "data")

		n.manager.cfg.KnownPartitions, n.manager.cfg.Intact = map[metadata.UUID]int32{topicID: 1}, false
		c.create(topicID, 1)
		if !n.manager.hosted(topicID, 0).restored {
			t.Error("the log does not count as erased")
		}
	})
}

// A node can learn of a partition's creation and deletion in one image.
func TestLogThatIsNewerThanTheProcessDoesNotCountAsErased(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.keep(&metadata.Topic{ID: topicID, Name: "t", Partitions: []*metadata.Partition{{Replicas: []int32{1}}}})
		c.create(topicID, 1)
		if c.nodes[1].manager.hosted(topicID, 0).restored {
			t.Error("the log counts as erased")
		}
	})
}

// The next process can't tell that this one never had the log.
func TestLogIsKeptIfTheNodeLearnsOfItsTopicWithTheDeletion(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.keep(&metadata.Topic{ID: topicID, Name: "t"}, 1)
		c.settle()
		c.nodes[1].crash(true)
		c.nodes[1].start()
		c.settle()
		c.nodes[1].wantEntries("data/t-0.ID-kept", "data")
		c.nodes[2].wantEntries("", "data")

		c.create(topicID, 1)
		c.nodes[1].wantEntries("data/t-0", "data")
		c.produce(1, -1, "a", 1).want(t, nil)
	})
}

func TestNewLogOfARestoredTopicSurvivesAPowerLoss(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		n := c.nodes[1]
		n.manager.cfg.KnownPartitions = map[metadata.UUID]int32{}
		c.keep(&metadata.Topic{ID: topicID, Name: "t", Partitions: []*metadata.Partition{{Replicas: []int32{1}}}})
		c.create(topicID, 1)
		n.crash(true)
		if owner, _, err := readOwner(n.disk, "data/t-0", metadata.UUID{}); err != nil || owner != topicID {
			t.Errorf("the log belongs to topic %v: %v", owner, err)
		}
	})
}

// A substitute in another directory would make the kept log count as one too, when its directory returns.
func TestRestoredReplicaWaitsForAFailedDirectory(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		dirs := slices.Clone(threeDirs)
		dirs[1].Err = errIO
		topic := &metadata.Topic{ID: topicID, Name: "t", Partitions: []*metadata.Partition{{Replicas: []int32{1}, Leader: metadata.NoLeader, LastKnownLeader: 1}}}
		c.keep(topic)
		c.withDirs(dirs...)
		c.change(func(img *metadata.Image) {
			metadatatest.SetTopic(img, topic)
		})
		c.settle()
		c.wantLayout(1, "a: | b failed | c:")
	})
}
