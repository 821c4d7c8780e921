package answers

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/chaos"
	"odradek/sim/clock"
)

func TestPartitionWithoutFaultsMustAcceptWrites(t *testing.T) {
	for _, test := range []struct {
		paused  int
		message *string
		want    []string
	}{{2, nil, nil}, {3, nil, []string{"unaffected-fails"}}, {3, new(overtakesMessage), nil}} {
		c := newCluster(t, func(p *chaos.Plan) { p.Cluster.Nodes = 3 })
		c.View.Take("node-1", 0, []byte(`{"event":"controller","leader":1}`))
		c.metadata(1, 1, 0)
		c.Calm.Took(clock.Time(2*time.Second), chaos.Outcome{Fault: chaos.Fault{Kind: chaos.Pause, For: chaos.Duration(time.Minute)}, Nodes: []int{test.paused}})
		c.exchange(1, 20, &kmsg.ProduceRequest{Version: 9, Acks: -1, TimeoutMillis: 30_000, Topics: []kmsg.ProduceRequestTopic{
			{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{}}}}},
			&kmsg.ProduceResponse{Topics: []kmsg.ProduceResponseTopic{{Topic: "t", Partitions: []kmsg.ProduceResponseTopicPartition{{ErrorCode: kerr.NotEnoughReplicas.Code, ErrorMessage: test.message}}}}})
		c.expect(test.want...)
	}
}
