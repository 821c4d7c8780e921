package workload

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/clamp"
	"odradek/broker/base/passing"
	"odradek/broker/base/pause"
	"odradek/chaos"
)

// Setup creates the topics, sets the quotas and configures the groups. It retries until ctx is done,
// because the cluster may still be forming, and returns when each partition has a leader.
func Setup(ctx context.Context, p *Process, cluster chaos.Cluster) error {
	client, err := p.client()
	if err != nil {
		return err
	}
	defer client.Close()
	admin := newAdmin(client)
	for _, topic := range cluster.Topics {
		if err := createAtFirstOffset(ctx, client, topic); err != nil {
			return err
		}
	}
	if err := setQuotas(ctx, admin, cluster.Quotas); err != nil {
		return err
	}
	for _, group := range slices.Sorted(maps.Keys(cluster.GroupConfig)) {
		if err := configureGroup(ctx, client, group, cluster.GroupConfig[group]); err != nil {
			return fmt.Errorf("configure group %s: %w", group, err)
		}
	}
	for !allHaveLeaders(ctx, admin, cluster.Topics) {
		if !pause.For(ctx, retryBackoffMin) {
			return fmt.Errorf("not every partition has a leader: %w", ctx.Err())
		}
	}
	return nil
}

func create(ctx context.Context, admin *kadm.Client, topic chaos.Topic) error {
	configs := map[string]*string{}
	for key, value := range topic.Config {
		configs[key] = &value
	}
	for {
		response, err := admin.CreateTopic(ctx, int32(topic.Partitions), int16(topic.ReplicationFactor), configs, topic.Name)
		switch {
		case err == nil, errors.Is(err, kerr.TopicAlreadyExists):
			return nil
		case errors.Is(err, kerr.InvalidConfig), errors.Is(err, kerr.InvalidRequest):
			return fmt.Errorf("create topic %s: %w: %s", topic.Name, err, response.ErrMessage)
		}
		if !pause.For(ctx, retryBackoffMax) {
			return fmt.Errorf("create topic %s: %w", topic.Name, err)
		}
	}
}

// setQuotas sets all quotas in one request. Some are so low that they would stop the clients,
// unless the quotas that override them take effect at the same time.
func setQuotas(ctx context.Context, admin *kadm.Client, quotas []chaos.Quota) error {
	if len(quotas) == 0 {
		return nil
	}
	var entries []kadm.AlterClientQuotaEntry
	for _, quota := range quotas {
		var entry kadm.AlterClientQuotaEntry
		for _, part := range []struct{ kind, name string }{{"user", quota.User}, {"client-id", quota.ClientID}} {
			switch part.name {
			case "":
			case chaos.QuotaDefault:
				entry.Entity = append(entry.Entity, kadm.ClientQuotaEntityComponent{Type: part.kind})
			default:
				entry.Entity = append(entry.Entity, kadm.ClientQuotaEntityComponent{Type: part.kind, Name: &part.name})
			}
		}
		for _, key := range slices.Sorted(maps.Keys(quota.Limits)) {
			entry.Ops = append(entry.Ops, kadm.AlterClientQuotaOp{Key: key, Value: quota.Limits[key]})
		}
		entries = append(entries, entry)
	}
	for {
		altered, err := admin.AlterClientQuotas(ctx, entries)
		for _, each := range altered {
			err = errors.Join(err, each.Err)
		}
		if err == nil {
			return nil
		}
		if !pause.For(ctx, retryBackoffMax) {
			return fmt.Errorf("set quotas: %w", err)
		}
	}
}

func configureGroup(ctx context.Context, client *kgo.Client, group string, settings map[string]string) error {
	values := map[string]*string{}
	for key, value := range settings {
		values[key] = &value
	}
	invalid := func(err error) bool { return errors.Is(err, kerr.InvalidConfig) }
	return passing.RetryUnless(ctx, invalid, clamp.Forever, retryBackoffMax, func() error { return alterGroup(ctx, client, group, values) })
}

// alterGroup makes one attempt to change a group's settings. A nil value deletes the setting.
func alterGroup(ctx context.Context, client *kgo.Client, group string, settings map[string]*string) error {
	resource := kmsg.NewIncrementalAlterConfigsRequestResource()
	resource.ResourceType, resource.ResourceName = kmsg.ConfigResourceTypeGroupConfig, group
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		config := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
		if config.Name, config.Value = key, settings[key]; config.Value == nil {
			config.Op = kmsg.IncrementalAlterConfigOpDelete
		}
		resource.Configs = append(resource.Configs, config)
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = append(req.Resources, resource)
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	if len(resp.Resources) != 1 {
		return fmt.Errorf("the response has %d resources instead of 1", len(resp.Resources))
	}
	return kerr.ErrorForCode(resp.Resources[0].ErrorCode)
}

// allHaveLeaders reports whether every partition of the topics has a leader.
func allHaveLeaders(ctx context.Context, admin *kadm.Client, topics []chaos.Topic) bool {
	var names []string
	for _, topic := range topics {
		names = append(names, topic.Name)
	}
	metadata, err := admin.Metadata(ctx, names...)
	if err != nil {
		return false
	}
	for _, topic := range topics {
		partitions := metadata.Topics[topic.Name].Partitions
		if len(partitions) < topic.Partitions {
			return false
		}
		for _, partition := range partitions {
			if partition.Leader < 0 {
				return false
			}
		}
	}
	return true
}
