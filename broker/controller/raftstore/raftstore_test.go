package raftstore

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"strconv"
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

// TestLeftoversAreNoContinuation: what a failed write left behind the end must not be taken for entries later.
func TestLeftoversAreNoContinuation(t *testing.T) {
	disk := memenv.NewDisk()
	l := must(OpenLog(disk, "log"))(t)
	first := &raft.Log{Index: 1, Term: 1, Data: []byte("aaaa")}
	second := &raft.Log{Index: 2, Term: 1, Data: []byte("bbbb")}
	if err := l.StoreLogs([]*raft.Log{first, second}); err != nil {
		t.Fatal(err)
	}
	// As if the truncation had been forgotten: another entry of the same length over the first one, the old second behind it.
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
		t.Errorf("read of a bad entry: %v", err)
	}
	l.Close()
	if _, err := OpenLog(disk, "log"); !errors.Is(err, ErrCorrupt) {
		t.Errorf("open: %v", err)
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
		t.Errorf("open: %v", err)
	}
}

func TestFailedSyncEndsTheLog(t *testing.T) {
	disk := memenv.NewDisk()
	l := must(OpenLog(disk, "log"))(t)
	disk.SetHook(func(op memenv.Op) error {
		if op.Kind == memenv.OpSync {
			return errCrash
		}
		return nil
	})
	if err := l.StoreLog(&raft.Log{Index: 1}); !errors.Is(err, ErrFailed) {
		t.Errorf("store: %v", err)
	}
	disk.SetHook(nil)
	if err := l.StoreLog(&raft.Log{Index: 1}); !errors.Is(err, ErrFailed) {
		t.Errorf("store after a failed sync: %v", err)
	}
}

// TestFullDiskHeals: a write that the disk had no room for leaves the log usable once there is room.
func TestFullDiskHeals(t *testing.T) {
	disk := memenv.NewDisk()
	l := must(OpenLog(disk, "log"))(t)
	if err := l.StoreLog(&raft.Log{Index: 1, Term: 1}); err != nil {
		t.Fatal(err)
	}
	disk.SetCapacity(2 * memenv.BlockSize)
	if err := l.StoreLog(&raft.Log{Index: 2, Term: 1, Data: make([]byte, 20_000)}); err == nil || errors.Is(err, ErrFailed) {
		t.Errorf("store on a full disk: %v", err)
	}
	disk.SetCapacity(0)
	if err := l.StoreLog(&raft.Log{Index: 2, Term: 2}); err != nil {
		t.Fatal(err)
	}
	l.Close()
	l = must(OpenLog(disk, "log"))(t)
	var got raft.Log
	if err := l.GetLog(2, &got); err != nil || got.Term != 2 {
		t.Errorf("%+v %v", got, err)
	}
}

// TestEntriesAreReplacedOrTheLogEnds: raft, which has deleted entries and could not store others, takes the deleted ones for still there.
func TestEntriesAreReplacedOrTheLogEnds(t *testing.T) {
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
		t.Errorf("store after a deletion on a full disk: %v", err)
	}
	disk.SetCapacity(0)
	l.Close()
	l = must(OpenLog(disk, "log"))(t)
	if err := l.StoreLog(&raft.Log{Index: 2, Term: 2}); err != nil {
		t.Errorf("store after a restart: %v", err)
	}
}

func TestDeleteInTheMiddleIsRefused(t *testing.T) {
	l := must(OpenLog(memenv.NewDisk(), "log"))(t)
	for i := range uint64(5) {
		if err := l.StoreLog(&raft.Log{Index: i + 1}); err != nil {
			t.Fatal(err)
		}
	}
	if err := l.DeleteRange(2, 4); err == nil {
		t.Error("no error")
	}
	if err := l.StoreLog(&raft.Log{Index: 3}); err == nil {
		t.Error("stored over an entry")
	}
}

// TestDeletedPrefixLeavesItsLastEntry: a leader asks whether it is the same as its own.
func TestDeletedPrefixLeavesItsLastEntry(t *testing.T) {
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
			t.Errorf("segments of %d bytes: %+v %v", segment, got, err)
		}
		if err := l.GetLog(2, &got); !errors.Is(err, raft.ErrLogNotFound) {
			t.Errorf("segments of %d bytes: the entry before it: %v", segment, err)
		}
		if first := must(l.FirstIndex())(t); first != 4 {
			t.Errorf("segments of %d bytes: begins at %d", segment, first)
		}
	}
}

