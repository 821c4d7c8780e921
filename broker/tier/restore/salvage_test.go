package restore_test

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/brokertest"
	"odradek/broker/record"
	"odradek/broker/tier/backup"
	"odradek/broker/tier/format"
	"odradek/broker/tier/restore"
	"odradek/broker/tier/store"
	"odradek/broker/tier/tiertest"
)

// wantIntact verifies everything that a cluster has in the store.
func wantIntact(t *testing.T, s store.Store, c *tiertest.Cluster) {
	t.Helper()
	series := c.Backup().Series
	v, err := backup.Verify(t.Context(), s, backup.VerifyOptions{Series: []backup.Series{series}, Selector: series.String(), Records: true})
	if must(t, err); len(v.Problems) > 0 {
		t.Errorf("the restored cluster's objects have the problems %q, want none", v.Problems)
	}
}

func deleteKeys(t *testing.T, s store.Store, keys ...string) {
	t.Helper()
	for _, key := range keys {
		must(t, s.Delete(t.Context(), key))
	}
}

// stop closes a cluster once it has deleted its replaced manifests.
func stop(t *testing.T, c *tiertest.Cluster) {
	time.Sleep(2 * time.Second)
	must(t, c.Close())
}

func clone(t *testing.T, s store.Store) store.Store {
	copied := &store.Memory{}
	for _, key := range tiertest.Keys(t, s, "", "") {
		content, err := store.GetBytes(t.Context(), s, key, 1<<30)
		must(t, err)
		must(t, store.PutBytes(t.Context(), copied, key, content))
	}
	return copied
}

// writeTransactions stores a partition with these segments, in which one producer aborts and commits:
//
//	0:plain 1:aborted | 2:(abort) 3:committed | 4:(commit) 5:last 6:unfinished
func writeTransactions(t *testing.T, s store.Store) {
	ctx := t.Context()
	c := tiertest.Start(t, s, brokertest.Topic("t", 1, tiertest.Tiered))
	end := func(producer *kgo.Client, how kgo.TransactionEndTry) {
		must(t, producer.EndTransaction(ctx, how))
		synctest.Wait()
	}
	c.Produce(nil, "t", 0, "plain")
	producer := c.Begin("x", "t", 0, "aborted")
	end(producer, kgo.TryAbort)
	must(t, producer.BeginTransaction())
	c.Produce(producer, "t", 0, "committed")
	end(producer, kgo.TryCommit)
	c.Produce(nil, "t", 0, "last")
	must(t, producer.BeginTransaction())
	c.Produce(producer, "t", 0, "unfinished")
	c.Begin("y", "t", 0, "not uploaded")
	end(producer, kgo.TryCommit)
	c.Backup()
	stop(t, c)
	splitSegment(t, s, 2, 4)
}

// splitSegment replaces the only segment of a store by several, which start at the given offsets.
func splitSegment(t *testing.T, s store.Store, bases ...int64) {
	ctx := t.Context()
	series, err := backup.FindSeries(ctx, s)
	must(t, err)
	p := newestBackup(t, s, series[0]).Topics[0].ID.Partition(series[0].ClusterID, 0)
	m, err := format.Newest(ctx, s, p)
	must(t, err)
	index, err := format.LoadIndex(ctx, s, p, m.Segments[0])
	must(t, err)
	content, err := store.GetBytes(ctx, s, p.Prefix()+m.Segments[0].Stem+format.LogSuffix, 1<<20)
	must(t, err)
	deleteKeys(t, s, tiertest.Keys(t, s, p.Prefix(), "")...)
	var segments []format.Segment
	bounds := slices.Concat([]int64{0}, bases, []int64{m.End})
	for i, next := range bounds[1:] {
		b := format.NewBuilder(bounds[i], next, 0, 300)
		for b.Next < next {
			batch, _, err := record.Split(content[b.Segment.Size:])
			must(t, cmp.Or(err, b.Add(batch)))
		}
		b.Index.Aborted = slices.DeleteFunc(slices.Clone(index.Aborted), func(a format.AbortedTxn) bool { return a.LastOffset < bounds[i] || a.FirstOffset >= next })
		must(t, store.PutBytes(ctx, s, p.Prefix()+b.Segment.Stem+format.LogSuffix, content[:b.Segment.Size]))
		must(t, format.SaveIndex(ctx, s, p, b.Segment, &b.Index))
		segments, content = append(segments, b.Segment), content[b.Segment.Size:]
	}
	m.ReplaceFrom(0, segments)
	must(t, m.Save(ctx, s, p))
}

