package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/passing"
	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/tier/backup"
)

// validateTopics asks the target whether it would create the topics, and removes those that it
// rejects from the plan. A rejection prevents the restore only if the operator's options cause it, or
// if no topic is left.
func (p *planner) validateTopics(ctx context.Context) error {
	rejected := map[*Topic]error{}
	for _, t := range p.Topics {
		if _, exists := p.cluster.topics[t.Name]; exists || p.Target.StoreURL == "" {
			continue
		}
		err := p.validateTopic(ctx, t)
		if errors.Is(err, kerr.InvalidConfig) && p.dropLocalLimits(ctx, t) {
			continue
		}
		if passing.IsPermanent(err) {
			rejected[t] = err
		} else if err != nil {
			return fmt.Errorf("validate topic %s: %w", t.Name, err)
		}
	}
	all := len(rejected) == len(p.Topics)
	p.Topics = slices.DeleteFunc(p.Topics, func(t *Topic) bool {
		switch err := rejected[t]; {
		case err == nil:
		case all || p.rejectsOptions(ctx, *t):
			p.problemf("%s: the target rejects the topic: %v.", t.Name, err)
		default:
			p.rejectf("The topic %s, which the target rejects: %v.", t.Name, err)
			return true
		}
		return false
	})
	return nil
}

// dropLocalLimits makes local retention follow total retention if the target then accepts t, and
// reports whether it has. A default of either cluster can contradict a topic's limit, because existing
// topics are not validated when a default changes.
func (p *planner) dropLocalLimits(ctx context.Context, t *Topic) bool {
	const ms, bytes = "local.retention.ms", "local.retention.bytes"
	for _, keys := range [][]string{{ms}, {bytes}, {ms, bytes}} {
		changed := *t
		changed.Settings = maps.Clone(t.Settings)
		for _, key := range keys {
			changed.Settings[key] = cmp.Or(p.options.Settings[key], strconv.Itoa(config.FollowRetention))
		}
		if p.validateTopic(ctx, &changed) == nil {
			t.Settings = changed.Settings
			t.remarks.changef("%s: %s becomes %d, which is the total retention, because the target rejects the limit that the topic would have.",
				t.Name, strings.Join(keys, " and "), config.FollowRetention)
			return true
		}
	}
	return false
}

// dependentKeys are the topic keys whose valid values depend on each other's.
var dependentKeys = slices.Concat(backup.RetentionKeys, []string{"local.retention.bytes", "local.retention.ms", "min.compaction.lag.ms", "max.compaction.lag.ms"})

// validateTopic validates t as if the cluster's settings were already restored.
func (p *planner) validateTopic(ctx context.Context, original *Topic) error {
	t := *original
	t.Settings = maps.Clone(t.Settings)
	for _, key := range dependentKeys {
		if value := p.restoredDefault(key); value != "" && t.Settings[key] == "" {
			t.Settings[key] = value
		}
	}
	// Active tiers make the target check that the settings allow the records to be restored.
	tiers := make([]metadata.Tier, len(t.Partitions))
	for i, partition := range t.Partitions {
		tiers[i] = metadata.Tier{Active: partition.End > 0, Start: partition.End}
	}
	return create(ctx, p.client, t.restoredRequest(t.newCopyID(p.Target.Series), tiers, 0), true)
}

// rejectsOptions reports whether the options change t, and the target rejects it even without its
// saved name and settings.
func (p *planner) rejectsOptions(ctx context.Context, t Topic) bool {
	t.Name, t.Settings = "odradek-restore-probe", map[string]string{config.RemoteStorage: strconv.FormatBool(t.Tiered)}
	maps.Copy(t.Settings, p.options.Settings)
	return (len(p.options.Settings) > 0 || p.options.ReplicationFactor > 0) && p.validateTopic(ctx, &t) != nil
}