// TestSnapshotsOfOneIndex: the last that was made is the newest, however many there were.
func TestSnapshotsOfOneIndex(t *testing.T) {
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

// TestSnapshotCrashes stops the second and third snapshots at every disk operation: there is always the one before or the new
// one, whole, and the newest is listed first.
func TestSnapshotCrashes(t *testing.T) {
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
				t.Fatalf("crash at %d: %+v", at, metas)
			}
			want := map[uint64]string{10: "first state", 11: "first state", 20: "second state"}[metas[0].Index]
			meta, r, err := s.Open(metas[0].ID)
			if err != nil {
				t.Fatalf("crash at %d: %v", at, err)
			}
			state := must(io.ReadAll(r))(t)
			r.Close()
			if string(state) != want || meta.Size != int64(len(want)) || meta.Configuration.Servers[0].Address != "b" {
				t.Fatalf("crash at %d: %q of %+v", at, state, meta)
			}
			if completed {
				break
			}
		}
	}
}

// What is damaged for good is an error, and nothing older takes its place: the log may begin after the newest.
func TestDamagedSnapshotIsNotPassedOver(t *testing.T) {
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
	flip(newest, 2)
	for _, id := range []string{newest, older} {
		if _, _, err := s.Open(id); !errors.Is(err, ErrCorrupt) {
			t.Errorf("state of %s: %v", id, err)
		}
	}
	flip(older, 8)
	if metas := must(s.List())(t); len(metas) != 1 {
		t.Errorf("with an older one damaged: %+v", metas)
	}
	flip(newest, 8)
	if metas, err := s.List(); !errors.Is(err, ErrCorrupt) {
		t.Errorf("with the newest damaged: %+v, %v", metas, err)
	}
	if err := writeSnapshot(s, 3, "state"); err != nil {
		t.Fatal(err)
	}
	if metas := must(s.List())(t); len(metas) != 1 || metas[0].Index != 3 {
		t.Errorf("with a new one: %+v", metas)
	}
}

// A disk that reads wrongly now and then costs nothing: what it says once is not believed.
func TestMisreadSnapshotIsReadAgain(t *testing.T) {
	disk := memenv.NewDisk()
	s := must(OpenSnapshots(disk, "snapshots"))(t)
	if err := writeSnapshot(s, 1, "state"); err != nil {
		t.Fatal(err)
	}
	liar := must(OpenSnapshots(&misreading{Disk: disk}, "snapshots"))(t)
	for range 10 {
		metas, err := liar.List()
		if err != nil || len(metas) != 1 {
			t.Fatalf("listed: %+v, %v", metas, err)
		}
		_, r, err := liar.Open(metas[0].ID)
		if err != nil {
			t.Fatal(err)
		}
		if state := must(io.ReadAll(r))(t); string(state) != "state" {
			t.Fatalf("read %q", state)
		}
	}
}

// misreading is a disk of whose reads every third is wrong, each in its own way.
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
		t.Error(names)
	}
}

// FuzzSegment opens a log on any bytes: no panic, and what is read is what was found good.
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

// FuzzStable opens the store of votes on any bytes.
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

// misreadingDisk answers some of the reads wrongly, each in its own way.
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

// What was answered for is there whatever the disk says at an opening, then and afterwards: it is neither cut off, nor is anything
// wrong written back, neither of the log nor of the vote.
func TestMisreadsTakeNothing(t *testing.T) {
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
			t.Fatalf("%s: the log ends at %d", when, last)
		}
		if term := must(must(OpenStable(disk, "stable"))(t).GetUint64([]byte("term")))(t); term != 7 {
			t.Fatalf("%s: term %d", when, term)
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
		t.Errorf("only %d reads were tried", one)
	}
	for seed := range uint64(200) {
		rng := rand.New(rand.NewPCG(seed, 0))
		check(fmt.Sprintf("with half of the reads wrong, seed %d", seed), &misreadingDisk{Disk: disk, wrong: func(int) bool { return rng.IntN(2) == 0 }})
		check(fmt.Sprintf("after half of the reads were wrong, seed %d", seed), disk)
	}
}

// A write that was torn is cut off though the disk misreads now and then.
func TestTornEndIsCutOffByADiskThatMisreads(t *testing.T) {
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
			t.Fatalf("seed %d: the log ends at %d", seed, last)
		}
	}
}
