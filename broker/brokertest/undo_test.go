package brokertest_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	_ "odradek/broker/base/invariant/strict" // a failover would hide a violation
	"odradek/broker/brokertest"
	"odradek/broker/metadata"
	"odradek/broker/protocol/admintest"
	"odradek/broker/protocol/changes"
	"odradek/broker/protocol/kept"
	"odradek/broker/wire"
)

// undoCluster has three nodes and the topic t, which a test deletes and restores.
type undoCluster struct {
	*brokertest.Cluster
	t  *testing.T
	id string // of the deleted topic
}

func startUndo(t *testing.T, options ...brokertest.Option) *undoCluster {
	return &undoCluster{t: t, Cluster: start(t, append(options, brokertest.Nodes(3), brokertest.Topic("t", 1, "min.insync.replicas=2"))...)}
}

func (c *undoCluster) client(options ...kgo.Opt) *kgo.Client {
	client := newClient(c.t, c.Cluster, options...)
	c.must(nil, client.Ping(c.t.Context())) // finds a seed that runs
	return client
}

func (c *undoCluster) admin() *kadm.Client { return kadm.NewClient(c.client()) }

func (c *undoCluster) must(_ any, err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *undoCluster) kept() []changes.KeptTopic {
	topics, err := changes.CallAny[[]changes.KeptTopic](c.t.Context(), c.client(), changes.OpKept, nil)
	c.must(nil, err)
	return topics
}

func (c *undoCluster) create(replicationFactor int16) {
	c.t.Helper()
	c.must(nil, admintest.CreateTopic(c.t.Context(), c.client(), admintest.Topic("t", 1, replicationFactor)))
}

func (c *undoCluster) delete() {
	c.must(nil, admintest.DeleteTopic(c.t.Context(), c.client(), "t"))
	time.Sleep(time.Second)
	c.id = cmp.Or(c.id, c.kept()[0].ID)
}

func (c *undoCluster) restore(name string) error {
	_, err := changes.CallAny[any](c.t.Context(), c.client(), changes.OpRestore, changes.Target{TopicID: c.id, Name: name})
	time.Sleep(15 * time.Second)
	return err
}

func (c *undoCluster) startNodes(ids ...int) {
	for _, id := range ids {
		c.must(nil, c.Node(id).Start())
	}
	for _, id := range ids {
		c.must(nil, c.Node(id).AwaitReady(c.t.Context()))
	}
	time.Sleep(20 * time.Second)
}

// expect compares the committed records of a topic, as OFFSET:VALUE.
func (c *undoCluster) expect(topic, want string) {
	c.t.Helper()
	client := c.client(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer client.Close()
	ctx, cancel := context.WithTimeout(c.t.Context(), 5*time.Second)
	defer cancel()
	var got []string
	for ctx.Err() == nil {
		client.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got = append(got, fmt.Sprintf("%d:%.8s", r.Offset, r.Value)) })
	}
	if strings.Join(got, " ") != want {
		c.t.Errorf("topic %s has %v, want %s", topic, got, want)
	}
}

func offsetAt(topic string, offset int64) (offsets kadm.Offsets) {
	offsets.AddOffset(topic, 0, offset, -1)
	return offsets
}

