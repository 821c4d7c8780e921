package decide

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/metadata"
)

func TestDynamicBrokerConfigValidation(t *testing.T) {
	node := metadata.ConfigResource{Type: metadata.ResourceBroker, Name: "1"}
	for _, c := range []struct {
		key, value string
		code       int16
		message    string
	}{
		{"plugin.setting", "2", 0, ""},
		{"plugin.setting", strings.Repeat("x", textMax+1), kerr.InvalidRequest.Code, "longer"},
		{"internal.unknown", "2", kerr.InvalidConfig.Code, "Unknown"},
		{"log.cleaner.threads", "127", 0, ""},
		{"log.cleaner.threads", "0", 0, ""},
		{"log.cleaner.threads", "128", kerr.InvalidRequest.Code, "per thread"},
		{"log.cleaner.dedupe.buffer.size", "1024", kerr.InvalidRequest.Code, "per thread"},
		{"log.flush.interval.messages", "1", kerr.InvalidConfig.Code, "set it for all brokers"},
	} {
		w := newWorld()
		w.up(t, 1)
		w.decide(t, func(p *Plan) {
			got := p.IncrementalAlterConfigs(setConfig(node, c.key, c.value)).Resources[0]
			if got.ErrorCode != c.code || c.code != 0 && !strings.Contains(*got.ErrorMessage, c.message) {
				t.Errorf("%s=%.10s: got %+v, want code %d and a message with %q", c.key, c.value, got, c.code, c.message)
			}
		})
		if stored := w.image.Config(node)[c.key] == c.value; stored != (c.code == 0) {
			t.Errorf("%s=%.10s: stored = %t after error code %d", c.key, c.value, stored, c.code)
		}
	}
}

func TestAlterConfigsValidatesTopicName(t *testing.T) {
	for name, want := range map[string]*kerr.Error{"": kerr.InvalidRequest, "a b": kerr.InvalidTopicException, "absent": kerr.UnknownTopicOrPartition} {
		topic := metadata.ConfigResource{Type: metadata.ResourceTopic, Name: name}
		newWorld().decide(t, func(p *Plan) {
			if got := p.IncrementalAlterConfigs(setConfig(topic, "retention.ms", "1")).Resources[0]; got.ErrorCode != want.Code {
				t.Errorf("topic %q: got error code %d, want %s", name, got.ErrorCode, want.Message)
			}
		})
	}
}
