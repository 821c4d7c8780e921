package commitlog

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/record"
)

var errBroken = errors.New("broken disk")

// breakOn makes the disk operations fail for which hit is true.
func breakOn(disk *memenv.Disk, hit func(memenv.Op) bool) {
	disk.SetHook(func(op memenv.Op) error {
		if hit(op) {
			return errBroken
		}
		return nil
	})
}

func TestFailedWriteLeavesLogUnchanged(t *testing.T) {
	l, disk := newLog(t, nil)
	appendBatch(t, l, 3, 1)
	disk.SetCapacity(4096) // the log's one block
	big := batchOf(t, 500, nil)
	if _, err := produce(l, big, 2); err == nil {
		t.Fatal("no error from a full disk")
	}
	if got := offsets(t, readAll(t, l, 0, 1<<20)); l.EndOffset() != 3 || l.LastEpoch() != 1 || got != "0-2 " {
		t.Errorf("end offset %d, epoch %d, batches %s; want 3, 1 and 0-2", l.EndOffset(), l.LastEpoch(), got)
	}
	disk.SetCapacity(0)
	info, err := produce(l, big, 2)
	must(t, err)
	if info.FirstOffset != 3 || l.LastEpoch() != 2 {
		t.Errorf("append returned %+v, want first offset 3 in epoch 2", info)
	}
	// The partial write must not reappear after a crash either.
	again := openLog(t, disk.Kill(), l.configuration())
	if got := offsets(t, readAll(t, again, 0, 1<<20)); got != "0-2 3-502 " {
		t.Errorf("recovered batches %s, want 0-2 3-502", got)
	}
}

func TestFailedWriteAndFailedTruncateFailTheLog(t *testing.T) {
	l, disk := newLog(t, nil)
	appendBatch(t, l, 3, 1)
	breakOn(disk, func(op memenv.Op) bool { return op.Kind == memenv.OpWrite || op.Kind == memenv.OpTruncate })
	_, err := produce(l, batchOf(t, 1, nil), 1)
	wantErr(t, err, ErrStorage)
	wantErr(t, err, errBroken)
	disk.SetHook(nil)
	_, err = produce(l, batchOf(t, 1, nil), 1)
	wantErr(t, err, ErrStorage)
	_, err = l.AppendFollower(batchOf(t, 1, nil))
	wantErr(t, err, ErrStorage)
	wantErr(t, l.TruncateTo(0), ErrStorage)
	wantErr(t, l.Sync(3), ErrStorage)
	must(t, l.Close())
}

// With Options.Whole, unreadable data is not treated as a torn write.
func TestWholeOptionRejectsTornLog(t *testing.T) {
	l, disk := newLog(t, nil)
	appendBatch(t, l, 3, 1)
	name, size := l.path(segmentName(0, logSuffix)), l.Size()
	appendBatch(t, l, 2, 1)
	disk = disk.Kill()
	whole := Options{Go: inline.Go, Whole: true}
	again, err := Open(disk, testDir, l.configuration(), whole)
	must(t, err)
	must(t, again.Close())

	disk = disk.Kill()
	must(t, disk.Remove(l.path(recoveryFile)))
	f, err := disk.Open(name, 0)
	must(t, err)
	_, err = f.WriteAt([]byte{0xff}, size+record.HeaderSize)
	must(t, err)
	must(t, f.Close())
	_, err = Open(disk, testDir, l.configuration(), whole)
	wantErr(t, err, ErrTorn)
	if cut := openLog(t, disk, l.configuration()); cut.EndOffset() != 3 {
		t.Errorf("end offset is %d, want 3", cut.EndOffset())
	}
}

