package workload

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/passing"
	"odradek/chaos"
)

// CleanUp deletes the groups and topics that a plan's clients created on a cluster. It retries
// until ctx is done, because a group keeps its members until their sessions expire. The error lists
// what remains.
func CleanUp(ctx context.Context, p *Process, plan *chaos.Plan) (left error) {
	client, err := p.client()
	if err != nil {
		return err
	}
	defer client.Close()
	admin := newAdmin(client)
	groups := append(plan.GroupNames(), plan.ShareNames()...)
	if len(plan.Copiers) > 0 {
		groups = append(groups, p.Prefix+chaos.CopierGroup)
	}
	var deletions sync.WaitGroup
	var mu sync.Mutex
	retry := func(what string, try func() error) {
		deletions.Go(func() {
			if err := passing.Repeat(ctx, retryBackoffMax, try); err != nil {
				mu.Lock()
				defer mu.Unlock()
				left = errors.Join(left, fmt.Errorf("%s: %w", what, err))
			}
		})
	}
	for _, topic := range plan.Cluster.Topics {
		retry("topic "+topic.Name, func() error { return deleteTopic(ctx, admin, topic.Name) })
	}
	for _, group := range groups {
		retry("group "+group, func() error { return deleteGroup(ctx, admin, group) })
	}
	for _, group := range plan.ShareNames() {
		retry("settings of group "+group, func() error { return alterGroup(ctx, client, group, shareSettings(nil, nil)) })
	}
	deletions.Wait()
	return left
}

func deleteGroup(ctx context.Context, admin *kadm.Client, group string) error {
	responses, err := admin.DeleteGroups(ctx, group)
	if err == nil {
		err = responses.Error()
	}
	if errors.Is(err, kerr.GroupIDNotFound) {
		return nil // no member ever joined it
	}
	return err
}

func deleteTopic(ctx context.Context, admin *kadm.Client, topic string) error {
	responses, err := admin.DeleteTopics(ctx, topic)
	if err == nil {
		err = responses.Error()
	}
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return nil
	}
	return err
}
