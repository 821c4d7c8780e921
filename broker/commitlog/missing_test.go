package commitlog

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"odradek/broker/env/memenv"
	"odradek/broker/record"
)

// logWithout returns the disk of a crashed log with segments at 0, 4, 8 and 12, of which the one at
// base is deleted, and the log's batches. Only the first rolls are settled, as many as given.
func logWithout(t *testing.T, base int64, settled int) (*memenv.Disk, []record.Batch) {
	disk, opts := newDisk(), inline
	var later []func()
	opts.Go = func(f func()) {
		if settled--; settled >= 0 {
			f()
		} else {
			later = append(later, f)
		}
	}
	l, err := Open(disk, testDir, DefaultConfig(), opts)
	must(t, err)
	for i := range 8 {
		if i > 0 && i%2 == 0 {
			l.writer.Lock()
			must(t, l.roll())
			l.writer.Unlock()
		}
		appendBatch(t, l, 2, int32(min(i, 1)))
	}
	var batches []record.Batch
	must(t, l.EachBatch(0, func(b record.Batch) bool { batches = append(batches, slices.Clone(b)); return true }))
	crashed := crashCopy(t, disk)
	for _, f := range later {
		f()
	}
	must(t, l.Close())
	must(t, crashed.Remove(testDir+"/"+segmentName(base, logSuffix)))
	return crashed, batches
}

func TestMissingSegmentIsRepairedAfterACrash(t *testing.T) {
	for _, tc := range []struct {
		base, committed int64
		settled         int
	}{{0, 0, 3}, {4, 0, 3}, {8, 0, 3}, {0, 0, 1}, {4, 0, 2}, {4, 16, 1}, {8, 16, 1}} {
		t.Run(fmt.Sprintf("%+v", tc), func(t *testing.T) {
			disk, batches := logWithout(t, tc.base, tc.settled)
			opts := inline
			opts.Committed = tc.committed
			var l *Log
			for range 2 { // the second time after a clean stop
				if l != nil {
					must(t, l.Close())
				}
				var err error
				l, err = Open(disk, testDir, DefaultConfig(), opts)
				must(t, err)
				if start, end := l.MissingSegments(); start != tc.base || end != tc.base+4 || l.StartOffset() != 0 || l.EndOffset() != 16 {
					t.Fatalf("the log has [%d, %d) without [%d, %d), want [0, 16) without one segment", l.StartOffset(), l.EndOffset(), start, end)
				}
			}
			defer l.Close()
			must(t, l.DeferMissingSegments())
			must(t, l.Repair(context.Background(), max(tc.base-4, 0), func(d Damage, add func(record.Batch) error) error {
				for _, b := range batches[d.StartOffset/2 : d.EndOffset/2] {
					must(t, add(b))
				}
				return nil
			}))
			if got, want := readAll(t, l, 0, 1<<20), slices.Concat(batches...); !slices.Equal(got, want) {
				t.Errorf("the repaired log has the batches %s, want %s", offsets(t, got), offsets(t, want))
			}
		})
	}
}

func TestRepairOfAMissingFirstSegmentRestoresItsAbortedTransactions(t *testing.T) {
	l, disk := txnLog(t, "1d 2d 1a 3d | 2c 3a . | .")
	want, all := committed(t, l), readAll(t, l, 0, 1<<20)
	must(t, l.Close())
	must(t, l.removeSegmentFiles(0))
	l = openLog(t, disk, l.configuration())
	defer l.Close()
	must(t, l.Repair(context.Background(), 0, func(d Damage, add func(record.Batch) error) error {
		for b := range eachBatch(all) {
			if b.BaseOffset() < d.EndOffset {
				must(t, add(b))
			}
		}
		return nil
	}))
	if got := committed(t, l); !slices.Equal(got, want) {
		t.Errorf("the committed offsets are %v after the repair, want %v", got, want)
	}
}

func TestAcceptingAMissingFirstSegmentAdvancesTheStart(t *testing.T) {
	disk, _ := logWithout(t, 0, 3)
	l := openLog(t, disk, DefaultConfig())
	_, err := l.Read(0, ReadLimits{MaxBytes: 1 << 20, EndOffset: 16})
	wantErr(t, err, ErrDamaged)
	must(t, l.AcceptMissingSegments())
	for range 3 { // the last time without the empty file
		if start, end := l.MissingSegments(); start < end || l.StartOffset() != 4 || len(l.Damage()) > 0 {
			t.Fatalf("the log starts at %d, lacks [%d, %d) and has the damage %v, want an intact log from 4", l.StartOffset(), start, end, l.Damage())
		}
		must(t, l.Close())
		l = openLog(t, disk, DefaultConfig())
		_, err = l.DropHead()
		must(t, err)
	}
	must(t, l.Close())
}

func TestFirstSegmentWithoutRecordsIsNotSetAside(t *testing.T) {
	disk, _ := logWithout(t, 0, 3)
	l := openLog(t, disk, DefaultConfig())
	must(t, l.AcceptMissingSegments())
	l.Suspect(0) // as by a read before the loss was accepted
	must(t, l.VerifySuspects(context.Background()))
	must(t, l.Repair(context.Background(), 0, func(Damage, func(record.Batch) error) error { return nil }))
	must(t, l.Close())
	opts := inline
	opts.SetAsideHead = func(files []string, _, _ int64) error { return fmt.Errorf("%v were set aside", files) }
	l, err := Open(disk, testDir, DefaultConfig(), opts)
	must(t, err)
	must(t, l.Close())
}

func TestSegmentsAfterAHoleThatAPowerLossExplainsAreSetAside(t *testing.T) {
	disk, _ := logWithout(t, 4, 1)
	opts, got := inline, ""
	opts.SetAside = func(files []string, start, end int64) error {
		got = fmt.Sprintf("%d files with [%d, %d)", len(files), start, end)
		for i, file := range files {
			must(t, disk.Rename(file, fmt.Sprint("aside", i)))
		}
		return nil
	}
	l, err := Open(disk, testDir, DefaultConfig(), opts)
	must(t, err)
	defer l.Close()
	if want := "2 files with [8, 16)"; got != want || l.EndOffset() != 4 {
		t.Errorf("set aside %q and ended at %d, want %q and 4", got, l.EndOffset(), want)
	}
}
