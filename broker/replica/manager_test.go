package replica

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/metadata"
	"odradek/broker/metadata/metadatatest"
)

func (c *cluster) dirs(id int32) []string {
	c.t.Helper()
	names, err := c.nodes[id].disk.List("data")
	if err != nil {
		c.t.Fatal(err)
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == checkpointFile || name == closedEndsFile })
}

func TestRecreatedTopicStartsEmpty(t *testing.T) {
	other := metadata.UUID([]byte("an id by itself."))
	for name, stopped := range map[string]bool{"while running": false, "while stopped": true} {
		t.Run(name, func(t *testing.T) {
			testCluster(t, 1, func(c *cluster) {
				c.create(topicID, 1)
				c.produce(1, -1, "old", 5).want(t, nil)
				time.Sleep(10 * time.Second)
				if stopped {
					c.nodes[1].stop()
				}
				c.delete(topicID)
				c.create(other, 1)
				if stopped {
					c.nodes[1].start()
					c.settle()
				}
				p, err := c.nodes[1].manager.Partition(other, 0)
				if err != nil {
					t.Fatal(err)
				}
				if log := p.Log(); log == nil || log.EndOffset() != 0 || p.HighWatermark() != 0 {
					t.Errorf("the new topic's log is not empty")
				}
				if got := c.dirs(1); !slices.Equal(got, []string{"t-0"}) {
					t.Errorf("directories = %v, want only t-0", got)
				}
			})
		})
	}
}

func TestDeletingTopicRemovesItsLogs(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.create(topicID, 1, 2)
		c.produce(1, -1, "a", 1).want(t, nil)
		c.stall(2)
		a := c.produce(1, -1, "b", 1)
		p := c.partition(1)
		c.delete(topicID)
		a.want(t, kerr.NotLeaderForPartition)
		if got := p.Fetch(consumer(0)); !errors.Is(got.Err, kerr.NotLeaderForPartition) {
			t.Errorf("fetch after deletion: got %v, want NOT_LEADER_OR_FOLLOWER", got.Err)
		}
		for id := range c.nodes {
			if got := c.dirs(id); len(got) != 0 {
				t.Errorf("node %d still has %v, want no directories", id, got)
			}
		}
		if _, err := c.nodes[1].manager.Partition(topicID, 0); !errors.Is(err, kerr.UnknownTopicID) {
			t.Errorf("deleted partition: got %v, want UNKNOWN_TOPIC_ID", err)
		}
	})
}

// Directories are deleted only once the metadata is known to be complete, because the images that a
// node replays at startup are stale.
func TestUnusedLogsAreRemovedOnlyWithCompleteMetadata(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.create(topicID, 1)
		c.produce(1, -1, "a", 1).want(t, nil)
		full := c.image
		n := c.nodes[1]
		n.stop()
		if err := createLogDir(n.disk, "data/deleted-7", randomID); err != nil {
			t.Fatal(err)
		}
		complete := false
		m, err := NewManager(ManagerConfig{
			NodeID: 1, Disk: n.disk, Dirs: []LogDir{{Path: "data"}}, Net: c.net, Controller: n,
			TopicSettings: func(*metadata.Image, string) TopicSettings { return c.settings },
			Complete:      func(*metadata.Image) bool { return complete },
		})
		if err != nil {
			t.Fatal(err)
		}
		defer m.Close()
		m.Apply(&metadata.Image{}, &metadata.Delta{Full: true})
		m.Apply(full, metadata.Diff(&metadata.Image{}, full))
		synctest.Wait()
		if got := c.dirs(1); !slices.Equal(got, []string{"deleted-7", "t-0"}) {
			t.Fatalf("directories with incomplete metadata = %v, want deleted-7 and t-0", got)
		}
		if _, err := m.Partition(topicID, 0); !errors.Is(err, kerr.NotLeaderForPartition) {
			t.Errorf("with incomplete metadata: got %v, want NOT_LEADER_OR_FOLLOWER", err)
		}
		select {
		case <-m.Ready():
			t.Error("ready before metadata is complete")
		default:
		}
		complete = true
		m.Apply(full, &metadata.Delta{})
		<-m.Ready()
		synctest.Wait()
		if got := c.dirs(1); !slices.Equal(got, []string{"t-0"}) {
			t.Errorf("directories with complete metadata = %v, want only t-0", got)
		}
		p, err := m.Partition(topicID, 0)
		if err != nil || p.Log().EndOffset() != 1 {
			t.Errorf("the partition lost its record, error %v", err)
		}
	})
}

