package commitlog

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"odradek/broker/env"
	"odradek/broker/record"
)

func TestSegmentOfAnotherLogIsRejected(t *testing.T) {
	other, otherDisk := newLog(t, nil)
	for _, records := range []int{2, 2, 5} {
		appendBatch(t, other, records, 0)
		must(t, other.sealUpTo(other.active().base))
	}
	foreign := copyFiles(t, otherDisk)
	for _, base := range []int64{0, 2, 4} {
		for _, clean := range []bool{true, false} {
			l, disk := txnLog(t, ". . | . . | . .")
			if must(t, l.Sync(6)); clean {
				must(t, l.Close())
			} else {
				disk = crashCopy(t, disk)
			}
			file := l.path(segmentName(base, logSuffix))
			must(t, env.WriteFileAtomic(disk, file, foreign[file]))
			copied := firstBatchNote{base: base, owner: "other", crc: record.Batch(foreign[file]).CRC()}
			must(t, env.WriteFileAtomic(disk, l.path(copied.name()), nil))
			_, err := Open(disk, testDir, l.configuration(), inline)
			wantErr(t, err, ErrMixed)
			wantErr(t, VerifyFirstBatches(disk, testDir, "", names(t, disk)), ErrMixed)

			advised := err.Error()[strings.LastIndexByte(err.Error(), ' ')+1:]
			must(t, disk.Remove(l.path(advised)))
			openLog(t, disk, l.configuration())
		}
	}
}

func TestSegmentThatIsOverwrittenWhileOpenIsDamaged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fill := func(timestamp int64) (*Log, env.Disk) {
			l, disk := newLog(t, nil)
			for range 2 {
				must(t, l.sealUpTo(l.active().base))
				_, err := produce(l, batchAt(t, 2, timestamp, nil), 0)
				must(t, err)
			}
			return l, disk
		}
		_, otherDisk := fill(1)
		foreign := copyFiles(t, otherDisk)
		for _, base := range []int64{0, 2} {
			for _, reopen := range []bool{true, false} {
				l, disk := fill(2)
				if reopen {
					must(t, l.Close())
					l = openLog(t, disk, l.configuration())
				}
				name := l.path(segmentName(base, logSuffix))
				file, err := disk.Open(name, 0)
				must(t, err)
				_, err = file.WriteAt(foreign[name], 0)
				must(t, errors.Join(err, file.Close()))
				time.Sleep(freshTime)
				_, err = l.Read(base, ReadLimits{MaxBytes: 1 << 20, EndOffset: 4})
				wantErr(t, err, ErrDamaged)
				if got := l.Damage(); len(got) != 1 || got[0].StartOffset != base || got[0].EndOffset != base+2 {
					t.Errorf("segment %d, reopened %t: got the damage %v, want all of its offsets", base, reopen, got)
				}
			}
		}
	})
}

func TestLongerSegmentOfAnotherLogMakesNoneObsolete(t *testing.T) {
	other, otherDisk := newLog(t, nil)
	for range 3 {
		appendBatch(t, other, 2, 0)
	}
	l, disk := txnLog(t, ". . | . . | . . | .")
	must(t, l.Close())
	file, before := l.path(segmentName(0, logSuffix)), names(t, disk)
	must(t, env.WriteFileAtomic(disk, file, copyFiles(t, otherDisk)[file]))
	_, err := Open(disk, testDir, l.configuration(), inline)
	if wantErr(t, err, ErrMixed); !slices.Equal(names(t, disk), before) {
		t.Errorf("the files are %v, want %v", names(t, disk), before)
	}
}

func TestNotesOfFirstBatchesFollowTheLog(t *testing.T) {
	l, disk := txnLog(t, ". . | . . | . .")
	for i := range int64(20) {
		must(t, l.TruncateTo(l.EndOffset()-2))
		for range 2 {
			must(t, l.sealUpTo(l.active().base))
			_, err := produce(l, batchAt(t, 2, 2000+i, nil), 0)
			must(t, err)
		}
		must(t, l.AdvanceStart(l.EndOffset()-4))
		_, err := l.DropHead()
		must(t, errors.Join(err, l.Sync(l.EndOffset())))
		openLog(t, crashCopy(t, disk), l.configuration())
	}
	notes := slices.DeleteFunc(names(t, disk), func(name string) bool { return !strings.HasSuffix(name, firstBatchSuffix) })
	if len(notes) < 2 || len(notes) > 10 {
		t.Errorf("two segments have the notes %v", notes)
	}
}

func TestCompactedSegmentWithoutNoteIsUnknown(t *testing.T) {
	l, disk := txnLog(t, ". . . . . . | .")
	for first := range int64(5) {
		compactTo(t, l, 6, []int64{1, 2, 3, 4, 5}[first:]...)
		if got := openLog(t, crashCopy(t, disk), l.configuration()).UnknownSegment(); got != "" {
			t.Fatalf("%s is unknown after compaction %d", got, first)
		}
	}
	must(t, l.Close())
	notes := firstBatchNotesAmong("", names(t, disk)).of(0)
	if len(notes) != notesPerSegmentMax {
		t.Errorf("the segment has the notes %v", notes)
	}
	for _, n := range notes {
		if n.rewritten {
			must(t, disk.Remove(l.path(n.name())))
		}
	}
	fetchable := inline
	fetchable.Cut = true
	_, err := Open(disk, testDir, l.configuration(), fetchable)
	wantErr(t, err, ErrMixed)

	for _, want := range []string{segmentName(0, logSuffix), ""} {
		l = openLog(t, disk, l.configuration())
		if got := l.UnknownSegment(); got != want {
			t.Errorf("the unknown segment is %q, want %q", got, want)
		}
		must(t, errors.Join(l.AcceptUnknownSegments(), l.Close()))
	}
}

func TestProducerStateIsNotComparedWithUnknownSegment(t *testing.T) {
	other, otherDisk := txnLog(t, ". 2d 2c | .")
	compactTo(t, other, 3, 1, 2)
	l, disk := txnLog(t, ". 1d 1c | .")
	must(t, l.Close())
	name := segmentName(0, logSuffix)
	must(t, env.WriteFileAtomic(disk, l.path(name), copyFiles(t, otherDisk)[l.path(name)]))
	l = openLog(t, disk, l.configuration())
	must(t, l.CheckInvariants())
	if got := l.UnknownSegment(); got != name {
		t.Errorf("the unknown segment is %q, want %q", got, name)
	}
}
