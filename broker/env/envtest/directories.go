package envtest

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"sync"

	"odradek/broker/env"
)

// directoryCases test directory operations.
var directoryCases = []Case{
	{"dir-missing", dirMissing},
	{"dir-file-or-directory", dirFileOrDirectory},
	{"dir-make", dirMake},
	{"dir-long-name", dirLongName},
	{"dir-rename", dirRename},
	{"dir-rename-replaces", dirRenameReplaces},
	{"dir-rename-is-one-step", dirRenameIsAtomic},
	{"dir-rename-directory", dirRenameDirectory},
	{"dir-remove", dirRemove},
	{"dir-remove-open", dirRemoveOpen},
	{"dir-list", dirList},
	{"dir-stat", dirStat},
	{"dir-sync", dirSync},
	{"dir-lock", dirLock},
	{"dir-boot-id", dirBootID},
}

func dirMissing(t *T) {
	_, err := t.Disk.Open(t.path("no/a"), os.O_CREATE)
	t.expectError(err, fs.ErrNotExist)
	_, err = t.Disk.Stat(t.path("no"))
	t.expectError(err, fs.ErrNotExist)
	_, err = t.Disk.List(t.path("no"))
	t.expectError(err, fs.ErrNotExist)
	_, err = t.Disk.Lock(t.path("no/lock"))
	t.expectError(err, fs.ErrNotExist)
	t.expectError(t.Disk.Remove(t.path("no")), fs.ErrNotExist)
	t.expectError(t.Disk.SyncDir(t.path("no")), fs.ErrNotExist)
	t.expectError(t.Disk.Rename(t.path("no"), t.path("b")), fs.ErrNotExist)
	t.put("a", "one")
	t.expectError(t.Disk.Rename(t.path("a"), t.path("no/a")), fs.ErrNotExist)
	t.checkFile("a", "one")
}

// These operations must fail, but the errors differ between systems.
func dirFileOrDirectory(t *T) {
	t.put("a", "one")
	t.must(t.Disk.MkdirAll(t.path("d")))
	_, err := t.Disk.Open(t.path("d"), 0)
	t.expectAnyError("open of a directory", err)
	_, err = t.Disk.Open(t.path("a/b"), os.O_CREATE)
	t.expectAnyError("open below a file", err)
	_, err = t.Disk.List(t.path("a"))
	t.expectAnyError("list of a file", err)
	t.expectAnyError("mkdir over a file", t.Disk.MkdirAll(t.path("a")))
	t.expectAnyError("mkdir below a file", t.Disk.MkdirAll(t.path("a/b/c")))
	t.expectAnyError("rename of a file over a directory", t.Disk.Rename(t.path("a"), t.path("d")))
	t.expectAnyError("rename of a directory over a file", t.Disk.Rename(t.path("d"), t.path("a")))
	t.expectAnyError("rename of a directory into itself", t.Disk.Rename(t.path("d"), t.path("d/e")))
	t.checkFile("a", "one")
	t.checkList("", "a", "d")
	t.checkList("d")
}

func dirMake(t *T) {
	t.must(t.Disk.MkdirAll(t.path("b/c/d")))
	t.must(t.Disk.MkdirAll(t.path("b/c/e")))
	t.must(t.Disk.MkdirAll(t.path("b")))
	t.checkList("b/c", "d", "e")
	t.put("b/c/d/a", "one")
	t.checkFile("b/c/d/a", "one")
}

// Names of 255 bytes must work. Systems differ in whether they accept longer ones.
func dirLongName(t *T) {
	long := strings.Repeat("n", 255)
	t.must(t.Disk.MkdirAll(t.path(long)))
	t.put(long+"/"+long, "one")
	t.must(t.Disk.Rename(t.path(long+"/"+long), t.path(long[1:]+"m")))
	t.checkList("", long[1:]+"m", long)
}

func dirRename(t *T) {
	t.must(t.Disk.MkdirAll(t.path("d")))
	f := t.create("a", "one")
	defer f.Close()
	t.must(t.Disk.Rename(t.path("a"), t.path("d/b")))
	t.checkList("", "d")
	t.write(f, " more", 3)
	t.checkFile("d/b", "one more")
	t.must(t.Disk.Rename(t.path("d/b"), t.path("d/b")))
	t.checkFile("d/b", "one more")
}

// An open handle refers to the file, not to its name.
func dirRenameReplaces(t *T) {
	old := t.create("a", "old")
	defer old.Close()
	replacement := t.create("b", "new")
	defer replacement.Close()
	t.must(t.Disk.Rename(t.path("b"), t.path("a")))
	t.checkList("", "a")
	t.checkFile("a", "new")
	t.checkContent(old, "old")
	t.write(old, "gone", 0)
	t.checkContent(old, "gone")
	t.checkContent(replacement, "new")
	t.checkFile("a", "new")
}

