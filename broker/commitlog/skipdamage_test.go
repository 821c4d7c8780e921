package commitlog

import (
	"errors"
	"fmt"
	"testing"

	"odradek/broker/record"
)

func TestOpenKeepsTheBatchesAfterDamage(t *testing.T) {
	for field, at := range map[string]int64{"base offset": 6, "length": 11, "large length": 9, "leader epoch": 14, "magic": 16, "record": 65} {
		for stop, opts := range map[string]Options{"closed": {Committed: 6}, "crashed": {Committed: 6}, "crashed before a checkpoint": {WritesKept: true}} {
			for damaged := range int64(5) {
				t.Run(fmt.Sprintf("%s/%s/batch=%d", field, stop, damaged), func(t *testing.T) {
					l, disk := txnLog(t, ". . . . . .")
					size := l.active().size / 6
					if stop == "closed" {
						must(t, l.Close())
					}
					disk = crashCopy(t, disk)
					flipBit(t, disk, 0, int(8*(damaged*size+at)))
					cfg := l.configuration()
					for range 2 { // the second time, the damage is before the recovery point
						l, err := Open(disk, testDir, cfg, opts)
						must(t, err)
						var after int64
						must(t, l.EachBatch(damaged+1, func(record.Batch) bool { after++; return true }))
						if l.EndOffset() != 6 || after != 5-damaged {
							t.Errorf("the log ends at %d and has %d batches after the damage, want 6 and %d", l.EndOffset(), after, 5-damaged)
						}
						if err := l.EachBatch(0, func(record.Batch) bool { return true }); !errors.Is(err, record.ErrCorrupt) {
							t.Errorf("reading the damaged batch returned %v", err)
						}
						must(t, l.Close())
					}
				})
			}
		}
	}
}

func TestDamageAfterTheCommittedRecordsEndsTheLog(t *testing.T) {
	l, disk := txnLog(t, ". . . . . .")
	disk = crashCopy(t, disk)
	flipBit(t, disk, 0, int(8*(3*l.active().size/6+65)))
	l, err := Open(disk, testDir, l.configuration(), Options{Committed: 3})
	must(t, err)
	defer l.Close()
	if l.EndOffset() != 3 {
		t.Errorf("the log ends at %d, want 3", l.EndOffset())
	}
}

func TestBatchInTheValueOfATornWriteIsNotRecovered(t *testing.T) {
	l, disk := txnLog(t, ". .")
	inner := batchOf(t, 1, nil)
	inner.SetBaseOffset(3)
	inner.SetPartitionLeaderEpoch(0)
	outer := batchOf(t, 0, func(b *record.Builder) { b.Append(record.Record{Value: append(inner, "the rest"...)}) })
	_, err := l.AppendLeader(outer, 0)
	must(t, err)
	disk = crashCopy(t, disk)
	f, err := disk.Open(l.path(segmentName(0, logSuffix)), 0)
	must(t, err)
	must(t, errors.Join(f.Truncate(l.active().size-4), f.Close()))
	l, err = Open(disk, testDir, l.configuration(), Options{WritesKept: true})
	must(t, err)
	defer l.Close()
	if l.EndOffset() != 2 {
		t.Errorf("the log ends at %d, want 2", l.EndOffset())
	}
}
