package remote

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/pause"
)

// propagationPollInterval is the time between polls of a broker that does not have a change yet.
const propagationPollInterval = 10 * time.Millisecond

// A ChangeCheck queries one broker and reports whether it has applied a change.
type ChangeCheck func(ctx context.Context, broker kmsg.Requestor) (bool, error)

// AwaitPropagation waits until every broker has applied a committed change, so that the next
// command of a script sees the change. It returns no error, because the change has already
// succeeded. It prints a warning for each broker that still lacks the change after QueryTimeout,
// and skips unreachable brokers.
func (p Retrier) AwaitPropagation(ctx context.Context, client *kgo.Client, has ChangeCheck) {
	ctx, cancel := context.WithTimeout(ctx, min(p.Timeout, QueryTimeout))
	defer cancel()
	cluster, err := Metadata(ctx, client)
	if err != nil {
		return
	}
	behind := make([]bool, len(cluster.Brokers))
	var queries sync.WaitGroup
	for i, broker := range cluster.Brokers {
		queries.Go(func() { behind[i] = isLagging(ctx, client.Broker(int(broker.NodeID)), has) })
	}
	queries.Wait()
	for i, broker := range cluster.Brokers {
		if behind[i] {
			fmt.Fprintf(p.Stderr, "odradek: warning: broker %d does not have the change yet\n", broker.NodeID)
		}
	}
}

// isLagging polls a broker until the broker has applied a change, ctx is done, or a request fails.
// It reports whether the change was still missing at the last successful poll.
func isLagging(ctx context.Context, broker kmsg.Requestor, has ChangeCheck) (behind bool) {
	for {
		done, err := has(ctx, broker)
		if err != nil {
			return behind
		}
		if done {
			return false
		}
		behind = true
		if !pause.For(ctx, propagationPollInterval) {
			return true
		}
	}
}
