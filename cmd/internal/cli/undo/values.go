package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/broker/protocol/changes"
	"odradek/broker/protocol/configrpc"
	"odradek/broker/protocol/errorcode"
	"odradek/broker/protocol/permission"
	"odradek/internal/admin/groups"
	"odradek/internal/admin/retention"
)

// Offsets and settings are set back with Kafka's requests, so the usual permissions and checks apply,
// and the undo is itself a change in the history.

func (u *undoer) planOffsets(ctx context.Context, c changes.Change) error {
	g, current, err := u.idleGroup(ctx, c)
	if err != nil {
		return err
	}
	names, err := u.topicNames(ctx)
	if err != nil {
		return err
	}
	commit, remove := kadm.Offsets{}, kadm.TopicsSet{}
	for _, item := range c.Items {
		_, index := item.Partition()
		topic, exists := names[item.TopicID]
		if !exists {
			u.cannotRestore("%s can't be restored: its topic has been deleted since, or you lack Read on it.", item.Key)
			continue
		}
		var now *string
		if o, ok := current.Lookup(topic, index); ok && o.At >= 0 {
			now = changes.Text(o.At)
		}
		switch item.Key = changes.PartitionKey(topic, index); {
		case !u.revert(item, now):
		case item.Old != nil:
			offset, _ := strconv.ParseInt(*item.Old, 10, 64)
			commit.Add(kadm.Offset{Topic: topic, Partition: index, At: offset, LeaderEpoch: -1, Metadata: item.Metadata})
		case g.Type == groups.Share: // its offsets can be deleted only for a whole topic
			commit.AddOffset(topic, index, -1, -1)
		default:
			remove.Add(topic, index)
		}
	}
	if err := u.require(ctx, offsetNeeds(c.Name, commit.TopicsSet(), remove)...); err != nil {
		return err
	}
	if len(remove) > 0 {
		u.actions = append(u.actions, func(ctx context.Context) error {
			results, err := groups.DeleteOffsets(ctx, u.client, g, remove)
			return cmp.Or(err, results.Error())
		})
	}
	if len(commit) == 0 {
		return nil
	}
	u.actions = slices.Insert(u.actions, 0, func(ctx context.Context) error { return groups.Commit(ctx, u.client, g, commit) })
	starts, err := kadm.NewClient(u.client).ListStartOffsets(ctx, commit.TopicsSet().Topics()...)
	for _, o := range commit.Sorted() {
		switch start, listed := starts.Lookup(o.Topic, o.Partition); {
		case o.At < 0:
		case !listed || start.Err != nil:
			return fmt.Errorf("check whether %s-%d still has offset %d: %w", o.Topic, o.Partition, o.At, cmp.Or[error](start.Err, err, kerr.UnknownTopicOrPartition))
		case o.At < start.Offset:
			addf(&u.Notes, "The records of %s-%d before offset %d are deleted and do not return. Consumers will follow their auto.offset.reset.", o.Topic, o.Partition, start.Offset)
		}
	}
	return err
}

// offsetNeeds returns the permissions for committing and for deleting a group's offsets in topics.
func offsetNeeds(group string, commit, remove kadm.TopicsSet) (needs []permission.Need) {
	if len(commit) > 0 {
		needs = permission.OnGroup(group, permission.Read)
	}
	if len(remove) > 0 {
		needs = append(needs, permission.OnGroup(group, permission.Delete)...)
	}
	for _, topic := range slices.Sorted(slices.Values(append(commit.Topics(), remove.Topics()...))) {
		needs = append(needs, permission.OnTopic(topic, permission.Read)...)
	}
	return needs
}

// idleGroup returns the group of a change, which must have no members, and its offsets.
func (u *undoer) idleGroup(ctx context.Context, c changes.Change) (groups.Group, kadm.Offsets, error) {
	g, err := groups.Describe(ctx, u.client, c.Name)
	switch {
	case errors.Is(err, kerr.GroupIDNotFound):
		if c.Kind == changes.ShareGroup {
			g.Type = groups.Share
		}
		return g, nil, nil
	case err != nil:
		return g, nil, err
	case len(g.Members) > 0:
		return g, nil, fmt.Errorf("group %s has members; stop its consumers first", c.Name)
	}
	current, err := groups.Committed(ctx, u.client, g)
	return g, current, err
}

