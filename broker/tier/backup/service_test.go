package backup_test

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/broker/coord"
	"odradek/broker/protocol/backuprpc"
	"odradek/broker/tier/backup"
	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
	"odradek/broker/tier/tiertest"
	"odradek/internal/admin/readonly"
)

var (
	must        = testutil.Must
	errInjected = errors.New("injected failure")
	everySecond = brokertest.Set("remote.backup.interval.ms", "1000")
	orders      = brokertest.Topic("orders", 1, tiertest.Tiered)
)

func inBubble(t *testing.T, test func(*testing.T)) {
	t.Parallel()
	synctest.Test(t, test)
}

func list(t *testing.T, s store.Store, series backup.Series) []backup.Name {
	t.Helper()
	names, err := series.List(t.Context(), s)
	must(t, err)
	return names
}

func newest(t *testing.T, s store.Store, series backup.Series) *backup.Backup {
	t.Helper()
	b, err := series.Load(t.Context(), s, list(t, s, series)[0])
	must(t, err)
	return b
}

func TestPeriodicBackupsFollowChangesAndSpareOtherSeries(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		c := tiertest.Start(t, s, everySecond, orders)
		report := c.Backup()
		series, other := report.Series, backup.Series{ClusterID: report.Series.ClusterID, ID: "other"}
		for i := range 40 {
			must(t, s.Copy(t.Context(), report.Key(), fmt.Sprintf("%s%020d-%015d-%016x.backup", other.Prefix(), 0, i, 0)))
		}
		time.Sleep(5 * time.Second)
		if names := list(t, s, series); names[0] != report.Name {
			t.Errorf("without a change, the backups are %v, want none after %s", names, report.Name)
		}
		for offset := range int64(30) {
			c.Commit("billing", "orders", 0, offset)
			time.Sleep(2 * time.Second)
		}
		names := list(t, s, series)
		if len(names) != 25 || !slices.Contains(names, report.Name) || len(list(t, s, other)) != 40 {
			t.Errorf("the series has %v and the other one %d backups, want 24 periodic ones with the manual one, and 40", names, len(list(t, s, other)))
		}
		if got := newest(t, s, series).Topics[0].Offsets; len(got) != 1 || got[0].Offset != 29 {
			t.Errorf("the newest backup has the offsets %+v, want 29", got)
		}
	})
}

func TestOffsetsAreReadBeforeUploadsAndSchemasAfter(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &tiertest.Store{}
		c := tiertest.Start(t, s, orders, brokertest.Topic("_schemas", 1))
		c.Produce(nil, "orders", 0, "a")
		c.Commit("billing", "orders", 0, 1)
		s.Intercept(func(_, key string) error {
			if strings.HasSuffix(key, format.LogSuffix) {
				c.Commit("billing", "orders", 0, 2)
				c.Produce(nil, "_schemas", 0, "schema")
			}
			return nil
		})
		b := newest(t, s, c.Backup().Series)
		if got := b.Topics[1].Offsets; got[0].Offset != 1 || len(b.Schemas) != 1 {
			t.Errorf("the backup has the offsets %+v and %d schemas, want offset 1 from before the upload, and the schema from during it", got, len(b.Schemas))
		}
	})
}

func TestUnavailableCoordinatorKeepsItsPreviousOffsets(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		c := tiertest.Start(t, s, brokertest.Nodes(3), orders, brokertest.Set("offsets.topic.replication.factor", "1"), brokertest.Set("offsets.topic.num.partitions", "3"))
		for _, group := range []string{"a", "b", "c"} { // one in each shard
			c.Commit(group, "orders", 0, 1)
		}
		complete := c.Backup()
		var lost string
		for _, group := range []string{"a", "b", "c"} {
			if c.Commit(group, "orders", 0, 2); c.Leader("__consumer_offsets", int(coord.PartitionFor(group, 3))).ID == 1 {
				lost = group
			}
		}
		c.Node(1).Kill() // which also made the backups
		time.Sleep(15 * time.Second)
		for range 2 {
			report, err := backup.Now(t.Context(), c.NewClient(), backup.Options{}, nil)
			if must(t, err); report.Failures() != 1 || !report.Name.Partial() || report.Gaps[0].AsOfMs != complete.Name.TimeMs() {
				t.Fatalf("the report is %+v, want one gap that is filled from %s", report, complete.Name)
			}
		}
		offsets := newest(t, s, complete.Series).Topics[0].Offsets
		if len(offsets) != 3 || slices.ContainsFunc(offsets, func(o backup.Offset) bool { return (o.Offset == 1) != (o.Group == lost) }) {
			t.Errorf("the backup has the offsets %+v, want 1 for group %s, and 2 for the others", offsets, lost)
		}
	})
}

