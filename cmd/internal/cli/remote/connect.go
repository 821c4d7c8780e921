package remote

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/wire"
)

// BootstrapFlags adds the flags that every client command has: --bootstrap-server and
// --command-config as in Kafka's tools, and --wait. It returns the value of --bootstrap-server.
func BootstrapFlags(command *cobra.Command) *[]string {
	ConfigFlag(command)
	command.Flags().Duration("wait", DefaultWait, "how long to retry while the cluster is not ready, for example while a partition has no leader")
	return command.Flags().StringSlice("bootstrap-server", []string{"127.0.0.1:9092"}, "brokers to connect to first, HOST:PORT,…; overrides bootstrap.servers of --command-config")
}

// metadataAgeMin lets a client refresh its metadata quickly. franz-go's default of five seconds
// would noticeably delay every retry.
const metadataAgeMin = 100 * time.Millisecond

// Connect creates a client for a command that has BootstrapFlags, and checks that a broker
// responds.
func Connect(command *cobra.Command, seeds []string, options ...kgo.Opt) (*kgo.Client, error) {
	r, err := FromFlags(command, seeds)
	if err != nil {
		return nil, err
	}
	return r.Connect(command, options...)
}

// connectWaitVariable holds how long a command waits for a broker that it can't connect to. Kafka's
// script names in the development image set it, because init containers start with the broker.
const connectWaitVariable = "ODRADEK_CONNECT_WAIT"

var errStarting = errors.New("a node is starting, and serves only once it has reached an active controller; see its log")

// awaitBroker checks that a broker responds, and waits for one that is starting. With connectWaitVariable,
// it also retries while no name resolves or no connection is accepted.
// An explicit --wait overrides the variable's duration.
func (r *Cluster) awaitBroker(command *cobra.Command, client *kgo.Client) (err error) {
	p, wait := RetrierOf(command), os.Getenv(connectWaitVariable)
	if wait != "" && !command.Flags().Changed("wait") {
		if p.Timeout, err = time.ParseDuration(wait); err != nil {
			return fmt.Errorf("%s must be a duration such as 60s, got %q", connectWaitVariable, wait)
		}
	}
	retriable := func(err error) bool {
		failed, ok := errors.AsType[*net.OpError](err)
		return errors.Is(err, errStarting) || wait != "" && ok && failed.Op == "dial"
	}
	return p.While(command.Context(), retriable, func() error { return r.ping(command, client, p) })
}

// ping checks that a broker responds. If a server accepts the connection but stays silent, ping
// waits up to p.Timeout, unless a probe shows that it is not a Kafka broker. Any other error fails
// immediately.
func (r *Cluster) ping(command *cobra.Command, client *kgo.Client, p Retrier) error {
	servers := strings.Join(r.Servers, ",")
	ctx, cancel := context.WithTimeout(command.Context(), p.Timeout)
	defer cancel()
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	defer time.AfterFunc(QuietPeriod, func() {
		fmt.Fprintf(p.Stderr, "odradek: waiting for %v at most: no response from %s yet\n", p.Timeout, servers)
		if text := r.describeNonKafkaServer(); text != "" {
			abort(errors.New(text))
		}
	}).Stop()
	// Ping in a goroutine, because cancelling ctx does not stop a connection attempt.
	done := make(chan error, 1)
	go func() { done <- client.Ping(ctx) }()
	var err error
	select {
	case err = <-done:
	case <-ctx.Done():
		err = ctx.Err()
	}
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil && command.Context().Err() == nil:
		if cause := context.Cause(ctx); !errors.Is(cause, context.DeadlineExceeded) {
			return cause
		}
		return fmt.Errorf("no broker responds at %s within %v (a node that has just started responds only once most voters of the metadata quorum run; see its log)", servers, p.Timeout)
	case slices.ContainsFunc(r.Servers, func(server string) bool { return r.isStarting(ctx, server) }):
		return fmt.Errorf("no broker responds at %s: %w", servers, errStarting)
	case errors.Is(err, syscall.ECONNRESET) && client.Ping(ctx) == nil: // it has just finished starting
		return nil
	case errors.Is(err, syscall.ECONNREFUSED):
		return fmt.Errorf("no broker responds at %s: %w (is one running? start one with: odradek serve --data DIR)", servers, err)
	}
	return fmt.Errorf("no broker responds at %s: %w", servers, err)
}

// isStarting reports whether a server is a node that turns clients away until it has registered. Such a
// node offers DescribeQuorum, unlike a Kafka broker with ZooKeeper, but knows no features yet.
func (r *Cluster) isStarting(ctx context.Context, server string) bool {
	ctx, cancel := context.WithTimeout(ctx, QuietPeriod)
	defer cancel()
	conn, err := wire.Dial(ctx, r.network, server, r.clientID())
	if err != nil {
		return false
	}
	defer conn.Close()
	req := &kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: "odradek", ClientSoftwareVersion: "cli"}
	resp := kmsg.NewPtrApiVersionsResponse()
	return conn.DoInto(ctx, req, resp) == nil && resp.FinalizedFeaturesEpoch < 0 &&
		slices.ContainsFunc(resp.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == kmsg.DescribeQuorum.Int16() })
}
