package config

import "fmt"

// RemoteStorage is the topic key that enables tiered storage.
const RemoteStorage = "remote.storage.enable"

// TierNewTopics is the broker key that sets RemoteStorage for topics that are created without it.
// It is not a fallback of RemoteStorage, because changing a fallback would enable or disable
// tiering for existing topics.
const TierNewTopics = "remote.log.new.topics.enable"

var newTopicKeys = []Key{
	{Name: TierNewTopics, Type: Boolean, Default: "false", Importance: Medium, Agreement: OfLeader, Dynamic: true, WhenSet: true,
		Doc: "Sets remote.storage.enable=true for topics that are created without that key. Existing and internal topics are not affected. Not one of Kafka's keys."},
}

// TiersNewTopics returns the value of TierNewTopics.
func (l Layers) TiersNewTopics() bool { return l.brokerValue(brokerIndex[TierNewTopics]).(bool) }

// CheckTiering validates the tiered storage settings of a topic whose settings change from old to
// next. old is nil for a new topic. The rules are those of KIP-405 and KIP-950, except that
// compacted topics can be tiered. Local retention is checked only for tiered topics.
func (l Layers) CheckTiering(old, next map[string]string) error {
	t := l.Topic(next)
	if !t.Tiered {
		if l.Topic(old).Tiered && !t.DeleteOnDisable {
			return &Error{ErrInvalidValue, RemoteStorage, "It is invalid to disable remote storage without deleting remote data. " +
				"To stop uploads and keep the tiered records readable, set remote.storage.enable=true,remote.log.copy.disable=true. " +
				"To delete them, set remote.storage.enable=false,remote.log.delete.on.disable=true."}
		}
		return nil
	}
	for _, limit := range []struct {
		key          string
		local, total int64
	}{{"retention.bytes", t.LocalRetentionBytes, t.RetentionBytes}, {"retention.ms", t.LocalRetentionMs, t.RetentionMs}} {
		why := checkLocalRetention(limit.local, limit.total, limit.key)
		if why == "" && t.CopyDisabled && limit.local != FollowRetention && limit.local != limit.total {
			why = fmt.Sprintf("When remote.log.copy.disable is true, the value must be -2 or equal to %s (%d), because records are no longer uploaded.", limit.key, limit.total)
		}
		if key := "local." + limit.key; why != "" {
			return &Error{ErrInvalidValue, key, fmt.Sprintf("Invalid value %d for configuration %s: %s", limit.local, key, why)}
		}
	}
	return nil
}

// FollowRetention is the value of local.retention.ms and local.retention.bytes that selects the
// topic's total retention.
const FollowRetention = -2

// checkLocalRetention returns Kafka's error text if a local retention limit exceeds the total one,
// and "" otherwise.
func checkLocalRetention(local, total int64, totalKey string) string {
	switch {
	case total < 0:
	case local == -1:
		return fmt.Sprintf("Value must not be -1 as %s value is set as %d.", totalKey, total)
	case local > total:
		return fmt.Sprintf("Value must not be more than %s property value: %d", totalKey, total)
	}
	return ""
}