func TestFailuresAreReported(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &tiertest.Store{}
		c := tiertest.Start(t, s, brokertest.Nodes(2), brokertest.Topic("orders", 2, tiertest.Tiered))
		c.Produce(nil, "orders", 0, "a")
		c.Produce(nil, "orders", 1, "b")
		now := func() (*backup.Report, error) {
			return backup.Now(t.Context(), c.Client, backup.Options{UploadTimeout: 3 * time.Second}, nil)
		}
		wantFailure := func(partition int, text string) {
			t.Helper()
			report, err := now()
			if must(t, err); report.Failures() != 1 || !strings.Contains(report.Partitions[partition].Error, text) {
				t.Errorf("the report is %+v, want only partition %d to fail, with %q", report, partition, text)
			}
		}
		failPuts := func(part string) {
			s.Intercept(func(operation, key string) error {
				if operation == "put" && strings.Contains(key, part) {
					return errInjected
				}
				return nil
			})
		}
		failPuts("/1/")
		wantFailure(1, errInjected.Error())
		failPuts(backup.Suffix)
		if _, err := now(); err == nil || !strings.Contains(err.Error(), errInjected.Error()) {
			t.Errorf("Now = %v while the backup can't be written, want the store's error", err)
		}
		s.Intercept(nil)

		older := func(node int) {
			c.Inject(brokertest.Fault{Key: kmsg.AlterReplicaLogDirs, Node: node, Respond: func(req kmsg.Request) kmsg.Response { return req.ResponseKind() }})
		}
		older(2)
		wantFailure(slices.IndexFunc([]int{0, 1}, func(i int) bool { return c.Leader("orders", i).ID == 2 }), "does not support backups")
		older(1)
		if _, err := now(); !errors.Is(err, backuprpc.ErrUnsupported) {
			t.Errorf("Now = %v with an older broker, want ErrUnsupported", err)
		}
	})
}

func TestCallsNeedPermissions(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := tiertest.Start(t, &store.Memory{}, brokertest.Set("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
			brokertest.Set("allow.everyone.if.no.acl.found", "true"))
		wantAllowed := func(client *kgo.Client, want ...backuprpc.Operation) {
			t.Helper()
			var got []backuprpc.Operation
			for op := backuprpc.Describe; op <= backuprpc.Find; op++ {
				resp, err := client.Broker(1).Request(t.Context(), backuprpc.Request(op, []byte("malformed")))
				if err == nil {
					_, err = backuprpc.Result(resp.(*kmsg.AlterReplicaLogDirsResponse))
				}
				if errors.Is(err, kerr.InvalidRequest) {
					got = append(got, op)
				} else if !errors.Is(err, kerr.ClusterAuthorizationFailed) && !errors.Is(err, readonly.ErrWrite) {
					t.Errorf("operation %d: got %v, want it to be denied or found malformed", op, err)
				}
			}
			if !slices.Equal(got, want) {
				t.Errorf("the operations %v are allowed, want %v", got, want)
			}
		}
		dryRun, err := readonly.Clone(c.Client)
		must(t, err)
		defer dryRun.Close()
		wantAllowed(dryRun, backuprpc.Describe)
		_, err = c.Admin.CreateACLs(t.Context(), kadm.NewACLs().Clusters().ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:ANONYMOUS").Operations(kadm.OpAlter))
		must(t, err)
		wantAllowed(c.Client, backuprpc.Describe, backuprpc.Run)
		_, err = c.Admin.CreateACLs(t.Context(), kadm.NewACLs().Clusters().ResourcePatternType(kadm.ACLPatternLiteral).Deny("User:ANONYMOUS").Operations(kadm.OpAlter))
		must(t, err)
		wantAllowed(c.Client)
	})
}

