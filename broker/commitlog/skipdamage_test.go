package commitlog

import (
	"errors"
	"fmt"
	"testing"

	"odradek/broker/record"
)

func TestOpenKeepsTheBatchesAfterDamage(t *testing.T) {
	for field, at := range map[string]int64{"base offset": 6, "length": 11, "large length": 9, "leader epoch": 14, "magic": 16, "record": 65} {
		for _, crashed := range []bool{false, true} {
			for damaged := range int64(5) {
				t.Run(fmt.Sprintf("%s/crashed=%t/batch=%d", field, crashed, damaged), func(t *testing.T) {
					l, disk := txnLog(t, ". . . . . .")
					size := l.active().size / 6
					if !crashed {
						must(t, l.Close())
					}
					disk = crashCopy(t, disk)
					flipBit(t, disk, 0, int(8*(damaged*size+at)))
					cfg := l.configuration()
					for range 2 { // the second time, the damage is before the recovery point
						l, err := Open(disk, testDir, cfg, Options{Committed: 6})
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