func TestLaterSyncDoesNotClearFailedSync(t *testing.T) {
	l, disk := newLog(t, nil)
	appendBatch(t, l, 3, 1)
	breakOn(disk, func(op memenv.Op) bool { return op.Kind == memenv.OpSync })
	wantErr(t, l.Sync(3), ErrStorage)
	disk.SetHook(nil)
	wantErr(t, l.Sync(3), ErrStorage)
	if l.SyncedOffset() != 0 {
		t.Errorf("synced offset is %d, want 0", l.SyncedOffset())
	}
	_, err := produce(l, batchOf(t, 1, nil), 1)
	wantErr(t, err, ErrStorage)
	must(t, l.Close())

	// The kernel now considers the pages clean, so Open must rewrite them before it reports them as
	// durable.
	disk = disk.Kill()
	again := openLog(t, disk, l.configuration())
	if again.SyncedOffset() != 3 {
		t.Fatalf("synced offset is %d, want 3", again.SyncedOffset())
	}
	third := openLog(t, disk.PowerLoss(memenv.Loss{}), l.configuration())
	if got := offsets(t, readAll(t, third, 0, 1<<20)); got != "0-2 " {
		t.Errorf("batches after a power loss are %q, want 0-2", got)
	}
}

func TestFailedRollLeavesLogUnchanged(t *testing.T) {
	l, disk := newLog(t, func(c *Config) { c.SegmentBytes = 300 })
	appendBatch(t, l, 5, 1)
	breakOn(disk, func(op memenv.Op) bool { return op.Kind == memenv.OpOpen })
	_, err := produce(l, batchOf(t, 5, nil), 1)
	wantErr(t, err, errBroken)
	disk.SetHook(nil)
	if info := appendBatch(t, l, 5, 1); info.FirstOffset != 5 {
		t.Errorf("append returned %+v, want first offset 5", info)
	}
	if got := offsets(t, readAll(t, l, 0, 1<<20)); got != "0-4 5-9 " {
		t.Errorf("got batches %s, want 0-4 5-9", got)
	}
}

func TestDamagedFilesAreRebuilt(t *testing.T) {
	for _, name := range []string{
		"00000000000000000000.index", "00000000000000000000.timeindex", "00000000000000000040.snapshot",
		epochFile, recoveryFile, startFile,
	} {
		for _, damage := range []string{"flipped", "empty", "gone"} {
			t.Run(damage+" "+name, func(t *testing.T) {
				l, disk := newLog(t, func(c *Config) { c.SegmentBytes = 1_500; c.IndexIntervalBytes = 200 })
				for i := range 20 {
					_, err := produce(l, batchOf(t, 2, idempotent(5, 0, int32(2*i))), int32(i/5))
					must(t, err)
				}
				must(t, l.AdvanceStart(1))
				want := readAll(t, l, 1, 1<<20)
				must(t, l.Close())
				damageFile(t, disk, testDir+"/"+name, damage)
				again := openLog(t, disk, l.configuration())
				if name == startFile {
					must(t, again.AdvanceStart(1))
				}
				if got := readAll(t, again, 1, 500); string(got) != string(want) {
					t.Errorf("read batches %s, which differ from those before the damage", offsets(t, got))
				}
				known := again.producers.lookup(5)
				if again.LastEpoch() != 3 || again.EpochAt(12) != 1 || known.lastSequence() != 39 {
					t.Errorf("epochs %d and %d, sequence %d; want 3, 1 and 39", again.LastEpoch(), again.EpochAt(12), known.lastSequence())
				}
				for offset := range int64(39) {
					s, err := again.Read(offset+1, ReadLimits{MaxBytes: 1, EndOffset: 40, AtLeastOne: true})
					must(t, err)
					if next := (offset+1)/2*2 + 2; s.NextOffset() != next {
						t.Errorf("read at %d goes to %d, want %d", offset+1, s.NextOffset(), next)
					}
					s.Release()
				}
			})
		}
	}
}

func damageFile(t *testing.T, disk *memenv.Disk, name, damage string) {
	t.Helper()
	if damage == "gone" {
		must(t, disk.Remove(name))
		return
	}
	f, err := disk.Open(name, 0)
	must(t, err)
	defer f.Close()
	if damage == "empty" {
		must(t, f.Truncate(0))
		return
	}
	b := make([]byte, 1)
	_, err = f.ReadAt(b, 1)
	must(t, err)
	b[0] ^= 0x90
	_, err = f.WriteAt(b, 1)
	must(t, err)
}

