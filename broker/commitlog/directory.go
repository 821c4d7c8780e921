package commitlog

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"sync/atomic"

	"odradek/broker/base/invariant"
	"odradek/broker/env"
)

// directory accesses a log's files, and remembers the error that has left their content unknown.
// It needs no lock.
type directory struct {
	disk       env.Disk
	dir        string
	logger     *slog.Logger
	files      *Files
	background *Background
	config     atomic.Pointer[Config]
	failure    atomic.Pointer[error] // the error that prevents further writes
	violation  atomic.Pointer[error] // a failed assertion, which also prevents reads
}

func (d *directory) path(name string) string { return d.dir + "/" + name }

// writeSynced overwrites and syncs a file. It is not atomic, so it is only for files that the
// recovery point does not cover yet.
func (d *directory) writeSynced(name string, content []byte) error {
	f, err := d.disk.Open(d.path(name), os.O_CREATE|os.O_TRUNC)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(content, 0)
	if err == nil {
		err = f.Sync()
	}
	if closeErr := f.Close(); err == nil {
		err = closeErr
	}
	return err
}

// writeAtomic replaces a file atomically and durably.
func (d *directory) writeAtomic(name string, content []byte) error {
	return env.WriteFileAtomic(d.disk, d.path(name), content)
}

// replaceFile replaces a file atomically. The change is durable once the directory is synced.
func (d *directory) replaceFile(name string, content []byte) error {
	if err := d.writeSynced(name+temporarySuffix, content); err != nil {
		return err
	}
	return d.disk.Rename(d.path(name+temporarySuffix), d.path(name))
}

// createEmpty creates a file whose name is its only content. Its directory entry is not durable.
func (d *directory) createEmpty(name string) error {
	f, err := d.disk.Open(d.path(name), os.O_CREATE)
	if err != nil {
		return err
	}
	return f.Close()
}

// readEnd fills p with the last bytes of a file, unless it is shorter, and returns its size.
func (d *directory) readEnd(name string, p []byte) (size int64, err error) {
	f, err := d.disk.Open(d.path(name), 0)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	if size, err = f.Size(); err != nil || size < int64(len(p)) {
		return size, err
	}
	return size, readFull(f, p, size-int64(len(p)))
}

// remove removes a file if it exists.
func (d *directory) remove(name string) error {
	if err := d.disk.Remove(d.path(name)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// removeFiles removes a segment's files with the given suffixes, if they exist.
func (d *directory) removeFiles(base int64, suffixes ...string) error {
	for _, suffix := range suffixes {
		if err := d.remove(segmentName(base, suffix)); err != nil {
			return err
		}
	}
	return nil
}

func (d *directory) removeSegmentFiles(base int64) error {
	return d.removeFiles(base, segmentSuffixes[:]...)
}

// fail permanently marks the log as failed and returns an ErrStorage. The log keeps the first
// cause.
func (d *directory) fail(what string, cause error) error {
	err := fmt.Errorf("%w: %s: %s: %w", ErrStorage, d.dir, what, cause)
	d.failure.CompareAndSwap(nil, &err)
	return err
}

// failUnlessFull is like fail, but leaves the log usable if the disk is merely full. It is for
// operations that are retried later and can safely wait.
func (d *directory) failUnlessFull(what string, cause error) error {
	if env.Passes(cause) {
		return fmt.Errorf("%s: %s: %w", d.dir, what, cause)
	}
	return d.fail(what, cause)
}

// failed returns the error that prevents further writes, or nil.
func (d *directory) failed() error {
	if err := d.firstViolation(); err != nil {
		return err
	}
	if err := d.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// violated reports a violation and fails the log. From then on, reads fail too.
func (d *directory) violated(name, format string, args ...any) error {
	err := d.fail("assertion", invariant.Violated(name, "%s: %s", d.dir, fmt.Sprintf(format, args...)))
	d.violation.CompareAndSwap(nil, &err)
	return err
}

// firstViolation returns the error of the first assertion that has failed, or nil.
func (d *directory) firstViolation() error {
	if err := d.violation.Load(); err != nil {
		return *err
	}
	return nil
}
