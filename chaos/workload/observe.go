package workload

import (
	"context"

	"odradek/broker/base/pause"
	"odradek/chaos"
	"odradek/chaos/oracle"
)

// Observe records the positions of groups and the offsets of all partitions at intervals, until ctx
// is done. They show whether the plan's readers have caught up.
func Observe(ctx context.Context, p *Process, cluster chaos.Cluster, groups, shares []string) error {
	var topics []string
	for _, topic := range cluster.Topics {
		topics = append(topics, topic.Name)
	}
	for ; ctx.Err() == nil; pause.For(ctx, oracle.PollInterval) {
		err := AskDone(ctx, p, groups, shares)
		if err == nil {
			_, err = newReader(p, cluster, topics).findBounds(ctx)
		}
		if err != nil && ctx.Err() == nil {
			return err
		}
	}
	return nil
}
