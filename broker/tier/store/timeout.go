package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"time"
)

// ErrTimeout means that a request made no progress for too long.
var ErrTimeout = errors.New("the object store made no progress")

// copyTimeouts multiplies the timeout for Copy, whose progress can't be observed.
const copyTimeouts = 20

// WithTimeout returns a store whose requests fail with ErrTimeout if they make no progress for the
// given time. A large transfer may take any time as long as bytes keep moving.
func WithTimeout(s Store, timeout time.Duration) Store { return timed{s, timeout} }

type timed struct {
	store   Store
	timeout time.Duration
}

// watchdog cancels a request's context unless it is reset in time.
type watchdog struct {
	ctx     context.Context
	cancel  context.CancelCauseFunc
	timer   *time.Timer
	timeout time.Duration
}

func watch(ctx context.Context, timeout time.Duration) *watchdog {
	w := &watchdog{timeout: timeout}
	w.ctx, w.cancel = context.WithCancelCause(ctx)
	w.timer = time.AfterFunc(timeout, func() { w.cancel(fmt.Errorf("%w for %v", ErrTimeout, timeout)) })
	return w
}

// explain replaces the error of a request that the watchdog has cancelled.
func (w *watchdog) explain(err error) error {
	if cause := context.Cause(w.ctx); err != nil && errors.Is(cause, ErrTimeout) {
		return cause
	}
	return err
}

// finish stops the watchdog and returns the request's error.
func (w *watchdog) finish(err error) error {
	err = w.explain(err)
	w.timer.Stop()
	w.cancel(nil)
	return err
}

// upload pauses the watchdog while the store reads the body. Time that the body takes, for example
// because of a rate limit, is not the store's.
type upload struct {
	body     io.Reader
	watchdog *watchdog
}

func (u upload) Read(p []byte) (int, error) {
	u.watchdog.timer.Stop()
	defer u.watchdog.timer.Reset(u.watchdog.timeout)
	return u.body.Read(p)
}

// download runs the watchdog only while the caller waits for the store.
type download struct {
	body     io.ReadCloser
	watchdog *watchdog
}

func (d download) Read(p []byte) (int, error) {
	d.watchdog.timer.Reset(d.watchdog.timeout)
	defer d.watchdog.timer.Stop()
	n, err := d.body.Read(p)
	if err == io.EOF {
		return n, err
	}
	return n, d.watchdog.explain(err)
}

func (d download) Close() error { return d.watchdog.finish(d.body.Close()) }

func (t timed) Put(ctx context.Context, key string, body io.Reader, size int64) error {
	w := watch(ctx, t.timeout)
	return w.finish(t.store.Put(w.ctx, key, upload{body, w}, size))
}

func (t timed) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	w := watch(ctx, t.timeout)
	body, err := t.store.Get(w.ctx, key, offset, length)
	if err != nil {
		return nil, w.finish(err)
	}
	w.timer.Stop()
	return download{body, w}, nil
}

func (t timed) Copy(ctx context.Context, from, to string) error {
	w := watch(ctx, copyTimeouts*t.timeout)
	return w.finish(t.store.Copy(w.ctx, from, to))
}

func (t timed) Delete(ctx context.Context, key string) error {
	w := watch(ctx, t.timeout)
	return w.finish(t.store.Delete(w.ctx, key))
}

func (t timed) List(ctx context.Context, prefix string) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		w := watch(ctx, t.timeout)
		defer w.finish(nil)
		for object, err := range t.store.List(w.ctx, prefix) {
			w.timer.Stop()
			if !yield(object, w.explain(err)) {
				return
			}
			w.timer.Reset(t.timeout)
		}
	}
}

func (t timed) Prefixes(ctx context.Context, prefix string) ([]string, error) {
	w := watch(ctx, t.timeout)
	names, err := t.store.Prefixes(w.ctx, prefix)
	return names, w.finish(err)
}
