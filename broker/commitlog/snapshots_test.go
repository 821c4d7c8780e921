package commitlog

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"

	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/record"
)

// manyProducersLog returns a log of small segments, in which each batch has a producer of its own.
func manyProducersLog(t *testing.T, producers int64) (*Log, *memenv.Disk) {
	l, disk := newLog(t, func(c *Config) { c.SegmentBytes, c.FileDeleteDelayMs = 3_000, 0 })
	for id := range producers {
		_, err := produce(l, batchOf(t, 10, idempotent(id, 0, 0)), 0)
		must(t, err)
	}
	return l, disk
}

func checkSnapshotBound(t *testing.T, when string, l *Log) {
	t.Helper()
	var total, largest int64
	for _, offset := range snapshotsAmong(names(t, l.disk)) {
		info, err := l.disk.Stat(l.path(segmentName(offset, snapshotSuffix)))
		must(t, err)
		total, largest = total+info.Size, max(largest, info.Size)
	}
	if most := l.Size() + 3*largest + 4*smallSnapshotBytes; total == 0 || total > most {
		t.Fatalf("%s: snapshots have %d bytes, want 1 to %d for a log of %d", when, total, most, l.Size())
	}
}

func checkBatches(t *testing.T, when string, l *Log, want []ProducerInfo) {
	t.Helper()
	if got := l.Producers(); !reflect.DeepEqual(got, want) {
		t.Fatalf("%s: got %d producers, want %d, or they differ:\n%v\n%v", when, len(got), len(want), got, want)
	}
}

// compact rewrites each sealed segment with the batches that keep accepts, and its last.
func compact(t *testing.T, l *Log, keep func(record.Batch) bool) {
	for _, s := range l.Segments()[:len(l.segments)-1] {
		r, err := l.Replace(s.Base, s.Next, 0)
		must(t, err)
		must(t, r.Each(func(batch record.Batch) error {
			if batch.NextOffset() == s.Next || keep(batch) {
				return r.Append(batch)
			}
			return nil
		}))
		must(t, r.Commit())
	}
}

func TestSnapshotsAreBoundedByTheLog(t *testing.T) {
	t.Parallel()
	l, disk := manyProducersLog(t, 600)
	checkSnapshotBound(t, "written", l)
	for id := range int64(20) {
		_, err := produce(l, batchOf(t, 1, idempotent(id, 0, 10)), 0)
		must(t, err)
		must(t, l.Close())
		l = openLog(t, disk, l.configuration())
	}
	checkSnapshotBound(t, "after clean stops", l)

	want := l.Producers()
	compact(t, l, func(record.Batch) bool { return false })
	checkBatches(t, "after compaction and a crash", openLog(t, disk.Kill(), l.configuration()), want)
}

// TestRetentionKeepsProducersOfDeletedSegments crashes at each step of a deletion that ends at a
// segment without a snapshot, and after all of them.
func TestRetentionKeepsProducersOfDeletedSegments(t *testing.T) {
	t.Parallel()
	l, disk := manyProducersLog(t, 200)
	must(t, l.Sync(l.EndOffset()))
	want, start := l.Producers(), l.active().base
	if l.producers.hasSnapshot(start) {
		t.Fatalf("there is a snapshot at %d, want a segment without one", start)
	}
	must(t, l.AdvanceStart(start))
	var survivors []*memenv.Disk
	disk.SetHook(func(op memenv.Op) error {
		if op.Kind.Changes() {
			survivors = append(survivors, disk.AfterPowerLoss(memenv.Loss{}))
		}
		return nil
	})
	_, err := l.DropHead()
	must(t, err)
	disk.SetHook(nil)
	for _, survivor := range append(survivors, disk.AfterPowerLoss(memenv.Loss{})) {
		checkBatches(t, "after a power loss", openLog(t, survivor, l.configuration()), want)
	}
	must(t, l.TruncateTo(start))
	checkBatches(t, "after a truncation", l, want[:start/10])
}