// The preferred leader is stale and misses the deletion, all nodes restart, a complete replica is
// down, and the name is taken.
func TestUndoRestoresRecordsAndOffsetsAfterFailures(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := startUndo(t)
		produce(t, c.client(), "a")
		c.must(nil, c.admin().CommitAllOffsets(t.Context(), "g", offsetAt("t", 1)))
		c.must(c.admin().AlterShareGroupOffsets(t.Context(), "s", offsetAt("t", 1)))
		stale := int(c.Leader("t", 0).ID)
		c.Node(stale).Kill()
		produce(t, c.client(), "b")
		c.delete()
		c.create(3)
		produce(t, c.client(), "new")
		up, down := stale%3+1, (stale+1)%3+1
		c.must(nil, errors.Join(c.Node(down).Shutdown(), c.Node(up).Shutdown()))
		c.startNodes(stale, up)
		if offsets, err := c.admin().FetchOffsets(t.Context(), "g"); err != nil || len(offsets) > 0 {
			t.Errorf("the group has the offsets %v, error %v; want none while the topic is deleted", offsets, err)
		}
		if err := c.restore("t"); !errors.Is(err, kerr.TopicAlreadyExists) {
			t.Errorf("restoring under a taken name: got %v, want TOPIC_ALREADY_EXISTS", err)
		}
		c.must(nil, c.restore("old"))
		c.expect("old", "0:a 1:b")
		c.expect("t", "0:new")
		if offsets, err := c.admin().FetchOffsets(t.Context(), "g"); err != nil || len(offsets) != 1 || offsets["old"][0].At != 1 {
			t.Errorf("the group has the offsets %v, error %v; want 1 in old-0", offsets, err)
		}
		if shares, err := c.admin().DescribeShareGroupOffsets(t.Context(), "s"); err != nil || shares["s"].Offsets["old"][0].StartOffset != 1 {
			t.Errorf("the share group has the offsets %+v, error %v; want 1 in old-0", shares, err)
		}
		c.startNodes(down)
		c.Node(up).Kill()
		produce(t, c.client(kgo.DefaultProduceTopic("old")), "c")
		c.expect("old", "0:a 1:b 2:c")
	})
}

func TestUndoFindsTheLogOfANodeThatMissedIt(t *testing.T) {
	for _, snapshotEntries := range []string{"0", "1"} {
		inBubble(t, func(t *testing.T) {
			c := &undoCluster{t: t, Cluster: start(t, brokertest.Nodes(3), brokertest.Set("internal.metadata.snapshot.entries", snapshotEntries))}
			c.create(1)
			produce(t, c.client(), "a")
			only := c.Leader("t", 0)
			only.Kill()
			time.Sleep(15 * time.Second)
			c.delete()
			c.must(nil, c.restore("old"))
			c.startNodes(int(only.ID))
			c.expect("old", "0:a")
		})
	}
}

func TestUndoEndsOpenTransactions(t *testing.T) {
	for name, versions := range map[string]*kversion.Versions{"version 1": kversion.V3_6_0(), "version 2": kversion.Stable()} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				c := startUndo(t)
				begin := func(id string) *kgo.Client {
					client := c.client(kgo.TransactionalID(id), kgo.MaxVersions(versions))
					c.must(nil, client.BeginTransaction())
					produce(t, client, id)
					return client
				}
				aborts, commits, _ := begin("aborts"), begin("commits"), begin("stays")
				c.delete()
				c.must(nil, errors.Join(aborts.EndTransaction(t.Context(), kgo.TryAbort), commits.EndTransaction(t.Context(), kgo.TryCommit)))
				time.Sleep(time.Second)
				c.must(nil, c.restore("t"))
				// A later leader must leave a transaction from after the restore alone.
				later := begin("later")
				c.must(nil, c.Leader("t", 0).Shutdown())
				c.must(nil, later.EndTransaction(t.Context(), kgo.TryCommit))
				c.expect("t", "1:commits 6:later")
			})
		})
	}
}

// The partition has no leader between the first restore and the next deletion or rename.
func TestUndoKeepsACommitThroughASecondDeletion(t *testing.T) {
	for name, again := range map[string]func(*undoCluster){
		"deletion": func(c *undoCluster) {
			c.must(nil, c.restore("t"))
			c.delete()
			c.must(nil, c.restore("t"))
		},
		"rename": func(c *undoCluster) {
			c.must(nil, c.restore("old"))
			c.must(nil, c.replace("t"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				c := &undoCluster{t: t, Cluster: start(t, brokertest.Nodes(3))}
				c.create(1)
				producer, only := c.client(kgo.TransactionalID("id")), c.Leader("t", 0)
				c.must(nil, producer.BeginTransaction())
				produce(t, producer, "commits")
				c.delete()
				c.must(nil, producer.EndTransaction(t.Context(), kgo.TryCommit))
				time.Sleep(time.Second)
				c.must(nil, only.Shutdown())
				time.Sleep(15 * time.Second)
				again(c)
				c.startNodes(int(only.ID))
				c.expect("t", "0:commits")
			})
		})
	}
}