func TestDeletedTopicIsPurgedAfterItsGracePeriod(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &tiertest.Store{}
		c := tiertest.Start(t, s, orders, brokertest.Set("remote.log.deleted.topic.retention.ms", "10000"), brokertest.Set("remote.log.storage.timeout.ms", "1000"))
		c.Produce(nil, "orders", 0, "a")
		c.Backup()
		segment := tiertest.Keys(t, s, "", format.LogSuffix)[0]
		prefix := segment[:strings.LastIndex(segment, "/")+1]
		var mu sync.Mutex
		var deleted []string
		s.Intercept(func(operation, key string) error {
			mu.Lock()
			defer mu.Unlock()
			if operation == "delete" {
				deleted = append(deleted, key)
			}
			return nil
		})
		_, err := c.Admin.DeleteTopic(t.Context(), "orders")
		must(t, err)
		after := func(seconds time.Duration, objects, tombstones int) {
			t.Helper()
			time.Sleep(seconds * time.Second)
			cluster, err := backup.Describe(t.Context(), c.Client)
			if keys := tiertest.Keys(t, s, prefix, ""); err != nil || len(keys) != objects || len(cluster.Deleted) != tombstones {
				t.Fatalf("got the objects %v and the tombstones %v (error %v), want %d and %d", keys, cluster.Deleted, err, objects, tombstones)
			}
		}
		after(9, 3, 1)
		after(8, 0, 1)
		must(t, store.PutBytes(t.Context(), s, segment, []byte("a late upload")))
		after(9, 0, 1)
		after(5, 0, 0)
		mu.Lock()
		defer mu.Unlock()
		if !strings.HasSuffix(deleted[0], format.ManifestSuffix) {
			t.Errorf("the objects were deleted in the order %v, want the manifest first", deleted)
		}
	})
}

func verify(t *testing.T, s store.Store, records bool) *backup.Verification {
	t.Helper()
	series, err := backup.SelectSeries(t.Context(), s, "")
	must(t, err)
	v, err := backup.Verify(t.Context(), s, backup.VerifyOptions{Series: series, Records: records, WithoutRecords: []string{"plain"}})
	must(t, err)
	return v
}

func TestVerifyFindsEveryDamagedObject(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		const bucket = "../restore/testdata/bucket-1"
		for _, key := range tiertest.Keys(t, tiertest.Load(t, bucket), "", "") {
			for damage, edit := range map[string]func([]byte) []byte{
				"truncated": func(b []byte) []byte { return b[:len(b)-1] },
				"changed":   func(b []byte) []byte { b[3]++; return b }, // in a segment, no batch's CRC covers this
				"missing":   nil,
			} {
				s := tiertest.Load(t, bucket)
				if edit != nil {
					tiertest.Edit(t, s, key, edit)
				} else if must(t, s.Delete(t.Context(), key)); strings.HasSuffix(key, backup.Suffix) {
					continue // like one that has expired
				}
				v := verify(t, s, damage == "changed")
				// The problems of the deleted topic are notes.
				found := strings.Join(slices.Concat(v.Problems, v.Notes), "\n")
				if !strings.Contains(found, path.Dir(key)) || len(v.Problems) == 0 && !strings.Contains(found, "deleted topic gone") {
					t.Errorf("%s is %s: Verify = %+v, want a problem with it", key, damage, v)
				}
			}
		}
	})
}

func TestVerifyFailsWithoutAnyBackup(t *testing.T) {
	s := tiertest.Load(t, "../restore/testdata/bucket-1")
	for _, key := range tiertest.Keys(t, s, "", backup.Suffix) {
		must(t, s.Delete(t.Context(), key))
	}
	if v := verify(t, s, false); len(v.Problems) != 1 || !strings.Contains(v.Problems[0], "no intact backup") {
		t.Errorf("got problems %q, want only the missing backup", v.Problems)
	}
}

func TestVerifyToleratesARunningCluster(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &tiertest.Store{}
		c := tiertest.Start(t, s, orders)
		for _, value := range []string{"a", "b"} {
			c.Produce(nil, "orders", 0, value)
			c.Backup()
		}
		first := tiertest.Keys(t, s, "", format.IndexSuffix)[0]
		s.Intercept(func(_, key string) error {
			if key == first {
				s.Intercept(nil)
				var offsets kadm.Offsets
				offsets.AddOffset("orders", 0, 1, -1)
				_, err := c.Admin.DeleteRecords(t.Context(), offsets)
				time.Sleep(time.Minute)
				return errors.Join(err, store.PutBytes(t.Context(), s, path.Dir(key)+"/orphan", []byte("1234")))
			}
			return nil
		})
		if v := verify(t, s, true); len(v.Problems) > 0 || v.Segments != 1 || v.Unreferenced != 1 || v.UnreferencedBytes != 4 {
			t.Errorf("Verify = %+v, want the one segment that is left, one unreferenced object, and no problems", v)
		}
		s.Intercept(func(string, string) error { return errInjected })
		if _, err := backup.Verify(t.Context(), s, backup.VerifyOptions{Series: []backup.Series{{ClusterID: first[:strings.Index(first, "/")]}}}); !errors.Is(err, errInjected) {
			t.Errorf("Verify = %v while the store fails, want that error, and no verdict", err)
		}
	})
}

