package restore_test

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/broker/protocol/admintest"
	"odradek/broker/record"
	"odradek/broker/tier/backup"
	"odradek/broker/tier/format"
	"odradek/broker/tier/restore"
	"odradek/broker/tier/store"
	"odradek/broker/tier/tiertest"
	"odradek/internal/admin/readonly"
)

var must = testutil.Must

func inBubble(t *testing.T, test func(*testing.T)) {
	t.Parallel()
	synctest.Test(t, test)
}

// makePlan plans with a client that can't change the cluster.
func makePlan(t *testing.T, s store.Store, c *tiertest.Cluster, o restore.Options) (*restore.Plan, error) {
	t.Helper()
	client, err := readonly.Clone(c.Client)
	must(t, err)
	defer client.Close()
	return restore.NewPlan(t.Context(), s, client, o)
}

func mustPlan(t *testing.T, s store.Store, c *tiertest.Cluster, o restore.Options) *restore.Plan {
	t.Helper()
	plan, err := makePlan(t, s, c, o)
	must(t, err)
	return plan
}

func mustRestore(t *testing.T, s store.Store, c *tiertest.Cluster, o restore.Options) *restore.Plan {
	t.Helper()
	plan := mustPlan(t, s, c, o)
	result, err := plan.Execute(t.Context(), restore.Target{Client: c.Client})
	if must(t, err); len(result.Failures)+len(result.Notes) > 0 {
		t.Fatalf("the restore returned %+v, want no failures or notes", result)
	}
	return plan
}

func wantText(t *testing.T, lines []string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if text := strings.Join(lines, "\n"); !strings.Contains(text, part) {
			t.Errorf("want %q in:\n%s", part, text)
		}
	}
}

func wantError(t *testing.T, err error, part string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), part) {
		t.Errorf("got the error %v, want one with %q", err, part)
	}
}

// wantOffsets checks all offsets of a group, each given as "topic-partition:offset".
func wantOffsets(t *testing.T, c *tiertest.Cluster, group string, want ...string) {
	t.Helper()
	offsets, err := c.Admin.FetchOffsets(t.Context(), group)
	must(t, err)
	var got []string
	for _, o := range offsets.Sorted() {
		if got = append(got, fmt.Sprintf("%s-%d:%d", o.Topic, o.Partition, o.At)); o.Metadata != "note of "+group {
			t.Errorf("the offset in %s has the metadata %q, want the original", o.Topic, o.Metadata)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("group %s has the offsets %v, want %v", group, got, want)
	}
}

func newestBackup(t *testing.T, s store.Store, series backup.Series) *backup.Backup {
	t.Helper()
	names, err := series.List(t.Context(), s)
	must(t, err)
	b, err := series.Load(t.Context(), s, names[0])
	must(t, err)
	return b
}

func deleteRecords(t *testing.T, c *tiertest.Cluster, topic string, before int64) {
	t.Helper()
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, before, -1)
	deleted, err := c.Admin.DeleteRecords(t.Context(), offsets)
	must(t, errors.Join(err, deleted.Error()))
}

func deleteTopic(t *testing.T, c *tiertest.Cluster, topic string) {
	t.Helper()
	must(t, admintest.DeleteTopic(t.Context(), c.Client, topic))
}

// startSource returns a cluster whose topic "orders" has the records a, b and c in a segment each, and
// whose group "billing" is at offset 2.
func startSource(t *testing.T, s store.Store, options ...brokertest.Option) (*tiertest.Cluster, backup.Series) {
	c := tiertest.Start(t, s, append(options, brokertest.Topic("orders", 1, tiertest.Tiered))...)
	c.Commit("billing", "orders", 0, 2)
	var report *backup.Report
	for _, value := range []string{"a", "b", "c"} {
		c.Produce(nil, "orders", 0, value)
		report = c.Backup()
	}
	return c, report.Series
}

var errInjected = errors.New("injected failure")

