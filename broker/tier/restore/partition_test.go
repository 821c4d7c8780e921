package restore_test

import (
	"path"
	"testing"

	"odradek/broker/brokertest"
	"odradek/broker/tier/backup"
	"odradek/broker/tier/format"
	"odradek/broker/tier/restore"
	"odradek/broker/tier/store"
	"odradek/broker/tier/tiertest"
)

func TestSegmentsWithoutAnyManifestAreRestored(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		source := tiertest.Start(t, s, brokertest.Topic("t", 1, tiertest.Tiered))
		source.Backup()
		old := clone(t, s)
		for _, value := range []string{"a", "b", "c"} {
			source.Produce(nil, "t", 0, value)
			source.Backup()
		}
		stop(t, source)
		logs, indexes := tiertest.Keys(t, s, "", format.LogSuffix), tiertest.Keys(t, s, "", format.IndexSuffix)
		to := &store.Memory{}
		c := tiertest.Start(t, to)
		for name, test := range map[string]struct{ kept, want []string }{
			"manifest-lost":     {append(indexes, logs...), []string{"0:a", "1:b", "2:c"}},
			"unfinished-upload": {logs[:1], []string{"0:a"}},
			"start-deleted":     {logs[1:], []string{"1:b", "2:c"}},
			"gap":               {[]string{logs[0], logs[2]}, []string{"0:a", "2:c"}},
		} {
			from := clone(t, old)
			for _, key := range test.kept {
				content, err := store.GetBytes(t.Context(), s, key, 1<<20)
				must(t, err)
				must(t, store.PutBytes(t.Context(), from, key, content))
			}
			o := restore.Options{Topics: []string{"t"}, Rename: name}
			if name == "gap" {
				wantText(t, mustPlan(t, from, c, o).Missing, "the offsets 1 to 1")
			}
			for _, o.AllowMissing = range []bool{false, false, true} {
				result, err := mustPlan(t, from, c, o).Execute(t.Context(), restore.Target{Client: c.Client, Store: to})
				if must(t, err); len(result.Failures) > 0 {
					t.Errorf("%s: got the failures %q, want none", name, result.Failures)
				}
			}
			c.WantRecords(name, 0, test.want...)
		}
	})
}

func TestRerunListsTheLostOffsets(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		source, _ := startSource(t, s)
		stop(t, source)
		flipBit(t, s, tiertest.Keys(t, s, "", format.LogSuffix)[1])
		c := tiertest.Start(t, s)
		for _, allowMissing := range []bool{true, true, false} {
			wantText(t, mustRestore(t, s, c, restore.Options{AllowMissing: allowMissing}).Missing, "orders-0: ", "the offsets 1 to 1")
		}
	})
}

func TestPlanDownloadsMarkedSegments(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		source, _ := startSource(t, s)
		stop(t, source)
		key, c := tiertest.Keys(t, s, "", format.LogSuffix)[1], tiertest.Start(t, s)
		must(t, store.PutBytes(t.Context(), s, key+".0"+format.MarkSuffix, nil))
		if got := mustPlan(t, s, c, restore.Options{}).Problems; len(got) > 0 {
			t.Errorf("got the problems %q for an intact segment, want none", got)
		}
		flipBit(t, s, key)
		wantText(t, mustPlan(t, s, c, restore.Options{}).Problems, "the offsets 1 to 1, is corrupt", "--allow-missing")
	})
}

func TestVerifyExplainsTheCopiesOfAFailedRestore(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		from, to := &store.Memory{}, &store.Memory{}
		source, _ := startSource(t, from)
		stop(t, source)
		damaged, c := clone(t, from), tiertest.Start(t, to)
		flipBit(t, damaged, tiertest.Keys(t, from, "", format.LogSuffix)[2])
		execute := func(from store.Store) {
			_, err := mustPlan(t, from, c, restore.Options{}).Execute(t.Context(), restore.Target{Client: c.Client, Store: to})
			must(t, err)
		}
		execute(damaged)
		v, err := backup.Verify(t.Context(), to, backup.VerifyOptions{Series: []backup.Series{c.Backup().Series}})
		if must(t, err); len(v.Problems) != 1 || v.Nameless != 1 {
			t.Fatalf("Verify = %+v, want one problem, of a nameless topic", v)
		}
		wantText(t, v.Notes, "unfinished restore", path.Dir(path.Dir(tiertest.Keys(t, to, "", format.LogSuffix)[0])))
		execute(from)
		wantIntact(t, to, c)
	})
}