func TestBackupChecksTheStoreWhileUploadsAreDisabled(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		c := tiertest.Start(t, s, orders)
		disableUploads := func(value string) {
			_, err := c.Admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "remote.log.copy.disable", Value: &value}}, "orders")
			must(t, err)
			time.Sleep(time.Second)
		}
		c.Produce(nil, "orders", 0, "a")
		c.Backup()
		disableUploads("true")
		c.Produce(nil, "orders", 0, "b")
		if got := c.Backup().Partitions[0]; got.End != 1 || got.Unstable != 0 {
			t.Errorf("the backup covers %+v, want only the first record, and no open transaction", got)
		}
		must(t, s.Delete(t.Context(), tiertest.Keys(t, s, "", format.LogSuffix)[0]))
		report, err := backup.Now(t.Context(), c.Client, backup.Options{}, nil)
		if must(t, err); !strings.Contains(report.Partitions[0].Error, "lacks offsets 0 to 0") {
			t.Errorf("the report is %+v, want the loss of offset 0", report)
		}
		disableUploads("false")
		c.Backup()
	})
}

func TestBackupNamesEveryLostRange(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		c := tiertest.Start(t, s, orders)
		for _, value := range []string{"a", "b", "c"} {
			c.Produce(nil, "orders", 0, value)
			c.Backup()
		}
		_, err := c.Admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "remote.log.copy.disable", Value: new("true")}}, "orders")
		must(t, err)
		time.Sleep(time.Second)
		keys := tiertest.Keys(t, s, "", format.LogSuffix)
		must(t, s.Delete(t.Context(), keys[0]))
		must(t, s.Delete(t.Context(), keys[2]))
		report, err := backup.Now(t.Context(), c.Client, backup.Options{}, nil)
		must(t, err)
		if got := report.Partitions[0].Error; !strings.Contains(got, "offsets 0 to 0") || !strings.Contains(got, "offsets 2 to 2") {
			t.Errorf("got the error %q, want the loss of the offsets 0 and 2", got)
		}
	})
}

func TestBackupThatReadsBackRepairsAChangedByte(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		c := tiertest.Start(t, s, orders)
		c.Produce(nil, "orders", 0, "a")
		c.Backup()
		tiertest.Edit(t, s, tiertest.Keys(t, s, "", format.LogSuffix)[0], flipLast)
		report, err := backup.Now(t.Context(), c.Client, backup.Options{ReadBack: true}, nil)
		must(t, err)
		if v := verify(t, s, true); report.Failures()+len(v.Problems) > 0 || v.Records != 1 {
			t.Errorf("the report is %+v and Verify = %+v, want one intact record", report, v)
		}
	})
}

func flipLast(b []byte) []byte { b[len(b)-1]++; return b }

func TestBackupRepairsACorruptManifest(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		c := tiertest.Start(t, s, orders)
		c.Produce(nil, "orders", 0, "a")
		c.Backup()
		tiertest.Edit(t, s, tiertest.Keys(t, s, "", format.ManifestSuffix)[0], func(b []byte) []byte { b[len(b)/2]++; return b })
		c.Backup()
		if v := verify(t, s, true); len(v.Problems) > 0 || v.Records != 1 {
			t.Errorf("Verify = %+v, want one intact record", v)
		}
	})
}

func TestBackupFailsIfOnlyAFollowerKnowsOfCorruption(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &tiertest.Store{}
		c := tiertest.Start(t, s, brokertest.Nodes(3), brokertest.Set("log.retention.check.interval.ms", "1000"),
			brokertest.Topic("orders", 1, tiertest.Tiered, "segment.ms=1000", "local.retention.ms=20000"))
		for _, value := range []string{"a", "b"} {
			c.Produce(nil, "orders", 0, value)
			time.Sleep(2 * time.Second)
			c.Backup()
		}
		follower := c.Node(c.Leader("orders", 0).ID%3 + 1)
		must(t, follower.Shutdown())
		time.Sleep(30 * time.Second) // the other replicas delete their copies
		tiertest.Edit(t, s, tiertest.Keys(t, s, "", format.LogSuffix)[0], flipLast)
		s.Intercept(func(operation, key string) error {
			if operation == "put" && !strings.HasSuffix(key, backup.Suffix) {
				return errInjected
			}
			return nil
		})
		must(t, follower.Start())
		time.Sleep(10 * time.Second)
		report, err := backup.Now(t.Context(), c.Client, backup.Options{UploadTimeout: 5 * time.Second}, nil)
		must(t, err)
		if got := report.Partitions[0].Error; !strings.Contains(got, "lacks offsets 0 to 0") {
			t.Errorf("the partition's error is %q, want the corrupt offsets", got)
		}
	})
}

