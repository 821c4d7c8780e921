package restore

import (
	"context"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/passing"
	"odradek/broker/tier/store"
)

// retry calls fn until it succeeds. Even a missing or corrupt object may be the result of a stale
// listing, a running cluster's deletions, or a faulty download. Only throttling is not retried,
// because store.Backoff has already waited for it to end.
func retry(ctx context.Context, fn func() error) error {
	return store.Retry(ctx, fn, store.ErrThrottled)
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

// firstPause is the delay before the first retry of such a request.
const firstPause = 100 * time.Millisecond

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