func TestRetentionWorksIfItsSnapshotCannotBeWritten(t *testing.T) {
	l, disk := manyProducersLog(t, 200)
	must(t, l.AdvanceStart(l.active().base))
	disk.SetHook(func(op memenv.Op) error {
		if op.Kind == memenv.OpWrite && strings.Contains(op.Name, snapshotSuffix) {
			return env.ErrNoSpace
		}
		return nil
	})
	if _, err := l.DropHead(); err != nil || len(l.Segments()) != 1 {
		t.Errorf("%d segments are left (error %v), want 1", len(l.Segments()), err)
	}
}

// sparseLog is txnLog with only the snapshot at offset 8, as if there were very many producers.
func sparseLog(t *testing.T, script string) (*Log, *memenv.Disk) {
	l, disk := txnLog(t, script)
	must(t, l.producers.removeSnapshots(8))
	if !slices.Equal(l.producers.snapshots, []int64{8}) {
		t.Fatalf("snapshots are %v, want one at offset 8", l.producers.snapshots)
	}
	return l, disk
}

// twoOpenScript has open transactions of producers 1 and 2 at offset 8.
const twoOpenScript = "1d 2d . . . . . . | 1c . | 3d 3a | ."

func TestEverySegmentGetsASmallSnapshot(t *testing.T) {
	l, _ := txnLog(t, twoOpenScript)
	if want := []int64{8, 10, 12}; !slices.Equal(l.producers.snapshots, want) {
		t.Errorf("snapshots are %v, want %v", l.producers.snapshots, want)
	}
}

// Earlier releases replay from the newest snapshot and can't end a transaction without its marker.
func TestCompactedSegmentsEndWithASnapshot(t *testing.T) {
	l, disk := sparseLog(t, twoOpenScript)
	compact(t, l, func(batch record.Batch) bool { return batch.ProducerID() != 1 })
	l = openLog(t, disk.Kill(), l.configuration())
	for _, offset := range []int64{10, 12} {
		if open, ok := l.producers.openAt(offset); !ok || len(open) != 1 || open[2].first != 1 {
			t.Errorf("snapshot at %d: exists %t with open transactions %v, want only that of producer 2", offset, ok, open)
		}
	}
}

func TestTruncationAfterCompactionKeepsSequences(t *testing.T) {
	t.Parallel()
	l, _ := manyProducersLog(t, 200)
	const id = 5000
	add := func(first, last int32) {
		for sequence := first; sequence <= last; sequence++ {
			_, err := produce(l, batchOf(t, 1, idempotent(id, 0, sequence)), 0)
			must(t, err)
		}
	}
	add(0, 0)
	must(t, l.sealUpTo(l.active().base))
	must(t, l.producers.ensureSnapshot(l.EndOffset()))
	add(1, 2)
	appendBatch(t, l, 1, 0)
	must(t, l.sealUpTo(l.active().base))
	cut := l.EndOffset()
	add(3, 7)
	compact(t, l, func(batch record.Batch) bool { return batch.ProducerID() != id })
	must(t, l.TruncateTo(cut))
	add(3, 3)
}

// crashWithDamagedMarker reopens a log after a crash that damaged the marker at offset 8. It returns
// the function that repairs it.
func crashWithDamagedMarker(t *testing.T, l *Log, disk *memenv.Disk) (*Log, *memenv.Disk, CopyFunc) {
	name := l.path(segmentName(8, logSuffix))
	content, err := env.ReadFile(disk, name, 1<<20)
	must(t, err)
	marker, _, err := record.Split(slices.Clone(content))
	must(t, err)
	content[len(marker)-1] ^= 1
	disk = disk.Kill()
	must(t, env.WriteFileAtomic(disk, name, content))
	return openLog(t, disk, l.configuration()), disk, func(_ Damage, add func(record.Batch) error) error { return add(marker) }
}

