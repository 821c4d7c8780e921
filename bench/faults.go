package bench

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"odradek/chaos"
	"odradek/chaos/proc"
)

// exitTimeout is how long a process may take to exit after a signal. pollInterval is how often
// exits and reassignments are polled.
const exitTimeout, pollInterval = time.Minute, 20 * time.Millisecond

// target adapts the cluster to [chaos.Target].
type target struct {
	proc.Processes
	ctx   context.Context
	run   *run
	admin *kadm.Client
}

// Leader implements chaos.Target.
func (t *target) Leader(topic string, partition int) (int, bool) {
	for i, name := range t.run.topics {
		if topic == fmt.Sprintf("t%d", i) {
			metadata, err := t.admin.Metadata(t.ctx, name)
			detail, ok := metadata.Topics[name].Partitions[int32(partition)]
			return int(detail.Leader), err == nil && ok && detail.Leader > 0
		}
	}
	return 0, false
}

// Controller implements chaos.Target.
func (t *target) Controller() (int, bool) {
	metadata, err := t.admin.BrokerMetadata(t.ctx)
	return int(metadata.Controller), err == nil && metadata.Controller > 0
}

// controlled adapts a Control to [proc.Nodes].
type controlled struct {
	ctx context.Context
	Control
}

// Signal implements proc.Nodes.
func (c controlled) Signal(node int, s syscall.Signal) error {
	pids, err := c.PIDs(c.ctx)
	if err != nil || pids[node] == 0 {
		return err
	}
	process, err := os.FindProcess(pids[node])
	if err != nil {
		return err
	}
	return process.Signal(s)
}

// Stop implements proc.Nodes.
func (c controlled) Stop(node int) error { return c.Signal(node, syscall.SIGTERM) }

// Start implements proc.Nodes.
func (c controlled) Start(node int) error {
	for deadline := time.Now().Add(exitTimeout); ; {
		pids, err := c.PIDs(c.ctx)
		if err != nil {
			return err
		}
		if pids[node] == 0 {
			return c.Control.Start(c.ctx, node)
		}
		if !sleepUntil(c.ctx, time.Now().Add(pollInterval)) {
			return context.Cause(c.ctx)
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("the process has not exited after %v", exitTimeout)
		}
	}
}

// SetDisk implements proc.Nodes.
func (c controlled) SetDisk(node int, d proc.Disk) error { return c.driver().SetDisk(c.ctx, node, d) }

// runFaults injects the faults of r.Trouble. Once all are undone, it schedules the producers to
// stop after a further Trouble.After.
func (r *run) runFaults(ctx context.Context) error {
	client, err := r.client()
	if err != nil {
		return err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	all, ctx := errgroup.WithContext(ctx)
	all.Go(func() error {
		undoCtx := context.WithoutCancel(ctx)
		return r.runSchedule(ctx, &target{Processes: proc.Processes{Nodes: controlled{undoCtx, r.Control}}, ctx: undoCtx, run: r, admin: admin})
	})
	for _, move := range r.Trouble.Moves {
		all.Go(func() error {
			return r.injectAt(ctx, "reassignment", move.At, func() error { return r.move(ctx, admin) })
		})
	}
	for _, member := range r.Trouble.Members {
		all.Go(func() error {
			return r.injectAt(ctx, "another member", member.At, func() error { return r.joinFor(ctx, member.For.D()) })
		})
	}
	if err := all.Wait(); err != nil {
		return prefixError("faults", err)
	}
	r.phases.endFaults(time.Now(), r.Trouble.After.D())
	return nil
}

// injectAt waits until the scheduled time and calls do. It records the duration of the call as a
// fault, with words as its description.
func (r *run) injectAt(ctx context.Context, words string, at chaos.Duration, do func() error) error {
	if !sleepUntil(ctx, r.phases.began.Add(at.D())) {
		return context.Cause(ctx)
	}
	from := time.Now()
	r.phases.startFaults(from)
	err := do()
	r.phases.addFault(faultInterval{words, from, time.Now()})
	return err
}

// runSchedule runs each step of the fault schedule when it is due. If ctx is cancelled, it still
// undoes the faults that it has applied.
func (r *run) runSchedule(ctx context.Context, t *target) error {
	metadata, err := t.admin.BrokerMetadata(ctx)
	if err != nil {
		return err
	}
	runner, err := chaos.NewRunner(r.Trouble.Schedule, int(slices.Max(metadata.Brokers.NodeIDs())), t)
	if err != nil {
		return err
	}
	applied := map[int]faultInterval{}
	for {
		at, ok := runner.Next()
		if !ok {
			return nil
		}
		if !sleepUntil(ctx, r.phases.began.Add(at.D())) {
			_, err := runner.Heal(at)
			return err
		}
		from := time.Now()
		r.phases.startFaults(from)
		outcome, err := runner.Step()
		if err != nil {
			return err
		}
		if !outcome.Undo {
			applied[outcome.Index] = faultInterval{description: fmt.Sprintf("%s node %s", outcome.Fault.Kind, strings.Trim(fmt.Sprint(outcome.Nodes), "[]")), from: from}
			continue
		}
		was := applied[outcome.Index]
		was.to = time.Now()
		r.phases.addFault(was)
	}
}

// move reassigns each replica to the node with the next higher ID, and waits until no reassignment
// is in progress.
func (r *run) move(ctx context.Context, admin *kadm.Client) error {
	metadata, err := admin.Metadata(ctx, r.topics...)
	if err != nil {
		return err
	}
	nodes := metadata.Brokers.NodeIDs()
	metadata.Topics.EachPartition(func(p kadm.PartitionDetail) {
		// Also include the replicas' nodes, because Metadata omits brokers that are restarting.
		nodes = append(nodes, p.Replicas...)
	})
	slices.Sort(nodes)
	nodes = slices.Compact(nodes)
	var wanted kadm.AlterPartitionAssignmentsReq
	for _, topic := range r.topics {
		for _, p := range metadata.Topics[topic].Partitions.Sorted() {
			wanted.Assign(topic, p.Partition, nextNodes(p.Replicas, nodes))
		}
	}
	responses, err := admin.AlterPartitionAssignments(ctx, wanted)
	if err == nil {
		err = responses.Error()
	}
	if err != nil {
		return err
	}
	for {
		inProgress, err := admin.ListPartitionReassignments(ctx, metadata.Topics.TopicsSet()) // kadm lists nothing for nil
		if err == nil && len(inProgress) == 0 {
			return nil
		}
		if !sleepUntil(ctx, time.Now().Add(pollInterval)) {
			return context.Cause(ctx)
		}
	}
}

// nextNodes replaces each node ID in some with the next ID in the sorted list nodes, wrapping
// around at the end.
func nextNodes(some, nodes []int32) []int32 {
	next := make([]int32, len(some))
	for i, node := range some {
		at, _ := slices.BinarySearch(nodes, node)
		next[i] = nodes[(at+1)%len(nodes)]
	}
	return next
}

// joinFor adds a consumer to the first group for the given duration.
func (r *run) joinFor(ctx context.Context, stay time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, stay)
	defer cancel()
	contextOption, closing := lifetime(ctx)
	client, err := r.client(append(r.consumerOptions(0, r.groupName(0), r.topicSets()[0]), contextOption, kgo.FetchMaxBytes(r.MaxFetchBytes))...)
	if err != nil {
		return err
	}
	defer client.Close()
	defer closing()
	for ctx.Err() == nil {
		if err := r.countFetches(client.PollFetches(ctx), new(int64)); err != nil {
			return err
		}
	}
	return nil
}
