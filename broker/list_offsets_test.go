package broker

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestFollowerListsOffsetsOnlyForDebugging(t *testing.T) {
	c := startCluster(t, 2)
	ctx, cancel := context.WithTimeout(t.Context(), testMax)
	defer cancel()
	client := c.client()
	create(ctx, t, client, "t", []int32{1, 2})
	if err := client.ProduceSync(ctx, &kgo.Record{Topic: "t"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		replica           int32
		timestamp, offset int64
		code              int16
	}{{-2, -1, 1, 0}, {-2, -2, 0, 0}, {-2, 0, 0, 0}, {-1, -1, -1, kerr.NotLeaderForPartition.Code}, {1, -1, -1, kerr.NotLeaderForPartition.Code}} {
		req := kmsg.ListOffsetsRequest{ReplicaID: test.replica, Topics: []kmsg.ListOffsetsRequestTopic{{
			Topic: "t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: test.timestamp}},
		}}}
		resp, err := req.RequestWith(ctx, client.Broker(2))
		if err != nil {
			t.Fatal(err)
		}
		if got := resp.Topics[0].Partitions[0]; got.ErrorCode != test.code || got.Offset != test.offset {
			t.Errorf("got %+v, want %+v", got, test)
		}
	}
}
