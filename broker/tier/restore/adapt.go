package restore

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/tier/backup"
)

const minISRKey = "min.insync.replicas"

// Topic keys that are not restored. internalKeys hold the state of operations on the source's nodes,
// and are dropped silently.
var (
	internalKeys = []string{config.ThrottleUndo, config.MovingReplicas}
	nodeKeys     = []string{config.PinnedTopic, "leader.replication.throttled.replicas", "follower.replication.throttled.replicas"}
	mirrorKeys   = []string{config.MirrorSource, config.MirrorPaused}
)

// adaptTopic changes a topic's settings and replication factor to fit the target, and reports each
// change.
func (p *planner) adaptTopic(t *Topic) {
	removeKeys(t.Settings, internalKeys)
	delete(t.Settings, config.ReplicationGoal) // the topic gets the replication factor that the plan shows
	if removed := removeKeys(t.Settings, nodeKeys); len(removed) > 0 {
		t.remarks.changef("%s: settings that refer to the source's nodes are dropped: %s.", t.Name, strings.Join(removed, ", "))
	}
	if len(removeKeys(t.Settings, mirrorKeys)) > 0 {
		t.remarks.changef("%s: it was a mirror, and becomes an ordinary topic.", t.Name)
	}
	if !p.source.isListed(t.SourceID) {
		t.Settings["retention.ms"], t.Settings["retention.bytes"] = "-1", "-1"
		t.ReplicationFactor = int16(min(p.cluster.brokers, 3))
		t.remarks.warnf("%s is not in the backup, so its settings are unknown, and it may have had more than %d partitions. It gets unlimited retention.", t.Name, len(t.Partitions))
	}
	maps.Copy(t.Settings, p.options.Settings)
	p.keepRetention(t)
	p.adaptReplication(t)
	p.warnOfRetention(t)
	if p.hasPolicy(t, "compact") && slices.ContainsFunc(t.Partitions, func(p Partition) bool { return p.Bytes > 0 }) {
		t.remarks.warnf("%s: its restored records are not compacted any more, so a tombstone or a newer value no longer erases a restored value. "+
			"\"Erase restored values\" in docs/tiered-storage.md shows how to delete them.", t.Name)
	}
}

// retentionValue returns the value that a retention key will have for a topic.
func (p *planner) retentionValue(t *Topic, key string) string {
	return strings.TrimSpace(cmp.Or(t.Settings[key], p.topicDefault(key)))
}

func (p *planner) hasPolicy(t *Topic, policy string) bool {
	return slices.ContainsFunc(strings.Split(p.retentionValue(t, "cleanup.policy"), ","), func(s string) bool { return strings.TrimSpace(s) == policy })
}

// removeKeys deletes keys from settings, and returns those that were set.
func removeKeys(settings map[string]string, keys []string) (removed []string) {
	for _, key := range keys {
		if _, set := settings[key]; set {
			removed = append(removed, key)
			delete(settings, key)
		}
	}
	return removed
}

// keepRetention sets the retention keys for which a topic relied on a default that the target lacks.
func (p *planner) keepRetention(t *Topic) {
	var added []string
	for _, key := range backup.RetentionKeys {
		value, known := p.source.Backup.TopicDefaults[key]
		if _, set := t.Settings[key]; !set && known && value != p.topicDefault(key) {
			t.Settings[key] = value
			added = append(added, key+"="+value)
		}
	}
	if len(added) > 0 {
		t.remarks.changef("%s: it gets %s, because the target's default differs from the source's.", t.Name, strings.Join(added, ", "))
	}
}

// topicDefault returns the target's default of a retention key once the cluster's settings are
// restored.
func (p *planner) topicDefault(key string) string {
	return cmp.Or(p.restoredDefault(key), p.Target.TopicDefaults[key])
}

// restoredDefault returns the default of a topic key among the settings that will be restored, or "".
// The first fallback of a key takes precedence, and has the same unit.
func (p *planner) restoredDefault(key string) string {
	return p.clusterSettings()[config.Lookup(config.ScopeTopic, key).Fallbacks[0].Name]
}

// clusterSettings returns the cluster-wide settings that will be restored.
func (p *planner) clusterSettings() map[string]string {
	for _, s := range p.content.Settings {
		if s.Type == metadata.ResourceBroker {
			return s.Values
		}
	}
	return nil
}

func (p *planner) adaptReplication(t *Topic) {
	original := t.ReplicationFactor
	t.ReplicationFactor = cmp.Or(p.options.ReplicationFactor, int16(min(int(original), p.cluster.brokers)))
	if p.options.ReplicationFactor == 0 && t.ReplicationFactor < original {
		t.remarks.changef("%s: the replication factor drops from %d to %d, the number of the target's brokers.", t.Name, original, t.ReplicationFactor)
	}
	minISR, _ := strconv.Atoi(strings.TrimSpace(cmp.Or(t.Settings[minISRKey], p.clusterSettings()[minISRKey])))
	if _, chosen := p.options.Settings[minISRKey]; !chosen && t.ReplicationFactor < original && minISR > int(t.ReplicationFactor) {
		t.Settings[minISRKey] = strconv.Itoa(int(t.ReplicationFactor))
		t.remarks.changef("%s: %s drops from %d to %d, its replication factor.", t.Name, minISRKey, minISR, t.ReplicationFactor)
	}
}

// warnOfRetention warns if the target would delete some of a topic's segments immediately.
func (p *planner) warnOfRetention(t *Topic) {
	limit := func(key string) int64 {
		if n, err := strconv.ParseInt(p.retentionValue(t, key), 10, 64); err == nil {
			return n
		}
		return -1
	}
	if !p.hasPolicy(t, "delete") {
		return
	}
	ms, bytes, now := limit("retention.ms"), limit("retention.bytes"), time.Now().UnixMilli()
	var expired, total int64
	for _, partition := range t.Partitions {
		if total += partition.Bytes; partition.manifest == nil {
			continue
		}
		left := partition.Bytes
		for _, s := range partition.manifest.Segments {
			newest := s.MaxTimestamp
			if newest < 0 {
				newest = s.CreatedMs
			}
			if (ms < 0 || now-newest <= ms) && (bytes < 0 || left-s.Size < bytes) {
				break
			}
			left, expired = left-s.Size, expired+s.Size
		}
	}
	if expired > 0 {
		t.remarks.warnf("%s: retention (retention.ms=%d, retention.bytes=%d) will immediately delete %d of its %d restored bytes. "+
			"--config retention.ms=-1 --config retention.bytes=-1 keeps them.", t.Name, ms, bytes, expired, total)
	}
}
