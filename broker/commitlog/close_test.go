package commitlog

import (
	"testing"

	"odradek/broker/env/memenv"
	"odradek/broker/record"
)

func isSync(op memenv.Op) bool { return op.Kind == memenv.OpSync || op.Kind == memenv.OpSyncDir }

func countSyncs(disk *memenv.Disk, f func()) (n int) {
	disk.SetHook(func(op memenv.Op) error {
		if isSync(op) {
			n++
		}
		return nil
	})
	defer disk.SetHook(nil)
	f()
	return n
}

func TestFsyncsOfClose(t *testing.T) {
	l, disk := newLog(t, nil)
	write := func(epoch int32) {
		_, err := produce(l, batchOf(t, 1, func(b *record.Builder) {
			idempotent(1, 0, int32(l.EndOffset()))(b)
			b.Append(record.Record{Value: make([]byte, fullScanBytesMax/2)})
		}), epoch)
		must(t, err)
	}
	for _, step := range []struct {
		name   string
		change func()
		want   int
	}{
		{"no records", func() {}, 0},
		{"its first records", func() { write(0); write(0) }, 10},
		{"no change", func() {}, 0},
		{"more records", func() { write(0) }, 8},
		{"an epoch without records", func() { must(t, l.AssignEpoch(1, l.EndOffset())) }, 0},
		{"records of a new epoch", func() { write(2) }, 10},
	} {
		step.change()
		if got := countSyncs(disk, func() { must(t, l.Close()) }); got != step.want {
			t.Errorf("closing a log with %s took %d fsyncs, want %d", step.name, got, step.want)
		}
		l = openLog(t, disk, l.configuration())
	}
}
