package backup

import (
	"maps"
	"slices"
	"strconv"
	"time"

	"odradek/broker/config"
	"odradek/broker/metadata"
)

// fromImage returns a backup without group offsets and schemas.
//
// It omits the settings of single brokers, which describe machines and hold their keys, and
// delegation tokens, which depend on a secret in the brokers' files.
func fromImage(img *metadata.Image, layers config.Layers, tiering config.Tiering) *Backup {
	b := &Backup{ClusterID: img.ClusterID, TopicDefaults: topicDefaults(layers), NextProducerID: img.NextProducerID}
	b.IntervalMs = tiering.BackupInterval.Milliseconds()
	b.addTopics(img, tiering.DeletedTopicRetention)
	excluded := layers.ExcludedFromBackups()
	for i, t := range b.Topics {
		b.Topics[i].Excluded = !t.uploads() && excluded.Match(t.Name)
	}
	b.addSettings(img)
	for acl := range img.AllACLs() {
		b.ACLs = append(b.ACLs, ACL{
			ResourceType: int8(acl.ResourceType), PatternType: int8(acl.PatternType), ResourceName: acl.ResourceName,
			Principal: acl.Principal, Host: acl.Host, Operation: int8(acl.Operation), Permission: int8(acl.Permission),
		})
	}
	for user := range img.ScramUsers() {
		c := img.Credential(user)
		b.Users = append(b.Users, User{user.Name, user.Mechanism, c.Iterations, c.Salt, c.StoredKey, c.ServerKey})
	}
	for entity, limits := range img.AllQuotas() {
		b.Quotas = append(b.Quotas, quotaOf(entity, limits))
	}
	return b
}

func topicDefaults(layers config.Layers) map[string]string {
	defaults := map[string]string{}
	for _, entry := range layers.DescribeTopic(nil) {
		if slices.Contains(RetentionKeys, entry.Key.Name) {
			defaults[entry.Key.Name] = entry.Value
		}
	}
	return defaults
}

// IsCoordinatorTopic reports whether a topic holds a coordinator's state. Such topics are neither
// saved nor restored.
func IsCoordinatorTopic(name string) bool {
	return name == metadata.GroupTopic || name == metadata.TransactionTopic || name == metadata.ShareTopic
}

func (b *Backup) addTopics(img *metadata.Image, deletedRetention time.Duration) {
	for topic := range img.AllTopics() {
		if IsCoordinatorTopic(topic.Name) {
			continue
		}
		t := Topic{ID: TopicID(topic.ID), Name: topic.Name, Settings: img.TopicConfig(topic.Name)}
		for i, p := range topic.Partitions {
			t.ReplicationFactor = max(t.ReplicationFactor, int16(len(p.Replicas)-len(p.Removing)))
			t.Partitions = append(t.Partitions, partitionOf(img.Tier(topic.ID, int32(i)), p.LeaderEpoch))
		}
		b.Topics = append(b.Topics, t)
	}
	for topic := range img.DeletedTopics() {
		t := Topic{
			ID: TopicID(topic.ID), Name: topic.Name, DeletedAtMs: max(topic.DeletedAtMs, 1), PurgeAtMs: topic.DeletedAtMs + deletedRetention.Milliseconds(),
			ReplicationFactor: topic.ReplicationFactor, Settings: topic.Configs,
		}
		for _, tier := range topic.Tiers {
			t.Partitions = append(t.Partitions, partitionOf(tier, max(tier.LastEpoch, 0)))
		}
		b.Topics = append(b.Topics, t)
	}
}

func partitionOf(t metadata.Tier, leaderEpoch int32) Partition {
	return Partition{LeaderEpoch: leaderEpoch, Active: t.Active, Version: t.Version, Start: t.Start, End: t.End, Bytes: t.Bytes, Manifest: t.Manifest}
}

func (b *Backup) addSettings(img *metadata.Image) {
	cluster := map[string]string{}
	set := img.Config(metadata.ConfigResource{Type: metadata.ResourceBroker})
	for _, key := range slices.Sorted(maps.Keys(set)) {
		if config.IsSecret(key) || config.IsCustom(key) {
			b.Omitted = append(b.Omitted, key)
		} else if !slices.Contains(config.Notes, key) {
			cluster[key] = set[key]
		}
	}
	if len(cluster) > 0 {
		b.Settings = append(b.Settings, Settings{Type: metadata.ResourceBroker, Values: cluster})
	}
	for _, resourceType := range []int8{metadata.ResourceClientMetrics, metadata.ResourceGroup} {
		for resource, values := range img.ConfigsOfType(resourceType) {
			b.Settings = append(b.Settings, Settings{resource.Type, resource.Name, values})
		}
	}
}

func quotaOf(entity metadata.QuotaEntity, limits metadata.Quotas) Quota {
	q := Quota{Entity: map[string]*string{}, Values: map[string]string{}}
	for kind, name := range map[string]metadata.QuotaName{"user": entity.User, "client-id": entity.ClientID, "ip": entity.IP} {
		switch name.Kind {
		case metadata.QuotaNamed:
			q.Entity[kind] = &name.Name
		case metadata.QuotaDefault:
			q.Entity[kind] = nil
		}
	}
	for key, value := range limits {
		q.Values[key] = strconv.FormatFloat(value, 'g', -1, 64)
	}
	return q
}