func TestInterruptedRestoreContinues(t *testing.T) {
	// The restore writes three segments with their indexes, and a manifest.
	for _, writes := range []int32{0, 3, 6, 7} {
		t.Run(fmt.Sprint(writes), func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				from, to := &store.Memory{}, &tiertest.Store{}
				source, _ := startSource(t, from)
				must(t, source.Close())
				c := tiertest.Start(t, to)
				var done atomic.Int32
				to.Intercept(func(operation, key string) error {
					if operation == "put" && !strings.HasSuffix(key, backup.Suffix) && !strings.HasSuffix(key, ".probe") && done.Add(1) > writes {
						return errInjected
					}
					return nil
				})
				plan := mustPlan(t, from, c, restore.Options{})
				fault := c.Inject(brokertest.Fault{Key: kmsg.OffsetCommit, Error: kerr.GroupAuthorizationFailed})
				if result, err := plan.Execute(t.Context(), restore.Target{Client: c.Client, Store: to}); err == nil && len(result.Failures) == 0 {
					t.Fatal("the restore succeeded, want it to be interrupted")
				}
				fault.Remove()
				indexes := tiertest.Keys(t, to, "", format.IndexSuffix)
				to.Intercept(func(operation, key string) error {
					if operation == "put" && slices.Contains(indexes, strings.TrimSuffix(key, format.LogSuffix)+format.IndexSuffix) {
						t.Errorf("%s was copied again, want it to be kept", key)
					}
					return nil
				})
				_, err := mustPlan(t, from, c, restore.Options{}).Execute(t.Context(), restore.Target{Client: c.Client, Store: to})
				must(t, err)
				c.WantRecords("orders", 0, "0:a", "1:b", "2:c")
				wantOffsets(t, c, "billing", "orders-0:2")
				if logs := tiertest.Keys(t, to, "", format.LogSuffix); len(logs) != 3 {
					t.Errorf("the target's store has the segments %v, want 3", logs)
				}
			})
		})
	}
}

func TestPlanRejectsRecordsForUntieredTopic(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := tiertest.Load(t, "testdata/bucket-1")
		plan := mustPlan(t, s, tiertest.Start(t, &store.Memory{}), restore.Options{Settings: map[string]string{"remote.storage.enable": "false"}})
		wantText(t, plan.Problems, "contradicts remote.storage.enable")
	})
}

func TestCopiesOfAbandonedRestoreAreNotATopic(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		from, to := &store.Memory{}, &store.Memory{}
		source, _ := startSource(t, from)
		must(t, source.Close())
		c := tiertest.Start(t, to, brokertest.Topic("own", 1))
		plan := mustPlan(t, from, c, restore.Options{Topics: []string{"orders"}})
		c.Inject(brokertest.Fault{Key: kmsg.CreateTopics, Error: kerr.TopicAuthorizationFailed})
		if result, err := plan.Execute(t.Context(), restore.Target{Client: c.Client, Store: to}); err == nil && len(result.Failures) == 0 {
			t.Fatal("the restore succeeded, want it to be interrupted")
		}
		must(t, c.Close())
		plan = mustPlan(t, to, tiertest.Start(t, &store.Memory{}), restore.Options{})
		wantText(t, plan.Missing, "The topic orders of a restore that did not finish")
		if len(plan.Topics) != 1 {
			t.Errorf("the plan has %d topics, want only the cluster's own", len(plan.Topics))
		}
	})
}

func TestRerunKeepsNewRecordsAndOffsets(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &tiertest.Store{}
		source, series := startSource(t, s)
		must(t, source.Close())
		c := tiertest.Start(t, s)
		s.Intercept(func(operation, key string) error {
			isSource := strings.HasPrefix(key, series.ClusterID)
			if isSource && (operation != "get" || strings.HasSuffix(key, format.LogSuffix)) {
				t.Errorf("%s of %s, want no change of the source and no download of its records", operation, key)
			}
			return nil
		})
		mustRestore(t, s, c, restore.Options{})
		c.Produce(nil, "orders", 0, "d")
		c.Commit("billing", "orders", 0, 4)
		for _, o := range []restore.Options{{}, {Topics: []string{"orders"}}} {
			plan := mustPlan(t, s, c, o)
			if !plan.Topics[0].Restored || plan.Source != series {
				t.Errorf("%+v: the plan is from %s with %+v, want the source and a topic that is already restored", o, plan.Source, plan.Topics[0])
			}
			if result, err := plan.Execute(t.Context(), restore.Target{Client: c.Client}); err != nil || len(result.Failures) > 0 || len(result.Notes) != 1 {
				t.Errorf("%+v: the restore returned %+v and %v, want only the note about the group's offset", o, result, err)
			}
		}
		c.Backup()
		_, err := makePlan(t, s, c, restore.Options{Topics: []string{"orders"}, Rename: "saved"})
		wantError(t, err, "the target") // its topic has a record that the source lacks
		for _, key := range tiertest.Keys(t, s, format.ClusterPrefix(series.ClusterID), "") {
			must(t, s.Memory.Delete(t.Context(), key))
		}
		c.WantRecords("orders", 0, "0:a", "1:b", "2:c", "3:d")
		wantOffsets(t, c, "billing", "orders-0:4")
	})
}

