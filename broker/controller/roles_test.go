package controller

import (
	"log/slog"
	"strings"
	"testing"

	"odradek/broker/metadata"
	"odradek/broker/metadata/metadatatest"
)

func TestControllerWithReplicasWarnsOnce(t *testing.T) {
	onlyController := []metadata.FeatureRange{{Name: metadata.OnlyController}}
	for name, c := range map[string]struct {
		features []metadata.FeatureRange
		replica  int32
		warnings int
	}{
		"a controller with a replica": {onlyController, 1, 1},
		"a controller without":        {onlyController, 2, 0},
		"a broker":                    {nil, 1, 0},
	} {
		var log strings.Builder
		image := metadata.NewImage()
		image.Brokers[1] = &metadata.Broker{ID: 1, Features: c.features}
		metadatatest.SetTopic(image, &metadata.Topic{Name: "t", Partitions: []*metadata.Partition{{Replicas: []int32{c.replica}}}})
		check := (&Controller{cfg: Config{NodeID: 1, Logger: slog.New(slog.NewTextHandler(&log, nil))}}).checkBrokerRole()
		check(image, nil)
		check(image, nil)
		if got := strings.Count(log.String(), "odradek cluster drain 1"); got != c.warnings {
			t.Errorf("%s: got %d warnings, want %d:\n%s", name, got, c.warnings, &log)
		}
	}
}
