package backup_test

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/brokertest"
	"odradek/broker/protocol/problem"
	"odradek/broker/tier/backup"
	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
	"odradek/broker/tier/tiertest"
)

// wantProblems checks that node 1 reports one problem of a kind for each of the details.
func wantProblems(t *testing.T, c *tiertest.Cluster, kind problem.Kind, details ...string) {
	t.Helper()
	resp, err := kmsg.NewPtrDescribeLogDirsRequest().RequestWith(t.Context(), c.NewClient().Broker(1))
	must(t, err)
	got, err := problem.Attached(&resp.Dirs[0])
	must(t, err)
	if !slices.EqualFunc(got, details, func(p problem.Problem, detail string) bool {
		return p.Kind == kind && strings.Contains(p.Detail, detail)
	}) {
		t.Errorf("the problems are %+v, want %s with %q", got, kind, details)
	}
}

func protect(s *tiertest.Store, protected string) {
	s.Intercept(func(operation, key string) error {
		if operation == "delete" && key == protected {
			return errInjected
		}
		return nil
	})
}

func restart(t *testing.T, c *tiertest.Cluster) {
	t.Helper()
	must(t, c.Node(1).Shutdown())
	must(t, c.Node(1).Start())
	must(t, c.Node(1).AwaitReady(t.Context()))
}

func TestPurgeContinuesPastAFailureAndReportsIt(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &tiertest.Store{}
		c := tiertest.Start(t, s, orders, brokertest.Set("remote.log.deleted.topic.retention.ms", "0"))
		c.Produce(nil, "orders", 0, "a")
		c.Backup()
		manifest := tiertest.Keys(t, s, "", format.ManifestSuffix)[0]
		prefix := manifest[:strings.LastIndex(manifest, "/")+1]
		protect(s, manifest)
		_, err := c.Admin.DeleteTopic(t.Context(), "orders")
		must(t, err)
		time.Sleep(3 * time.Second)
		if keys := tiertest.Keys(t, s, prefix, ""); !slices.Equal(keys, []string{manifest}) {
			t.Errorf("the objects %v are left, want only %s", keys, manifest)
		}
		want := "deleted topic orders: 1 of 1 objects could not be deleted, such as " + manifest + ": " + errInjected.Error()
		wantProblems(t, c, problem.PurgeFailed, want)
		restart(t, c)
		time.Sleep(3 * time.Second)
		wantProblems(t, c, problem.PurgeFailed, want)

		s.Intercept(nil)
		time.Sleep(3 * time.Second)
		wantProblems(t, c, problem.PurgeFailed)
		if keys := tiertest.Keys(t, s, prefix, ""); len(keys) > 0 {
			t.Errorf("the objects %v are left, want none", keys)
		}
	})
}

func TestPurgeSlowsDownWhileManyDeletionsFail(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		const objects = 200
		s := &tiertest.Store{}
		c := tiertest.Start(t, s, orders, brokertest.Set("remote.log.deleted.topic.retention.ms", "0"))
		c.Produce(nil, "orders", 0, "a")
		c.Backup()
		segment := tiertest.Keys(t, s, "", format.LogSuffix)[0]
		var attempts atomic.Int64
		s.Intercept(func(operation, _ string) error {
			if operation != "delete" {
				return nil
			}
			attempts.Add(1)
			return errInjected
		})
		for i := range objects {
			must(t, store.PutBytes(t.Context(), s, segment+strings.Repeat("x", i+1), nil))
		}
		_, err := c.Admin.DeleteTopic(t.Context(), "orders")
		must(t, err)
		time.Sleep(10 * time.Second)
		if got := attempts.Load(); got != objects+3 {
			t.Errorf("ten rounds attempted %d deletions, want one for each of the %d objects", got, objects+3)
		}
		wantProblems(t, c, problem.PurgeFailed, "203 of 203")
	})
}

func TestPruningKeepsTheConfiguredNumbersAndReportsFailures(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &tiertest.Store{}
		c := tiertest.Start(t, s, everySecond, orders,
			brokertest.Set("remote.backup.periodic.retention.count", "3"), brokertest.Set("remote.backup.manual.retention.count", "1"))
		first := c.Backup()
		wantBackups := func(periodic, manual int) {
			t.Helper()
			time.Sleep(3 * time.Second)
			names := list(t, s, first.Series)
			if got := len(slices.DeleteFunc(slices.Clone(names), backup.Name.Manual)); got != periodic || len(names)-got != manual {
				t.Errorf("the backups are %v, want %d periodic and %d manual ones", names, periodic, manual)
			}
		}
		protect(s, first.Key())
		for offset := range int64(5) {
			c.Backup()
			c.Commit("billing", "orders", 0, offset)
			time.Sleep(2 * time.Second)
		}
		wantBackups(3, 2)
		wantProblems(t, c, problem.PurgeFailed, "old backups: 1 of 1 objects")
		restart(t, c)
		wantBackups(3, 2)
		wantProblems(t, c, problem.PurgeFailed, first.Key())
		s.Intercept(nil) // the state is unchanged, so no further backup is written
		wantBackups(3, 1)
		wantProblems(t, c, problem.PurgeFailed)
	})
}

func TestPruningKeepsTheBackupsOfAnAbandonedHistory(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		c := tiertest.Start(t, s, orders, brokertest.Set("remote.backup.manual.retention.count", "1"), brokertest.Set("remote.log.sweep.interval.ms", "10000"))
		backUp := func() (manual []backup.Name) {
			series := c.Backup().Series
			time.Sleep(time.Second)
			return slices.DeleteFunc(list(t, s, series), func(n backup.Name) bool { return !n.Manual() })
		}
		unled := format.Partition{ClusterID: c.Backup().Series.ClusterID} // no sweep deletes its mark
		last := backUp()[0]                                               // this search finds no mark
		must(t, new(format.Abandoned).Save(t.Context(), s, unled))
		time.Sleep(time.Second)
		for range 3 {
			if got := backUp(); len(got) != 2 || got[1] != last {
				t.Fatalf("with a mark, the manual backups are %v, want the newest and %s", got, last)
			}
		}
		must(t, s.Delete(t.Context(), tiertest.Keys(t, s, "", format.AbandonedSuffix)[0]))
		if got := backUp(); len(got) != 1 {
			t.Errorf("without the mark, the manual backups are %v, want only the newest", got)
		}
	})
}

// bucket is a store that responds to the query for versioning with its fields.
type bucket struct {
	store.Memory
	versioned bool
	err       error
}

func (b *bucket) Versioned(context.Context) (bool, error) { return b.versioned, b.err }

func TestVersionedBucketIsReportedIfKnown(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		for s, want := range map[*bucket][]string{{versioned: true}: {"://"}, {}: nil, {err: errInjected}: nil} {
			c := tiertest.Start(t, s)
			time.Sleep(3 * time.Second)
			wantProblems(t, c, problem.BucketVersioned, want...)
		}
	})
}
