package bench

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/protocol/changes"
)

// Erase erases the topics and groups of earlier runs. owned reports whether a name is one of theirs.
func (o Options) Erase(ctx context.Context, owned func(name string) bool) error {
	client, err := (&run{Options: o, wire: &wire{via: o.Dial}}).client(kgo.WithContext(ctx))
	if err != nil {
		return err
	}
	defer client.Close()
	topics, err := kadm.NewClient(client).ListTopics(ctx)
	if err != nil {
		return fmt.Errorf("list topics: %w", err)
	}
	groups, err := kadm.NewClient(client).ListGroups(ctx)
	if err != nil {
		return fmt.Errorf("list groups: %w", err)
	}
	foreign := func(name string) bool { return !owned(name) }
	return erase(ctx, client, slices.DeleteFunc(topics.Names(), foreign), slices.DeleteFunc(groups.Groups(), foreign), owned)
}

// erase deletes topics and groups, which need not exist, and frees the disk space of all deleted
// topics that are owned.
func erase(ctx context.Context, client *kgo.Client, topics, groups []string, owned func(string) bool) error {
	deletedTopics, topicsErr := kadm.NewClient(client).DeleteTopics(ctx, topics...)
	deletedGroups, groupsErr := kadm.NewClient(client).DeleteGroups(ctx, groups...)
	errs := []error{prefixError("delete topics", topicsErr), prefixError("delete groups", groupsErr)}
	for name, each := range deletedTopics {
		if !errors.Is(each.Err, kerr.UnknownTopicOrPartition) {
			errs = append(errs, prefixError("delete topic "+name, each.Err))
		}
	}
	for name, each := range deletedGroups {
		if !errors.Is(each.Err, kerr.GroupIDNotFound) {
			errs = append(errs, prefixError("delete group "+name, each.Err))
		}
	}
	return errors.Join(append(errs, prefixError("erase deleted topics", eraseKept(ctx, client, owned)))...)
}

// eraseKept erases the deleted topics that odradek keeps for an undo. Other brokers keep none.
func eraseKept(ctx context.Context, client *kgo.Client, owned func(string) bool) error {
	if canCall, err := changes.CanCall(ctx, client); !canCall {
		return err
	}
	// Query all brokers, because some may not know of a deletion yet.
	byNode, err := changes.CallAll[[]changes.KeptTopic](ctx, client, changes.OpKept, changes.KeptQuery{})
	if changes.IsUnsupported(err) {
		return nil
	}
	erased := map[string]bool{}
	for _, topics := range byNode {
		for _, topic := range topics {
			if !owned(topic.Name) || erased[topic.ID] {
				continue
			}
			erased[topic.ID] = true
			_, err := changes.CallAny[any](ctx, client, changes.OpErase, changes.Target{TopicID: topic.ID})
			if err != nil && !errors.Is(err, kerr.UnknownTopicID) { // It may have expired meanwhile.
				return fmt.Errorf("%s: %w", topic.Name, err)
			}
		}
	}
	return err
}