func TestReassignmentDeletesOldReplica(t *testing.T) {
	testCluster(t, 3, func(c *cluster) {
		c.create(topicID, 1, 2)
		c.produce(1, -1, "a", 5).want(t, nil)
		c.update(func(p *metadata.Partition) { p.Replicas = []int32{1, 2, 3} })
		time.Sleep(time.Second)
		c.wantISR(1, 2, 3)
		c.wantSame(1, 2, 3)
		c.update(func(p *metadata.Partition) {
			p.Replicas, p.ISR, p.Leader, p.LeaderEpoch = []int32{2, 3}, []int32{2, 3}, 3, p.LeaderEpoch+1
		})
		c.settle()
		c.produce(3, -1, "b", 1).want(t, nil)
		c.wantSame(2, 3)
		if got := c.dirs(1); len(got) != 0 {
			t.Errorf("node 1 still has %v, want no directories", got)
		}
		if _, err := c.nodes[1].manager.Partition(topicID, 0); !errors.Is(err, kerr.NotLeaderForPartition) {
			t.Errorf("reassigned partition: got %v, want NOT_LEADER_OR_FOLLOWER", err)
		}
	})
}

func TestPartitionLookupErrors(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.create(topicID, 1)
		for _, test := range []struct {
			name  string
			node  int32
			id    metadata.UUID
			index int32
			want  error
		}{
			{"hosted", 1, topicID, 0, nil},
			{"unknown topic", 1, metadata.UUID{7}, 0, kerr.UnknownTopicID},
			{"no such index", 1, topicID, 1, kerr.UnknownTopicOrPartition},
			{"negative index", 1, topicID, -1, kerr.UnknownTopicOrPartition},
			{"elsewhere", 2, topicID, 0, kerr.NotLeaderForPartition},
		} {
			if _, err := c.nodes[test.node].manager.Partition(test.id, test.index); err != test.want && !errors.Is(err, test.want) {
				t.Errorf("%s: %v, want %v", test.name, err, test.want)
			}
		}
		if _, err := c.nodes[1].manager.PartitionByName("u", 0); !errors.Is(err, kerr.UnknownTopicOrPartition) {
			t.Errorf("unknown name: got %v, want UNKNOWN_TOPIC_OR_PARTITION", err)
		}
	})
}

// Opening a log is retried, because a full disk may have space later.
func TestFailedOpenIsRetried(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		disk := c.nodes[1].disk
		disk.SetHook(func(op memenv.Op) error {
			if op.Kind.Changes() {
				return env.ErrNoSpace
			}
			return nil
		})
		c.create(topicID, 1)
		c.produce(1, -1, "a", 1).want(t, kerr.KafkaStorageError)
		time.Sleep(5 * time.Second)
		c.produce(1, -1, "a", 1).want(t, kerr.KafkaStorageError)
		disk.SetHook(nil)
		time.Sleep(10 * time.Second)
		c.produce(1, -1, "a", 1).want(t, nil)
	})
}

