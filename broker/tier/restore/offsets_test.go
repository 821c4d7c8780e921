package restore_test

import (
	"testing"

	"odradek/broker/tier/restore"
	"odradek/broker/tier/store"
	"odradek/broker/tier/tiertest"
)

func TestRerunReportsTheOffsetsThatItKeeps(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		source, series := startSource(t, s)
		stop(t, source)
		c, saved := tiertest.Start(t, s), newestBackup(t, s, series)
		execute := func(o restore.Options) *restore.Result {
			result, err := mustPlan(t, s, c, o).Execute(t.Context(), restore.Target{Client: c.Client})
			must(t, err)
			return result
		}
		for range 2 {
			if result := execute(restore.Options{Backup: saved.Name}); len(result.Notes)+len(result.Failures) > 0 {
				t.Errorf("got %+v while the offsets are the backup's, want no remarks", result)
			}
		}
		c.Commit("billing", "orders", 0, 3)
		wantText(t, execute(restore.Options{}).Notes, "group billing", "3 instead of 2 in orders-0")
		wantText(t, execute(restore.Options{Backup: saved.Name}).Failures, "group billing", "3 instead of 2 in orders-0")
		wantOffsets(t, c, "billing", "orders-0:3")
	})
}
