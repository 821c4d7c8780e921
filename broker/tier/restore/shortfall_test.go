package restore_test

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"testing"
	"time"

	"odradek/broker/brokertest"
	"odradek/broker/tier/backup"
	"odradek/broker/tier/format"
	"odradek/broker/tier/restore"
	"odradek/broker/tier/store"
	"odradek/broker/tier/tiertest"
)

func TestRerunReportsWhatItsTopicsLack(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		from, to := &store.Memory{}, &store.Memory{}
		source, _ := startSource(t, from)
		stop(t, source)
		c := tiertest.Start(t, to)
		failures := func(o restore.Options) []string {
			result, err := mustPlan(t, from, c, o).Execute(t.Context(), restore.Target{Client: c.Client, Store: to})
			must(t, err)
			return result.Failures
		}
		same := restore.Options{Settings: map[string]string{"retention.ms": "3600000"}, ReplicationFactor: 1}
		if got := append(failures(same), failures(same)...); len(got) > 0 {
			t.Errorf("got the failures %q with the same options, want none", got)
		}
		wantText(t, failures(restore.Options{Settings: map[string]string{"retention.ms": "-1"}, ReplicationFactor: 2}),
			"--config retention.ms=-1 is not applied to orders", "--replication-factor 2 is not applied")

		last := tiertest.Keys(t, to, "", format.LogSuffix)[2]
		deleteRecords(t, c, "orders", 1)
		wantText(t, failures(same), "orders-0 lacks the offsets 0 to 0, which "+restore.DeletedSince, "--as NAME")
		tiertest.Edit(t, to, last, func(b []byte) []byte { b[len(b)-1]++; return b })
		wantText(t, failures(same), "orders-0 is damaged", "offsets 2 to 2")
		deleteKeys(t, to, last)
		planned, err := mustPlan(t, from, c, same).Shortfalls(t.Context(), to)
		must(t, err)
		wantText(t, planned, "orders-0 is damaged", "offsets 2 to 2")
	})
}

func TestManifestFromBeforeARollbackIsReported(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		source, series := startSource(t, s)
		time.Sleep(2 * time.Second) // for the deletion of old manifests
		old, key := clone(t, s), tiertest.Keys(t, s, "", format.ManifestSuffix)[0]
		source.Produce(nil, "orders", 0, "d")
		source.Backup()
		stop(t, source)
		content, err := store.GetBytes(t.Context(), old, key, 1<<20)
		must(t, err)
		abandoned := path.Join(path.Dir(key), format.NewStem(9, 5)+format.ManifestSuffix)
		must(t, store.PutBytes(t.Context(), s, abandoned, content))
		v, err := backup.Verify(t.Context(), s, backup.VerifyOptions{Series: []backup.Series{series}})
		must(t, err)
		wantText(t, v.Problems, abandoned+" outranks")
		wantText(t, mustPlan(t, s, tiertest.Start(t, &store.Memory{}), restore.Options{AllowMissing: true}).Warnings, abandoned+" outranks")
	})
}

func TestBackupSelectsOneOfTwoHistories(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		source := tiertest.Start(t, s, brokertest.Topic("orders", 1, tiertest.Tiered), brokertest.Topic("unmarked", 1, tiertest.Tiered))
		source.Produce(nil, "orders", 0, "old")
		before := source.Backup()
		// The source gets the objects of another history, which has more records.
		other := &store.Memory{}
		abandoned := tiertest.Start(t, other, brokertest.Topic("orders", 1, tiertest.Tiered))
		abandoned.Produce(nil, "orders", 0, "x", "y")
		abandoned.Backup()
		dir, own := path.Dir(tiertest.Keys(t, s, "", format.ManifestSuffix)[0]), tiertest.Keys(t, other, "", format.ManifestSuffix)[0]
		for _, key := range tiertest.Keys(t, other, path.Dir(own), "") {
			content, err := store.GetBytes(t.Context(), other, key, 1<<20)
			if kind := path.Ext(key)[1:]; kind != "log" { // a real history belongs to the same partition
				var fields map[string]json.RawMessage
				must(t, errors.Join(err, format.DecodeDocument(kind, content, &fields)))
				delete(fields, "owner")
				content, err = format.EncodeDocument(kind, fields)
			}
			must(t, errors.Join(err, store.PutBytes(t.Context(), s, path.Join(dir, path.Base(key)), content)))
		}
		time.Sleep(time.Second)
		source.Produce(nil, "unmarked", 0, "later")
		report, err := backup.Now(t.Context(), source.Client, backup.Options{UploadTimeout: time.Second}, nil)
		must(t, err)
		wantText(t, []string{report.Partitions[0].Error}, "marks records that the partition lacks")
		stop(t, source)

		c := tiertest.Start(t, &store.Memory{})
		for name, test := range map[string]struct {
			backup backup.Name
			end    int64
		}{"earlier": {before.Name, 2}, "later": {report.Name, 1}} {
			plan := mustPlan(t, s, c, restore.Options{Backup: test.backup, AllowMissing: true})
			if wantText(t, plan.Warnings, "as after a rollback"); name == "earlier" {
				wantText(t, plan.Warnings, "unmarked-0 has lost nothing in the rollback")
			}
			if got := plan.Topics[0].Partitions[0].End; got != test.end {
				t.Errorf("with the %s backup, the partition ends at %d, want %d", name, got, test.end)
			}
		}
	})
}