func TestSalvageNeverShowsAbortedRecords(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		original := &store.Memory{}
		writeTransactions(t, original)
		logs, indexes := tiertest.Keys(t, original, "", format.LogSuffix), tiertest.Keys(t, original, "", format.IndexSuffix)
		manifest := tiertest.Keys(t, original, "", format.ManifestSuffix)[0]
		to := &store.Memory{}
		c := tiertest.Start(t, to)
		for name, test := range map[string]struct {
			lost []string
			want []string
		}{
			"nothing":            {nil, []string{"0:plain", "3:committed", "5:last"}},
			"manifest":           {[]string{manifest}, []string{"0:plain", "3:committed", "5:last"}},
			"all-but-segments":   {append([]string{manifest}, indexes...), []string{"0:plain", "3:committed", "5:last"}},
			"abort-marker":       {[]string{logs[1]}, []string{"0:plain", "5:last"}},
			"abort-marker-index": {[]string{manifest, indexes[0], logs[1], indexes[1]}, []string{"0:plain", "5:last"}},
			"commit-marker":      {[]string{logs[2]}, []string{"0:plain", "3:committed"}},
		} {
			s := clone(t, original)
			deleteKeys(t, s, test.lost...)
			wantSalvaged(t, s, to, c, name, test.want...)
		}
		wantIntact(t, to, c)
	})
}

// The store has each record twice, in segments with different bounds, as after a failed upload.
func TestSalvageTakesEachChunkFromAnyIntactCopy(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		const records = 12
		original := &store.Memory{}
		source := tiertest.Start(t, original, brokertest.Topic("t", 1, tiertest.Tiered))
		for i := range records {
			source.Produce(nil, "t", 0, fmt.Sprintf("%02d", i))
		}
		source.Backup()
		stop(t, source)
		other := clone(t, original)
		splitSegment(t, original, 4, 8)
		splitSegment(t, other, 3, 9)
		for _, key := range slices.Concat(tiertest.Keys(t, other, "", format.LogSuffix), tiertest.Keys(t, other, "", format.IndexSuffix)) {
			content, err := store.GetBytes(t.Context(), other, key, 1<<20)
			must(t, cmp.Or(err, store.PutBytes(t.Context(), original, key, content)))
		}
		to := &store.Memory{}
		c := tiertest.Start(t, to)
		for seed := range uint64(10) {
			s, random, intact := clone(t, original), rand.New(rand.NewPCG(seed, 0)), map[int64]bool{}
			if seed%2 == 0 {
				deleteKeys(t, s, tiertest.Keys(t, s, "", format.ManifestSuffix)...)
			}
			for _, key := range tiertest.Keys(t, s, "", format.LogSuffix) {
				tiertest.Edit(t, s, key, func(content []byte) []byte {
					for rest := content; len(rest) > 0; {
						var batch record.Batch
						if batch, rest, _ = record.Split(rest); random.IntN(2) == 0 {
							batch[len(batch)-1] ^= 1
						} else {
							intact[batch.BaseOffset()] = true
						}
					}
					return content
				})
			}
			var want []string
			for _, offset := range slices.Sorted(maps.Keys(intact)) {
				want = append(want, fmt.Sprintf("%d:%02d", offset, offset))
			}
			name := fmt.Sprint("seed-", seed)
			plan := mustPlan(t, s, c, restore.Options{Topics: []string{"t"}, Rename: name, AllowMissing: true})
			if listed := strings.Contains(strings.Join(plan.Missing, " "), "records are missing"); listed != (len(want) < records) {
				t.Errorf("%s: the plan lists %q as missing, but %d of %d records are left", name, plan.Missing, len(want), records)
			}
			_, err := plan.Execute(t.Context(), restore.Target{Client: c.Client, Store: to})
			must(t, err)
			c.WantRecords(name, 0, want...)
		}
		wantIntact(t, to, c)
	})
}

