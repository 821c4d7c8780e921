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
	_, err := produce(l, outer, 0)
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

// A block that misses its last write ends with zeros, which look like preallocated space.
func TestZerosBeforeIntactBatchesAreDamage(t *testing.T) {
	for name, c := range map[string]struct {
		script      string
		preallocate bool
		opts        Options
	}{
		"committed":             {script: ". . . . . .", opts: Options{Committed: 6}},
		"not checkpointed":      {script: ". . . . . .", opts: Options{WritesKept: true}},
		"preallocated":          {script: ". . . . . .", opts: Options{WritesKept: true}, preallocate: true},
		"before a next segment": {script: ". . . . | . .", opts: Options{WritesKept: true}},
	} {
		t.Run(name, func(t *testing.T) {
			l, disk := txnLog(t, c.script)
			size, cfg := int64(len(batchAt(t, 1, 1000, nil))), l.configuration()
			disk = crashCopy(t, disk)
			must(t, (&directory{disk: disk, dir: testDir}).remove(recoveryFile))
			f, err := disk.Open(l.path(segmentName(0, logSuffix)), 0)
			must(t, err)
			_, err = f.WriteAt(make([]byte, 2*size), 2*size)
			if cfg.Preallocate = c.preallocate; c.preallocate {
				must(t, f.Truncate(2*preallocatedProbe))
			}
			must(t, errors.Join(err, f.Close()))

			_, err = Open(disk, testDir, cfg, Options{Whole: true, Committed: c.opts.Committed})
			wantErr(t, err, ErrTorn)
			l, err = Open(disk, testDir, cfg, c.opts)
			must(t, err)
			defer l.Close()
			if end := l.EndOffset(); end != 6 {
				t.Fatalf("the log ends at %d, want 6", end)
			}
			var after int
			must(t, l.EachBatch(4, func(record.Batch) bool { after++; return true }))
			if after != 2 {
				t.Errorf("got %d batches after the zeros, want 2", after)
			}
		})
	}
}

// A repair accepts only copies with the epochs of the log's history.
func TestEpochThatStartsInZeroedBatchesIsKept(t *testing.T) {
	l, disk := newLog(t, nil)
	for _, epoch := range []int32{1, 3, 3, 3} {
		appendBatch(t, l, 1, epoch)
	}
	size := l.active().size / 4
	disk = crashCopy(t, disk)
	f, err := disk.Open(l.path(segmentName(0, logSuffix)), 0)
	must(t, err)
	_, err = f.WriteAt(make([]byte, size), size)
	must(t, errors.Join(err, f.Close()))
	l, err = Open(disk, testDir, l.configuration(), Options{WritesKept: true})
	must(t, err)
	defer l.Close()
	if end, epoch := l.EndOffset(), l.EpochAt(1); end != 4 || epoch != 3 {
		t.Errorf("the log ends at %d, and offset 1 has epoch %d; want 4 and 3", end, epoch)
	}
}