// A node with a full disk stops without an error, and has all records after its restart.
func TestStopOnFullDiskKeepsRecords(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.create(topicID, 1)
		c.produce(1, -1, "a", 3).want(t, nil)
		node := c.nodes[1]
		node.disk.SetHook(func(op memenv.Op) error {
			if op.Kind.Changes() {
				return env.ErrNoSpace
			}
			return nil
		})
		manager := node.manager
		node.stop() // fails the test if it returns an error
		if manager.ClosedWhole() {
			t.Error("ClosedWhole = true, want false because the records were not synced")
		}
		node.disk.SetHook(nil)
		node.start()
		c.settle()
		if end := c.partition(1).Log().EndOffset(); end != 3 {
			t.Errorf("log end offset = %d, want 3", end)
		}
	})
}

func TestManyPartitionsReplicateAndAreDeleted(t *testing.T) {
	testCluster(t, 3, func(c *cluster) {
		const topics, each = 20, 10
		c.change(func(img *metadata.Image) {
			for n := range topics {
				topic := &metadata.Topic{ID: metadata.UUID{1, byte(n)}, Name: fmt.Sprint("t", n)}
				for i := range int32(each) {
					replicas := []int32{1 + i%3, 1 + (i+1)%3, 1 + (i+2)%3}
					topic.Partitions = append(topic.Partitions, &metadata.Partition{Replicas: replicas, ISR: replicas, Leader: replicas[0]})
				}
				metadatatest.SetTopic(img, topic)
			}
		})
		c.settle()
		var completed atomic.Int32
		for n := range topics {
			for i := range int32(each) {
				p, err := c.nodes[1+i%3].manager.Partition(metadata.UUID{1, byte(n)}, i)
				if err != nil {
					t.Fatal(err)
				}
				produce(p, batch("v", 1), -1, func(r AppendResult) {
					if r.Err != nil {
						t.Error(r.Err)
					}
					completed.Add(1)
				})
			}
		}
		c.settle()
		if completed.Load() != topics*each {
			t.Fatalf("%d appends completed, want %d", completed.Load(), topics*each)
		}
		c.change(func(img *metadata.Image) {
			for topic := range c.image.AllTopics() {
				metadatatest.RemoveTopic(img, topic.ID)
			}
		})
		c.settle()
		for id := range c.nodes {
			if got := c.dirs(id); len(got) != 0 {
				t.Errorf("node %d still has %d directories, want 0", id, len(got))
			}
		}
	})
}

func TestPartitionMetadataFormat(t *testing.T) {
	id := metadata.UUID{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 255}
	const golden = "version: 0\ntopic_id: AAECAwQFBgcICQoLDA0O_w\n" // as Kafka's PartitionMetadataFile writes it
	if got := string(formatPartitionMetadata(id)); got != golden {
		t.Errorf("formatPartitionMetadata = %q, want %q", got, golden)
	}
	if back, err := parsePartitionMetadata([]byte(golden)); err != nil || back != id {
		t.Errorf("parsePartitionMetadata = %v, %v; want %v", back, err, id)
	}
	for name, content := range map[string]string{
		"empty": "", "other version": "version: 1\ntopic_id: AAECAwQFBgcICQoLDA0O_w\n", "no id": "version: 0\n",
		"short id": "version: 0\ntopic_id: AAEC\n", "bad id": "version: 0\ntopic_id: !!!\n",
	} {
		if _, err := parsePartitionMetadata([]byte(content)); !errors.Is(err, errPartitionMetadata) {
			t.Errorf("%s: got error %v, want errPartitionMetadata", name, err)
		}
	}
}

func FuzzPartitionMetadata(f *testing.F) {
	f.Add([]byte("version: 0\ntopic_id: AAECAwQFBgcICQoLDA0O_w\n"))
	f.Fuzz(func(t *testing.T, content []byte) {
		id, err := parsePartitionMetadata(content)
		if err != nil {
			return
		}
		if back, err := parsePartitionMetadata(formatPartitionMetadata(id)); err != nil || back != id {
			t.Errorf("round trip changed %v to %v, error %v", id, back, err)
		}
	})
}