func TestDamagedRecordsEndTheLog(t *testing.T) {
	l, disk := newLog(t, nil)
	for range 4 {
		appendBatch(t, l, 2, 0)
	}
	size := l.Size() / 4
	disk = disk.Kill()
	f, err := disk.Open(testDir+"/"+segmentName(0, logSuffix), 0)
	must(t, err)
	_, err = f.WriteAt([]byte{0xff}, 2*size+70)
	must(t, err)
	must(t, f.Close())
	again := openLog(t, disk, l.configuration())
	if got := offsets(t, readAll(t, again, 0, 1<<20)); got != "0-1 2-3 " || again.EndOffset() != 4 || again.Size() != 2*size {
		t.Errorf("recovered batches %s, end offset %d, size %d; want the first two batches", got, again.EndOffset(), again.Size())
	}
}

// failSync makes the next fsync of a segment fail.
func failSync(t *testing.T, l *Log, disk *memenv.Disk) {
	t.Helper()
	breakOn(disk, func(op memenv.Op) bool { return op.Kind == memenv.OpSync })
	wantErr(t, l.Sync(l.EndOffset()), ErrStorage)
	disk.SetHook(nil)
	must(t, l.Close())
}

// With Options.Cut, records that no fsync covers are dropped, both in the same process and in the
// next one.
func TestCutOptionTruncatesAfterFailedSync(t *testing.T) {
	for _, segmentBytes := range []int64{1 << 20, 400} {
		for name, reopen := range map[string]func(l *Log, disk *memenv.Disk) (*Log, error){
			"this process": func(l *Log, disk *memenv.Disk) (*Log, error) {
				return Open(disk, testDir, l.configuration(), Options{Go: inline.Go, Cut: true, Failed: l})
			},
			"the next": func(l *Log, disk *memenv.Disk) (*Log, error) {
				return Open(disk.Kill(), testDir, l.configuration(), Options{Go: inline.Go, Cut: true})
			},
			"this process, without a note": func(l *Log, disk *memenv.Disk) (*Log, error) {
				must(t, disk.Remove(testDir+"/"+failedSyncFile))
				return Open(disk, testDir, l.configuration(), Options{Go: inline.Go, Cut: true, Failed: l})
			},
		} {
			l, disk := newLog(t, func(c *Config) { c.SegmentBytes = segmentBytes })
			appendBatch(t, l, 5, 0)
			appendBatch(t, l, 5, 0)
			must(t, l.Sync(10))
			appendBatch(t, l, 5, 1)
			failSync(t, l, disk)
			if failed, err := SyncFailed(disk, testDir); name != "this process, without a note" && (!failed || err != nil) {
				t.Errorf("%s: SyncFailed returned %v, %v; want true", name, failed, err)
			}
			again, err := reopen(l, disk)
			must(t, err)
			if got := offsets(t, readAll(t, again, 0, 1<<20)); got != "0-4 5-9 " || again.EndOffset() != 10 || again.LastEpoch() != 0 || again.SyncedOffset() != 10 {
				t.Errorf("%s: batches %s, end offset %d, epoch %d; want 0-4 5-9, 10 and 0", name, got, again.EndOffset(), again.LastEpoch())
			}
			if failed, err := SyncFailed(again.disk, testDir); failed || err != nil {
				t.Errorf("%s: the failed sync is still recorded (error %v)", name, err)
			}
			appendBatch(t, again, 3, 2)
			must(t, again.Sync(13))
		}
	}
}

// Options.Cut has no effect if no fsync has failed.
func TestCutOptionKeepsHealthyLog(t *testing.T) {
	l, disk := newLog(t, nil)
	appendBatch(t, l, 5, 0)
	again, err := Open(disk.Kill(), testDir, l.configuration(), Options{Go: inline.Go, Cut: true})
	must(t, err)
	if again.EndOffset() != 5 {
		t.Errorf("end offset is %d, want 5", again.EndOffset())
	}
}

