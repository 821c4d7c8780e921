package commitlog

import (
	"fmt"
	"testing"

	"odradek/broker/env"
	"odradek/broker/env/memenv"
)

// TestRollsWaitForSealing never lets the background tasks run while it appends.
func TestRollsWaitForSealing(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ logs, rolls, tasksMax, unsettledMax int }{
		{1, 10 * unsettledPerLogMax, 1, unsettledPerLogMax},
		{2 * sealRequestsMax, 2, sealRequestsMax, sealRequestsMax},
	} {
		disk, cfg := &countingDisk{Disk: newDisk()}, DefaultConfig()
		cfg.SegmentBytes = 100 // one batch per segment
		var tasks []func()
		opts := Options{Go: func(f func()) { tasks = append(tasks, f) }, Files: NewFiles(0)}
		for i := range c.logs {
			l, err := Open(disk, fmt.Sprint("topic-", i), cfg, opts)
			must(t, err)
			for range c.rolls + 1 {
				appendBatch(t, l, 1, 0)
			}
		}
		if open, most := int(disk.most.Load()), c.logs+c.unsettledMax+1; len(tasks) > c.tasksMax || open > most {
			t.Errorf("%d logs: %d tasks and %d open files, want at most %d and %d", c.logs, len(tasks), open, c.tasksMax, most)
		}
		for _, task := range tasks {
			task()
		}
		if open, requests := int(disk.open.Load()), opts.Files.sealRequests.Load(); open != c.logs || requests != 0 {
			t.Errorf("%d logs: %d open files and %d requests after the tasks, want one file per log and none", c.logs, open, requests)
		}
	}
}

func TestAppendsFailWhileAFullDiskPreventsSealing(t *testing.T) {
	l, disk := newLog(t, func(c *Config) { c.SegmentBytes = 100 })
	disk.SetHook(func(op memenv.Op) error {
		if op.Kind == memenv.OpWrite && op.Name == l.path(recoveryFile+temporarySuffix) {
			return env.ErrNoSpace
		}
		return nil
	})
	for range unsettledPerLogMax + 1 {
		appendBatch(t, l, 1, 0)
	}
	_, err := produce(l, batchOf(t, 1, nil), 0)
	wantErr(t, err, env.ErrNoSpace)
	disk.SetHook(nil)
	if info := appendBatch(t, l, 1, 0); info.FirstOffset != unsettledPerLogMax+1 {
		t.Errorf("appended at offset %d, want %d", info.FirstOffset, unsettledPerLogMax+1)
	}
}