func TestNewerTopicRejectsAMarkerForTheDeletedOne(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := startUndo(t)
		c.recreate()
		time.Sleep(time.Second)
		deleted, err := metadata.ParseID(c.id)
		c.must(nil, err)
		topic := kmsg.WriteTxnMarkersRequestMarkerTopic{Topic: "t", Partitions: []int32{0}}
		wire.SetTopicID(&topic.UnknownTags, deleted)
		req := &kmsg.WriteTxnMarkersRequest{Markers: []kmsg.WriteTxnMarkersRequestMarker{{Committed: true, Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{topic}}}}
		resp, err := req.RequestWith(t.Context(), c.client().Broker(int(c.Leader("t", 0).ID)))
		c.must(nil, err)
		if err := kerr.ErrorForCode(resp.Markers[0].Topics[0].Partitions[0].ErrorCode); !errors.Is(err, kerr.UnknownTopicOrPartition) {
			t.Errorf("got %v, want UNKNOWN_TOPIC_OR_PARTITION, so that the coordinator waits for the deletion and stores the outcome", err)
		}
	})
}

func TestUndoRestoresAnEmptyPartitionAfterAPowerLoss(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := startUndo(t)
		c.delete()
		time.Sleep(time.Second)
		for id := 1; id <= 3; id++ {
			c.Node(id).PowerLoss()
		}
		for id := 1; id <= 3; id++ {
			c.must(nil, c.Node(id).Start())
		}
		time.Sleep(30 * time.Second)
		c.must(nil, c.restore("t"))
		if time.Sleep(30 * time.Second); c.Leader("t", 0) == nil {
			t.Error("the restored partition has no leader")
		}
	})
}

func TestUndoRestoresAnEmptyPartitionWhoseNodeMissedTheDeletion(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := &undoCluster{t: t, Cluster: start(t, brokertest.Nodes(3))}
		c.create(1)
		time.Sleep(time.Second)
		node := c.Leader("t", 0)
		node.PowerLoss() // An empty log is not synced.
		time.Sleep(15 * time.Second)
		c.delete()
		c.must(nil, c.restore("t"))
		if c.startNodes(int(node.ID)); c.Leader("t", 0) == nil {
			t.Error("the restored partition has no leader")
		}
	})
}

func TestUndoRestoresTieredAndLocalRecords(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := &undoCluster{t: t, Cluster: start(t, brokertest.Nodes(3), brokertest.TieredStorage(), brokertest.Set("log.retention.check.interval.ms", "1000"),
			brokertest.Set("remote.log.deleted.topic.retention.ms", "60000"),
			brokertest.Topic("t", 1, "remote.storage.enable=true", "local.retention.ms=1000", "segment.ms=1000"))}
		produce(t, c.client(), "tiered")
		for local := int64(0); local == 0; time.Sleep(30 * time.Second) {
			starts, err := c.admin().ListLocalLogStartOffsets(t.Context(), "t")
			c.must(nil, err)
			local = starts["t"][0].Offset
		}
		produce(t, c.client(), "local")
		c.delete()
		c.must(nil, c.restore("old"))
		time.Sleep(10 * time.Minute) // the objects must not be purged
		c.expect("old", "0:tiered 1:local")
		c.must(nil, c.replace("t"))
		time.Sleep(2 * time.Minute)
		c.expect("t", "0:tiered 1:local")
	})
}

func TestDeletingATopicCuresAFullDisk(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := startUndo(t, brokertest.Set("log.dir.reserve.bytes", "1048576"), brokertest.Topic("other", 1))
		plain := kgo.ProducerBatchCompression(kgo.NoCompression())
		for range 20 {
			produce(t, c.client(plain), record)
		}
		for id := 1; id <= 3; id++ {
			c.Node(id).FillDisk(true)
		}
		c.delete()
		produce(t, c.client(plain, kgo.DefaultProduceTopic("other"), kgo.RecordDeliveryTimeout(time.Minute)), record)
		time.Sleep(5 * time.Second)
		c.must(nil, c.restore("t"))
		if leader := c.Leader("t", 0); leader != nil {
			t.Errorf("node %d leads the topic whose logs were erased, want no leader rather than an empty topic", leader.ID)
		}
	})
}

