package store_test

import (
	"context"
	"errors"
	"io"
	"iter"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"odradek/broker/base/testutil"
	"odradek/broker/tier/store"
	"odradek/broker/tier/store/storetest"
)

func TestMemoryConforms(t *testing.T) {
	storetest.Run(t, func(*testing.T) store.Store { return new(store.Memory) })
}

func TestWithTimeoutConforms(t *testing.T) {
	storetest.Run(t, func(*testing.T) store.Store { return store.WithTimeout(new(store.Memory), time.Hour) })
}

const (
	timeout = 30 * time.Second
	never   = 1000 * time.Hour
	steps   = 5
)

// slow is a store whose calls take several steps. Each step takes pause, except step hangAt, which
// does not end.
type slow struct {
	pause  time.Duration
	hangAt int
	step   int
}

func (s *slow) wait(ctx context.Context) error {
	pause := s.pause
	if s.step++; s.step == s.hangAt {
		pause = never
	}
	select {
	case <-time.After(pause):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

func (s *slow) Put(ctx context.Context, _ string, body io.Reader, size int64) error {
	for range size {
		if err := s.wait(ctx); err != nil {
			return err
		}
		if _, err := body.Read(make([]byte, 1)); err != nil {
			return err
		}
	}
	return s.wait(ctx)
}

func (s *slow) Get(ctx context.Context, _ string, _, length int64) (io.ReadCloser, error) {
	return io.NopCloser(io.LimitReader(readerFunc(func([]byte) (int, error) { return 1, s.wait(ctx) }), length)), s.wait(ctx)
}

func (s *slow) Copy(ctx context.Context, _, _ string) error { return s.wait(ctx) }
func (s *slow) Delete(ctx context.Context, _ string) error  { return s.wait(ctx) }

func (s *slow) List(ctx context.Context, _ string) iter.Seq2[store.Object, error] {
	return func(yield func(store.Object, error) bool) {
		for range steps {
			if err := s.wait(ctx); !yield(store.Object{}, err) || err != nil {
				return
			}
		}
	}
}

func (s *slow) Prefixes(ctx context.Context, _ string) ([]string, error) { return nil, s.wait(ctx) }

// calls has one function per method. The caller's side of each step takes think.
var calls = map[string]func(ctx context.Context, s store.Store, think time.Duration) error{
	"Put": func(ctx context.Context, s store.Store, think time.Duration) error {
		return s.Put(ctx, "key", readerFunc(func([]byte) (int, error) { time.Sleep(think); return 1, nil }), steps)
	},
	"Get": func(ctx context.Context, s store.Store, think time.Duration) error {
		body, err := s.Get(ctx, "key", 0, steps)
		if err != nil {
			return err
		}
		defer body.Close()
		_, err = io.ReadAll(readerFunc(func(p []byte) (int, error) { time.Sleep(think); return body.Read(p) }))
		return err
	},
	"List": func(ctx context.Context, s store.Store, think time.Duration) error {
		for _, err := range s.List(ctx, "") {
			if err != nil {
				return err
			}
			time.Sleep(think)
		}
		return nil
	},
	"Copy":   func(ctx context.Context, s store.Store, _ time.Duration) error { return s.Copy(ctx, "a", "b") },
	"Delete": func(ctx context.Context, s store.Store, _ time.Duration) error { return s.Delete(ctx, "key") },
	"Prefixes": func(ctx context.Context, s store.Store, _ time.Duration) error {
		_, err := s.Prefixes(ctx, "")
		return err
	},
}

func TestHangingRequestTimesOut(t *testing.T) {
	for _, c := range []struct {
		call   string
		hangAt int
		after  time.Duration
	}{
		{"Put", 1, timeout}, {"Put", 3, timeout}, {"Put", steps + 1, timeout}, {"Get", 1, timeout}, {"Get", 3, timeout},
		{"List", 1, timeout}, {"List", 3, timeout}, {"Delete", 1, timeout}, {"Prefixes", 1, timeout}, {"Copy", 1, 20 * timeout},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			err := calls[c.call](t.Context(), store.WithTimeout(&slow{hangAt: c.hangAt}, timeout), 0)
			if took := time.Since(start); !errors.Is(err, store.ErrTimeout) || took != c.after {
				t.Errorf("%s that hangs at step %d returned error %v after %v, want ErrTimeout after %v", c.call, c.hangAt, err, took, c.after)
			}
		})
	}
}

func TestSlowProgressAndSlowCallersDoNotTimeOut(t *testing.T) {
	for name, call := range calls {
		synctest.Test(t, func(t *testing.T) {
			if err := call(t.Context(), store.WithTimeout(&slow{pause: timeout - time.Second}, timeout), 10*timeout); err != nil {
				t.Errorf("%s failed although every step was in time: %v", name, err)
			}
		})
	}
}

func TestCancellationIsNotReportedAsTimeout(t *testing.T) {
	for name, call := range calls {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			time.AfterFunc(time.Second, cancel)
			if err := call(ctx, store.WithTimeout(&slow{hangAt: 1}, timeout), 0); !errors.Is(err, context.Canceled) {
				t.Errorf("%s returned error %v, want context.Canceled", name, err)
			}
		})
	}
}

func TestBodyWithholdsBytesThatComeWithAnError(t *testing.T) {
	broken := errors.New("checksum mismatch")
	body := store.NewBody(iotest.DataErrReader(io.MultiReader(strings.NewReader("abc"), iotest.ErrReader(broken))), 3)
	if got, err := io.ReadAll(body); len(got) == 3 || err != broken || body.Release() != broken {
		t.Errorf("read %q and error %v, want an incomplete object and %v", got, err, broken)
	}
}

func TestReleasedBodyDoesNotReadItsSource(t *testing.T) {
	source := strings.NewReader("abc")
	body := store.NewBody(source, 3)
	testutil.Must(t, body.Release())
	if _, err := io.ReadAll(body); err == nil || source.Len() != 3 {
		t.Errorf("got error %v with %d bytes left in the source, want an error and 3", err, source.Len())
	}
}
