// Package billing is a small service with a property test. It writes a payment for each order, at
// least once. The environment variable BUG=1 makes it ignore a failed write.
package billing

import (
	"context"
	"os"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Run processes orders until ctx is done or a request fails. Its caller should then restart it.
func Run(ctx context.Context, connection ...kgo.Opt) error {
	client, err := kgo.NewClient(append([]kgo.Opt{
		kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit(), kgo.DefaultProduceTopic("payments"),
	}, connection...)...)
	if err != nil {
		return err
	}
	defer client.Close()
	for {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		var payments []*kgo.Record
		for order := range fetches.RecordsAll() {
			payments = append(payments, &kgo.Record{Key: order.Key, Value: []byte("paid")})
		}
		if err := client.ProduceSync(ctx, payments...).FirstErr(); err != nil && os.Getenv("BUG") != "1" {
			return err
		}
		if err := client.CommitUncommittedOffsets(ctx); err != nil {
			return err
		}
	}
}