func TestDeletedTopicExpires(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := startUndo(t, brokertest.Set("log.segment.delete.delay.ms", "20000"))
		expectKeptLogs := func(want int) {
			t.Helper()
			names, err := c.Node(1).ListData()
			if c.must(nil, err); strings.Count(fmt.Sprint(names), "-kept") != want {
				t.Errorf("the data directory has %v, want %d kept logs", names, want)
			}
		}
		produce(t, c.client(), "a")
		c.delete()
		expectKeptLogs(1)
		time.Sleep(25 * time.Second)
		expectKeptLogs(0)
		if err := c.restore("t"); !errors.Is(err, kerr.UnknownTopicID) || len(c.kept()) > 0 {
			t.Errorf("after the window, restoring returned %v and %v are kept; want UNKNOWN_TOPIC_ID and none", err, c.kept())
		}
	})
}

func TestHistoryHasEachChangeOnceAndNoOrdinaryCommit(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := startUndo(t)
		admin, consumer := kadm.NewClient(c.client(kgo.ClientID("admin"))), kadm.NewClient(c.client(kgo.ClientID("admin-portal")))
		produce(t, c.client(), "a", "b")
		for offset := range int64(3) {
			c.must(nil, consumer.CommitAllOffsets(t.Context(), "g", offsetAt("t", offset)))
		}
		retention := []kadm.AlterConfig{{Name: "retention.ms", Value: new("5000000")}}
		c.must(admin.ValidateAlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "retention.ms", Value: new("1")}}, "t"))
		for _, change := range []func() (any, error){
			func() (any, error) { return admin.AlterTopicConfigs(t.Context(), retention, "t") },
			func() (any, error) { return admin.CommitOffsets(t.Context(), "g", offsetAt("t", 1)) },
			func() (any, error) { return admin.DeleteRecords(t.Context(), offsetAt("t", 1)) },
			func() (any, error) { return admin.DeleteGroups(t.Context(), "g") },
			func() (any, error) { return admin.UpdatePartitions(t.Context(), 3, "t") },
			func() (any, error) {
				return admin.AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{{Name: "plugin.login", Value: new("secret")}})
			},
		} {
			c.must(change())
			c.must(change()) // this one changes nothing
			time.Sleep(time.Second)
		}
		c.Controller().Kill()
		time.Sleep(15 * time.Second)
		history, err := changes.Read(t.Context(), c.client(), changes.Query{Principal: "ANONYMOUS"})
		c.must(nil, err)
		got := ""
		for _, each := range history.Changes {
			if each.Action != changes.Create {
				got = fmt.Sprintf("\n%s %s %s %s: %s", each.ClientID, each.Action, each.Kind, each.Name, each.Summary(9)) + got
			}
		}
		const want = `
admin configure topic t: retention.ms: (none) -> 5000000
admin reset-offsets group g: t-0: 2 -> 1
admin delete-records topic t: start offset of t-0: 0 -> 1
admin delete group g: t-0: 1 -> (none)
admin add-partitions topic t: partitions: 1 -> 3
admin configure cluster : plugin.login: (none) -> [hidden]`
		if got != want {
			t.Errorf("the history is%s\nwant%s", got, want)
		}
	})
}

func TestProtectionSurvivesUnlessARequestNamesIt(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := &undoCluster{t: t, Cluster: start(t, brokertest.Topic("t", 1, "deletion.protection.enable=true"))}
		c.must(c.admin().AlterTopicConfigsState(t.Context(), nil, "t"))
		if _, err := c.admin().DeleteTopic(t.Context(), "t"); !errors.Is(err, kerr.PolicyViolation) {
			t.Fatalf("deleting the topic after its settings were replaced: got %v, want POLICY_VIOLATION", err)
		}
		c.must(c.admin().AlterTopicConfigsState(t.Context(), []kadm.AlterConfig{{Name: "deletion.protection.enable", Value: new("false")}}, "t"))
		c.delete()
	})
}

