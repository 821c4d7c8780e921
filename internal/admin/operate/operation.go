package operate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/balance"
	"odradek/broker/base/pause"
	"odradek/broker/config"
	"odradek/internal/admin/readonly"
)

// Operation changes a cluster. Set its fields before calling a method, and do not call methods
// concurrently.
type Operation struct {
	Client *kgo.Client
	// Throttle limits the replication traffic of moved replicas, in bytes per second for each node
	// and direction. Zero means no limit.
	Throttle int64
	// Approve is called with the plan before anything changes, and aborts the operation by
	// returning an error. If it is nil, every plan is approved.
	Approve func(*Plan) error
	// Report, if not nil, is called periodically while partitions are moved or a request is
	// retried.
	Report func(Progress)
}

// Result is what an operation has moved.
type Result struct {
	Partitions int
	Bytes      int64
}

var (
	// ErrRefused wraps the reason why an operation is impossible. It is returned before anything
	// changes, unless the cluster changes during the operation.
	ErrRefused       = errors.New("not possible")
	errRepeatCommand = errors.New("repeat the command")
)

func refuse(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrRefused, fmt.Sprintf(format, args...))
}

const (
	// roundsMax limits how many times an operation computes new moves. New moves are needed if
	// other clients create or move partitions while it runs.
	roundsMax = 10
	// removalTimeout limits the wait for a removed node to disappear from the metadata, which is
	// polled every removalPollInterval.
	removalTimeout      = 10 * time.Second
	removalPollInterval = 100 * time.Millisecond
)

// Balance evens out disk use, replicas and preferred leaders, and puts replicas on distinct racks.
// Unlike the controller's automatic balancer, it also moves pinned topics and moves replicas to
// pinned nodes, because an operator has explicitly requested it.
func (o *Operation) Balance(ctx context.Context) (Result, error) {
	return o.run(ctx, func(pl *planner) (*Plan, error) { return pl.balance(ctx) })
}

// Drain moves all leaderships and then all replicas away from a node, and cordons the node until
// [Operation.Undrain] is called. If some replicas can't be moved, it moves the others and then fails.
func (o *Operation) Drain(ctx context.Context, node int32) (Result, error) {
	return o.run(ctx, func(pl *planner) (*Plan, error) { return pl.drain(ctx, node) })
}

// Undrain allows new replicas on a node again.
func (o *Operation) Undrain(ctx context.Context, node int32) error {
	_, err := o.run(ctx, func(pl *planner) (*Plan, error) { return pl.undrain(ctx, node) })
	return err
}

// HandOver transfers the leadership of a node's partitions to other in-sync replicas, where there
// are any, and makes those the preferred leaders.
func (o *Operation) HandOver(ctx context.Context, node int32) error {
	var c Cluster
	err := o.retry(ctx, func(ctx context.Context) error {
		c = Cluster{}
		if err := c.loadNodes(ctx, o.Client); err != nil {
			return err
		}
		return c.loadPartitions(ctx, o.Client)
	})
	if err != nil {
		return err
	}
	return o.handOver(ctx, &c, node)
}

// Decommission drains a node, removes it from the voters of the metadata quorum, and unregisters
// it. A running node then stops serving clients, and stays out of the cluster until it is
// restarted.
func (o *Operation) Decommission(ctx context.Context, node int32) (Result, error) {
	return o.run(ctx, func(pl *planner) (*Plan, error) { return pl.remove(ctx, node, nil) })
}

// Replace decommissions a node, and moves its replicas to the successor where possible. If the node
// is a voter, the successor becomes one.
func (o *Operation) Replace(ctx context.Context, old, successor int32) (Result, error) {
	return o.run(ctx, func(pl *planner) (*Plan, error) { return pl.remove(ctx, old, &successor) })
}

// run computes a plan with a read-only client, has it approved, and executes it.
func (o *Operation) run(ctx context.Context, compute func(*planner) (*Plan, error)) (Result, error) {
	reader, err := readonly.Clone(o.Client)
	if err != nil {
		return Result{}, err
	}
	plan, err := compute(&planner{Operation{Client: reader, Report: o.Report}})
	reader.Close()
	if err == nil && o.Approve != nil {
		err = o.Approve(plan)
	}
	if err != nil {
		return Result{}, err
	}
	return o.execute(ctx, plan)
}

