package restore_test

import (
	"path"
	"testing"
	"time"

	"odradek/internal/tier/backup"
	"odradek/internal/tier/format"
	"odradek/internal/tier/restore"
	"odradek/internal/tier/store"
	"odradek/internal/tier/tiertest"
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
