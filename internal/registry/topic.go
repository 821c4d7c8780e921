package registry

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/pause"
	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/protocol/changes"
	"odradek/internal/registry/store"
)

// Topic is the name of the topic that stores the schemas.
const Topic = metadata.SchemasTopic

// ensureTopic creates the topic, compacted and with one partition, or checks the existing one. If
// the topic has fewer replicas than wanted, it gets config.ReplicationGoal, and the controller adds
// replicas as nodes become available.
func ensureTopic(ctx context.Context, options []kgo.Opt, replicas int, logger *slog.Logger) error {
	client, err := kgo.NewClient(options...)
	if err != nil {
		return err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	cluster, err := admin.Metadata(ctx, Topic)
	if err != nil {
		return err
	}
	if cluster.Topics.Has(Topic) {
		return checkTopic(ctx, admin, cluster.Topics[Topic], replicas, logger)
	}
	configs := map[string]*string{"cleanup.policy": new("compact")}
	initial := max(min(len(cluster.Brokers), replicas), 1)
	if initial < replicas {
		configs[config.ReplicationGoal] = new(strconv.Itoa(replicas))
	}
	_, err = admin.CreateTopic(ctx, 1, int16(initial), configs, Topic)
	if errors.Is(err, kerr.TopicAlreadyExists) {
		// This broker's metadata is stale, or another node created the topic first. Retry, so that
		// the topic is still checked.
		if !pause.For(ctx, retryBackoff) {
			return ctx.Err()
		}
		return ensureTopic(ctx, options, replicas, logger)
	}
	return err
}

// checkTopic warns about settings that can lose schemas, and requests missing replicas. These are
// not errors, because the registry can still work.
func checkTopic(ctx context.Context, admin *kadm.Client, topic kadm.TopicDetail, replicas int, logger *slog.Logger) error {
	configs, err := admin.DescribeTopicConfigs(ctx, Topic)
	if err != nil {
		return err
	}
	for _, c := range configs {
		for _, each := range c.Configs {
			if each.Key == "cleanup.policy" && each.MaybeValue() != "compact" {
				logger.Warn("the schema registry's topic is not compacted, and schemas may be lost: set its cleanup.policy to compact", "topic", Topic, "cleanup.policy", each.MaybeValue())
			}
		}
	}
	if len(topic.Partitions) > 1 {
		logger.Warn("the schema registry's topic has several partitions, and only partition 0 is read", "topic", Topic, "partitions", len(topic.Partitions))
	}
	if len(topic.Partitions[0].Replicas) >= replicas {
		return nil
	}
	goal := kadm.AlterConfig{Op: kadm.SetConfig, Name: config.ReplicationGoal, Value: new(strconv.Itoa(replicas))}
	results, err := admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{goal}, Topic)
	for _, result := range results {
		err = errors.Join(err, result.Err)
	}
	if err != nil && ctx.Err() == nil {
		logger.Warn("requesting more replicas for the schema registry's topic failed", "topic", Topic, "wanted", replicas, "error", err)
	}
	return nil
}

// isMirror reports whether the topic mirrors a topic of another cluster.
func isMirror(ctx context.Context, admin *kadm.Client) (bool, error) {
	configs, err := admin.DescribeTopicConfigs(ctx, Topic)
	if err != nil {
		return false, err
	}
	topic, err := configs.On(Topic, nil)
	return slices.ContainsFunc(topic.Configs, func(c kadm.Config) bool {
		return c.Key == config.MirrorSource && c.MaybeValue() != ""
	}), errors.Join(err, topic.Err)
}

// checkNoPredecessor rejects a change of an empty registry while its deleted topic can return. New
// schemas would get the IDs that existing records have for others. A mirror topic does not count,
// because a mirror deletes the unused topic in order to replace it.
func (j *journal) checkNoPredecessor(ctx context.Context, state *store.State) error {
	if len(state.Subjects(":*:", store.WithDeleted)) > 0 {
		return nil
	}
	leader, err := j.leader(ctx) // it knows of the deletion, since it has the newer topic
	if err != nil {
		return err
	}
	topics, err := changes.Call[[]changes.KeptTopic](ctx, j.client.Broker(int(leader)), changes.OpKept, changes.KeptQuery{Live: true})
	if err != nil && !changes.IsUnsupported(err) {
		return storeError(err)
	}
	for _, t := range topics {
		if t.Name == Topic && !t.Mirror && t.DisplacedFrom == "" && (t.LiveAs == "" || time.Now().UnixMilli() < t.ExpiresMs) {
			return &store.Error{Code: store.CodeNotPermitted, Text: fmt.Sprintf("The registry is in read-only mode until %s, because its topic was deleted, and new schemas would reuse IDs. "+
				"Restore it with `odradek undo --topic %s --replace`, or start again without it with `odradek undo --topic %[2]s --erase`", time.UnixMilli(t.ExpiresMs).UTC().Format(time.RFC3339), Topic)}
		}
	}
	return nil
}
