package store

import (
	"context"
	"errors"
	"io"
	"iter"
	"math/rand/v2"
	"time"

	"odradek/broker/base/aging"
	"odradek/broker/base/pause"
)

// ErrThrottled means that the store has rejected a request because it is overloaded. The same request
// can succeed later.
var ErrThrottled = errors.New("the object store is throttling requests")

// A throttled request is repeated after pauses that double from throttlePauseMin to throttlePauseMax.
// Amazon S3 can need minutes to adapt to a higher rate of requests.
const (
	throttlePauseMin = 200 * time.Millisecond
	throttlePauseMax = 20 * time.Second
)

// Backoff calls request until it returns anything but ErrThrottled, or for ten minutes. The
// pauses are random, so that concurrent requests do not return in a burst.
func Backoff(ctx context.Context, request func() error) error {
	for start, limit := time.Now(), throttlePauseMin; ; limit = min(2*limit, throttlePauseMax) {
		err := request()
		if !errors.Is(err, ErrThrottled) || aging.StoreThrottlePatience.ExceededBy(time.Since(start)) || !pause.For(ctx, limit/2+rand.N(limit/2)) {
			return err
		}
	}
}

// WithBackoff returns a store that repeats throttled requests with [Backoff]. It is for commands,
// which have no later round in which to try again. A Put is repeated only if its body is an
// io.Seeker.
func WithBackoff(s Store) Store { return patient{s, Backoff} }

// patient sends every request through repeat.
type patient struct {
	store  Store
	repeat func(ctx context.Context, request func() error) error
}

func (p patient) Put(ctx context.Context, key string, body io.Reader, size int64) error {
	seeker, ok := body.(io.Seeker)
	if !ok {
		return p.store.Put(ctx, key, body, size)
	}
	start, err := seeker.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}
	return p.repeat(ctx, func() error {
		if _, err := seeker.Seek(start, io.SeekStart); err != nil {
			return err
		}
		return p.store.Put(ctx, key, body, size)
	})
}

func (p patient) Get(ctx context.Context, key string, offset, length int64) (body io.ReadCloser, err error) {
	err = p.repeat(ctx, func() (err error) {
		body, err = p.store.Get(ctx, key, offset, length)
		return err
	})
	return body, err
}

func (p patient) Copy(ctx context.Context, from, to string) error {
	return p.repeat(ctx, func() error { return p.store.Copy(ctx, from, to) })
}

func (p patient) Delete(ctx context.Context, key string) error {
	return p.repeat(ctx, func() error { return p.store.Delete(ctx, key) })
}

// List yields nothing until a listing is complete, because a repeated one starts at the first object.
func (p patient) List(ctx context.Context, prefix string) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		var objects []Object
		err := p.repeat(ctx, func() error {
			objects = objects[:0]
			for object, err := range p.store.List(ctx, prefix) {
				if err != nil {
					return err
				}
				objects = append(objects, object)
			}
			return nil
		})
		if err != nil {
			yield(Object{}, err)
			return
		}
		for _, object := range objects {
			if !yield(object, nil) {
				return
			}
		}
	}
}

func (p patient) Prefixes(ctx context.Context, prefix string) (names []string, err error) {
	err = p.repeat(ctx, func() (err error) {
		names, err = p.store.Prefixes(ctx, prefix)
		return err
	})
	return names, err
}
