package clients

import (
	"context"
	"errors"
	"fmt"
	"time"

	"odradek/chaos/workload"
)

// ErrNoProgress wraps the error of a client that did not finish its work before its deadline.
var ErrNoProgress = errors.New("time is up")

// Run runs a client until it has finished or ctx is done. The plan's times count from start.
func Run(ctx context.Context, process *workload.Process, task Task, start time.Time) error {
	switch task.Role {
	case RoleSetup:
		return MarkTimeout(ctx, workload.Setup(ctx, process, task.Cluster))
	case RoleProducer:
		sending, stop := context.WithDeadline(ctx, start.Add(time.Duration(task.UntilNs)))
		defer stop()
		return workload.Produce(sending, process, *task.Producer, task.Seed)
	case RoleConsumer:
		return workload.Consume(ctx, process, *task.Consumer, task.Cluster)
	case RoleDeleter:
		return workload.DeleteRecords(ctx, process, *task.Deleter, task.Cluster, task.Seed)
	case RoleMember:
		return workload.Member(ctx, process, *task.Group, task.Seed+uint64(task.Number))
	case RoleSharer:
		return workload.ShareMember(ctx, process, *task.Share, task.Seed+uint64(task.Number))
	case RoleCopier:
		return workload.Copy(ctx, process, *task.Copier, task.Seed)
	case RoleSide:
		return MarkTimeout(ctx, workload.Side(ctx, process, task.Side, task.Cluster, task.Seed))
	case RoleActivity:
		return MarkTimeout(ctx, workload.RunActivity(ctx, process, *task.Activity, task.Seed, start))
	case RoleOperator:
		return MarkTimeout(ctx, workload.Operate(ctx, process, task.Moves, task.ReplicaMoves, start))
	case RoleNodes:
		return MarkTimeout(ctx, workload.OperateNodes(ctx, process, task.Operations, start))
	case RoleElector:
		return MarkTimeout(ctx, workload.ChangeVoters(ctx, process, task.Voters, start))
	case RoleMirror:
		return MarkTimeout(ctx, workload.Mirror(ctx, process, *task.Mirror, task.Cluster, task.Seed+uint64(task.Number)))
	case RoleSuccession:
		return MarkTimeout(ctx, workload.Succeed(ctx, process, task.Cluster, task.Groups, task.Shares))
	case RoleObserver:
		return workload.Observe(ctx, process, task.Cluster, task.Groups, task.Shares)
	case RoleElect:
		return MarkTimeout(ctx, workload.ElectUnclean(ctx, process, task.Leaderless))
	case RoleCore:
		return MarkTimeout(ctx, workload.Demand(ctx, process, task.Duties))
	case RoleFinalRead:
		return MarkTimeout(ctx, readAll(ctx, process, task))
	}
	return fmt.Errorf("unknown role %q", task.Role)
}

// readAll makes the final reads.
func readAll(ctx context.Context, process *workload.Process, task Task) error {
	err := workload.FinalRead(ctx, process, task.Cluster, task.Groups, task.Shares)
	if err == nil && task.Committed {
		err = workload.FinalView(ctx, process, task.Cluster)
	}
	if err == nil {
		err = workload.ReadDeadLetters(ctx, process, task.DeadLetters)
	}
	return err
}

// MarkTimeout wraps err in ErrNoProgress if ctx has expired. A runner treats a timeout as a
// failure of the cluster, and any other error as a failure of the client.
func MarkTimeout(ctx context.Context, err error) error {
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("%w: %w", ErrNoProgress, err)
	}
	return err
}
