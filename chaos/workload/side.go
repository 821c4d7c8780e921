package workload

import (
	"context"
	"errors"

	"odradek/chaos"
)

// Side runs one side client until ctx is done. plan must contain only that client.
func Side(ctx context.Context, p *Process, plan chaos.SideClients, cluster chaos.Cluster, seed uint64) error {
	switch { // all TopicChanges belong to one client
	case len(plan.Waiters) > 0:
		return wait(ctx, p, plan.Waiters[0], cluster)
	case len(plan.Transactors) > 0:
		return transact(ctx, p, plan.Transactors[0], seed)
	case len(plan.Keepers) > 0:
		return runKeeper(ctx, p, plan.Keepers[0], cluster, seed)
	case len(plan.Strangers) > 0:
		return visit(ctx, p, plan.Strangers[0], seed)
	case len(plan.Renewers) > 0:
		return renew(ctx, p, plan.Renewers[0], seed)
	case len(plan.Monitors) > 0:
		return monitor(ctx, p, plan.Monitors[0], seed)
	case len(plan.Canaries) > 0:
		return runCanary(ctx, p, plan.Canaries[0], cluster)
	case len(plan.Idlers) > 0:
		return runIdler(ctx, p, plan.Idlers[0], cluster.OffsetsRetention(), seed)
	case len(plan.TopicChanges) > 0:
		return changeTopics(ctx, p, plan.TopicChanges)
	}
	return errors.New("the plan has no side client")
}
