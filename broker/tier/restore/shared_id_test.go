package restore_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"odradek/broker/brokertest"
	"odradek/broker/tier/backup"
	"odradek/broker/tier/format"
	"odradek/broker/tier/restore"
	"odradek/broker/tier/store"
	"odradek/broker/tier/tiertest"
)

// startSuccessor returns a new cluster, and the series of a lost one that had the same cluster ID.
// That one has the topic "orders", and the topic "late", which none of its backups lists. With
// legacy, its manifests do not name its series.
func startSuccessor(t *testing.T, s store.Store, legacy bool) (*tiertest.Cluster, backup.Series) {
	ctx, old := t.Context(), &store.Memory{}
	source, lost := startSource(t, old)
	backups := tiertest.Keys(t, old, lost.Prefix(), "")
	time.Sleep(time.Second)
	must(t, source.CreateTopic("late", 1, tiertest.Tiered))
	source.Produce(nil, "late", 0, "z")
	source.Backup()
	stop(t, source)
	deleteKeys(t, old, tiertest.Keys(t, old, lost.Prefix(), "")[len(backups):]...)

	c := tiertest.Start(t, s, brokertest.Set("remote.log.deleted.topic.retention.ms", "0"), brokertest.Set("remote.backup.interval.ms", "10000"))
	id := c.Backup().Series.ClusterID
	for _, key := range tiertest.Keys(t, old, "", "") {
		content, err := store.GetBytes(ctx, old, key, 1<<20)
		if must(t, err); legacy && strings.HasSuffix(key, format.ManifestSuffix) {
			var fields map[string]any
			must(t, format.DecodeDocument("manifest", content, &fields))
			delete(fields, "series")
			content, err = format.EncodeDocument("manifest", fields)
		}
		must(t, errors.Join(err, store.PutBytes(ctx, s, strings.Replace(key, lost.ClusterID, id, 1), content)))
	}
	return c, backup.Series{ClusterID: id, ID: lost.ID}
}

func forBothFormats(t *testing.T, test func(t *testing.T, legacy bool)) {
	for name, legacy := range map[string]bool{"with series": false, "without series": true} {
		t.Run(name, func(t *testing.T) { inBubble(t, func(t *testing.T) { test(t, legacy) }) })
	}
}

func TestLaterRestoreDoesNotReviveTopicOfEarlierCluster(t *testing.T) {
	forBothFormats(t, func(t *testing.T, legacy bool) {
		s := &store.Memory{}
		c, lost := startSuccessor(t, s, legacy)
		wantText(t, mustRestore(t, s, c, restore.Options{}).Warnings, "same cluster ID", "backup remove --cluster "+lost.String())
		c.WantRecords("late", 0, "0:z")
		deleteTopic(t, c, "late")
		second := c.Backup().Series
		stop(t, c)
		third := tiertest.Start(t, s)
		for _, withBackups := range []bool{true, false} {
			if !withBackups {
				deleteKeys(t, s, tiertest.Keys(t, s, lost.Prefix(), "")...)
			}
			if plan := mustPlan(t, s, third, restore.Options{Cluster: second.String()}); len(plan.Topics) != 1 {
				t.Errorf("the plan has %d topics, want only orders", len(plan.Topics))
			}
		}
		v, err := backup.Verify(t.Context(), s, backup.VerifyOptions{Series: []backup.Series{second}})
		must(t, err)
		wantText(t, v.Problems, "has no intact backup")
	})
}

func TestRemovalDeletesOnlyTheLostCluster(t *testing.T) {
	forBothFormats(t, func(t *testing.T, legacy bool) {
		s := &store.Memory{}
		c, lost := startSuccessor(t, s, legacy)
		own := c.Backup().Series
		lostKeys := slices.DeleteFunc(tiertest.Keys(t, s, "", ""), func(key string) bool { return strings.HasPrefix(key, own.Prefix()) })
		mustRestore(t, s, c, restore.Options{})
		_, err := backup.PlanRemoval(t.Context(), s, lost.ClusterID)
		wantError(t, err, "matches 2 clusters")

		// The running cluster is idle, and writes nothing by itself.
		time.Sleep(15 * time.Second)
		running, err := backup.PlanRemoval(t.Context(), s, own.String())
		must(t, err)
		if deleted, err := running.Execute(t.Context()); deleted != 0 || !errors.Is(err, backup.ErrRunning) {
			t.Errorf("removing the running cluster deleted %d objects, with the error %v; want none, and ErrRunning", deleted, err)
		}

		removal, err := backup.PlanRemoval(t.Context(), s, lost.String())
		must(t, err)
		_, err = removal.Execute(t.Context())
		must(t, err)
		for _, key := range tiertest.Keys(t, s, "", "") {
			if slices.Contains(lostKeys, key) || strings.HasPrefix(key, lost.Prefix()) {
				t.Errorf("%s still exists, want all objects of the lost cluster to be deleted", key)
			}
		}
		c.WantRecords("orders", 0, "0:a", "1:b", "2:c")
		c.WantRecords("late", 0, "0:z")
		wantIntact(t, s, c)
	})
}

func TestClustersWithoutBackupsStayApart(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		c, lost := startSuccessor(t, s, false)
		must(t, c.CreateTopic("own", 1, tiertest.Tiered))
		c.Produce(nil, "own", 0, "a")
		second := c.Backup().Series
		stop(t, c)
		deleteKeys(t, s, tiertest.Keys(t, s, "", backup.Suffix)...)
		third := tiertest.Start(t, &store.Memory{})
		_, err := makePlan(t, s, third, restore.Options{})
		wantError(t, err, "choose one with --cluster")
		for series, want := range map[backup.Series]int{lost: 2, second: 1} {
			if plan := mustPlan(t, s, third, restore.Options{Cluster: series.String()}); len(plan.Topics) != want {
				t.Errorf("the plan for %s has %d topics, want %d", series, len(plan.Topics), want)
			}
			selected, err := backup.SelectSeries(t.Context(), s, series.String())
			if must(t, err); !slices.Equal(selected, []backup.Series{series}) {
				t.Errorf("%s selects %v, want only itself", series, selected)
			}
		}
	})
}
