package proc

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"odradek/chaos"
	"odradek/chaos/clients"
	"odradek/chaos/workload"
	"odradek/linearizability/history"
)

// buffer holds the history, and can be read while clients write to it.
type buffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

// Write implements io.Writer.
func (b *buffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *buffer) bytes() []byte {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.text.Bytes())
}

// clientSet tracks a set of running clients.
type clientSet struct {
	all     sync.WaitGroup
	mu      sync.Mutex
	running map[string]bool
	errs    []error
}

func (c *clientSet) start(name string, do func() error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.running == nil {
		c.running = map[string]bool{}
	}
	c.running[name] = true
	c.all.Go(func() {
		err := do()
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.running, name)
		c.errs = append(c.errs, err)
	})
}

// process returns the configuration for a client with the given name.
func (r *run) process(name string) *workload.Process {
	dial := r.options.Dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	return &workload.Process{
		Name: name, Seeds: r.seeds, Timeless: r.plan.Timeless(), Dial: dial, Options: r.options.ClientOptions, Prefix: r.options.Prefix,
		History: history.NewRecorder(r.writer, name, func() int64 { return int64(time.Since(r.started)) }),
	}
}

// runUntil runs do with a deadline.
func runUntil(ctx context.Context, limit time.Time, do func(context.Context) error) error {
	ctx, cancel := context.WithDeadline(ctx, limit)
	defer cancel()
	return do(ctx)
}

// reportTimeout records a client's timeout as a violation, unless the run itself was interrupted.
func (r *run) reportTimeout(ctx context.Context, what string, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	r.violate("no-progress", fmt.Sprintf("%s: %v", what, err))
	return nil
}

// tasks returns the list of the plan's clients.
func (r *run) tasks() clients.List { return clients.List{Plan: &r.plan, Prefix: r.options.Prefix} }

// startClients starts the plan's clients. The readers run until reading is done, and the others until the
// end of the heal phase, or until they have finished their work.
func (r *run) startClients(ctx, reading context.Context) (others, readers *clientSet) {
	others, readers = &clientSet{}, &clientSet{}
	for _, task := range r.tasks().All() {
		set, parent, p, until := others, ctx, r.process(task.Name), r.started.Add(time.Duration(task.UntilNs))
		if clients.Reads(task) {
			set, parent, p.Grace = readers, reading, clients.Grace
		} else if clients.FinishesWork(task) {
			p.Grace = max(0, r.limit.Sub(until))
		}
		set.start(task.Name, func() error {
			err := runUntil(parent, until.Add(p.Grace), func(ctx context.Context) error { return clients.Run(ctx, p, task, r.started) })
			if errors.Is(err, clients.ErrNoProgress) {
				return r.reportTimeout(ctx, task.Name, err)
			}
			return err
		})
	}
	return others, readers
}

// runClients runs clients one after another until a deadline, which replaces their own.
func (r *run) runClients(ctx context.Context, limit time.Time, tasks ...clients.Task) error {
	return runUntil(ctx, limit, func(ctx context.Context) error {
		for _, task := range tasks {
			if err := clients.Run(ctx, r.process(task.Name), task, r.started); err != nil {
				return err
			}
		}
		return nil
	})
}

// wait waits for clients to exit, and returns their errors, which are harness errors. A client that
// does not exit is a violation: its library is waiting for an unresponsive cluster.
func (r *run) wait(c *clientSet, limit time.Time) error {
	done := make(chan struct{})
	go func() {
		defer close(done)
		c.all.Wait()
	}()
	timer := time.NewTimer(time.Until(limit))
	defer timer.Stop()
	select {
	case <-done:
	case <-timer.C:
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.running) > 0 {
		r.violate("no-progress", "clients did not exit: "+strings.Join(slices.Sorted(maps.Keys(c.running)), ", "))
	}
	return errors.Join(c.errs...)
}

// checkablePlan returns the plan without the groups whose progress cannot be checked, which are the
// share groups of other implementations. Kafka persists a share group's start offset only with the
// next acknowledgement, so the offset that it reports lags behind when acknowledgements stop.
func (r *run) checkablePlan() chaos.Plan {
	plan := r.plan
	if r.mayBeKafka() {
		plan.Shares = nil
	}
	return plan
}

// cleanUp deletes what the run has created on an external cluster.
func (r *run) cleanUp(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, cleanUpMax)
	defer cancel()
	r.result.Left = workload.CleanUp(ctx, r.process("clean-up"), &r.plan)
}
