package workload

import (
	"context"
	"errors"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/pause"
	"odradek/linearizability/history"
)

// Process holds the configuration and the history recorder of one client.
type Process struct {
	Name  string   // unique in the history
	Seeds []string // bootstrap brokers, as host:port
	// Timeless lists the topics that may have records without a timestamp.
	Timeless []string
	// Dial opens connections.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Options are added to every client, for example for authentication. The workload's own options
	// override them.
	Options []kgo.Opt
	// History records the client's operations.
	History *history.Recorder
	// Prefix is prepended to the group names and transactional IDs that a client chooses itself, as
	// opposed to those that the plan names.
	Prefix string
	// Elections signals that a partition has a new leader. It is nil outside simulations, because
	// only the simulator learns of an election immediately.
	Elections <-chan struct{}
	// Grace is how much longer than planned a client may take to finish its work.
	Grace time.Duration
	// topic, if set, is the name under which the history records the process's only topic.
	topic string
	// ends holds the offset after the last acknowledged record, for each partition of the process's
	// only topic.
	ends map[int32]int64
	// bindings, if set, ties the process to incarnations of an activity's topics.
	bindings *bindings
}

// until returns the planned end of a group member: the deadline of ctx without the grace period.
func (p *Process) until(ctx context.Context) time.Time {
	deadline, _ := ctx.Deadline()
	return deadline.Add(-p.Grace)
}

// overdue reports whether a client runs only to catch up, because its planned end has passed.
func (p *Process) overdue(ctx context.Context) bool {
	return p.Grace > 0 && time.Now().After(p.until(ctx))
}

// The clients' timeouts are short enough for a one-minute run to see many retries, and longer than
// any delay in a healthy simulation.
const (
	dialTimeout      = 2 * time.Second
	reconnectBackoff = 5 * time.Millisecond
	requestOverhead  = 3 * time.Second
	produceTimeout   = 3 * time.Second
	adminTimeout     = 3 * time.Second
	deliveryTimeout  = 12 * time.Second
	// flushTimeout is how long a producer waits for pending acknowledgements when it stops. A
	// healed cluster responds sooner, and the final read needs the rest of the read phase.
	flushTimeout       = 4 * time.Second
	retryBackoffMin    = 50 * time.Millisecond
	retryBackoffMax    = 500 * time.Millisecond
	metadataMinAge     = 100 * time.Millisecond
	metadataMaxAge     = 5 * time.Second
	requestRetries     = 1000
	pollTimeout        = time.Second
	pollRecordsMax     = 500
	recordsBufferedMax = 300
)

// client returns a franz-go client with the limits above.
func (p *Process) client(options ...kgo.Opt) (*kgo.Client, error) {
	options = slices.Concat(p.Options, []kgo.Opt{
		kgo.SeedBrokers(p.Seeds...),
		kgo.ClientID(p.Name),
		kgo.RequestTimeoutOverhead(requestOverhead),
		kgo.ProduceRequestTimeout(produceTimeout),
		kgo.RetryBackoffFn(backoff),
		kgo.MetadataMinAge(metadataMinAge),
		kgo.MetadataMaxAge(metadataMaxAge),
		kgo.RequestRetries(requestRetries),
		kgo.UnknownTopicRetries(-1),
		kgo.Dialer(p.dial),
		kgo.DisableClientMetrics(),
	}, options)
	return kgo.NewClient(options...)
}

// newAdmin returns an admin client whose requests time out early enough to be retried. This matters
// if a node crashes behind a cut link: the client gets no connection error, and its other requests
// to that node queue behind the pending one.
func newAdmin(client *kgo.Client) *kadm.Client {
	admin := kadm.NewClient(client)
	admin.SetTimeoutMillis(int32(adminTimeout.Milliseconds()))
	return admin
}

// dial connects to a broker. A failure takes at least reconnectBackoff, because franz-go repeats
// AddPartitionsToTxn without a pause if the coordinator's host is unreachable.
func (p *Process) dial(ctx context.Context, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	conn, err := p.Dial(ctx, network, address)
	if err != nil {
		pause.For(ctx, reconnectBackoff)
	}
	return conn, err
}

// backoff doubles from retryBackoffMin. It has no jitter, because a single client's retries cannot
// collide.
func backoff(failures int) time.Duration {
	return min(retryBackoffMin<<min(failures, 10), retryBackoffMax)
}

// invoke records the start of an operation and returns its ID.
func (p *Process) invoke(e history.Event) int64 {
	var id int64
	var err error
	if p.bindings != nil {
		id, err = p.bindings.invoke(p.History, e)
	} else {
		id, err = p.History.Invoke(p.renamed(e))
	}
	if err != nil {
		panic(err) // a run without a complete history proves nothing
	}
	return id
}

// end records the outcome of an operation.
func (p *Process) end(id int64, op history.Op, typ history.Type, e history.Event) {
	e.Op, e.Type = op, typ
	var err error
	if p.bindings != nil {
		err = p.bindings.done(p.History, id, e)
	} else {
		err = p.History.Done(id, p.renamed(e))
	}
	if err != nil {
		panic(err)
	}
}

// delivered records the outcome of a send. An error leaves the outcome unknown.
func (p *Process) delivered(id int64, r *kgo.Record, err error) {
	if err == nil {
		if p.ends != nil {
			p.ends[r.Partition] = max(p.ends[r.Partition], r.Offset+1)
		}
		p.end(id, history.Send, history.OK, history.Event{Partition: r.Partition, Offset: r.Offset})
	} else {
		p.end(id, history.Send, history.Info, history.Event{Error: err.Error()})
	}
}

// renamed returns e with its topic names replaced by p.topic, if that is set. A re-created topic
// has a different name in the history for each incarnation.
func (p *Process) renamed(e history.Event) history.Event {
	if p.topic == "" {
		return e
	}
	if e.Topic != "" {
		e.Topic = p.topic
	}
	for i := range e.Positions {
		e.Positions[i].Topic = p.topic
	}
	for i := range e.Runs {
		e.Runs[i].Topic = p.topic
	}
	return e
}

// isContextError reports whether err only means that ctx is done.
func isContextError(ctx context.Context, err error) bool {
	return ctx.Err() != nil && (errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded))
}

// fetchFailed reports whether the fetch of any partition failed; ctx is the context of the poll.
// After a failure the caller must restart from the committed offsets, because franz-go may have
// skipped a batch that it could not decode.
//
// Two kinds of error do not count, and are left to franz-go. One is group errors, which have no
// topic. The other is truncation by an unclean election, where restarting at the committed offset
// would cause the same error again.
func fetchFailed(ctx context.Context, fetches kgo.Fetches) (failed bool) {
	fetches.EachError(func(topic string, _ int32, err error) {
		_, truncated := errors.AsType[*kgo.ErrDataLoss](err)
		failed = failed || topic != "" && !truncated && !isContextError(ctx, err)
	})
	return failed
}
