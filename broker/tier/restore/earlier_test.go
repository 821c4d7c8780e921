package restore_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/brokertest"
	"odradek/broker/tier/backup"
	"odradek/broker/tier/format"
	"odradek/broker/tier/restore"
	"odradek/broker/tier/store"
	"odradek/broker/tier/tiertest"
)

// interruptedRestore calls interruptRestore for the cluster of startSource.
func interruptedRestore(t *testing.T) (from, to store.Store, c *tiertest.Cluster) {
	from, to = &store.Memory{}, &store.Memory{}
	source, _ := startSource(t, from)
	stop(t, source)
	return from, to, interruptRestore(t, from, to)
}

// interruptRestore returns the target of a restore that has copied all objects, but created no topic.
func interruptRestore(t *testing.T, from, to store.Store) *tiertest.Cluster {
	c := tiertest.Start(t, to)
	plan := mustPlan(t, from, c, restore.Options{})
	defer c.Inject(brokertest.Fault{Key: kmsg.CreateTopics, Error: kerr.TopicAuthorizationFailed}).Remove()
	if result, err := plan.Execute(t.Context(), restore.Target{Client: c.Client, Store: to}); err == nil && len(result.Failures) == 0 {
		t.Fatal("the restore succeeded, want it to be interrupted")
	}
	return c
}

func TestRerunUsesCopiesOfWhatTheSourceHasLost(t *testing.T) {
	for name, lose := range map[string]func(*testing.T, store.Store){
		"segment": func(t *testing.T, s store.Store) { deleteKeys(t, s, tiertest.Keys(t, s, "", format.LogSuffix)[1]) },
		"bit":     func(t *testing.T, s store.Store) { flipBit(t, s, tiertest.Keys(t, s, "", format.LogSuffix)[1]) },
		"everything but the first backup": func(t *testing.T, s store.Store) {
			for _, suffix := range []string{format.LogSuffix, format.IndexSuffix, format.ManifestSuffix} {
				deleteKeys(t, s, tiertest.Keys(t, s, "", suffix)...)
			}
			deleteKeys(t, s, tiertest.Keys(t, s, "", "-manual"+backup.Suffix)[1:]...)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				from, to, c := interruptedRestore(t)
				lose(t, from)
				o := restore.Options{AllowMissing: true, TargetStore: func(string) (store.Store, error) { return to, nil }}
				_, err := mustPlan(t, from, c, o).Execute(t.Context(), restore.Target{Client: c.Client, Store: to})
				must(t, err)
				c.WantRecords("orders", 0, "0:a", "1:b", "2:c")
				wantIntact(t, to, c)
			})
		})
	}
}

func TestRerunCombinesADamagedSegmentWithItsDamagedCopy(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		from, to := &store.Memory{}, &store.Memory{}
		source := tiertest.Start(t, from, brokertest.Topic("orders", 1, tiertest.Tiered))
		source.Produce(nil, "orders", 0, "a", "b", "c")
		source.Backup()
		stop(t, source)
		c := interruptRestore(t, from, to)
		flipBit(t, from, tiertest.Keys(t, from, "", format.LogSuffix)[0])
		tiertest.Edit(t, to, tiertest.Keys(t, to, "", format.LogSuffix)[0], func(b []byte) []byte { b[len(b)-1]++; return b })
		o := restore.Options{AllowMissing: true, TargetStore: func(string) (store.Store, error) { return to, nil }}
		_, err := mustPlan(t, from, c, o).Execute(t.Context(), restore.Target{Client: c.Client, Store: to})
		must(t, err)
		c.WantRecords("orders", 0, "0:a", "1:b", "2:c")
	})
}

func TestRerunKeepsCopiesThatItsPlanHasNotSeen(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		from, to, c := interruptedRestore(t)
		copied := tiertest.Keys(t, to, "", format.LogSuffix)[1]
		deleteKeys(t, from, tiertest.Keys(t, from, "", format.LogSuffix)[1])
		plan := mustPlan(t, from, c, restore.Options{AllowMissing: true, TargetStore: func(string) (store.Store, error) { return nil, errInjected }})
		wantText(t, plan.Warnings, "was not searched")
		result, err := plan.Execute(t.Context(), restore.Target{Client: c.Client, Store: to})
		must(t, err)
		wantText(t, result.Notes, "The copies of an interrupted restore of orders stay")
		c.Backup()
		if _, err := store.GetBytes(t.Context(), to, copied, 1<<20); errors.Is(err, store.ErrNotFound) {
			t.Errorf("%s was deleted, want the last copy to stay", copied)
		}
	})
}

func TestCopyOfTheTargetsStoreIsRejected(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		from, to := &store.Memory{}, &store.Memory{}
		source, _ := startSource(t, from)
		stop(t, source)
		c := tiertest.Start(t, to)
		c.Backup()
		outdated := clone(t, to)
		_, err := mustPlan(t, from, c, restore.Options{}).Execute(t.Context(), restore.Target{Client: c.Client, Store: outdated})
		wantError(t, err, "does not find what this command writes")
		for _, key := range tiertest.Keys(t, outdated, "", "") {
			if !strings.HasSuffix(key, backup.Suffix) {
				t.Errorf("the restore has left %s, want only the backups", key)
			}
		}
	})
}

func TestPlanReportsANewerManifestThatLacksSegments(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &tiertest.Store{}
		s.Intercept(func(operation, _ string) error {
			if operation == "delete" {
				return errInjected
			}
			return nil
		})
		source, _ := startSource(t, s)
		stop(t, source)
		s.Intercept(nil)
		deleteKeys(t, s, tiertest.Keys(t, s, "", format.IndexSuffix)[2], tiertest.Keys(t, s, "", "-manual"+backup.Suffix)[2])
		c := tiertest.Start(t, &store.Memory{})
		wantText(t, mustPlan(t, s, c, restore.Options{}).Problems, "the offsets 2 to 2", "--allow-missing")
		if plan := mustPlan(t, s, c, restore.Options{AllowMissing: true}); plan.Topics[0].Partitions[0].End != 3 {
			t.Errorf("the plan restores %+v, want all 3 records", plan.Topics[0].Partitions[0])
		}

		deleteKeys(t, s, tiertest.Keys(t, s, "", format.LogSuffix)[2])
		wantText(t, mustPlan(t, s, c, restore.Options{}).Warnings, "orders-0: the newer manifest")
	})
}

func TestVerifyDownloadsMarkedSegments(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		source, series := startSource(t, s)
		stop(t, source)
		segments := tiertest.Keys(t, s, "", format.LogSuffix)
		flipBit(t, s, segments[1])
		for _, key := range segments[:2] {
			must(t, store.PutBytes(t.Context(), s, key+".0"+format.MarkSuffix, nil))
		}
		v, err := backup.Verify(t.Context(), s, backup.VerifyOptions{Series: []backup.Series{series}})
		if must(t, err); len(v.Problems) != 1 || v.Unreferenced > 0 {
			t.Errorf("got the problems %q and %d unreferenced objects, want only the corrupt segment", v.Problems, v.Unreferenced)
		}
	})
}
