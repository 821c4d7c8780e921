package bench

import (
	"context"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"
)

// connectingMax limits the clients that connect at the same time, because a broker may reject a burst of
// logins.
const connectingMax = 32

// connect opens the clients' connections to all brokers, so that no handshake or login is measured. A
// client keeps separate connections for records, which open must establish.
func connect(ctx context.Context, clients []*kgo.Client, open func(context.Context, *kgo.Client) error) error {
	all, ctx := errgroup.WithContext(ctx)
	all.SetLimit(connectingMax)
	for _, client := range clients {
		all.Go(func() error {
			if _, err := client.Request(ctx, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}); err != nil {
				return err
			}
			sendToAll(ctx, client, kmsg.ApiVersions)
			return open(ctx, client)
		})
	}
	return prefixError("connect", all.Wait())
}

// sendToAll sends an empty request to each broker. Errors are ignored, because the run may not need that
// broker, and otherwise fails later.
func sendToAll(ctx context.Context, client *kgo.Client, key kmsg.Key) {
	var all sync.WaitGroup
	for _, broker := range client.DiscoveredBrokers() {
		all.Go(func() { _, _ = broker.Request(ctx, key.Request()) })
	}
	all.Wait()
}

func openProducer(ctx context.Context, client *kgo.Client) error {
	_ = client.EnsureProduceConnectionIsOpen(ctx) // see sendToAll
	_, _, err := client.ProducerID(ctx)
	return err
}

// openConsumer requires that the client's fetches are paused, or its request would wait behind them.
func openConsumer(ctx context.Context, client *kgo.Client) error {
	sendToAll(ctx, client, kmsg.Fetch)
	return nil
}
