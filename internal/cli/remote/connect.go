package remote

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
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

// ping checks that a broker responds. If a server accepts the connection but stays silent, ping
// waits up to --wait, unless a probe shows that it is not a Kafka broker. Any other error fails
// immediately.
func (r *Cluster) ping(command *cobra.Command, client *kgo.Client) error {
	p, servers := RetrierOf(command), strings.Join(r.Servers, ",")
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
	case errors.Is(err, syscall.ECONNREFUSED):
		return fmt.Errorf("no broker responds at %s: %w (is one running? start one with: odradek serve --data DIR)", servers, err)
	}
	return fmt.Errorf("no broker responds at %s: %w", servers, err)
}
