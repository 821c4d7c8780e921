// Package passing identifies the transient errors of a cluster that is starting, electing a leader
// or moving a coordinator. The request had no effect, and may succeed if it is retried. It also
// has the retry loop of clients, and the wider rule for requests that are safe to repeat.
package passing

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/clamp"
	"odradek/broker/base/pause"
)

var transientErrors = []error{
	kerr.CoordinatorNotAvailable, kerr.CoordinatorLoadInProgress, kerr.NotCoordinator, kerr.LeaderNotAvailable, kerr.NotLeaderForPartition, kerr.NotController,
	kerr.BrokerNotAvailable, kerr.ReplicaNotAvailable, kerr.ListenerNotFound, kerr.FencedLeaderEpoch, kerr.UnknownLeaderEpoch, kerr.OffsetNotAvailable, kerr.ConcurrentTransactions,
}

// Is reports whether err is transient.
func Is(err error) bool {
	return slices.ContainsFunc(transientErrors, func(each error) bool { return errors.Is(err, each) })
}

// IsPermanent reports whether err is a Kafka error that is not retriable, or a missing API. An
// idempotent request may be repeated after any other error, including a timeout or a broken connection.
func IsPermanent(err error) bool {
	code, ok := errors.AsType[*kerr.Error](err)
	return ok && !code.Retriable || IsUnsupported(err)
}

// IsUnsupported reports whether a broker lacks an API. franz-go does not export that error.
func IsUnsupported(err error) bool {
	return errors.Is(err, kerr.UnsupportedVersion) || err != nil && strings.Contains(err.Error(), "broker is too old")
}

// IsRejection reports whether a cluster has permanently rejected one item, such as a topic or a
// group, so that a task should report it and continue with the others. A missing permission for the
// cluster, or a failed login, affects all items.
func IsRejection(err error) bool {
	code, ok := errors.AsType[*kerr.Error](err)
	return ok && !code.Retriable && !Is(code) && code != kerr.ClusterAuthorizationFailed && code != kerr.SaslAuthenticationFailed
}

const retryBackoff = 100 * time.Millisecond

// Retry calls fn until it returns anything but a transient error, the timeout expires, or ctx is
// done. It returns the result of the last call.
func Retry(ctx context.Context, timeout time.Duration, fn func() error) error {
	return RetryUnless(ctx, func(err error) bool { return !Is(err) }, timeout, retryBackoff, fn)
}

// RetryUnless calls fn until it succeeds, its error is permanent, the timeout expires, or ctx is
// done. It waits for backoff between calls, and returns the result of the last one.
func RetryUnless(ctx context.Context, permanent func(error) bool, timeout, backoff time.Duration, fn func() error) error {
	for start := time.Now(); ; {
		err := fn()
		if err == nil || permanent(err) || time.Since(start) > timeout || !pause.For(ctx, backoff) {
			return err
		}
	}
}

// Repeat calls fn until it succeeds or ctx is done, whatever its error. It is for harnesses that
// must complete a step while faults are injected, and returns the result of the last call.
func Repeat(ctx context.Context, backoff time.Duration, fn func() error) error {
	return RetryUnless(ctx, func(error) bool { return false }, clamp.Forever, backoff, fn)
}
