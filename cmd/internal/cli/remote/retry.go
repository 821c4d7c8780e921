package remote

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/clamp"
	"odradek/broker/base/passing"
	"odradek/broker/base/pause"
	"odradek/cmd/internal/cli/cmdutil"
)

// Retrier retries operations for up to --wait while a cluster is not ready.
type Retrier struct {
	Timeout time.Duration
	Stderr  io.Writer // receives messages about what is being waited for
}

// Timing of retries.
const (
	// DefaultWait is the default of --wait.
	DefaultWait = 15 * time.Second
	// RetryInterval is the delay between attempts.
	RetryInterval = 200 * time.Millisecond
	// QuietPeriod is how long a command waits before it prints what it is waiting for.
	QuietPeriod = time.Second
	// QueryTimeout bounds a single diagnostic request.
	QueryTimeout = 5 * time.Second
)

// NoTimeout is the Timeout of a Retrier that never gives up.
const NoTimeout = clamp.Forever

// RetrierOf returns the Retrier for a command's --wait flag.
func RetrierOf(command *cobra.Command) Retrier {
	total, err := command.Flags().GetDuration("wait")
	if err != nil {
		panic(err) // The command lacks BootstrapFlags.
	}
	return Retrier{total, command.ErrOrStderr()}
}

// ErrNoLeader reports that a partition has no leader.
var ErrNoLeader = errors.New("no leader is available")

// IsTransient reports whether a retry may succeed.
func IsTransient(err error) bool { return errors.Is(err, ErrNoLeader) || passing.Is(err) }

// Do calls fn until it succeeds, fails permanently or the timeout expires. An unknown topic error
// is normally permanent. It is retried if some broker knows all the given topics, because then the
// responding broker's metadata is merely stale.
func (p Retrier) Do(ctx context.Context, client *kgo.Client, topics []string, fn func() error) error {
	retriable := func(err error) bool {
		unknown := errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.UnknownTopicID)
		return IsTransient(err) || unknown && AnyBrokerKnows(ctx, client, topics)
	}
	return p.While(ctx, retriable, func() error {
		err := fn()
		if shards, ok := errors.AsType[*kadm.ShardErrors](err); ok && len(shards.Errs) > 0 {
			// Unwrap the error, so that its message does not name the sharded request.
			return shards.Errs[0].Err
		}
		return err
	})
}

// While calls fn for as long as it fails with a retriable error, up to the timeout. Meanwhile, it
// prints what it is waiting for.
func (p Retrier) While(ctx context.Context, retriable func(error) bool, fn func() error) error {
	w := Wait{Retrier: p, Start: time.Now()}
	for {
		err := fn()
		if err == nil || !retriable(err) {
			return err
		}
		if expired := w.Observe(err); expired != nil || !pause.For(ctx, RetryInterval) {
			return cmp.Or(expired, err)
		}
	}
}

// Run is like Do for a function that prints. Only the output of the last attempt is shown.
func (p Retrier) Run(command *cobra.Command, client *kgo.Client, topics []string, fn func(out io.Writer) error) error {
	var printed bytes.Buffer
	err := p.Do(command.Context(), client, topics, func() error {
		printed.Reset()
		return fn(&printed)
	})
	_, writeErr := cmdutil.Escaped(command.OutOrStdout()).Write(printed.Bytes())
	return errors.Join(err, writeErr)
}

// Wait tracks how long a command has been waiting, for callers that have their own retry loop.
type Wait struct {
	Retrier
	Start       time.Time // zero while not waiting
	lastMessage string
}

// Observe records cause as the current reason for waiting. Once the wait has lasted QuietPeriod, it
// prints each new reason. It returns an error once the timeout has expired. A nil cause resets the
// wait.
func (w *Wait) Observe(cause error) error {
	if cause == nil {
		w.Start, w.lastMessage = time.Time{}, ""
		return nil
	}
	if w.Start.IsZero() {
		w.Start = time.Now()
	}
	waited := time.Since(w.Start)
	if waited >= w.Timeout {
		return fmt.Errorf("%w (waited for %v; use --wait to wait longer)", cause, w.Timeout)
	}
	if text := cause.Error(); waited >= QuietPeriod && text != w.lastMessage {
		w.lastMessage = text
		most := ""
		if w.Timeout != NoTimeout {
			most = fmt.Sprintf(" for %v at most", w.Timeout)
		}
		fmt.Fprintf(w.Stderr, "odradek: waiting%s: %s\n", most, text)
	}
	return nil
}