func TestRepairCorrectsAbortedTransactions(t *testing.T) {
	for _, sealed := range []bool{false, true} {
		l, disk := sparseLog(t, "1d . . . . . . . | 1c . | . 1d 1a .")
		want := committed(t, l)
		l, disk, supply := crashWithDamagedMarker(t, l, disk)
		if sealed {
			must(t, l.sealUpTo(l.active().base))
		}
		r, err := l.Replace(0, 8, 0)
		must(t, err)
		must(t, r.Each(r.Append))
		if err := r.Commit(); !errors.Is(err, ErrDamaged) {
			t.Errorf("compaction before the repair returned %v, want ErrDamaged", err)
		}
		var survivors []*memenv.Disk
		disk.SetHook(func(op memenv.Op) error {
			if op.Kind.Changes() && sealed {
				survivors = append(survivors, disk.AfterPowerLoss(memenv.Loss{}))
			}
			return nil
		})
		must(t, l.Repair(t.Context(), 8, supply))
		disk.SetHook(nil)
		check := func(when string, l *Log) {
			if got := committed(t, l); !slices.Equal(got, want) {
				t.Errorf("sealed %t, %s: committed offsets are %v, want %v", sealed, when, got, want)
			}
		}
		check("after the repair", l)
		must(t, l.Close())
		check("after a restart", openLog(t, disk, l.configuration()))
		for _, survivor := range survivors {
			l := openLog(t, survivor, l.configuration())
			if len(l.Damage()) > 0 {
				must(t, l.Repair(t.Context(), 8, supply))
			}
			check("after a power loss during the repair", l)
		}
	}
}

func TestDeletingDamageKeepsHealthyProducers(t *testing.T) {
	l, disk := sparseLog(t, "1d 2d 2c . . . . . | 1c . | . .")
	l, _, _ = crashWithDamagedMarker(t, l, disk)
	must(t, l.AdvanceStart(10))
	_, err := l.DropHead()
	must(t, err)
	must(t, l.CheckProducers())
	if producers, stable := l.Producers(), l.LastStableOffset(12); len(producers) != 2 || stable != 12 {
		t.Errorf("producers are %v and the last stable offset is %d, want two and 12", producers, stable)
	}
}

func TestReplayAcrossCompactionEndsTransactionsWithoutMarker(t *testing.T) {
	l, disk := sparseLog(t, twoOpenScript)
	compact(t, l, func(batch record.Batch) bool { return batch.ProducerID() != 1 })
	must(t, l.producers.removeSnapshots(8)) // as if they were damaged
	l = openLog(t, disk.Kill(), l.configuration())
	if stable := l.LastStableOffset(l.EndOffset()); l.InTransaction(1) || stable != 1 {
		t.Errorf("last stable offset is %d, want 1, where only producer 2 has an open transaction", stable)
	}
}

func TestProducersReplayedFromDamageAreCorrectedByRepair(t *testing.T) {
	l, disk := sparseLog(t, twoOpenScript)
	want, cfg := l.Producers(), l.configuration()
	name := l.path(segmentName(8, logSuffix))
	content, err := env.ReadFile(disk, name, 1<<20)
	must(t, err)
	marker, _, err := record.Split(slices.Clone(content))
	must(t, err)
	clear(content[:record.HeaderSize])
	disk = disk.Kill()
	must(t, env.WriteFileAtomic(disk, name, content))

	// A clean stop must not save the wrong state.
	must(t, openLog(t, disk, cfg).Close())
	l = openLog(t, disk, cfg)
	if damage := l.Damage(); len(damage) != 1 || damage[0].StartOffset != 8 {
		t.Fatalf("damage is %v, want one range from offset 8", damage)
	}
	must(t, l.Repair(t.Context(), 8, func(_ Damage, add func(record.Batch) error) error { return add(marker) }))
	checkBatches(t, "after the repair", l, want)
}

func TestScrubRebuildsTransactionIndexWithoutSnapshotAtSegmentStart(t *testing.T) {
	l, disk := sparseLog(t, "1d 2d . . . . . . | 3d . | 1a 3a 2c | .")
	want := committed(t, l)
	if rebuilt := scrubAll(t, l); rebuilt != 0 || l.producers.hasSnapshot(10) {
		t.Fatalf("%d files were rebuilt with snapshots %v, want none, and no snapshot at offset 10", rebuilt, l.producers.snapshots)
	}
	must(t, l.Close())
	must(t, l.removeFiles(10, txnIndexSuffix))
	l = openLog(t, disk, l.configuration())
	if rebuilt := scrubAll(t, l); rebuilt != 1 || !slices.Equal(committed(t, l), want) {
		t.Errorf("%d files were rebuilt and committed offsets are %v, want 1 and %v", rebuilt, committed(t, l), want)
	}
}
