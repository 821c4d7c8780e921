package osenv

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// writeRandom creates a synced file of size random bytes.
func writeRandom(t *testing.T, size int) (*file, []byte) {
	content := make([]byte, size)
	rand.NewChaCha8([32]byte{}).Read(content)
	f, err := disk{}.Open(filepath.Join(t.TempDir(), "file"), os.O_CREATE)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	if _, err := f.WriteAt(content, 0); errors.Join(err, f.Sync()) != nil {
		t.Fatalf("writing the file failed: %v", err)
	}
	return f.(*file), content
}

func TestUncachedReadMatchesReadAt(t *testing.T) {
	f, content := writeRandom(t, 600_001)
	if err := os.Remove(f.Name()); err != nil { // an open file stays readable
		t.Fatal(err)
	}
	for _, c := range [][2]int{{0, 0}, {0, 4096}, {1, 1}, {4095, 2}, {77, 599_000}, {599_990, 11}, {599_990, 12}, {600_001, 1}, {700_000, 5}} {
		got, want := make([]byte, c[1]), make([]byte, c[1])
		n, err := f.ReadUncachedAt(got, int64(c[0]))
		wantN, wantErr := bytes.NewReader(content).ReadAt(want, int64(c[0]))
		if n != wantN || err != wantErr || !bytes.Equal(got, want) {
			t.Errorf("%d bytes at %d: read %d with error %v, want %d with error %v and the file's content", c[1], c[0], n, err, wantN, wantErr)
		}
	}
}

// cachedPages counts the pages of a file that are in the page cache.
func cachedPages(t *testing.T, f *file, size int) (n int) {
	mapped, err := unix.Mmap(int(f.Fd()), 0, size, unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Munmap(mapped)
	pages := make([]byte, size/os.Getpagesize())
	if _, _, errno := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(&mapped[0])), uintptr(size), uintptr(unsafe.Pointer(&pages[0]))); errno != 0 {
		t.Skipf("mincore: %v", errno)
	}
	for _, page := range pages {
		n += int(page & 1)
	}
	return n
}

func TestUncachedReadLeavesPageCacheAlone(t *testing.T) {
	const size = 8 << 20
	f, _ := writeRandom(t, size)
	direct, err := os.OpenFile(f.Name(), unix.O_DIRECT, 0)
	if err != nil {
		t.Skipf("the file system has no direct I/O: %v", err)
	}
	direct.Close()
	if err := unix.Fadvise(int(f.Fd()), size/2, size/2, unix.FADV_DONTNEED); err != nil {
		t.Fatal(err)
	}
	before := cachedPages(t, f, size)
	if before == 0 || before == size/os.Getpagesize() {
		t.Skipf("%d pages are cached, and the test needs both hot and cold ones", before)
	}
	if _, err := f.ReadUncachedAt(make([]byte, size), 0); err != nil && err != io.EOF {
		t.Fatal(err)
	}
	if after := cachedPages(t, f, size); after != before {
		t.Errorf("%d pages are cached after the read, want %d as before", after, before)
	}
}