// Rename is atomic: while files repeatedly replace a name, every open gets one complete file.
func dirRenameIsAtomic(t *T) {
	const rounds = 100
	content := func(i int) string { return fmt.Sprintf("content %04d", i) }
	t.put("a", content(0))
	stop := make(chan struct{})
	var reader sync.WaitGroup
	reader.Go(func() {
		for {
			f, err := t.Disk.Open(t.path("a"), 0)
			if err != nil {
				t.Errorf("open during a rename: %v", err)
				return
			}
			p := make([]byte, len(content(0)))
			var round int
			if _, err := f.ReadAt(p, 0); err != nil && err != io.EOF {
				t.Errorf("reading the file failed: %v", err)
			} else if _, err := fmt.Sscanf(string(p), "content %04d", &round); err != nil {
				t.Errorf("read %q: %v", p, err)
			}
			f.Close()
			select {
			case <-stop:
				return
			default:
			}
		}
	})
	for i := range rounds {
		t.put("b", content(i))
		if err := t.Disk.Rename(t.path("b"), t.path("a")); err != nil {
			t.Errorf("rename: %v", err)
			break
		}
	}
	close(stop)
	reader.Wait()
}

func dirRenameDirectory(t *T) {
	t.must(t.Disk.MkdirAll(t.path("b/c")))
	t.must(t.Disk.MkdirAll(t.path("d")))
	f := t.create("b/c/a", "one")
	defer f.Close()
	t.must(t.Disk.Rename(t.path("b"), t.path("d/e")))
	t.checkList("", "d")
	t.checkFile("d/e/c/a", "one")
	t.checkContent(f, "one")
	t.expectAnyError("rename over a directory", t.Disk.Rename(t.path("d/e/c"), t.path("d")))
}

func dirRemove(t *T) {
	t.must(t.Disk.MkdirAll(t.path("d")))
	t.put("d/a", "one")
	t.expectAnyError("remove of a non-empty directory", t.Disk.Remove(t.path("d")))
	t.checkFile("d/a", "one")
	t.must(t.Disk.Remove(t.path("d/a")))
	t.checkList("d")
	t.must(t.Disk.Remove(t.path("d")))
	t.checkList("")
	t.expectError(t.Disk.Remove(t.path("d")), fs.ErrNotExist)
}

func dirRemoveOpen(t *T) {
	f := t.create("a", "one")
	t.must(t.Disk.Remove(t.path("a")))
	t.checkList("")
	t.write(f, " more", 3)
	t.checkContent(f, "one more")
	t.put("a", "other")
	t.checkContent(f, "one more")
	t.must(f.Sync())
	t.must(f.Close())
	t.checkFile("a", "other")
}

func dirList(t *T) {
	t.checkList("")
	for _, name := range []string{"b", "a", "10", "9", "B", ".hidden"} {
		t.put(name, "")
	}
	t.must(t.Disk.MkdirAll(t.path("ab/inner")))
	t.checkList("", ".hidden", "10", "9", "B", "a", "ab", "b")
	const many = 500
	t.must(t.Disk.MkdirAll(t.path("many")))
	var want []string
	for i := range many {
		want = append(want, fmt.Sprintf("%020d.log", i))
		t.put("many/"+want[i], "")
	}
	t.checkList("many", want...)
}

func dirStat(t *T) {
	t.must(t.Disk.MkdirAll(t.path("d")))
	f := t.create("a", "one")
	defer f.Close()
	for name, want := range map[string]env.Info{"a": {Size: 3}, "d": {IsDir: true}} {
		if got, err := t.Disk.Stat(t.path(name)); err != nil || got.Size != want.Size || got.IsDir != want.IsDir {
			t.Errorf("stat of %s: %+v, %v; want %+v", name, got, err, want)
		}
	}
	t.write(f, "one", 100)
	if got, err := t.Disk.Stat(t.path("a")); err != nil || got.Size != 103 {
		t.Errorf("Stat after a write = %+v (error %v), want size 103", got, err)
	}
}

func dirSync(t *T) {
	t.must(t.Disk.MkdirAll(t.path("d")))
	t.put("d/a", "one")
	t.must(t.Disk.SyncDir(t.path("d")))
	t.must(t.Disk.SyncDir(t.path("")))
	t.checkFile("d/a", "one")
}

// A second lock on a file fails, even in the process that holds the first.
func dirLock(t *T) {
	l, err := t.Disk.Lock(t.path("lock"))
	t.must(err)
	t.checkList("", "lock")
	if second, err := t.Disk.Lock(t.path("lock")); err == nil {
		t.Errorf("second lock succeeded, want ErrLocked")
		second.Close()
	} else if !errors.Is(err, env.ErrLocked) {
		t.Errorf("a second Lock returned %v, want ErrLocked", err)
	}
	other, err := t.Disk.Lock(t.path("other"))
	t.must(err)
	t.must(other.Close())
	t.must(l.Close())
	l, err = t.Disk.Lock(t.path("lock"))
	t.must(err)
	t.must(l.Close())
}

func dirBootID(t *T) {
	if first, second := t.Disk.BootID(), t.Disk.BootID(); first != second {
		t.Errorf("the boot id went from %q to %q", first, second)
	}
}