func (c *undoCluster) replace(name string) error {
	_, err := changes.CallAny[any](c.t.Context(), c.client(), changes.OpReplace, changes.Target{TopicID: c.id, Name: name})
	time.Sleep(15 * time.Second)
	return err
}

// recreate deletes t and creates it again. It returns the name that the newer topic would be given.
func (c *undoCluster) recreate() string {
	c.delete()
	c.must(nil, c.CreateTopic("t", 1))
	topics, err := c.admin().ListTopics(c.t.Context(), "t")
	c.must(nil, errors.Join(err, topics.Error()))
	return kept.DisplacedName(kept.NeutralBase, metadata.UUID(topics["t"].ID))
}

func (c *undoCluster) expectOffsets(want map[string]int64) {
	c.t.Helper()
	offsets, err := c.admin().FetchOffsets(c.t.Context(), "g")
	got := map[string]int64{}
	offsets.Each(func(o kadm.OffsetResponse) { got[o.Topic] = o.At })
	if err != nil || !maps.Equal(got, want) {
		c.t.Errorf("the group has the offsets %v, error %v; want %v", got, err, want)
	}
}

func TestReplaceKeepsTheRecordsAndOffsetsOfBothTopics(t *testing.T) {
	for _, restoredFirst := range []bool{false, true} {
		inBubble(t, func(t *testing.T) {
			c := startUndo(t)
			produce(t, c.client(), "a", "b")
			c.must(nil, c.admin().CommitAllOffsets(t.Context(), "g", offsetAt("t", 1)))
			displaced, producer := c.recreate(), c.client()
			produce(t, producer, "x", "y")
			c.must(nil, c.admin().CommitAllOffsets(t.Context(), "g", offsetAt("t", 2)))
			if restoredFirst {
				c.must(nil, c.restore("old"))
			}
			coordinator := int(c.admin().FindGroupCoordinators(t.Context(), "g")["g"].NodeID)
			c.Node(coordinator).Kill()
			for c.replace("t") != nil { // the node may have been the controller
			}
			c.must(nil, c.replace("t")) // a retry must not swap them again
			c.startNodes(coordinator)
			if err := producer.ProduceSync(t.Context(), kgo.StringRecord("late")).FirstErr(); !errors.Is(err, kerr.UnknownTopicID) {
				t.Errorf("writing to the displaced topic's ID: got %v, want UNKNOWN_TOPIC_ID", err)
			}
			for id := 1; id <= 3; id++ {
				c.expect("t", "0:a 1:b")
				c.expect(displaced, "0:x 1:y")
				c.expectOffsets(map[string]int64{"t": 1, displaced: 2})
				c.must(nil, c.Node(id).Shutdown())
				c.startNodes(id)
			}
		})
	}
}

func TestReplaceMakesConsumersFetchTheRestoredOffsets(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := startUndo(t)
		produce(t, c.client(), "a", "b", "c")
		c.must(nil, c.admin().CommitAllOffsets(t.Context(), "g", offsetAt("t", 1)))
		displaced := c.recreate()
		produce(t, c.client(), "x", "y")
		consumer := c.client(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit())
		c.must(nil, consumer.CommitRecords(t.Context(), consumer.PollFetches(t.Context()).Records()...))
		before, _ := consumer.GroupMetadata()
		c.must(nil, c.replace("t"))
		if after, _ := consumer.GroupMetadata(); after == before {
			t.Error("the member has stayed in the group, with its position in the displaced topic")
		}
		c.expectOffsets(map[string]int64{"t": 1, displaced: 2})
	})
}

