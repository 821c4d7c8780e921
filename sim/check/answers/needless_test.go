package answers

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestNotLeaderNeedsAChangeOfLeader(t *testing.T) {
	for leader, want := range map[int][]string{1: {"needless-error"}, 2: nil} {
		c := newCluster(t)
		produce := func(at float64, code int16) {
			c.exchange(1, at, &kmsg.ProduceRequest{Version: 9, Acks: -1, TimeoutMillis: 30_000, Topics: []kmsg.ProduceRequestTopic{
				{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{}}}}},
				&kmsg.ProduceResponse{Topics: []kmsg.ProduceResponseTopic{{Topic: "t", Partitions: []kmsg.ProduceResponseTopicPartition{{ErrorCode: code}}}}})
		}
		c.metadata(1, 1, 0)
		produce(2, 0)
		c.leads(leader, 1)
		produce(3, kerr.NotLeaderForPartition.Code)
		c.leads(1, 2)
		produce(4, 0)
		c.expect(want...)
	}
}