// configResources holds the type of each resource that has settings, and the source of its own ones.
var configResources = map[changes.Kind]struct {
	kind   kmsg.ConfigResourceType
	source config.Source
}{
	changes.Topic:         {kmsg.ConfigResourceTypeTopic, config.SourceTopic},
	changes.Broker:        {kmsg.ConfigResourceTypeBroker, config.SourceBroker},
	changes.Cluster:       {kmsg.ConfigResourceTypeBroker, config.SourceCluster},
	changes.Group:         {kmsg.ConfigResourceTypeGroupConfig, config.SourceGroup},
	changes.ClientMetrics: {kmsg.ConfigResourceTypeClientMetrics, config.SourceClientMetrics},
}

func (u *undoer) planSettings(ctx context.Context, c changes.Change) error {
	if c.Kind == changes.Topic {
		names, err := u.topicNames(ctx)
		if names[c.TopicID] == "" {
			return cmp.Or(err, fmt.Errorf("topic %s has been deleted since change %d", c.Name, c.ID))
		}
		c.Name = names[c.TopicID]
	}
	needs := permission.OnCluster(permission.AlterConfigs)
	switch c.Kind {
	case changes.Topic:
		needs = permission.OnTopic(c.Name, permission.AlterConfigs)
	case changes.Group:
		needs = permission.OnGroup(c.Name, permission.AlterConfigs)
	}
	if err := u.require(ctx, needs...); err != nil {
		return err
	}
	current, err := u.ownSettings(ctx, c)
	if err != nil {
		return err
	}
	kind, values := configResources[c.Kind].kind, map[string]*string{}
	affectsRecords := false
	for _, item := range c.Items {
		affectsRecords = affectsRecords || retention.Affects(item.Key)
		switch {
		case item.Redacted:
			u.cannotRestore("%s can't be restored: its value is secret or too long, and was not stored.", changes.Printable(item.Key))
		case item.Key == config.MirrorSource:
			u.cannotRestore("%s can't be restored: the topic may have diverged from its source. Use odradek mirror.", item.Key)
		case strings.HasPrefix(item.Key, "internal.") && !slices.Contains(config.Notes, item.Key): // the broker maintains it
		case u.revert(item, current[item.Key]):
			values[item.Key] = item.Old
		}
	}
	if affectsRecords {
		addf(&u.Notes, "Records that were deleted under the changed setting do not return.")
	}
	if len(values) == 0 {
		return nil
	}
	u.Notes = append(u.Notes, retention.Preview(ctx, u.client, kind, c.Name, values)...)
	u.actions = append(u.actions, func(ctx context.Context) error { return configrpc.Alter(ctx, u.client, kind, c.Name, values, false) })
	return configrpc.Alter(ctx, u.client, kind, c.Name, values, true)
}

// ownSettings returns the current values of a change's keys that are set for its resource itself.
func (u *undoer) ownSettings(ctx context.Context, c changes.Change) (map[string]*string, error) {
	resource := kmsg.DescribeConfigsRequestResource{ResourceType: configResources[c.Kind].kind, ResourceName: c.Name}
	for _, item := range c.Items {
		resource.ConfigNames = append(resource.ConfigNames, item.Key)
	}
	resp, err := (&kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{resource}}).RequestWith(ctx, u.client)
	if err != nil {
		return nil, err
	}
	own := map[string]*string{}
	for _, r := range resp.Resources {
		err = errorcode.Err(r.ErrorCode, r.ErrorMessage)
		for _, key := range r.Configs {
			if config.Source(key.Source) == configResources[c.Kind].source {
				own[key.Name] = key.Value
			}
		}
	}
	return own, err
}
