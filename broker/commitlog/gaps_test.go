package commitlog

import (
	"errors"
	"testing"

	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/record"
)

// crashCopy returns a disk with the files of a log that is still open.
func crashCopy(t *testing.T, disk env.Disk) *memenv.Disk {
	crashed := newDisk()
	must(t, crashed.MkdirAll(testDir))
	addMissing(t, crashed, copyFiles(t, disk))
	return crashed
}

func TestLastBatchFollowsOnlyAGapThatWasAppended(t *testing.T) {
	l, disk := newLog(t, nil)
	appendBatch(t, l, 2, 0)
	before := l.active().size
	appendBatch(t, l, 3, 0)

	damaged := crashCopy(t, disk)
	f, err := damaged.Open(l.path(segmentName(0, logSuffix)), 0)
	must(t, err)
	_, err = f.WriteAt([]byte{1}, before+6) // adds 256 to the base offset
	must(t, errors.Join(err, f.Close()))
	_, err = Open(damaged, testDir, l.configuration(), Options{Whole: true})
	wantErr(t, err, ErrTorn)
	if end := openLog(t, damaged, l.configuration()).EndOffset(); end != 2 {
		t.Errorf("the damaged log ends at %d, want 2", end)
	}

	// An earlier release may have appended that gap.
	earlier := crashCopy(t, disk)
	f, err = earlier.Open(l.path(segmentName(0, logSuffix)), 0)
	must(t, err)
	_, err = f.WriteAt([]byte{1}, before+6)
	must(t, errors.Join(err, f.Close()))
	upgraded, err := Open(earlier, testDir, l.configuration(), Options{Whole: true, AnyGap: true})
	must(t, err)
	if end := upgraded.EndOffset(); end != 261 {
		t.Errorf("the log of an earlier release ends at %d, want 261", end)
	}
	must(t, upgraded.Close())

	batch := batchOf(t, 1, nil)
	batch.SetBaseOffset(300)
	batch.SetPartitionLeaderEpoch(0)
	_, err = l.AppendFollower(batch)
	must(t, err)
	if end := openLog(t, crashCopy(t, disk), l.configuration()).EndOffset(); end != 301 {
		t.Errorf("the log with a gap ends at %d, want 301", end)
	}
}

func TestDamagedOffsetCheckpointIsALoss(t *testing.T) {
	for _, name := range []string{startFile, PurgedFile} {
		l, disk := txnLog(t, ". . | . . | .")
		must(t, errors.Join(l.AdvanceStart(1), l.SetPurgedOffset(2), l.Close()))
		must(t, env.WriteFileAtomic(disk, l.path(name), []byte("1\n3\n00000000\n")))
		_, err := Open(disk, testDir, l.configuration(), Options{Whole: true})
		wantErr(t, err, ErrTorn)
		must(t, openLog(t, disk, l.configuration()).Close())

		l, err = Open(disk, testDir, l.configuration(), Options{Whole: true})
		must(t, err)
		if purged := l.PurgedOffset(); name == PurgedFile && purged != 4 {
			t.Errorf("the purged offset is %d after damage, want the active segment's base, 4", purged)
		}
	}
}

func TestNoteExposesAnOutdatedPurgedOffset(t *testing.T) {
	for name, test := range map[string]struct{ stored, assumed, want, missingEnd int64 }{
		"current":                       {stored: 3, assumed: 4, want: 3},
		"outdated":                      {stored: 1, assumed: 4, want: 3, missingEnd: 3},
		"newer than the note":           {stored: 4, want: 4},
		"missing":                       {want: 3},
		"missing, with a later cleaner": {assumed: 4, want: 4},
	} {
		t.Run(name, func(t *testing.T) {
			l, disk := txnLog(t, ". . | . . | .")
			must(t, errors.Join(l.SetPurgedOffset(9), l.SetPurgedOffset(3), l.Close(), l.remove(PurgedFile)))
			if test.stored > 0 {
				must(t, env.WriteFileAtomic(disk, l.path(PurgedFile), encodeStart(test.stored)))
			}
			for run, wantEnd := range []int64{test.missingEnd, test.missingEnd, 0} {
				l = openLog(t, disk, l.configuration())
				l.AssumePurgedOffset(test.assumed)
				if _, end := l.MissingSegments(); l.PurgedOffset() != test.want || end != wantEnd {
					t.Errorf("run %d: the purged offset is %d, and records before %d are missing; want %d and %d", run, l.PurgedOffset(), end, test.want, wantEnd)
				}
				if run == 1 {
					must(t, l.AcceptMissingSegments())
				}
				must(t, l.Close())
			}
		})
	}
}

