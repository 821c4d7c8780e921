package kept

import (
	"testing"

	"odradek/broker/metadata"
)

func TestNeutralBaseWaitsForAllNodes(t *testing.T) {
	upgraded := &metadata.Broker{Features: []metadata.FeatureRange{{Name: metadata.KnowsNeutralBase}}}
	for _, test := range []struct {
		second      *metadata.Broker
		topic, want string
	}{
		{upgraded, "orders", NeutralBase},
		{&metadata.Broker{}, "orders", "orders"},
		{upgraded, metadata.GroupTopic, metadata.GroupTopic},
	} {
		img := &metadata.Image{Brokers: map[int32]*metadata.Broker{1: upgraded, 2: test.second}}
		if got := DisplacedBase(img, test.topic); got != test.want {
			t.Errorf("%s, with a node that has the marks %v: got %q, want %q", test.topic, test.second.Features, got, test.want)
		}
	}
}
