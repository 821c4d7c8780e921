package store

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"odradek/broker/base/pause"
)

// A request is tried attemptsMax times, with pauses that start at retryPauseMin and double.
const (
	attemptsMax   = 5
	retryPauseMin = 100 * time.Millisecond
)

// Retry calls request a few times, until it succeeds or returns one of the final errors.
func Retry(ctx context.Context, request func() error, final ...error) error {
	for attempt := 1; ; attempt++ {
		err := request()
		isFinal := slices.ContainsFunc(final, func(target error) bool { return errors.Is(err, target) })
		if err == nil || isFinal || attempt == attemptsMax || !pause.For(ctx, retryPauseMin<<(attempt-1)) {
			return err
		}
	}
}

// WithRetries is like [WithBackoff], but also repeats requests that fail in other ways, such as with
// an internal error or a reset connection, and resumes interrupted downloads.
func WithRetries(s Store) Store { return resuming{patient{s, retryRequest}} }

// retryRequest repeats a request unless the store has reported on the object itself. Other errors are
// not classified, because proxies and broken connections produce too many kinds.
func retryRequest(ctx context.Context, request func() error) error {
	return Retry(ctx, func() error { return Backoff(ctx, request) }, ErrNotFound, ErrCorrupt, ErrThrottled)
}

type resuming struct{ patient }

func (r resuming) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	body, err := r.patient.Get(ctx, key, offset, length)
	if err != nil {
		return nil, err
	}
	return &resumedBody{ctx, r.store, key, offset, length, body}, nil
}

// resumedBody requests the rest of its range after a failed read. Objects never change, so the parts
// fit together.
type resumedBody struct {
	ctx            context.Context
	store          Store
	key            string
	offset, length int64         // of the unread part; a negative length stays negative
	body           io.ReadCloser // nil after a failed read
}

func (b *resumedBody) Read(p []byte) (n int, err error) {
	_ = retryRequest(b.ctx, func() error { // err has the result
		if n, err = b.readOnce(p); err == io.EOF {
			return nil
		}
		return err
	})
	return n, err
}

func (b *resumedBody) readOnce(p []byte) (int, error) {
	if b.body == nil {
		body, err := b.store.Get(b.ctx, b.key, b.offset, b.length)
		if err != nil {
			return 0, err
		}
		b.body = body
	}
	n, err := b.body.Read(p)
	b.offset, b.length = b.offset+int64(n), b.length-int64(n)
	if err != nil && err != io.EOF {
		b.body.Close()
		if b.body = nil; n > 0 {
			return n, nil
		}
	}
	return n, err
}

func (b *resumedBody) Close() error {
	if b.body == nil {
		return nil
	}
	return b.body.Close()
}
