package desired

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/pause"
)

const retryBackoff = 200 * time.Millisecond

// retry repeats a request for up to Options.Wait while the controller changes, and for as long as a
// mutation quota delays it.
func (p *planner) retry(ctx context.Context, send func(context.Context) error) error {
	for since := time.Now(); ; {
		err := send(ctx)
		if errors.Is(err, kerr.ThrottlingQuotaExceeded) {
			since = time.Now()
		} else if !isTemporary(err) || time.Since(since) >= p.Wait {
			return err
		}
		if !pause.For(ctx, retryBackoff) {
			return err
		}
	}
}

func isTemporary(err error) bool {
	return kerr.IsRetriable(err) || kgo.IsRetryableBrokerErr(err) || errors.As(err, new(*net.OpError)) || errors.As(err, new(unconfirmed))
}

// unconfirmed is the rejection of a request whose first response may have been lost.
type unconfirmed struct{ error }

// retrying returns a change that is retried. The registry's client retries by itself.
func (p *planner) retrying(o object, change func(context.Context) error) func(context.Context) error {
	if o.kind == "schema" {
		return change
	}
	return func(ctx context.Context) error {
		return p.retry(ctx, func(ctx context.Context) error {
			err := change(ctx)
			mayRepeat := errors.Is(err, kerr.TopicAlreadyExists) || errors.Is(err, kerr.InvalidPartitions) || errors.Is(err, kerr.UnknownTopicOrPartition)
			switch {
			case o.kind != "topic" || !mayRepeat:
				return err
			case p.topicMatches(ctx, o):
				return nil
			}
			return unconfirmed{err}
		})
	}
}
