package room

import (
	"errors"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"odradek/broker/env"
)

const (
	// FileName is the name of the reserve file in a data directory.
	FileName = "reserve"
	// maxShareDivisor limits a reserve to 1/maxShareDivisor of its file system.
	maxShareDivisor = 32
	// writtenMax limits the size of the reserve on file systems without fallocate, where the file
	// has to be filled by writing data.
	writtenMax = 1 << 20
	// blockSize is the granularity of the reserve: the block size of most file systems.
	blockSize = 4 << 10
	// The reserve is filled and released in increments of 1/steps of its size.
	steps = 16
	// checkInterval is how often a full disk is checked for free space.
	checkInterval = 250 * time.Millisecond
)

// Reserve is the disk space reserved in one directory. A nil Reserve holds no space and is never
// full.
type Reserve struct {
	disk  env.Disk
	dir   string
	calls *calls

	full atomic.Bool
	wake chan struct{} // signals Run to check the disk

	mu   sync.Mutex
	size int64 // target size
	held int64
	file env.File // nil until the file exists
	// allocator is file, if it supports allocating blocks.
	allocator env.Allocator
	changed   chan struct{}
}

// NewReserve opens the reserve of a directory, if it exists. The target is size bytes, or less on a
// small file system. Nothing is written until Run is called.
func NewReserve(disk env.Disk, dir string, size int64) *Reserve {
	r := &Reserve{disk: disk, dir: dir, calls: new(calls), size: size / blockSize * blockSize, wake: make(chan struct{}, 1), changed: make(chan struct{})}
	if f, err := disk.Open(r.name(), 0); err == nil {
		r.file = f
		r.held, _ = f.Size() // an unreadable reserve counts as empty and is recreated
	}
	return r
}

func (r *Reserve) name() string { return r.dir + "/" + FileName }

// Full reports whether records must be rejected: the disk is full, or would be if the reserve were
// refilled.
func (r *Reserve) Full() bool { return r != nil && r.full.Load() }

// Lacked marks the disk as full. It must be called when a write of client records has failed for
// lack of space.
func (r *Reserve) Lacked() {
	if r != nil {
		r.markFull()
	}
}

// Changed returns a channel that is closed when the result of Full changes.
func (r *Reserve) Changed() <-chan struct{} {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.changed
}

func (r *Reserve) setFull(full bool) {
	if r.full.Swap(full) == full {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	close(r.changed)
	r.changed = make(chan struct{})
}

// markFull marks the disk as full and wakes Run, which polls for free space.
func (r *Reserve) markFull() {
	r.setFull(true)
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// share is how much of a reserve a file may use, as the number of steps that it must leave.
type share int64

const (
	ownShare      share = 0         // the metadata log and the other files of a whole directory
	logShare      share = steps / 8 // the indexes and checkpoints of a partition
	borrowedShare share = steps / 2 // see Disk.LendTo
)

// retry calls f, and retries while it fails for lack of space and the reserve has space to release.
// need is the number of bytes that f writes.
func (r *Reserve) retry(need int64, s share, f func() error) error {
	for {
		err := f()
		if r == nil || !errors.Is(err, env.ErrNoSpace) || !r.release(need, s) {
			return err
		}
	}
}

// release shrinks the reserve file by need bytes, or by one step if that is more. It reports
// whether any space was released.
func (r *Reserve) release(need int64, s share) bool {
	// Mark the disk as full first, so that client records cannot take the released space.
	r.markFull()
	r.mu.Lock()
	defer r.mu.Unlock()
	left := r.leftAfter(need)
	if !r.canRelease(need, s) || r.file.Truncate(left) != nil {
		return false
	}
	r.held = left
	return true
}

// canRelease reports whether a release for need bytes stays within a share. r.mu is held.
func (r *Reserve) canRelease(need int64, s share) bool {
	return r.held > 0 && r.leftAfter(need) >= r.size/steps*int64(s)
}

// leftAfter returns the size of the reserve after a release for need bytes. r.mu is held.
func (r *Reserve) leftAfter(need int64) int64 {
	return max(r.held-max(r.size/steps, need)-blockSize, 0) / blockSize * blockSize
}

// CanLend reports whether space is left for the files that [Disk.LendTo] selects.
func (r *Reserve) CanLend() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.canRelease(0, borrowedShare)
}

// CanSpare reports whether writes of the given size may be made although they could be omitted. On a
// full disk, they may use half of what is left of the reserve.
func (r *Reserve) CanSpare(bytes int64) bool {
	if !r.Full() {
		return true
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return bytes <= r.held/2
}

// Run keeps the reserve filled until stop is closed. It calls report once for the first error other
// than a full disk; after such an error, there may be no reserve.
func (r *Reserve) Run(stop <-chan struct{}, report func(error)) {
	for {
		err := r.fill()
		r.setFull(errors.Is(err, env.ErrNoSpace))
		if err != nil && !r.Full() && report != nil {
			report(err)
			report = nil
		}
		if !r.Full() {
			select {
			case <-stop:
				return
			case <-r.wake:
			}
		}
		// Wait before refilling: space that was just released is meant for the write that needed
		// it.
		select {
		case <-stop:
			return
		case <-time.After(checkInterval):
		}
	}
}

// fill grows the reserve to its target size. It returns env.ErrNoSpace unless another half of that
// size is also free. Without this margin, a nearly full disk would alternate between accepting and
// rejecting records. It does nothing if the reserve is complete and the disk is not marked as full.
func (r *Reserve) fill() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.held == r.size && !r.full.Load() {
		return nil
	}
	if err := r.open(); err != nil {
		return err
	}
	err := r.grow(r.size + r.size/2 + blockSize)
	if r.held > r.size {
		err = errors.Join(err, r.truncate(r.size))
	}
	return err
}

func (r *Reserve) open() (err error) {
	if r.file == nil {
		if r.file, err = r.disk.Open(r.name(), os.O_CREATE); err != nil {
			r.file = nil
			return err
		}
	}
	if a, ok := r.file.(env.Allocator); r.allocator == nil && ok && !errors.Is(a.Allocate(0, blockSize), errors.ErrUnsupported) {
		r.allocator = a
	}
	if r.allocator == nil {
		r.size = min(r.size, writtenMax)
	}
	if s, ok := r.disk.(env.Spacer); ok {
		if total, _, err := s.Space(r.dir); err == nil {
			r.size = min(r.size, total/maxShareDivisor/blockSize*blockSize)
		}
	}
	r.held, err = r.file.Size()
	return err
}

func (r *Reserve) truncate(size int64) error {
	err := r.file.Truncate(size)
	if err == nil {
		r.held = size
	}
	return err
}

// grow allocates blocks until the reserve has the given size or the disk is full.
func (r *Reserve) grow(to int64) error {
	step := max(r.size/steps/blockSize, 1) * blockSize
	for r.held < to {
		n := min(step, to-r.held)
		if err := r.allocate(n); err != nil {
			return errors.Join(err, r.truncate(r.held))
		}
		r.held += n
	}
	return nil
}

func (r *Reserve) allocate(n int64) error {
	if r.allocator != nil {
		return r.allocator.Allocate(r.held, n)
	}
	block := make([]byte, n)
	rand.NewChaCha8([32]byte{}).Read(block) // a compressing file system would not store zeros
	_, err := r.file.WriteAt(block, r.held)
	return err
}

// Close closes the reserve file without deleting it. No space is released afterwards.
func (r *Reserve) Close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.file == nil {
		return nil
	}
	err := r.file.Close()
	r.file, r.allocator, r.held = nil, nil, 0
	return err
}