// execute makes the changes of a plan.
func (o *Operation) execute(ctx context.Context, plan *Plan) (moved Result, err error) {
	node := plan.Node
	for _, step := range []struct {
		planned bool
		do      func(context.Context) error
	}{
		{plan.NewVoter != nil, func(ctx context.Context) error { return o.addVoter(ctx, node, *plan.NewVoter) }},
		{plan.Pin || plan.Uncordon && plan.Cluster.Node(node).Pinned, func(ctx context.Context) error { return o.pin(ctx, node, plan.Pin) }},
		{plan.Cordon || plan.Uncordon, func(ctx context.Context) error { return o.cordon(ctx, node, plan.Cordon) }},
	} {
		if !step.planned {
			continue
		}
		if err := o.retry(ctx, step.do); err != nil {
			return moved, err
		}
	}
	if plan.Cordon {
		if err := o.handOver(ctx, plan.Cluster, node); err != nil {
			return moved, err
		}
	}
	if plan.replan != nil {
		if moved, err = o.settle(ctx, plan); err != nil {
			return moved, err
		}
	}
	if !plan.Unregister {
		return moved, nil
	}
	// Call removeVoter even if the plan did not include it, because the node may have become a
	// voter while its replicas were moving.
	if err := o.retry(ctx, func(ctx context.Context) error { return o.removeVoter(ctx, node) }); err != nil {
		return moved, fmt.Errorf("node %d has no replicas left, but is still a voter of the metadata quorum: %w", node, err)
	}
	if err := o.retry(ctx, func(ctx context.Context) error { return o.unregister(ctx, node) }); err != nil {
		return moved, err
	}
	return moved, o.awaitRemoval(ctx, node)
}

// addVoter makes successor a voter of the metadata quorum, to replace old.
func (o *Operation) addVoter(ctx context.Context, old, successor int32) error {
	quorum, err := DescribeQuorum(ctx, o.Client)
	if err != nil || memberOf(quorum.CurrentVoters, successor) != nil {
		return err
	}
	observer := memberOf(quorum.Observers, successor)
	if observer == nil {
		return fmt.Errorf("node %d has not joined the metadata quorum yet", successor)
	}
	req := kmsg.NewPtrAddRaftVoterRequest()
	req.VoterID, req.VoterDirectoryID = successor, observer.ReplicaDirectoryID
	resp, err := req.RequestWith(ctx, o.Client)
	if err != nil || resp.ErrorCode == kerr.DuplicateVoter.Code {
		return err
	}
	err = withMessage(resp.ErrorCode, resp.ErrorMessage)
	if err != nil && !isRetriable(err) {
		return cannotBecomeVoter(old, successor, err.Error())
	}
	return err
}

func cannotBecomeVoter(old, successor int32, reason string) error {
	return refuse("node %d is a voter of the metadata quorum, and node %d can't become one (%s); add another voter, and use odradek cluster decommission", old, successor, reason)
}

// awaitRemoval waits until the cluster no longer lists a node, so that later queries reflect the
// removal. The removed node itself may still respond for a moment. A timeout is not an error,
// because the node may have been restarted and registered again.
func (o *Operation) awaitRemoval(ctx context.Context, node int32) error {
	for start := time.Now(); time.Since(start) < removalTimeout; {
		var c Cluster
		err := o.retry(ctx, func(ctx context.Context) error { c = Cluster{}; return c.loadNodes(ctx, o.Client) })
		if err != nil || c.Node(node) == nil {
			return err
		}
		pause.For(ctx, removalPollInterval)
	}
	return nil
}

// survey describes the cluster, including its pinned topics and nodes. It fails if one of the
// required nodes is not in the cluster.
func (o *Operation) survey(ctx context.Context, required ...int32) (c *Cluster, err error) {
	err = o.retry(ctx, func(ctx context.Context) error {
		if c, err = Survey(ctx, o.Client); err != nil {
			return err
		}
		return c.LoadMarks(ctx)
	})
	if err != nil {
		return nil, err
	}
	return c, c.require(required...)
}

// settle executes the moves of a plan, and computes further moves until none is needed. Afterwards,
// even on failure, it removes the throttles that are no longer needed. That includes throttles left
// by an earlier command that was killed.
func (o *Operation) settle(ctx context.Context, plan *Plan) (total Result, err error) {
	throttler, rejected := &Throttler{Client: o.Client}, rejections{}
	var stuck []balance.Stuck
	defer func() {
		if len(stuck) > 0 && plan.Node != noNode {
			err = errors.Join(err, fmt.Errorf("node %d still has replicas: %s", plan.Node, reasons(stuck)))
		}
		err = errors.Join(err, rejected.err())
		if throttler.active || len(plan.Throttles) > 0 {
			err = errors.Join(err, o.release(ctx, throttler))
		}
	}()
	moves, started := plan.Cluster.leaderlessLast(plan.Moves), plan.InProgress
	// A replica may have been placed on the node after planning but before the node was cordoned. A
	// drain therefore checks the cluster again even if its plan had no moves.
	for round := range roundsMax {
		if len(moves)+len(started) == 0 && (round > 0 || plan.Node == noNode) {
			return total, nil
		}
		moved, err := o.runMoves(ctx, throttler, rejected, moves, started)
		total.Partitions, total.Bytes = total.Partitions+moved.Partitions, total.Bytes+moved.Bytes
		if err != nil {
			return total, err
		}
		stuck = nil
		c, err := o.survey(ctx)
		if err != nil || plan.Node != noNode && c.Node(plan.Node) == nil {
			return total, err // The node was removed, or is not a broker and has no replicas left.
		}
		next, err := plan.replan(c)
		if err != nil {
			return total, err
		}
		stuck = next.Stuck
		moves, started = c.leaderlessLast(rejected.remaining(next.Moves)), c.inProgress(plan.Node)
	}
	if plan.Node == noNode {
		// Further moves are needed only because partition sizes keep changing, which is not an
		// error for Balance.
		return total, nil
	}
	return total, fmt.Errorf("node %d keeps receiving new replicas: is another operation in progress?", plan.Node)
}

