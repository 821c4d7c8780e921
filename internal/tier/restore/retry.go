package restore

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/internal/base/passing"
	"odradek/internal/base/pause"
	"odradek/internal/tier/store"
)

// A request to the store is tried attemptsMax times, with pauses that start at firstPause and double.
const (
	attemptsMax = 5
	firstPause  = 100 * time.Millisecond
)

// retry calls fn until it succeeds. Even a missing or corrupt object may be the result of a stale
// listing, a running cluster's deletions, or a faulty download. Only throttling is not retried,
// because store.Backoff has already waited for it to end.
func retry(ctx context.Context, fn func() error) error {
	for attempt := 1; ; attempt++ {
		err := fn()
		if err == nil || errors.Is(err, store.ErrThrottled) || attempt == attemptsMax || !pause.For(ctx, firstPause<<(attempt-1)) {
			return err
		}
	}
}

// retried is retry for a function with a result.
func retried[T any](ctx context.Context, fn func() (T, error)) (result T, err error) {
	err = retry(ctx, func() (err error) {
		result, err = fn()
		return err
	})
	return result, err
}

// clusterPatience is how long a request to the cluster is retried, for example while the leaders of
// a new topic are being elected.
const clusterPatience = time.Minute

// retryRequest calls fn until it succeeds or returns a Kafka error that is not retriable.
func retryRequest(ctx context.Context, fn func() error) error {
	return passing.RetryUnless(ctx, passing.IsPermanent, clusterPatience, firstPause, fn)
}

// responseError returns the error for a response's code and message, or nil.
func responseError(code int16, message *string) error {
	err := kerr.ErrorForCode(code)
	if err != nil && message != nil && *message != "" {
		return messageError{err, *message}
	}
	return err
}

// messageError is a Kafka error with the broker's own text.
type messageError struct {
	code    error
	message string
}

func (e messageError) Error() string { return strings.TrimSuffix(e.message, ".") }
func (e messageError) Unwrap() error { return e.code }