func TestRestoreDeletedTopicIntoItsCluster(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		c, series := startSource(t, s, brokertest.Set("remote.log.deleted.topic.retention.ms", "60000"))
		original := newestBackup(t, s, series).Topics[0].ID.String()
		wantText(t, mustPlan(t, s, c, restore.Options{Topics: []string{"orders"}}).Problems, "already has a topic orders")
		mustRestore(t, s, c, restore.Options{Topics: []string{"orders"}, Rename: "copy"})

		deleteTopic(t, c, "orders")
		for range 2 {
			mustRestore(t, s, c, restore.Options{Topics: []string{"orders"}})
		}
		wantOffsets(t, c, "billing", "orders-0:2")
		deleteTopic(t, c, "orders")
		c.Backup()
		_, err := makePlan(t, s, c, restore.Options{Topics: []string{"orders"}})
		wantError(t, err, "choose one with --topic ID")
		mustRestore(t, s, c, restore.Options{Topics: []string{original}})

		time.Sleep(65 * time.Second)
		if segments := tiertest.Keys(t, s, "", format.LogSuffix); len(segments) != 6 {
			t.Errorf("after the purge, the store has the segments %v, want those of two topics", segments)
		}
		c.WantRecords("orders", 0, "0:a", "1:b", "2:c")
		c.WantRecords("copy", 0, "0:a", "1:b", "2:c")
	})
}

func TestRestoreCombinesBackupWithManifests(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &tiertest.Store{}
		source, series := startSource(t, s, brokertest.Set("log.retention.ms", "-1"))
		// Only the backup shows this deletion.
		s.Intercept(func(_, key string) error {
			if strings.HasSuffix(key, format.ManifestSuffix) {
				return errInjected
			}
			return nil
		})
		deleteRecords(t, source, "orders", 2)
		_, err := backup.Now(t.Context(), source.Client, backup.Options{SkipUploads: true}, nil)
		must(t, err)
		// Only manifests show these records.
		backups := tiertest.Keys(t, s, series.Prefix(), "")
		manifest := tiertest.Keys(t, s, "", format.ManifestSuffix)[0]
		stale := strings.TrimSuffix(manifest, path.Base(manifest))
		s.Intercept(func(operation, key string) error {
			if operation != "get" && strings.HasPrefix(key, stale) {
				return errInjected
			}
			return nil
		})
		_, err = source.Admin.UpdatePartitions(t.Context(), 4, "orders")
		must(t, errors.Join(err, source.CreateTopic("late", 1, tiertest.Tiered)))
		source.Produce(source.NewClient(), "orders", 1, "added")
		source.Produce(nil, "late", 0, "z")
		source.Backup()
		must(t, source.Close())
		s.Intercept(nil)
		for _, key := range tiertest.Keys(t, s, series.Prefix(), "")[len(backups):] {
			must(t, s.Delete(t.Context(), key))
		}

		time.Sleep(5 * time.Second)
		c := tiertest.Start(t, s, brokertest.Set("log.retention.ms", "1000"))
		short := mustPlan(t, s, c, restore.Options{Settings: map[string]string{"retention.ms": "1000"}})
		wantText(t, short.Warnings, "orders: retention (retention.ms=1000, retention.bytes=-1) will immediately delete")
		plan := mustRestore(t, s, c, restore.Options{})
		wantText(t, plan.Warnings, "late is not in the backup", "It gets the 4 partitions")
		wantText(t, plan.Changes, "orders: it gets retention.ms=-1")
		time.Sleep(5 * time.Second)
		c.WantRecords("orders", 0, "2:c")
		c.WantRecords("orders", 1, "0:added")
		c.Produce(nil, "orders", 3, "in the last partition")
		c.WantRecords("late", 0, "0:z")
	})
}

