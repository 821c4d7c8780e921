package broker

import (
	"context"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/wire"
)

// An error message that quotes the request can exceed the limit of a string. One of the two nodes has
// to get it from the other, which is the controller.
func TestLongErrorMessageIsShortenedByEveryNode(t *testing.T) {
	c := startCluster(t, 2)
	ctx, cancel := context.WithTimeout(t.Context(), testMax)
	defer cancel()
	client := c.client()
	for node := 1; node <= 2; node++ {
		req := kmsg.CreateTopicsRequest{TimeoutMillis: 5000, Topics: []kmsg.CreateTopicsRequestTopic{{
			Topic: "t", NumPartitions: 1, ReplicationFactor: 1,
			Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: strings.Repeat("x", wire.StringBytesMax), Value: new("1")}},
		}}}
		resp, err := req.RequestWith(ctx, client.Broker(node))
		if err != nil {
			t.Fatal(err)
		}
		if got := resp.Topics[0]; got.ErrorCode != kerr.InvalidConfig.Code || !strings.HasSuffix(*got.ErrorMessage, "x...") {
			t.Errorf("node %d: got %v, want INVALID_CONFIG with a shortened message", node, kerr.ErrorForCode(got.ErrorCode))
		}
	}
}
