package disksim_test

import (
	"bytes"
	"math/rand/v2"
	"testing"
	"time"

	"odradek/sim/clock"
	"odradek/sim/disksim"
)

const always = 1_000_000

func TestErrorsAffectOnlyTheirOperation(t *testing.T) {
	d := newDisk(1, disksim.Params{})
	f := create(t, d, "a")
	write(t, f, fill('x', 1), 0)
	buf := make([]byte, 10)
	for i, c := range []struct {
		name                string
		faults              disksim.Faults
		read, written, sync error
	}{
		{"read", disksim.Faults{ReadErrorPPM: always}, disksim.ErrIO, nil, nil},
		{"write", disksim.Faults{WriteErrorPPM: always}, nil, disksim.ErrIO, nil},
		{"sync", disksim.Faults{SyncErrorPPM: always}, nil, nil, disksim.ErrIO},
		{"full", disksim.Faults{Capacity: 1}, nil, disksim.ErrNoSpace, nil},
		{"none", disksim.Faults{}, nil, nil, nil},
	} {
		before := d.Struck()
		d.SetFaults(c.faults)
		if _, err := f.ReadAt(buf, 0); err != c.read {
			t.Errorf("%s: the read returned %v, want %v", c.name, err, c.read)
		}
		if _, err := f.WriteAt([]byte("y"), int64(10+i)*disksim.BlockSize); err != c.written {
			t.Errorf("%s: the write returned %v, want %v", c.name, err, c.written)
		}
		if err := f.BeginSync(0).Complete(); err != c.sync {
			t.Errorf("%s: the sync returned %v, want %v", c.name, err, c.sync)
		}
		if failures := d.Struck() - before; (failures == 1) != (c.name != "none") {
			t.Errorf("%s: %d calls failed, want exactly one if a fault is set", c.name, failures)
		}
	}
	d.SetFaults(disksim.Faults{WriteErrorPPM: always})
	for name, change := range map[string]func() error{
		"create":   func() error { _, err := d.Open("b", disksim.OpenFlags{Create: true}); return err },
		"mkdir":    func() error { return d.Mkdir("d") },
		"remove":   func() error { return d.Remove("a", false) },
		"rename":   func() error { return d.Rename("a", "c") },
		"truncate": func() error { return f.Truncate(0) },
	} {
		if err := change(); err != disksim.ErrIO {
			t.Errorf("%s: got error %v, want ErrIO", name, err)
		}
	}
}

// A clogged directory accepts writes, but syncs of dirty data block. Other directories are
// unaffected.
func TestCloggedDirectoryBlocksSyncs(t *testing.T) {
	d := newDisk(1, disksim.Params{})
	for _, dir := range []string{"clog", "clogs"} {
		if err := d.Mkdir(dir); err != nil {
			t.Fatal(err)
		}
	}
	in, little, out := create(t, d, "clog/a.log"), create(t, d, "clog/b"), create(t, d, "clogs/a.log")
	d.SetFaults(disksim.Faults{Clogged: []disksim.Clogged{{"/clog", ".log", 50}, {"/clog", ".log", 70}, {"/clog", ".log", 60}}})
	for i, c := range []struct {
		file *disksim.File
		now  clock.Time
		took time.Duration
	}{{in, 10, 60}, {in, 70, 0}, {in, 80, 0}, {little, 10, 0}, {out, 10, 0}} {
		write(t, c.file, fill(byte('a'+i), 1), 0)
		if sync := c.file.BeginSync(c.now); sync.Took != c.took || sync.Complete() != nil {
			t.Errorf("%d: a sync takes %v, want %v", i, sync.Took, c.took)
		}
	}
}

// A failed directory fails everything in it, including open files, and nothing else. Afterwards its
// content is unchanged.
func TestFailedDirectoryAffectsOnlyItself(t *testing.T) {
	d := newDisk(1, disksim.Params{})
	for _, dir := range []string{"good", "bad", "badly"} {
		if err := d.Mkdir(dir); err != nil {
			t.Fatal(err)
		}
	}
	in, out := create(t, d, "bad/a"), create(t, d, "badly/a")
	write(t, in, fill('x', 1), 0)
	write(t, out, fill('x', 1), 0)
	calls := func(dir string, f *disksim.File) map[string]error {
		_, list := d.List(dir)
		_, stat := d.Stat(dir + "/a")
		_, open := d.Open(dir+"/b", disksim.OpenFlags{Create: true})
		_, read := f.ReadAt(make([]byte, 1), 0)
		_, written := f.WriteAt([]byte("y"), 0)
		return map[string]error{
			"list": list, "stat": stat, "open": open, "read": read, "write": written, "truncate": f.Truncate(1), "sync": f.BeginSync(0).Complete(),
			"mkdir": d.Mkdir(dir + "/d"), "rename": d.Rename(dir+"/a", dir+"/c"), "move": d.Rename("good", dir+"/good"),
		}
	}
	d.SetFaults(disksim.Faults{Gone: []string{"/bad"}})
	for name, err := range calls("bad", in) {
		if err != disksim.ErrIO {
			t.Errorf("%s: got error %v, want ErrIO", name, err)
		}
	}
	if failures := d.Struck(); failures != 10 {
		t.Errorf("%d calls failed, want 10", failures)
	}
	for name, err := range calls("badly", out) {
		if err != nil {
			t.Errorf("%s in another directory failed: %v", name, err)
		}
	}
	d.SetFaults(disksim.Faults{})
	got := make([]byte, disksim.BlockSize)
	if n, err := in.ReadAt(got, 0); n != disksim.BlockSize || err != nil || !bytes.Equal(got, fill('x', 1)) {
		t.Errorf("after the fault, read %d bytes (error %v), want the original block", n, err)
	}
	if entries, err := d.List("bad"); len(entries) != 1 || err != nil {
		t.Errorf("after the fault, List() = %v (error %v), want one entry", entries, err)
	}
}