func TestDamagedPartitionNeedsConsent(t *testing.T) {
	remove := func(suffix string, i int) func(*testing.T, store.Store) {
		return func(t *testing.T, s store.Store) { must(t, s.Delete(t.Context(), tiertest.Keys(t, s, "", suffix)[i])) }
	}
	truncate := func(suffix string) func(*testing.T, store.Store) {
		return func(t *testing.T, s store.Store) {
			tiertest.Edit(t, s, tiertest.Keys(t, s, "", suffix)[0], func(b []byte) []byte { return b[:len(b)-1] })
		}
	}
	for name, test := range map[string]struct {
		damage func(*testing.T, store.Store)
		// missing is part of the plan, as a warning if no record is missing.
		missing string
		want    []string
	}{
		"missing first segment": {remove(format.LogSuffix, 0), "the offsets 0 to 0", []string{"1:b", "2:c", "3:new"}},
		"missing segment":       {remove(format.LogSuffix, 1), "the offsets 1 to 1", []string{"0:a", "2:c", "3:new"}},
		"missing last segment":  {remove(format.LogSuffix, 2), "the offsets 2 to 2", []string{"0:a", "1:b", "3:new"}},
		"truncated segment":     {truncate(format.LogSuffix), "the offsets 0 to 0", []string{"1:b", "2:c", "3:new"}},
		"missing index":         {remove(format.IndexSuffix, 1), "", []string{"0:a", "1:b", "2:c", "3:new"}},
		"missing manifest":      {remove(format.ManifestSuffix, 0), "rebuilt from its segments", []string{"0:a", "1:b", "2:c", "3:new"}},
		"corrupt manifest":      {truncate(format.ManifestSuffix), "rebuilt from its segments", []string{"0:a", "1:b", "2:c", "3:new"}},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				s := &store.Memory{}
				source, _ := startSource(t, s)
				time.Sleep(2 * time.Second) // for the deletion of old manifests
				must(t, source.Close())
				test.damage(t, s)
				c := tiertest.Start(t, s)
				_, err := mustPlan(t, s, c, restore.Options{}).Execute(t.Context(), restore.Target{Client: c.Client})
				wantError(t, err, "--allow-missing")
				plan := mustRestore(t, s, c, restore.Options{AllowMissing: true})
				wantText(t, slices.Concat(plan.Missing, plan.Warnings), test.missing)
				c.WantRecords("orders", 0, test.want[:len(test.want)-1]...) // a consumer reaches the end
				wantIntact(t, s, c)
				c.Produce(nil, "orders", 0, "new")
				c.WantRecords("orders", 0, test.want...)
			})
		})
	}
}

// A listing does not show this damage, so only the copy finds it.
func TestRestoreContinuesPastCorruptSegmentWithConsent(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &tiertest.Store{}
		source, _ := startSource(t, s)
		time.Sleep(2 * time.Second) // for the deletion of old manifests
		must(t, source.Close())
		segments := tiertest.Keys(t, s, "", format.LogSuffix)
		tiertest.Edit(t, s, segments[1], func(b []byte) []byte {
			b[len(b)-1] ^= 1
			return b
		})
		to := &store.Memory{}
		c := tiertest.Start(t, to)
		target := restore.Target{Client: c.Client, Store: to}
		result, err := mustPlan(t, s, c, restore.Options{}).Execute(t.Context(), target)
		must(t, err)
		wantText(t, result.Failures, "topic orders", "--allow-missing")
		var downloads atomic.Int32
		s.Intercept(func(operation, key string) error {
			if operation == "get" && key == segments[2] {
				downloads.Add(1)
			}
			return nil
		})
		plan := mustPlan(t, s, c, restore.Options{AllowMissing: true})
		wantText(t, plan.Missing, "orders-0: records are missing")
		if n := downloads.Load(); n != 1 {
			t.Errorf("the plan downloaded the intact segment %d times, want once", n)
		}
		_, err = plan.Execute(t.Context(), target)
		must(t, err)
		c.Produce(nil, "orders", 0, "new")
		c.WantRecords("orders", 0, "0:a", "2:c", "3:new")
	})
}

