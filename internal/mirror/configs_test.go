package mirror

import (
	"maps"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// describedAsDefaults describes key=value pairs as Kafka does for log.retention.hours.
func describedAsDefaults(pairs string) (configs []kadm.Config) {
	for pair := range strings.FieldsSeq(pairs) {
		key, value, _ := strings.Cut(pair, "=")
		configs = append(configs, kadm.Config{Key: key, Value: &value, Source: kmsg.ConfigSourceDefaultConfig})
	}
	return configs
}

func TestEffectiveValuesAreCopied(t *testing.T) {
	for _, c := range []struct {
		name, source, target string
		want                 map[string]string
	}{
		{"labeled as a default", "retention.ms=99 segment.ms=1", "retention.ms=7 segment.ms=2", map[string]string{"retention.ms": "99"}},
		{"less durable target", "min.insync.replicas=2 flush.messages=1 flush.ms=5", "min.insync.replicas=1 flush.messages=" + unlimited + " flush.ms=6",
			map[string]string{"min.insync.replicas": "2", "flush.messages": "1", "flush.ms": "5"}},
		{"more durable target", "min.insync.replicas=1 flush.messages=" + unlimited + " flush.ms=5", "min.insync.replicas=2 flush.messages=1 flush.ms=4", map[string]string{}},
		{"equal", "retention.ms=7 cleanup.policy=delete,compact", "retention.ms=7 cleanup.policy=compact,delete", map[string]string{}},
		{"unknown defaults", "retention.ms=7", "", map[string]string{"retention.ms": "7"}},
		{"source before Kafka 3.6", timestampDifferenceKey + "=5", timestampAfterKey + "=1", map[string]string{timestampAfterKey: "5", timestampBeforeKey: "5"}},
		{"small segments", "max.message.bytes=9 segment.bytes=20", "max.message.bytes=9 segment.bytes=8", map[string]string{"segment.bytes": "20"}},
	} {
		s := topicSettings{source: describedAsDefaults(c.source), target: describedAsDefaults(c.target), replicas: 3}
		changed := map[string]string{}
		for _, change := range s.changes() {
			changed[change.Name] = *change.Value
		}
		if initial := s.initial(); !maps.Equal(initial, c.want) || !maps.Equal(changed, c.want) {
			t.Errorf("%s: expected %v, got %v for a new topic and %v for an existing one", c.name, c.want, initial, changed)
		}
	}
}
