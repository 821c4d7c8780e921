package chaos

import (
	"math"
	"slices"
	"strconv"
	"time"
)

// The topic keys of tiered storage.
const (
	tieredKey       = "remote.storage.enable"
	copyDisabledKey = "remote.log.copy.disable"
	deleteTierKey   = "remote.log.delete.on.disable"
	localAgeKey     = "local.retention.ms"
	localBytesKey   = "local.retention.bytes"
)

// The broker keys on which the time limits of tiered storage depend.
const (
	tierIntervalKey  = "remote.log.manager.task.interval.ms"
	copyLagKey       = "remote.log.copy.lag.max.ms"
	sweepIntervalKey = "remote.log.sweep.interval.ms"
	readersKey       = "remote.log.reader.threads"
	cacheKey         = "remote.log.cache.bytes"
	purgeDelayKey    = "remote.log.deleted.topic.retention.ms"
)

func (t Topic) tiered() bool { return t.Config[tieredKey] == "true" }

// versionsOf is like versions, but looks up the topic by name among the cluster's topics, the
// mirrors, the renewers and the activity. It returns nil for an unknown topic.
func (p *Plan) versionsOf(topic string) []Topic {
	if t := p.Cluster.topic(topic); t != nil {
		return p.versions(*t)
	}
	for _, m := range p.Mirrors {
		if from := p.Cluster.topic(m.From); from != nil && m.To == topic {
			return []Topic{*from}
		}
	}
	for _, r := range p.Side.Renewers {
		if r.Topic.Name == topic {
			return []Topic{r.Topic}
		}
	}
	return p.Activity.versions(topic)
}

// Tiers reports whether a topic is tiered at any time of the run.
func (p *Plan) Tiers(topic string) bool {
	return slices.ContainsFunc(p.versionsOf(topic), Topic.tiered)
}

// TrimsLocally reports whether a topic's replicas may lack records that the object store has. This
// can happen even without local retention, because a lagging replica may restart its log at the end
// of the tiered data.
func (p *Plan) TrimsLocally(topic string) bool {
	return slices.ContainsFunc(p.versionsOf(topic), func(t Topic) bool {
		return t.tiered() && (p.Cluster.deletes(t) || t.Config[localAgeKey] != "" || t.Config[localBytesKey] != "")
	})
}

// Uploads reports whether a topic's records must be in the object store by the end of the run. They
// must if uploads are enabled in its final settings, and the brokers' intervals are short enough.
func (p *Plan) Uploads(topic string) bool {
	t := p.Cluster.topic(topic)
	if t == nil {
		return false
	}
	versions := p.versions(*t)
	last := versions[len(versions)-1]
	return last.tiered() && last.Config[copyDisabledKey] != "true" && p.TierDelay()+p.Cluster.duration(copyLagKey, time.Hour).D() <= 6*time.Second
}

// TierDelay returns how long a leader may wait before it checks for records to upload or to delete.
func (p *Plan) TierDelay() time.Duration {
	return p.Cluster.duration(tierIntervalKey, 30*time.Second).D()
}

// SweepDelay returns how long brokers may wait before they delete an unused object. If topicDeleted
// is set, it includes the time for which the objects of a deleted topic are retained.
func (p *Plan) SweepDelay(topicDeleted bool) time.Duration {
	delay := p.TierDelay() + p.Cluster.duration(sweepIntervalKey, time.Hour).D()
	if topicDeleted {
		delay += p.Cluster.duration(purgeDelayKey, 24*time.Hour).D()
	}
	return delay
}

// RetainsLocally returns a tiered topic's local retention settings if a run can verify them.
func (p *Plan) RetainsLocally(topic string) (limits Limits, ok bool) {
	if !p.Uploads(topic) {
		return limits, false
	}
	t := p.Cluster.topic(topic)
	limits.Interval, ok = p.cleanupInterval(t, "log.retention.check.interval.ms")
	limits.Interval += p.TierDelay()
	limits.Age, limits.Bytes = time.Duration(p.Cluster.millisSetting(*t, localAgeKey, "", -1)), -1
	if bytes, err := strconv.ParseInt(t.Config[localBytesKey], 10, 64); err == nil {
		limits.Bytes = bytes
	}
	return limits, ok
}

// KeepsAtLeast returns the lowest retention limits that a topic has during the run. The age is
// reduced by the most that a clock can be ahead. A limit that is never set is math.MaxInt64. ok is
// false if the plan does not determine when the topic's log start offset advances.
func (p *Plan) KeepsAtLeast(topic string) (age time.Duration, bytes int64, ok bool) {
	t := p.Cluster.topic(topic)
	if t == nil || p.App != nil {
		return 0, 0, false
	}
	age, bytes = math.MaxInt64, math.MaxInt64
	for _, version := range p.versions(*t) {
		if version.dropsTier() {
			return 0, 0, false
		}
		if !p.Cluster.deletes(version) {
			continue
		}
		if after := p.Cluster.millisSetting(version, "retention.ms", "log.retention.ms", retentionDefault); after >= 0 {
			age = min(age, time.Duration(after-p.Schedule.clockAheadMax()))
		}
		if limit, err := strconv.ParseInt(p.Cluster.setting(version, "retention.bytes", "log.retention.bytes", "-1"), 10, 64); err == nil && limit >= 0 {
			bytes = min(bytes, limit)
		}
	}
	return age, bytes, true
}

// dropsTier reports whether a version of a topic has turned tiering off, which deletes the records
// that are only in the object store.
func (t Topic) dropsTier() bool { return !t.tiered() && t.Config[deleteTierKey] == "true" }

// MayDestroyObjects reports whether a fault may destroy a topic's objects at the given time,
// provided that every replica has their records. It may not if the topic allows unclean elections,
// or if the plan restores the cluster from the store. Nor may it once the topic has a local
// retention limit: a replica cannot detect a loss between verifying an upload and deleting its
// local copy. The limit unreached is exempt. No run reaches it; plans set it only to make new
// replicas start at the end of the tiered data.
func (p *Plan) MayDestroyObjects(topic string, at Duration) bool {
	t := p.Cluster.topic(topic)
	if t == nil || t.Config["unclean.leader.election.enable"] == "true" || p.Restore != nil {
		return false
	}
	const unreached = "1099511627776"
	limits := func(config map[string]string) bool {
		return config[localAgeKey] != "" || config[localBytesKey] != "" && config[localBytesKey] != unreached
	}
	return !limits(t.Config) && !slices.ContainsFunc(p.Side.TopicChanges, func(c TopicChange) bool {
		return c.Topic == topic && c.At <= at && limits(c.Config)
	})
}