func TestSalvageNeverMixesTwoHistories(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		ctx, original := t.Context(), &store.Memory{}
		source := tiertest.Start(t, original, brokertest.Topic("orders", 1, tiertest.Tiered))
		var report *backup.Report
		for _, value := range []string{"common", "latest"} {
			source.Produce(nil, "orders", 0, value)
			report = source.Backup()
		}
		stop(t, source)
		p := newestBackup(t, original, report.Series).Topics[0].ID.Partition(report.Series.ClusterID, 0)
		current, err := format.Newest(ctx, original, p)
		must(t, err)

		// The abandoned history has a copy of the first segment, and other records at offsets 1 and 2.
		first, err := store.GetBytes(ctx, original, p.Prefix()+current.Segments[0].Stem+format.LogSuffix, 1<<20)
		must(t, err)
		var segments []format.Segment
		for offset := range int64(3) {
			b := format.NewBuilder(offset, offset+1, 1, 1<<20)
			binary.BigEndian.PutUint64(first, uint64(offset))
			must(t, b.Add(first))
			must(t, store.PutBytes(ctx, original, p.Prefix()+b.Segment.Stem+format.LogSuffix, first))
			must(t, format.SaveIndex(ctx, original, p, b.Segment, &b.Index))
			segments = append(segments, b.Segment)
		}
		abandoned := current.Successor(9, 1)
		abandoned.ReplaceFrom(0, segments)
		abandoned.End = 3
		must(t, abandoned.Save(ctx, original, p))
		mark := format.Abandoned{Own: abandoned.Objects(), Shared: abandoned.Objects()[1:3], SharedEnd: 1}
		mark.Own = slices.Delete(mark.Own, 1, 3)
		must(t, mark.Save(ctx, original, p))
		later := fmt.Sprintf("%s%020d-%015d-%016x.backup", report.Series.Prefix(), 1<<20, time.Now().UnixMilli()+1, 0)
		must(t, original.Copy(ctx, report.Key(), later))
		names, err := report.Series.List(ctx, original)
		must(t, err)

		to := &store.Memory{}
		c, common, both := tiertest.Start(t, to), current.Segments[0].Stem, []string{"0:common", "1:latest"}
		for name, test := range map[string]struct {
			lost []string
			// want is nil if the restore must be refused.
			want    []string
			warning string
		}{
			"common-segment":     {[]string{common + format.LogSuffix}, both, "as after a rollback"},
			"common-and-index":   {[]string{common + format.LogSuffix, common + format.IndexSuffix}, both, string(names[1])},
			"later-segment":      {[]string{current.Segments[1].Stem + format.LogSuffix}, both[:1], string(names[1])},
			"abandoned-manifest": {[]string{abandoned.Name}, both, string(names[1])},
			"current-manifest":   {[]string{current.Name}, both, string(names[1])},
			"both-manifests":     {[]string{current.Name, abandoned.Name}, both, string(names[1])},
			"mark":               {[]string{mark.Name}, []string{"0:common", "1:common", "2:common"}, "different records at offset 1"},
			"mark-and-abandoned": {[]string{mark.Name, abandoned.Name}, both, "different records at offset 1"},
			"mark-and-both":      {lost: []string{mark.Name, abandoned.Name, current.Name}},
		} {
			s := clone(t, original)
			for _, object := range test.lost {
				deleteKeys(t, s, p.Prefix()+object)
			}
			o := restore.Options{Topics: []string{"orders"}, Rename: name, AllowMissing: true}
			if test.want == nil {
				plan, err := makePlan(t, s, c, o)
				must(t, err)
				wantText(t, plan.Problems, "no manifest tells them apart")
				continue
			}
			plan := mustPlan(t, s, c, o)
			wantText(t, plan.Warnings, test.warning)
			result, err := plan.Execute(ctx, restore.Target{Client: c.Client, Store: to})
			if must(t, err); len(result.Failures) > 0 {
				t.Fatalf("%s: the restore has the failures %q, want none", name, result.Failures)
			}
			c.WantRecords(name, 0, test.want...)
		}

		// The older backup selects the abandoned history, whose first segment the other can replace.
		s := clone(t, original)
		deleteKeys(t, s, p.Prefix()+segments[0].Stem)
		o := restore.Options{Topics: []string{"orders"}, Rename: "common-segment", Backup: names[len(names)-1], AllowMissing: true}
		plan, err := makePlan(t, s, c, o)
		must(t, err)
		wantText(t, plan.Problems, "already has a topic common-segment")
		o.Rename = "earlier"
		_, err = mustPlan(t, s, c, o).Execute(ctx, restore.Target{Client: c.Client, Store: to})
		must(t, err)
		c.WantRecords("earlier", 0, "0:common", "1:common", "2:common")
	})
}
