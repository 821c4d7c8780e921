package commitlog

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"odradek/broker/base/invariant/strict"
	"odradek/broker/env/memenv"
)

func TestPreparedStartIsKeptOnlyIfUsed(t *testing.T) {
	for name, c := range map[string]struct {
		apply         func(l *Log) error
		during, after int64 // the start after a power loss at the end of apply, and later
	}{
		"used":      {func(l *Log) error { return l.AdvanceStart(20) }, 20, 20},
		"unused":    {func(*Log) error { return nil }, 20, 0},
		"lower":     {func(l *Log) error { return l.AdvanceStart(9) }, 9, 9},
		"higher":    {func(l *Log) error { return l.AdvanceStart(22) }, 22, 22},
		"overtaken": {func(l *Log) error { return errors.Join(l.AdvanceStart(9), l.AdvanceStart(20)) }, 20, 20},
		"truncated": {func(l *Log) error { return l.TruncateTo(10) }, 0, 0},
		"restarted": {func(l *Log) error { return l.TruncateAndStartAt(5) }, 5, 5},
	} {
		l, disk := checkpointedLog(t, 12, 600)
		stored := func() int64 { return openLog(t, disk.AfterPowerLoss(memenv.Loss{}), l.configuration()).StartOffset() }
		var during int64
		l.PrepareStart(20, 0, func() {
			must(t, c.apply(l))
			during = stored()
		})
		if got, want := [3]int64{during, stored(), l.StartOffset()}, [3]int64{c.during, c.after, c.after}; got != want {
			t.Errorf("%s: the start offsets stored during the call, stored after it, and in memory are %v, want %v", name, got, want)
		}
	}
}

func TestStartIsNotPreparedAfterATruncation(t *testing.T) {
	l, disk := checkpointedLog(t, 12, 600)
	must(t, l.TruncateTo(22))
	if n := countSyncs(disk, func() { l.PrepareStart(20, 0, func() {}) }); n > 0 {
		t.Errorf("an outdated start offset was stored with %d fsyncs", n)
	}
}

func TestAdvanceStartReportsAFailedPreparation(t *testing.T) {
	l, disk := checkpointedLog(t, 12, 600)
	broken := errors.New("broken disk")
	disk.SetHook(func(memenv.Op) error { return broken })
	l.PrepareStart(20, 0, func() {
		disk.SetHook(nil)
		wantErr(t, l.AdvanceStart(20), broken)
	})
	if start := l.StartOffset(); start != 0 {
		t.Errorf("the log starts at %d, want 0", start)
	}
}

func TestAppendsContinueDuringTheFsyncsOfDropHead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, disk := checkpointedLog(t, 12, 600)
		must(t, errors.Join(l.sealUpTo(0), l.AdvanceStart(l.EndOffset())))
		wantUnlocked := func(during string) {
			if l.writer.TryLock() {
				l.writer.Unlock()
			} else {
				t.Errorf("appends wait for %s", during)
			}
		}
		disk.SetHook(func(op memenv.Op) error {
			if isSync(op) {
				wantUnlocked(op.String())
			}
			return nil
		})
		l.syncer.lock()
		go func() {
			if n, err := l.DropHead(); n != 1 || err != nil {
				t.Errorf("DropHead deleted %d segments with error %v, want 1", n, err)
			}
		}()
		synctest.Wait()
		wantUnlocked("an earlier fsync")
		l.syncer.unlock()
		synctest.Wait()
	})
}