// Work that a full disk prevents is done once there is space again, and rejected batches are not in
// the log.
func TestLogRecoversFromFullDisk(t *testing.T) {
	l, disk := newLog(t, func(c *Config) { c.SegmentBytes, c.IndexIntervalBytes, c.FileDeleteDelayMs = 20_000, 0, 0 })
	for range 30 {
		appendBatch(t, l, 10, 0)
	}
	must(t, l.Sync(l.EndOffset()))
	refused, healed := 0, 0
	for room := range int64(40) {
		end := l.EndOffset()
		disk.SetCapacity(disk.Used() + room%5*memenv.BlockSize)
		for range 20 {
			if _, err := produce(l, batchOf(t, 40, nil), 0); err != nil {
				wantErr(t, err, env.ErrNoSpace)
				refused++
				break
			}
			end += 40
		}
		if room%3 == 0 {
			if err := l.TruncateTo(end - 60); err == nil {
				end = l.EndOffset()
			} else {
				wantErr(t, err, env.ErrNoSpace)
			}
		}
		if _, err := l.DropHead(); err != nil {
			wantErr(t, err, env.ErrNoSpace)
		}
		if l.EndOffset() != end {
			t.Fatalf("end %d, want %d", l.EndOffset(), end)
		}
		must(t, l.failed())
		disk.SetCapacity(0)
		appendBatch(t, l, 1, 0)
		must(t, l.Sync(l.EndOffset()))
		healed++
	}
	if refused < 20 || healed != 40 {
		t.Errorf("%d appends were rejected and %d succeeded later, want at least 20 and 40", refused, healed)
	}
	want := readAll(t, l, 0, 1<<20)
	must(t, l.AdvanceStart(2_000))
	if dropped, err := l.DropHead(); err != nil || dropped == 0 {
		t.Errorf("DropHead returned %d, %v; want some segments deleted", dropped, err)
	}
	for _, s := range l.Segments() {
		if !s.Active && !s.Settled {
			t.Errorf("segment %d was never sealed", s.Base)
		}
	}
	again := openLog(t, disk.PowerLoss(memenv.Loss{}), l.configuration())
	got := readAll(t, again, 2_000, 1<<20)
	if !bytes.HasSuffix(want, got) || again.EndOffset() != l.EndOffset() {
		t.Errorf("the recovered log ends at %d, want %d with the same batches", again.EndOffset(), l.EndOffset())
	}
}

// A segment that could not be sealed on a full disk is sealed later without another append. Until
// then it can't be compacted.
func TestIdleLogIsSealedAfterFullDisk(t *testing.T) {
	l, disk := newLog(t, func(c *Config) { c.SegmentBytes = 2_000 })
	disk.SetHook(func(op memenv.Op) error {
		if op.Kind == memenv.OpOpen && strings.HasSuffix(op.Name, indexSuffix) {
			return env.ErrNoSpace
		}
		return nil
	})
	for len(l.Segments()) < 2 {
		appendBatch(t, l, 10, 0)
	}
	if l.Segments()[0].Settled {
		t.Fatal("sealed on a full disk")
	}
	disk.SetHook(nil)
	if dropped, err := l.DropHead(); dropped != 0 || err != nil || !l.Segments()[0].Settled {
		t.Errorf("DropHead returned %d, %v with segments %+v; want none deleted and the first settled", dropped, err, l.Segments())
	}
}

func TestSliceReadErrorsAreReported(t *testing.T) {
	var told []error
	disk := memenv.NewDisk()
	opts := inline
	opts.OnReadError = func(_ *Log, err error) { told = append(told, err) }
	l, err := Open(disk, testDir, DefaultConfig(), opts)
	must(t, err)
	appendBatch(t, l, 5_000, 0)
	s, err := l.Read(0, ReadLimits{MaxBytes: 1 << 20, EndOffset: 5_000, AtLeastOne: true})
	must(t, err)
	defer s.Release()
	if s.Verify(); len(told) > 0 {
		t.Fatalf("reported errors %v, want none", told)
	}
	reads := 0
	breakOn(disk, func(op memenv.Op) bool {
		reads++
		return op.Kind == memenv.OpRead && reads == 2
	})
	s.Verify()
	if len(told) != 1 || reads != 2 {
		t.Fatalf("reported errors %v after %d reads, want one after 2", told, reads)
	}
	wantErr(t, told[0], errBroken)
	breakOn(disk, func(op memenv.Op) bool { return op.Kind == memenv.OpRead })
	wantErr(t, s.ReadInto(make([]byte, s.Len())), errBroken)
	if len(told) != 2 {
		t.Errorf("reported errors %v, want two", told)
	}
}