func TestSalvageFindsSegmentsUnderOtherNames(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		original, to := &store.Memory{}, &store.Memory{}
		source := tiertest.Start(t, original, brokertest.Topic("t", 1, tiertest.Tiered))
		var want []string
		for i := range 9 {
			source.Produce(nil, "t", 0, fmt.Sprint(i))
			want = append(want, fmt.Sprintf("%d:%d", i, i))
		}
		source.Backup()
		stop(t, source)
		splitSegment(t, original, 3, 6)
		c, keys := tiertest.Start(t, to), tiertest.Keys(t, original, "", format.LogSuffix)
		spare := path.Dir(keys[1]) + "/" + format.NewStem(3, 0) + format.LogSuffix
		for name, moves := range map[string][][2]string{
			"renamed": {{keys[1], spare}},
			"swapped": {{keys[1], spare}, {keys[2], keys[1]}, {spare, keys[2]}},
		} {
			s := clone(t, original)
			for _, move := range moves {
				must(t, s.Copy(t.Context(), move[0], move[1]))
				deleteKeys(t, s, move[0])
			}
			_, err := mustPlan(t, s, c, restore.Options{Topics: []string{"t"}, Rename: name, AllowMissing: true}).Execute(t.Context(), restore.Target{Client: c.Client, Store: to})
			must(t, err)
			c.WantRecords(name, 0, want...)
		}
		wantIntact(t, to, c)
	})
}

func TestUnusableSegmentsAfterTheBackupAreListed(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		original := &store.Memory{}
		source := tiertest.Start(t, original, brokertest.Topic("t", 2, tiertest.Tiered))
		early := source.Backup()
		source.Produce(nil, "t", 0, "a")
		source.Produce(nil, "t", 1, "b")
		source.Backup()
		stop(t, source)
		deleteKeys(t, original, tiertest.Keys(t, original, "", format.ManifestSuffix)...)
		c, logs, indexes := tiertest.Start(t, &store.Memory{}), tiertest.Keys(t, original, "", format.LogSuffix), tiertest.Keys(t, original, "", format.IndexSuffix)
		for _, foreign := range []bool{true, false} {
			s := clone(t, original)
			if foreign {
				must(t, cmp.Or(s.Copy(t.Context(), logs[1], logs[0]), s.Copy(t.Context(), indexes[1], indexes[0])))
			} else {
				deleteKeys(t, s, indexes[0])
				tiertest.Edit(t, s, logs[0], func(content []byte) []byte { return content[:len(content)-1] })
			}
			plan := mustPlan(t, s, c, restore.Options{Backup: early.Name, AllowMissing: true})
			if wantText(t, plan.Missing, "t-0: any offsets from 0 on, because "+logs[0]); plan.Topics[0].Partitions[0].End != 0 {
				t.Errorf("the plan restores %+v, want no records", plan.Topics[0].Partitions[0])
			}
		}
		deleteKeys(t, original, logs[0], indexes[1])
		plan := mustPlan(t, original, c, restore.Options{Backup: early.Name})
		wantText(t, plan.Missing, "t-0: the offsets 0 to 0, which no segment has")
		wantText(t, plan.Warnings, "t-1: records among the offsets 0 to 0 are from segments without an index")
	})
}

func TestTopicOfWhichOnlySegmentsAreLeftIsRestoredByID(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		source, series := startSource(t, s)
		backups := tiertest.Keys(t, s, series.Prefix(), "")
		manifests := tiertest.Keys(t, s, "", format.ManifestSuffix)
		must(t, source.CreateTopic("late", 1, tiertest.Tiered))
		source.Produce(nil, "late", 0, "z")
		source.Backup()
		stop(t, source)
		lost := slices.DeleteFunc(tiertest.Keys(t, s, "", format.ManifestSuffix), func(key string) bool { return slices.Contains(manifests, key) })
		deleteKeys(t, s, slices.Concat(lost, tiertest.Keys(t, s, series.Prefix(), "")[len(backups):])...)
		id := path.Base(path.Dir(path.Dir(lost[0])))

		c := tiertest.Start(t, s)
		wantText(t, mustRestore(t, s, c, restore.Options{}).Missing, "--topic "+id+" --as NAME --allow-missing")
		_, err := makePlan(t, s, c, restore.Options{Topics: []string{id}, Rename: "late"})
		wantError(t, err, "--allow-missing")
		mustRestore(t, s, c, restore.Options{Topics: []string{id}, Rename: "late", AllowMissing: true})
		c.WantRecords("late", 0, "0:z")
	})
}

