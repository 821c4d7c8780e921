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

// clients tracks a set of running clients.
type clients struct {
	all     sync.WaitGroup
	mu      sync.Mutex
	running map[string]bool
	errs    []error
}

func (c *clients) start(name string, do func() error) {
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

// startClients starts the plan's clients that run until the end of the heal phase.
func (r *run) startClients(ctx context.Context) *clients {
	all := &clients{}
	start := func(name string, do func(ctx context.Context, p *workload.Process) error) {
		all.start(name, func() error {
			return runUntil(ctx, r.started.Add(r.plan.Phases.HealEnd().D()), func(ctx context.Context) error { return do(ctx, r.process(name)) })
		})
	}
	for i, producer := range r.plan.Producers {
		start(fmt.Sprintf("producer-%d", i+1), func(ctx context.Context, p *workload.Process) error {
			p.Grace = max(0, time.Until(r.limit)-r.plan.Phases.HealEnd().D())
			return workload.Produce(ctx, p, producer, r.plan.Seed)
		})
	}
	for i, copier := range r.plan.Copiers {
		start(fmt.Sprintf("copier-%d", i+1), func(ctx context.Context, p *workload.Process) error {
			return workload.Copy(ctx, p, copier, r.plan.Seed+uint64(i))
		})
	}
	for i, deleter := range r.plan.Deleters {
		start(fmt.Sprintf("deleter-%d", i+1), func(ctx context.Context, p *workload.Process) error {
			return workload.DeleteRecords(ctx, p, deleter, r.plan.Cluster, r.plan.Seed)
		})
	}
	for _, one := range r.plan.Side.Each() {
		if len(one.Plan.Waiters) > 0 {
			continue // see startReaders
		}
		start(one.Name, func(limited context.Context, p *workload.Process) error {
			err := workload.Side(limited, p, one.Plan, r.plan.Cluster, r.plan.Seed)
			if err != nil && limited.Err() != nil {
				return r.reportTimeout(ctx, one.Name, err)
			}
			return err
		})
	}
	if len(r.plan.Reassignments)+len(r.plan.ReplicaMoves) > 0 {
		start("operator", func(ctx context.Context, p *workload.Process) error {
			return workload.Operate(ctx, p, r.plan.Wishes(), r.plan.ReplicaMoves, r.started)
		})
	}
	if len(r.plan.Operations) > 0 {
		start("nodes-operator", func(ctx context.Context, p *workload.Process) error {
			return workload.OperateNodes(ctx, p, r.plan.Operations, r.started)
		})
	}
	return all
}

// readerGrace is how long a reader may run past its planned end. The run stops it earlier.
const readerGrace = time.Hour

// startReaders starts the consumers and group members, which run until ctx is done.
func (r *run) startReaders(ctx context.Context) *clients {
	all := &clients{}
	limit := r.started.Add((r.plan.Phases.HealEnd() + workload.MemberMargin).D() + readerGrace)
	start := func(name string, do func(ctx context.Context, p *workload.Process) error) {
		all.start(name, func() error {
			p := r.process(name)
			p.Grace = readerGrace
			return runUntil(ctx, limit, func(ctx context.Context) error { return do(ctx, p) })
		})
	}
	for i, consumer := range r.plan.Consumers {
		start(fmt.Sprintf("consumer-%d", i+1), func(ctx context.Context, p *workload.Process) error {
			return workload.Consume(ctx, p, consumer, r.plan.Cluster)
		})
	}
	for _, one := range r.plan.Side.Each() {
		if len(one.Plan.Waiters) > 0 {
			start(one.Name, func(ctx context.Context, p *workload.Process) error {
				return workload.Side(ctx, p, one.Plan, r.plan.Cluster, r.plan.Seed)
			})
		}
	}
	memberName := func(group string, number int) string {
		return fmt.Sprintf("%s-member-%d", strings.TrimPrefix(group, r.options.Prefix), number)
	}
	for _, g := range r.plan.Groups {
		for number := 1; number <= g.Members; number++ {
			start(memberName(g.Name, number), func(ctx context.Context, p *workload.Process) error {
				return workload.Member(ctx, p, g.Member(number), r.plan.Seed+uint64(number))
			})
		}
	}
	for _, g := range r.plan.Shares {
		for number := 1; number <= g.Members; number++ {
			start(memberName(g.Name, number), func(ctx context.Context, p *workload.Process) error {
				return workload.ShareMember(ctx, p, g, r.plan.Seed+uint64(number))
			})
		}
	}
	return all
}

// wait waits for clients to exit, and returns their errors, which are harness errors. A client that
// does not exit is a violation: its library is waiting for an unresponsive cluster.
func (r *run) wait(c *clients, limit time.Time) error {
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
