package traffic

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/api"
)

func TestServedVersionsAreTheBrokers(t *testing.T) {
	versions := api.Versions()
	for key := range int16(kmsg.MaxKey + 1) {
		lowest, highest, ok := versions.Supports(key)
		if got, listed := served[kmsg.Key(key)]; listed != ok || got != [2]int16{lowest, highest} {
			t.Errorf("%s: got %v (listed: %t), want %d to %d (%t)", kmsg.NameForKey(key), got, listed, lowest, highest, ok)
		}
	}
}

func TestUnservedVersionIsRecordedOncePerAPI(t *testing.T) {
	s := newScript(Config{SASL: true})
	for _, instance := range []string{"app-1", "app-2"} {
		s.Started(0, "app", instance)
		for mechanism, tokens := range map[string]int{"PLAIN": 1, "SCRAM-SHA-256": 2} {
			c := s.Connect(instance, "node-1")
			s.request(c, &kmsg.ApiVersionsRequest{Version: 99})
			s.request(c, &kmsg.SASLHandshakeRequest{Mechanism: mechanism})
			for range tokens {
				c.ClientSent(s.now, []byte("\x00\x00\x00\x0a\x00user\x00pass"))
			}
			s.request(c, &kmsg.OffsetCommitRequest{Version: 1})
			s.request(c, &kmsg.OffsetFetchRequest{Version: 1})
			s.request(c, &kmsg.DescribeConfigsRequest{Version: 0})
		}
	}
	expect(t, "unserved requests", fmt.Sprint(s.log.Unserved), "[app-1 sent OffsetCommit v1, but the brokers serve only v2 to v10 and close the connection "+
		"app-1 sent DescribeConfigs v0, but the brokers serve only v1 to v4 and close the connection]")
}
