package room

import (
	"errors"
	"log/slog"
	"time"

	"odradek/broker/base/aging"
	"odradek/broker/env"
)

const (
	// descriptorTimeout is how long a call waits for a free file descriptor. The disk is healthy,
	// but the caller must not block forever.
	descriptorTimeout = 10 * time.Second
	// descriptorBackoff is the pause between two attempts.
	descriptorBackoff = 10 * time.Millisecond
	// descriptorsToFree is how many files are closed at a time when the limit is reached.
	descriptorsToFree = 32
)

// OnTooManyFiles registers a function that is called when the process reaches its limit of open
// files and connections. relieve must close up to n files that can be reopened, and return how many
// it closed.
func (d *Disk) OnTooManyFiles(logger *slog.Logger, relieve func(n int) int) {
	d.evictor.Store(&fileEvictor{logger: logger, close: relieve})
}

type fileEvictor struct {
	logger *slog.Logger
	close  func(n int) int
}

// withDescriptor calls f, which opens a file, and retries while it fails with env.ErrTooManyFiles,
// for at most descriptorTimeout.
func (d *Disk) withDescriptor(f func() error) error {
	err := f()
	if !errors.Is(err, env.ErrTooManyFiles) {
		return err
	}
	for until := time.Now().Add(descriptorTimeout); errors.Is(err, env.ErrTooManyFiles) && time.Now().Before(until); err = f() {
		r := d.evictor.Load()
		if r != nil {
			d.warn(r.logger, err)
		}
		if r == nil || r.close(descriptorsToFree) == 0 {
			time.Sleep(descriptorBackoff)
		}
	}
	return err
}

func (d *Disk) warn(logger *slog.Logger, err error) {
	now := time.Now().UnixNano()
	if last := d.lastWarning.Load(); aging.WarningInterval.ReachedBy(time.Duration(now-last)) && d.lastWarning.CompareAndSwap(last, now) {
		logger.Warn("too many open files and connections: raise the process's limit (ulimit -n, LimitNOFILE)", "error", err)
	}
}
