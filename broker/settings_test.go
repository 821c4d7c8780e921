package broker

import (
	"context"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"odradek/broker/config"
)

// Nodes whose files disagree on min.insync.replicas all use the value in the metadata, before and
// after it is changed.
func TestMinInsyncReplicasIsClusterWide(t *testing.T) {
	const key = "min.insync.replicas"
	c := startEach(t, 3, func(id int) []config.Property { return []config.Property{{Key: key, Value: strconv.Itoa(id)}} })
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	client := c.client()
	create(ctx, t, client, "t", []int32{1, 2, 3})
	agreed := func(want int) func() bool {
		return func() bool {
			for _, b := range c.brokers {
				if img := b.controller.Image(); img.Topic("t") == nil || want > 0 && b.topicSettings(img, "t").MinInsyncReplicas != want {
					return false
				}
			}
			return true
		}
	}
	eventually(t, "all nodes know the topic", agreed(0))
	initial := c.brokers[1].topicSettings(c.image(), "t").MinInsyncReplicas
	if !agreed(initial)() {
		t.Fatalf("node 1 uses %d, but another node uses a different value", initial)
	}
	next := strconv.Itoa(initial%3 + 1)
	resp, err := kadm.NewClient(client).AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Name: key, Value: &next}})
	if err != nil || resp[0].Err != nil {
		t.Fatalf("changing the setting failed: error %v, responses %v", err, resp)
	}
	eventually(t, "all nodes use the new value", agreed(initial%3+1))
}
