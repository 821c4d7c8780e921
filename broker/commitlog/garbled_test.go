package commitlog

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/record"
)

// garblingDisk corrupts reads of a log's files: the nth read and a number of following ones. Each
// flips a different bit in the byte that at selects, or in the middle byte.
type garblingDisk struct {
	env.Disk
	reads, nth int
	more       int
	at         int
}

func (d *garblingDisk) Open(name string, flag int) (env.File, error) {
	f, err := d.Disk.Open(name, flag)
	if err == nil && strings.HasSuffix(name, logSuffix) {
		f = &garblingFile{f, d}
	}
	return f, err
}

type garblingFile struct {
	env.File
	disk *garblingDisk
}

func (f *garblingFile) ReadAt(p []byte, off int64) (int, error) {
	n, err := f.File.ReadAt(p, off)
	f.disk.reads++
	if late := f.disk.reads - f.disk.nth; n > 0 && late >= 0 && late <= f.disk.more {
		at := n / 2
		if f.disk.at > 0 {
			at = f.disk.at % n
		}
		p[at] ^= 1 << (late % 8)
	}
	return n, err
}

// Transient read errors must not make recovery truncate records, however many occur in a row.
func TestRecoveryConfirmsCorruptReads(t *testing.T) {
	for _, at := range []int{0, record.HeaderSize} { // the middle of each read, or its first batch
		for wrong, opens := range map[int]bool{1: true, 2: true, 3: true, 6: true, 21: true, 100: false} {
			l, disk := newLog(t, nil)
			for range 10 {
				appendBatch(t, l, 2, 1)
			}
			disk = disk.Kill()
			again, err := Open(&garblingDisk{Disk: disk, nth: 1, more: wrong - 1, at: at}, testDir, l.configuration(), inline)
			if opens != (err == nil) || !opens && !errors.Is(err, errUnstableReads) {
				t.Errorf("after %d corrupt reads, Open returned %v", wrong, err)
			}
			if err != nil {
				again = openLog(t, disk, l.configuration())
			}
			if again.EndOffset() != 20 {
				t.Errorf("after %d wrong reads, the log ends at %d", wrong, again.EndOffset())
			}
			must(t, again.Close())
		}
	}
}

// A torn write just after the recovery point may be shorter than a header.
func TestRecoveryTruncatesPartialHeader(t *testing.T) {
	l, disk := newLog(t, nil)
	appendBatch(t, l, 2, 1)
	name := l.path(segmentName(0, logSuffix))
	must(t, l.Close())
	f, err := disk.Open(name, 0)
	must(t, err)
	size, err := f.Size()
	must(t, err)
	_, err = f.WriteAt([]byte("torn"), size)
	must(t, err)
	must(t, f.Close())
	again := openLog(t, disk, l.configuration())
	if again.EndOffset() != 2 {
		t.Errorf("end offset is %d, want 2", again.EndOffset())
	}
	must(t, again.Close())
}

// No single corrupt read may change what is written based on it: a rebuilt index or snapshot, the
// copy of a truncated segment, a compacted segment, or records that are rewritten after a failed
// fsync.
func TestCorruptReadIsNeverPersisted(t *testing.T) {
	cfg := DefaultConfig()
	cfg.VerifyTransactions, cfg.SegmentBytes, cfg.IndexIntervalBytes, cfg.FileDeleteDelayMs = false, 900, 100, 0
	written := func(t *testing.T) (*Log, *memenv.Disk) {
		disk := memenv.NewDisk()
		l := openLog(t, disk, cfg)
		for i := range int32(16) {
			batch := batchAt(t, 2, 1_000+int64(i)*7, func(b *record.Builder) {
				idempotent(int64(i%3), 0, i/3*2)(b)
				b.Transactional = i%3 == 0
			})
			if i == 9 {
				var err error
				batch, err = record.MarkerBatch(record.Marker{Type: record.ControlAbort}, 0, 0, 1_000)
				must(t, err)
			}
			_, err := l.Append(l.Admit(batch, OriginCoordinator), i/4, 0)
			must(t, err)
		}
		return l, disk
	}
	for what, change := range map[string]func(t *testing.T, garble func(env.Disk) env.Disk) env.Disk{
		"indexes": func(t *testing.T, garble func(env.Disk) env.Disk) env.Disk {
			l, disk := written(t)
			must(t, l.Close())
			for _, suffix := range []string{indexSuffix, timeIndexSuffix, txnIndexSuffix} {
				_ = disk.Remove(l.path(segmentName(0, suffix)))
			}
			for _, f := range l.producers.snapshots {
				must(t, disk.Remove(l.path(segmentName(f, snapshotSuffix))))
			}
			again := openLog(t, garble(disk), cfg)
			must(t, again.Sync(again.EndOffset()))
			must(t, again.Close())
			return disk
		},
		"a copy": func(t *testing.T, garble func(env.Disk) env.Disk) env.Disk {
			l, disk := written(t)
			must(t, l.Close())
			l = openLog(t, garble(disk), cfg)
			limits := ReadLimits{MaxBytes: 1 << 20, EndOffset: l.EndOffset()}
			pin, err := l.Read(20, limits)
			if err != nil { // the corrupt read was detected, and the caller will retry
				pin, err = l.Read(20, limits)
			}
			must(t, err)
			must(t, l.TruncateTo(25))
			pin.Release()
			must(t, l.Close())
			return disk
		},
		"a replacement": func(t *testing.T, garble func(env.Disk) env.Disk) env.Disk {
			l, disk := written(t)
			must(t, l.Close())
			l = openLog(t, garble(disk), cfg)
			next := l.Segments()[1].Base
			for range 2 {
				r, err := l.Replace(0, next, 100)
				if err != nil {
					continue
				}
				if err = r.Each(r.Append); err == nil {
					must(t, r.Commit())
					break
				}
				r.Discard()
			}
			must(t, l.Close())
			return disk
		},
		"after a failed fsync": func(t *testing.T, garble func(env.Disk) env.Disk) env.Disk {
			l, disk := written(t)
			breakOn(disk, func(op memenv.Op) bool { return op.Kind == memenv.OpSync })
			wantErr(t, l.Sync(l.EndOffset()), ErrStorage)
			disk.SetHook(nil)
			must(t, l.Close())
			disk = disk.Kill()
			must(t, openLog(t, garble(disk), cfg).Close())
			return disk
		},
	} {
		t.Run(what, func(t *testing.T) {
			want := filesOf(t, change(t, func(disk env.Disk) env.Disk { return disk }))
			for _, at := range []int{0, 5, 11, 23, 30, 40, 57, 61, 190, 311} {
				for nth := 1; ; nth++ {
					garbling := &garblingDisk{nth: nth, at: at}
					disk := change(t, func(disk env.Disk) env.Disk {
						garbling.Disk = disk
						return garbling
					})
					if got := filesOf(t, disk); got != want {
						t.Fatalf("read %d garbled at %d, the disk holds\n%s\nwant\n%s", nth, at, got, want)
					}
					if garbling.reads < nth {
						break
					}
				}
			}
		})
	}
}

// filesOf returns the names and contents of the log's files.
func filesOf(t *testing.T, disk env.Disk) string {
	t.Helper()
	names, err := disk.List(testDir)
	must(t, err)
	var all bytes.Buffer
	for _, name := range names {
		content, err := env.ReadFile(disk, testDir+"/"+name, 1<<20)
		must(t, err)
		fmt.Fprintf(&all, "%s %x\n", name, content)
	}
	return all.String()
}