func TestUnsuitableTargetIsRejected(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := tiertest.Load(t, "testdata/bucket-1")
		c := tiertest.Start(t, &store.Memory{}, brokertest.Topic("other", 1), brokertest.Topic("_schemas", 1))
		c.Produce(nil, "_schemas", 0, "own")
		plan := mustPlan(t, s, c, restore.Options{ReplicationFactor: 2})
		wantText(t, plan.Problems, "not empty: it has the topics other", "no authorizer", "content of its own", "orders: the target rejects the topic")
		_, err := mustPlan(t, s, c, restore.Options{Topics: []string{"orders"}}).Execute(t.Context(), restore.Target{Client: c.Client})
		wantError(t, err, "not the target cluster's store")
		if topics, err := c.Admin.ListTopics(t.Context()); err != nil || topics.Has("orders") {
			t.Errorf("the cluster has the topics %v (error %v), want no restored one", topics.Names(), err)
		}
		for part, o := range map[string]restore.Options{
			"no cluster with the topics typo": {Topics: []string{"typo"}},
			"with the ID typo":                {Cluster: "typo"},
			"with the backup typo":            {Backup: "typo"},
			"can't be skipped":                {Skip: []string{"typo"}},
			"exactly one topic":               {Rename: "new"},
		} {
			_, err := makePlan(t, s, c, o)
			wantError(t, err, part)
		}
	})
}

func TestSourceIsChosenAmongClusters(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		first, old := startSource(t, s)
		names, err := old.List(t.Context(), s)
		must(t, err)
		first.Commit("billing", "orders", 0, 3)
		first.Backup()
		must(t, first.Close())
		tiertest.Start(t, s).Backup() // an empty cluster is no candidate

		// The target has the source's cluster ID, as after a reinstallation.
		c := tiertest.Start(t, s)
		own := c.Backup().Series
		for _, key := range tiertest.Keys(t, s, format.ClusterPrefix(old.ClusterID), "") {
			must(t, s.Copy(t.Context(), key, strings.Replace(key, old.ClusterID, own.ClusterID, 1)))
		}
		_, err = makePlan(t, s, c, restore.Options{})
		wantError(t, err, "choose one with --cluster")
		mustRestore(t, s, c, restore.Options{Cluster: own.ClusterID, Backup: names[0]})
		c.WantRecords("orders", 0, "0:a", "1:b", "2:c")
		wantOffsets(t, c, "billing", "orders-0:2")
	})
}

func TestProducerIDThatAClientInventedDoesNotPreventARestore(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		source, _ := startSource(t, s)
		b := record.NewBuilder()
		b.ProducerID, b.ProducerEpoch, b.BaseSequence = 1<<40-2, 0, 0
		b.Append(record.Record{Timestamp: time.Now().UnixMilli(), Value: []byte("d")})
		batch, err := b.Build()
		must(t, err)
		topics, err := source.Admin.ListTopics(t.Context(), "orders")
		must(t, err)
		produced, err := (&kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 1000, Topics: []kmsg.ProduceRequestTopic{
			{Topic: "orders", TopicID: topics["orders"].ID, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}},
		}}).RequestWith(t.Context(), source.Client)
		must(t, err)
		must(t, kerr.ErrorForCode(produced.Topics[0].Partitions[0].ErrorCode))
		source.Backup()
		must(t, source.Close())
		c := tiertest.Start(t, s)
		mustRestore(t, s, c, restore.Options{})
		c.WantRecords("orders", 0, "0:a", "1:b", "2:c", "3:d")
	})
}

func TestRestoredProducersDoNotShadowTheTargets(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		source, _ := startSource(t, s)
		c := tiertest.Start(t, s)
		sourceID, _, sourceErr := source.Client.ProducerID(t.Context())
		if id, _, err := c.Client.ProducerID(t.Context()); id != sourceID || errors.Join(err, sourceErr) != nil {
			t.Fatalf("the producers have the IDs %d and %d (errors %v, %v), want the same", sourceID, id, sourceErr, err)
		}
		mustRestore(t, s, c, restore.Options{Topics: []string{"orders"}})
		c.Produce(nil, "orders", 0, "same sequence as a")
		c.WantRecords("orders", 0, "0:a", "1:b", "2:c", "3:same sequence as a")
	})
}

func TestGroupWithMembersIsReported(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		startSource(t, s)
		c := tiertest.Start(t, s, brokertest.Topic("other", 1))
		c.Produce(nil, "other", 0, "a")
		member := c.NewClient(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("other"))
		must(t, member.PollFetches(t.Context()).Err())
		result, err := mustPlan(t, s, c, restore.Options{Topics: []string{"orders"}}).Execute(t.Context(), restore.Target{Client: c.Client})
		must(t, err)
		wantText(t, result.Failures, "group billing were not restored, because it has members")
		member.Close()
	})
}