// Whichever objects are left of an upload that no backup lists, intact or not, its loss is reported.
func TestAnyRemainderOfAnUploadIsReported(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		original := &store.Memory{}
		source := tiertest.Start(t, original)
		withoutTopic := source.Backup()
		must(t, source.CreateTopic("t", 1, tiertest.Tiered))
		withTopic := source.Backup()
		source.Produce(nil, "t", 0, "a")
		source.Backup()
		stop(t, source)
		c := tiertest.Start(t, &store.Memory{})
		suffixes := []string{format.LogSuffix, format.IndexSuffix, format.ManifestSuffix}
		for _, last := range []*backup.Report{withoutTopic, withTopic} {
			for states := 1; states < 27; states++ { // each suffix's objects are missing, corrupt or intact
				s, rest := clone(t, original), states
				deleteKeys(t, s, slices.DeleteFunc(tiertest.Keys(t, s, last.Series.Prefix(), backup.Suffix), func(key string) bool {
					return path.Base(key) <= string(last.Name)+backup.Suffix
				})...)
				for _, suffix := range suffixes {
					for _, key := range tiertest.Keys(t, s, "", suffix) {
						switch rest % 3 {
						case 0:
							deleteKeys(t, s, key)
						case 1:
							tiertest.Edit(t, s, key, func(content []byte) []byte { return content[:len(content)-1] })
						}
					}
					rest /= 3
				}
				plan := mustPlan(t, s, c, restore.Options{AllowMissing: true})
				restored := len(plan.Topics) == 1 && plan.Topics[0].Partitions[0].Bytes > 0
				reported := slices.ContainsFunc(plan.Missing, func(text string) bool {
					return strings.HasPrefix(text, "t-0: ") || strings.Contains(text, "no backup or manifest names")
				})
				if !restored && !reported {
					t.Errorf("backup %s, states %d: the record is neither restored nor among %q", last.Name, states, plan.Missing)
				}
				v, err := backup.Verify(t.Context(), s, backup.VerifyOptions{Series: []backup.Series{last.Series}, Records: true})
				if must(t, err); (len(v.Problems) == 0) != (states == 26) {
					t.Errorf("backup %s, states %d: Verify has the problems %q", last.Name, states, v.Problems)
				}
			}
		}
	})
}

func TestRerunReportsOffsetsThatTheStoreHasAgain(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		original, to := &store.Memory{}, &store.Memory{}
		source, _ := startSource(t, original)
		stop(t, source)
		c := tiertest.Start(t, to)
		for i, key := range tiertest.Keys(t, original, "", format.LogSuffix) {
			damaged, name := clone(t, original), fmt.Sprint("without-", i)
			tiertest.Edit(t, damaged, key, func(b []byte) []byte { b[len(b)-1]++; return b })
			failures := func(from store.Store, allowMissing bool) []string {
				plan := mustPlan(t, from, c, restore.Options{Topics: []string{"orders"}, Rename: name, AllowMissing: allowMissing})
				result, err := plan.Execute(t.Context(), restore.Target{Client: c.Client, Store: to})
				must(t, err)
				return result.Failures
			}
			if got := slices.Concat(failures(damaged, true), failures(damaged, true), failures(damaged, false)); len(got) > 0 {
				t.Errorf("%s: got the failures %q while the segment is corrupt, want none", name, got)
			}
			c.Produce(nil, name, 0, "new")
			c.Backup()
			time.Sleep(2 * time.Second) // for the deletion of the restore's manifest
			wantText(t, failures(original, false), fmt.Sprintf("without the offsets %d to %d,", i, i), "--as NAME")
		}
	})
}
