package proc

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"odradek/internal/base/pause"
)

// checkHealed waits for the state that a cluster must reach once all faults are undone: every
// partition has a leader, and its ISR contains all replicas except those on nodes that stay down.
// It records violations if ctx is done first.
func (r *run) checkHealed(ctx context.Context) error {
	var topics []string
	for _, topic := range r.plan.Cluster.Topics {
		topics = append(topics, topic.Name)
	}
	admin := kadm.NewClient(r.watch.client)
	for ; ; pause.For(ctx, watchEvery) {
		r.watch.refresh(ctx, admin, topics...)
		violations := r.healthViolations()
		if len(violations) == 0 {
			return nil
		}
		if ctx.Err() != nil {
			for _, violation := range violations {
				r.violate(violation.kind, violation.description)
			}
			return nil
		}
	}
}

// violation describes a requirement that the cluster does not meet.
type violation struct{ kind, description string }

// healthViolations checks the most recent metadata response.
func (r *run) healthViolations() (found []violation) {
	metadata, known := r.watch.last()
	if !known {
		return []violation{{"no-progress", "no broker responded to a metadata request"}}
	}
	left := r.plan.Left()
	for _, topic := range r.plan.AtEnd().Topics {
		partitions := metadata.Topics[topic.Name].Partitions.Sorted()
		if len(partitions) != topic.Partitions {
			found = append(found, violation{"no-progress", fmt.Sprintf("%s: the brokers report %d of %d partitions", topic.Name, len(partitions), topic.Partitions)})
		}
		for _, p := range partitions {
			lacks := slices.ContainsFunc(p.Replicas, func(node int32) bool { return !slices.Contains(p.ISR, node) && !slices.Contains(left, int(node)) })
			if p.Leader < 0 || slices.Contains(left, int(p.Leader)) || lacks {
				found = append(found, violation{"isr-not-full", fmt.Sprintf("%s-%d: the ISR is %v of %v (leader %d)", p.Topic, p.Partition, p.ISR, p.Replicas, p.Leader)})
			}
			target, moved := r.plan.Target(topic.Name, int(p.Partition))
			if moved && len(target.Replicas) > 0 && !r.hasReplicas(p.Replicas, target.Replicas) {
				found = append(found, violation{"isr-not-full", fmt.Sprintf("%s-%d: the replicas are %v, but %v were requested at %v", p.Topic, p.Partition, p.Replicas, target.Replicas, target.At)})
			}
		}
	}
	return found
}

// hasReplicas reports whether a partition has the requested replicas. A succession changes their order.
func (r *run) hasReplicas(replicas []int32, requested []int) bool {
	if r.plan.Succession {
		replicas, requested = slices.Sorted(slices.Values(replicas)), slices.Sorted(slices.Values(requested))
	}
	return slices.EqualFunc(replicas, requested, func(a int32, b int) bool { return int(a) == b })
}

// endsUnavailable reports whether the plan leaves a node down, and the remaining ones do not accept
// the input or do not lead every partition.
func (a *appRun) endsUnavailable() bool {
	left := a.plan.Left()
	unavailable := a.inputErr != nil
	metadata, _ := a.watch.last()
	metadata.Topics.EachPartition(func(p kadm.PartitionDetail) {
		unavailable = unavailable || p.Leader < 0 || slices.Contains(left, int(p.Leader))
	})
	return len(left) > 0 && unavailable
}