// startQuiet starts a cluster whose topic t has the offsets 2 to 3 in partition 0, and none in partition 1.
func startQuiet(t *testing.T, options ...brokertest.Option) *undoCluster {
	c := &undoCluster{t: t, Cluster: start(t, append(options, brokertest.Nodes(3), brokertest.Topic("t", 2))...)}
	produce(t, c.client(kgo.RecordPartitioner(kgo.ManualPartitioner())), "a", "b", "c")
	c.must(c.admin().DeleteRecords(t.Context(), offsetAt("t", 2)))
	return c
}

// join starts a member that reads t, and commits offset 0 for each of the partitions.
func (c *undoCluster) join(group string, partitions ...int32) *kgo.Client {
	member := c.client(kgo.ConsumerGroup(group), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit())
	time.Sleep(10 * time.Second)
	for _, index := range partitions {
		c.must(nil, member.CommitRecords(c.t.Context(), &kgo.Record{Topic: "t", Partition: index, Offset: -1, LeaderEpoch: -1}))
	}
	return member
}

func (c *undoCluster) expectPositions(group string, want map[int32]int64) {
	c.t.Helper()
	offsets, err := c.admin().FetchOffsets(c.t.Context(), group)
	got := map[int32]int64{}
	for index, o := range offsets["t"] {
		got[index] = o.At
	}
	if err != nil || !maps.Equal(got, want) {
		c.t.Errorf("group %s has the offsets %v in t, error %v; want %v", group, got, err, want)
	}
}

func TestReplaceStartsAPartitionWithoutACommitAtItsFirstRecord(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := startQuiet(t)
		var other kadm.Offsets
		other.AddOffset("t", 1, 0, -1)
		for _, group := range []string{"g", "manual"} {
			c.must(nil, c.admin().CommitAllOffsets(t.Context(), group, other))
		}
		c.join("stopped", 1).Close()
		c.recreate()
		c.join("g")
		c.join("new")
		c.join("reads-newer", 0)
		c.must(nil, c.replace("t"))
		for _, group := range []string{"g", "stopped", "reads-newer"} {
			c.expectPositions(group, map[int32]int64{0: 2, 1: 0})
		}
		c.expectPositions("manual", map[int32]int64{1: 0})
		c.expectPositions("new", nil)
	})
}

func TestRestoredOffsetsTopicHasNoStaleMembersAndNoGaps(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := startQuiet(t, brokertest.Set("offsets.topic.num.partitions", "1"))
		member := c.join("g", 1)
		c.must(nil, admintest.DeleteTopic(t.Context(), c.client(), metadata.GroupTopic))
		time.Sleep(10 * time.Second)
		member.Close() // only the newer topic records that it has left
		c.id = c.kept()[0].ID
		c.must(nil, c.replace(metadata.GroupTopic))
		c.expectPositions("g", map[int32]int64{0: 2, 1: 0})
		if described, err := c.admin().DescribeGroups(t.Context(), "g"); err != nil || described["g"].State != "Empty" {
			t.Errorf("got the group %+v, error %v; want no members", described["g"], err)
		}

		// A later coordinator keeps the members that have joined since.
		member = c.join("g")
		before, _ := member.GroupMetadata()
		c.Node(int(c.admin().FindGroupCoordinators(t.Context(), "g")["g"].NodeID)).Kill()
		time.Sleep(30 * time.Second)
		if after, _ := member.GroupMetadata(); after != before {
			t.Errorf("the member's ID changed from %s to %s in a failover", before, after)
		}
	})
}

// KafkaJS resets offsets by checking that the group is empty, joining it, and committing.
func TestHistoryHasAResetByAMemberThatFoundItsGroupEmpty(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := startUndo(t)
		c.join("g", 0).Close()
		member := c.client(kgo.ConsumerGroup("g"), kgo.DisableAutoCommit()) // It joins when it has a topic.
		for offset := range int64(3) {
			// The later descriptions are the health checks of a running consumer.
			c.must(kadm.NewClient(member).DescribeGroups(t.Context(), "g"))
			member.AddConsumeTopics("t")
			time.Sleep(10 * time.Second)
			c.must(nil, member.CommitRecords(t.Context(), &kgo.Record{Topic: "t", Offset: 9 + offset}))
		}
		time.Sleep(15 * time.Second)
		history, err := changes.Read(t.Context(), c.client(), changes.Query{Name: "g"})
		if c.must(nil, err); len(history.Changes) != 1 || history.Changes[0].Summary(9) != "t-0: 0 -> 10" {
			t.Errorf("the history is %+v, want only the reset from 0 to 10", history.Changes)
		}
	})
}

