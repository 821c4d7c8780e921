package commitlog

import (
	"slices"
	"testing"

	"odradek/broker/env/memenv"
)

// handoverScript has open transactions of producers 1 and 2 at offset 5, inside a segment.
const handoverScript = "3d 3c | 1d 2d . 1a 2d | 2c 4d"

// copyRest appends the batches of from that to does not have yet.
func copyRest(t *testing.T, from, to *Log) {
	t.Helper()
	_, err := to.AppendFollower(readAll(t, from, to.EndOffset(), 1<<20))
	must(t, err)
}

func TestRestartWithProducersContinuesAnotherLog(t *testing.T) {
	t.Parallel()
	source, _ := txnLog(t, handoverScript)
	for offset := range source.EndOffset() {
		snapshot, err := source.ProducerSnapshot(offset)
		must(t, err)
		l, disk := txnLog(t, "7d 7d 7d")
		must(t, l.RestartWithProducers(offset, snapshot))
		atStart := l.Producers()
		checkBatches(t, "after a power loss", openLog(t, disk.AfterPowerLoss(memenv.Loss{}), l.configuration()), atStart)

		copyRest(t, source, l)
		checkBatches(t, "after copying", l, source.Producers())
		checkBatches(t, "after a crash", openLog(t, disk.AfterKill(), l.configuration()), source.Producers())
		want := slices.DeleteFunc(committed(t, source), func(at int64) bool { return at < offset })
		if got := committed(t, l); !slices.Equal(got, want) {
			t.Errorf("restart at %d: committed offsets are %v, want %v", offset, got, want)
		}

		must(t, l.Close())
		l = openLog(t, disk, l.configuration())
		must(t, l.TruncateTo(offset))
		checkBatches(t, "after a truncation", l, atStart)
		if l.LacksProducerState() {
			t.Errorf("restart at %d: the log lacks producer state after a truncation to its start", offset)
		}
	}
}

func TestInterruptedRestartIsDetectable(t *testing.T) {
	t.Parallel()
	source, _ := txnLog(t, handoverScript)
	snapshot, err := source.ProducerSnapshot(5)
	must(t, err)
	for _, old := range []string{"7d 7d", "7d 7d | 7d 7d 7d", "7d 7d | 7d 7d 7d 7d | 7d"} {
		l, disk := txnLog(t, old)
		must(t, l.Sync(l.EndOffset()))
		var survivors []*memenv.Disk
		disk.SetHook(func(op memenv.Op) error {
			if op.Kind.Changes() {
				survivors = append(survivors, disk.AfterKill(), disk.AfterPowerLoss(memenv.Loss{}))
			}
			return nil
		})
		must(t, l.RestartWithProducers(5, snapshot))
		disk.SetHook(nil)
		for i, survivor := range survivors {
			switch got := openLog(t, survivor, l.configuration()); {
			case got.StartOffset() == 0:
			case got.StartOffset() != 5 || got.EndOffset() != 5:
				t.Fatalf("log %q, crash %d: offsets are %d to %d, want an empty log at 5", old, i, got.StartOffset(), got.EndOffset())
			case !got.LacksProducerState():
				checkBatches(t, "after a crash", got, l.Producers())
			}
		}
	}
}

func TestHandoverRejectsWrongOffsets(t *testing.T) {
	l, _ := txnLog(t, handoverScript)
	_, err := l.ProducerSnapshot(l.EndOffset() + 1)
	wantErr(t, err, ErrOffsetOutOfRange)
	snapshot, err := l.ProducerSnapshot(l.EndOffset())
	must(t, err)
	wantErr(t, l.RestartWithProducers(20, snapshot), errSnapshotDamaged)
	wantErr(t, l.RestartWithProducers(9, snapshot[:20]), errSnapshotDamaged)
	if start, end, _ := l.Bounds(); start != 0 || end != 9 {
		t.Errorf("offsets are %d to %d after rejected restarts, want 0 to 9", start, end)
	}
}