func TestBackupThatIsCopiedOverALogLowersItsPurgedOffset(t *testing.T) {
	l, disk := txnLog(t, ". . | .")
	must(t, l.Close())
	backup := copyFiles(t, disk)
	l = openLog(t, disk, l.configuration())
	for range 3 {
		appendBatch(t, l, 1, 0)
		must(t, l.sealUpTo(l.active().base))
	}
	compactTo(t, l, 5, 4)
	must(t, errors.Join(l.SetPurgedOffset(5), l.Close()))
	for name, content := range backup {
		must(t, env.WriteFileAtomic(disk, name, content))
	}
	if l = openLog(t, disk, l.configuration()); l.EndOffset() != 3 || l.PurgedOffset() != 3 {
		t.Errorf("the log ends at %d and is purged up to %d, want 3 and 3", l.EndOffset(), l.PurgedOffset())
	}
}

func TestSegmentsThatAreReplacedByABackupLowerThePurgedOffset(t *testing.T) {
	l, disk := txnLog(t, ". . | . . | .")
	must(t, errors.Join(l.SetPurgedOffset(4), l.Close()))
	must(t, errors.Join(l.removeSegmentFiles(2), l.removeSegmentFiles(4)))
	if l = openLog(t, disk, l.configuration()); l.EndOffset() != 2 || l.PurgedOffset() != 2 {
		t.Errorf("the log ends at %d and is purged up to %d, want 2 and 2", l.EndOffset(), l.PurgedOffset())
	}
}

func TestMissingFirstSegmentKeepsItsEpochsIfTheWholeLogIsRecovered(t *testing.T) {
	l, disk := txnLog(t, ". . . .")
	must(t, l.sealUpTo(0))
	appendBatch(t, l, 1, 1)
	must(t, l.Sync(5))
	disk = crashCopy(t, disk)
	must(t, env.WriteFileAtomic(disk, l.path(segmentName(0, logSuffix)), nil))
	if l = openLog(t, disk, l.configuration()); l.EpochAt(0) != 0 || l.EpochAt(4) != 1 {
		t.Errorf("the offsets 0 and 4 have the epochs %d and %d, want 0 and 1", l.EpochAt(0), l.EpochAt(4))
	}
}

func TestCompactedSegmentsAfterACopiedBackupAreFetchedAgain(t *testing.T) {
	l, disk := txnLog(t, ". . | .")
	must(t, l.Close())
	backup := copyFiles(t, disk)
	l = openLog(t, disk, l.configuration())
	for range 2 {
		must(t, l.sealUpTo(l.active().base))
		appendBatch(t, l, 1, 0)
		appendBatch(t, l, 1, 0)
	}
	r, err := l.Replace(3, 5, 1<<10)
	must(t, err)
	must(t, l.EachBatch(4, func(batch record.Batch) bool { must(t, r.Append(batch)); return false }))
	must(t, errors.Join(r.Commit(), l.SetPurgedOffset(4), l.Close()))
	for name, content := range backup {
		must(t, env.WriteFileAtomic(disk, name, content))
	}

	_, err = Open(disk, testDir, l.configuration(), Options{Whole: true})
	wantErr(t, err, ErrTorn)
	if end := openLog(t, crashCopy(t, disk), l.configuration()).EndOffset(); end != 7 {
		t.Errorf("the only copy ends at %d, want 7", end)
	}
	l, err = Open(disk, testDir, l.configuration(), Options{Cut: true})
	must(t, err)
	defer l.Close()
	if l.EndOffset() != 3 || l.PurgedOffset() != 3 {
		t.Errorf("the log ends at %d and is purged up to %d, want 3 and 3", l.EndOffset(), l.PurgedOffset())
	}
}
