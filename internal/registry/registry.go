// Package registry implements a schema registry with Confluent's REST API. It stores schemas in the
// topic _schemas of the node's own cluster.
//
// Every node consumes the topic, serves queries from memory, and accepts writes. The registries
// elect no leader and forward no requests. Instead they use optimistic concurrency control: a write
// succeeds only if no registry has written since the state it was computed from. The partition
// leader enforces this through Kafka's idempotent producer protocol.
//
// # Concurrent writers
//
// All registries share one producer ID, one epoch, and one series of sequence numbers. The leader
// appends a batch only if its base sequence follows the last sequence in the log. A writer:
//
//  1. reads the topic to the end, which gives it the sequence n of the last registry record;
//  2. evaluates the request with package store, which returns records or an error;
//  3. sends all the records as one batch with base sequence n+1.
//
// If another registry wrote in the meantime, n+1 is already used, the leader rejects the batch, and
// the writer restarts at step 1. A batch therefore enters the log only directly after the state
// that it was computed from, no matter which registry sent it or how late it arrived. The failure
// cases are:
//
//   - A writer that crashes before step 3 has changed nothing. One that crashes during step 3 has
//     changed everything or nothing, because a batch is appended atomically.
//   - A writer that receives no response does not know whether its batch is in the log, and
//     restarts at step 1. If the batch is there, it finds the schema already registered. If the
//     batch is still in flight, it competes with the retry for the same sequence, and only one is
//     appended.
//   - A batch that a leader appended and then lost in a leader change was never visible, because
//     consumers read only up to the high watermark.
//   - Kafka treats a batch with the same sequences as one of the last five batches as a duplicate,
//     and reports success without appending it. A writer therefore reads its records back, and
//     restarts if it finds different records. If they are identical, two clients made the same
//     request and both succeed.
//
// A registry derives the last sequence by counting the records that it reads. To initialize the
// count, before its first write and after a minute without one, it requests the last sequence from
// the leader (DescribeProducers) and writes a no-op record after it. Reading that record back
// proves that all earlier records were read. The one-minute limit is needed because a leader
// forgets a producer that has been idle for producer.id.expiration.ms (a day by default) and then
// accepts any sequence.
//
// # Mirrors
//
// A registry creates its topic but writes nothing until it has something to store, so a mirror can
// still take over the empty topic. Reading requires no write either. While the topic is a mirror,
// the leader rejects every batch; once it is promoted, the next change succeeds.
//
// # Rejected alternatives
//
// Forwarding all writes to a leader registry needs an election and connectivity between the nodes'
// HTTP ports, and still allows two writers while a deposed leader is unaware of its state.
// Transactions would expose aborted records to other registry implementations.
package registry

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/pause"
	"odradek/internal/registry/schema"
	"odradek/internal/registry/schema/avro"
	"odradek/internal/registry/schema/jsonschema"
	"odradek/internal/registry/schema/protobuf"
	"odradek/internal/registry/store"
)

// Languages holds the supported schema languages by name.
var Languages = map[string]schema.Language{
	avro.Name: avro.Language{}, jsonschema.Name: jsonschema.Language{}, protobuf.Name: protobuf.Language{},
}

const (
	// retryBackoff is the delay between attempts to reach the topic.
	retryBackoff = 200 * time.Millisecond
	// startupWaitMax is how long a request waits for the registry to start.
	startupWaitMax = 10 * time.Second
	// maintenanceInterval is the interval between checks for a replaced topic.
	maintenanceInterval = 2 * time.Second
	// warnInterval is the minimum interval between warnings that the topic is unavailable.
	warnInterval = 30 * time.Second
)

// ErrStarting means that the registry has not finished loading its topic.
var ErrStarting = errors.New("the schema registry is starting: still loading the topic " + Topic)

// Registry is the schema registry of one node.
type Registry struct {
	options  []kgo.Opt
	replicas int
	logger   *slog.Logger
	journal  atomic.Pointer[journal] // nil until the topic is loaded
	memory   *memory                 // replaces the journal; nil unless InMemory created the registry
	stop     context.CancelFunc
	running  sync.WaitGroup
}

