package raftstore

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"odradek/broker/env"
	"odradek/broker/env/memenv"
)

func must[T any](v T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func TestLeftoversOfFailedWriteAreNotReadAsEntries(t *testing.T) {
	disk := memenv.NewDisk()
	l := must(OpenLog(disk, "log"))(t)
	first := &raft.Log{Index: 1, Term: 1, Data: []byte("aaaa")}
	second := &raft.Log{Index: 2, Term: 1, Data: []byte("bbbb")}
	if err := l.StoreLogs([]*raft.Log{first, second}); err != nil {
		t.Fatal(err)
	}
	// Simulate a lost truncation: overwrite the first entry with another of the same length, and
	// leave the old second one.
	other, _ := appendEntry(nil, firstCRC(1), &raft.Log{Index: 1, Term: 2, Data: []byte("cccc")})
	if _, err := l.segments[0].file.WriteAt(other, 0); errors.Join(err, l.clearMark()) != nil {
		t.Fatal(err)
	}
	l.Close()
	l = must(OpenLog(disk, "log"))(t)
	if last, _ := l.LastIndex(); last != 1 {
		t.Errorf("log ends at %d, want 1", last)
	}
}

func TestBadEntryBeforeTheLastSegmentIsAnError(t *testing.T) {
	disk := memenv.NewDisk()
	l := must(OpenLog(disk, "log"))(t)
	l.maxBytes = 1
	for i := range uint64(3) {
		if err := l.StoreLog(&raft.Log{Index: i + 1, Term: 1, Data: []byte("data")}); err != nil {
			t.Fatal(err)
		}
	}
	l.segments[0].file.WriteAt([]byte{0xff}, 20)
	if err := l.GetLog(1, &raft.Log{}); !errors.Is(err, ErrCorrupt) {
		t.Errorf("GetLog of a corrupt entry = %v, want ErrCorrupt", err)
	}
	l.Close()
	if _, err := OpenLog(disk, "log"); !errors.Is(err, ErrCorrupt) {
		t.Errorf("OpenLog = %v, want ErrCorrupt", err)
	}
}

func TestMissingSegmentIsAnError(t *testing.T) {
	disk := memenv.NewDisk()
	l := must(OpenLog(disk, "log"))(t)
	l.maxBytes = 1
	for i := range uint64(3) {
		if err := l.StoreLog(&raft.Log{Index: i + 1, Term: 1}); err != nil {
			t.Fatal(err)
		}
	}
	l.Close()
	if err := disk.Remove(segmentName("log", 2)); err != nil {
		t.Fatal(err)
	}
	if _, err := OpenLog(disk, "log"); !errors.Is(err, ErrCorrupt) {
		t.Errorf("OpenLog = %v, want ErrCorrupt", err)
	}
}

func TestFailedSyncMakesLogUnusable(t *testing.T) {
	disk := memenv.NewDisk()
	l := must(OpenLog(disk, "log"))(t)
	disk.SetHook(func(op memenv.Op) error {
		if op.Kind == memenv.OpSync {
			return errCrash
		}
		return nil
	})
	if err := l.StoreLog(&raft.Log{Index: 1}); !errors.Is(err, ErrFailed) {
		t.Errorf("StoreLog = %v, want ErrFailed", err)
	}
	disk.SetHook(nil)
	if err := l.StoreLog(&raft.Log{Index: 1}); !errors.Is(err, ErrFailed) {
		t.Errorf("StoreLog after a failed sync = %v, want ErrFailed", err)
	}
}

func TestLogStaysUsableAfterDiskFull(t *testing.T) {
	disk := memenv.NewDisk()
	l := must(OpenLog(disk, "log"))(t)
	if err := l.StoreLog(&raft.Log{Index: 1, Term: 1}); err != nil {
		t.Fatal(err)
	}
	disk.SetCapacity(2 * memenv.BlockSize)
	if err := l.StoreLog(&raft.Log{Index: 2, Term: 1, Data: make([]byte, 20_000)}); err == nil || errors.Is(err, ErrFailed) {
		t.Errorf("StoreLog on a full disk = %v, want an error other than ErrFailed", err)
	}
	disk.SetCapacity(0)
	if err := l.StoreLog(&raft.Log{Index: 2, Term: 2}); err != nil {
		t.Fatal(err)
	}
	l.Close()
	l = must(OpenLog(disk, "log"))(t)
	var got raft.Log
	if err := l.GetLog(2, &got); err != nil || got.Term != 2 {
		t.Errorf("entry 2 = %+v, %v; want term 2", got, err)
	}
}

// If Raft deletes entries and then fails to store their replacements, it believes that the deleted
// ones still exist.
func TestFailedStoreAfterTruncationMakesLogUnusable(t *testing.T) {
	disk := memenv.NewDisk()
	l := must(OpenLog(disk, "log"))(t)
	if err := l.StoreLogs([]*raft.Log{{Index: 1, Term: 1}, {Index: 2, Term: 1}}); err != nil {
		t.Fatal(err)
	}
	if err := l.DeleteRange(2, 2); err != nil {
		t.Fatal(err)
	}
	disk.SetCapacity(2 * memenv.BlockSize)
	if err := l.StoreLog(&raft.Log{Index: 2, Term: 2, Data: make([]byte, 20_000)}); !errors.Is(err, ErrFailed) {
		t.Errorf("StoreLog on a full disk after DeleteRange = %v, want ErrFailed", err)
	}
	disk.SetCapacity(0)
	l.Close()
	l = must(OpenLog(disk, "log"))(t)
	if err := l.StoreLog(&raft.Log{Index: 2, Term: 2}); err != nil {
		t.Errorf("StoreLog after a restart = %v, want success", err)
	}
}

func TestLogRejectsGapsAndOverwrites(t *testing.T) {
	l := must(OpenLog(memenv.NewDisk(), "log"))(t)
	for i := range uint64(5) {
		if err := l.StoreLog(&raft.Log{Index: i + 1}); err != nil {
			t.Fatal(err)
		}
	}
	if err := l.DeleteRange(2, 4); err == nil {
		t.Error("DeleteRange in the middle succeeded, want an error")
	}
	if err := l.StoreLog(&raft.Log{Index: 3}); err == nil {
		t.Error("StoreLog overwrote an entry, want an error")
	}
}

// The leader's consistency check needs that entry.
func TestLastEntryOfDeletedPrefixStaysReadable(t *testing.T) {
	for _, segment := range []int64{1, segmentBytes} {
		l := must(OpenLog(memenv.NewDisk(), "log"))(t)
		l.maxBytes = segment
		for i := range uint64(5) {
			if err := l.StoreLog(&raft.Log{Index: i + 1, Term: 7}); err != nil {
				t.Fatal(err)
			}
		}
		if err := l.DeleteRange(1, 3); err != nil {
			t.Fatal(err)
		}
		var got raft.Log
		if err := l.GetLog(3, &got); err != nil || got.Index != 3 || got.Term != 7 {
			t.Errorf("segments of %d bytes: entry 3 = %+v, %v; want it readable", segment, got, err)
		}
		if err := l.GetLog(2, &got); !errors.Is(err, raft.ErrLogNotFound) {
			t.Errorf("segments of %d bytes: GetLog(2) = %v, want ErrLogNotFound", segment, err)
		}
		if first := must(l.FirstIndex())(t); first != 4 {
			t.Errorf("segments of %d bytes: first index = %d, want 4", segment, first)
		}
	}
}

func TestLatestSnapshotOfSameIndexIsListedFirst(t *testing.T) {
	s := must(OpenSnapshots(memenv.NewDisk(), "snapshots"))(t)
	for i := range 12 {
		want := strconv.Itoa(100 + i)
		if err := writeSnapshot(s, 5, want); err != nil {
			t.Fatal(err)
		}
		_, r, err := s.Open(must(s.List())(t)[0].ID)
		if err != nil {
			t.Fatal(err)
		}
		if got := must(io.ReadAll(r))(t); string(got) != want {
			t.Errorf("the newest is %q, want %q", got, want)
		}
	}
}

func writeSnapshot(s *Snapshots, index uint64, state string) error {
	sink, err := s.Create(1, index, 1, raft.Configuration{Servers: []raft.Server{{ID: "a", Address: "b"}}}, 1, nil)
	if err != nil {
		return err
	}
	for _, part := range []string{state[:len(state)/2], state[len(state)/2:]} {
		if _, err := sink.Write([]byte(part)); err != nil {
			return errors.Join(err, sink.Cancel())
		}
	}
	return sink.Close()
}

// The test crashes at every disk operation of a snapshot. Either the previous snapshot or the new
// one must be intact and listed first.
func TestSnapshotIsAtomicAcrossCrashes(t *testing.T) {
	for _, kill := range []bool{true, false} {
		for at := 1; ; at++ {
			disk := memenv.NewDisk()
			s := must(OpenSnapshots(disk, "snapshots"))(t)
			for index := range uint64(2) {
				if err := writeSnapshot(s, 10+index, "first state"); err != nil {
					t.Fatal(err)
				}
			}
			c := &crasher{disk: disk, at: at, kill: kill}
			disk, completed := c.during(func() error { return writeSnapshot(s, 20, "second state") })
			s = must(OpenSnapshots(disk, "snapshots"))(t)
			metas := must(s.List())(t)
			if len(metas) == 0 || completed && metas[0].Index != 20 || len(metas) > snapshotsKept+1 {
				t.Fatalf("crash at %d: snapshots = %+v, want the previous or the new one first", at, metas)
			}
			want := map[uint64]string{10: "first state", 11: "first state", 20: "second state"}[metas[0].Index]
			meta, r, err := s.Open(metas[0].ID)
			if err != nil {
				t.Fatalf("crash at %d: %v", at, err)
			}
			state := must(io.ReadAll(r))(t)
			r.Close()
			if string(state) != want || meta.Size != int64(len(want)) || meta.Configuration.Servers[0].Address != "b" {
				t.Fatalf("crash at %d: state %q does not match snapshot %+v", at, state, meta)
			}
			if completed {
				break
			}
		}
	}
}

// A corrupt snapshot is an error. An older one can't replace it, because the log may start after
// the newest.
func TestCorruptSnapshotHasNoFallback(t *testing.T) {
	disk := memenv.NewDisk()
	s := must(OpenSnapshots(disk, "snapshots"))(t)
	for index := range uint64(2) {
		if err := writeSnapshot(s, 1+index, "state"); err != nil {
			t.Fatal(err)
		}
	}
	metas := must(s.List())(t)
	newest, older := metas[0].ID, metas[1].ID
	flip := func(id string, at int64) {
		f := must(disk.Open("snapshots/"+id+snapshotSuffix, 0))(t)
		f.WriteAt([]byte{0xff}, at)
		f.Close()
	}
	namesNewest := func(err error) bool {
		return errors.Is(err, ErrCorrupt) && strings.Contains(err.Error(), "snapshots/"+newest+snapshotSuffix)
	}
	flip(newest, 2)
	for _, id := range []string{newest, older} {
		if _, _, err := s.Open(id); !namesNewest(err) {
			t.Errorf("Open(%s) = %v, want ErrCorrupt with the damaged file", id, err)
		}
	}
	flip(older, 8)
	if metas := must(s.List())(t); len(metas) != 1 {
		t.Errorf("List with a corrupt older snapshot = %+v, want only the newest", metas)
	}
	flip(newest, 8)
	if metas, err := s.List(); !namesNewest(err) {
		t.Errorf("List with a corrupt newest snapshot = %+v, %v; want ErrCorrupt with its file", metas, err)
	}
	if err := writeSnapshot(s, 3, "state"); err != nil {
		t.Fatal(err)
	}
	if metas := must(s.List())(t); len(metas) != 1 || metas[0].Index != 3 {
		t.Errorf("List after a new snapshot = %+v, want only index 3", metas)
	}
}

// A transient read error must not make a snapshot count as corrupt.
func TestMisreadSnapshotIsReadAgain(t *testing.T) {
	disk := memenv.NewDisk()
	s := must(OpenSnapshots(disk, "snapshots"))(t)
	if err := writeSnapshot(s, 1, "state"); err != nil {
		t.Fatal(err)
	}
	flaky := must(OpenSnapshots(&misreading{Disk: disk}, "snapshots"))(t)
	for range 10 {
		metas, err := flaky.List()
		if err != nil || len(metas) != 1 {
			t.Fatalf("List = %+v, %v; want one snapshot", metas, err)
		}
		_, r, err := flaky.Open(metas[0].ID)
		if err != nil {
			t.Fatal(err)
		}
		if state := must(io.ReadAll(r))(t); string(state) != "state" {
			t.Fatalf("state = %q, want the one that was written", state)
		}
	}
}

// misreading is a disk that corrupts every third read, each in a different way.
type misreading struct {
	env.Disk
	reads byte
}

func (d *misreading) Open(name string, flags int) (env.File, error) {
	file, err := d.Disk.Open(name, flags)
	return misreader{file, d}, err
}

type misreader struct {
	env.File
	disk *misreading
}

func (f misreader) ReadAt(p []byte, off int64) (int, error) {
	n, err := f.File.ReadAt(p, off)
	if f.disk.reads++; f.disk.reads%3 == 0 && n > 0 {
		p[0] ^= f.disk.reads
	}
	return n, err
}

func TestCanceledSnapshotLeavesNothing(t *testing.T) {
	disk := memenv.NewDisk()
	s := must(OpenSnapshots(disk, "snapshots"))(t)
	sink := must(s.Create(1, 1, 1, raft.Configuration{}, 1, nil))(t)
	sink.Write([]byte("x"))
	if err := sink.Cancel(); err != nil {
		t.Fatal(err)
	}
	if names := must(disk.List("snapshots"))(t); len(names) != 0 {
		t.Errorf("files after Cancel = %v, want none", names)
	}
}

// FuzzSegment opens a log with arbitrary content. It must not panic, and every entry that it
// accepts must be readable.
func FuzzSegment(f *testing.F) {
	b, crc := appendEntry(nil, firstCRC(1), &raft.Log{Index: 1, Term: 1, Data: []byte("x")})
	b, _ = appendEntry(b, crc, &raft.Log{Index: 2, Term: 1, Extensions: []byte("e")})
	f.Add(b)
	f.Fuzz(func(t *testing.T, content []byte) {
		disk := memenv.NewDisk()
		if err := disk.MkdirAll("log"); err != nil {
			t.Fatal(err)
		}
		file := must(disk.Open(segmentName("log", 1), os.O_CREATE))(t)
		file.WriteAt(content, 0)
		file.Close()
		l := must(OpenLog(disk, "log"))(t)
		last, _ := l.LastIndex()
		for i := uint64(1); i <= last; i++ {
			if err := l.GetLog(i, &raft.Log{}); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// FuzzStable opens a stable store with arbitrary content.
func FuzzStable(f *testing.F) {
	b, _ := appendStable(nil, 0, []byte("k"), []byte("v"))
	f.Add(b)
	f.Fuzz(func(t *testing.T, content []byte) {
		disk := memenv.NewDisk()
		file := must(disk.Open("stable", os.O_CREATE))(t)
		file.WriteAt(content, 0)
		file.Close()
		if s, err := OpenStable(disk, "stable"); err == nil {
			if err := s.SetUint64([]byte("k"), 1); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// misreadingDisk corrupts selected reads, each in a different way.
type misreadingDisk struct {
	env.Disk
	wrong func(read int) bool // reads are counted from 0
	reads int
}

func (d *misreadingDisk) Open(name string, flag int) (env.File, error) {
	f, err := d.Disk.Open(name, flag)
	return &misreadFile{f, d}, err
}

type misreadFile struct {
	env.File
	disk *misreadingDisk
}

func (f *misreadFile) ReadAt(p []byte, off int64) (int, error) {
	n, err := f.File.ReadAt(p, off)
	if n > 0 {
		if f.disk.wrong(f.disk.reads) {
			p[n/2] ^= byte(1 + f.disk.reads%255)
		}
		f.disk.reads++
	}
	return n, err
}

// Transient read errors while opening the log or the stable store must neither truncate
// acknowledged data nor be written back.
func TestTransientReadErrorsLoseNoData(t *testing.T) {
	disk := memenv.NewDisk()
	l := must(OpenLog(disk, "log"))(t)
	if err := l.StoreLogs([]*raft.Log{{Index: 1, Data: []byte("one")}, {Index: 2, Data: []byte("two")}}); err != nil {
		t.Fatal(err)
	}
	s := must(OpenStable(disk, "stable"))(t)
	if err := s.SetUint64([]byte("term"), 7); err != nil {
		t.Fatal(err)
	}
	check := func(when string, disk env.Disk) {
		t.Helper()
		l, err := OpenLog(disk, "log")
		if err != nil {
			t.Fatalf("%s: %v", when, err)
		}
		if last := must(l.LastIndex())(t); last != 2 {
			t.Fatalf("%s: last index = %d, want 2", when, last)
		}
		if term := must(must(OpenStable(disk, "stable"))(t).GetUint64([]byte("term")))(t); term != 7 {
			t.Fatalf("%s: term = %d, want 7", when, term)
		}
	}
	one := 0
	misreading := &misreadingDisk{Disk: disk, wrong: func(read int) bool { return read == one }}
	for ; one <= misreading.reads; one++ {
		misreading.reads = 0
		check(fmt.Sprintf("with read %d wrong", one), misreading)
		check(fmt.Sprintf("after read %d was wrong", one), disk)
	}
	if one < 9 {
		t.Errorf("only %d reads were tested, want at least 9", one)
	}
	for seed := range uint64(200) {
		rng := rand.New(rand.NewPCG(seed, 0))
		check(fmt.Sprintf("with half of the reads wrong, seed %d", seed), &misreadingDisk{Disk: disk, wrong: func(int) bool { return rng.IntN(2) == 0 }})
		check(fmt.Sprintf("after half of the reads were wrong, seed %d", seed), disk)
	}
}

func TestTornWriteIsTruncatedDespiteReadErrors(t *testing.T) {
	for seed := range uint64(50) {
		disk := memenv.NewDisk()
		l := must(OpenLog(disk, "log"))(t)
		if err := l.StoreLogs([]*raft.Log{{Index: 1, Data: []byte("one")}, {Index: 2, Data: []byte("two")}}); err != nil {
			t.Fatal(err)
		}
		file := must(disk.Open(segmentName("log", 1), 0))(t)
		if err := file.Truncate(must(file.Size())(t) - 1); err != nil {
			t.Fatal(err)
		}
		rng := rand.New(rand.NewPCG(seed, 0))
		l = must(OpenLog(&misreadingDisk{Disk: disk, wrong: func(int) bool { return rng.IntN(3) == 0 }}, "log"))(t)
		if last := must(l.LastIndex())(t); last != 1 {
			t.Fatalf("seed %d: last index = %d, want 1", seed, last)
		}
	}
}
