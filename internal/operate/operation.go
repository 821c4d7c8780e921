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

	"odradek/broker/config"
	"odradek/internal/pause"
	"odradek/internal/readonly"
)

// Operation changes a cluster. Its fields are set before its methods are called, one at a time.
type Operation struct {
	Client *kgo.Client
	// Throttle is how many bytes per second each node sends and fetches at most of the replicas that are moved; 0 is no limit.
	Throttle int64
	// Approve is called with the plan before anything changes; an error ends the operation. nil approves every plan.
	Approve func(*Plan) error
	// Report is called about once a second while partitions are moved, or something is waited for. nil is allowed.
	Report func(Progress)
}

// Result is what an operation has moved.
type Result struct {
	Partitions int
	Bytes      int64
}

var (
	// ErrRefused wraps the reason why an operation can't be done. It is found before anything changes, unless the cluster changes meanwhile.
	ErrRefused = errors.New("not possible")
	errAgain   = errors.New("repeat the command")
)

func refuse(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrRefused, fmt.Sprintf(format, args...))
}

const (
	// roundsMax bounds how often an operation plans anew, because partitions were created or moved by others in the meantime.
	roundsMax = 10
	// goneMax bounds how long a removed node is waited for to disappear, and gonePause is the pause between two looks.
	goneMax   = 10 * time.Second
	gonePause = 100 * time.Millisecond
)

// Balance evens out disk use, replicas and preferred leaders, and puts replicas on distinct racks.
// As an explicit request, it also moves pinned topics and fills pinned nodes.
func (o *Operation) Balance(ctx context.Context) (Result, error) {
	return o.run(ctx, func(pl *planner) (*Plan, error) { return pl.balance(ctx) })
}

// Drain moves all replicas away from a node, leaderships first, and keeps new ones away until [Operation.Undrain].
func (o *Operation) Drain(ctx context.Context, node int32) (Result, error) {
	return o.run(ctx, func(pl *planner) (*Plan, error) { return pl.drain(ctx, node) })
}

// Undrain lets a node have new replicas again.
func (o *Operation) Undrain(ctx context.Context, node int32) error {
	_, err := o.run(ctx, func(pl *planner) (*Plan, error) { return pl.undrain(ctx, node) })
	return err
}

// HandOver has other replicas lead the partitions that a node leads, as far as they are in sync, and makes them the preferred leaders.
func (o *Operation) HandOver(ctx context.Context, node int32) error {
	var c Cluster
	err := o.insist(ctx, func(ctx context.Context) error {
		c = Cluster{}
		return errors.Join(c.askNodes(ctx, o.Client), c.askPartitions(ctx, o.Client))
	})
	if err != nil {
		return err
	}
	return o.handOver(ctx, &c, node)
}

// Decommission drains a node, takes its vote in the metadata quorum if it has one, and unregisters it. A node that runs stops serving
// clients then, and stays out of the cluster until it is started again.
func (o *Operation) Decommission(ctx context.Context, node int32) (Result, error) {
	return o.run(ctx, func(pl *planner) (*Plan, error) { return pl.remove(ctx, node, nil) })
}