// No backup shows the uploads, as if the cluster was lost soon after them.
func TestVerifyFailsIfTheNewestManifestIsLost(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &tiertest.Store{}
		c := tiertest.Start(t, s, orders)
		first := c.Backup()
		s.Intercept(func(operation, key string) error {
			if operation == "delete" && strings.HasSuffix(key, format.ManifestSuffix) {
				return errInjected
			}
			return nil
		})
		for _, value := range []string{"a", "b"} {
			c.Produce(nil, "orders", 0, value)
			c.Backup()
		}
		must(t, c.Close())
		for _, key := range tiertest.Keys(t, s, "", backup.Suffix) {
			if key != first.Key() {
				must(t, s.Memory.Delete(t.Context(), key))
			}
		}
		for _, key := range slices.Backward(tiertest.Keys(t, s, "", format.ManifestSuffix)) {
			must(t, s.Memory.Delete(t.Context(), key))
			if v := verify(t, s, false); len(v.Problems) != 1 || !strings.Contains(v.Problems[0], "--allow-missing") {
				t.Errorf("without %s, got the problems %q, want the segments that no manifest lists", key, v.Problems)
			}
		}
	})
}

func TestTopicThatIsTieredDuringABackupIsNotCovered(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &tiertest.Store{}
		c := tiertest.Start(t, s, orders, brokertest.Topic("late", 1))
		c.Produce(nil, "orders", 0, "a")
		c.Produce(nil, "late", 0, "b")
		s.Intercept(func(_, key string) (err error) {
			if strings.HasSuffix(key, format.LogSuffix) {
				_, err = c.Admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "remote.storage.enable", Value: new("true")}}, "late")
			}
			return err
		})
		if report := c.Backup(); report.Summary.TieredTopics != 2 || !slices.Equal(report.Lacking(), []string{"late"}) {
			t.Errorf("the report is %+v, want two tiered topics, of which late is not covered", report)
		}
	})
}

func TestLatestBackupWinsAfterARollback(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		c := tiertest.Start(t, s, orders)
		first := c.Backup()
		abandoned := fmt.Sprintf("%s%020d-%015d-%016x.backup", first.Series.Prefix(), 1000, time.Now().Add(time.Hour).UnixMilli(), 0)
		must(t, s.Copy(t.Context(), first.Key(), abandoned))
		c.Commit("billing", "orders", 0, 1)
		c.Backup()
		if b := newest(t, s, first.Series); len(b.Topics[0].Offsets) != 1 {
			t.Errorf("the newest backup is %s, want the one with the later commit", b.Name)
		}
	})
}

func TestIdleClusterReplacesCorruptBackup(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		c := tiertest.Start(t, s, everySecond, orders, brokertest.Set("remote.log.sweep.interval.ms", "2000"))
		series := c.Backup().Series
		time.Sleep(5 * time.Second)
		for _, key := range tiertest.Keys(t, s, "", backup.Suffix) {
			tiertest.Edit(t, s, key, flipLastByte)
		}
		time.Sleep(10 * time.Second)
		if _, err := series.Load(t.Context(), s, list(t, s, series)[0]); err != nil {
			t.Errorf("loading the newest backup failed with %v, want an intact one", err)
		}
	})
}

func TestVerifyExcusesDeletedTopicOnlyOnceItsPurgeIsDue(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		c := tiertest.Start(t, s, orders, brokertest.Set("remote.log.deleted.topic.retention.ms", "3600000"))
		c.Produce(nil, "orders", 0, "a")
		c.Backup()
		_, err := c.Admin.DeleteTopic(t.Context(), "orders")
		must(t, err)
		c.Backup()
		must(t, errors.Join(c.Close(), s.Delete(t.Context(), tiertest.Keys(t, s, "", format.LogSuffix)[0])))
		before := verify(t, s, false)
		time.Sleep(time.Hour)
		if after := verify(t, s, false); len(before.Problems) != 1 || len(after.Problems) != 0 {
			t.Errorf("got the problems %q, and %q once the purge is due; want one and none", before.Problems, after.Problems)
		}
	})
}