func TestPreparedTruncationCopiesOnlyTheTail(t *testing.T) {
	strict.Disable(t)                           // the assertions read the log
	for _, to := range []int64{505, 100, 508} { // as prepared, lower, and none
		l, disk := checkpointedLog(t, 250, 8000)
		written := readAll(t, l, 0, 1<<20)
		slice, err := l.Read(0, ReadLimits{MaxBytes: len(written), EndOffset: 508})
		must(t, err)
		l.PrepareTruncation(505, func() {
			if n := bytesRead(disk, func() { must(t, l.TruncateTo(to)) }); to == 505 && n > len(written)/3 {
				t.Errorf("the truncation read %d of %d bytes, want only the tail", n, len(written))
			}
		})
		got := make([]byte, slice.Len())
		must(t, slice.ReadInto(got))
		slice.Release()
		if !bytes.Equal(got, written) {
			t.Errorf("the truncation to %d has changed a reader's bytes", to)
		}
		if files := names(t, disk); slices.ContainsFunc(files, isLeftover) {
			t.Errorf("the truncation to %d has left a temporary file among %v", to, files)
		}
		must(t, l.Sync(to))
		l = openLog(t, disk.PowerLoss(memenv.Loss{}), l.configuration())
		if l.EndOffset() != to || !bytes.HasPrefix(written, readAll(t, l, 0, 1<<20)) {
			t.Errorf("the log ends at %d, want the written records up to %d", l.EndOffset(), to)
		}
	}
}

// truncateWhileRead truncates a log in a prepared copy of its first segment.
func truncateWhileRead(l *Log, to int64) error {
	slice, err := l.Read(0, ReadLimits{EndOffset: to, AtLeastOne: true})
	defer slice.Release()
	l.PrepareTruncation(to, func() { err = errors.Join(err, l.TruncateTo(to)) })
	return err
}

func TestTruncationAfterAReadersBatchesCopiesNothing(t *testing.T) {
	strict.Disable(t) // the assertions read the log
	for _, c := range []struct {
		sliceEnd int64
		copies   bool
	}{{100, false}, {505, false}, {506, true}} {
		l, disk := checkpointedLog(t, 250, 8000)
		written := readAll(t, l, 0, 1<<20)
		whole, err := l.Read(0, ReadLimits{MaxBytes: len(written), EndOffset: c.sliceEnd})
		must(t, err)
		slice := whole.Part(0, whole.Len())
		whole.Release()
		n := bytesRead(disk, func() { l.PrepareTruncation(505, func() { must(t, l.TruncateTo(505)) }) })
		if copied := n > len(written)/3; copied != c.copies {
			t.Errorf("with a slice up to %d, the truncation read %d of %d bytes; want a copy: %t", c.sliceEnd, n, len(written), c.copies)
		}
		got := make([]byte, slice.Len())
		must(t, slice.ReadInto(got))
		slice.Release()
		if !bytes.HasPrefix(written, got) {
			t.Errorf("the truncation has changed the bytes of a slice up to %d", c.sliceEnd)
		}
	}
}

func TestTruncationInterruptsTheScrubInsteadOfCopying(t *testing.T) {
	strict.Disable(t) // the assertions read the log
	synctest.Test(t, func(t *testing.T) {
		l, disk := checkpointedLog(t, 250, 8000)
		size, to := len(readAll(t, l, 0, 1<<30)), l.EndOffset()-3
		scrub := func() error {
			_, _, err := l.Scrub(0, func(int64, int) error {
				time.Sleep(time.Millisecond)
				return nil
			})
			return err
		}
		scrubbed := make(chan error, 1)
		go func() { scrubbed <- scrub() }()
		synctest.Wait()
		writes := 0
		disk.SetHook(func(op memenv.Op) error {
			if op.Kind == memenv.OpWrite && strings.HasSuffix(op.Name, cleanedSuffix+temporarySuffix) {
				writes++
				time.Sleep(10 * time.Millisecond)
			}
			return nil
		})
		file := l.active().file
		l.PrepareTruncation(to, func() {
			if _, _, err := l.Scrub(0, func(int64, int) error { return errVerified }); !errors.Is(err, ErrTruncating) {
				t.Errorf("a scrub that starts during the truncation returned %v, want ErrTruncating", err)
			}
			must(t, l.TruncateTo(to))
		})
		if writes > 2 || l.active().file != file {
			t.Errorf("the truncation of %d bytes made %d writes to a copy, want it to abandon the copy", size, writes)
		}
		wantErr(t, <-scrubbed, ErrTruncating)
		must(t, scrub())
		if files := names(t, disk); slices.ContainsFunc(files, isLeftover) {
			t.Errorf("the truncation has left a temporary file among %v", files)
		}
	})
}