// Open starts a registry that connects to its cluster with the given client options. In the
// background, it creates the topic if necessary and loads it. The topic gets at least the given
// number of replicas as soon as there are enough nodes.
func Open(options []kgo.Opt, replicas int, logger *slog.Logger) *Registry {
	ctx, cancel := context.WithCancel(context.Background())
	r := &Registry{options: options, replicas: replicas, logger: logger, stop: cancel}
	r.running.Go(func() { r.run(ctx) })
	return r
}

// Close stops the registry.
func (r *Registry) Close() {
	r.stop()
	r.running.Wait()
}

// run consumes the topic, and reloads it from the beginning if it is deleted or loses records.
func (r *Registry) run(ctx context.Context) {
	var warned time.Time
	for ctx.Err() == nil {
		err := r.runJournal(ctx)
		r.journal.Store(nil)
		if err != nil && ctx.Err() == nil && time.Since(warned) > warnInterval {
			warned = time.Now()
			r.logger.Warn("the schema registry cannot use its topic; retrying", "topic", Topic, "error", err)
		}
		pause.For(ctx, retryBackoff)
	}
}

func (r *Registry) runJournal(ctx context.Context) error {
	j, err := openJournal(ctx, r.options, r.replicas, store.New(Languages), r.logger)
	if err != nil {
		return err
	}
	defer j.close()
	if err := j.catchUp(ctx); err != nil {
		return cmp.Or(context.Cause(j.ctx), err)
	}
	r.journal.Store(j)
	r.logger.Info("schema registry serving", "subjects", len(j.state().Subjects(":*:", store.WithDeleted)))
	for pause.For(j.ctx, maintenanceInterval) {
		if err := j.maintain(); err != nil {
			r.logger.Debug("checking the schema registry's topic failed", "topic", Topic, "error", err)
		}
	}
	return context.Cause(j.ctx)
}

// waitForJournal returns the journal, or nil if the registry takes too long to start or to reload
// its topic.
func (r *Registry) waitForJournal(ctx context.Context) *journal {
	for start := time.Now(); ; {
		if j := r.journal.Load(); j != nil && j.ctx.Err() == nil {
			return j
		}
		if time.Since(start) > startupWaitMax || !pause.For(ctx, retryBackoff/10) {
			return nil
		}
	}
}

// withJournal calls action with the journal. If the topic must be reloaded, it retries with the new
// journal.
func (r *Registry) withJournal(ctx context.Context, action func(*journal) error) error {
	for {
		j := r.waitForJournal(ctx)
		if j == nil {
			return ErrStarting
		}
		if err := action(j); !errors.Is(err, errReloading) {
			return err
		}
	}
}

// Query runs query on a snapshot of the state, so a slow query blocks nothing. If the query fails
// with a not-found or access-denied error, Query catches up with the topic and runs it again. A
// schema registered on one node is therefore immediately available on all nodes.
func (r *Registry) Query(ctx context.Context, query func(*store.State) error) error {
	if r.memory != nil {
		return r.memory.change(func(s *store.State) ([]store.Record, error) { return nil, query(s) })
	}
	return r.withJournal(ctx, func(j *journal) error {
		state := j.state()
		err := query(state)
		if !store.MayBeStale(err) {
			return err
		}
		if failure := j.catchUp(ctx); failure != nil {
			return failure
		}
		if current := j.state(); current != state {
			return query(current)
		}
		return err
	})
}

// Change calls decide with the current state and writes the records that it returns. If another
// registry writes concurrently, decide is called again; only the last result takes effect.
func (r *Registry) Change(ctx context.Context, decide func(*store.State) ([]store.Record, error)) error {
	if r.memory != nil {
		return r.memory.change(decide)
	}
	return r.withJournal(ctx, func(j *journal) error { return j.change(ctx, decide) })
}