// The segment's files were trusted before, so they must stay valid at every step.
func TestCrashWhileATrustedSegmentIsSealed(t *testing.T) {
	for countdown := 1; ; countdown++ {
		l, disk := newLog(t, func(c *Config) { c.SegmentBytes, c.VerifyTransactions = 1_000, false })
		_, err := produce(l, batchOf(t, 1, func(b *record.Builder) {
			idempotent(4, 0, 0)(b)
			b.Transactional = true
		}), 0)
		must(t, err)
		marker, err := record.MarkerBatch(record.Marker{Type: record.ControlAbort}, 4, 0, 1)
		must(t, err)
		_, err = l.Append(l.Admit(marker, OriginCoordinator), 0, 0)
		must(t, err)
		must(t, l.Close())
		l = openLog(t, disk, l.configuration())
		left := countdown
		breakOn(disk, func(memenv.Op) bool { left--; return left < 0 })
		_, _ = produce(l, batchOf(t, 30, nil), 0) // rolls
		again := openLog(t, disk.Kill(), l.configuration())
		if aborted, err := again.AbortedTransactions(0, again.EndOffset()); err != nil || len(aborted) != 1 {
			t.Fatalf("aborted transactions = %v after a crash at operation %d (error %v), want one", aborted, countdown, err)
		}
		if left >= 0 {
			return
		}
	}
}

// Whichever disk operation fails while the log is changed or opened, the log can still be read,
// closed and reopened.
func TestLogCanBeReopenedAfterAnyDiskFailure(t *testing.T) {
	for what, change := range map[string]func(l *Log) error{
		"restart before":  func(l *Log) error { return l.TruncateAndStartAt(5) },
		"restart after":   func(l *Log) error { return l.TruncateAndStartAt(100) },
		"truncate":        func(l *Log) error { return l.TruncateTo(15) },
		"truncate all":    func(l *Log) error { return l.TruncateTo(0) },
		"drop the head":   func(l *Log) error { return errors.Join(l.AdvanceStart(25), dropHead(l)) },
		"drop everything": func(l *Log) error { return errors.Join(l.AdvanceStart(40), dropHead(l), dropHead(l)) },
		"close":           func(l *Log) error { return l.Close() },
	} {
		t.Run(what, func(t *testing.T) {
			for nth, done := 1, false; !done; nth++ {
				l, disk := newLog(t, func(c *Config) { c.SegmentBytes, c.FileDeleteDelayMs = 300, 0 })
				for range 20 {
					appendBatch(t, l, 2, 1)
				}
				left := nth
				failing := func() {
					left = nth
					breakOn(disk, func(memenv.Op) bool { left--; return left == 0 })
				}
				failing()
				err := change(l)
				done = left > 0
				if done {
					must(t, err)
				}
				disk.SetHook(nil)
				if slice, err := l.Read(l.StartOffset(), ReadLimits{MaxBytes: 1_000, EndOffset: l.EndOffset()}); err == nil {
					slice.Release()
				}
				_ = l.Close()

				failing()
				again, err := Open(disk, testDir, l.configuration(), inline)
				disk.SetHook(nil)
				if err != nil {
					again, err = Open(disk, testDir, l.configuration(), inline)
				}
				must(t, err)
				appendBatch(t, again, 1, 2)
				must(t, again.Close())
			}
		})
	}
}

func dropHead(l *Log) error {
	_, err := l.DropHead()
	return err
}
