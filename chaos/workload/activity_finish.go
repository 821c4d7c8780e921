package workload

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"odradek/broker/base/pause"
	"odradek/chaos"
)

// finish uses every name once more, and makes the final reads.
func (a *activity) finish(ctx context.Context) error {
	ctx, stop := context.WithCancel(ctx)
	var keepers sync.WaitGroup
	defer keepers.Wait()
	defer stop()
	var topics []chaos.Topic
	for _, planned := range a.plan.Topics {
		shared := a.topics[planned.Name]
		if shared.restored {
			keepers.Go(func() { shared.keepRestored(ctx) })
		}
		topic, err := shared.awaitSettled(ctx)
		if err != nil {
			return err
		}
		topics = append(topics, topic)
	}
	var groups, ids []string
	for _, s := range a.plan.Steps {
		if s.Do == chaos.ActTransact && !slices.Contains(ids, s.ID) {
			ids = append(ids, s.ID)
		}
		if s.Do == chaos.ActJoin && s.Protocol != chaos.StreamsProtocol && !slices.Contains(groups, s.Group) {
			groups = append(groups, s.Group)
		}
	}
	var uses, members errgroup.Group
	for _, group := range groups {
		members.Go(func() error { return a.joinFinally(ctx, group, topics) })
	}
	for _, id := range ids {
		uses.Go(func() error { return a.commitFinally(ctx, id) })
	}
	err, p, cluster := uses.Wait(), a.bound(a.Name+"-reader"), chaos.Cluster{Topics: topics}
	if err == nil {
		err = FinalRead(ctx, p, cluster, nil, nil)
	}
	if err == nil {
		err = FinalView(ctx, p, cluster)
	}
	return errors.Join(err, members.Wait())
}

// commitFinally requires that a transactional ID can commit records to every topic.
func (a *activity) commitFinally(ctx context.Context, id string) error {
	for attempt := 1; ; attempt++ {
		p := a.bound(fmt.Sprintf("%s-last-%d", id, attempt))
		t := &transactor{Process: p, id: id, random: chaos.Stream(a.seed, p.Name)}
		t.plan = chaos.Transactor{Keys: activityKeys}
		for _, topic := range a.plan.Topics {
			t.plan.Topics = append(t.plan.Topics, topic.Name)
		}
		err := t.commitToEachTopic(ctx)
		if err == nil {
			return nil
		}
		if !pause.For(ctx, retryBackoffMax) {
			return fmt.Errorf("transactional ID %s can't commit: %w", id, err)
		}
	}
}

// joinFinally requires that a new member of a group gets all partitions of the topics.
func (a *activity) joinFinally(ctx context.Context, group string, topics []chaos.Topic) error {
	var names []string
	missing := 0
	for _, t := range topics {
		names, missing = append(names, t.Name), missing+t.Partitions
	}
	complete, assigned := make(chan struct{}), map[topicPartition]bool{}
	finish := sync.OnceFunc(func() { close(complete) })
	client, err := a.Process.client(kgo.ConsumerGroup(group), kgo.ConsumeTopics(names...), kgo.Balancers(kgo.RangeBalancer()), kgo.DisableAutoCommit(),
		kgo.SessionTimeout(chaos.ActivitySession.D()), kgo.RebalanceTimeout(chaos.ActivitySession.D()), kgo.HeartbeatInterval(chaos.ActivitySession.D()/4),
		kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
			for topic, indexes := range partitions {
				for _, index := range indexes {
					assigned[topicPartition{topic, index}] = true
				}
			}
			if len(assigned) >= missing {
				finish()
			}
		}))
	if err != nil {
		return err
	}
	defer client.Close()
	select {
	case <-complete:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("a new member of group %s did not get all partitions: %w", group, ctx.Err())
	}
}