func TestReplaceRestoresAnOffsetThatWasCommittedDuringTheDeletion(t *testing.T) {
	for _, order := range [][]string{{"t", metadata.GroupTopic}, {metadata.GroupTopic, "t"}} {
		inBubble(t, func(t *testing.T) {
			c := startUndo(t, brokertest.Set("offsets.topic.num.partitions", "1"))
			admin := c.admin()
			c.must(nil, admin.CommitAllOffsets(t.Context(), "g", offsetAt("t", 1)))
			for id := 1; id <= 3; id++ {
				c.Node(id).SlowNetwork(10 * time.Millisecond) // The deletion takes effect well after its timestamp.
			}
			ctx, cancel := context.WithCancel(t.Context())
			for range 5 {
				committer := c.admin()
				go func() {
					for committer.CommitAllOffsets(ctx, "g", offsetAt("t", 1)) == nil {
						time.Sleep(time.Millisecond)
					}
				}()
			}
			c.must(admin.DeleteTopics(t.Context(), order...))
			cancel()
			time.Sleep(time.Second)
			c.create(3)
			ids := map[string]string{}
			for _, topic := range c.kept() {
				ids[topic.Name] = topic.ID
			}
			for _, name := range order {
				c.id = ids[name]
				c.must(nil, c.replace(name))
			}
			c.expectOffsets(map[string]int64{"t": 1})
		})
	}
}

func TestHistoryHasABurstOfResetsAsOneChange(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := startUndo(t, brokertest.Topic("u", 1))
		script := c.admin()
		for _, offsets := range []kadm.Offsets{offsetAt("t", 5), offsetAt("u", 6), offsetAt("t", 1), offsetAt("u", 2), offsetAt("t", 0)} {
			c.must(nil, script.CommitAllOffsets(t.Context(), "g", offsets))
			time.Sleep(time.Second)
		}
		history, err := changes.Read(t.Context(), c.client(), changes.Query{Name: "g"})
		c.must(nil, err)
		got := ""
		for _, each := range history.Changes {
			got += "[" + each.Summary(9) + "]"
		}
		if want := "[t-0: 1 -> 0][t-0: 5 -> 1, u-0: 6 -> 2]"; got != want {
			t.Errorf("the history is %s, want %s", got, want)
		}
	})
}

func TestPastOffsetsOutlastARollAndThenAreReportedAsCompacted(t *testing.T) {
	if testing.Short() {
		t.Skip("it runs a node for two simulated hours")
	}
	inBubble(t, func(t *testing.T) {
		c := &undoCluster{t: t, Cluster: start(t, brokertest.Topic("t", 1), brokertest.Set("offsets.topic.num.partitions", "1"), brokertest.Set("log.roll.ms", "3600000"))}
		commit := func(offset int64, pause time.Duration) {
			c.must(nil, c.admin().CommitAllOffsets(t.Context(), "g", offsetAt("t", offset)))
			time.Sleep(pause)
		}
		commit(1, 58*time.Minute)
		query := changes.Query{Name: "g", UntilMs: time.Now().UnixMilli() - 1}
		commit(2, 3*time.Minute)
		expect := func(want string) {
			t.Helper()
			past, err := changes.CallAny[changes.PastOffsets](t.Context(), c.client(), changes.OpPastOffsets, query)
			if got := fmt.Sprint(past.Items, past.Compacted); err != nil || got != want {
				t.Errorf("the earlier offsets are %s, error %v; want %s", got, err, want)
			}
		}
		commit(3, 2*time.Minute)
		expect("[t-0: 1 -> (none)] false")
		time.Sleep(57 * time.Minute)
		expect("[] true")
	})
}
