package commitlog

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"odradek/broker/base/invariant/strict"
	"odradek/broker/env/memenv"
	"odradek/broker/record"
)

// gappedLog returns a closed log with a sealed segment of 300 batches, at the offsets 1, 3, 5 and so on.
func gappedLog(t *testing.T) (disk *memenv.Disk, batchSize int) {
	l, disk := newLog(t, nil)
	batch := batchAt(t, 0, 0, func(b *record.Builder) { b.Append(record.Record{Timestamp: 1000, Value: make([]byte, 10_000)}) })
	batch.SetPartitionLeaderEpoch(0)
	for i := range int64(300) {
		batch.SetBaseOffset(2*i + 1)
		_, err := l.AppendFollower(batch)
		must(t, err)
	}
	must(t, errors.Join(l.sealUpTo(0), l.Close()))
	return disk, len(batch)
}

func readOne(l *Log, from int64) error {
	s, err := l.Read(from, ReadLimits{MaxBytes: 1, EndOffset: l.EndOffset(), AtLeastOne: true})
	s.Release()
	return err
}

func TestFirstReadComparesOnlyItsPartOfTheDigest(t *testing.T) {
	strict.Disable(t) // the assertions read the log
	for _, scrubbed := range []bool{false, true} {
		disk, _ := gappedLog(t)
		if scrubbed { // the scrub adds the parts that an earlier release has not stored
			l := openLog(t, disk, DefaultConfig())
			l.segments[0].parts = nil
			scrubAll(t, l)
			must(t, l.Close())
		}
		l := openLog(t, disk, DefaultConfig())
		if n := bytesRead(disk, func() { must(t, errors.Join(l.Verify(0, 1), readOne(l, 0))) }); n > int(l.Size()/2) {
			t.Errorf("scrubbed %t: read %d of %d bytes, want at most half", scrubbed, n, l.Size())
		}
	}
}

func TestOffsetThatMovedWithinAGapIsFoundInAnyPart(t *testing.T) {
	strict.Disable(t)
	for _, i := range []int{1, 64, 200, 298} {
		disk, size := gappedLog(t)
		flipBit(t, disk, 0, 8*i*size+56)
		l := openLog(t, disk, DefaultConfig())
		must(t, readOne(l, 0))
		if err := readOne(l, int64(2*i)); !errors.Is(err, ErrDamaged) {
			t.Errorf("batch %d: got error %v, want ErrDamaged", i, err)
		}
	}
}

func TestOffsetThatMovesWithinAGapWhileTheLogIsOpenIsNotRead(t *testing.T) {
	strict.Disable(t)
	for _, hasParts := range []bool{true, false} { // earlier releases have stored none
		synctest.Test(t, func(t *testing.T) {
			disk, size := gappedLog(t)
			l := openLog(t, disk, DefaultConfig())
			if !hasParts {
				l.segments[0].parts = nil
			}
			must(t, readOne(l, 400))
			time.Sleep(freshTime)
			flipBit(t, disk, 0, 8*200*size+56)
			if err := readOne(l, 400); !errors.Is(err, ErrDamaged) {
				t.Errorf("with parts %t: got error %v, want ErrDamaged", hasParts, err)
			}
		})
	}
}

func FuzzDecodeDigestParts(f *testing.F) {
	f.Add("3\n0 -2 9 0 70 5 0\n0 -2 9 70 140 6 0\n")
	f.Fuzz(func(t *testing.T, text string) {
		for _, parts := range decodeDigestParts([]byte(text)) {
			for i, p := range parts {
				if p.start != parts[:i].end() || p.end <= p.start {
					t.Errorf("%q decodes to %v, want consecutive parts", text, parts)
				}
			}
		}
	})
}
