package backup_test

import (
	"context"
	"errors"
	"iter"
	"strings"
	"testing"
	"time"

	"odradek/broker/brokertest"
	"odradek/broker/tier/backup"
	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
	"odradek/broker/tier/tiertest"
)

func flipLastByte(b []byte) []byte { b[len(b)-1]++; return b }

// Neither cluster can write a backup, and its only live broker may not be the one that makes them.
func TestRemovalSparesClusterThatWritesNoBackup(t *testing.T) {
	for name, restarts := range map[string]bool{"quorum lost": false, "restarted without quorum": true} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				s := &store.Memory{}
				c := tiertest.Start(t, s, brokertest.Nodes(2), orders)
				c.Produce(nil, "orders", 0, "a")
				series := c.Backup().Series
				if c.Node(1).Kill(); restarts {
					c.Node(2).Kill()
					must(t, c.Node(2).Start())
				}
				removal, err := backup.PlanRemoval(t.Context(), s, series.String())
				must(t, err)
				if deleted, err := removal.Execute(t.Context()); deleted != 0 || !errors.Is(err, backup.ErrRunning) || !strings.Contains(err.Error(), "broker 2") {
					t.Errorf("the removal deleted %d objects, with the error %v; want none, and the objection of broker 2", deleted, err)
				}
				if left := tiertest.Keys(t, s, series.ClusterID+"/removals/", ""); len(left) > 0 {
					t.Errorf("the removal has left %v, want nothing", left)
				}
			})
		})
	}
}

func TestRemovalOfLostClusterDistrustsTheStore(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &tiertest.Store{}
		c := tiertest.Start(t, s, everySecond, orders)
		c.Produce(nil, "orders", 0, "a")
		c.Backup()
		series := c.Backup().Series
		must(t, c.Close())
		tiertest.Edit(t, s, series.Prefix()+string(list(t, s, series)[0]), flipLastByte)
		plan := func() *backup.Removal {
			r, err := backup.PlanRemoval(t.Context(), s, series.String())
			if must(t, err); r.Wait < 10*time.Minute {
				t.Errorf("the removal waits for %v, want at least two default intervals", r.Wait)
			}
			return r
		}
		if got := plan().Unreadable; len(got) != 1 {
			t.Errorf("the plan reports the unreadable backups %q, want one", got)
		}
		for name, hook := range map[string]tiertest.Hook{
			"can't be written": func(operation, key string) error {
				if operation == "put" && strings.HasSuffix(key, ".challenge") {
					return errInjected
				}
				return nil
			},
			"disappears": func(operation, _ string) error {
				if keys := tiertest.Keys(t, s, "", ".challenge"); operation == "put" && len(keys) > 0 {
					return s.Memory.Delete(t.Context(), keys[0])
				}
				return nil
			},
		} {
			s.Intercept(hook)
			if deleted, err := plan().Execute(t.Context()); deleted != 0 || err == nil || len(tiertest.Keys(t, s, "", format.LogSuffix)) != 1 {
				t.Errorf("the challenge %s: the removal deleted %d objects, with the error %v; want none, and an error", name, deleted, err)
			}
		}
		s.Intercept(nil)
		_, err := plan().Execute(t.Context())
		if left := tiertest.Keys(t, s, "", ""); err != nil || len(left) > 0 {
			t.Errorf("the removal has left %v, with the error %v; want nothing", left, err)
		}
	})
}

// failingPolls is a store that fails every tenth listing of challenges, a number of times.
type failingPolls struct {
	store.Store
	polls, times int
}

func (s *failingPolls) List(ctx context.Context, prefix string) iter.Seq2[store.Object, error] {
	if strings.HasSuffix(prefix, "/removals/") {
		if s.polls++; s.polls%10 == 0 && s.polls/10 <= s.times {
			return func(yield func(store.Object, error) bool) { yield(store.Object{}, errInjected) }
		}
	}
	return s.Store.List(ctx, prefix)
}

func TestRemovalNeedsOneWaitWithoutFailures(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		for times, want := range map[int]error{1: nil, 1000: errInjected} {
			s := &store.Memory{}
			c := tiertest.Start(t, s, orders)
			series := c.Backup().Series
			must(t, c.Close())
			removal, err := backup.PlanRemoval(t.Context(), &failingPolls{Store: s, times: times}, series.String())
			must(t, err)
			if deleted, err := removal.Execute(t.Context()); !errors.Is(err, want) || (deleted > 0) != (want == nil) {
				t.Errorf("with up to %d failed polls, the removal deleted %d objects, with the error %v; want the error %v", times, deleted, err, want)
			}
		}
	})
}

func TestRootOfAnotherStoreIsNoCluster(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s, parent := &store.Memory{}, &store.Memory{}
		c := tiertest.Start(t, s, orders)
		c.Produce(nil, "orders", 0, "a")
		c.Backup()
		for _, key := range tiertest.Keys(t, s, "", "") {
			content, err := store.GetBytes(t.Context(), s, key, format.DocumentBytesMax)
			must(t, errors.Join(err, store.PutBytes(t.Context(), parent, "prod/"+key, content)))
		}
		if r, err := backup.PlanRemoval(t.Context(), parent, "prod"); !errors.Is(err, backup.ErrEmptyStore) {
			t.Errorf("PlanRemoval = %+v, %v; want ErrEmptyStore", r, err)
		}
		if inv, err := backup.TakeInventory(t.Context(), parent, "prod", ""); err != nil || len(inv.Nameless) > 0 {
			t.Errorf("TakeInventory = %+v, %v; want no topics", inv, err)
		}
	})
}
