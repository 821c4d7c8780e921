package group

import (
	"maps"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestSubscriptionNeedsOnlyTheFieldsOfVersion0(t *testing.T) {
	fields := (&kmsg.ConsumerMemberMetadata{Topics: []string{"orders"}}).AppendTo(nil)[2:]
	orders, name := map[string]bool{"orders": true}, "range"
	for what, test := range map[string]struct {
		metadata []byte
		want     map[string]bool
	}{
		"version 1 without owned partitions": {slices.Concat([]byte{0, 1}, fields), orders},
		"a future version":                   {slices.Concat([]byte{0, 9}, fields, []byte{7}), orders},
		"no user data":                       {slices.Concat([]byte{0, 1}, fields[:len(fields)-4]), nil},
		"half a version":                     {[]byte{0}, nil},
	} {
		g := &group{protocolType: consumerProtocol, protocol: &name, members: []*member{{protocols: []protocol{{name, test.metadata}}}}}
		g.readSubscriptions()
		if !maps.Equal(g.subscribed, test.want) || (g.subscribed == nil) != (test.want == nil) {
			t.Errorf("%s: the group subscribes to %#v, want %#v", what, g.subscribed, test.want)
		}
	}
}

func FuzzSubscribedTopics(f *testing.F) {
	f.Add((&kmsg.ConsumerMemberMetadata{Version: 3, Topics: []string{"orders"}}).AppendTo(nil))
	f.Fuzz(func(t *testing.T, metadata []byte) {
		topics, ok := subscribedTopics(metadata)
		var complete kmsg.ConsumerMemberMetadata
		if complete.ReadFrom(metadata) == nil && (!ok || !slices.Equal(topics, complete.Topics)) {
			t.Errorf("got the topics %q (decoded: %t), want %q", topics, ok, complete.Topics)
		}
	})
}
