package broker

import (
	"testing"

	"odradek/broker/config"
)

func TestDescriptorLimitIsDividedBetweenFilesAndConnections(t *testing.T) {
	one := config.Node{OpenFilesMax: 4096, Listeners: make([]config.Listener, 1)}
	two := config.Node{OpenFilesMax: 4096, Listeners: make([]config.Listener, 2)}
	for _, c := range []struct {
		limit int
		node  config.Node
		want  descriptors
	}{
		{1 << 20, one, descriptors{files: 4096, connections: 524224}},
		{descriptorsNeeded(&one), one, descriptors{files: 4096, connections: 8192}},
		{1024, one, descriptors{files: 224, connections: 448}},
		{1024, two, descriptors{files: 224, connections: 336}},
		{64, one, descriptors{files: 0, connections: 1}},
	} {
		if got := divideLimit(c.limit, &c.node); got != c.want {
			t.Errorf("limit %d with %d listeners: got %+v, want %+v", c.limit, len(c.node.Listeners), got, c.want)
		}
	}
}
