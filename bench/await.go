package bench

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/bench/internal/rawconn"
	"odradek/broker/base/passing"
)

// awaitInterval is the delay between attempts to reach a node that is not ready.
const awaitInterval = time.Millisecond

// frameBytesMax is the maximum size of a response that Await accepts.
const frameBytesMax = 16 << 20

// Await returns when the node at address responds to ApiVersions, and lists at least one broker in
// its Metadata response.
func Await(ctx context.Context, address string) error {
	return Options{BootstrapServers: []string{address}}.Await(ctx)
}

// Await waits until the first bootstrap server is ready, like the package-level [Await]. It
// connects with DialAuthenticated.
func (o Options) Await(ctx context.Context) error {
	w := &wire{viaAuthenticated: o.DialAuthenticated}
	if err := passing.Repeat(ctx, awaitInterval, func() error { return w.checkReady(ctx, o.BootstrapServers[0]) }); err != nil {
		return fmt.Errorf("%w (last error: %w)", context.Cause(ctx), err)
	}
	return nil
}

func (w *wire) checkReady(ctx context.Context, address string) error {
	conn, err := w.dialAuthenticated(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	metadata := kmsg.NewPtrMetadataRequest()
	metadata.Version, metadata.Topics = 1, []kmsg.MetadataRequestTopic{}
	reader := rawconn.Reader{In: conn}
	if err := reader.RoundTrip(conn, &kmsg.ApiVersionsRequest{}, &kmsg.ApiVersionsResponse{}, frameBytesMax); err != nil {
		return err
	}
	var response kmsg.MetadataResponse
	if err := reader.RoundTrip(conn, metadata, &response, frameBytesMax); err != nil {
		return err
	}
	if len(response.Brokers) == 0 {
		return fmt.Errorf("%s does not know any broker yet", address)
	}
	return nil
}
