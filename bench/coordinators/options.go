package coordinators

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/bench"
	"odradek/broker/base/passing"
)

// Options specify the cluster to measure, and where results are reported.
type Options struct {
	BootstrapServers []string
	ClientOptions    []kgo.Opt     // applied to every client, for example for authentication
	Control          bench.Control // manages the nodes' processes; required for Failover
	// Tell is called with each measurement, from a single goroutine.
	Tell func(name string, took time.Duration)
}

// pollInterval is how often the cluster's state is polled.
const pollInterval = 10 * time.Millisecond

// metadataAgeMin lets a client refresh its metadata quickly. franz-go's default of five seconds
// would delay every retry after stale metadata.
const metadataAgeMin = 100 * time.Millisecond

// client returns a new client for the cluster.
func (o Options) client(options ...kgo.Opt) (*kgo.Client, error) {
	options = append(options, o.ClientOptions...)
	return kgo.NewClient(append(options, kgo.SeedBrokers(o.BootstrapServers...), kgo.ClientID("odradek-bench"), kgo.MetadataMinAge(metadataAgeMin))...)
}

// createTopic creates a topic, and returns a function that deletes it.
func (o Options) createTopic(ctx context.Context, client *kgo.Client, name string, partitions int32) (remove func(), err error) {
	admin := kadm.NewClient(client)
	response, err := admin.CreateTopic(ctx, partitions, -1, nil, name)
	if err != nil {
		return nil, fmt.Errorf("topic %s: %w %s", name, err, response.ErrMessage)
	}
	// the results are valid even if this fails
	return func() { admin.DeleteTopics(context.WithoutCancel(ctx), name) }, nil
}

// uniqueName returns an unused topic or group name.
func uniqueName(kind string) string { return fmt.Sprintf("bench-%s-%d", kind, time.Now().UnixNano()) }

// pause waits for d, or until ctx is done.
func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// retryTimeout is how long a newly created resource may take to become visible.
const retryTimeout = 30 * time.Second

// retry calls do until it succeeds, fails with a non-retriable error, or retryTimeout passes. A
// connection error is not retried, because all nodes are meant to be running.
func retry(ctx context.Context, do func() error) error {
	return passing.RetryUnless(ctx, func(err error) bool { return !kerr.IsRetriable(err) }, retryTimeout, pollInterval, do)
}