// Replace decommissions a node whose replicas, and vote if it has one, go to another node, as far as that can take them.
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
		{plan.NewVoter != nil, func(ctx context.Context) error { return o.passVote(ctx, node, *plan.NewVoter) }},
		{plan.Pin || plan.Uncordon && plan.Cluster.Node(node).Pinned, func(ctx context.Context) error { return o.pin(ctx, node, plan.Pin) }},
		{plan.Cordon || plan.Uncordon, func(ctx context.Context) error { return o.cordon(ctx, node, plan.Cordon) }},
	} {
		if !step.planned {
			continue
		}
		if err := o.insist(ctx, step.do); err != nil {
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
	// This also covers a node that was made a voter while its replicas moved.
	if err := o.insist(ctx, func(ctx context.Context) error { return o.takeVote(ctx, node) }); err != nil {
		return moved, fmt.Errorf("node %d has no replicas any more, but is still a voter of the metadata quorum: %w", node, err)
	}
	if err := o.insist(ctx, func(ctx context.Context) error { return o.unregister(ctx, node) }); err != nil {
		return moved, err
	}
	return moved, o.awaitGone(ctx, node)
}

// passVote makes a node a voter of the metadata quorum, for the one that it replaces.
func (o *Operation) passVote(ctx context.Context, old, successor int32) error {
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
	if err != nil && !passes(err) {
		return cannotVote(old, successor, err.Error())
	}
	return err
}

func cannotVote(old, successor int32, reason string) error {
	return refuse("node %d is a voter of the metadata quorum, and node %d can't become one (%s); add another voter, and use odradek cluster decommission", old, successor, reason)
}

// awaitGone waits until the cluster doesn't show a node any more, so that what is asked next agrees. The node itself may answer for a moment.
// One that was started again is back, and not waited for.
func (o *Operation) awaitGone(ctx context.Context, node int32) error {
	for began := time.Now(); time.Since(began) < goneMax; {
		var c Cluster
		err := o.insist(ctx, func(ctx context.Context) error { c = Cluster{}; return c.askNodes(ctx, o.Client) })
		if err != nil || c.Node(node) == nil {
			return err
		}
		pause.For(ctx, gonePause)
	}
	return nil
}

// survey describes the cluster with its pins, and rejects IDs of nodes that it does not have.
func (o *Operation) survey(ctx context.Context, required ...int32) (c *Cluster, err error) {
	err = o.insist(ctx, func(ctx context.Context) error {
		if c, err = Survey(ctx, o.Client); err != nil {
			return err
		}
		return c.LoadPins(ctx)
	})
	if err != nil {
		return nil, err
	}
	return c, c.require(required...)
}

// settle makes the moves of a plan, and plans again until there is nothing left to do. However it
// ends, it removes the throttles that are no longer needed, also those of a killed earlier run.
func (o *Operation) settle(ctx context.Context, plan *Plan) (total Result, err error) {
	throttler := &Throttler{Client: o.Client}
	defer func() {
		if throttler.active || len(plan.Throttles) > 0 {
			err = errors.Join(err, o.release(ctx, throttler))
		}
	}()
	moves, begun := plan.Moves, plan.InProgress
	// A replica may have been placed on the node between planning and cordoning, so a drain checks
	// again even if it had nothing to move.
	for round := range roundsMax {
		if len(moves)+len(begun) == 0 && (round > 0 || plan.Node == noNode) {
			return total, nil
		}
		moved, err := o.carryOut(ctx, throttler, moves, begun)
		total.Partitions, total.Bytes = total.Partitions+moved.Partitions, total.Bytes+moved.Bytes
		if err != nil {
			return total, err
		}
		c, err := o.survey(ctx)
		if err != nil || plan.Node != noNode && c.Node(plan.Node) == nil {
			return total, err // The node is gone, or is no broker and has no replicas left.
		}
		next, err := plan.replan(c)
		if err != nil {
			return total, err
		}
		moves, begun = next.Moves, c.inProgress(plan.Node)
	}
	if plan.Node == noNode {
		return total, nil // sizes have changed while partitions were moved
	}
	return total, fmt.Errorf("node %d gets new replicas again and again: is another operation in progress?", plan.Node)
}

// release removes the throttles that are no longer needed, even if ctx is cancelled.
func (o *Operation) release(ctx context.Context, throttler *Throttler) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanUpMax)
	defer cancel()
	if err := o.insist(ctx, func(ctx context.Context) error { _, _, err := throttler.Release(ctx); return err }); err != nil {
		return fmt.Errorf("the replication throttles could not be removed (run odradek cluster unthrottle): %w", err)
	}
	return nil
}

// cordon keeps new replicas away from a node, or lets it have some again.
func (o *Operation) cordon(ctx context.Context, node int32, on bool) error {
	var dirs *string
	if on {
		dirs = new("*")
	}
	return alterConfigs(ctx, o.Client, brokerResource(node), assignment(config.CordonedDirs, dirs))
}

// pin pins or unpins a node. A controller of an earlier release has no pins, and drains without.
func (o *Operation) pin(ctx context.Context, node int32, on bool) error {
	if err := pinNode(ctx, o.Client, node, on); !errors.Is(err, errNoPins) {
		return err
	}
	return nil
}

// takeVote removes a node from the voters of the metadata quorum.
func (o *Operation) takeVote(ctx context.Context, node int32) error {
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
			return fmt.Errorf("node %d has a replica of %s again: %w", node, p.Name(), errAgain)
		}
	}
	req := kmsg.NewPtrUnregisterBrokerRequest()
	req.BrokerID = node
	resp, err := req.RequestWith(ctx, o.Client)
	if err != nil {
		return err
	}
	if resp.ErrorCode == kerr.BrokerIDNotRegistered.Code {
		return nil // the answer to an earlier attempt was lost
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
	// attemptMax bounds one attempt of a request, and retryPause is the pause before the next.
	attemptMax = 15 * time.Second
	retryPause = 500 * time.Millisecond
)

// insist repeats do while it fails because of the network or because the cluster elects a controller, until ctx ends.
func (o *Operation) insist(ctx context.Context, do func(context.Context) error) error {
	for {
		attempt, cancel := context.WithTimeout(ctx, attemptMax)
		err := do(attempt)
		cancel()
		if err == nil || !passes(err) {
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

// passes reports whether a request that failed with err may succeed later.
func passes(err error) bool {
	var code *kerr.Error
	if errors.As(err, &code) {
		return code.Retriable
	}
	return !errors.Is(err, ErrRefused) && !errors.Is(err, errAgain) && !errors.Is(err, kgo.ErrClientClosed) && !errors.Is(err, readonly.ErrWrite)
}