// release removes the throttles that are no longer needed, even if ctx is cancelled.
func (o *Operation) release(ctx context.Context, throttler *Throttler) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanUpMax)
	defer cancel()
	if err := o.retry(ctx, func(ctx context.Context) error { _, _, err := throttler.Release(ctx); return err }); err != nil {
		return fmt.Errorf("the replication throttles could not be removed (run odradek cluster unthrottle): %w", err)
	}
	return nil
}

// cordon sets or removes the cordon that keeps new replicas away from a node.
func (o *Operation) cordon(ctx context.Context, node int32, on bool) error {
	var dirs *string
	if on {
		dirs = new("*")
	}
	return alterConfigs(ctx, o.Client, brokerResource(node), assignment(config.CordonedDirs, dirs))
}

// pin pins or unpins a node, which excludes it from or includes it in automatic balancing. It does
// nothing if the controller's release does not support pins.
func (o *Operation) pin(ctx context.Context, node int32, on bool) error {
	if err := pinNode(ctx, o.Client, node, on); !errors.Is(err, errNoPins) {
		return err
	}
	return nil
}

// removeVoter removes a node from the voters of the metadata quorum.
func (o *Operation) removeVoter(ctx context.Context, node int32) error {
	quorum, err := DescribeQuorum(ctx, o.Client)
	if err != nil {
		return err
	}
	for _, voter := range quorum.CurrentVoters {
		if voter.ReplicaID != node {
			continue
		}
		req := kmsg.NewPtrRemoveRaftVoterRequest()
		req.VoterID, req.VoterDirectoryID = node, voter.ReplicaDirectoryID
		resp, err := req.RequestWith(ctx, o.Client)
		if err != nil {
			return err
		}
		if err := withMessage(resp.ErrorCode, resp.ErrorMessage); err != nil {
			return err
		}
	}
	return nil
}

// unregister removes a node from the cluster, unless it has replicas.
func (o *Operation) unregister(ctx context.Context, node int32) error {
	c, err := Survey(ctx, o.Client)
	if err != nil {
		return err
	}
	for i := range c.Partitions {
		if p := &c.Partitions[i]; slices.Contains(p.Replicas, node) || slices.Contains(p.Removing, node) {
			return fmt.Errorf("node %d has a replica of %s again: %w", node, p.Name(), errRepeatCommand)
		}
	}
	req := kmsg.NewPtrUnregisterBrokerRequest()
	req.BrokerID = node
	resp, err := req.RequestWith(ctx, o.Client)
	if err != nil {
		return err
	}
	if resp.ErrorCode == kerr.BrokerIDNotRegistered.Code {
		return nil // An earlier attempt succeeded, but its response was lost.
	}
	return withMessage(resp.ErrorCode, resp.ErrorMessage)
}

func withMessage(code int16, message *string) error {
	err := kerr.ErrorForCode(code)
	if err == nil || message == nil {
		return err
	}
	return &kadm.ErrAndMessage{Err: err, ErrMessage: *message}
}

const (
	// attemptMax is the timeout of one attempt of a request, and retryPause is the backoff before
	// the next.
	attemptMax = 15 * time.Second
	retryPause = 500 * time.Millisecond
)

// retry calls do until it succeeds, fails permanently, or ctx is done. Network errors and
// controller elections are retried. Unlike passing.RetryUnless, it reports each wait as progress.
func (o *Operation) retry(ctx context.Context, do func(context.Context) error) error {
	for {
		attempt, cancel := context.WithTimeout(ctx, attemptMax)
		err := do(attempt)
		cancel()
		if err == nil || !isRetriable(err) {
			return err
		}
		if o.Report != nil {
			o.Report(Progress{Waiting: err.Error()})
		}
		if !pause.For(ctx, retryPause) {
			return fmt.Errorf("%w: %w", context.Cause(ctx), err)
		}
	}
}

// isRetriable reports whether a request that failed with err may succeed later.
func isRetriable(err error) bool {
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return code.Retriable
	}
	return !errors.Is(err, ErrRefused) && !errors.Is(err, errRepeatCommand) && !errors.Is(err, kgo.ErrClientClosed) && !errors.Is(err, readonly.ErrWrite)
}
