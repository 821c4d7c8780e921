// Package slowenv wraps an environment with a disk that can be slowed down or stopped while a
// broker runs. Package chaos uses it to slow the disks of real processes.
package slowenv

import (
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"odradek/broker/env"
)

// State describes the injected fault. The zero value leaves the disk unchanged.
type State struct {
	// multiplies the duration of every operation; below 1 counts as 1
	Factor float64 `json:"factor,omitempty"`
	Stall  bool    `json:"stall,omitempty"` // blocks every operation until it is cleared
}

// Disk is a disk that can be slowed.
type Disk struct {
	inner env.Disk

	mu      sync.Mutex
	state   State
	changed chan struct{} // closed and replaced at each Set
}

var _ env.Disk = (*Disk)(nil)

// Wrap replaces the environment's disk with a Disk, and returns both.
func Wrap(environment env.Env) (env.Env, *Disk) {
	d := &Disk{inner: environment.Disk, changed: make(chan struct{})}
	environment.Disk = d
	return environment, d
}

// Set changes the injected fault. Stalled operations resume when Stall is cleared.
func (d *Disk) Set(s State) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.state = s
	close(d.changed)
	d.changed = make(chan struct{})
}

func (d *Disk) current() (State, <-chan struct{}) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.state, d.changed
}

// delay applies the injected slowdown or stall to a completed operation that started at start.
func (d *Disk) delay(start time.Time) {
	if state, _ := d.current(); state.Factor > 1 {
		time.Sleep(time.Duration(float64(time.Since(start)) * (state.Factor - 1)))
	}
	for {
		state, changed := d.current()
		if !state.Stall {
			return
		}
		<-changed
	}
}

// Open implements env.Disk.
func (d *Disk) Open(name string, flag int) (env.File, error) {
	defer d.delay(time.Now())
	f, err := d.inner.Open(name, flag)
	if err != nil {
		return nil, err
	}
	return &file{File: f, disk: d}, nil
}

// MkdirAll implements env.Disk.
func (d *Disk) MkdirAll(dir string) error {
	defer d.delay(time.Now())
	return d.inner.MkdirAll(dir)
}

// Rename implements env.Disk.
func (d *Disk) Rename(oldName, newName string) error {
	defer d.delay(time.Now())
	return d.inner.Rename(oldName, newName)
}

// Remove implements env.Disk.
func (d *Disk) Remove(name string) error {
	defer d.delay(time.Now())
	return d.inner.Remove(name)
}

// List implements env.Disk.
func (d *Disk) List(dir string) ([]string, error) {
	defer d.delay(time.Now())
	return d.inner.List(dir)
}

// Stat implements env.Disk.
func (d *Disk) Stat(name string) (env.Info, error) {
	defer d.delay(time.Now())
	return d.inner.Stat(name)
}

// SyncDir implements env.Disk.
func (d *Disk) SyncDir(dir string) error {
	defer d.delay(time.Now())
	return d.inner.SyncDir(dir)
}

// Lock implements env.Disk.
func (d *Disk) Lock(name string) (io.Closer, error) { return d.inner.Lock(name) }

// MountID implements env.Mounter.
func (d *Disk) MountID(dir string) string { return env.MountID(d.inner, dir) }

// Restrict implements env.Restricter.
func (d *Disk) Restrict(dir string, owned func(name string) bool) error {
	return env.Restrict(d.inner, dir, owned)
}

// AbsolutePath implements env.PathResolver.
func (d *Disk) AbsolutePath(name string) string { return env.AbsolutePath(d.inner, name) }

// BootID implements env.Disk.
func (d *Disk) BootID() string { return d.inner.BootID() }

type file struct {
	env.File
	disk *Disk
}

var (
	_ env.Sender    = (*file)(nil)
	_ env.Allocator = (*file)(nil)
)

func (f *file) ReadAt(p []byte, off int64) (int, error) {
	defer f.disk.delay(time.Now())
	return f.File.ReadAt(p, off)
}

// ReadUncachedAt implements env.UncachedReader.
func (f *file) ReadUncachedAt(p []byte, off int64) (int, error) {
	defer f.disk.delay(time.Now())
	return env.ReadUncachedAt(f.File, p, off)
}

func (f *file) WriteAt(p []byte, off int64) (int, error) {
	defer f.disk.delay(time.Now())
	return f.File.WriteAt(p, off)
}

func (f *file) Truncate(size int64) error {
	defer f.disk.delay(time.Now())
	return f.File.Truncate(size)
}

func (f *file) Sync() error {
	defer f.disk.delay(time.Now())
	return f.File.Sync()
}

// StartWriteback implements env.WritebackStarter.
func (f *file) StartWriteback(offset, length int64) { env.StartWriteback(f.File, offset, length) }

// SendTo implements env.Sender. It delays first, so that a stalled disk sends no data.
func (f *file) SendTo(conn net.Conn, offset, length int64) (int64, error) {
	f.disk.delay(time.Now())
	return env.SendFile(conn, f.File, offset, length)
}

// Allocate implements env.Allocator where the wrapped file does.
func (f *file) Allocate(offset, length int64) error {
	defer f.disk.delay(time.Now())
	if a, ok := f.File.(env.Allocator); ok {
		return a.Allocate(offset, length)
	}
	return errors.ErrUnsupported
}