// Bit rot garbles one sector of a read, only in the selected files, and the next read is correct.
func TestRotGarblesASectorOnce(t *testing.T) {
	for seed := range uint64(50) {
		d := newDisk(seed, disksim.Params{})
		good := fill('x', 2)
		for _, name := range []string{"a.log", "a.index"} {
			write(t, create(t, d, name), good, 0)
		}
		d.SetFaults(disksim.Faults{RotPPM: always, RotSuffixes: []string{".x", ".log"}})
		bad := content(t, d, "a.log")
		first, last := -1, -1
		for i := range bad {
			if bad[i] != good[i] {
				if first < 0 {
					first = i
				}
				last = i
			}
		}
		if first < 0 || first/512 != last/512 {
			t.Fatalf("seed %d: bytes %d to %d are wrong", seed, first, last)
		}
		if !bytes.Equal(content(t, d, "a.index"), good) {
			t.Error("another file rots too")
		}
		d.SetFaults(disksim.Faults{})
		if !bytes.Equal(content(t, d, "a.log"), good) {
			t.Error("the medium is bad")
		}
	}
}

// Otherwise a verification that starts just before a sector's end could succeed, while every read of a
// later batch fails.
func TestRotOfEveryReadSparesNoReadThatStartsNearASectorEnd(t *testing.T) {
	d := newDisk(1, disksim.Params{})
	f, good := create(t, d, "a.log"), fill('x', 1)
	write(t, f, good, 0)
	d.SetFaults(disksim.Faults{RotPPM: always, RotSuffixes: []string{".log"}})
	for range 50 {
		got := make([]byte, 100)
		if _, err := f.ReadAt(got, 502); err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(got[:10], good[:10]) || bytes.Equal(got[10:], good[10:100]) {
			t.Fatalf("got %q, want 10 intact bytes and a garbled second sector", got)
		}
	}
}

func TestMisdirectedWriteHitsAnotherBlock(t *testing.T) {
	for seed := range uint64(50) {
		d := newDisk(seed, disksim.Params{})
		f := create(t, d, "a")
		write(t, f, fill('o', 4), 0)
		d.SetFaults(disksim.Faults{MisdirectPPM: always})
		write(t, f, fill('n', 1), disksim.BlockSize)
		got := content(t, d, "a")
		if got[disksim.BlockSize] != 'o' || bytes.Count(got, []byte{'n'}) != disksim.BlockSize || len(got) != 4*disksim.BlockSize {
			t.Fatalf("seed %d: block 1 starts with %c and %d bytes are new, want it unchanged and one other block overwritten", seed, got[disksim.BlockSize], bytes.Count(got, []byte{'n'}))
		}
		create(t, d, "b")
		if files := d.Copy(rand.New(rand.NewPCG(seed, 1))).Files(); !d.Damaged() || !files[0].Damaged() || files[1].Damaged() {
			t.Fatalf("seed %d: the disk is damaged: %t, in its copy a: %t, b: %t; want only b intact", seed, d.Damaged(), files[0].Damaged(), files[1].Damaged())
		}
	}
}

// An image has only the data that was durable when it was taken, and is independent of the disk.
func TestImageHasOnlyDurableData(t *testing.T) {
	d := newDisk(1, disksim.Params{})
	if err := d.Mkdir("dir"); err != nil {
		t.Fatal(err)
	}
	f := create(t, d, "dir/a")
	write(t, f, fill('1', 1), 0)
	if err := f.BeginSync(0).Complete(); err != nil {
		t.Fatal(err)
	}
	syncRoot(t, d)
	dir, err := d.Open("dir", disksim.OpenFlags{Directory: true})
	if err != nil {
		t.Fatal(err)
	}
	if err := dir.BeginSync(0).Complete(); err != nil {
		t.Fatal(err)
	}
	write(t, f, fill('2', 2), 0)
	create(t, d, "dir/b")
	image := d.Image(rand.New(rand.NewPCG(1, 1)))
	write(t, f, fill('3', 1), 0)
	if err := f.BeginSync(0).Complete(); err != nil {
		t.Fatal(err)
	}
	if got := content(t, image, "dir/a"); !bytes.Equal(got, fill('1', 1)) {
		t.Errorf("the image has %d bytes that start with %c, want one block of 1s", len(got), got[0])
	}
	if _, err := image.Stat("dir/b"); err == nil {
		t.Error("the image has a file that was not durable")
	}
	if image.BootID() == d.BootID() || image.Used() != disksim.BlockSize {
		t.Errorf("boot %s of %s, %d bytes used", image.BootID(), d.BootID(), image.Used())
	}
	write(t, create(t, image, "dir/a"), []byte("9"), 0)
	if got := content(t, d, "dir/a"); got[0] != '3' {
		t.Error("writing to the image writes to the disk")
	}
	image.PowerLoss()
	if got := content(t, image, "dir/a"); len(got) != disksim.BlockSize {
		t.Errorf("after a loss of power the image's file has %d bytes", len(got))
	}
}
