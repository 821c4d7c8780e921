package config

import (
	"time"

	"odradek/broker/base/clamp"
)

// DeletionProtection is the topic key that rejects requests which would delete records.
const DeletionProtection = "deletion.protection.enable"

// IsProtected reports whether a topic's settings enable DeletionProtection.
func IsProtected(topic map[string]string) bool {
	return Layers{}.topicValue(topicIndex[DeletionProtection], topic).(bool)
}

// DeleteDelayMs returns log.segment.delete.delay.ms, or nil unless a layer sets it.
func (l Layers) DeleteDelayMs() *int64 {
	if ms, set := l.broker(brokerIndex["log.segment.delete.delay.ms"]).(int64); set {
		return &ms
	}
	return nil
}

// DeletedObjectsRetention returns remote.log.deleted.topic.retention.ms.
func (l Layers) DeletedObjectsRetention() time.Duration {
	return clamp.Duration(l.brokerValue(brokerIndex["remote.log.deleted.topic.retention.ms"]).(int64), time.Millisecond)
}

// Shortens returns a key because of which t deletes records that old keeps, or "" if there is none.
func (t Topic) Shortens(old Topic) string {
	lower := func(next, old int64) bool { return next >= 0 && (old < 0 || next < old) }
	switch {
	case t.Delete && !old.Delete, t.Compact && !old.Compact:
		return "cleanup.policy"
	case t.Delete && lower(t.RetentionMs, old.RetentionMs):
		return "retention.ms"
	case t.Delete && lower(t.RetentionBytes, old.RetentionBytes):
		return "retention.bytes"
	case old.Tiered && !t.Tiered:
		return RemoteStorage
	}
	return ""
}

// IsConfidential reports whether a dynamic setting may hold a secret.
func IsConfidential(scope Scope, name, value string) bool {
	return scope == ScopeBroker && Lookup(scope, name) == nil || IsSecret(name) || hasEmbeddedSecret(value)
}
